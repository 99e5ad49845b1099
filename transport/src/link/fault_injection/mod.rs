//! Fault injection: a decorator around a link that delays, loses and duplicates messages, and cuts nodes off from each other.
//!
//! Faults are applied at the receiver, because a message in flight must neither die with its sender nor wait while its sender is paused. A
//! decorator at the sender's end would have to outlive the sender. The fate of a message is a function of its address (sender, life,
//! ordinal), which every frame carries, so either end can compute it.

mod cuts;
mod delay_queue;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use seedbed_contract::{Lane, Life, NodeId};

pub use cuts::{Cuts, Way};
use delay_queue::DelayQueue;

use super::{Frames, Incoming, Link, SendError};
use crate::clock::Alarm;
use crate::task::BoxFuture;

/// Decides which messages are delayed, lost or duplicated.
pub trait FaultPolicy: Send + 'static {
    /// Decides the delay and duplication of a message that has just been sent. Returns `None` if it is lost.
    fn fate(&mut self, passage: Passage) -> Option<Fate>;

    /// Whether a message in flight from the node `from` may still arrive. It is called when the message is due.
    fn passes(&mut self, from: NodeId) -> bool {
        let _ = from;
        true
    }

    /// The delay with which a node learns that a peer came up or went down, or `None` if the node is not told.
    fn hint(&mut self, peer: NodeId, up: bool) -> Option<Duration> {
        let _ = (peer, up);
        Some(Duration::ZERO)
    }

    /// Whether this policy changes nothing, so that frames can pass without being parsed.
    fn is_transparent(&self) -> bool {
        false
    }
}

/// The description of a message in flight to this node, by which a [`FaultPolicy`] decides.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Passage {
    /// The sender of the message.
    pub from: NodeId,
    /// The lane on which the message arrived.
    pub lane: Lane,
    /// The sender's life.
    pub life: Life,
    /// The sequence number of the message within the sender's life. Numbers may be skipped.
    pub ordinal: u64,
    /// The size of the message's frame, in bytes.
    pub size: usize,
    /// When the message arrived from the underlying link.
    pub at: Instant,
}

/// The delay and duplication of a message that is not lost.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Fate {
    /// The extra delay of the message.
    pub delay: Duration,
    /// The delay of a duplicate of the message, if there is one.
    pub again: Option<Duration>,
}

/// The policy that injects no faults.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoFaults;

impl FaultPolicy for NoFaults {
    fn fate(&mut self, _: Passage) -> Option<Fate> {
        Some(Fate::default())
    }
    fn is_transparent(&self) -> bool {
        true
    }
}

/// A link that injects the faults of a policy, and cuts, into another link.
#[derive(Debug)]
pub struct FaultyLink<L, S = NoFaults> {
    link: L,
    policy: S,
    cuts: Cuts,
    delayed: DelayQueue,
    /// The timer for the next delayed input. It is `None` without a policy, because nothing is delayed then.
    alarm: Option<Alarm>,
    is_closed: bool,
}

impl<L: Link> FaultyLink<L> {
    /// Wraps a link so that it can be cut, and has no other faults.
    pub fn with_cuts(link: L, cuts: Cuts) -> Self {
        Self { link, policy: NoFaults, cuts, delayed: DelayQueue::default(), alarm: None, is_closed: false }
    }
}

impl<L: Link, S: FaultPolicy> FaultyLink<L, S> {
    /// Wraps a link with the faults of this policy, and with these cuts.
    ///
    /// # Errors
    /// If the operating system cannot start the timer's thread.
    pub fn new(link: L, policy: S, cuts: Cuts) -> io::Result<Self> {
        let alarm = Some(Alarm::new()?);
        Ok(Self { link, policy, cuts, delayed: DelayQueue::default(), alarm, is_closed: false })
    }

    /// The underlying link.
    pub const fn link(&self) -> &L {
        &self.link
    }

    /// Waits until all of these peers are reachable, the link closes or the delay queue is full. Inputs are queued meanwhile.
    pub async fn meet(&mut self, mut peers: BTreeSet<NodeId>) {
        while !peers.is_empty() && !self.is_closed && self.delayed.has_room() {
            match self.link.receive().await {
                None => self.is_closed = true,
                Some(incoming) => {
                    match incoming {
                        Incoming::Up(peer) => drop(peers.remove(&peer)),
                        Incoming::Down(peer) => drop(peers.insert(peer)),
                        Incoming::Frames(_) => {}
                    }
                    self.on_incoming(incoming, Instant::now());
                }
            }
        }
    }

    /// Returns the next input that is due by `now`. Drops due frames that a cut or the policy blocks.
    fn pop_due(&mut self, now: Instant) -> Option<Incoming> {
        while let Some(incoming) = self.delayed.pop_due(now) {
            match &incoming {
                Incoming::Frames(frames) if !self.accepts_traffic_from(frames.from) => {}
                _ => return Some(incoming),
            }
        }
        None
    }

    fn accepts_traffic_from(&mut self, from: NodeId) -> bool {
        !self.cuts.is_cut(from, Way::From) && self.policy.passes(from)
    }

    fn on_incoming(&mut self, incoming: Incoming, now: Instant) {
        match incoming {
            Incoming::Frames(frames) if self.cuts.is_cut(frames.from, Way::From) => drop(frames),
            Incoming::Frames(frames) if self.policy.is_transparent() => {
                self.delayed.schedule(now, Incoming::Frames(frames));
            }
            Incoming::Frames(frames) => self.delayed.apply_faults(frames, now, &mut self.policy),
            Incoming::Up(peer) => self.on_peer_change(peer, true, now),
            Incoming::Down(peer) => self.on_peer_change(peer, false, now),
        }
    }

    fn on_peer_change(&mut self, peer: NodeId, up: bool, now: Instant) {
        if let Some(after) = self.policy.hint(peer, up) {
            self.delayed.schedule(now + after, if up { Incoming::Up(peer) } else { Incoming::Down(peer) });
        }
    }
}

impl<L: Link, S: FaultPolicy> Link for FaultyLink<L, S> {
    fn send(&mut self, to: NodeId, lane: Lane, write: &mut dyn FnMut(&mut Vec<u8>)) -> Result<(), SendError> {
        match self.cuts.is_cut(to, Way::To) {
            // A real network does not report a loss to the sender.
            true => Ok(()),
            false => self.link.send(to, lane, write),
        }
    }

    fn protocol(&self) -> u16 {
        self.link.protocol()
    }

    fn flush(&mut self) {
        self.link.flush();
    }

    fn poll_receive(&mut self, cx: &mut Context<'_>) -> Poll<Option<Incoming>> {
        loop {
            if let Some(incoming) = self.pop_due(Instant::now()) {
                return Poll::Ready(Some(incoming));
            }
            let next = self.delayed.next_due();
            if self.is_closed && next.is_none() {
                return Poll::Ready(None);
            }
            // While the delay queue is full, nothing is read, so senders feel backpressure as over any link.
            if !self.is_closed
                && self.delayed.has_room()
                && let Poll::Ready(incoming) = self.link.poll_receive(cx)
            {
                match incoming {
                    Some(incoming) => self.on_incoming(incoming, Instant::now()),
                    None => self.is_closed = true,
                }
                continue;
            }
            let Some(alarm) = &mut self.alarm else { return Poll::Pending };
            alarm.set(next);
            if alarm.poll_rang(cx).is_pending() {
                return Poll::Pending;
            }
        }
    }

    fn hang_up(&mut self, peer: NodeId) {
        self.link.hang_up(peer);
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::new(self.link).close()
    }
}
