//! Which nodes are hubs, and a node that is both a hub and a worker.
//!
//! Without `any_hub`, the hubs are the first `replicas` nodes. With it, they are the members of the log. The leader still adds
//! each of the first `replicas` nodes that the log lacks, so such a node becomes a learner when it gives up its vote. It leaves
//! the log when it leaves the cluster.

use std::sync::Arc;

use seedbed_contract::{BlobInput, Input, InputOf, Members, NodeId};
use seedbed_core_elections::Voters;
use seedbed_core_log::MemberChange;
use seedbed_sort::ColdSort;

use super::hub_node::HubNode;
use super::messages::{Command, Message, Timer};
use super::upgrade::ONE_RUN_AT_A_TIME;
use super::worker::Worker;
use super::{Cluster, Cx, HUB};

impl HubNode {
    /// Whether this node keeps the log, or is about to.
    pub(super) fn is_hub(&self) -> bool {
        self.counts_as_hub(self.me)
    }

    pub(super) fn counts_as_hub(&self, node: NodeId) -> bool {
        self.config.is_hub(node) || self.config.parameters.any_hub && self.log.members().contains(node)
    }

    /// Whether there is more than one hub.
    pub(crate) fn is_replicated(&self) -> bool {
        self.config.is_replicated()
    }

    /// The hubs whose majority keeps each module. Also those count that are to become voters.
    pub(super) fn keepers(&self) -> Voters {
        if !self.config.parameters.any_hub {
            return Voters::first(self.config.parameters.replicas);
        }
        let members = self.log.members();
        let voters = members.voters.iter().chain(&members.joining).copied();
        let mut keepers: Vec<NodeId> = voters.chain(self.awaited_hubs()).collect();
        keepers.cold_sort();
        Voters::of(keepers.into())
    }

    pub(super) fn other_hubs(&self, me: NodeId) -> impl Iterator<Item = NodeId> + use<> {
        let mut hubs = self.keepers().ids().to_vec();
        hubs.retain(|hub| *hub != me);
        hubs.into_iter()
    }

    /// Those of the first `replicas` nodes that belong to the cluster, and not yet to the log.
    fn awaited_hubs(&self) -> impl Iterator<Item = NodeId> {
        self.config.hubs().filter(|hub| self.is_in_cluster(*hub) && !self.log.members().contains(*hub))
    }

    fn is_in_cluster(&self, node: NodeId) -> bool {
        self.nodes.as_ref().is_none_or(|nodes| nodes.contains(&node))
    }

    /// The change of members that the leader makes by itself next, with `any_hub`.
    pub(super) fn due_change(&self) -> Option<MemberChange> {
        let gone = self.log.members().learners.iter().find(|node| !self.is_in_cluster(**node));
        self.awaited_hubs().next().map(MemberChange::Add).or(gone.copied().map(MemberChange::Remove))
    }

    /// An operator's change, in a form that the leader will not undo.
    pub(super) fn lasting(&self, change: MemberChange) -> MemberChange {
        match change {
            MemberChange::Remove(node) if self.config.is_hub(node) && self.is_in_cluster(node) => {
                MemberChange::AddLearner(node)
            }
            change => change,
        }
    }

    fn computes(&self) -> bool {
        let members = self.log.members();
        let is_learner = members.learners.contains(&self.me) && !members.joining.contains(&self.me);
        let all_vote = || {
            self.nodes.as_ref().is_some_and(|nodes| nodes.iter().all(|node| members.voters.contains(node)))
        };
        self.config.parameters.hubs_compute
            || !self.is_hub()
            || self.config.parameters.any_hub && (is_learner || all_vote())
    }

    /// Gives an input to the hub, to the worker, or to both.
    pub(super) fn step_with_worker(&mut self, input: InputOf<Cluster>, cx: &mut Cx<'_>) {
        if let Input::Members(members) = &input {
            self.members = Some(members.voters.iter().chain(&*members.others).copied().collect());
            self.may_await_revoked = true;
        }
        match input {
            Input::Members(members) if self.config.parameters.any_hub => self.on_members(&members, cx),
            Input::Members(members) if self.is_replicated() => self.name_first_voters(members.epoch, &[], cx),
            Input::Blob(BlobInput::Loaded { .. } | BlobInput::Stored { .. } | BlobInput::Refused { .. })
            | Input::Link { .. }
                if self.worker.is_some() =>
            {
                self.step(input.clone(), cx);
                self.step_worker(input, cx);
            }
            _ if self.is_for_worker(&input) => self.step_worker(input, cx),
            _ => self.step(input, cx),
        }
        self.start_or_stop_worker(cx);
    }

    fn is_for_worker(&self, input: &InputOf<Cluster>) -> bool {
        match input {
            Input::Timer { timer } => matches!(
                timer,
                Timer::Heartbeat
                    | Timer::Fetched(_)
                    | Timer::Report
                    | Timer::LookAhead
                    | Timer::CheckHolders
                    | Timer::Permits
            ),
            // The worker of a hub gets its modules from that hub, which asks the others.
            Input::Message { from, message: Message::Module { .. }, .. } => {
                *from == self.me || !self.is_hub()
            }
            Input::Message { message, .. } => message.is_order() || matches!(message, Message::Leads { .. }),
            // It forwards the tasks that it offloads.
            Input::Command { command: Command::SubmitProfiled { .. }, .. } => {
                !self.is_hub() && self.worker.is_some()
            }
            Input::Ran { job, .. } => self.worker.as_ref().is_some_and(|worker| worker.runs(job.copy)),
            Input::Blob(BlobInput::Missing { id, .. } | BlobInput::Damaged { id, .. }) => {
                self.worker.is_some() && !self.modules.is_wanted(*id)
            }
            _ => false,
        }
    }

    fn step_worker(&mut self, input: InputOf<Cluster>, cx: &mut Cx<'_>) {
        let is_hub = self.is_hub();
        if let Some(worker) = &mut self.worker {
            worker.is_inside_hub = is_hub;
            worker.step(input, cx);
        }
    }

    fn start_or_stop_worker(&mut self, cx: &mut Cx<'_>) {
        let must_finish =
            |worker: &Worker| cx.version >= ONE_RUN_AT_A_TIME && worker.has_unfinished_programs();
        if self.is_draining
            || self.computes() == self.worker.is_some()
            || self.worker.as_deref().is_some_and(must_finish)
        {
            return;
        }
        match self.worker.take() {
            Some(worker) => worker.leave(cx),
            None => {
                let mut worker = Worker::new(&self.config, self.me);
                worker.nodes.clone_from(&self.nodes);
                worker.replaced_disks = self.replaced_disks;
                self.worker = Some(Box::new(worker));
                self.step_worker(Input::Start { log: Vec::new() }, cx);
            }
        }
    }

    fn on_members(&mut self, members: &Members, cx: &mut Cx<'_>) {
        let nodes: Arc<[NodeId]> = members.voters.iter().chain(&*members.others).copied().collect();
        self.nodes = Some(Arc::clone(&nodes));
        if let Some(worker) = &mut self.worker {
            worker.nodes = Some(Arc::clone(&nodes));
        }
        self.name_first_voters(members.epoch, &nodes, cx);
    }

    /// Tells the log with which voters it begins, whoever votes in the other services, and which nodes may become hubs.
    fn name_first_voters(&mut self, epoch: u64, possible_hubs: &[NodeId], cx: &mut Cx<'_>) {
        if !self.has_log() {
            return;
        }
        let voters: Arc<[NodeId]> = match self.config.parameters.replicas {
            1 => [HUB].into(),
            // The log must not wait for a hub that was retired.
            _ => self.config.hubs().filter(|hub| self.is_in_cluster(*hub)).collect(),
        };
        let others = possible_hubs.iter().filter(|node| !voters.contains(node)).copied().collect();
        self.step_log(Input::Members(Members { epoch, voters, others }), cx);
    }
}
