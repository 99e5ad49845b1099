//! The state of the whole cloud: its nodes, and who votes in each service. It needs no majority.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use seedbed_contract::NodeId;
use seedbed_real::deploy::Address;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use super::CloudNode;
use super::peers::GLANCE;
use super::routes::OWN_STATE;
use crate::logs::{LogView, log_of};

/// Pages ask each second. All of them share one overview for so long.
const FRESH: Duration = Duration::from_millis(500);

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Overview {
    pub(crate) cluster: String,
    /// The members, and the nodes that still vote although their keys are revoked.
    pub(crate) nodes: Vec<NodeState>,
    /// The services with a log.
    pub(crate) services: Vec<ServiceState>,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct NodeState {
    pub(crate) node: NodeId,
    pub(crate) name: String,
    pub(crate) up: bool,
    pub(crate) unready: Option<String>,
    pub(crate) api: Option<String>,
    pub(crate) s3: Option<String>,
    /// The services in which it has a vote.
    pub(crate) votes: Vec<String>,
    /// Whether it is up and tells nothing of its logs, as a node of an earlier version does.
    pub(crate) outdated: bool,
    pub(crate) revoked: bool,
}

#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct ServiceState {
    pub(crate) name: String,
    pub(crate) protocol: String,
    /// Empty if no member of its log answers.
    pub(crate) voters: Vec<NodeId>,
    /// The voters on which the service runs.
    pub(crate) working: Vec<NodeId>,
    pub(crate) learners: Vec<NodeId>,
}

/// What a node tells the others of itself.
#[derive(Deserialize, Serialize)]
pub(super) struct OwnState {
    api: Option<String>,
    s3: Option<String>,
    /// The logs of which it is a member, by the names of their services.
    logs: BTreeMap<String, LogView>,
}

#[derive(Default)]
pub(super) struct LastOverview(Mutex<Option<(Instant, Arc<Overview>)>>);

/// How many more of so many voters may fail, if so many of them work. It is negative without a majority.
pub(crate) const fn spare_voters(working: usize, voters: usize) -> isize {
    working as isize - (voters / 2 + 1) as isize
}

impl ServiceState {
    pub(crate) fn spare_voters(&self) -> isize {
        spare_voters(self.working.len(), self.voters.len())
    }
}

impl Overview {
    pub(crate) fn find(&self, node: NodeId) -> Option<&NodeState> {
        self.nodes.iter().find(|known| known.node == node)
    }
}

impl CloudNode {
    pub(super) async fn own_state(&self) -> OwnState {
        let mut logs = BTreeMap::new();
        for (name, service) in self.site.services() {
            // A service in a long step must not hide the others.
            if let Some(log) = log_of(&service.about.protocol)
                && let Ok(Some(view)) = tokio::time::timeout(GLANCE / 2, log.view(service)).await
            {
                logs.insert(name.to_owned(), view);
            }
        }
        let api = &self.site.plan.file.api;
        let url = |address: &Option<Address>| {
            address.as_ref().map(|address| format!("{}://{address}", api.scheme()))
        };
        OwnState { api: url(&api.listen), s3: url(&api.s3), logs }
    }

    pub(super) async fn recent_overview(&self) -> Arc<Overview> {
        let mut last = self.last_overview.0.lock().await;
        if let Some((_, overview)) = last.as_ref().filter(|(made, _)| made.elapsed() < FRESH) {
            return Arc::clone(overview);
        }
        let overview = Arc::new(self.overview().await);
        *last = Some((Instant::now(), Arc::clone(&overview)));
        overview
    }

    pub(crate) async fn overview(&self) -> Overview {
        self.learn_names();
        let ask = async |node| Some((node, self.get::<OwnState>(node, OWN_STATE, GLANCE).await.ok()?));
        let mut told: BTreeMap<_, _> =
            join_all(self.connected().into_iter().map(ask)).await.into_iter().flatten().collect();
        told.insert(self.me(), self.own_state().await);
        let logs =
            self.site.services().into_iter().filter(|(_, service)| log_of(&service.about.protocol).is_some());
        let services: Vec<_> =
            logs.map(|(name, service)| service_state(name, &service.about.protocol, &told)).collect();
        let summaries = self.inside.node().cluster();
        let mut nodes = Vec::new();
        for member in self.site.roster_service.roster().members() {
            let (node, own) = (member.node, told.get(&member.node));
            let summary = summaries.iter().find(|summary| summary["node"] == node.0 && summary["up"] == true);
            let state = NodeState {
                node,
                name: self.name_of(node),
                up: own.is_some() || summary.is_some(),
                unready: summary.and_then(|summary| Some(summary["unready"].as_str()?.into())),
                api: own.and_then(|own| own.api.clone()),
                s3: own.and_then(|own| own.s3.clone()),
                votes: services
                    .iter()
                    .filter(|it| it.voters.contains(&node))
                    .map(|it| it.name.clone())
                    .collect(),
                outdated: own.is_none() && summary.is_some(),
                revoked: member.keys.is_empty(),
            };
            if !state.revoked || !state.votes.is_empty() || node == self.me() {
                nodes.push(state);
            }
        }
        nodes.sort_by(|one, other| one.name.cmp(&other.name));
        Overview { cluster: self.site.plan.file.cluster.value.clone(), nodes, services }
    }
}

fn service_state(name: &str, protocol: &str, told: &BTreeMap<NodeId, OwnState>) -> ServiceState {
    let views = told.values().filter_map(|own| own.logs.get(name));
    let latest = views.max_by_key(|view| (view.term, view.committed)).cloned();
    let (voters, learners) = latest.map(|view| (view.voters, view.learners)).unwrap_or_default();
    let works = |voter: &NodeId| told.get(voter).is_some_and(|own| own.logs.contains_key(name));
    let working = voters.iter().copied().filter(works).collect();
    ServiceState { name: name.into(), protocol: protocol.into(), voters, working, learners }
}
