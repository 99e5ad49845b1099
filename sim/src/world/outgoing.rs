//! Keeps messages while they wait for the bandwidth of their nodes.

use seedbed_contract::{Blob, Life, NodeId, Protocol};

use super::liars::Tampering;
use super::streams::{FIRST_TICKET, Streams};
use super::{Other, World};
use crate::network::{Access, Fair, Network, Passage, Ticket, Transfer, Transfers};
use crate::watch::{Drop, Watch};

/// A message that has left its node's step.
#[derive(Clone)]
pub(super) struct Parcel<Message> {
    /// The first random draw of the message.
    pub(super) draw: u64,
    pub(super) passage: Passage,
    pub(super) tampering: Tampering,
    pub(super) message: Message,
    pub(super) blob: Option<Blob>,
}

/// The messages that need an uplink or a downlink, and all streams.
#[derive(Clone)]
pub(super) struct Outgoing<Message> {
    transfers: Transfers,
    pub(super) streams: Streams<Message>,
    /// The flows of streams, from the first one on. They are apart from messages, so that no heartbeat waits for a gigabyte.
    stream_flows: Option<Fair>,
    /// The waiting messages, by their tickets.
    parcels: Vec<Option<Parcel<Message>>>,
    unused_tickets: Vec<Ticket>,
    /// The time of the next [`Other::Transferred`] in the queue. There may be later ones, which are out of date.
    alarm: Option<u64>,
}

impl<Message> Outgoing<Message> {
    /// Makes the state for a network. `None` if no node has a limit.
    pub(super) fn of(network: &Network, nodes: u32) -> Option<Self> {
        network.access().map(|_| Self::new(network, nodes))
    }

    pub(super) fn new(network: &Network, nodes: u32) -> Self {
        let sharing = network.access().unwrap_or(Access::UNLIMITED).sharing;
        Self {
            transfers: Transfers::new(sharing, &mut access_of_all(network, nodes)),
            streams: Streams::default(),
            stream_flows: None,
            parcels: Vec::new(),
            unused_tickets: Vec::new(),
            alarm: None,
        }
    }

    pub(super) fn prepare_for_streams(&mut self, network: &Network, nodes: u32) {
        self.stream_flows.get_or_insert_with(|| Fair::new(&mut access_of_all(network, nodes)));
    }

    pub(super) fn stream_flows(&mut self) -> &mut Fair {
        self.stream_flows.as_mut().expect("a stream has been opened")
    }

    pub(super) const fn len(&self) -> usize {
        self.parcels.len() - self.unused_tickets.len()
    }

    /// Begins the transfer of a message that needs the uplink of the node `from`.
    pub(super) fn begin(&mut self, from: NodeId, parcel: Parcel<Message>) {
        let Passage { to, at, lane, size, .. } = parcel.passage;
        let ticket = self.unused_tickets.pop().unwrap_or_else(|| {
            self.parcels.push(None);
            self.parcels.len() - 1
        });
        self.parcels[ticket] = Some(parcel);
        let transfer = Transfer { ticket, from, to, lane, bytes: size };
        self.transfers.begin(at, transfer);
        if let Some(flows) = &mut self.stream_flows {
            flows.yield_to(at, transfer);
        }
    }

    fn take(&mut self, ticket: Ticket) -> Option<Parcel<Message>> {
        self.unused_tickets.push(ticket);
        self.parcels[ticket].take()
    }

    fn next(&self) -> Option<u64> {
        self.transfers.next().into_iter().chain(self.stream_flows.as_ref().and_then(Fair::next)).min()
    }

    fn pop_done(&mut self, now: u64) -> Option<Ticket> {
        self.transfers.pop_done(now).or_else(|| self.stream_flows.as_mut()?.pop_done(now))
    }
}

fn access_of_all(network: &Network, nodes: u32) -> impl Iterator<Item = Access> {
    (0..nodes).map(|node| network.access_of(NodeId(node)))
}

impl<P: Protocol> World<P> {
    /// Makes sure that an event comes when the transfers need it.
    pub(super) fn set_transfer_alarm(&mut self) {
        let Some(outgoing) = &mut self.outgoing else { return };
        let Some(at) = outgoing.next().map(|at| at.clamp(self.now, u64::MAX - 1)) else { return };
        if outgoing.alarm.is_none_or(|alarm| at < alarm) {
            outgoing.alarm = Some(at);
            // Each event needs a node. This one does not look at it.
            self.other(at, NodeId(0), Other::Transferred);
        }
    }

    /// Hands the messages whose transfer is complete to their links.
    #[cold]
    pub(super) fn finish_transfers(&mut self, watch: &mut impl Watch<P>) {
        let now = self.now;
        if self.outgoing.as_mut().and_then(|outgoing| outgoing.alarm.take_if(|alarm| *alarm <= now)).is_none()
        {
            return;
        }
        while let Some(outgoing) = &mut self.outgoing
            && let Some(ticket) = outgoing.pop_done(now)
        {
            if ticket >= FIRST_TICKET {
                self.finish_flow(ticket, watch);
            } else if let Some(mut parcel) = outgoing.take(ticket) {
                parcel.passage.at = now;
                self.pass_links(parcel, |world, passage, why| world.drop_late(passage, why, watch));
            }
        }
        self.set_transfer_alarm();
    }

    /// Drops the messages that have not completely left a node that a fault has crashed. A crash within a step does not do
    /// this: its purpose is that the earlier effects of the step do happen.
    #[cold]
    pub(super) fn abort_transfers(&mut self, node: NodeId, watch: &mut impl Watch<P>) {
        let Some(outgoing) = self.outgoing.as_mut().filter(|_| node.0 < self.setup.nodes) else { return };
        let tickets = outgoing.transfers.abort(node);
        let lost: Vec<Passage> =
            tickets.into_iter().filter_map(|ticket| Some(outgoing.take(ticket)?.passage)).collect();
        for passage in lost {
            self.drop_late(&passage, Drop::Down, watch);
        }
        self.set_transfer_alarm();
    }

    /// Drops a message some time after it was sent. A watch must then be told which one it is.
    pub(super) fn drop_late(&mut self, passage: &Passage, why: Drop, watch: &mut impl Watch<P>) {
        watch.decoded(Life(passage.life.into()), passage.ordinal);
        self.drop_message(passage.from, passage.to, why, watch);
    }
}
