//! Custom queue policies.

use seedbed_contract::policy::Context;
use seedbed_contract::{Duration, Time, policy_kind};
use smallvec::SmallVec;

use super::Task;

/// Decides which task is next.
pub trait QueuePolicy {
    /// The key of a task that has become ready. The smallest key is next; of equals, the task that was submitted first.
    fn key(&mut self, task: &Task, cx: &mut Context<'_>) -> QueueKey;

    /// Whether the order of waiting tasks can change. If so, the hub renews all their keys before each assignment. It asks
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
/// - A *tuple* is an array or slice of one to eight `f64`. It is compared exactly: by its first number, then by its second, and
///   so on.
///
/// NaN is illegal, and so is a mix of tuples and finite single numbers.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct QueueKey(pub(crate) KeyForm);

/// The variants are in the order of the queue.
#[derive(Clone, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum KeyForm {
    First,
    /// Seconds become nanoseconds, which are the keys of the built-in policies. So both take the same room in snapshots.
    Number {
        billionths: i128,
        /// Whether rounding has changed it by more than [`ROUNDING_MAX`].
        is_coarse: bool,
    },
    Tuple(Tuple),
    Last,
    /// With the reason.
    Illegal(&'static str),
}

/// The numbers of a key, as integers of the same order.
pub(crate) type Tuple = SmallVec<u64, 4>;

const TUPLE_LENGTH_MAX: usize = 8;
const NUMBER_MAX: f64 = 1e22;
/// A share of the number.
const ROUNDING_MAX: f64 = 1e-3;
const BILLION: i128 = 1_000_000_000;

impl QueueKey {
    /// The key that comes last, such as that of a task without a deadline.
    pub const LAST: Self = Self(KeyForm::Last);
}

impl From<f64> for QueueKey {
    fn from(number: f64) -> Self {
        Self(match number {
            f64::INFINITY => KeyForm::Last,
            f64::NEG_INFINITY => KeyForm::First,
            _ if number.is_nan() => KeyForm::Illegal("the key is NaN"),
            _ if number.abs() > NUMBER_MAX => {
                KeyForm::Illegal("a single number must be infinite, or between -1e22 and 1e22")
            }
            _ => {
                let billionths = number as i128 * BILLION + (number.fract() * BILLION as f64).round() as i128;
                let error = billionths as f64 / BILLION as f64 - number;
                KeyForm::Number { billionths, is_coarse: error.abs() > number.abs() * ROUNDING_MAX }
            }
        })
    }
}

impl From<&[f64]> for QueueKey {
    fn from(numbers: &[f64]) -> Self {
        Self(if !(1..=TUPLE_LENGTH_MAX).contains(&numbers.len()) {
            KeyForm::Illegal("a tuple must have one to eight numbers")
        } else if numbers.iter().any(|number| number.is_nan()) {
            KeyForm::Illegal("the key contains NaN")
        } else {
            KeyForm::Tuple(numbers.iter().copied().map(ordered_bits).collect())
        })
    }
}

impl<const N: usize> From<[f64; N]> for QueueKey {
    fn from(numbers: [f64; N]) -> Self {
        numbers.as_slice().into()
    }
}

impl From<Duration> for QueueKey {
    fn from(duration: Duration) -> Self {
        Self(KeyForm::Number { billionths: duration.as_nanos().into(), is_coarse: false })
    }
}

impl From<Time> for QueueKey {
    fn from(time: Time) -> Self {
        time.since(Time::ZERO).into()
    }
}

/// The bits of a number, changed so that they have the order of the numbers.
fn ordered_bits(number: f64) -> u64 {
    const SIGN: u64 = 1 << 63;
    // Both zeros take the second branch.
    if number < 0.0 { !number.to_bits() } else { number.to_bits() | SIGN }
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
            ASCENDING.into_iter().flat_map(|first| ASCENDING.map(|second| QueueKey::from([first, second])));
        assert!(pairs.is_sorted_by(|a, b| a < b));
        assert_eq!(QueueKey::from([-0.0, 1.0]), QueueKey::from([0.0, 1.0]));
    }

    #[test]
    fn seconds_give_the_key_of_their_time() {
        assert_eq!(QueueKey::from(86_400.123_456_789), QueueKey::from(Time(86_400_123_456_789)));
    }

    #[test]
    fn numbers_without_a_position_are_illegal() {
        let keys: [QueueKey; 4] = [f64::NAN.into(), 1e30.into(), [0.0, f64::NAN].into(), [0.0; 9].into()];
        assert!(keys.iter().all(|key| matches!(key.0, KeyForm::Illegal(_))));
    }
}
