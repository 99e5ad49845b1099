//! Failure detection of workers.
//!
//! Workers send heartbeats, and any other message also counts as a sign of life. `fixed` uses the same timeout for all workers.
//! `phi-accrual` is the detector of Hayashibara, Défago, Yared and Katayama, "The phi accrual failure detector" (SRDS 2004). It assumes
//! that the intervals between a worker's heartbeats have a normal distribution; after a silence of t, phi is -log10(1 - F(t)). Mean and
//! deviation are those of the latest intervals, with exponentially decreasing weights, so that no interval has to be stored. As in Akka,
//! the deviation has a minimum, and a pause is added to the mean.
//!
//! Phi grows with the silence. So it reaches its threshold when the silence is mean + z deviations, where z is the normal quantile of 1 -
//! 10^-phi. The quantiles are in a table of integers, so that no decision depends on floating-point numbers.
//!
//! Known settings of `fixed`: DistriCloud sends heartbeats every 30 s, allows 120 s of silence and checks every 60 s (`silence` 120 s,
//! `check` 60 s). Distributed Cloud Storage sends them every 30 s, allows 60 s and checks every 30 s (60 s, 30 s).

use seedbed_contract::choice;
use seedbed_contract::{Duration, Time};
use serde::{Deserialize, Serialize};

use crate::hub::rules::Parameters;

choice! {
    /// How the hub detects failed workers.
    pub enum Health {
        /// A worker counts as failed after a silence of `silence`.
        Fixed,
        /// A worker counts as failed when its silence is too unlikely, given its earlier heartbeats: see
        /// `phi`. It counts as failed after `silence` at the latest, and only then while there are too few
        /// heartbeats.
        PhiAccrual,
    }
}

/// The normal quantiles of 1 - 10^-phi, for phi from 1 on, in millionths.
const NORMAL_QUANTILES: [u64; 16] = [
    1_281_552, 2_326_348, 3_090_232, 3_719_016, 4_264_891, 4_753_424, 5_199_338, 5_612_001, 5_997_807,
    6_361_341, 6_706_023, 7_034_484, 7_348_796, 7_650_628, 7_941_345, 8_222_082,
];
const MILLION: u64 = 1_000_000;
/// The cap on a heartbeat interval, so that the sum of squares cannot overflow: a day, in nanoseconds.
const INTERVAL_NANOS_MAX: u64 = 86_400_000_000_000;
/// The minimum number of intervals that mean and deviation need.
const INTERVALS_MIN: u32 = 3;

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct HeartbeatStats {
    last: Time,
    gaps: u32,
    /// The sum of the intervals, in nanoseconds.
    sum: u128,
    squares: u128,
}

impl HeartbeatStats {
    pub(in crate::hub) const fn new(at: Time) -> Self {
        Self { last: at, gaps: 0, sum: 0, squares: 0 }
    }

    /// Adds a heartbeat. Once the window is full, each new interval replaces an average one.
    pub(in crate::hub) fn record_heartbeat(&mut self, at: Time, window: u32) {
        let gap = u128::from(at.since(self.last).as_nanos().min(INTERVAL_NANOS_MAX));
        self.last = at;
        if self.gaps < window {
            self.gaps += 1;
        } else {
            self.sum -= self.sum / u128::from(self.gaps);
            self.squares -= self.squares / u128::from(self.gaps);
        }
        self.sum += gap;
        self.squares += gap * gap;
    }

    fn mean_and_deviation(&self) -> Option<(Duration, Duration)> {
        if self.gaps < INTERVALS_MIN {
            return None;
        }
        let gaps = u128::from(self.gaps);
        let mean = self.sum / gaps;
        // The mean is rounded down by at most one nanosecond, so equal intervals may give a small deviation.
        let variance = (self.squares / gaps).saturating_sub(mean * mean);
        let nanos = |value: u128| Duration::from_nanos(u64::try_from(value).unwrap_or(u64::MAX));
        Some((nanos(mean), nanos(variance.isqrt())))
    }
}

/// The length of silence after which phi reaches the threshold.
fn suspicion_timeout(mean: Duration, deviation: Duration, parameters: &Parameters) -> Duration {
    let deviation = u128::from(deviation.max(parameters.deviation).as_nanos());
    let at = (parameters.phi as usize).clamp(1, NORMAL_QUANTILES.len()) - 1;
    let above = deviation * u128::from(NORMAL_QUANTILES[at]) / u128::from(MILLION);
    mean + parameters.pause + Duration::from_nanos(u64::try_from(above).unwrap_or(u64::MAX))
}

/// The time at which a worker counts as failed, if it stays silent after `heard`.
pub(in crate::hub) fn failure_deadline(heard: Time, stats: &HeartbeatStats, parameters: &Parameters) -> Time {
    heard
        + match (parameters.health, stats.mean_and_deviation()) {
            (Health::Fixed, _) | (_, None) => parameters.silence,
            (Health::PhiAccrual, Some((mean, deviation))) => {
                suspicion_timeout(mean, deviation, parameters).min(parameters.silence)
            }
        }
}

/// The time of the next check for a worker's silence: its failure deadline, rounded up to a multiple of `check` unless that is 0.
pub(in crate::hub) fn next_check_at(heard: Time, rhythm: &HeartbeatStats, parameters: &Parameters) -> Time {
    let (until, check) = (failure_deadline(heard, rhythm, parameters), parameters.check.as_nanos());
    match check {
        0 => until,
        _ => Time(until.0.div_ceil(check).saturating_mul(check)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Phi after a silence of `deviations` standard deviations above the mean.
    fn phi(deviations: f64) -> f64 {
        let tail: f64 = 0.5 * libm::erfc(deviations / std::f64::consts::SQRT_2);
        -libm::log10(tail)
    }

    /// Phi of Normal(1000, 100) after 1000, 1100, ..., 1600 ms, by the formula of the paper, in ten-thousandths.
    const LISTED: [u32; 7] = [3_010, 7_995, 16_430, 28_697, 44_993, 65_426, 90_059];

    #[test]
    fn phi_is_that_of_the_normal_distribution() {
        for (deviations, expected) in LISTED.iter().enumerate() {
            let reached = phi(deviations as f64) * 10_000.0;
            assert!((reached - f64::from(*expected)).abs() < 0.51, "{deviations}: {reached}");
        }
        for (at, quantile) in NORMAL_QUANTILES.iter().enumerate() {
            let reached = phi(*quantile as f64 / MILLION as f64);
            // The last digit of the table is worth less than 4 millionths of phi.
            assert!((reached - (at + 1) as f64).abs() < 4e-6, "{at}: {reached}");
        }
    }

    /// A worker is suspected at one of the listed silences if, and only if, phi is at its threshold there.
    #[test]
    fn who_is_suspected_is_as_listed() {
        let millis = Duration::from_millis;
        for (hundreds, listed) in LISTED.iter().enumerate() {
            let silence = millis(1_000 + 100 * hundreds as u64);
            for threshold in 1..=NORMAL_QUANTILES.len() as u32 {
                let parameters = Parameters { phi: threshold, ..Parameters::default() };
                let is_suspected = suspicion_timeout(millis(1_000), millis(100), &parameters) <= silence;
                assert_eq!(is_suspected, *listed >= threshold * 10_000, "{silence}, {threshold}");
            }
        }
    }

    #[test]
    fn suspicion_comes_when_phi_reaches_its_threshold() {
        let of = |phi| {
            let parameters = Parameters { phi, ..Parameters::default() };
            suspicion_timeout(Duration::from_millis(1_000), Duration::from_millis(200), &parameters)
        };
        assert_eq!([1, 8].map(of), [1_256_310_400, 2_122_400_200].map(Duration::from_nanos));
        // A deviation below the configured minimum counts as that minimum.
        let parameters = Parameters { pause: Duration::from_secs(3), ..Parameters::default() };
        let steady = suspicion_timeout(Duration::from_millis(1_000), Duration::ZERO, &parameters);
        assert_eq!(steady, Duration::from_nanos(4_561_200_100));
    }

    #[test]
    fn a_habit_is_that_of_the_latest_gaps() {
        let mut rhythm = HeartbeatStats::new(Time::ZERO);
        let mut at = Time::ZERO;
        let mut beats = |rhythm: &mut HeartbeatStats, gaps: &[u64]| {
            for gap in gaps {
                at += Duration::from_millis(*gap);
                rhythm.record_heartbeat(at, 50);
            }
        };
        beats(&mut rhythm, &[900, 1_100]);
        assert_eq!(rhythm.mean_and_deviation(), None);
        beats(&mut rhythm, &[900, 1_100].repeat(20));
        assert_eq!(
            rhythm.mean_and_deviation(),
            Some((Duration::from_millis(1_000), Duration::from_millis(100)))
        );
        // The earlier intervals have lost their weight: (1 - 1/50)^1000 is about 2e-9.
        beats(&mut rhythm, &[400; 1_000]);
        let (mean, deviation) = rhythm.mean_and_deviation().expect("it is known");
        assert!((mean - Duration::from_millis(400)).as_nanos() < 1_000 && deviation.as_nanos() < 50_000_000);
    }
}
