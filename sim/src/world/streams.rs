//! Carries [`Stream`]s. Each one costs a few events, whatever its size.
//!
//! A stream is a flow of its own at the uplink of its sender and the downlink of its receiver. The streams of a link divide its
//! bandwidth equally, after the messages. Whenever that share or the loss changes, a stream stops and starts again with the bits that are left.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use seedbed_contract::stream::Stream;
use seedbed_contract::{Blob, BlobId, NodeId, Protocol, Purpose, View, Wire};

use super::outgoing::{Outgoing, Parcel};
use super::{Other, World};
use crate::network::labelled;
use crate::network::{Fate, Meter, Passage, Sharing, StreamFlow, Ticket};
use crate::watch::{Drop, Watch};

/// The tickets of streams begin here, far above those of messages.
pub(super) const FIRST_TICKET: Ticket = 1 << (Ticket::BITS - 1);
const BITS_PER_BYTE: f64 = 8.0;
/// The streams of a link get new shares once their number may have changed by 1/N. So the cost of a stream has a bound.
const SHARE_PRECISION: usize = 128;

/// The streams that are under way.
#[derive(Clone)]
pub(super) struct Streams<Message> {
    all: BTreeMap<Ticket, Carried<Message>>,
    tickets: BTreeMap<Address, Ticket>,
    /// With [`Sharing::InOrder`], the streams that want each port. Only the oldest one flows.
    turns: BTreeSet<(Port, Ticket)>,
    /// The shares of the links with many streams, by sender and receiver.
    shares: BTreeMap<(NodeId, NodeId), Share>,
    next_ticket: Ticket,
}

/// Declares the streams unwind safe: the map owns its messages. By itself, it would also ask them for `RefUnwindSafe`, and a world
/// would do so, too.
impl<Message: std::panic::UnwindSafe> std::panic::UnwindSafe for Streams<Message> {}

impl<Message> Streams<Message> {
    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty()
    }
}

/// The rate of each stream on a link.
#[derive(Clone, Copy)]
struct Share {
    rate: f64,
    /// The number of streams that may begin or end before the rate is computed again.
    changes_left: usize,
}

#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
struct Address {
    to: NodeId,
    from: NodeId,
    key: [u64; 3],
}

#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum Port {
    Uplink(NodeId),
    Downlink(NodeId),
}

#[derive(Clone)]
struct Carried<Message> {
    parcel: Parcel<Message>,
    stream: Stream,
    address: Address,
    /// The bits that have not got through.
    bits_left: f64,
    /// The bits that have left the sender, including lost ones.
    bits_sent: f64,
    stage: Stage,
}

#[derive(Clone, Copy)]
enum Stage {
    /// The stream waits for the end of a partition, or for its turn.
    Waiting,
    /// The stream flows, and the share `delivery` of its bits gets through.
    Flowing { flow: StreamFlow, rate_max: f64, delivery: f64 },
    /// The last bit has left.
    Arriving,
}

impl<Message> Default for Streams<Message> {
    fn default() -> Self {
        Self {
            all: BTreeMap::new(),
            tickets: BTreeMap::new(),
            turns: BTreeSet::new(),
            shares: BTreeMap::new(),
            next_ticket: FIRST_TICKET,
        }
    }
}

impl<Message> Streams<Message> {
    fn to(&self, to: NodeId, senders: RangeInclusive<NodeId>) -> impl Iterator<Item = Ticket> {
        let first = Address { to, from: *senders.start(), key: [0; 3] };
        let last = Address { to, from: *senders.end(), key: [u64::MAX; 3] };
        self.tickets.range(first..=last).map(|(_, ticket)| *ticket)
    }

    fn first_at(&self, port: Port) -> Option<Ticket> {
        self.turns.range((port, 0)..=(port, Ticket::MAX)).next().map(|(_, ticket)| *ticket)
    }
}

impl<Message: Wire> Carried<Message> {
    fn count(&self, bits: f64, meter: &mut Meter) {
        let (Parcel { passage, message, .. }, from) = (&self.parcel, self.address.from);
        let size = libm::round(bits / BITS_PER_BYTE) as u64;
        meter.count(&Passage { from, size, ..*passage }, message.kind(from, None));
    }
}

impl<P: Protocol> World<P> {
    /// Whether a stream is under way already, or its receiver does not need it.
    #[cold]
    pub(super) fn is_redundant(
        &self,
        from: NodeId,
        to: NodeId,
        message: &P::Message,
        stream: Stream,
    ) -> bool {
        let address = Address { to, from: self.identity(from), key: stream.key };
        self.outgoing.as_ref().is_some_and(|outgoing| outgoing.streams.tickets.contains_key(&address))
            || self.state(to).is_some_and(|receiver| !receiver.wants_stream(message))
    }

    #[cold]
    pub(super) fn open_stream(
        &mut self,
        parcel: Parcel<P::Message>,
        stream: Stream,
        watch: &mut impl Watch<P>,
    ) {
        let Passage { from, to, life, ordinal, .. } = parcel.passage;
        if !self.slots[to.0 as usize].is_up {
            return self.drop_message(from, to, Drop::Down, watch);
        }
        let address = Address { to, from: self.identity(from), key: stream.key };
        self.network.count((from, to), (life, ordinal), &labelled(&parcel.message, address.from, None));
        let outgoing =
            self.outgoing.get_or_insert_with(|| Box::new(Outgoing::new(&self.network, self.setup.nodes)));
        outgoing.prepare_for_streams(&self.network, self.setup.nodes);
        let streams = &mut outgoing.streams;
        let ticket = streams.next_ticket;
        streams.next_ticket += 1;
        streams.tickets.insert(address, ticket);
        let bits_left = stream.bytes as f64 * BITS_PER_BYTE;
        let carried = Carried { parcel, stream, address, bits_left, bits_sent: 0.0, stage: Stage::Waiting };
        streams.all.insert(ticket, carried);
        self.pace_around(address, Some(ticket));
    }

    fn streams(&mut self) -> &mut Streams<P::Message> {
        &mut self.outgoing.as_mut().expect("a stream has been opened").streams
    }

    fn carried(&mut self, ticket: Ticket) -> &mut Carried<P::Message> {
        self.streams().all.get_mut(&ticket).expect("the stream is under way")
    }

    /// The port at which the streams between two nodes take turns, if they do.
    fn port_of_turns(&self, Address { from, to, .. }: Address) -> Option<Port> {
        let uplink = self.network.access_of(from).uplink.map(|_| Port::Uplink(from));
        let downlink = self.network.access_of(to).downlink.map(|_| Port::Downlink(to));
        let takes_turns = from != to && self.network.access()?.sharing == Sharing::InOrder;
        if takes_turns { uplink.or(downlink) } else { None }
    }

    /// Sets the rates of a stream that has begun or ended, and of those that depend on it.
    fn pace_around(&mut self, mut address: Address, mut ticket: Option<Ticket>) {
        loop {
            self.pace(address, ticket);
            let first = self.port_of_turns(address).and_then(|port| self.streams().first_at(port));
            let Some(next) = first.filter(|first| matches!(self.carried(*first).stage, Stage::Waiting))
            else {
                return self.set_transfer_alarm();
            };
            (address, ticket) = (self.carried(next).address, Some(next));
        }
    }

    /// Starts a stream anew if it may flow, and the others of its link if their share changes.
    fn pace(&mut self, address: Address, changed: Option<Ticket>) {
        let Address { from, to, .. } = address;
        let delivery = self.network.delivery(from, to);
        let port = self.port_of_turns(address);
        let bandwidth = self.network.link(from, to).bandwidth;
        let has_limit = from != to && (bandwidth.is_some() || self.network.needs_access(from, to));
        let known_share = self.streams().shares.remove(&(from, to)).filter(|share| share.changes_left > 0);
        let is_divided = bandwidth.is_some() && port.is_none() && known_share.is_none();
        let tickets: Vec<Ticket> = if is_divided {
            self.streams().to(to, from..=from).collect()
        } else {
            changed.into_iter().collect()
        };
        let mut sharing = Vec::new();
        for ticket in tickets {
            self.stop_flow(ticket);
            let Carried { stage: Stage::Waiting, stream, .. } = *self.carried(ticket) else { continue };
            if delivery == 0.0 {
                port.into_iter().for_each(|port| _ = self.streams().turns.remove(&(port, ticket)));
            } else if has_limit && !stream.is_reserved {
                self.streams().turns.extend(port.map(|port| (port, ticket)));
                sharing.push(ticket);
            } else {
                self.start_flow(ticket, None, stream.rate.0.max(1) as f64, delivery);
            }
        }
        if let Some(port) = port {
            self.keep_turn(port, &mut sharing);
        }
        let share = match known_share {
            Some(share) => Share { changes_left: share.changes_left - 1, ..share },
            None => Share {
                rate: bandwidth.map_or(f64::INFINITY, |rate| rate.max(1) as f64 / sharing.len() as f64),
                changes_left: sharing.len() / SHARE_PRECISION,
            },
        };
        self.streams().shares.extend((share.changes_left > 0).then_some(((from, to), share)));
        sharing
            .into_iter()
            .for_each(|ticket| self.start_flow(ticket, Some((from, to)), share.rate, delivery));
    }

    /// Keeps only the stream whose turn it is. After a partition, that may interrupt a younger one.
    fn keep_turn(&mut self, port: Port, tickets: &mut Vec<Ticket>) {
        let first = self.streams().first_at(port);
        tickets.retain(|ticket| Some(*ticket) == first);
        if let Some(&first) = tickets.first()
            && let Some(&(_, second)) =
                self.streams().turns.range((port, first + 1)..).next().filter(|(other, _)| *other == port)
        {
            self.stop_flow(second);
        }
    }

    fn start_flow(&mut self, ticket: Ticket, ends: Option<(NodeId, NodeId)>, rate_max: f64, delivery: f64) {
        let flow = StreamFlow { ticket, ends };
        let carried = self.carried(ticket);
        carried.stage = Stage::Flowing { flow, rate_max, delivery };
        let bits = carried.bits_left / delivery;
        let outgoing = self.outgoing.as_mut().expect("a stream has been opened");
        outgoing.stream_flows().begin_stream(self.now, flow, bits, rate_max);
    }

    fn stop_flow(&mut self, ticket: Ticket) {
        let Stage::Flowing { flow, delivery, .. } = self.carried(ticket).stage else { return };
        let outgoing = self.outgoing.as_mut().expect("a stream has been opened");
        let bits_left = outgoing.stream_flows().end_stream(self.now, flow) * delivery;
        let carried = self.carried(ticket);
        carried.bits_sent += (carried.bits_left - bits_left) / delivery;
        (carried.bits_left, carried.stage) = (bits_left, Stage::Waiting);
    }

    /// Ends the flow of a stream whose last bit has left.
    #[cold]
    pub(super) fn finish_flow(&mut self, ticket: Ticket, watch: &mut impl Watch<P>) {
        let carried = self.carried(ticket);
        let Stage::Flowing { delivery, .. } = carried.stage else { unreachable!("only a flow can finish") };
        carried.bits_sent += carried.bits_left / delivery;
        (carried.bits_left, carried.stage) = (0.0, Stage::Arriving);
        let (address, Parcel { draw, passage, tampering, .. }) = (carried.address, &carried.parcel);
        let (draw, passage, tampering) = (*draw, *passage, *tampering);
        match self.network.send_last_bit(self.keys.roll(Purpose::Network), draw, &passage) {
            Ok(fate) => {
                let at = self.now.saturating_add(tampering.applied_to(fate).delay);
                self.other(at, passage.to, Other::Streamed { ticket });
                self.leave_turn(address, ticket);
            }
            Err(why) => self.abort_stream(ticket, why, watch),
        }
    }

    fn leave_turn(&mut self, address: Address, ticket: Ticket) {
        if let Some(port) = self.port_of_turns(address) {
            self.streams().turns.remove(&(port, ticket));
        }
        self.pace_around(address, None);
    }

    /// Delivers a stream whose last bit would arrive now, unless its link delivers nothing.
    #[cold]
    pub(super) fn deliver_stream(&mut self, ticket: Ticket) {
        let Some(&Carried { address, .. }) = self.streams().all.get(&ticket) else { return };
        if self.network.delivery(address.from, address.to) == 0.0 {
            self.carried(ticket).stage = Stage::Waiting;
            return;
        }
        let Carried { parcel, stream, .. } = self.remove_stream(ticket);
        let at_once = Fate { delay: 0, is_damaged: false, again: None };
        let blob = Blob::synthetic(BlobId([0; 32]), stream.bytes);
        self.push_packed(Passage { at: self.now, ..parcel.passage }, at_once, parcel.message, Some(blob));
    }

    /// Forgets a stream that does not flow, and counts what it has sent.
    fn remove_stream(&mut self, ticket: Ticket) -> Carried<P::Message> {
        let streams = self.streams();
        let carried = streams.all.remove(&ticket).expect("the stream is under way");
        streams.tickets.remove(&carried.address);
        if let Some(meter) = self.network.meter_mut() {
            carried.count(carried.bits_sent, meter);
        }
        carried
    }

    /// What the network has counted, and what the streams that are under way have sent so far.
    #[doc(hidden)]
    pub fn meter_with_streams(&self) -> Option<Meter> {
        let mut meter = self.network.meter()?.clone();
        for (ticket, bits) in self.bits_sent_by_streams() {
            self.outgoing.as_ref()?.streams.all[&ticket].count(bits, &mut meter);
        }
        Some(meter)
    }

    /// The streams that are under way will count only what they send from now on.
    pub(super) fn reset_counts_of_streams(&mut self) {
        for (ticket, bits) in self.bits_sent_by_streams() {
            self.carried(ticket).bits_sent -= bits;
        }
    }

    fn bits_sent_by_streams(&self) -> Vec<(Ticket, f64)> {
        let Some(outgoing) = self.outgoing.as_ref().filter(|outgoing| !outgoing.streams.all.is_empty())
        else {
            return Vec::new();
        };
        // Only its end tells how far a flow has come.
        let mut ended = outgoing.clone();
        let bits_sent = |(ticket, carried): (&Ticket, &Carried<P::Message>)| {
            let bits_since = match carried.stage {
                Stage::Flowing { flow, delivery, .. } => {
                    carried.bits_left / delivery - ended.stream_flows().end_stream(self.now, flow)
                }
                Stage::Waiting | Stage::Arriving => 0.0,
            };
            (*ticket, carried.bits_sent + bits_since)
        };
        outgoing.streams.all.iter().map(bits_sent).collect()
    }

    fn abort_stream(&mut self, ticket: Ticket, why: Drop, watch: &mut impl Watch<P>) {
        self.stop_flow(ticket);
        let carried = self.remove_stream(ticket);
        self.leave_turn(carried.address, ticket);
        self.drop_late(&carried.parcel.passage, why, watch);
    }

    /// Ends the streams of a node that has stopped, except those that have completely left it.
    pub(super) fn abort_streams_of(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        let Some(outgoing) = &self.outgoing else { return };
        let is_lost = |Carried { parcel, stage, .. }: &Carried<P::Message>| {
            parcel.passage.to == node || parcel.passage.from == node && !matches!(stage, Stage::Arriving)
        };
        let lost = outgoing.streams.all.iter().filter(|(_, carried)| is_lost(carried));
        for ticket in lost.map(|(ticket, _)| *ticket).collect::<Vec<_>>() {
            self.abort_stream(ticket, Drop::Down, watch);
        }
    }

    /// Ends the streams that their receiver no longer needs.
    #[cold]
    pub(super) fn withdraw_streams(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        let Some(outgoing) = &self.outgoing else { return };
        let mut unwanted: Vec<Ticket> = outgoing.streams.to(node, NodeId(0)..=NodeId(u32::MAX)).collect();
        unwanted.retain(|ticket| self.is_unwanted(*ticket));
        unwanted.into_iter().for_each(|ticket| self.abort_stream(ticket, Drop::Down, watch));
    }

    fn is_unwanted(&self, ticket: Ticket) -> bool {
        let Carried { parcel, address, .. } =
            &self.outgoing.as_ref().expect("a stream has been opened").streams.all[&ticket];
        self.state(address.to).is_some_and(|receiver| !receiver.wants_stream(&parcel.message))
    }

    /// Adjusts the streams after a fault of links has begun or ended.
    pub(super) fn review_streams(&mut self, watch: &mut impl Watch<P>) {
        let Some(outgoing) = &self.outgoing else { return };
        for (address, ticket) in outgoing.streams.tickets.clone() {
            // The receiver may have got the data from another node during a partition.
            if self.is_unwanted(ticket) {
                self.abort_stream(ticket, Drop::Down, watch);
                continue;
            }
            let present = match self.carried(ticket).stage {
                Stage::Waiting => 0.0,
                Stage::Flowing { delivery, .. } => delivery,
                Stage::Arriving => continue,
            };
            let delivery = self.network.delivery(address.from, address.to);
            // A stream that waits for its turn must leave the line during a partition.
            if delivery != present || delivery == 0.0 && self.port_of_turns(address).is_some() {
                self.pace_around(address, Some(ticket));
            }
        }
    }

    /// Delays streams for a message that takes a link with a bandwidth. The message goes first, so one stream of that link has that
    /// much more to send.
    #[cold]
    pub(super) fn delay_streams(&mut self, passage: &Passage) {
        let from = self.identity(passage.from);
        let Some(outgoing) = &self.outgoing else { return };
        let delayed = outgoing.streams.to(passage.to, from..=from).find_map(|ticket| {
            match outgoing.streams.all[&ticket].stage {
                Stage::Flowing { flow, rate_max, delivery } if flow.ends.is_some() => {
                    Some((flow, rate_max, delivery))
                }
                _ => None,
            }
        });
        let Some((flow, rate_max, delivery)) = delayed else { return };
        self.stop_flow(flow.ticket);
        let (carried, bits) = (self.carried(flow.ticket), passage.size as f64 * BITS_PER_BYTE);
        carried.bits_left += bits * delivery;
        // The meter has counted the message itself.
        carried.bits_sent -= bits;
        self.start_flow(flow.ticket, flow.ends, rate_max, delivery);
        self.set_transfer_alarm();
    }
}
