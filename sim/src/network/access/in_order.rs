//! Uplinks and downlinks that serve one message after the other.
//!
//! A downlink serves messages in the order in which their last bits leave the uplinks. It can have begun with a message when the
//! first bit left, if it was free by then. So a single message takes as long as the slower of the two needs, a slow sender does not
//! block a fast downlink, and a message that never leaves completely takes nothing from its receiver.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use seedbed_contract::NodeId;

use super::{Access, BITS_PER_BYTE, NANOS_PER_SECOND, Ticket, Transfer};

#[derive(Clone, Debug)]
pub(crate) struct InOrder {
    nodes: Vec<Queues>,
    due: BinaryHeap<Reverse<Due>>,
    /// Counts the entries of `due`, so that simultaneous ones keep their order.
    scheduled: u64,
}

/// The uplink and the downlink of one node.
#[derive(Clone, Debug, Default)]
struct Queues {
    uplink: Option<u64>,
    downlink: Option<u64>,
    /// The transfer that has the uplink.
    leaving: Option<Leaving>,
    waiting: VecDeque<Transfer>,
    /// The time at which the downlink has served all that it has accepted.
    downlink_free: u64,
}

#[derive(Clone, Copy, Debug)]
struct Leaving {
    transfer: Transfer,
    /// The number of the entry of `due` that frees the uplink. Any other such entry belongs to an aborted transfer.
    number: u64,
    /// The time at which its first bit has left.
    began: u64,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Due {
    at: u64,
    number: u64,
    what: Milestone,
}

#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Milestone {
    /// The last bit of a message leaves this node.
    Left(NodeId),
    /// The downlink has served a message that has left its sender.
    Received(Ticket),
}

impl InOrder {
    pub(super) fn new(nodes: &mut dyn Iterator<Item = Access>) -> Self {
        let queues = |Access { uplink, downlink, .. }| Queues { uplink, downlink, ..Queues::default() };
        Self { nodes: nodes.map(queues).collect(), due: BinaryHeap::new(), scheduled: 0 }
    }

    pub(super) fn begin(&mut self, now: u64, transfer: Transfer) {
        let sender = &mut self.nodes[transfer.from.0 as usize];
        match sender.leaving {
            Some(_) => sender.waiting.push_back(transfer),
            None => self.serve(now, transfer),
        }
    }

    pub(super) fn next(&self) -> Option<u64> {
        self.due.peek().map(|Reverse(due)| due.at)
    }

    pub(super) fn pop_done(&mut self, now: u64) -> Option<Ticket> {
        while self.next()? <= now {
            let Reverse(due) = self.due.pop()?;
            let node = match due.what {
                Milestone::Received(ticket) => return Some(ticket),
                Milestone::Left(node) => node,
            };
            let sender = &mut self.nodes[node.0 as usize];
            let Some(left) = sender.leaving.take_if(|leaving| leaving.number == due.number) else { continue };
            let next = sender.waiting.pop_front();
            self.receive(left.began, now, left.transfer);
            if let Some(next) = next {
                self.serve(now, next);
            }
        }
        None
    }

    pub(super) fn abort(&mut self, node: NodeId) -> Vec<Ticket> {
        let sender = &mut self.nodes[node.0 as usize];
        let leaving = sender.leaving.take().map(|leaving| leaving.transfer.ticket);
        leaving.into_iter().chain(sender.waiting.drain(..).map(|transfer| transfer.ticket)).collect()
    }

    /// Gives a free uplink to a transfer.
    fn serve(&mut self, now: u64, transfer: Transfer) {
        let uplink = self.nodes[transfer.from.0 as usize].uplink;
        if uplink.is_none() {
            return self.receive(now, now, transfer);
        }
        let left = now.saturating_add(time(transfer.bytes, uplink));
        let number = self.schedule(left, Milestone::Left(transfer.from));
        self.nodes[transfer.from.0 as usize].leaving = Some(Leaving { transfer, number, began: now });
    }

    /// Gives the downlink to a transfer that has been leaving its sender from `began` until now.
    fn receive(&mut self, began: u64, now: u64, transfer: Transfer) {
        let Queues { downlink, downlink_free: free, .. } = &mut self.nodes[transfer.to.0 as usize];
        *free = began.max(*free).saturating_add(time(transfer.bytes, *downlink));
        let received = now.max(*free);
        self.schedule(received, Milestone::Received(transfer.ticket));
    }

    /// Returns the number of the new entry.
    fn schedule(&mut self, at: u64, what: Milestone) -> u64 {
        self.scheduled += 1;
        self.due.push(Reverse(Due { at, number: self.scheduled, what }));
        self.scheduled
    }
}

/// The nanoseconds that `bytes` bytes take at a rate in bits per second.
fn time(bytes: u64, rate: Option<u64>) -> u64 {
    let Some(rate) = rate else { return 0 };
    let bit_nanos = u128::from(bytes) * u128::from(BITS_PER_BYTE * NANOS_PER_SECOND);
    u64::try_from(bit_nanos.div_ceil(u128::from(rate.max(1)))).unwrap_or(u64::MAX)
}
