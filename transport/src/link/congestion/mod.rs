//! Delay-based congestion control: how many bytes a connection may have in flight, and how fast it sends them.
//!
//! TCP fills the queue at the bottleneck of a path, and the heartbeats of all connections then wait in that queue. So the sender puts
//! *marks* between its data, the receiver reports when each arrived, and the sender keeps the queue short.
//!
//! - The queueing delay is the one-way delay above its recent minimum, as in LEDBAT (RFC 6817). The offset between the
//!   two clocks cancels out, and traffic in the other direction does not count.
//! - The window follows the rule of FAST TCP (Wei et al., 2006), with a target delay.
//! - Data is paced, and the sender lets the queue drain at intervals to measure the empty path, as in BBR. Delay that
//!   remains then is not its own, and it stops yielding to it.
//!
//! This module reads no clock and no socket. Times are seconds, and sizes are bytes.
//!
//! The recent minimum of the delay is that of the last 2 to 4 s. A connection starts at about 1 Mbit/s, and at most triples that in each
//! round trip. An unused window halves every 2 s. Every 2 s, busy connections pause together. If the remaining delay keeps
//! changing, other traffic fills the queue. The target then rises by up to 200 ms, so that the link keeps a share.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use seedbed_contract::progress::MIN_PEER_RATE;

/// The queueing delay that a busy connection aims at.
const TARGET_DELAY: f64 = 0.020;
/// The approximate time between two marks (requests for an acknowledgement) on a busy connection.
const MARK_INTERVAL: f64 = 0.005;
/// How long a delay must last to count as a queue. A shorter one is jitter, or a thread that woke late.
const JITTER_FILTER_SPAN: f64 = 0.100;
/// Maximum sending time that the pacer may catch up on in one burst.
const BURST_TIME_MAX: f64 = 0.010;
/// The interval between pauses that drain the queue. A pause begins whenever the clock of either end passes a multiple of it. So all
/// connections of a machine pause together, and none mistakes the queue of the others for a part of the base delay.
const DRAIN_PERIOD: f64 = 2.0;
const DRAIN_PAUSE_MAX: f64 = 0.400;
/// The payload that fits into one TCP segment together with its headers.
const SEGMENT_SIZE: f64 = 1_370.0;
const WINDOW_MIN: f64 = 2.0 * SEGMENT_SIZE;
const WINDOW_MAX: f64 = (32 << 20) as f64;
/// The rate at which a connection starts: 1 Mbit/s.
const INITIAL_RATE: f64 = 125_000.0;
/// The largest initial window, as in TCP (RFC 6928).
const INITIAL_WINDOW_MAX: f64 = 10.0 * SEGMENT_SIZE;
/// The window's growth factors per round trip. A busy round trip selects the next factor, or the previous one if it saw queueing.
const WINDOW_GAINS: [f64; 7] = [1.0, 1.0, 1.0, 1.25, 1.5, 2.0, 3.0];
/// The window size from which the window may double in a round trip. Smaller ones may only on paths of at least [`RTT_FOR_DOUBLING_MIN`].
const WINDOW_BYTES_FOR_DOUBLING_MIN: f64 = (128 << 10) as f64;
const RTT_FOR_DOUBLING_MIN: f64 = 0.100;
/// The smallest change of the base delay that counts. A smaller one may be a measurement error.
const BASE_DELAY_SHIFT_MIN: f64 = 0.030;
const CROSS_TRAFFIC_DELAY_MAX: f64 = 0.200;
/// The minimum pacing rate, in windows per round trip.
const PACING_GAIN: f64 = 1.25;
/// The factor of the term `sqrt(window)` in each window update. The term favours small windows, so connections tend to equal shares.
const FAIRNESS_GAIN: f64 = 12.0;

/// Whether congestion control allows data to be sent, and if not, until when.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum CanSend {
    Now,
    /// Sending is paced or paused at least until this time.
    At(f64),
    /// The congestion window is full until an acknowledgement arrives.
    AfterAck,
}

/// The error for an acknowledgement that names no mark in flight.
#[derive(Debug)]
pub(super) struct UnknownMark;

/// The congestion control of one direction of a connection.
#[derive(Debug)]
pub(super) struct Controller {
    window: f64,
    /// The bytes sent since the connection began. `marked` counts up to the last mark, and `acked` up to the last acknowledged one.
    sent: u64,
    marked: u64,
    acked: u64,
    /// The marks that the peer has not acknowledged yet, oldest first.
    marks: VecDeque<Mark>,
    marks_acked: u64,
    marked_at: f64,
    acked_at: f64,
    /// An estimate of the bytes sent during the last [`TARGET_DELAY`], as of the last mark.
    recently_sent: f64,
    /// The candidates for the minimum delay over the last [`JITTER_FILTER_SPAN`], in ascending order of delay.
    samples: VecDeque<DelaySample>,
    queue_delay: f64,
    /// The queueing delay of the last mark alone. That is enough evidence to stop growing the window, but not to shrink it.
    last_queue_delay: f64,
    /// The allowance for queues of other traffic, which is added to the target delay.
    cross_traffic_delay: f64,
    period: PeriodStats,
    /// The periods before the current one, latest first.
    history: [PeriodStats; 7],
    round: RoundTripStats,
    /// Whether at least half of the window was in use when the last acknowledged mark was sent.
    was_busy: bool,
    gain_index: usize,
    /// The earliest time at which pacing allows more data to be sent.
    paced_until: f64,
    paused_until: f64,
}

#[derive(Clone, Copy, Debug)]
struct Mark {
    sent_at: f64,
    /// The bytes sent before this mark.
    position: u64,
    window: f64,
    /// The bytes of the window that were in use when the mark was sent.
    used: f64,
}

#[derive(Clone, Copy, Debug)]
struct DelaySample {
    sent_at: f64,
    /// The one-way delay, including the offset between the two clocks.
    delay: f64,
}

/// The minimum delays and the maximum window usage among the marks of one [`DRAIN_PERIOD`].
#[derive(Clone, Copy, Debug)]
struct PeriodStats {
    end: f64,
    delay_min: f64,
    round_trip_min: f64,
    used_max: f64,
    /// Whether data waited at the time of a pause, so that `delay_min` is that of the drained path.
    was_busy: bool,
}

/// Whether one round trip saw queueing and a busy window, which decides the window's next growth factor.
#[derive(Debug, Default)]
struct RoundTripStats {
    start: f64,
    had_queue: bool,
    was_busy: bool,
}

impl Controller {
    pub(super) fn new() -> Self {
        Self {
            window: WINDOW_MIN,
            sent: 0,
            marked: 0,
            acked: 0,
            marks: VecDeque::new(),
            marks_acked: 0,
            marked_at: 0.0,
            acked_at: 0.0,
            recently_sent: 0.0,
            samples: VecDeque::new(),
            queue_delay: 0.0,
            last_queue_delay: 0.0,
            cross_traffic_delay: 0.0,
            period: PeriodStats::ending_at(0.0),
            history: [PeriodStats::ending_at(0.0); _],
            round: RoundTripStats::default(),
            was_busy: false,
            gain_index: WINDOW_GAINS.len() - 1,
            paced_until: 0.0,
            paused_until: 0.0,
        }
    }

    pub(super) fn can_send(&mut self, now: f64) -> CanSend {
        self.plan_drain_pause(now);
        if now < self.drain_probe_time() {
            CanSend::At(self.drain_probe_time())
        } else if now < self.paused_until {
            CanSend::At(self.paused_until)
        } else if (self.sent - self.acked) as f64 >= self.window {
            CanSend::AfterAck
        } else if now < self.paced_until {
            CanSend::At(self.paced_until)
        } else {
            CanSend::Now
        }
    }

    /// Returns the bytes to send between two marks. That is at most half of the window, so a full window always has a mark in flight.
    pub(super) fn piece_size(&self) -> usize {
        let segments = self.window * MARK_INTERVAL / (self.min_rtt() + TARGET_DELAY) / SEGMENT_SIZE;
        // Two segments halve the share of the headers.
        let least = if self.window >= 4.0 * SEGMENT_SIZE { 2.0 } else { 1.0 };
        (segments.floor().max(least) * SEGMENT_SIZE) as usize
    }

    pub(super) fn on_sent(&mut self, bytes: usize, now: f64) {
        self.sent += bytes as u64;
        let per_round_trip = self.window * self.gain().max(PACING_GAIN);
        self.paced_until =
            self.paced_until.max(now - BURST_TIME_MAX) + self.min_rtt() * bytes as f64 / per_round_trip;
    }

    /// Returns whether a mark is due, and if so records it as sent: the caller must send it. `idle` is the longest time between marks.
    pub(super) fn record_mark_if_due(&mut self, now: f64, idle: f64) -> bool {
        let unmarked = self.sent - self.marked;
        let elapsed = now - self.marked_at;
        let is_probe = self.marked_at < self.drain_probe_time() && self.drain_probe_time() <= now;
        if unmarked < self.piece_size() as u64 && elapsed < idle && !is_probe {
            return false;
        }
        self.recently_sent = (self.recently_sent + unmarked as f64) * TARGET_DELAY / (TARGET_DELAY + elapsed);
        // On a short path little is ever in flight. A window that follows the rate needs far fewer marks there.
        let used = self.recently_sent.max((self.sent - self.acked) as f64).min(self.window);
        self.marks.push_back(Mark { sent_at: now, position: self.sent, window: self.window, used });
        self.marked = self.sent;
        self.marked_at = now;
        true
    }

    /// Handles an acknowledgement: the peer has received `count` marks in all, the last one at `arrived_at` on its own clock.
    pub(super) fn on_ack(&mut self, count: u64, arrived_at: f64, now: f64) -> Result<(), UnknownMark> {
        let newly_acked = count.saturating_sub(self.marks_acked);
        if newly_acked > self.marks.len() as u64 {
            return Err(UnknownMark);
        }
        let mark = self.marks.drain(..newly_acked as usize).next_back().ok_or(UnknownMark)?;
        let bytes = (mark.position - self.acked) as f64;
        let is_first = self.marks_acked == 0;
        self.marks_acked = count;
        self.acked = mark.position;
        self.acked_at = now;

        let round_trip = (now - mark.sent_at).max(1e-6);
        let delay = arrived_at - mark.sent_at;
        self.record_sample(&mark, delay, round_trip);
        if is_first {
            self.window = self.initial_window();
        }
        self.update_round(&mark, now);
        self.adjust_window(&mark, bytes, round_trip);
        Ok(())
    }

    /// The seconds by which the next acknowledgement is overdue, assuming that its bytes travel at the minimum peer rate.
    pub(super) fn ack_overdue_by(&self, now: f64) -> f64 {
        self.marks.front().map_or(0.0, |mark| {
            let transfer = (mark.position - self.acked) as f64 / MIN_PEER_RATE as f64;
            now - mark.sent_at.max(self.acked_at) - transfer
        })
    }

    pub(super) fn round_start(&self) -> f64 {
        self.round.start
    }

    fn plan_drain_pause(&mut self, now: f64) {
        if now < self.paused_until || !self.was_busy || self.marks_acked == 0 {
            return;
        }
        self.period.was_busy |= now.rem_euclid(DRAIN_PERIOD) < DRAIN_PAUSE_MAX;
        // If the last pauses were too short, the base delay hides a part of the queue.
        let lowest = self.history.iter().map(|period| period.delay_min).fold(self.base_delay(), f64::min);
        let queue = self.last_queue_delay + (self.base_delay() - lowest).min(2.0 * TARGET_DELAY);
        if queue > TARGET_DELAY / 2.0 {
            let offset = self.base_delay() - self.min_rtt() / 2.0;
            let into_period = now.rem_euclid(DRAIN_PERIOD).min((now + offset).rem_euclid(DRAIN_PERIOD));
            let pause = (queue + TARGET_DELAY + self.min_rtt() / 16.0).min(DRAIN_PAUSE_MAX);
            if into_period + MARK_INTERVAL < pause {
                self.paused_until = now - into_period + pause;
            }
        }
    }

    /// The time at which to send a mark that measures the drained path, a little before other connections resume sending.
    fn drain_probe_time(&self) -> f64 {
        self.paused_until - MARK_INTERVAL
    }

    fn record_sample(&mut self, mark: &Mark, delay: f64, round_trip: f64) {
        if mark.sent_at >= self.period.end {
            self.begin_period(mark.sent_at);
        }
        self.period.delay_min = self.period.delay_min.min(delay);
        self.period.round_trip_min = self.period.round_trip_min.min(round_trip);
        self.period.used_max = self.period.used_max.max(mark.used);

        self.samples
            .retain(|sample| sample.delay < delay && sample.sent_at > mark.sent_at - JITTER_FILTER_SPAN);
        self.samples.push_back(DelaySample { sent_at: mark.sent_at, delay });
        self.last_queue_delay = (delay - self.base_delay()).min(round_trip);
        self.queue_delay = (self.samples[0].delay - self.base_delay()).clamp(0.0, round_trip);
    }

    fn begin_period(&mut self, now: f64) {
        // An unused window decays, because other traffic may have taken that bandwidth.
        if self.period.used_max < self.window / 4.0 {
            self.window = (self.window / 2.0).max(self.initial_window());
            self.gain_index = (self.gain_index + 2).min(WINDOW_GAINS.len() - 1);
        }
        self.history.rotate_right(1);
        self.history[0] = self.period;
        // One shift in delay is a new route. Several indicate a sender that does not yield, and would take all that this one leaves.
        let pairs = self.history.iter().zip(&self.history[1..]).filter(|(a, b)| a.was_busy && b.was_busy);
        let mut shifts: Vec<f64> = pairs.map(|(a, b)| (a.delay_min - b.delay_min).abs()).collect();
        shifts.sort_by(|a, b| b.total_cmp(a));
        self.cross_traffic_delay = shifts
            .get(1)
            .map_or(0.0, |shift| (3.0 * (shift - BASE_DELAY_SHIFT_MIN)).clamp(0.0, CROSS_TRAFFIC_DELAY_MAX));
        // A period ends just after a pause, so that the older measurement is forgotten as early as possible.
        self.period =
            PeriodStats::ending_at(now - (now - DRAIN_PAUSE_MAX).rem_euclid(DRAIN_PERIOD) + DRAIN_PERIOD);
    }

    fn update_round(&mut self, mark: &Mark, now: f64) {
        if mark.sent_at >= self.round.start {
            if self.round.was_busy && !self.round.had_queue {
                self.gain_index = (self.gain_index + 1).min(WINDOW_GAINS.len() - 1);
            }
            self.round = RoundTripStats { start: now, ..RoundTripStats::default() };
        }
        self.was_busy = mark.used >= mark.window / 2.0;
        self.round.was_busy |= self.was_busy;
        if self.round.was_busy && !self.round.had_queue && self.queue_delay > self.target_delay() / 2.0 {
            self.round.had_queue = true;
            self.gain_index = self.gain_index.saturating_sub(1);
        }
    }

    /// Adapts the window to the queueing delay. It starts from the mark's window, so that one queue is not corrected for twice.
    fn adjust_window(&mut self, mark: &Mark, bytes: f64, round_trip: f64) {
        let target = self.target_delay();
        let factor = |queue: f64| 1.0 + (target - queue) / round_trip.max(target);
        let scaled = |window: f64, factor: f64| window * factor + FAIRNESS_GAIN * window.sqrt();
        let gain = if self.is_queue_short() { self.gain() } else { 0.0 };
        let wanted = scaled(mark.used, factor(self.last_queue_delay).max(gain));
        if wanted > self.window {
            self.window = wanted.min(self.window + bytes * self.growth_max());
        } else if self.queue_delay > target {
            self.window = self.window.min(scaled(mark.window, factor(self.queue_delay)));
        }
        let at_min_rate = MIN_PEER_RATE as f64 * self.min_rtt();
        self.window = self.window.max(at_min_rate).clamp(WINDOW_MIN, WINDOW_MAX);
    }

    fn is_queue_short(&self) -> bool {
        self.last_queue_delay <= self.target_delay() / 2.0
    }

    fn gain(&self) -> f64 {
        if self.is_queue_short() { WINDOW_GAINS[self.gain_index].min(1.0 + self.growth_max()) } else { 1.0 }
    }

    /// The maximum growth of the window in a round trip, as a fraction of its size. A token bucket lets its first bytes pass at any speed,
    /// and all that they add to the window ends up in its queue. So a small window on a short path grows slowly.
    fn growth_max(&self) -> f64 {
        let by_window = (self.window / WINDOW_BYTES_FOR_DOUBLING_MIN).clamp(0.1, 1.0);
        by_window.max(self.min_rtt() / RTT_FOR_DOUBLING_MIN).min(2.0)
    }

    /// The queueing delay to aim at. It is higher on long paths and those with the queues of other traffic, whose delay varies more.
    fn target_delay(&self) -> f64 {
        TARGET_DELAY.max(self.min_rtt() / 6.0) + self.cross_traffic_delay
    }

    fn initial_window(&self) -> f64 {
        (INITIAL_RATE * self.min_rtt()).clamp(WINDOW_MIN, INITIAL_WINDOW_MAX)
    }

    fn base_delay(&self) -> f64 {
        self.period.delay_min.min(self.history[0].delay_min)
    }

    /// The shortest round trip of the current and the previous period, or 0 until one is known.
    fn min_rtt(&self) -> f64 {
        let least = self.period.round_trip_min.min(self.history[0].round_trip_min);
        if least.is_finite() { least } else { 0.0 }
    }
}

impl PeriodStats {
    fn ending_at(end: f64) -> Self {
        Self { end, delay_min: f64::INFINITY, round_trip_min: f64::INFINITY, used_max: 0.0, was_busy: false }
    }
}
