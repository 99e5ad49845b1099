//! Custom queue policies.

use seedbed_contract::policy::Context;
use seedbed_contract::{Duration, Time, policy_kind};

use super::Task;

/// Decides which task is next.
pub trait QueuePolicy {
    /// The key of a task that has become ready. The smallest key is next; of equals, the task that was submitted first.
    fn key(&mut self, task: &Task, cx: &mut Context<'_>) -> QueueKey;

    /// Whether the order of waiting tasks can change. If so, the hub renews all their keys whenever a worker gets room. It asks
    /// once, before the first decision.
    fn is_dynamic(&self) -> bool {
        false
    }

    /// Whether a task may start while an earlier one waits for room. The hub asks once, before the first decision.
    fn overtaking(&self) -> Overtaking {
        Overtaking::Allowed
    }

    outcome_hooks!();
}

policy_kind!(QueuePolicy, "queue");

/// Whether a task may start while an earlier one waits for room.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Overtaking {
    /// It may, as under `first-fit`.
    Allowed,
    /// Not on a worker that the earlier one could use, as under `fifo`.
    Never,
    /// Only if that does not delay the first task in line, as under `easy`.
    Backfill,
}

/// The answer of a [`QueuePolicy`]. Make it with `into()`.
///
/// - An `f64` counts to nine decimals, and is infinite or within ±10^22. A [`Time`] or [`Duration`] counts as its seconds.
/// - A pair `(f64, f64)` is compared by its first number, then by its second. Each counts to twelve significant digits. All pairs
///   come after all finite single numbers.
///
/// NaN is illegal.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct QueueKey(Result<i128, &'static str>);

/// The bits of each number in a pair. The hub's queue has 108 bits for a key, including the sign.
const PAIR_BITS: u32 = 53;
/// Pairs begin above all finite single numbers.
const FIRST_PAIR: i128 = 1 << (2 * PAIR_BITS);
const NUMBER_MAX: f64 = 1e22;
const BILLION: i128 = 1_000_000_000;

impl QueueKey {
    /// The key that comes last, such as that of a task without a deadline.
    pub const LAST: Self = Self(Ok(i128::MAX));
    const NAN: Self = Self(Err("the key is NaN"));

    /// The key as an integer of the same order.
    ///
    /// # Errors
    /// Why the key is illegal.
    pub const fn position(self) -> Result<i128, &'static str> {
        self.0
    }
}

impl From<f64> for QueueKey {
    fn from(number: f64) -> Self {
        match number {
            f64::INFINITY => Self::LAST,
            f64::NEG_INFINITY => Self(Ok(i128::MIN)),
            _ if number.is_nan() => Self::NAN,
            _ if number.abs() > NUMBER_MAX => Self(Err("the key is finite, but not between -1e22 and 1e22")),
            // Seconds become nanoseconds, which are the keys of the built-in policies. So both take the same room in snapshots.
            _ => Self(Ok(number as i128 * BILLION + (number.fract() * BILLION as f64).round() as i128)),
        }
    }
}

impl From<(f64, f64)> for QueueKey {
    fn from((first, second): (f64, f64)) -> Self {
        if first.is_nan() || second.is_nan() {
            return Self::NAN;
        }
        Self(Ok(FIRST_PAIR + (ordered_bits(first) << PAIR_BITS) + ordered_bits(second)))
    }
}

impl From<Duration> for QueueKey {
    fn from(duration: Duration) -> Self {
        Self(Ok(duration.as_nanos().into()))
    }
}

impl From<Time> for QueueKey {
    fn from(time: Time) -> Self {
        Self(Ok(time.0.into()))
    }
}

/// The leading bits of a number, changed so that they have the order of the numbers.
fn ordered_bits(number: f64) -> i128 {
    const SIGN: u64 = 1 << 63;
    // Both zeros take the second branch.
    let bits = if number < 0.0 { !number.to_bits() } else { number.to_bits() | SIGN };
    (bits >> (u64::BITS - PAIR_BITS)).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ASCENDING: [f64; 9] =
        [f64::NEG_INFINITY, -1e22, -1.5, -1e-9, 0.0, 1.0, 1.000_000_001, 1e22, f64::INFINITY];

    #[test]
    fn keys_have_the_order_of_their_numbers() {
        assert!(ASCENDING.map(QueueKey::from).is_sorted_by(|a, b| a < b));
        let pairs =
            ASCENDING.into_iter().flat_map(|first| ASCENDING.map(|second| QueueKey::from((first, second))));
        assert!(pairs.is_sorted_by(|a, b| a < b));
        assert_eq!(QueueKey::from((-0.0, 1.0)), QueueKey::from((0.0, 1.0)));
    }

    #[test]
    fn seconds_give_the_key_of_their_time() {
        assert_eq!(QueueKey::from(86_400.123_456_789), QueueKey::from(Time(86_400_123_456_789)));
    }

    #[test]
    fn numbers_without_a_position_are_illegal() {
        for key in [QueueKey::from(f64::NAN), QueueKey::from(1e30), QueueKey::from((0.0, f64::NAN))] {
            assert!(key.position().is_err());
        }
    }
}
