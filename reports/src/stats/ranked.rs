//! Ascending values, each of which may stand for several.

#[derive(Clone, Debug, Default)]
pub(crate) struct Ranked {
    pub(super) values: Vec<f64>,
    /// For each value, the sum of the weights up to and including its own.
    reached: Vec<usize>,
}

impl FromIterator<(f64, u32)> for Ranked {
    fn from_iter<I: IntoIterator<Item = (f64, u32)>>(ascending: I) -> Self {
        let mut count = 0;
        let counted = ascending.into_iter().map(|(value, weight)| {
            count += weight as usize;
            (value, count)
        });
        let (values, reached) = counted.unzip();
        Self { values, reached }
    }
}

impl Ranked {
    pub(crate) fn count(&self) -> usize {
        self.count_before(self.values.len())
    }

    /// For how many values the first `kept` ones stand.
    pub(crate) fn count_before(&self, kept: usize) -> usize {
        kept.checked_sub(1).map_or(0, |last| self.reached[last])
    }

    pub(crate) fn count_where(&self, is_meant: impl Fn(f64) -> bool) -> usize {
        self.weighted().filter(|(value, _)| is_meant(*value)).map(|(_, weight)| weight).sum()
    }

    pub(crate) fn weighted(&self) -> impl Iterator<Item = (f64, usize)> {
        self.values.iter().enumerate().map(|(at, value)| (*value, self.reached[at] - self.count_before(at)))
    }

    /// The value of a rank, from 0.
    pub(crate) fn at(&self, rank: usize) -> Option<f64> {
        self.values.get(self.reached.partition_point(|reached| *reached <= rank)).copied()
    }

    /// As [`super::quantile`].
    pub(crate) fn quantile(&self, p: f64) -> Option<f64> {
        let rank = p.clamp(0.0, 1.0) * self.count().checked_sub(1)? as f64;
        let below = self.at(rank as usize)?;
        Some(below + (self.at(rank as usize + 1).unwrap_or(below) - below) * rank.fract())
    }

    /// The largest gap between two distribution functions.
    pub(crate) fn distance(&self, other: &Self) -> f64 {
        let share = |side: &Self, bound: &f64| {
            side.count_before(side.values.partition_point(|value| value <= bound)) as f64
                / side.count() as f64
        };
        let gaps =
            self.values.iter().chain(&other.values).map(|at| (share(self, at) - share(other, at)).abs());
        gaps.fold(0.0, f64::max)
    }
}
