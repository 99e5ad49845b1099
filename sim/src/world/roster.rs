//! Nodes that join and leave during a run.

use seedbed_contract::{Dice, Duration, Input, NodeId, Population, Protocol};

use super::{Other, World};
use crate::disk::Loss;
use crate::network::NodeSet;
use crate::watch::{Down, Watch};

/// Which nodes belong to the system. It knows no second twins.
#[derive(Clone, Debug, Default)]
pub(super) struct Roster {
    /// The members that are up.
    up: NodeSet,
    ever_up: NodeSet,
    /// The nodes whose first start an outage has covered.
    missed_start: NodeSet,
    newcomers: NodeSet,
    /// The newcomers that have not joined yet.
    awaited: NodeSet,
    /// The nodes that have been asked to leave.
    gone: NodeSet,
    founders: u32,
}

/// The interval at which a node that leaves checks whether its disk still holds back its last messages, in nanoseconds.
const DEPARTURE_POLL: u64 = 1_000_000;

impl Roster {
    pub(super) fn new(nodes: u32) -> Self {
        Self { founders: nodes, ..Self::default() }
    }

    #[inline]
    pub(super) fn is_member(&self, node: NodeId) -> bool {
        !self.awaited.contains(node) && !self.gone.contains(node)
    }

    pub(super) fn is_awaited(&self, node: NodeId) -> bool {
        self.awaited.contains(node)
    }

    pub(super) fn note_up(&mut self, node: NodeId) {
        self.up.insert(node);
        self.ever_up.insert(node);
    }

    pub(super) fn has_been_up(&self, node: NodeId) -> bool {
        self.ever_up.contains(node)
    }

    /// Notes that an outage has covered the node's first start. Returns false if that is known already.
    pub(super) fn note_missed_start(&mut self, node: NodeId) -> bool {
        self.missed_start.insert(node)
    }

    pub(super) fn note_down(&mut self, node: NodeId) {
        self.up.remove(node);
    }
}

impl Population for Roster {
    fn is_newcomer(&self, node: NodeId) -> bool {
        self.newcomers.contains(node)
    }

    fn founders(&self) -> u32 {
        self.founders
    }

    fn contact(&self, asker: NodeId, dice: &mut Dice<'_>) -> Option<NodeId> {
        /// The number of random draws that must miss before the nodes that are up are listed.
        const TRIES: usize = 256;
        let is_fit = |node: &NodeId| *node != asker && self.up.contains(*node);
        let hit = (0..TRIES).map(|_| NodeId(dice.below(self.up.bound()) as u32)).find(is_fit);
        hit.or_else(|| {
            let all: Vec<NodeId> = self.up.iter().filter(is_fit).collect();
            all.get(dice.below(all.len() as u64) as usize).copied()
        })
    }
}

impl<P: Protocol> World<P> {
    /// Keeps these nodes from starting until an [`Action::Join`](crate::fault::Action::Join) names them. Call it before
    /// [`start`](Self::start).
    pub fn expect_newcomers(&mut self, nodes: &[NodeId]) {
        for &node in nodes.iter().filter(|node| node.0 < self.setup.nodes) {
            self.roster.awaited.insert(node);
            self.roster.founders -= u32::from(self.roster.newcomers.insert(node));
        }
    }

    pub(super) fn join(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        self.roster.awaited.remove(node);
        self.touch_role(node);
        for instance in self.instances(node) {
            self.start_unless_crashed(instance, watch);
        }
    }

    /// Asks a node to leave. Like any input, that waits while the node is paused or busy.
    pub(super) fn ask_to_leave(&mut self, node: NodeId, grace: Duration) {
        self.roster.gone.insert(node);
        self.touch_role(node);
        self.roster.up.remove(node);
        for instance in self.instances(node) {
            self.other(self.now, instance, Other::Leave { grace });
            if !self.slots[instance.0 as usize].is_up {
                self.discard_disk_of_leaver(instance);
            }
        }
    }

    /// A node that has left never returns, so no measure of durability may count its disk. Call this when the node is down.
    pub(super) fn discard_disk_of_leaver(&mut self, node: NodeId) {
        if self.roster.gone.contains(self.identity(node))
            && let Some(disk) = &mut self.rare(node).disk
        {
            disk.crash(Loss::Everything, 0, false);
        }
    }

    pub(super) fn take_leave(&mut self, node: NodeId, grace: Duration, watch: &mut impl Watch<P>) {
        if let Some(timer) = P::leave_timer() {
            watch.timer(self, node, &timer);
            self.step(node, Input::Timer { timer }, watch);
        }
        self.other(self.now.saturating_add(grace.as_nanos()), node, Other::Depart { writes: None });
    }

    /// Stops a node that leaves, as soon as the messages of its farewell no longer wait for the disk. Those that wait for its
    /// uplink still pass.
    pub(super) fn depart(&mut self, node: NodeId, writes: Option<u64>, watch: &mut impl Watch<P>) {
        // Later writes do not count, or a busy node would never go.
        let (written, durable) = self.writes(node);
        let writes = writes.unwrap_or(written);
        if durable < writes && !self.rare(node).gated.is_empty() {
            let next_look = self.now + DEPARTURE_POLL;
            let idle = self.disk(node).free_at(next_look);
            return self.other(idle, node, Other::Depart { writes: Some(writes) });
        }
        watch.departs(self, node);
        self.end_life(node, Loss::Nothing, Down::Crash, watch);
        // For observers it is the end of a process, but it is not a crash.
        self.tally.crashes -= 1;
    }
}
