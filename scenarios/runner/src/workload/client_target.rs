//! The system that clients send commands to: a simulated world, or a real cluster.

use seedbed_contract::{CommandId, Duration, Keys, NodeId, Purpose, Subject, Time};
use seedbed_sim::World;
use seedbed_sim::fault::Scene;

/// A system under way, as its clients see it.
pub trait ClientTarget<P: Subject>: Scene {
    /// Its clock.
    fn now(&self) -> Time;
    /// The keys of this run's draws.
    fn keys(&self) -> &Keys;
    /// Hands a command to a node at a time that is not past.
    fn command(&mut self, at: Time, node: NodeId, id: CommandId, command: P::Command);
    /// The time that a message with this draw takes between a client at one node and another node. `None` if it is lost.
    #[doc(hidden)]
    fn way(&self, draw: u64, ends: [NodeId; 2]) -> Option<Duration> {
        let _ = (draw, ends);
        Some(Duration::ZERO)
    }
    /// While the initial data of workloads are being stored, a simulated network carries them for free.
    #[doc(hidden)]
    fn set_preloading(&mut self, is_preloading: bool) {
        let _ = is_preloading;
    }
}

impl<P: Subject> ClientTarget<P> for World<P> {
    fn set_preloading(&mut self, is_preloading: bool) {
        self.set_preloading(is_preloading);
    }

    fn way(&self, draw: u64, ends: [NodeId; 2]) -> Option<Duration> {
        let roll = self.keys().roll(Purpose::Network);
        self.network().client_delay(roll, draw, ends, self.now())
    }

    fn now(&self) -> Time {
        Self::now(self)
    }
    fn keys(&self) -> &Keys {
        Self::keys(self)
    }
    fn command(&mut self, at: Time, node: NodeId, id: CommandId, command: P::Command) {
        /// No other draw for a command has this second word.
        const WHICH_TWIN: u64 = u64::MAX;
        let is_for_second = |_: &NodeId| self.keys().roll(Purpose::Workload).at(id.0, WHICH_TWIN) >> 63 == 1;
        Self::command(self, at, self.twin_of(node).filter(is_for_second).unwrap_or(node), id, command);
    }
}
