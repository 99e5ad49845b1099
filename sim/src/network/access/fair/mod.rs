//! Uplinks and downlinks whose connections have max-min fair rates.
//!
//! A *flow* is the connection of one lane from one node to another, while it has messages. It sends them one after the other.
//! A stream is a flow of its own, and may have a highest rate. A *port* is an uplink or a downlink. Each port has a *level*: the highest rate that it allows to one flow. A flow has the lower
//! level of its two ports as its rate.
//!
//! The rates are max-min fair if each port is either exactly full, or has room and sets no limit: every flow then has a full
//! port at which no other flow is faster. When a flow begins or ends, only its two ports can break that rule. Their levels are
//! computed again, and so are those of all ports at which this changes a rate. So the work stays near the change.
//! A port with many flows treats most of them as one [`Crowd`].
//!
//! Rates are floats. Only the basic operations are used, which give the same bits on every machine.

mod countdown;
mod crowd;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use seedbed_contract::{Lane, NodeId};

use super::{Access, BITS_PER_BYTE, NANOS_PER_SECOND, StreamFlow, Ticket, Transfer};
use countdown::subtract_repeatedly;
use crowd::{CROWD_MIN, Crowd, Parked};

/// A level stays if it would change by less than this share. So rounding errors do not travel through the network.
const TOLERANCE: f64 = 1e-6;

/// An index into [`Fair::flows`].
type FlowId = usize;
/// An index into [`Fair::ports`]. The uplink of node n is 2n, and its downlink is 2n + 1.
type PortId = usize;

#[derive(Clone, Debug)]
pub(crate) struct Fair {
    ports: Vec<Port>,
    flows: Vec<Flow>,
    unused_flows: Vec<FlowId>,
    connections: BTreeMap<Connection, FlowId>,
    /// The flows by the time at which their first message is complete, without those that a crowd paces.
    due: BTreeSet<(u64, FlowId)>,
    /// The ports by the time at which the first message that their crowd paces is complete.
    crowds_due: BTreeSet<(u64, PortId)>,
    /// [`CROWD_MIN`], except in tests.
    crowd_min: usize,
    /// The ports whose level must be computed again.
    unsettled: VecDeque<PortId>,
    /// The number of messages that have gone first.
    yields: usize,
    /// Space for [`level`].
    demands: Vec<Demand>,
    /// Space for the flows that a settling port visits.
    visited: Vec<FlowId>,
}

#[derive(Clone, Debug)]
struct Port {
    /// In bits per nanosecond, like all rates here. It may be infinite.
    capacity: f64,
    /// Infinite if the port has room.
    level: f64,
    flows: Vec<FlowId>,
    is_unsettled: bool,
    crowd: Option<Box<Crowd>>,
    /// The number of its flows that are parked at their other end.
    parked_away: usize,
}

/// A number of `flows` of a port that cannot exceed `rate` at their other end.
#[derive(Clone, Copy, Debug)]
struct Demand {
    rate: f64,
    flows: usize,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Connection {
    from: NodeId,
    to: NodeId,
    lane: Lane,
    stream: Option<Ticket>,
}

#[derive(Clone, Debug)]
struct Flow {
    connection: Connection,
    /// The first one is under way.
    messages: VecDeque<Transfer>,
    /// Zero until the ports have settled.
    rate: f64,
    /// Infinite, except for some streams.
    rate_max: f64,
    /// The bits of the first message that were left at the time `since`.
    bits: f64,
    since: u64,
    /// Its time in [`Fair::due`].
    due: Option<u64>,
    /// Where its ports list it, by their [`side`].
    places: [usize; 2],
    /// While a crowd paces the flow, `rate`, `bits` and `since` are out of date.
    parked: Option<Parked>,
}

impl Connection {
    const fn ports(self) -> [PortId; 2] {
        [2 * self.from.0 as usize, 2 * self.to.0 as usize + 1]
    }

    const fn opposite(self, port: PortId) -> PortId {
        self.ports()[1 - side(port)]
    }
}

impl Fair {
    pub(crate) fn new(nodes: &mut dyn Iterator<Item = Access>) -> Self {
        let port = |rate: Option<u64>| Port {
            capacity: rate.map_or(f64::INFINITY, |rate| rate.max(1) as f64 / NANOS_PER_SECOND as f64),
            level: f64::INFINITY,
            flows: Vec::new(),
            is_unsettled: false,
            crowd: None,
            parked_away: 0,
        };
        // The last node stands for both ends of the streams that pass no port.
        let nodes = nodes.chain([Access::UNLIMITED]);
        Self {
            ports: nodes.flat_map(|access| [port(access.uplink), port(access.downlink)]).collect(),
            flows: Vec::new(),
            unused_flows: Vec::new(),
            connections: BTreeMap::new(),
            due: BTreeSet::new(),
            crowds_due: BTreeSet::new(),
            crowd_min: CROWD_MIN,
            unsettled: VecDeque::new(),
            yields: 0,
            demands: Vec::new(),
            visited: Vec::new(),
        }
    }

    pub(super) fn begin(&mut self, now: u64, transfer: Transfer) {
        let connection =
            Connection { from: transfer.from, to: transfer.to, lane: transfer.lane, stream: None };
        if let Some(&id) = self.connections.get(&connection) {
            return self.flows[id].messages.push_back(transfer);
        }
        self.open(now, connection, transfer, bits(transfer), f64::INFINITY);
    }

    /// Adds a stream. Its highest rate is in bits per second, and must be finite if none of its ports is limited.
    pub(crate) fn begin_stream(&mut self, now: u64, stream: StreamFlow, bits: f64, rate_max: f64) {
        let connection @ Connection { from, to, lane, .. } = self.connection_of(stream);
        let transfer = Transfer { ticket: stream.ticket, from, to, lane, bytes: 0 };
        let rate_max = rate_max / NANOS_PER_SECOND as f64;
        let id = self.open(now, connection, transfer, bits, rate_max);
        // Unlimited ports never settle.
        if connection.ports().iter().all(|port| self.ports[*port].capacity.is_infinite()) {
            self.set_rate(id, now, rate_max);
        }
    }

    /// Removes a stream that is not complete, and returns the bits that are left of it.
    pub(crate) fn end_stream(&mut self, now: u64, stream: StreamFlow) -> f64 {
        let id = self.connections[&self.connection_of(stream)];
        self.release(id);
        let bits = self.flows[id].bits_left(now);
        self.close(id);
        bits
    }

    /// Lets a message go first that is not one of these flows. At each full port on its way, one flow gets its bits on top.
    pub(crate) fn yield_to(&mut self, now: u64, message: Transfer) {
        let connection = Connection { from: message.from, to: message.to, lane: message.lane, stream: None };
        let mut delayed = None;
        self.yields += 1;
        for port in connection.ports() {
            let Port { level, flows, .. } = &self.ports[port];
            if level.is_infinite() || flows.is_empty() {
                continue;
            }
            // The flows take turns. One that passes both ports has made room at both.
            let id = flows[self.yields % flows.len()];
            if delayed.is_some_and(|first: FlowId| self.flows[first].connection.ports().contains(&port)) {
                continue;
            }
            delayed = Some(id);
            self.release(id);
            let flow = &mut self.flows[id];
            (flow.bits, flow.since) = (flow.bits_left(now) + bits(message), now);
            self.reschedule(id);
        }
    }

    fn connection_of(&self, stream: StreamFlow) -> Connection {
        let unlimited = NodeId((self.ports.len() / 2 - 1) as u32);
        let (from, to) = stream.ends.unwrap_or((unlimited, unlimited));
        Connection { from, to, lane: Lane::Bulk, stream: Some(stream.ticket) }
    }

    fn open(
        &mut self,
        now: u64,
        connection: Connection,
        first: Transfer,
        bits: f64,
        rate_max: f64,
    ) -> FlowId {
        let flow = Flow {
            connection,
            messages: VecDeque::from([first]),
            rate: 0.0,
            rate_max,
            bits,
            since: now,
            due: None,
            places: [0; 2],
            parked: None,
        };
        let id = self.unused_flows.pop().unwrap_or(self.flows.len());
        match self.flows.get_mut(id) {
            Some(unused) => *unused = flow,
            None => self.flows.push(flow),
        }
        self.connections.insert(connection, id);
        for port in connection.ports() {
            self.attach(port, id);
        }
        id
    }

    /// Ports settle in [`pop_done`](Self::pop_done), once for all messages of a moment.
    pub(crate) fn next(&self) -> Option<u64> {
        if !self.unsettled.is_empty() {
            return Some(0);
        }
        self.due.first().into_iter().chain(self.crowds_due.first()).map(|(at, _)| *at).min()
    }

    pub(crate) fn pop_done(&mut self, now: u64) -> Option<Ticket> {
        self.release_complete(now);
        // What is complete by now has had the old rates, so it goes first.
        if self.due.first().is_none_or(|(at, _)| *at > now) {
            self.settle(now);
            self.release_complete(now);
        }
        let (_, id) = *self.due.first().filter(|(at, _)| *at <= now)?;
        let flow = &mut self.flows[id];
        let done = flow.messages.pop_front()?;
        match flow.messages.front() {
            Some(&next) => {
                (flow.bits, flow.since) = (bits(next), now);
                self.reschedule(id);
            }
            None => self.close(id),
        }
        Some(done.ticket)
    }

    pub(super) fn abort(&mut self, node: NodeId) -> Vec<Ticket> {
        let first = Connection { from: node, to: NodeId(0), lane: Lane::Control, stream: None };
        let own = self.connections.range(first..).take_while(|(connection, _)| connection.from == node);
        let ids: Vec<FlowId> = own.map(|(_, id)| *id).collect();
        let mut tickets = Vec::new();
        for id in ids {
            tickets.extend(self.flows[id].messages.drain(..).map(|transfer| transfer.ticket));
            self.close(id);
        }
        tickets
    }

    /// Removes a flow that has no messages.
    fn close(&mut self, id: FlowId) {
        self.release(id);
        self.unschedule(id);
        let connection = self.flows[id].connection;
        self.connections.remove(&connection);
        self.unused_flows.push(id);
        for port in connection.ports() {
            self.detach(port, id);
        }
    }

    /// Adds a flow to the list of a port, unless that is unlimited.
    fn attach(&mut self, port: PortId, id: FlowId) {
        if self.ports[port].capacity.is_infinite() {
            return;
        }
        self.recall(port);
        let Port { flows, crowd, .. } = &mut self.ports[port];
        self.flows[id].places[side(port)] = flows.len();
        if let Some(crowd) = crowd {
            crowd.loose.insert(flows.len());
        }
        flows.push(id);
        self.unsettle(port);
    }

    /// Undoes [`attach`](Self::attach) for a flow that is not parked.
    fn detach(&mut self, port: PortId, id: FlowId) {
        if self.ports[port].capacity.is_infinite() {
            return;
        }
        let Port { flows, crowd, .. } = &mut self.ports[port];
        let place = self.flows[id].places[side(port)];
        let removed = flows.swap_remove(place);
        debug_assert_eq!(removed, id);
        if let Some(&moved) = flows.get(place) {
            self.flows[moved].places[side(port)] = place;
        }
        // The last flow has taken the place, which stays loose only if that flow is.
        if let Some(crowd) = crowd
            && !crowd.loose.remove(&flows.len())
        {
            crowd.loose.remove(&place);
        }
        self.unsettle(port);
    }

    fn unsettle(&mut self, port: PortId) {
        let state = &mut self.ports[port];
        if state.capacity.is_finite() && !std::mem::replace(&mut state.is_unsettled, true) {
            self.unsettled.push_back(port);
        }
    }

    /// Computes levels until no rate changes any more.
    fn settle(&mut self, now: u64) {
        let mut visited = std::mem::take(&mut self.visited);
        while let Some(port) = self.unsettled.pop_front() {
            self.ports[port].is_unsettled = false;
            self.recall(port);
            self.review_crowd(port);
            let old = self.ports[port].level;
            let new = self.fair_level(port);
            let is_same = old == new || (old - new).abs() <= TOLERANCE * old.min(new);
            if !is_same {
                self.set_level(port, now, new);
            }
            self.ports[port].for_each_loose(|id| visited.push(id));
            for id in visited.drain(..) {
                let other = self.flows[id].connection.opposite(port);
                let rate = self.ports[port].level.min(self.ports[other].level).min(self.flows[id].rate_max);
                let has_new_rate = rate != self.flows[id].rate;
                if has_new_rate {
                    self.set_rate(id, now, rate);
                }
                let is_parked = self.try_park(port, id, has_new_rate);
                if has_new_rate && !is_parked {
                    self.unsettle(other);
                }
            }
            self.reschedule_crowd(port);
        }
        self.visited = visited;
    }

    /// The level that a port should have, given the levels of the others.
    fn fair_level(&mut self, port: PortId) -> f64 {
        let Self { ports, flows, demands, .. } = self;
        demands.clear();
        ports[port].for_each_loose(|id| {
            let rate = ports[flows[id].connection.opposite(port)].level.min(flows[id].rate_max);
            demands.push(Demand { rate, flows: 1 });
        });
        if let Some(crowd) = &ports[port].crowd {
            demands.extend(crowd.demands());
        }
        level(ports[port].capacity, demands)
    }

    fn set_rate(&mut self, id: FlowId, now: u64, rate: f64) {
        let flow = &mut self.flows[id];
        flow.bits = flow.bits_left(now);
        (flow.rate, flow.since) = (rate, now);
        self.reschedule(id);
    }

    fn reschedule(&mut self, id: FlowId) {
        self.unschedule(id);
        let flow = &mut self.flows[id];
        let at = completion(flow.since, flow.bits, flow.rate);
        flow.due = Some(at);
        self.due.insert((at, id));
    }

    fn unschedule(&mut self, id: FlowId) {
        if let Some(at) = self.flows[id].due.take() {
            self.due.remove(&(at, id));
        }
    }
}

impl Flow {
    fn bits_left(&self, now: u64) -> f64 {
        (self.bits - self.rate * (now - self.since) as f64).max(0.0)
    }
}

impl Port {
    /// Visits the flows that are not parked here, in the order of the list.
    fn for_each_loose(&self, visit: impl FnMut(FlowId)) {
        match &self.crowd {
            Some(crowd) => crowd.loose.iter().map(|place| self.flows[*place]).for_each(visit),
            None => self.flows.iter().copied().for_each(visit),
        }
    }
}

/// 0 for an uplink, and 1 for a downlink.
const fn side(port: PortId) -> usize {
    port % 2
}

/// The time at which the bits that were left at the time `since` have passed.
fn completion(since: u64, bits: f64, rate: f64) -> u64 {
    since.saturating_add(libm::round(bits / rate) as u64)
}

fn bits(transfer: Transfer) -> f64 {
    transfer.bytes as f64 * BITS_PER_BYTE as f64
}

/// The level at which a port is exactly full, if its flows cannot exceed these rates elsewhere. Infinite if it stays below that.
fn level(capacity: f64, demands: &mut [Demand]) -> f64 {
    demands.sort_unstable_by(|one, other| one.rate.total_cmp(&other.rate));
    let mut left = capacity;
    let mut waiting: usize = demands.iter().map(|demand| demand.flows).sum();
    for &Demand { rate, flows } in demands.iter() {
        // Serving a flow below its share raises the share of the others. With this margin, rounding cannot undo that.
        if flows > 1 && rate < (1.0 - TOLERANCE) * left / waiting as f64 {
            left = subtract_repeatedly(left, rate, flows as u64);
            waiting -= flows;
            continue;
        }
        for _ in 0..flows {
            let share = left / waiting as f64;
            if rate > share {
                return share;
            }
            left -= rate;
            waiting -= 1;
        }
    }
    f64::INFINITY
}
