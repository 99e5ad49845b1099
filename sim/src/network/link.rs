//! A link from one node to another.

use seedbed_contract::{Lane, NodeId, Roll};

use super::Fate;
use crate::distribution::Distribution;
use crate::watch::Drop;

/// The properties of a link from one node to another. Probabilities are in units of 2^-64.
#[derive(Clone, Debug, PartialEq)]
pub struct Link {
    /// The time that a message takes, without waiting for bandwidth.
    pub latency: Distribution,
    /// The probability that a message gets lost, independent of other messages.
    pub loss: u64,
    /// Additional loss that comes in bursts.
    pub burst: Option<Burst>,
    /// The probability that a message arrives twice, each time with its own delay.
    pub duplicate: u64,
    /// Additional delay of some messages, so that later ones overtake them.
    pub reorder: Option<Reorder>,
    /// The probability that a message arrives damaged.
    pub corrupt: u64,
    /// The bandwidth in bits per second, which both lanes share. Messages wait for it in a queue, and those
    /// of the control lane go first. `None` means unlimited.
    pub bandwidth: Option<u64>,
    /// The number of bytes in each lane that may wait for bandwidth. Further messages get lost.
    pub queue: u64,
    /// If true, the messages of each lane keep their order, as in a TCP connection.
    pub is_ordered: bool,
}

/// Additional delay of some messages, so that later ones overtake them.
#[derive(Clone, Debug, PartialEq)]
pub struct Reorder {
    /// The probability that a message is delayed, in units of 2^-64.
    pub share: u64,
    /// The additional delay.
    pub by: Distribution,
}

/// Loss that comes in bursts: the Gilbert-Elliott model. The link has a good and a bad state. At each
/// message, it may change its state, and then loses the message with the probability of the new state.
/// It begins in its steady state. Probabilities are in units of 2^-64.
///
/// Source: E. N. Gilbert, Bell Syst. Tech. J. 39 (1960); E. O. Elliott, ibid. 42 (1963).
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Burst {
    /// The probability of a change from the good to the bad state, at each message.
    pub begin: u64,
    /// The probability of a change from the bad to the good state, at each message.
    pub end: u64,
    /// The probability that a message gets lost in the good state.
    pub loss_good: u64,
    /// The probability that a message gets lost in the bad state.
    pub loss_bad: u64,
}

/// The default number of bytes that may wait for a link's bandwidth: 16 MiB.
pub(super) const QUEUE_BYTES: u64 = 16 << 20;

/// The properties of a message that is about to be sent.
#[derive(Clone, Copy, Debug)]
pub struct Passage {
    /// The node that sends the message.
    pub from: NodeId,
    /// The node that should receive it.
    pub to: NodeId,
    /// The number of the sender's life.
    pub life: u16,
    /// The number of the message among those that the sender has sent in this life. Numbers rise, with gaps.
    pub ordinal: u64,
    /// The time at which the message is sent, in nanoseconds since the run began.
    pub at: u64,
    /// The lane that carries the message.
    pub lane: Lane,
    /// The size in bytes. 0 if nothing depends on it.
    pub size: u64,
}

impl Passage {
    /// The first random draw of the message. It depends only on the sender, its life and the ordinal, so the
    /// message has the same fate on every engine.
    #[inline]
    #[must_use]
    pub const fn draw(&self, roll: &Roll) -> u64 {
        roll.at((self.from.0 as u64) << 32 | self.life as u64, self.ordinal)
    }
}

/// The state that a link keeps between messages.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LinkState {
    /// The control lane, then the bulk lane.
    lanes: [LaneState; 2],
    /// `None` before the first message.
    is_bad: Option<bool>,
}

#[derive(Clone, Copy, Debug, Default)]
struct LaneState {
    /// The time at which the last bit of the queue leaves.
    busy_until: u64,
    /// The time at which the last message arrives.
    last_arrival: u64,
}

impl Link {
    /// Makes a link with this latency, unlimited bandwidth and no faults.
    #[must_use]
    pub const fn new(latency: Distribution) -> Self {
        Self {
            latency,
            loss: 0,
            burst: None,
            duplicate: 0,
            reorder: None,
            corrupt: 0,
            bandwidth: None,
            queue: QUEUE_BYTES,
            is_ordered: false,
        }
    }

    /// Returns true if the link has only latency and independent loss.
    pub(super) const fn is_simple(&self) -> bool {
        self.duplicate == 0 && self.corrupt == 0 && self.reorder.is_none() && !self.has_state()
    }

    /// The share of its messages that arrive intact, in the long run.
    pub(super) fn delivery(&self) -> f64 {
        let of_bursts = self.burst.map_or(1.0, |Burst { begin, end, loss_good, loss_bad }| {
            let bad = begin as f64 / (begin as f64 + end as f64).max(1.0);
            (1.0 - bad) * complement(loss_good) + bad * complement(loss_bad)
        });
        complement(self.loss) * complement(self.corrupt) * of_bursts
    }

    pub(super) const fn has_state(&self) -> bool {
        self.burst.is_some() || self.bandwidth.is_some() || self.is_ordered
    }

    /// Decides how a message with the first random draw `draw` would arrive, and whether it is lost. `extra` is added to its delay.
    pub(super) fn pass(
        &self,
        roll: &Roll,
        draw: u64,
        extra: u64,
        passage: Passage,
        state: Option<&mut LinkState>,
        retransmits: bool,
    ) -> Result<(Fate, bool), Drop> {
        let lost = roll.next(draw);
        let mut is_lost = lost < self.loss;
        let burst = roll.next(lost);
        let burst_loss = roll.next(burst);
        let damaged = roll.next(burst_loss);
        let doubled = roll.next(damaged);
        let again = roll.next(doubled);
        let held = roll.next(again);
        let mut delay = extra.saturating_add(self.latency.draw(draw)).saturating_add(self.hold(roll, held));
        let mut second = extra.saturating_add(self.latency.draw(again));
        let is_doubled = doubled < self.duplicate;
        if let Some(state) = state {
            // The channel changes and the bandwidth is used whether or not the message gets through.
            is_lost |= self.burst.is_some_and(|channel| state.is_lossy(channel, burst, burst_loss));
            let queueing = self.queueing(state, passage)?;
            delay = delay.saturating_add(queueing);
            second = second.saturating_add(queueing);
            if self.is_ordered && (retransmits || !is_lost) {
                let last = &mut state.lanes[passage.lane as usize].last_arrival;
                let mut in_order = |delay: u64| {
                    *last = passage.at.saturating_add(delay).max(*last);
                    *last - passage.at
                };
                delay = in_order(delay);
                second = if is_doubled { in_order(second) } else { second };
            }
        }
        Ok((Fate { delay, is_damaged: damaged < self.corrupt, again: is_doubled.then_some(second) }, is_lost))
    }

    /// The time for which `reorder` holds a message back, in nanoseconds.
    pub(super) fn hold(&self, roll: &Roll, draw: u64) -> u64 {
        match &self.reorder {
            Some(reorder) if draw < reorder.share => reorder.by.draw(roll.next(draw)),
            _ => 0,
        }
    }

    /// The time until the last bit of a message has left, from waiting and transmission. A message of the
    /// bulk lane also waits for the queue of the control lane, and a control message delays the bulk queue.
    /// Arrival times that were already decided do not change.
    fn queueing(&self, state: &mut LinkState, passage: Passage) -> Result<u64, Drop> {
        let Some(bandwidth) = self.bandwidth else { return Ok(0) };
        let bandwidth = u128::from(bandwidth.max(1));
        let [control, bulk] = &mut state.lanes;
        let busy_until = match passage.lane {
            Lane::Control => control.busy_until,
            Lane::Bulk => bulk.busy_until.max(control.busy_until),
        };
        let waiting = busy_until.saturating_sub(passage.at);
        let queued = u128::from(waiting) * bandwidth / 8_000_000_000;
        if queued + u128::from(passage.size) > u128::from(self.queue.max(passage.size)) {
            return Err(Drop::Overflow);
        }
        let bits = u128::from(passage.size) * 8_000_000_000;
        let serialisation = u64::try_from(bits / bandwidth).unwrap_or(u64::MAX);
        let done = waiting.saturating_add(serialisation);
        match passage.lane {
            Lane::Bulk => bulk.busy_until = passage.at.saturating_add(done),
            Lane::Control => {
                control.busy_until = passage.at.saturating_add(done);
                if bulk.busy_until > passage.at {
                    bulk.busy_until = bulk.busy_until.saturating_add(serialisation);
                }
            }
        }
        Ok(done)
    }
}

/// One minus a probability in units of 2^-64.
pub(super) fn complement(probability: u64) -> f64 {
    (u64::MAX - probability) as f64 / u64::MAX as f64
}

impl LinkState {
    fn is_lossy(&mut self, channel: Burst, change: u64, loss: u64) -> bool {
        let is_bad = match self.is_bad {
            Some(is_bad) => is_bad ^ (change < if is_bad { channel.end } else { channel.begin }),
            // The steady state. A link changes only at its messages, so in a large cluster, no warm-up would reach it.
            None => {
                let both = u128::from(channel.begin) + u128::from(channel.end);
                u128::from(change >> 1) * both < u128::from(channel.begin) << 63
            }
        };
        self.is_bad = Some(is_bad);
        loss < if is_bad { channel.loss_bad } else { channel.loss_good }
    }
}
