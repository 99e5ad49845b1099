//! Whether the file of a cluster fits the data that its nodes have. `seedbed up` asks this before it changes anything.
//!
//! A change of the file is refused if it would do harm. A file that has not changed always starts the cluster, because
//! only a running cluster can be put right.

use std::path::PathBuf;

use seedbed_contract::settings::{Problem, Problems, Span, Value};
use seedbed_contract::{NodeId, users};
use seedbed_runner::format::NOWHERE;
use seedbed_runner::registry::Registry;
use seedbed_transport::identity::FIRST_JOINED;
use seedbed_transport::store::StoreError;

use super::home::voters;
use super::operations::operations_of;
use super::policies::AgreedPolicies;
use super::service::Run;
use super::{ClusterPlan, NodeFile, StoredService, StoredVoters};

/// A cluster's file compared with what its folder holds.
#[derive(Debug)]
pub struct Change<'a> {
    /// What the file says now.
    pub plan: &'a ClusterPlan,
    /// The file of a node at the last start.
    pub last: &'a NodeFile,
    /// The folders of the nodes of the last start.
    pub(super) folders: Vec<(NodeId, PathBuf)>,
    /// The protocols of this program.
    pub registry: &'a Registry,
}

impl Change<'_> {
    /// The end of an advice that leads the operator to the manual.
    pub const RECIPE: &'static str = "see \"Change the cluster file\" in docs/cloud/membership.md";

    /// What the nodes of the last start have of a protocol or service.
    #[must_use]
    pub fn stored(&self, run: Run<'_>) -> StoredService {
        StoredService::find(run, &self.folders)
    }

    /// A protocol as the nodes ran it at the last start, if they did.
    #[must_use]
    pub fn at_last_start(&self, protocol: &str) -> Option<Run<'_>> {
        self.last.protocols().find(|run| run.protocol == protocol)
    }

    /// Compares the nodes and voters of the file with the logs and the chunks. Returns the warnings.
    pub(super) fn check_nodes(&self) -> Result<Vec<String>, Problems> {
        let mut problems = Problems::default();
        let mut warnings = Vec::new();
        let mut contradicting = Vec::new();
        for run in self.plan.file.protocols() {
            let stored = self.stored(run);
            self.check_policies(run, &stored)?;
            let operations = operations_of(self.registry, run.protocol);
            match operations.voters(&stored) {
                Ok(None) => {}
                Ok(Some(members)) if operations.has_hubs() => self.check_hubs(run, &members, &mut problems),
                Ok(Some(members)) if self.has_voters_of(&members) => {}
                Ok(Some(members)) if self.changes_voters() || self.drops_voter_of(&members) => {
                    contradicting.push(described(run, &members));
                }
                Ok(Some(members)) => warnings.push(format!(
                    "{}, but the file names {}: the log decides",
                    described(run, &members),
                    listed(self.voters())
                )),
                Err(error) if self.changes_voters() || self.drops_nodes() => {
                    problems.push(self.unreadable(&error))
                }
                // The node tells that when it starts.
                Err(_) => {}
            }
            if self.drops_nodes()
                && let Err(error) = operations.check_dropped_nodes(self, &stored, &mut problems)
            {
                problems.push(self.unreadable(&error));
            }
        }
        if !contradicting.is_empty() {
            let message = format!(
                "the file names the voters {}, but {}",
                listed(self.voters()),
                contradicting.join("; ")
            );
            let help = format!(
                "start the cluster with the voters of epoch {} ({}), run `seedbed members add` or `seedbed members remove` \
                 for each of these services, and change `voters` afterwards; {}",
                self.last.epoch,
                listed(voters(self.last).into_iter().map(NodeId)),
                Self::RECIPE,
            );
            problems.push(Problem::new(self.place_of_voters(), message).help(help));
        }
        if problems.is_empty() { Ok(warnings) } else { Err(problems) }
    }

    /// Refuses other policies than those that the data were written with. No node would start with them.
    fn check_policies(&self, run: Run<'_>, stored: &StoredService) -> Result<(), Problems> {
        let agreed = AgreedPolicies::of_run(run, self.registry)?;
        let checked = stored.folders().try_for_each(|folder| agreed.check(folder, run.protocol));
        checked.map_err(|message| Problem::new(NOWHERE, message).into())
    }

    /// Refuses cluster keys that do not open a file which the keys of the last start opened. The plan must have its secrets.
    pub(super) fn check_cluster_key(&self) -> Result<(), String> {
        let mut runs = self.plan.file.protocols();
        runs.try_for_each(|run| operations_of(self.registry, run.protocol).check_cluster_key(self, run))
    }

    /// Whether the secret from which the keys of users follow is another one. The plan must have its secrets.
    pub(super) fn changes_secret_of_users(&self) -> bool {
        let is_access = |run: &Run<'_>| run.protocol == users::SERVICE;
        match (self.last.protocols().find(is_access), self.plan.file.protocols().find(is_access)) {
            (Some(old), Some(new)) => old.secret(self.registry) != new.secret(self.registry),
            _ => false,
        }
    }

    /// The voters among hubs follow `replicas`, which can only rise.
    fn check_hubs(&self, run: Run<'_>, members: &StoredVoters, problems: &mut Problems) {
        let written = |run: Run<'_>| {
            let params = self.registry.params(run.protocol, run.params);
            let node = params.table()?.find("replicas")?;
            let Value::Integer(replicas) = node.value else { return None };
            Some((replicas as usize, node.span))
        };
        let (replicas, place) = written(run).unwrap_or((1, self.plan.file.nodes.span));
        let mut hubs = members.voters.len();
        // In a cloud, an operator may have promoted further nodes. The file must only keep them.
        if !self.plan.file.service.is_empty() && !self.drops_voter_of(members) {
            hubs =
                hubs.min(self.at_last_start(run.protocol).and_then(written).map_or(1, |(before, _)| before));
        }
        if replicas < hubs {
            let message =
                format!("the log of `{}` has {hubs} hubs, and their number cannot be lowered", run.name());
            problems.push(Problem::new(place, message).help(format!("set `replicas = {hubs}`")));
        }
    }

    fn voters(&self) -> impl Iterator<Item = NodeId> {
        self.plan.voters().into_iter().map(NodeId)
    }

    /// Whether the file names the voters of a log. It cannot name machines that have joined.
    fn has_voters_of(&self, members: &StoredVoters) -> bool {
        let named = members.voters.iter().copied().filter(|node| node.0 < FIRST_JOINED);
        !members.is_joint() && named.eq(self.voters())
    }

    fn changes_voters(&self) -> bool {
        self.plan.voters() != voters(self.last)
    }

    /// Whether a node ran at the last start, and is not in the file any more.
    #[must_use]
    pub fn is_dropped(&self, node: NodeId) -> bool {
        node.0 >= *self.plan.file.nodes && self.last.member.iter().any(|member| *member.index == node.0)
    }

    fn drops_nodes(&self) -> bool {
        self.last.member.iter().any(|member| self.is_dropped(NodeId(*member.index)))
    }

    fn drops_voter_of(&self, members: &StoredVoters) -> bool {
        members.voters.iter().chain(&members.outgoing).any(|node| self.is_dropped(*node))
    }

    fn place_of_voters(&self) -> Span {
        self.plan.file.voters.first().map_or(self.plan.file.nodes.span, |voter| voter.span)
    }

    fn unreadable(&self, error: &StoreError) -> Problem {
        let message = format!("cannot tell whether the data allow other nodes or voters: {error}");
        Problem::new(self.plan.file.nodes.span, message)
            .help("start the cluster as it was, and repair that first")
    }
}

/// The voters of a log, in words.
fn described(run: Run<'_>, members: &StoredVoters) -> String {
    let voters = listed(members.voters.iter().copied());
    match members.is_joint() {
        true => format!("the log of `{}` is in the middle of a change to {voters}", run.name()),
        false => format!("the log of `{}` has {voters}", run.name()),
    }
}

/// `n0 n1 n2`.
fn listed(nodes: impl Iterator<Item = NodeId>) -> String {
    nodes.map(|node| node.to_string()).collect::<Vec<_>>().join(" ")
}
