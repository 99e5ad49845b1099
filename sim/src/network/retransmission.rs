//! Loss as a connection sees it: a lost message is sent again, and holds back the later ones of its lane.
//!
//! The fate of a message is decided when it is sent. So the network must know when each lossy fault will end: otherwise, a short fault
//! would block a lane for all the retransmissions that it could have lost.
//!
//! TCP does not wait for its timeout if the acknowledgement of a later message shows the loss (fast retransmit). When that message will
//! come is unknown, too. The gap before the lost message stands for the gap after it, which has the same distribution.

use std::iter::successors;

use seedbed_contract::{NodeId, Roll};

use super::{Fate, Network, Passage};
use crate::watch::Drop;

/// The first retransmission timeout is a round trip plus this, in nanoseconds. These three values are those of Linux.
const TIMEOUT_MARGIN: u64 = 200_000_000;
const TIMEOUT_MAX: u64 = 120_000_000_000;
/// After N lost retransmissions, a connection breaks, and the message is lost.
const RETRANSMISSIONS_MAX: u64 = 15;
/// The draws of faults have their numbers as second words, and those count from 0.
const DRAWS: u64 = u64::MAX - RETRANSMISSIONS_MAX;

/// One lane from one node to another. Its times are in nanoseconds.
#[derive(Clone, Debug, Default)]
pub(super) struct Connection {
    last_sent: Option<u64>,
    /// Its recent retransmissions, in the order of their messages.
    holds: Vec<Hold>,
}

#[derive(Clone, Copy, Debug)]
struct Hold {
    resent: u64,
    /// When the message arrives, together with those that it has held back.
    until: u64,
}

impl Connection {
    fn held_until(&self) -> u64 {
        self.holds.last().map_or(0, |hold| hold.until)
    }
}

impl Network {
    /// Whether a message that this link loses is sent again. A link that loses all messages is as good as cut.
    pub(crate) fn retransmits(&self, from: NodeId, to: NodeId) -> bool {
        self.is_retransmitting && self.carries_messages(from, to)
    }

    /// Delays a message until it and all earlier ones of its lane have got through. `fate` is what it would be without a loss.
    pub(super) fn retransmit(
        &mut self,
        roll: &Roll,
        draw: u64,
        passage: &Passage,
        mut fate: Fate,
        is_lost: bool,
    ) -> Result<Fate, Drop> {
        let Passage { from, to, at, lane, .. } = *passage;
        let last_sent = self.connections.entry((from, to, lane)).or_default().last_sent.replace(at);
        if is_lost {
            let gap = last_sent.map(|last_sent| at.saturating_sub(last_sent));
            let wait = self.time_to_retransmit(roll, draw, [from, to], at, gap).ok_or(Drop::Lost)?;
            fate.delay = fate.delay.saturating_add(wait);
            let connection = self.connections.entry((from, to, lane)).or_default();
            connection.holds.retain(|hold| hold.until >= at);
            let until = at.saturating_add(fate.delay).max(connection.held_until());
            connection.holds.push(Hold { resent: at.saturating_add(wait), until });
        }
        let hold = self.held_until(passage).saturating_sub(at);
        Ok(Fate { delay: fate.delay.max(hold), again: fate.again.map(|again| again.max(hold)), ..fate })
    }

    /// Whether a message that has just been sent is a retransmission, or waits for one.
    #[doc(hidden)]
    #[must_use]
    pub fn is_held(&self, passage: &Passage, delay: u64) -> bool {
        self.held_until(passage) >= passage.at.saturating_add(delay)
    }

    /// The time before which no further message of this lane arrives.
    pub(crate) fn held_until(&self, passage: &Passage) -> u64 {
        self.connections.get(&(passage.from, passage.to, passage.lane)).map_or(0, Connection::held_until)
    }

    /// A node has stopped. Its connections retransmit nothing more, so the messages that wait for that are lost.
    #[doc(hidden)]
    pub fn close_connections(&mut self, node: NodeId, now: u64) {
        self.abandoned.retain(|(_, _, arrival)| *arrival >= now);
        for (&(from, to, _), connection) in &mut self.connections {
            if from == node || to == node {
                let resent = connection.holds.iter().take_while(|hold| hold.resent <= now).count();
                self.abandoned.extend(connection.holds.drain(resent..).map(|hold| (from, to, hold.until)));
                connection.last_sent = None;
            }
        }
    }

    /// Whether the messages that arrive now have waited for a retransmission that never came.
    #[inline]
    pub(crate) fn is_abandoned(&self, from: NodeId, to: NodeId, now: u64) -> bool {
        self.is_retransmitting && self.abandoned.contains(&(from, to, now))
    }

    /// The time from a lost message until the first retransmission that gets through. `gap` is the time between messages of its lane.
    pub(super) fn time_to_retransmit(
        &self,
        roll: &Roll,
        draw: u64,
        [from, to]: [NodeId; 2],
        lost_at: u64,
        gap: Option<u64>,
    ) -> Option<u64> {
        let round_trip =
            self.latency(roll, draw, from, to).saturating_add(self.latency(roll, draw, to, from));
        let fast = gap.filter(|gap| *gap < TIMEOUT_MARGIN).map(|gap| round_trip.saturating_add(gap));
        let timeouts = successors(Some(round_trip.saturating_add(TIMEOUT_MARGIN)), |timeout| {
            Some(timeout.saturating_mul(2).min(TIMEOUT_MAX).max(*timeout))
        });
        let mut wait = 0_u64;
        for (nth, step) in (0..RETRANSMISSIONS_MAX).zip(fast.into_iter().chain(timeouts)) {
            wait = wait.saturating_add(step);
            if self.gets_through(roll.at(draw, DRAWS + nth), from, to, lost_at.saturating_add(wait)) {
                return Some(wait);
            }
        }
        None
    }

    /// Whether a packet with this draw passes the link, and those of the present faults that last until its time.
    pub(super) fn gets_through(&self, draw: u64, from: NodeId, to: NodeId, at: u64) -> bool {
        let of_faults = if at < self.heals_at { self.disturbances.delivery(from, to, at) } else { 1.0 };
        let share = self.link(self.identity(from), self.identity(to)).delivery() * of_faults;
        share >= 1.0 || (draw as f64) < share * u64::MAX as f64
    }
}
