//! The values that several runs gave for one metric, kept apart by run.

use std::borrow::Borrow;

use seedbed_sort::ordered::OrderedMap;

use super::ranks::{order_statistics, shares};
use super::{Interval, Ranked, mean, mean_interval, standard_deviation};
use crate::samples::RunValues;

/// One or many values from each of several runs.
///
/// Quantiles, extremes and the standard deviation describe all values together. The mean is the mean of the
/// runs' means, each run weighing the same. Intervals take only runs with different seeds as independent: runs of several
/// points with one seed have the same random draws. With one value per run and one point, all of this is ordinary.
///
/// A value may be *unfinished*: the run ended before what it measures did, so it is at least that long
/// (right-censored). Quantiles then follow from the estimate of Kaplan and Meier (Journal of the American Statistical
/// Association 53, 1958), and do not exist where it does not reach them. Means are those of values that are finished.
///
/// Of a long run, a pool may hold only some values. Each then counts for all that it stands for.
#[derive(Clone, Debug, Default)]
pub struct Pool {
    /// All values, ascending; of equal ones, the finished ones come first.
    values: Vec<PooledValue>,
    finished: Ranked,
    unfinished: Ranked,
    /// For each finished value, the share of all values that are at most as large.
    shares: Vec<f64>,
    /// The mean of each seed's runs.
    means: Vec<f64>,
    runs: usize,
    seeds: usize,
    exact: Exact,
}

/// Figures of all measured values, if the pool holds only some.
#[derive(Clone, Debug, Default)]
struct Exact {
    standard_deviation: Option<f64>,
    /// The mean if all unfinished values ended at once.
    mean_so_far: Option<f64>,
    /// Shares and their quantiles.
    quantiles: Vec<(f64, f64)>,
}

#[derive(Clone, Copy, Debug)]
struct PooledValue {
    value: f64,
    /// Which seed, counted from 0.
    seed: u32,
    weight: u32,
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
        let whole = |(seed, finished, unfinished): (u64, &[f64], &[f64])| {
            (seed, RunValues::new(finished.to_vec(), unfinished.to_vec()))
        };
        Pool::weighted(runs.into_iter().map(whole))
    }

    /// The same for runs that may have kept only some of their values.
    pub(crate) fn weighted<R: Borrow<RunValues>>(runs: impl Iterator<Item = (u64, R)>) -> Pool {
        let runs: Vec<(u64, R)> = runs.filter(|(_, run)| run.borrow().count() > 0).collect();
        let mut pool = Pool { runs: runs.len(), ..Pool::default() };
        let mut seeds: OrderedMap<u64, (u32, Vec<f64>)> = OrderedMap::new();
        for (seed, run) in &runs {
            let run = run.borrow();
            let place = seeds.len() as u32;
            let (seed, means) = seeds.entry(*seed).or_insert((place, Vec::new()));
            for (values, is_finished) in [(&run.finished, true), (&run.censored, false)] {
                let pooled = |(value, weight)| PooledValue { value, seed: *seed, weight, is_finished };
                pool.values.extend(values.weighted().map(pooled));
            }
            means.extend(run.finished.mean());
        }
        pool.seeds = seeds.len();
        pool.means = seeds.into_values().filter_map(|(_, means)| mean(&means)).collect();
        pool.values.sort_by(|a, b| a.value.total_cmp(&b.value).then(b.is_finished.cmp(&a.is_finished)));
        let of = |is_finished: bool| {
            let values = pool.values.iter().filter(move |at| at.is_finished == is_finished);
            values.map(|at| (at.value, at.weight)).collect::<Ranked>()
        };
        (pool.finished, pool.unfinished) = (of(true), of(false));
        pool.shares = kaplan_meier(&pool.values, pool.len());
        if pool.is_thinned() {
            pool.exact = Exact::of(&runs.iter().map(|(_, run)| run.borrow()).collect::<Vec<_>>());
        }
        pool
    }

    /// The same with some shares and their true quantiles.
    pub(crate) fn with_quantiles(mut self, quantiles: Vec<(f64, f64)>) -> Pool {
        self.exact.quantiles = quantiles;
        self
    }

    pub(crate) fn is_thinned(&self) -> bool {
        self.len() > self.values.len()
    }

    /// The finished values with their weights.
    pub(crate) fn finished(&self) -> &Ranked {
        &self.finished
    }

    /// Whether there are finished values, and all are 0. The runs then say nothing about the size of a rare other value.
    pub(crate) fn is_zero(&self) -> bool {
        [self.ascending().first(), self.ascending().last()] == [Some(&0.0); 2]
    }

    /// The number of runs with at least one value.
    pub fn runs(&self) -> usize {
        self.runs
    }

    /// All finished values, ascending.
    pub fn ascending(&self) -> &[f64] {
        &self.finished.values
    }

    /// All unfinished values, ascending: each is what had passed when its run ended.
    pub fn unfinished(&self) -> &[f64] {
        &self.unfinished.values
    }

    /// The number of values, finished or not.
    pub fn len(&self) -> usize {
        self.finished.count() + self.unfinished.count()
    }

    /// Whether there is no value.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// The share of all values that are at most as large as the finished value of this rank, from 0.
    pub fn share(&self, rank: usize) -> f64 {
        match self.unfinished().is_empty() {
            true => self.finished.count_before(rank + 1) as f64 / self.len() as f64,
            false => self.shares[rank],
        }
    }

    /// Whether every run gave exactly one value.
    pub(crate) fn is_one_per_run(&self) -> bool {
        self.len() == self.runs
    }

    /// Whether the values themselves are independent.
    pub(crate) fn is_independent(&self) -> bool {
        self.len() == self.seeds
    }

    /// The mean of the runs' means, each seed with the same weight.
    pub fn mean(&self) -> Option<f64> {
        mean(&self.means)
    }

    /// The standard deviation of all values.
    pub(crate) fn standard_deviation(&self) -> Option<f64> {
        self.exact.standard_deviation.or_else(|| standard_deviation(self.ascending()))
    }

    /// A quantile of all values (type 7); with unfinished ones, the least value that the share reaches, if one does.
    pub fn quantile(&self, p: f64) -> Option<f64> {
        if let Some((_, exact)) = self.exact.quantiles.iter().find(|(share, _)| *share == p) {
            return Some(*exact);
        }
        if self.unfinished().is_empty() {
            return self.finished.quantile(p);
        }
        let rank = self.shares.partition_point(|share| *share < p - ROUNDING);
        self.ascending().get(rank).copied()
    }

    /// The mean of each run, or of the runs of each seed.
    pub fn means(&self) -> &[f64] {
        &self.means
    }

    /// Student's 95 % interval of the mean; `None` below two runs, and if the mean of each is 0.
    pub fn mean_interval(&self) -> Option<Interval> {
        if self.means.iter().all(|mean| *mean == 0.0) { None } else { mean_interval(&self.means) }
    }

    /// The 95 % interval of a quantile, by ranks; `None` below two runs, and if all values are 0.
    /// An end is infinite if there are too few values.
    pub fn quantile_interval(&self, p: f64) -> Option<Interval> {
        if self.is_zero() && self.unfinished().is_empty() { None } else { rank_interval(self, p) }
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
        if self.unfinished().is_empty() {
            return None;
        }
        let all: Ranked = self.values.iter().map(|at| (at.value, at.weight)).collect();
        let Some(share) = share else { return self.exact.mean_so_far.or_else(|| mean(&all.values)) };
        // A higher quantile is shown beside the estimate of the median, and cannot lie below it.
        let median = if share > 0.5 { self.quantile(0.5) } else { None };
        all.quantile(share).into_iter().chain(median).reduce(f64::max)
    }

    /// The same values in another unit. `convert` multiplies by a positive factor, so their order stays.
    pub(crate) fn converted(mut self, convert: impl Fn(f64) -> f64) -> Pool {
        let pooled = self.values.iter_mut().map(|at| &mut at.value);
        let ranked = self.finished.values.iter_mut().chain(&mut self.unfinished.values);
        let Exact { standard_deviation, mean_so_far, quantiles } = &mut self.exact;
        let exact = quantiles.iter_mut().map(|(_, value)| value).chain(standard_deviation).chain(mean_so_far);
        for value in pooled.chain(ranked).chain(exact).chain(&mut self.means) {
            *value = convert(*value);
        }
        self
    }

    /// The value of a rank, from 1, among all values.
    fn at_rank(&self, rank: usize) -> Option<f64> {
        match self.unfinished().is_empty() {
            true => self.ascending().get(rank - 1).copied(),
            false => self.quantile(rank as f64 / self.values.len() as f64),
        }
    }

    /// For each seed, how many values it has, and how many finished ones at most as large as `bound`.
    fn below(&self, bound: f64) -> Vec<(usize, usize)> {
        let mut seeds = vec![(0, 0); self.seeds];
        for at in &self.values {
            let of_seed = &mut seeds[at.seed as usize];
            of_seed.0 += at.weight as usize;
            of_seed.1 += if at.is_finished && at.value <= bound { at.weight as usize } else { 0 };
        }
        seeds
    }
}

impl Exact {
    fn of(runs: &[&RunValues]) -> Self {
        let finished = || runs.iter().filter_map(|run| Some((&run.finished, run.finished.mean()?)));
        let count: f64 = finished().map(|(values, _)| values.count() as f64).sum();
        // Relative to the first run, so that equal values have no deviation.
        let first = finished().next().map_or(0.0, |(_, mean)| mean);
        let center = first
            + finished().map(|(values, mean)| values.count() as f64 * (mean - first)).sum::<f64>() / count;
        let squares = finished().map(|(values, mean)| {
            let count = values.count() as f64;
            let within = values.standard_deviation();
            (count - 1.0) * within * within + count * (mean - center) * (mean - center)
        });
        let so_far: f64 = runs.iter().filter_map(|run| Some(run.mean_so_far()? * run.count() as f64)).sum();
        Self {
            standard_deviation: (count > 1.0).then(|| (squares.sum::<f64>() / (count - 1.0)).sqrt()),
            mean_so_far: Some(so_far / runs.iter().map(|run| run.count() as f64).sum::<f64>()),
            quantiles: Vec::new(),
        }
    }
}

/// [`Pool::quantile_interval`], also if all values are 0.
pub fn rank_interval(pool: &Pool, p: f64) -> Option<Interval> {
    if pool.seeds < 2 {
        return None;
    }
    let count = pool.len();
    let [low, high] = if pool.is_independent() {
        order_statistics(count, p).map(|rank| pool.at_rank(rank?))
    } else {
        let [low, high] = shares(&pool.below(pool.quantile(p).unwrap_or(f64::INFINITY)), p);
        // An end beyond the first or last value is none.
        let is_within = |share: &f64| (1.0..=(count - 1) as f64).contains(&(share * count as f64));
        [low, high].map(|share| pool.quantile(Some(share).filter(is_within)?))
    };
    Some(Interval { low: low.unwrap_or(f64::NEG_INFINITY), high: high.unwrap_or(f64::INFINITY) })
}

/// For each finished value, the estimated share of all values that are at most as large; nothing if all are finished.
fn kaplan_meier(ascending: &[PooledValue], mut at_risk: usize) -> Vec<f64> {
    if ascending.iter().all(|at| at.is_finished) {
        return Vec::new();
    }
    let mut longer = 1.0;
    let mut shares = Vec::new();
    for at in ascending {
        if at.is_finished {
            longer *= 1.0 - f64::from(at.weight) / at_risk as f64;
            shares.push(1.0 - longer);
        }
        at_risk -= at.weight as usize;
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
