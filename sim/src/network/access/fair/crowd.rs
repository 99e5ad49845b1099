//! Lets a busy port change its level without visiting each of its flows.
//!
//! A *crowd* parks the flows whose other port serves nobody else, because it can tell what visiting them would do. Any change
//! at the other port releases the flow again. Parking changes no result, not even in the last bit.

use std::collections::{BTreeMap, BTreeSet};

use super::countdown::{Countdown, Remaining};
use super::{Demand, Fair, FlowId, PortId, completion, side};

/// A port with this many flows gets a crowd. It keeps it until half of them are left.
pub(super) const CROWD_MIN: usize = 32;

/// A flow is parked only if its other port has at most this many flows, because each change there releases them all.
const OTHER_FLOWS_MAX: usize = 128;

/// The encoding of a rate. Rates are positive, so their encodings have the same order.
type RateKey = u64;

/// The flows of a busy port.
#[derive(Clone, Debug, Default)]
pub(super) struct Crowd {
    /// The places in the port's list of the flows that are not parked.
    pub(super) loose: BTreeSet<usize>,
    /// The bits that the [paced](Limit::Paced) flows had left at the time `since`.
    paced: Countdown,
    /// The last time at which the port's level changed.
    since: u64,
    /// The paced flows by their ceilings.
    ceilings: BTreeSet<(RateKey, FlowId)>,
    /// The [capped](Limit::Capped) flows by their rates.
    capped: BTreeMap<RateKey, BTreeSet<FlowId>>,
    /// Its time in [`Fair::crowds_due`].
    due: Option<u64>,
}

/// Where and how a flow is parked.
#[derive(Clone, Copy, Debug)]
pub(super) struct Parked {
    port: PortId,
    limit: Limit,
}

#[derive(Clone, Copy, Debug)]
enum Limit {
    /// The flow has the level of the busy port as its rate, and the crowd keeps its progress. Up to the ceiling, the other port
    /// has room.
    Paced { ceiling: RateKey },
    /// The flow has the lower level of its other port as its rate, and keeps its own progress.
    Capped,
}

impl Crowd {
    /// The demands of the parked flows.
    pub(super) fn demands(&self) -> impl Iterator<Item = Demand> {
        let capped = self
            .capped
            .iter()
            .map(|(rate, flows)| Demand { rate: f64::from_bits(*rate), flows: flows.len() });
        capped.chain([Demand { rate: f64::INFINITY, flows: self.paced.len() }])
    }

    /// A parked flow whose limit would move to its other end at this level.
    fn first_upset_by(&self, level: f64) -> Option<FlowId> {
        if let Some(&(ceiling, id)) = self.ceilings.first()
            && ceiling < level.to_bits()
        {
            return Some(id);
        }
        let (rate, flows) = self.capped.last_key_value()?;
        if *rate > level.to_bits() { flows.first().copied() } else { None }
    }
}

impl Fair {
    /// Gives a port a crowd if it has become busy, and takes it away if it no longer is.
    pub(super) fn review_crowd(&mut self, port: PortId) {
        let state = &mut self.ports[port];
        let count = state.flows.len();
        if state.crowd.is_none() && count >= self.crowd_min {
            state.crowd = Some(Box::new(Crowd { loose: (0..count).collect(), ..Crowd::default() }));
        } else if state.crowd.is_some() && count <= self.crowd_min / 2 {
            self.release_all(port);
            self.ports[port].crowd = None;
        }
    }

    /// Sets the level of a port, and with it the rate of the flows that it paces.
    pub(super) fn set_level(&mut self, port: PortId, now: u64, level: f64) {
        while let Some(id) = self.ports[port].crowd.as_ref().and_then(|crowd| crowd.first_upset_by(level)) {
            self.release(id);
        }
        let old = std::mem::replace(&mut self.ports[port].level, level);
        if let Some(crowd) = &mut self.ports[port].crowd {
            crowd.paced.subtract(old * (now - crowd.since) as f64);
            crowd.since = now;
        }
    }

    /// Parks a flow at the port that is settling, and returns true, if its other port would have nothing to do.
    pub(super) fn try_park(&mut self, port: PortId, id: FlowId, has_new_rate: bool) -> bool {
        let Some(crowd) = &self.ports[port].crowd else { return false };
        let flow = &self.flows[id];
        let other = &self.ports[flow.connection.opposite(port)];
        let leads_here = |id: &FlowId| self.flows[*id].connection.ports().contains(&port);
        if other.is_unsettled
            || other.flows.len() > OTHER_FLOWS_MAX.min(self.ports[port].flows.len())
            || !other.flows.iter().all(leads_here)
        {
            return false;
        }
        // An unlimited port lists no flows.
        let ceiling = flow.rate_max.min(other.capacity / other.flows.len().max(1) as f64);
        let is_paced = other.level.is_infinite() && flow.rate == self.ports[port].level;
        let limit = if is_paced && flow.rate <= ceiling && flow.since == crowd.since {
            Limit::Paced { ceiling: ceiling.to_bits() }
        } else if flow.rate == other.level && !has_new_rate {
            Limit::Capped
        } else {
            return false;
        };
        self.park(id, Parked { port, limit });
        true
    }

    fn park(&mut self, id: FlowId, parked: Parked) {
        let flow = &mut self.flows[id];
        self.ports[flow.connection.opposite(parked.port)].parked_away += 1;
        let crowd = self.ports[parked.port].crowd.as_mut().expect("only a crowd parks flows");
        debug_assert!(flow.parked.is_none(), "a flow is parked at one port at most");
        flow.parked = Some(parked);
        crowd.loose.remove(&flow.places[side(parked.port)]);
        match parked.limit {
            Limit::Paced { ceiling } => {
                crowd.ceilings.insert((ceiling, id));
                crowd.paced.insert(Remaining { flow: id, bits: flow.bits });
                self.unschedule(id);
            }
            Limit::Capped => _ = crowd.capped.entry(flow.rate.to_bits()).or_default().insert(id),
        }
    }

    /// Makes a flow an ordinary one, if it is parked.
    pub(super) fn release(&mut self, id: FlowId) {
        let flow = &mut self.flows[id];
        let Some(Parked { port, limit }) = flow.parked.take() else { return };
        self.ports[flow.connection.opposite(port)].parked_away -= 1;
        let level = self.ports[port].level;
        let crowd = self.ports[port].crowd.as_mut().expect("a crowd outlives its parked flows");
        crowd.loose.insert(flow.places[side(port)]);
        match limit {
            Limit::Paced { ceiling } => {
                crowd.ceilings.remove(&(ceiling, id));
                flow.bits = crowd.paced.remove(id).expect("the crowd has the progress of a paced flow");
                flow.rate = level;
                flow.since = crowd.since;
                self.reschedule(id);
                self.reschedule_crowd(port);
            }
            Limit::Capped => {
                let rate = flow.rate.to_bits();
                let flows = crowd.capped.get_mut(&rate).expect("a capped flow keeps its rate");
                flows.remove(&id);
                if flows.is_empty() {
                    crowd.capped.remove(&rate);
                }
            }
        }
    }

    /// Releases the flows of a port that are parked at their other end. Call it before the port gains a flow or settles.
    pub(super) fn recall(&mut self, port: PortId) {
        if self.ports[port].parked_away > 0 {
            self.release_all(port);
        }
    }

    fn release_all(&mut self, port: PortId) {
        for place in 0..self.ports[port].flows.len() {
            self.release(self.ports[port].flows[place]);
        }
    }

    /// Releases the paced flows whose message is complete, so that they take their turn in [`Fair::due`].
    pub(super) fn release_complete(&mut self, now: u64) {
        while let Some(&(at, port)) = self.crowds_due.first()
            && at <= now
        {
            let first = self.ports[port].crowd.as_ref().and_then(|crowd| crowd.paced.first());
            self.release(first.expect("a crowd is due only if it paces a flow").flow);
        }
    }

    /// Updates the entry of a port in [`Fair::crowds_due`].
    pub(super) fn reschedule_crowd(&mut self, port: PortId) {
        let level = self.ports[port].level;
        let Some(crowd) = &mut self.ports[port].crowd else { return };
        let due = crowd.paced.first().map(|first| completion(crowd.since, first.bits, level));
        if let Some(before) = std::mem::replace(&mut crowd.due, due) {
            self.crowds_due.remove(&(before, port));
        }
        self.crowds_due.extend(due.map(|at| (at, port)));
    }
}
