//! What a replica knows about its messages on the way to one member, and back.
//!
//! A link delivers in order. So the answer to a numbered message, which is a *mark*, tells that all bytes before it have left
//! the link: they have arrived, or are lost. This knowledge decides only when to send and how long to wait. A network that
//! reorders messages costs a retransmission, and never a wrong answer.

use std::collections::VecDeque;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::progress::time_at_min_rate;
use seedbed_contract::{Duration, Time};

use crate::Name;
use crate::store::Change;

/// From this size on, bytes take a time that matters to timeouts: a second at the minimum rate.
pub(in crate::replica) const LONG: u64 = 32 << 10;
/// The time for an answer, beyond what the bytes take at the minimum rate.
pub(in crate::replica) const PATIENCE: Duration = Duration::from_secs(5);

/// A slower answer tells of a member that was paused, and not of its distance.
const ROUND_TRIP_MAX: Duration = Duration::from_secs(4);

/// The window is this size plus what the link has delivered in a [`PERIOD`]. So it suits the link, and its queue stays short.
const WINDOW_MIN: u64 = 2 * LONG;
/// This is half of what the link of a real node queues by default.
const WINDOW_MAX: u64 = 8 << 20;
const PERIOD: Duration = Duration::from_secs(1);

/// An announced message gets the time for the largest state that a client can write.
const ANNOUNCED_MAX: u64 = 2 << 20;

/// The longest time for which fresh writes keep a collection from being compared.
const POSTPONED_MAX: Duration = Duration::from_secs(60);

/// The pause between probes is a quarter of the member's silence, within these bounds.
const PROBE_PAUSE_MIN: Duration = Duration::from_millis(250);
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(2);
const SILENCE_PER_PAUSE: u64 = 4;
/// From this number of marks on, a probe takes the place of the one before.
const MARKS_MAX: usize = 1_024;

/// The number of a `Keep`, which its `Kept` repeats.
pub(in crate::replica) type MarkNumber = u64;
/// The number of bytes that were sent to a member up to the end of a message.
pub(in crate::replica) type Position = u64;

#[derive(Clone, Debug, Default)]
pub(in crate::replica) struct Channel {
    sent: Position,
    /// The bytes up to here have left the link.
    passed: Position,
    is_down: bool,
    /// Whether the member has sent nothing since a command gave up on it.
    pub(in crate::replica) is_silent: bool,
    /// `None` until it is needed. A replica of a large cluster has many channels, and most carry only a few short messages.
    backlog: Option<Box<Backlog>>,
    /// The end of the last message with fresh writes.
    pub(in crate::replica) writes_end: Position,
    /// When the last session of each collection ended well.
    pub(in crate::replica) compared: OrderedMap<Name, Time>,
    /// The collections for which this connection has carried the writes of former members.
    pub(in crate::replica) knows_former_writes: OrderedSet<Name>,
    /// Whether this connection has carried a horizon, which the member may have borrowed.
    pub(in crate::replica) may_have_lent: bool,
    /// The end of the last catalogue.
    pub(in crate::replica) catalogue_end: Position,
    /// The end of the last long answer to a quorum read or a review.
    pub(in crate::replica) long_answer_end: Position,
}

/// What a [`Channel`] knows of long messages, of copies of writes, and of all that waits for room.
#[derive(Clone, Debug)]
pub(in crate::replica) struct Backlog {
    /// The marks without an answer, the oldest first.
    marks: VecDeque<Mark>,
    /// When the oldest mark became the oldest.
    waits_since: Time,
    next_probe: Time,
    delivered: Throughput,
    /// The shortest time that the answer to a mark has taken.
    round_trip: Option<Duration>,
    /// The sum of [`Mark::copy_bytes`].
    copy_bytes: u64,
    /// When the member announced a long message, if nothing has come since.
    announced: Option<Time>,
    /// The parts of writes that wait for room in the window. Their numbers give their order.
    pub(in crate::replica) queue: OrderedSet<MarkNumber>,
    /// The collections with writes that were not sent for lack of room.
    pub(in crate::replica) behind: OrderedSet<Name>,
}

static NO_BACKLOG: Backlog = Backlog {
    marks: VecDeque::new(),
    waits_since: Time::ZERO,
    next_probe: Time::ZERO,
    delivered: Throughput { began: Time::ZERO, current: 0, previous: 0 },
    round_trip: None,
    copy_bytes: 0,
    announced: None,
    queue: OrderedSet::new(),
    behind: OrderedSet::new(),
};

#[derive(Clone, Copy, Debug)]
struct Mark {
    number: MarkNumber,
    position: Position,
    sent_at: Time,
    /// The size of the message if it carries copies of a write; 0 for a probe.
    copy_bytes: u64,
}

impl Backlog {
    fn empty() -> Box<Self> {
        Box::new(NO_BACKLOG.clone())
    }
}

impl Channel {
    pub(in crate::replica) fn backlog(&self) -> &Backlog {
        self.backlog.as_deref().unwrap_or(&NO_BACKLOG)
    }

    pub(in crate::replica) fn backlog_mut(&mut self) -> &mut Backlog {
        self.backlog.get_or_insert_with(Backlog::empty)
    }

    /// Counts a message, and returns its end.
    pub(in crate::replica) const fn note_sent(&mut self, bytes: u64) -> Position {
        self.sent += bytes;
        self.sent
    }

    /// Notes that the last message will be answered.
    pub(in crate::replica) fn mark(&mut self, number: MarkNumber, copy_bytes: u64, now: Time) {
        let backlog = self.backlog.get_or_insert_with(Backlog::empty);
        if backlog.marks.is_empty() {
            backlog.waits_since = now;
        }
        // A member that is gone must not take more and more memory.
        if backlog.marks.len() >= MARKS_MAX && backlog.marks.back().is_some_and(|last| last.copy_bytes == 0) {
            backlog.marks.pop_back();
        }
        backlog.copy_bytes += copy_bytes;
        backlog.marks.push_back(Mark { number, position: self.sent, sent_at: now, copy_bytes });
    }

    pub(in crate::replica) fn has_mark(&self, number: MarkNumber) -> bool {
        self.backlog().marks.iter().any(|mark| mark.number == number)
    }

    /// Handles the answer to a mark.
    pub(in crate::replica) fn on_answer(&mut self, number: MarkNumber, now: Time) {
        let backlog = self.backlog.get_or_insert_with(Backlog::empty);
        let Some(index) = backlog.marks.iter().position(|mark| mark.number == number) else { return };
        let Mark { position, sent_at, .. } = backlog.marks[index];
        backlog.round_trip = Some(now.since(sent_at).min(backlog.round_trip.unwrap_or(ROUND_TRIP_MAX)));
        backlog.copy_bytes -= backlog.marks.drain(..=index).map(|mark| mark.copy_bytes).sum::<u64>();
        debug_assert!(self.passed <= position && position <= self.sent, "marks are in order");
        backlog.delivered.add(position - self.passed, now);
        self.passed = position;
        backlog.waits_since = now;
    }

    /// Handles the beginning or the end of a connection. All that was under way is lost.
    pub(in crate::replica) fn on_link(&mut self, is_up: bool) {
        let backlog =
            self.backlog.take().map(|old| Box::new(Backlog { queue: old.queue, ..NO_BACKLOG.clone() }));
        *self = Self { sent: self.sent, passed: self.sent, is_down: !is_up, backlog, ..Self::default() };
    }

    /// Handles any message of the member.
    pub(in crate::replica) fn on_message(&mut self, is_announcement: bool, now: Time) {
        if self.backlog().announced.is_some() {
            // The answer to a mark has waited behind the long message, and is not late.
            self.backlog_mut().waits_since = now;
        }
        if is_announcement || self.backlog.is_some() {
            self.backlog_mut().announced = is_announcement.then_some(now);
        }
        (self.is_down, self.is_silent) = (false, false);
    }

    pub(in crate::replica) const fn is_down(&self) -> bool {
        self.is_down
    }

    /// Whether the member is known not to answer.
    pub(in crate::replica) const fn is_absent(&self) -> bool {
        self.is_down || self.is_silent
    }

    /// The shortest round trip of this connection. Zero until one is measured.
    pub(in crate::replica) fn round_trip(&self) -> Duration {
        self.backlog().round_trip.unwrap_or(Duration::ZERO)
    }

    /// Whether enough bytes follow the last mark to need a new one.
    pub(in crate::replica) fn needs_mark(&self) -> bool {
        self.sent - self.backlog().marks.back().map_or(self.passed, |mark| mark.position) >= LONG
    }

    /// Whether a probe may leave now. If so, the next one has to wait.
    pub(in crate::replica) fn take_probe_turn(&mut self, now: Time) -> bool {
        let backlog = self.backlog.get_or_insert_with(Backlog::empty);
        if self.is_down || now < backlog.next_probe {
            return false;
        }
        let silence = if backlog.marks.is_empty() { Duration::ZERO } else { now.since(backlog.waits_since) };
        let pause = Duration::from_nanos(silence.as_nanos() / SILENCE_PER_PAUSE);
        backlog.next_probe = now + pause.clamp(PROBE_PAUSE_MIN, PROBE_PAUSE_MAX);
        true
    }

    /// Notes that the member does not get these changes.
    pub(in crate::replica) fn fall_behind(&mut self, changes: &[Change]) {
        let backlog = self.backlog.get_or_insert_with(Backlog::empty);
        for change in changes {
            let (Change::Document { collection: name, .. } | Change::Collection { name, .. }) = change;
            if !backlog.behind.contains(name) {
                backlog.behind.insert(name.clone());
            }
        }
    }

    pub(in crate::replica) const fn has_passed(&self, position: Position) -> bool {
        position <= self.passed
    }

    /// Whether the link is known to have a queue up to this position, or one in the other direction.
    pub(in crate::replica) fn is_delayed(&self, position: Position, now: Time) -> bool {
        (position.saturating_sub(self.passed) >= LONG && self.is_moving(now)) || self.awaits_long_message(now)
    }

    /// Whether the member answers as soon as the minimum rate allows.
    pub(in crate::replica) fn is_moving(&self, now: Time) -> bool {
        self.is_moving_within(PATIENCE, now)
    }

    /// The same with another time for an answer.
    pub(in crate::replica) fn is_moving_within(&self, patience: Duration, now: Time) -> bool {
        let is_in_time = self.backlog().marks.front().is_none_or(|oldest| {
            now < self.backlog().waits_since + patience + time_at_min_rate(oldest.position - self.passed)
        });
        !self.is_down && (is_in_time || self.awaits_long_message(now))
    }

    fn awaits_long_message(&self, now: Time) -> bool {
        self.backlog().announced.is_some_and(|since| now < since + PATIENCE + time_at_min_rate(ANNOUNCED_MAX))
    }

    /// Whether a session should wait, because fresh writes fill the link. It would find them missing, and send them again.
    pub(in crate::replica) fn postpones_session(&self, collection: &Name, now: Time) -> bool {
        let is_backlogged = !self.backlog().queue.is_empty()
            || self.writes_end.saturating_sub(self.passed) >= self.window(now) / 2;
        is_backlogged
            && self.is_moving(now)
            && self.compared.get(collection).is_some_and(|last| now.since(*last) < POSTPONED_MAX)
    }

    /// Whether there is room for bytes that nobody waits for.
    pub(in crate::replica) fn has_room_for_push(&self, now: Time) -> bool {
        self.sent - self.passed < self.window(now)
    }

    /// Whether a long answer to a quorum read may leave. One always may, or sessions on a narrow link would starve all reads.
    pub(in crate::replica) fn has_room_for_answer(&self, now: Time) -> bool {
        self.has_room_for_push(now) || self.has_passed(self.long_answer_end)
    }

    /// Only other copies count here. Sessions keep a narrow link busy all the time, and would leave no room.
    pub(in crate::replica) fn has_room_for_copy(&self, now: Time) -> bool {
        !self.is_down && self.backlog().copy_bytes < self.window(now)
    }

    fn window(&self, now: Time) -> u64 {
        (WINDOW_MIN + self.backlog().delivered.recent(now)).min(WINDOW_MAX)
    }
}

/// The bytes of the current [`PERIOD`], and of the one before.
#[derive(Clone, Copy, Debug, Default)]
struct Throughput {
    began: Time,
    current: u64,
    previous: u64,
}

impl Throughput {
    fn add(&mut self, bytes: u64, now: Time) {
        *self = self.at(now);
        self.current += bytes;
    }

    /// The current period counts before its end, so that the window doubles in each round trip until the link is full.
    fn recent(self, now: Time) -> u64 {
        let Self { current, previous, .. } = self.at(now);
        current.max(previous)
    }

    fn at(self, now: Time) -> Self {
        match now.since(self.began).as_nanos() / PERIOD.as_nanos() {
            0 => self,
            1 => Self { began: self.began + PERIOD, current: 0, previous: self.current },
            _ => Self { began: now, current: 0, previous: 0 },
        }
    }
}
