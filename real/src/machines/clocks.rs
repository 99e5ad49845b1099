//! The offsets of the machines' clocks, from the pings to their agents.

use std::time::{Duration, Instant};

/// The pings of this time give one interval together. A clock hardly drifts within it.
const WINDOW: Duration = Duration::from_secs(2);

/// An agent has read its wall clock at some moment between two others.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    pub(super) asked: Instant,
    pub(super) answered: Instant,
    pub(super) wall: u64,
}

/// What the wall clock of a machine showed at the time zero of a run, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Offset {
    pub(super) likely: i128,
    /// The error is at most this, throughout the run: half a round trip, and the drift.
    pub(super) uncertainty: Duration,
}

impl Offset {
    /// From at least one reading, in the order of time.
    pub(super) fn of(readings: &[Reading], began: Instant) -> Self {
        let time = |at: Instant| (at - began).as_nanos() as i128 - (began - at).as_nanos() as i128;
        let window_of =
            |reading: &Reading| (reading.asked - readings[0].asked).as_nanos() / WINDOW.as_nanos();
        let bounds = |window: &[Reading]| {
            let low =
                window.iter().map(|it| i128::from(it.wall) - time(it.answered)).fold(i128::MIN, i128::max);
            let high =
                window.iter().map(|it| i128::from(it.wall) - time(it.asked)).fold(i128::MAX, i128::min);
            // They cross if the clock was set within the window.
            (low.min(high), low.max(high))
        };
        let windows: Vec<_> =
            readings.chunk_by(|one, next| window_of(one) == window_of(next)).map(bounds).collect();
        let best = *windows.iter().min_by_key(|(low, high)| high - low).expect("there is a reading");
        let (mut least, mut most) = best;
        for (low, high) in windows {
            // Slow pings give a wide interval. It tells something only if the clock has left the best one.
            if high - low <= 2 * (best.1 - best.0) || low > best.1 || high < best.0 {
                (least, most) = (least.min(low), most.max(high));
            }
        }
        Self { likely: least.midpoint(most), uncertainty: Duration::from_nanos(((most - least) / 2) as u64) }
    }
}

/// Sets of offsets at the ends of their intervals. For each ordered pair of nodes, one set has the first early and the second late,
/// because two numbers differ in some bit.
pub(super) fn extremes(offsets: &[Offset]) -> Vec<Vec<i128>> {
    let bits = offsets.len().next_power_of_two().ilog2().max(1);
    let set = |bit: u32, is_early: bool| {
        let end = |(node, offset): (usize, &Offset)| {
            let sign = if (node >> bit & 1 == 1) == is_early { 1 } else { -1 };
            offset.likely + sign * offset.uncertainty.as_nanos() as i128
        };
        offsets.iter().enumerate().map(end).collect()
    };
    (0..bits).flat_map(|bit| [set(bit, true), set(bit, false)]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: i128 = 1_000_000;

    /// Ten seconds of pings that take 3 ms there and 17 ms back, to a clock that shows `wall` at each time.
    fn offset(wall: impl Fn(i128) -> i128) -> Offset {
        let began = Instant::now();
        let reading = |ms: u64| Reading {
            asked: began + Duration::from_millis(ms),
            answered: began + Duration::from_millis(ms + 20),
            wall: wall(i128::from(ms + 3) * MS) as u64,
        };
        Offset::of(&(0..10_000).step_by(100).map(reading).collect::<Vec<_>>(), began)
    }

    #[test]
    fn the_interval_covers_an_uneven_path_and_a_clock_that_is_set() {
        let steady = offset(|time| 2_000 * MS + time);
        assert_eq!(steady, Offset { likely: 1_993 * MS, uncertainty: Duration::from_millis(10) });
        let set = offset(|time| 2_000 * MS + time + if time > 5_000 * MS { 500 * MS } else { 0 });
        for truth in [2_000 * MS, 2_500 * MS] {
            assert!((truth - set.likely).unsigned_abs() <= set.uncertainty.as_nanos(), "{set:?}");
        }
    }

    #[test]
    fn a_queue_on_the_way_back_moves_nothing() {
        let began = Instant::now();
        let reading = |ms: u64| Reading {
            asked: began + Duration::from_millis(ms),
            answered: began + Duration::from_millis(ms + if (4_000..6_000).contains(&ms) { 400 } else { 20 }),
            wall: (ms + 10) * MS as u64,
        };
        let offset = Offset::of(&(0..10_000).step_by(100).map(reading).collect::<Vec<_>>(), began);
        assert_eq!(offset, Offset { likely: 0, uncertainty: Duration::from_millis(10) });
    }

    #[test]
    fn each_node_is_once_early_while_any_other_is_late() {
        for nodes in 1..=9 {
            let all = extremes(&vec![Offset { likely: 0, uncertainty: Duration::from_nanos(1) }; nodes]);
            for (one, other) in (0..nodes).flat_map(|one| (0..nodes).map(move |other| (one, other))) {
                assert!(one == other || all.iter().any(|set| (set[one], set[other]) == (1, -1)));
            }
        }
    }
}
