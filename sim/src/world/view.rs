//! The world as probes and selectors see it.

use seedbed_contract::observe::LogWrites;
use seedbed_contract::{ActiveFault, BlobId, BlobState, NodeCpu, NodeId, Protocol, Speed, Time, View};

use super::World;
use crate::fault::Scene;

impl<P: Protocol> View<P> for World<P> {
    fn now(&self) -> Time {
        Time(self.now)
    }
    fn nodes(&self) -> u32 {
        self.setup.nodes
    }
    fn state(&self, node: NodeId) -> Option<&P> {
        self.slots.get(node.0 as usize).filter(|slot| slot.is_up).map(|slot| &slot.state)
    }
    fn clock(&self, node: NodeId) -> Time {
        self.clocks(node).0
    }
    fn linked(&self, from: NodeId, to: NodeId) -> bool {
        self.network.is_linked(from, to)
    }
    fn delivers(&self, from: NodeId, to: NodeId) -> bool {
        !self.is_frozen(from) && !self.is_frozen(to) && self.network.carries_messages(from, to)
    }
    fn is_frozen(&self, node: NodeId) -> bool {
        self.state(node).is_some() && self.rare_of(node).is_some_and(|rare| rare.held.paused)
    }
    fn log_writes(&self, node: NodeId) -> Option<LogWrites> {
        let (written, durable) = self.writes(node);
        Some(LogWrites { made: written + self.cached_records(node), durable })
    }
    fn chance_of_drop(&self, from: NodeId, to: NodeId) -> f64 {
        self.network.chance_of_drop(from, to)
    }
    fn node_cpu(&self, node: NodeId) -> Option<NodeCpu> {
        let model = self.cpu_model(node);
        Some(NodeCpu::new(model.cores, model.speed.0 as f64 / Speed::ONE.0 as f64))
    }
    fn faults(&self) -> Vec<ActiveFault> {
        self.lasting.active(self, Time(self.now))
    }
    fn is_left_down(&self, node: NodeId) -> bool {
        self.lasting.is_left_down(node) || !self.roster.is_member(node)
    }
    fn class(&self, node: NodeId) -> &str {
        Scene::class(self, node)
    }
    fn is_byzantine(&self, node: NodeId) -> bool {
        self.is_liar(node)
    }
    fn blob(&self, node: NodeId, id: BlobId) -> Option<BlobState> {
        let stored = self.rare_of(node).and_then(|rare| rare.disk.as_ref()?.blobs.get(&id));
        Some(stored.map_or(BlobState::Absent, |stored| stored.state()))
    }
    fn bytes(&self, node: NodeId, id: BlobId) -> Option<&[u8]> {
        self.rare_of(node)?.disk.as_ref()?.blobs.get(&id)?.blob.bytes()
    }
    fn lost_data(&self, node: NodeId) -> bool {
        self.rare_of(node).and_then(|rare| rare.disk.as_ref()).is_some_and(|disk| disk.is_replaced)
    }
    fn is_disk_erased(&self, node: NodeId) -> bool {
        let disk = self.rare_of(node).and_then(|rare| rare.disk.as_ref());
        disk.is_some_and(|disk| disk.is_replaced && !disk.is_old_copy && disk.restore.is_none())
    }
    fn has_old_copy(&self, node: NodeId) -> bool {
        let disk = self.rare_of(node).and_then(|rare| rare.disk.as_ref());
        disk.is_some_and(|disk| disk.is_replaced && disk.is_old_copy)
    }
}

impl<P: Protocol> Scene for World<P> {
    fn nodes(&self) -> u32 {
        self.setup.nodes
    }
    fn is_up(&self, node: NodeId) -> bool {
        self.slots.get(node.0 as usize).is_some_and(|slot| slot.is_up) && self.is_member(node)
    }
    fn role(&self, node: NodeId) -> &'static str {
        self.state(node).filter(|_| self.is_member(node)).map_or("", Protocol::role)
    }
    fn name(&self, node: NodeId) -> &str {
        self.setup.names.get(node.0 as usize).map_or("", String::as_str)
    }
    fn region(&self, node: NodeId) -> &str {
        self.network.region(self.identity(node))
    }
    fn class(&self, node: NodeId) -> &str {
        self.network.classes().name_of(self.identity(node))
    }
    fn has_class(&self, name: &str) -> bool {
        self.network.classes().has(name)
    }
    fn is_member(&self, node: NodeId) -> bool {
        self.roster.is_member(self.identity(node))
    }
    fn twins(&self) -> Vec<NodeId> {
        Self::twins(self)
    }
    fn named(&self, name: &str) -> Option<NodeId> {
        // Of the nodes without a name, the first stands for all.
        let candidates = self.setup.nodes.min(self.setup.names.len() as u32 + 1);
        (0..candidates).map(NodeId).find(|node| self.name(*node) == name)
    }
    fn with_role(&self, role: &str) -> Vec<NodeId> {
        let mut nodes = self.holders_of_role(role);
        nodes.extend(Self::twins(self).into_iter().filter(|twin| self.role(*twin) == role));
        nodes
    }
}
