//! The values that several runs gave for one metric, kept apart by run.

use seedbed_sort::ordered::OrderedMap;

use super::ranks::{order_statistics, shares};
use super::{Interval, mean, mean_interval, standard_deviation};

/// One or many values from each of several runs.
///
/// Quantiles, extremes and the standard deviation describe all values together. The mean is the mean of the
/// runs' means, each run weighing the same. Intervals take only runs with different seeds as independent: runs of several
/// points with one seed have the same random draws. With one value per run and one point, all of this is ordinary.
///
/// A value may be *unfinished*: the run ended before what it measures did, so it is at least that long
/// (right-censored). Quantiles then follow from the estimate of Kaplan and Meier (Journal of the American Statistical
/// Association 53, 1958), and do not exist where it does not reach them. Means are those of values that are finished.
#[derive(Clone, Debug, Default)]
pub struct Pool {
    /// All values, ascending; of equal ones, the finished ones come first.
    values: Vec<PooledValue>,
    ascending: Vec<f64>,
    unfinished: Vec<f64>,
    /// For each finished value, the share of all values that are at most as large.
    shares: Vec<f64>,
    /// The mean of each seed's runs.
    means: Vec<f64>,
    runs: usize,
    seeds: usize,
}

#[derive(Clone, Copy, Debug)]
struct PooledValue {
    value: f64,
    /// Which seed, counted from 0.
    seed: u32,
    is_finished: bool,
}

/// Shares are sums of many parts.
const ROUNDING: f64 = 1e-9;

impl Pool {
    /// Takes the values of each run; runs without a value do not count.
    pub fn new<'v>(runs: impl IntoIterator<Item = &'v [f64]>) -> Pool {
        Pool::censored(runs.into_iter().map(|values| (values, &[][..])))
    }

    /// Takes the finished and the unfinished values of each run.
    pub fn censored<'v>(runs: impl IntoIterator<Item = (&'v [f64], &'v [f64])>) -> Pool {
        Pool::seeded((0..).zip(runs).map(|(seed, (finished, unfinished))| (seed, finished, unfinished)))
    }

    /// The same with the seed of each run.
    pub fn seeded<'v>(runs: impl IntoIterator<Item = (u64, &'v [f64], &'v [f64])>) -> Pool {
        let mut pool = Pool::default();
        let mut seeds: OrderedMap<u64, (u32, Vec<f64>)> = OrderedMap::new();
        for (seed, finished, unfinished) in runs {
            if finished.is_empty() && unfinished.is_empty() {
                continue;
            }
            let place = seeds.len() as u32;
            let (seed, means) = seeds.entry(seed).or_insert((place, Vec::new()));
            let value = |is_finished| {
                let seed = *seed;
                move |value: &f64| PooledValue { value: *value, seed, is_finished }
            };
            pool.values.extend(finished.iter().map(value(true)));
            pool.values.extend(unfinished.iter().map(value(false)));
            means.extend(mean(finished));
            pool.runs += 1;
        }
        pool.seeds = seeds.len();
        pool.means = seeds.into_values().filter_map(|(_, means)| mean(&means)).collect();
        pool.values.sort_by(|a, b| a.value.total_cmp(&b.value).then(b.is_finished.cmp(&a.is_finished)));
        let of = |is_finished: bool| {
            let values = pool.values.iter().filter(move |at| at.is_finished == is_finished);
            values.map(|at| at.value).collect::<Vec<f64>>()
        };
        (pool.ascending, pool.unfinished) = (of(true), of(false));
        pool.shares = kaplan_meier(&pool.values);
        pool
    }

    /// The same with the seed and the true mean of each run, if it has only some of their values.
    pub(crate) fn with_means(mut self, runs: &[(u64, f64)]) -> Pool {
        self.means =
            Pool::seeded(runs.iter().map(|(seed, mean)| (*seed, std::slice::from_ref(mean), &[][..]))).means;
        self
    }

    /// The number of runs with at least one value.
    pub fn runs(&self) -> usize {
        self.runs
    }

    /// All finished values, ascending.
    pub fn ascending(&self) -> &[f64] {
        &self.ascending
    }

    /// All unfinished values, ascending: each is what had passed when its run ended.
    pub fn unfinished(&self) -> &[f64] {
        &self.unfinished
    }

    /// The number of values, finished or not.
    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// Whether there is no value.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// The share of all values that are at most as large as the finished value of this rank, from 0.
    pub fn share(&self, rank: usize) -> f64 {
        match self.unfinished.is_empty() {
            true => (rank + 1) as f64 / self.values.len() as f64,
            false => self.shares[rank],
        }
    }

    /// Whether every run gave exactly one value.
    pub fn is_one_per_run(&self) -> bool {
        self.values.len() == self.runs
    }

    /// Whether the values themselves are independent.
    fn is_independent(&self) -> bool {
        self.values.len() == self.seeds
    }

    /// The mean of the runs' means, each seed with the same weight.
    pub fn mean(&self) -> Option<f64> {
        mean(&self.means)
    }

    /// The standard deviation of all values.
    pub fn standard_deviation(&self) -> Option<f64> {
        standard_deviation(&self.ascending)
    }

    /// A quantile of all values (type 7); with unfinished ones, the least value that the share reaches, if one does.
    pub fn quantile(&self, p: f64) -> Option<f64> {
        if self.unfinished.is_empty() {
            return super::quantile(&self.ascending, p);
        }
        let rank = self.shares.partition_point(|share| *share < p - ROUNDING);
        self.ascending.get(rank).copied()
    }

    /// The mean of each run, or of the runs of each seed.
    pub fn means(&self) -> &[f64] {
        &self.means
    }

    /// Student's 95 % interval of the mean; `None` below two runs.
    pub fn mean_interval(&self) -> Option<Interval> {
        mean_interval(&self.means)
    }

    /// The 95 % interval of a quantile, by ranks; `None` below two runs. An end is infinite if there are too few values.
    pub fn quantile_interval(&self, p: f64) -> Option<Interval> {
        if self.seeds < 2 {
            return None;
        }
        let count = self.values.len();
        let [low, high] = if self.is_independent() {
            order_statistics(count, p).map(|rank| self.at_rank(rank?))
        } else {
            let [low, high] = shares(&self.below(self.quantile(p).unwrap_or(f64::INFINITY)), p);
            // An end beyond the first or last value is none.
            let is_within = |share: &f64| (1.0..=(count - 1) as f64).contains(&(share * count as f64));
            [low, high].map(|share| self.quantile(Some(share).filter(is_within)?))
        };
        Some(Interval { low: low.unwrap_or(f64::NEG_INFINITY), high: high.unwrap_or(f64::INFINITY) })
    }

    /// The 95 % intervals of some quantiles.
    pub fn quantile_intervals<const P: usize>(&self, ps: [f64; P]) -> Option<[Interval; P]> {
        (self.seeds > 1).then(|| {
            let open = Interval { low: f64::NEG_INFINITY, high: f64::INFINITY };
            ps.map(|p| self.quantile_interval(p).unwrap_or(open))
        })
    }

    /// The mean, or the quantile of this share, if all unfinished values ended at once. The true one is at least as large.
    pub(crate) fn lower_bound(&self, share: Option<f64>) -> Option<f64> {
        if self.unfinished.is_empty() {
            return None;
        }
        let all: Vec<f64> = self.values.iter().map(|at| at.value).collect();
        let Some(share) = share else { return mean(&all) };
        // A higher quantile is shown beside the estimate of the median, and cannot lie below it.
        let median = if share > 0.5 { self.quantile(0.5) } else { None };
        super::quantile(&all, share).into_iter().chain(median).reduce(f64::max)
    }

    /// The same values in another unit. `convert` multiplies by a positive factor, so their order stays.
    pub(crate) fn converted(mut self, convert: impl Fn(f64) -> f64) -> Pool {
        let pooled = self.values.iter_mut().map(|at| &mut at.value);
        for value in pooled.chain(&mut self.ascending).chain(&mut self.unfinished).chain(&mut self.means) {
            *value = convert(*value);
        }
        self
    }

    /// The same values, each as if from a run of its own.
    pub fn apart(&self) -> Pool {
        let finished = self.ascending.iter().map(|value| (std::slice::from_ref(value), &[][..]));
        let unfinished = self.unfinished.iter().map(|value| (&[][..], std::slice::from_ref(value)));
        Pool::censored(finished.chain(unfinished))
    }

    /// The value of a rank, from 1, among all values.
    fn at_rank(&self, rank: usize) -> Option<f64> {
        match self.unfinished.is_empty() {
            true => self.ascending.get(rank - 1).copied(),
            false => self.quantile(rank as f64 / self.values.len() as f64),
        }
    }

    /// For each seed, how many values it has, and how many finished ones at most as large as `bound`.
    fn below(&self, bound: f64) -> Vec<(u32, u32)> {
        let mut seeds = vec![(0, 0); self.seeds];
        for at in &self.values {
            let of_seed = &mut seeds[at.seed as usize];
            of_seed.0 += 1;
            of_seed.1 += u32::from(at.is_finished && at.value <= bound);
        }
        seeds
    }
}

/// For each finished value, the estimated share of all values that are at most as large; nothing if all are finished.
fn kaplan_meier(ascending: &[PooledValue]) -> Vec<f64> {
    if ascending.iter().all(|at| at.is_finished) {
        return Vec::new();
    }
    let mut longer = 1.0;
    let mut shares = Vec::new();
    for (at, _) in ascending.iter().enumerate().filter(|(_, value)| value.is_finished) {
        longer *= 1.0 - 1.0 / (ascending.len() - at) as f64;
        shares.push(1.0 - longer);
    }
    shares
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_weigh_the_same_in_the_mean() {
        let pool = Pool::new([&[1.0, 1.0, 1.0][..], &[], &[3.0]]);
        assert_eq!((pool.runs(), pool.mean(), pool.quantile(0.5)), (2, Some(2.0), Some(1.0)));
        assert!(!pool.is_one_per_run());
    }

    #[test]
    fn nothing_has_no_statistics() {
        let pool = Pool::new([&[][..]]);
        assert_eq!((pool.mean(), pool.quantile(0.5), pool.mean_interval()), (None, None, None));
        assert!(pool.quantile_interval(0.5).is_none());
    }

    #[test]
    fn too_few_values_leave_an_interval_open() {
        let values: Vec<f64> = (1..=30).map(f64::from).collect();
        let pool = Pool::new(values.iter().map(std::slice::from_ref));
        assert_eq!(pool.quantile_interval(0.5), Some(Interval { low: 10.0, high: 21.0 }));
        assert_eq!(pool.quantile_interval(0.95), Some(Interval { low: 26.0, high: f64::INFINITY }));
        assert_eq!(pool.quantile_interval(0.95).unwrap().ends(), [Some(26.0), None]);
    }

    #[test]
    fn dependent_values_widen_the_interval() {
        // Ten runs, each with 100 equal values: ten independent values, not a thousand.
        let runs: Vec<Vec<f64>> = (0..10).map(|run| vec![f64::from(run); 100]).collect();
        let interval = Pool::new(runs.iter().map(Vec::as_slice)).quantile_interval(0.5).unwrap();
        assert!(interval.low <= 2.0 && interval.high >= 7.0, "{interval:?}");
    }

    #[test]
    fn runs_with_one_seed_are_one_observation() {
        // Two points with the same draws: as many values, and no more knowledge.
        let values: Vec<f64> = (0..20).map(|seed| f64::from(seed * seed % 7)).collect();
        let each = || (0..).zip(&values).map(|(seed, value)| (seed, std::slice::from_ref(value), &[][..]));
        let (once, twice) = (Pool::seeded(each()), Pool::seeded(each().chain(each())));
        assert_eq!((twice.runs(), twice.mean()), (40, once.mean()));
        assert_eq!(twice.mean_interval(), once.mean_interval());
        let wide = |pool: &Pool| pool.quantile_interval(0.5).map(|at| at.high - at.low).unwrap();
        assert!(wide(&twice) >= wide(&once));
    }

    #[test]
    fn unfinished_values_count_as_in_the_published_example() {
        // Freireich and others, Blood 21 (1963): weeks of remission of 21 patients with 6-mercaptopurine. Kaplan-Meier
        // estimates as in Cox and Oakes, "Analysis of Survival Data" (1984), table 4.1.
        let finished = [6.0, 6.0, 6.0, 7.0, 10.0, 13.0, 16.0, 22.0, 23.0];
        let unfinished = [6.0, 9.0, 10.0, 11.0, 17.0, 19.0, 20.0, 25.0, 32.0, 32.0, 34.0, 35.0];
        let each = finished.iter().map(|value| (std::slice::from_ref(value), &[][..]));
        let others = unfinished.iter().map(|value| (&[][..], std::slice::from_ref(value)));
        let pool = Pool::censored(each.chain(others));
        for (rank, longer) in
            [(2, 0.857), (3, 0.807), (4, 0.753), (5, 0.690), (6, 0.627), (7, 0.538), (8, 0.448)]
        {
            assert!((1.0 - pool.share(rank) - longer).abs() < 0.0006, "{rank}: {}", pool.share(rank));
        }
        assert_eq!((pool.quantile(0.5), pool.quantile(0.95)), (Some(23.0), None));
        assert_eq!((pool.len(), pool.unfinished().len(), pool.runs()), (21, 12, 21));
    }
}
