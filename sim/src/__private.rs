//! Plumbing for the other crates of Seedbed. It may change in any version.

use std::fmt::{self, Debug};
use std::sync::Arc;

use seedbed_contract::__private::Footprint;
use seedbed_contract::{Duration, Keys, NodeId, Protocol, Roll, Subject, Time};
use serde::Serialize;

pub use crate::fault::targets::Starts;
use crate::fault::targets::Targets;
use crate::fault::{Action, Lasting, Scene, Schedule};
use crate::network::{self, Network, Passage};
use crate::{Watch, World};

/// A probability of loss of 1.
pub const TOTAL_LOSS: u64 = u64::MAX;

/// The name of a value's variant, if it is an enum.
pub fn variant_name(value: &impl Serialize) -> Option<&'static str> {
    network::kind_of(value)
}

/// Whether a link is neither cut nor loses all its messages.
#[must_use]
pub fn carries_messages(network: &Network, from: NodeId, to: NodeId) -> bool {
    network.carries_messages(from, to)
}

/// Lets the links send lost messages again, as connections do.
pub const fn begin_to_retransmit(network: &mut Network) {
    network.begin_to_retransmit();
}

/// Says when all faults will end, so that they lose no later retransmission.
pub const fn plan_healing<P: Protocol>(world: &mut World<P>, at: Time) {
    world.plan_healing(at);
}

/// The same for the network of another engine, and for one fault of links that has just begun.
pub fn plan_end_of_fault(network: &mut Network, number: u64, faults: &Schedule, healing: Time) {
    network.heals_at = healing.0;
    network.plan_end(number, faults);
}

/// A node of another engine has stopped.
pub fn close_connections(network: &mut Network, node: NodeId, now: Time) {
    network.close_connections(node, now.0);
}

/// Whether a message that has just been sent is a retransmission, or waits for one.
#[must_use]
pub fn is_held(network: &Network, passage: &Passage, delay: u64) -> bool {
    network.held_until(passage) >= passage.at.saturating_add(delay)
}

/// See `View::chance_of_drop`.
#[must_use]
pub fn chance_of_drop(network: &Network, from: NodeId, to: NodeId) -> f64 {
    network.chance_of_drop(from, to)
}

/// The time that a message takes between a client at one node and another node. `None` if it is lost.
#[must_use]
pub fn client_way(
    network: &Network,
    roll: &Roll,
    draw: u64,
    [from, to]: [NodeId; 2],
    now: Time,
) -> Option<Duration> {
    network.client_way(roll, draw, from, to, now.0).map(Duration::from_nanos)
}

/// Lets the world's CPUs follow [`Subject::jobs_max`].
pub fn apply_job_limits<P: Subject>(world: &mut World<P>) {
    world.jobs_max = P::jobs_max;
    world.job_demands = P::declarations().job_demands;
}

/// The traffic of a world so far, if its network has a meter.
#[must_use]
pub fn meter<P: Protocol>(world: &World<P>) -> Option<crate::network::Meter> {
    world.meter_with_streams()
}

/// While this is set, messages take no bandwidth.
pub const fn set_preloading<P: Protocol>(world: &mut World<P>, is_preloading: bool) {
    world.is_preloading = is_preloading;
}

/// Lets all nodes speak an earlier version of their protocol until a time, as if one member were not upgraded before.
pub fn upgrade_at<P: Protocol>(world: &mut World<P>, from: u16, at: Time) {
    world.upgrade_at(from, at);
}

/// Lets all disks drop their records once these are durable. The caller knows that no node will start a second time, and that nothing
/// will copy or measure a disk. To read a dropped record panics.
pub const fn drop_durable_records<P: Protocol>(world: &mut World<P>) {
    world.drops_durable_records = true;
}

/// Sets the log that a node finds on a new disk.
pub fn set_initial_log<P: Protocol>(world: &mut World<P>, log: Arc<[P::Record]>) {
    world.initial_log.0 = log;
}

/// Lets selectors find the nodes of a role without a look at all nodes, until the world's next event. It changes no result.
pub fn index_role<P: Protocol>(world: &mut World<P>, role: &str) {
    world.index_role(role);
}

/// Whether some link loses all its messages without a fault.
#[must_use]
pub fn has_dead_links(network: &Network) -> bool {
    network.has_dead_links()
}

/// Ends the crashes, pauses and faults of links that have a planned end, and lets no further fault begin.
pub fn end_temporary_faults<P: Protocol>(world: &mut World<P>, watch: &mut impl Watch<P>) {
    world.end_temporary_faults(watch);
}

/// [`Schedule::pop`] for an engine that knows when its nodes start.
pub fn pop_fault(faults: &mut Schedule, engine: &(impl Scene + Starts), keys: &Keys) -> Vec<Action> {
    faults.pop_step(&Targets { scene: engine, starts: engine }, keys).actions
}

/// Whether a crash or a pause covers the node.
#[must_use]
pub fn is_stopped(lasting: &Lasting, node: NodeId) -> bool {
    lasting.keeps_down(node) || lasting.keeps_paused(node)
}

/// Whether a crash covers the node.
#[must_use]
pub fn is_kept_down(lasting: &Lasting, node: NodeId) -> bool {
    lasting.keeps_down(node)
}

/// Shows a message inside its [true kind](seedbed_contract::Wire::true_kind), if it has one: `QuorumRead(Open { .. })`.
pub struct WithKind<'a>(pub Option<&'static str>, pub &'a dyn Debug);

impl Debug for WithKind<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(kind) => f.debug_tuple(kind).field(self.1).finish(),
            None => self.1.fmt(f),
        }
    }
}

/// [`World::digest`], and how much it has read.
#[derive(Clone, Copy, Debug)]
pub struct MeasuredDigest {
    /// The digest.
    pub digest: u64,
    /// The length of the encoded states.
    pub state_bytes: u64,
}

/// Computes both at once. After `state_bytes_max`, it leaves out the states of further nodes.
#[must_use]
pub fn measured_digest<P: Protocol>(world: &World<P>, state_bytes_max: u64) -> MeasuredDigest {
    world.measured_digest(state_bytes_max)
}

/// All that a node holds. `None` if its state has no encoding.
#[must_use]
pub fn footprint<P: Protocol>(world: &World<P>, node: NodeId) -> Option<Footprint> {
    world.footprint(node)
}
