//! How large the steps of a sweep are, and how often it probes the link.
//!
//! Each contact ends with a lost step, and each step costs a round trip. So a step should take a few round trips, and a small part of
//! a contact. As in TCP, the size halves after a loss, grows fast while the link is mostly idle, and slowly after that.

use seedbed_contract::Duration;

use crate::replica::anti_entropy::handover::BATCH_BYTES;

/// The size of the first steps, and of those after several losses, in bytes. A step takes at least one document.
const STEP_BYTES_MIN: usize = 256;
/// From this number of losses in a row on, a contact may be too short for a whole step.
const LOSSES_OF_SHORT_CONTACTS: u32 = 2;
/// Steps grow slowly once they take the first number of round trips, and no more from the second one on.
const BUSY_ROUND_TRIPS: u64 = 2;
const ROUND_TRIPS_MAX: u64 = 8;
/// The bounds for the mean pause between probes.
const PROBE_PAUSE_MIN: Duration = Duration::from_millis(100);
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(1);

#[derive(Clone, Debug)]
pub(super) struct Pace {
    /// The size of a step in each direction, in bytes.
    pub(super) bytes_max: usize,
    /// The number of steps that were lost in a row.
    losses: u32,
    /// The time that the last step took.
    step_time: Duration,
    /// The shortest such time.
    round_trip: Option<Duration>,
}

impl Pace {
    pub(super) const fn new() -> Self {
        Self { bytes_max: STEP_BYTES_MIN, losses: 0, step_time: Duration::ZERO, round_trip: None }
    }

    /// Whether steps should be as small as possible.
    pub(super) const fn is_minimal(&self) -> bool {
        self.losses >= LOSSES_OF_SHORT_CONTACTS
    }

    pub(super) fn on_lost(&mut self) {
        self.losses = self.losses.saturating_add(1);
        self.bytes_max = if self.is_minimal() { 0 } else { self.bytes_max / 2 }.max(STEP_BYTES_MIN);
    }

    /// A step has ended whose longest message had this size. Its time is unknown if a request was repeated.
    pub(super) fn on_answered(&mut self, bytes: usize, time: Option<Duration>) {
        self.losses = 0;
        let Some(time) = time else { return };
        let round_trip = self.round_trip.map_or(time, |shortest| shortest.min(time));
        (self.step_time, self.round_trip) = (time, Some(round_trip));
        let size = self.bytes_max.max(bytes);
        let grown = match time.as_nanos() / round_trip.as_nanos().max(1) {
            ..BUSY_ROUND_TRIPS => 3 * bytes,
            BUSY_ROUND_TRIPS..ROUND_TRIPS_MAX if 2 * bytes >= size => size + size / 8,
            _ => 0,
        };
        self.bytes_max = grown.clamp(self.bytes_max, BATCH_BYTES);
    }

    /// The mean pause between probes. It grows in a long cut, and probes take little of a slow link.
    pub(super) fn probe_pause(&self, waited: Duration) -> Duration {
        let pause = (waited.as_nanos() / 16).max(self.step_time.as_nanos() / 4);
        Duration::from_nanos(pause).clamp(PROBE_PAUSE_MIN, PROBE_PAUSE_MAX)
    }

    /// The pause between repetitions. It grows with the wait, or a request that only takes long would fill the link with its copies.
    pub(super) fn repetition_pause(&self, waited: Duration) -> Duration {
        (self.step_time * 2).max(Duration::from_nanos(waited.as_nanos() / 4))
    }
}
