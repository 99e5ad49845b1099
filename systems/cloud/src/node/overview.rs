//! The state of the whole cloud: its nodes, and who votes in each service. It needs no majority.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::future::{join, join_all};
use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use seedbed_real::deploy::Address;
use seedbed_system_files::{Usage, usage};
use seedbed_system_log::guard::spare_voters;
use seedbed_transport::http::clocks::Clocks;
use seedbed_transport::http::verdict::{Verdict, of_links};
use seedbed_transport::http::{Health, HostedNode};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::Mutex;

use super::CloudNode;
use super::peers::GLANCE;
use super::routes::OWN_STATE;
use super::storage::FilesState;
use crate::logs::{LogView, NO_HOOK, log_in, unmanaged};

/// How long all pages share one overview. Pages ask each second.
const FRESH: Duration = Duration::from_millis(500);
/// A member has caught up if it lacks at most this many entries. The views of a busy log are not from the same instant.
const LAG_MAX: u64 = 1024;

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct Overview {
    pub(crate) cluster: String,
    /// The members, and the nodes that still vote although their keys are revoked.
    pub(crate) nodes: Vec<NodeState>,
    /// The services with a log.
    pub(crate) services: Vec<ServiceState>,
    /// A sentence on each service whose voters the cloud cannot see.
    pub(crate) notes: Vec<String>,
    /// The bytes of the files, if the overview is for a verdict and their catalogue answers.
    pub(crate) storage: Option<Usage>,
    #[serde(skip)]
    pub(super) files: FilesState,
    /// A warning if two running nodes do not reach each other.
    #[serde(skip)]
    pub(super) broken_link: Option<Verdict>,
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
    /// Always false. The commands of release 0.2.5 cannot read an overview without it.
    #[serde(skip_deserializing)]
    pub(crate) outdated: bool,
    pub(crate) revoked: bool,
    /// The address of a second copy of it that the members have just refused.
    pub(crate) duplicate: Option<String>,
    /// Whether its clock differs from most others.
    #[serde(skip)]
    pub(super) has_wrong_clock: bool,
    /// Whether it is not up, although its connection has not timed out yet. It may be frozen or overloaded.
    pub(crate) unresponsive: bool,
    /// The room that it lacks, as sentences that follow its name.
    pub(crate) shortage: Option<String>,
    #[serde(flatten)]
    pub(crate) health: Health,
}

#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct ServiceState {
    pub(crate) name: String,
    pub(crate) protocol: String,
    /// Empty if no member of its log answers.
    pub(crate) voters: Vec<NodeId>,
    /// The voters on which the service runs.
    pub(crate) working: Vec<NodeId>,
    pub(crate) learners: Vec<NodeId>,
    /// The learners that get a vote once they have caught up.
    #[serde(skip)]
    pub(super) joining: Vec<NodeId>,
    /// The members that have nearly all entries.
    #[serde(skip)]
    pub(super) caught_up: Vec<NodeId>,
    /// A number that changes while a learner gets what it lacks.
    #[serde(skip)]
    pub(super) learned: u64,
}

/// What a node tells the others of itself.
#[derive(Deserialize, Serialize)]
pub(super) struct OwnState {
    api: Option<String>,
    s3: Option<String>,
    /// The logs of which it is a member, by the names of their services.
    logs: OrderedMap<String, LogView>,
    health: OwnHealth,
}

#[derive(Clone, Default, Deserialize, Serialize)]
struct OwnHealth {
    unready: Option<String>,
    shortage: Option<String>,
    #[serde(flatten)]
    monitored: Health,
}

impl OwnHealth {
    /// For a node that is connected, but does not answer.
    fn of_summary(summary: &Value) -> Self {
        Self {
            unready: summary["unready"].as_str().map(Into::into),
            shortage: None,
            monitored: Health::deserialize(summary).unwrap_or_default(),
        }
    }
}

#[derive(Default)]
pub(super) struct LastOverview(Mutex<Option<(Instant, Arc<Overview>)>>);

impl ServiceState {
    pub(crate) fn spare_voters(&self) -> isize {
        spare_voters(self.working.len(), self.voters.len())
    }
}

impl Overview {
    pub(crate) fn find(&self, node: NodeId) -> Option<&NodeState> {
        self.nodes.iter().find(|known| known.node == node)
    }

    pub(super) fn name_of(&self, node: NodeId) -> String {
        self.find(node).map_or_else(|| node.to_string(), |known| known.name.clone())
    }

    /// The nodes whose disks hang.
    pub(super) fn hung_nodes(&self) -> Vec<&NodeState> {
        self.nodes.iter().filter(|node| node.health.disk_hangs).collect()
    }

    /// The voters on which a service does not run.
    pub(super) fn failed_voters(&self, service: &ServiceState) -> Vec<&NodeState> {
        self.nodes
            .iter()
            .filter(|it| service.voters.contains(&it.node) && !service.working.contains(&it.node))
            .collect()
    }
}

impl CloudNode {
    async fn log_view(&self, name: &str, service: &HostedNode) -> Option<(String, LogView)> {
        let log = log_in(&self.site.plan, &service.about.protocol)?;
        // A service in a long step must not hide the others.
        Some((name.to_owned(), tokio::time::timeout(GLANCE / 2, log.view(service)).await.ok()??))
    }

    pub(super) async fn own_state(&self) -> OwnState {
        let mut views = Vec::new();
        for (name, service) in self.site.services() {
            views.push(self.log_view(name, service));
        }
        let (views, shortage) = join(join_all(views), self.shortage()).await;
        let logs = views.into_iter().flatten().collect();
        let node = self.inside.node();
        let health = OwnHealth { unready: node.unready(), shortage, monitored: node.health() };
        let api = &self.site.plan.file.api;
        let url = |address: &Option<Address>| {
            address.as_ref().map(|address| format!("{}://{address}", api.scheme()))
        };
        OwnState { api: url(&api.listen), s3: url(&api.s3), logs, health }
    }

    /// The overview for a verdict, which includes the files.
    pub(super) async fn recent_overview(&self) -> Arc<Overview> {
        let mut last = self.last_overview.0.lock().await;
        if let Some((_, overview)) = last.as_ref().filter(|(made, _)| made.elapsed() < FRESH) {
            return Arc::clone(overview);
        }
        let mut overview = self.overview().await;
        overview.files = self.files_state(&overview).await;
        if let FilesState::Known(condition) = &overview.files {
            overview.storage = Some(usage(condition).clone());
        }
        let overview = Arc::new(overview);
        *last = Some((Instant::now(), Arc::clone(&overview)));
        overview
    }

    pub(crate) async fn overview(&self) -> Overview {
        self.learn_names();
        let ask = async |node| (node, self.get::<OwnState>(node, OWN_STATE, GLANCE).await);
        let (responses, own) = join(join_all(self.connected().into_iter().map(ask)), self.own_state()).await;
        let mut told = OrderedMap::from([(self.me(), own)]);
        told.extend(responses.into_iter().filter_map(|(node, response)| Some((node, response.ok()?))));
        let logs = self
            .site
            .services()
            .into_iter()
            .filter(|(_, service)| log_in(&self.site.plan, &service.about.protocol).is_some());
        let services: Vec<_> =
            logs.map(|(name, service)| service_state(name, &service.about.protocol, &told)).collect();
        let summaries = self.inside.node().cluster();
        let clocks = Clocks::of(&summaries);
        let mut nodes = Vec::new();
        for member in self.site.roster_service.roster().members() {
            let (node, own) = (member.node, told.get(&member.node));
            let summary = summaries.iter().find(|summary| summary["node"] == node.0 && summary["up"] == true);
            let up = own.is_some();
            let health = own
                .map(|own| own.health.clone())
                .or_else(|| summary.map(OwnHealth::of_summary))
                .unwrap_or_default();
            let state = NodeState {
                node,
                name: self.name_of(node),
                up,
                unready: health.unready,
                shortage: health.shortage,
                health: health.monitored,
                api: own.and_then(|own| own.api.clone()),
                s3: own.and_then(|own| own.s3.clone()),
                votes: services
                    .iter()
                    .filter(|it| it.voters.contains(&node))
                    .map(|it| it.name.clone())
                    .collect(),
                outdated: false,
                unresponsive: !up && summary.is_some(),
                revoked: member.keys.is_empty(),
                has_wrong_clock: clocks.is_wrong(node.0),
                duplicate: summary.and_then(|summary| summary["duplicate"].as_str()).map(Into::into),
            };
            if !state.revoked || !state.votes.is_empty() || node == self.me() {
                nodes.push(state);
            }
        }
        nodes.sort_by(|one, other| one.name.cmp(&other.name));
        let note = |name| format!("This leaves out the voters of the service `{name}`, {NO_HOOK}.");
        let notes = unmanaged(&self.site.plan).into_iter().map(note).collect();
        Overview {
            cluster: self.site.plan.file.cluster.value.clone(),
            nodes,
            services,
            notes,
            storage: None,
            files: FilesState::NotChecked,
            broken_link: of_links(&summaries),
        }
    }
}

fn service_state(name: &str, protocol: &str, told: &OrderedMap<NodeId, OwnState>) -> ServiceState {
    let views = told.values().filter_map(|own| own.logs.get(name));
    let service = ServiceState { name: name.into(), protocol: protocol.into(), ..ServiceState::default() };
    let Some(latest) = views.max_by_key(|view| (view.term, view.committed)) else { return service };
    let view_of = |node: &NodeId| told.get(node).and_then(|own| own.logs.get(name));
    let has_caught_up = |node: &NodeId| {
        view_of(node).is_some_and(|view| latest.committed.saturating_sub(view.committed) <= LAG_MAX)
    };
    let lags = |node: &&NodeId| latest.joining.contains(node) || !has_caught_up(node);
    let lagging = latest.learners.iter().filter(lags).filter_map(view_of);
    ServiceState {
        learned: lagging
            .fold(0, |sum: u64, view| sum.wrapping_add(view.committed).wrapping_add(view.received)),
        voters: latest.voters.clone(),
        working: latest.voters.iter().copied().filter(|voter| view_of(voter).is_some()).collect(),
        learners: latest.learners.clone(),
        joining: latest.joining.clone(),
        caught_up: told.keys().copied().filter(has_caught_up).collect(),
        ..service
    }
}
