//! Fault injection: a decorator around a link that delays, loses and doubles messages, and cuts nodes off from each other.
//!
//! It acts where messages arrive. What is under way does not die with its sender, and does not wait while its sender
//! stands still; a decorator at the sender's end would have to outlive it. What becomes of a message is a function of
//! its address (sender, life, ordinal), which every frame carries, so either end can tell.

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

/// Decides what becomes of messages.
pub trait FaultPolicy: Send + 'static {
    /// What becomes of a message that has just been sent; nothing if it is lost.
    fn fate(&mut self, passage: Passage) -> Option<Fate>;

    /// Whether what is under way from this node may still arrive: asked when it is due.
    fn passes(&mut self, from: NodeId) -> bool {
        let _ = from;
        true
    }

    /// How long after the fact a node is told that a peer came up or went down; nothing if it is never told.
    fn hint(&mut self, peer: NodeId, up: bool) -> Option<Duration> {
        let _ = (peer, up);
        Some(Duration::ZERO)
    }

    /// Whether it changes nothing: frames then pass without being looked at.
    fn is_transparent(&self) -> bool {
        false
    }
}

/// A message under way to this node.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Passage {
    /// Who sent it.
    pub from: NodeId,
    /// On which lane.
    pub lane: Lane,
    /// The sender's life.
    pub life: Life,
    /// Counts what the sender has sent in this life, with gaps.
    pub ordinal: u64,
    /// The bytes of its frames.
    pub size: usize,
    /// When it came.
    pub at: Instant,
}

/// What becomes of a message that is not lost.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Fate {
    /// How much longer it takes.
    pub delay: Duration,
    /// It comes a second time, after this long.
    pub again: Option<Duration>,
}

/// Changes nothing.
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

/// A link with faults.
#[derive(Debug)]
pub struct FaultyLink<L, S = NoFaults> {
    link: L,
    policy: S,
    cuts: Cuts,
    delayed: DelayQueue,
    /// Rings when something is due; without a policy, nothing ever waits.
    alarm: Option<Alarm>,
    is_closed: bool,
}

impl<L: Link> FaultyLink<L> {
    /// A link that can be cut, and is disturbed by nothing else.
    pub fn with_cuts(link: L, cuts: Cuts) -> Self {
        Self { link, policy: NoFaults, cuts, delayed: DelayQueue::default(), alarm: None, is_closed: false }
    }
}

impl<L: Link, S: FaultPolicy> FaultyLink<L, S> {
    /// A link, disturbed by what this policy decides, and by what is cut.
    ///
    /// # Errors
    /// If the system gives no thread for an alarm.
    pub fn new(link: L, policy: S, cuts: Cuts) -> io::Result<Self> {
        let alarm = Some(Alarm::new()?);
        Ok(Self { link, policy, cuts, delayed: DelayQueue::default(), alarm, is_closed: false })
    }

    /// The link itself.
    pub const fn link(&self) -> &L {
        &self.link
    }

    /// Waits until all of these peers can be reached. What comes meanwhile is received afterwards.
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

    /// What is due by now, if anything is, and may pass.
    fn pop_due(&mut self, now: Instant) -> Option<Incoming> {
        while let Some(incoming) = self.delayed.pop_due(now) {
            match &incoming {
                Incoming::Frames(frames) if !self.may_arrive(frames.from) => {}
                _ => return Some(incoming),
            }
        }
        None
    }

    fn may_arrive(&mut self, from: NodeId) -> bool {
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
            // A network that loses something does not tell.
            true => Ok(()),
            false => self.link.send(to, lane, write),
        }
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
            // Without room nothing is taken in: senders feel that, as over any link.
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
