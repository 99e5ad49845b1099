//! The network of a scenario over real links: the simulator's own, asked message by message, by the same addresses. So
//! the same messages are lost on both engines.
//!
//! The sender asks, and the receiver drops, doubles or delays the message. That delay leaves out what the `wire` has added.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration as Span, Instant};

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Keys, Lane, Life, NodeId, Purpose};
use seedbed_sim::Drop;
use seedbed_sim::network::{self, Network, Traffic};
use seedbed_transport::link::fault_injection::{Fate, FaultPolicy, Passage};

use super::run_clock::RunClock;
use super::wire::Shapes;

/// The simulated network between all nodes of a run. Clones share it.
#[derive(Clone, Debug)]
pub(super) struct SimulatedNetwork(Arc<Mutex<Shared>>);

#[derive(Debug)]
struct Shared {
    network: Network,
    /// What the network has lost and doubled.
    traffic: Traffic,
    shapes: Shapes,
    /// By sender, receiver and lane.
    lanes: OrderedMap<(NodeId, NodeId, Lane), LaneState>,
}

#[derive(Debug, Default)]
struct LaneState {
    /// The messages in the link that are to be delivered, in the order of their sending.
    expected: VecDeque<Expected>,
    /// When the last message of an ordered link is delivered.
    last_due: Option<Instant>,
}

#[derive(Debug)]
struct Expected {
    life: Life,
    ordinal: u64,
    fate: Fate,
    /// Whether it is a retransmission, or waits for one.
    is_held: bool,
}

impl SimulatedNetwork {
    pub(super) fn new(network: Network, shapes: Shapes) -> Self {
        Self(Arc::new(Mutex::new(Shared {
            network,
            traffic: Traffic::default(),
            shapes,
            lanes: OrderedMap::new(),
        })))
    }

    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Looks at the network, or changes it.
    pub(super) fn with<T>(&self, act: impl FnOnce(&mut Network) -> T) -> T {
        act(&mut self.lock().network)
    }

    /// What was lost and doubled so far; nobody has counted here what was sent and came.
    pub(super) fn traffic(&self) -> Traffic {
        self.lock().traffic
    }

    /// The faults of what one node sends and receives.
    pub(super) fn faults(
        &self,
        me: NodeId,
        keys: &Keys,
        clock: RunClock,
        hints: Option<Duration>,
    ) -> SimulatedFaults {
        let hints = hints.map(|after| Span::from_nanos(after.as_nanos()));
        SimulatedFaults { network: self.clone(), me, keys: keys.clone(), clock, hints }
    }
}

/// Asks the simulated network about each message that one node sends, and applies its answers to those that arrive there.
#[derive(Clone)]
pub(super) struct SimulatedFaults {
    network: SimulatedNetwork,
    pub(super) me: NodeId,
    keys: Keys,
    clock: RunClock,
    hints: Option<Span>,
}

impl SimulatedFaults {
    /// Decides the fate of a message that is being sent. Returns whether it enters the link: as in a simulation, a message that
    /// gets lost uses bandwidth, and one that a partition stops does not.
    pub(super) fn decide(&self, to: NodeId, passage: Passage) -> bool {
        let Passage { from, lane, life, ordinal, size, at } = passage;
        let roll = self.keys.roll(Purpose::Network);
        let Shared { network, traffic, shapes, lanes } = &mut *self.network.lock();
        let wire = shapes.get(&(from, to)).copied().unwrap_or_default();
        let passage = network::Passage {
            from,
            to,
            life: life.0 as u16,
            ordinal,
            at: self.clock.time_of(at).0,
            lane,
            // It must not wait for the bandwidth twice.
            size: if wire.bandwidth.is_some() { 0 } else { size as u64 },
        };
        let why = match network.send(roll, passage.draw(roll), passage) {
            // The codec would refuse it, and the host hang up: a checksum finds every flipped bit.
            Ok(network::Fate { is_damaged: true, .. }) => Drop::Damaged,
            Ok(network::Fate { delay, again, .. }) => {
                traffic.duplicated += u64::from(again.is_some());
                let after_wire = |delay| Span::from_nanos(delay).saturating_sub(wire.latency);
                let fate = Fate { delay: after_wire(delay), again: again.map(after_wire) };
                lanes.entry((from, to, lane)).or_default().expected.push_back(Expected {
                    life,
                    ordinal,
                    fate,
                    is_held: network.is_held(&passage, delay),
                });
                return true;
            }
            Err(why) => why,
        };
        traffic.count(why);
        !matches!(why, Drop::Cut | Drop::Overflow)
    }
}

impl FaultPolicy for SimulatedFaults {
    fn fate(&mut self, passage: Passage) -> Option<Fate> {
        let Shared { network, lanes, .. } = &mut *self.network.lock();
        let LaneState { expected, last_due } = lanes.get_mut(&(passage.from, self.me, passage.lane))?;
        let position =
            expected.iter().position(|it| it.life == passage.life && it.ordinal == passage.ordinal)?;
        // A lane keeps its order, so those before it were lost with a connection.
        let Expected { fate, is_held, .. } = expected.drain(..=position).next_back()?;
        if !is_held && !network.link(passage.from, self.me).is_ordered {
            // It must not overtake an earlier message that is still held.
            let hold = last_due.map_or(Span::ZERO, |due| due.saturating_duration_since(passage.at));
            return Some(Fate { delay: fate.delay.max(hold), ..fate });
        }
        // The delays keep the order only if all messages have spent the same time in the link.
        let mut in_order = |delay| {
            let due = last_due.unwrap_or(passage.at).max(passage.at + delay);
            *last_due = Some(due);
            due - passage.at
        };
        Some(Fate { delay: in_order(fate.delay), again: fate.again.map(in_order) })
    }

    fn passes(&mut self, from: NodeId) -> bool {
        let Shared { network, traffic, .. } = &mut *self.network.lock();
        let passes = network.is_linked(from, self.me);
        traffic.cut += u64::from(!passes);
        passes
    }

    fn hint(&mut self, peer: NodeId, is_up: bool) -> Option<Span> {
        match self.network.lock().shapes.get(&(peer, self.me)) {
            // The end of the connection has passed the wire.
            Some(wire) if !is_up => Some(self.hints?.saturating_sub(wire.latency)),
            _ => self.hints,
        }
    }
}

#[cfg(test)]
mod tests {
    use seedbed_sim::distribution::Distribution;
    use seedbed_sim::network::Link;

    use super::super::wire::Shape;
    use super::*;

    fn message(ordinal: u64) -> Passage {
        Passage { from: NodeId(1), lane: Lane::Control, life: Life(3), ordinal, size: 40, at: Instant::now() }
    }

    /// What a simulated network decides about the same messages.
    fn simulated(mut network: Network, keys: &Keys, ordinals: std::ops::Range<u64>) -> Vec<Option<u64>> {
        let roll = keys.roll(Purpose::Network);
        let decide = |ordinal| {
            let (from, to) = (NodeId(1), NodeId(2));
            let passage =
                network::Passage { from, to, life: 3, ordinal, at: 0, lane: Lane::Control, size: 0 };
            let fate = network.send(roll, passage.draw(roll), passage).ok()?;
            (!fate.is_damaged).then_some(fate.delay)
        };
        ordinals.map(decide).collect()
    }

    #[test]
    fn the_same_messages_are_lost_and_late_as_in_a_simulation() {
        let distribution = Distribution::uniform(Duration::from_millis(1), Duration::from_millis(9)).unwrap();
        let part = u64::MAX / 10;
        let link = Link { loss: part, duplicate: part, corrupt: part, ..Link::new(distribution) };
        let (network, keys) = (Network::uniform(link), Keys::from_seed(7));
        let shared = SimulatedNetwork::new(network.clone(), Shapes::new());
        let mut policy = shared.faults(NodeId(2), &keys, RunClock::default(), None);
        let fates: Vec<_> = (0..2000)
            .map(|ordinal| {
                assert!(policy.decide(NodeId(2), message(ordinal)));
                policy.fate(message(ordinal)).map(|fate| fate.delay.as_nanos() as u64)
            })
            .collect();
        assert_eq!(fates, simulated(network, &keys, 0..2000));
        let traffic = shared.traffic();
        let lost = fates.iter().filter(|fate| fate.is_none()).count() as u64;
        assert_eq!(traffic.lost + traffic.damaged, lost);
        assert!(lost > 300 && traffic.damaged > 100 && traffic.duplicated > 100, "{traffic:?}");
    }

    #[test]
    fn a_fate_is_decided_at_the_sending_and_leaves_out_the_wire() {
        let latency = Distribution::constant(Duration::from_millis(100)).unwrap();
        let network = Network::uniform(Link { bandwidth: Some(1_000_000), ..Link::new(latency) });
        let network = SimulatedNetwork::new(network.clone(), Shape::of_all(&network, 2));
        let mut policy = network.faults(NodeId(0), &Keys::from_seed(1), RunClock::default(), None);
        let set = |node| std::iter::once(NodeId(node)).collect();
        network.with(|network| network.disturb(9, set(1), set(0), network::Disturbance::Cut));
        assert!(!policy.decide(NodeId(0), message(0)));
        network.with(Network::heal_all);
        assert!(policy.decide(NodeId(0), message(1)));
        assert_eq!(policy.fate(message(0)), None);
        assert_eq!(policy.fate(message(1)), Some(Fate::default()));
    }

    #[test]
    fn what_is_cut_while_it_is_under_way_does_not_come() {
        let network = SimulatedNetwork::new(Network::default(), Shapes::new());
        let mut policy = network.faults(NodeId(0), &Keys::from_seed(1), RunClock::default(), None);
        let set = |node| std::iter::once(NodeId(node)).collect();
        assert!(policy.passes(NodeId(1)));
        network.with(|network| network.disturb(9, set(1), set(0), network::Disturbance::Cut));
        assert!(!policy.passes(NodeId(1)) && policy.passes(NodeId(2)));
        assert_eq!(network.traffic().cut, 1);
        assert_eq!(policy.hint(NodeId(1), true), None);
    }
}
