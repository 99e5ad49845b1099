//! Whether the file of a cluster fits the data that its nodes have. `seedbed up` asks this before it changes anything.
//!
//! A change of the file is refused if it would do harm. A file that has not changed always starts the cluster, because
//! only a running cluster can be put right.

use std::collections::BTreeSet;
use std::path::PathBuf;

use seedbed_core::access;
use seedbed_core::contract::NodeId;
use seedbed_core::objects::cipher::{cluster_keys, opens_envelope};
use seedbed_core::objects::{self, NodeState};
use seedbed_core::replication::Membership;
use seedbed_core::settings::{Problem, Problems, Span, Value};
use seedbed_transport::identity::FIRST_JOINED;
use seedbed_transport::store::StoreError;

use super::home::voters;
use super::service::{Run, SCHEDULER};
use super::stored::StoredService;
use super::{ClusterPlan, NodeFile};
use crate::run::Registry;

/// The names of files that a message shows.
const NAMES_SHOWN: usize = 3;
const RECIPE: &str = "see \"More and fewer nodes\" in docs/cloud/operations.md";

/// A cluster's file beside what its folder holds.
pub(super) struct Change<'a> {
    pub(super) plan: &'a ClusterPlan,
    /// The file of a node at the last start.
    pub(super) last: &'a NodeFile,
    /// The folders of the nodes of the last start.
    pub(super) folders: Vec<(NodeId, PathBuf)>,
    pub(super) registry: &'a Registry,
}

impl Change<'_> {
    /// Compares the nodes and voters of the file with the logs and the chunks. Returns the warnings.
    pub(super) fn check_nodes(&self) -> Result<Vec<String>, Problems> {
        let mut problems = Problems::default();
        let mut warnings = Vec::new();
        let mut contradicting = Vec::new();
        for run in self.plan.file.protocols() {
            let stored = StoredService::find(run, &self.folders);
            match stored.members() {
                Ok(None) => {}
                Ok(Some(members)) if run.protocol == SCHEDULER => {
                    self.check_hubs(run, &members, &mut problems)
                }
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
            if run.protocol == objects::NAME
                && self.drops_nodes()
                && let Err(error) = self.check_chunks(&stored, &mut problems)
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
                 for each of these services, and change `voters` afterwards; {RECIPE}",
                self.last.epoch,
                listed(voters(self.last).into_iter().map(NodeId)),
            );
            problems.push(Problem::new(self.place_of_voters(), message).help(help));
        }
        if problems.is_empty() { Ok(warnings) } else { Err(problems) }
    }

    /// Refuses cluster keys that do not open a file which the keys of the last start opened. The plan must have its secrets.
    pub(super) fn check_cluster_key(&self) -> Result<(), String> {
        let is_store = |run: &Run<'_>| run.protocol == objects::NAME;
        let Some(run) = self.plan.file.protocols().find(is_store) else { return Ok(()) };
        let keys_of = |run: Run<'_>| cluster_keys(&run.secret(self.registry).unwrap_or_default());
        let new = keys_of(run);
        let mut dropped = self.last.protocols().find(is_store).map(keys_of).unwrap_or_default();
        dropped.retain(|key| !new.contains(key));
        if dropped.is_empty() {
            return Ok(());
        }
        let stored = StoredService::find(run, &self.folders).catalogue();
        let stored = stored
            .map_err(|error| format!("cannot tell whether files need an earlier cluster key: {error}"))?;
        let files = stored.iter().flat_map(objects::Catalogue::all_files);
        let needing = files.filter(|(_, file)| opens_envelope(&dropped, &file.metadata.envelope));
        let names: BTreeSet<&str> = needing.map(|(name, _)| name).collect();
        if names.is_empty() {
            return Ok(());
        }
        Err(format!(
            "a cluster key is missing without which {} cannot be read: add the keys of `cluster_key` in n{}/NODE.toml as \
             further lines, start the cluster, and run `seedbed files rekey` before you remove them",
            some_files(&names),
            *self.last.node,
        ))
    }

    /// Whether the secret from which the keys of users follow is another one. The plan must have its secrets.
    pub(super) fn changes_secret_of_users(&self) -> bool {
        let is_access = |run: &Run<'_>| run.protocol == access::NAME;
        match (self.last.protocols().find(is_access), self.plan.file.protocols().find(is_access)) {
            (Some(old), Some(new)) => old.secret(self.registry) != new.secret(self.registry),
            _ => false,
        }
    }

    /// Refuses to leave out the nodes that have the last copies of a chunk.
    fn check_chunks(&self, stored: &StoredService<'_>, problems: &mut Problems) -> Result<(), StoreError> {
        let Some(catalogue) = stored.catalogue()? else { return Ok(()) };
        let kept = stored.chunks(|node| !self.is_dropped(node))?;
        let dropped = stored.chunks(|node| self.is_dropped(node))?;
        // The disks of machines that have joined are elsewhere, so the word of the catalogue must do.
        let is_elsewhere = |node: &NodeId| {
            let known = catalogue.layout().nodes.get(node);
            node.0 >= FIRST_JOINED && known.is_some_and(|known| known.state != NodeState::Out)
        };
        let mut names = BTreeSet::new();
        for (name, chunk) in catalogue.needed_chunks() {
            let is_kept = kept.contains(&chunk.id) || chunk.holders.iter().any(is_elsewhere);
            let is_dropped =
                dropped.contains(&chunk.id) || chunk.holders.iter().any(|node| self.is_dropped(*node));
            if is_dropped && !is_kept {
                names.insert(name);
            }
        }
        if !names.is_empty() {
            let nodes = self.last.member.iter().map(|member| NodeId(*member.index));
            let leaving = listed(nodes.filter(|node| self.is_dropped(*node)));
            let message =
                format!("without {leaving}, {} would lose the last copy of a chunk", some_files(&names));
            let help = format!(
                "start the cluster with all nodes, run `seedbed files node NODE --weight 0` for each one that is to go, \
                 and wait until `seedbed files health` shows no chunks on them; {RECIPE}"
            );
            problems.push(Problem::new(self.plan.file.nodes.span, message).help(help));
        }
        Ok(())
    }

    /// The voters among hubs follow `replicas`, which can only rise.
    fn check_hubs(&self, run: Run<'_>, members: &Membership, problems: &mut Problems) {
        let params = self.registry.params(run.protocol, run.params);
        let written = params.table().and_then(|table| table.find("replicas"));
        let replicas = match written.map(|node| &node.value) {
            Some(Value::Integer(replicas)) => *replicas,
            _ => 1,
        };
        let hubs = members.voters.len();
        if replicas < hubs as i64 {
            let place = written.map_or(self.plan.file.nodes.span, |node| node.span);
            let message =
                format!("the log of `{}` has {hubs} hubs, and their number cannot be lowered", run.name());
            problems.push(Problem::new(place, message).help(format!("set `replicas = {hubs}`")));
        }
    }

    fn voters(&self) -> impl Iterator<Item = NodeId> {
        self.plan.voters().into_iter().map(NodeId)
    }

    /// Whether the file names the voters of a log. It cannot name machines that have joined.
    fn has_voters_of(&self, members: &Membership) -> bool {
        let named = members.voters.iter().copied().filter(|node| node.0 < FIRST_JOINED);
        !members.is_joint() && named.eq(self.voters())
    }

    fn changes_voters(&self) -> bool {
        self.plan.voters() != voters(self.last)
    }

    /// Whether a node ran at the last start, and is not in the file any more.
    fn is_dropped(&self, node: NodeId) -> bool {
        node.0 >= *self.plan.file.nodes && self.last.member.iter().any(|member| *member.index == node.0)
    }

    fn drops_nodes(&self) -> bool {
        self.last.member.iter().any(|member| self.is_dropped(NodeId(*member.index)))
    }

    fn drops_voter_of(&self, members: &Membership) -> bool {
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
fn described(run: Run<'_>, members: &Membership) -> String {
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

/// `12 files ("a", "b", "c", ...)`. The quotes keep control characters in names away from the terminal.
fn some_files(names: &BTreeSet<&str>) -> String {
    let mut shown: Vec<String> = names.iter().take(NAMES_SHOWN).map(|name| format!("{name:?}")).collect();
    if names.len() > NAMES_SHOWN {
        shown.push("...".into());
    }
    let noun = if names.len() == 1 { "file" } else { "files" };
    format!("{} {noun} ({})", names.len(), shown.join(", "))
}
