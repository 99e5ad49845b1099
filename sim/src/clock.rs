//! The clocks of simulated nodes. Each node has a steady clock, with a new origin in each life, and a wall
//! clock. Both may run fast or slow, and the wall clock may be wrong.

use seedbed_contract::{Duration, Keys, NodeId, Purpose, Time};

use crate::distribution::Distribution;

/// The time that correct wall clocks show at the beginning of a run: 2026-01-01T00:00:00Z, in nanoseconds
/// since 1970.
pub const WALL_START: u64 = 1_767_225_600_000_000_000;
/// The largest error of a clock's rate, in parts per billion: 10 %.
pub const DRIFT_PPB_MAX: i64 = 100_000_000;

/// The errors of the clocks of a world. By default, all clocks are correct.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Clocks {
    /// The error of each wall clock at the start. It is random whether the clock is fast or slow.
    pub skew: Option<Distribution>,
    /// The largest error of a clock's rate, in parts per billion. Each node has a random error up to this.
    pub drift_ppb: u64,
    /// The time by which timers fire too late. `None` means that they are exact.
    pub slack: Option<Distribution>,
}

/// The clocks of a node with errors.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Clock {
    /// The time by which the wall clock is ahead of the true time, in nanoseconds, apart from the effect of
    /// its rate.
    pub skew: i64,
    /// The difference from the true rate, in parts per billion. Positive values mean that the clocks are
    /// fast.
    pub drift_ppb: i64,
    /// The world time since which the clocks run at this rate.
    since: u64,
    /// The time by which they were ahead then, because of earlier rates.
    gained: i64,
}

impl Clocks {
    /// Draws the time by which a timer fires too late, in nanoseconds. It is the `nth` timer that the node
    /// sets in this step of this life.
    #[must_use]
    pub fn lateness(&self, keys: &Keys, node: NodeId, life: u16, step: u64, nth: u64) -> u64 {
        // The first address is that of the clock's origin.
        let address = (step + 1) << 24 | nth;
        let draw = keys.roll(Purpose::Clock).at(u64::from(node.0) << 32 | u64::from(life), address);
        self.slack.as_ref().map_or(0, |distribution| distribution.draw(draw))
    }

    /// Draws the errors of a node's clocks. Returns `None` if there are none.
    #[must_use]
    pub fn clock(&self, keys: &Keys, node: NodeId) -> Option<Clock> {
        let roll = keys.roll(Purpose::Clock);
        let draw = roll.at(u64::from(node.0) << 32, u64::MAX);
        let sign = if draw & 1 == 0 { 1 } else { -1 };
        let skew =
            self.skew.as_ref().map_or(0, |distribution| sign * (distribution.draw(roll.next(draw)) as i64));
        let width = 2 * self.drift_ppb.min(DRIFT_PPB_MAX as u64) + 1;
        let rate = ((u128::from(roll.next(!draw)) * u128::from(width)) >> 64) as i64;
        let drift_ppb = rate - (width / 2) as i64;
        (skew != 0 || drift_ppb != 0).then_some(Clock { skew, drift_ppb, since: 0, gained: 0 })
    }
}

/// The origin of a node's steady clock in one life: the time that it shows when the world's clock shows 0. At
/// most 13 days. The unit is 2^18 ns, to save memory in each node.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Origin(u32);

impl Origin {
    pub(crate) const ZERO: Self = Self(0);

    /// Draws the origin for a life of a node.
    #[must_use]
    pub fn new(keys: &Keys, node: NodeId, life: u32) -> Self {
        Self(keys.roll(Purpose::Clock).at(u64::from(node.0) << 32 | u64::from(life), 0) as u32)
    }

    /// The origin in nanoseconds.
    #[inline]
    #[must_use]
    pub const fn as_nanos(self) -> u64 {
        (self.0 as u64) << 18
    }
}

impl Clock {
    /// The time by which the steady clock is ahead of a correct one at the world time `at`.
    fn ahead(&self, at: u64) -> i64 {
        let ran = i128::from(at.saturating_sub(self.since));
        self.gained + (ran * i128::from(self.drift_ppb) / 1_000_000_000) as i64
    }

    /// The time that the steady clock shows at the world time `at`. `origin` is that of the node's life.
    #[must_use]
    pub fn steady(&self, at: u64, origin: u64) -> Time {
        Time((at + origin).saturating_add_signed(self.ahead(at)))
    }

    /// The time that the wall clock shows at the world time `at`.
    #[must_use]
    pub fn wall(&self, at: u64) -> Time {
        Time((WALL_START + at).saturating_add_signed(self.skew.saturating_add(self.ahead(at))))
    }

    /// The world time in which the steady clock advances by `span`, in nanoseconds, rounded up.
    #[must_use]
    pub(crate) fn world_time(&self, span: Duration) -> u64 {
        let rate = (1_000_000_000 + self.drift_ppb) as u128;
        u64::try_from((u128::from(span.as_nanos()) * 1_000_000_000).div_ceil(rate)).unwrap_or(u64::MAX)
    }

    /// Sets both clocks at the world time `at`, in a life whose origin is zero.
    pub(crate) const fn set(&mut self, at: u64, steady: Time, wall: Time) {
        (self.since, self.gained) = (at, steady.0.wrapping_sub(at) as i64);
        self.skew = wall.0.wrapping_sub(WALL_START).wrapping_sub(steady.0) as i64;
    }

    /// Changes the rate at the world time `at`. The clocks do not jump.
    pub fn set_drift(&mut self, at: u64, drift_ppb: i64) {
        self.gained = self.ahead(at);
        self.since = at;
        self.drift_ppb = drift_ppb.clamp(-DRIFT_PPB_MAX, DRIFT_PPB_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fast_clock_shows_more_and_its_timers_take_less() {
        let clock = Clock { drift_ppb: 1_000_000, ..Clock::default() };
        let second = 1_000_000_000;
        assert_eq!(clock.steady(second, 0), Time(second + 1_000_000));
        assert_eq!(clock.world_time(Duration::from_nanos(second + 1_000_000)), second);
    }

    #[test]
    fn a_change_of_rate_is_no_jump() {
        let mut clock = Clock { drift_ppb: 500_000, ..Clock::default() };
        let before = clock.steady(7_000_000_000, 5);
        clock.set_drift(7_000_000_000, -300_000);
        assert_eq!(clock.steady(7_000_000_000, 5), before);
        assert!(clock.steady(8_000_000_000, 5) > before);
    }

    #[test]
    fn origins_differ_between_lives_and_nodes() {
        let keys = Keys::from_seed(3);
        let origins = [(0, 0), (0, 1), (1, 0)].map(|(node, life)| Origin::new(&keys, NodeId(node), life));
        assert!(origins[0] != origins[1] && origins[0] != origins[2] && origins[1] != origins[2]);
    }

    #[test]
    fn drift_is_drawn_on_both_sides_within_its_bound() {
        let clocks = Clocks { drift_ppb: 1000, ..Clocks::default() };
        let keys = Keys::from_seed(9);
        let rates: Vec<i64> = (0..200)
            .filter_map(|node| clocks.clock(&keys, NodeId(node)))
            .map(|clock| clock.drift_ppb)
            .collect();
        assert!(rates.iter().all(|rate| rate.abs() <= 1000));
        assert!(rates.iter().any(|&rate| rate > 500) && rates.iter().any(|&rate| rate < -500));
    }
}
