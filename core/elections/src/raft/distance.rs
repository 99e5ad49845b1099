//! What the election of a replicated log allows for distant voters. The protocol `raft` keeps the fixed timeouts of the paper.
//!
//! Safety does not depend on anything here: leases and reads count from the start of a round of heartbeats.

use std::ops::Range;

use seedbed_contract::{Duration, Time};

use super::{Parameters, Raft};

/// Each round of heartbeats moves the estimate by this part of its error, as in TCP (RFC 6298).
const SMOOTHING: u64 = 8;
/// The configured timeouts have room for a round trip of up to this part of `timeout_max`.
const NEAR_PART: u64 = 3;
/// After this many campaigns in a row whose votes came too late, a candidate waits longer.
const LATE_CAMPAIGNS_MAX: u32 = 3;
/// After `LATE_CAMPAIGNS_MAX` late campaigns, a candidate waits N times as long.
const BACKOFF: u64 = 4;

/// How far away a majority of the voters is.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Distance {
    is_enabled: bool,
    campaigned_at: Time,
    latest_round_trip: Duration,
    smoothed_round_trip: Duration,
    late_campaigns: u32,
    last_late_term: u64,
}

impl Distance {
    pub(super) const fn enable(&mut self) {
        self.is_enabled = true;
    }

    pub(super) const fn on_campaign(&mut self, now: Time) {
        self.campaigned_at = now;
    }

    /// A vote has come after the node gave up its campaign.
    pub(super) const fn on_late_vote(&mut self, term: u64) {
        if self.is_enabled && term > self.last_late_term {
            self.last_late_term = term;
            self.late_campaigns += 1;
        }
    }

    /// The campaign was the first round trip of this leader.
    pub(super) fn on_victory(&mut self, now: Time, parameters: &Parameters) {
        // Only a node that was paused takes longer than its timeout.
        self.latest_round_trip = now.since(self.campaigned_at).min(self.election_timeout(parameters).end);
        self.smoothed_round_trip = self.latest_round_trip;
        self.on_leader();
    }

    pub(super) const fn on_leader(&mut self) {
        self.late_campaigns = 0;
    }

    pub(super) fn on_majority(&mut self, round_trip: Duration, parameters: &Parameters) {
        self.latest_round_trip = round_trip.min(parameters.timeout_max * BACKOFF);
    }

    /// A sample counts only from the next round on, so that answers which have waited out a pause do not excuse that pause.
    pub(super) fn on_round(&mut self) {
        let weighted = self.smoothed_round_trip * (SMOOTHING - 1) + self.latest_round_trip;
        self.smoothed_round_trip = Duration::from_nanos(weighted.as_nanos() / SMOOTHING);
    }

    pub(super) fn election_timeout(&self, parameters: &Parameters) -> Range<Duration> {
        let factor = if self.late_campaigns >= LATE_CAMPAIGNS_MAX { BACKOFF } else { 1 };
        parameters.timeout_min * factor..parameters.timeout_max * factor
    }
}

impl Raft {
    /// How long a leader waits for the answer to a heartbeat.
    pub(super) fn answer_timeout(&self) -> Duration {
        self.config.parameters.timeout_max + self.round_trip_allowance()
    }

    /// What a leader adds to its timeouts for answers: the round trip to a majority, unless that is near.
    #[must_use]
    #[doc(hidden)]
    pub fn round_trip_allowance(&self) -> Duration {
        let Distance { is_enabled, smoothed_round_trip, .. } = self.distance;
        let is_far = smoothed_round_trip * NEAR_PART > self.config.parameters.timeout_max;
        if is_enabled && is_far { smoothed_round_trip } else { Duration::ZERO }
    }
}
