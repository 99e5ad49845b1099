//! Between which limits the figure of a run lies if some of its values are censored, and which statistic describes such a metric.

use seedbed_sort::ordered::OrderedMap;

use super::{Data, RunId};
use crate::censored;
use crate::formula::Extent;
use crate::rows::Run;
use crate::stats::{mean, quantile};

/// For each point at which that has a limit, how much longer a censored value of a metric may have gone on.
///
/// Under a steady load, a few requests are always open when a run ends. If they are rare, and a finished one has taken longer than
/// any of them so far, nothing sets them apart: each gets the longest finished value on top. Nothing limits what has timed out or starved.
pub(super) fn remainders(samples: &OrderedMap<RunId, [Vec<f64>; 2]>) -> OrderedMap<u32, f64> {
    #[derive(Default)]
    struct Seen {
        count: usize,
        longest: f64,
    }
    let mut points: OrderedMap<u32, [Seen; 2]> = OrderedMap::new();
    for ((point, _), of_run) in samples {
        for (seen, values) in points.entry(*point).or_default().iter_mut().zip(of_run) {
            seen.count += values.len();
            seen.longest = values.iter().copied().fold(seen.longest, f64::max);
        }
    }
    points.retain(|_, [finished, open]| {
        open.longest < finished.longest && !censored::is_much(open.count, open.count + finished.count)
    });
    points.into_iter().map(|(point, [finished, _])| (point, finished.longest)).collect()
}

impl<'e> Data<'e> {
    /// Whether the median stands for a column, because its mean says too little at some point. That holds for all points, and for
    /// answer, tables and charts alike: a mean beside a median is no comparison.
    pub(crate) fn takes_median(&self, column: &str) -> bool {
        // The answer then speaks of means, and medians beside it might seem to contradict it.
        if self.compared.iter().any(|metric| metric.name == column && metric.has_sound_means)
            || crate::charted::keeps_means(column, self)
        {
            return false;
        }
        self.points().values().any(|runs| {
            let (_, values) = self.censored(column, runs);
            if !values.is_any() || self.is_sampled(column) {
                return censored::is_much(values.count, values.all);
            }
            let pool = self.pool(column, runs);
            censored::is_much(pool.unfinished().len(), pool.len())
        })
    }

    /// The values that a column can have in a run. Of a sampled metric, those of its mean.
    pub(crate) fn extent(&self, run: &'e Run, column: &str) -> Option<Extent> {
        let (metric, figure) = match column.rsplit_once('.') {
            Some((metric, figure)) if self.is_sampled(metric) => (metric, figure),
            _ if self.is_sampled(column) => (column, "mean"),
            _ => {
                let bound = self.lower_bound(run, column).map(Extent::at_least);
                return bound.or_else(|| self.number(run, column).map(Extent::exactly));
            }
        };
        // `samples.csv` may have only some of the samples, but `runs.csv` has the figures of all.
        let shown = self.number(run, &format!("{metric}.{figure}"));
        let samples = self.samples.get(metric).and_then(|runs| runs.get(&(run.point, run.seed)));
        let Some([finished, open]) = samples else { return shown.map(Extent::exactly) };
        let remainder = self.remainders[metric].get(&run.point).copied().unwrap_or(f64::INFINITY);
        let share = match figure {
            "mean" => {
                let shares = open_shares(finished.len(), open.len(), self.count_if_thinned(run, metric));
                return of_mean(shown.or_else(|| mean(finished)), open, shares, remainder);
            }
            _ if open.is_empty() => return shown.map(Extent::exactly),
            "p50" => 0.5,
            "p95" => 0.95,
            "p99" => 0.99,
            "max" => 1.0,
            _ => return shown.map(Extent::exactly),
        };
        let after = |more: f64| {
            let mut all: Vec<f64> =
                finished.iter().copied().chain(open.iter().map(|so_far| so_far + more)).collect();
            all.sort_by(f64::total_cmp);
            // Interpolation towards an endless value gives no number.
            quantile(&all, share).map(|value| if value.is_nan() { f64::INFINITY } else { value })
        };
        let [low, high] = [after(0.0)?, after(remainder)?];
        Some(Extent { low: low.min(shown.unwrap_or(low)), high: high.max(shown.unwrap_or(high)) })
    }
}

/// The least and the greatest share of censored values, if so many are kept of `measured`.
fn open_shares(finished: usize, open: usize, measured: Option<f64>) -> [f64; 2] {
    let kept = (finished + open) as f64;
    let all = measured.unwrap_or(kept);
    // Thinning always keeps the first censored value, which may be the only one.
    let step = all / kept;
    [(open as f64 - 1.0) * step + 1.0, open as f64 * step].map(|count| count / all)
}

fn of_mean(finished_mean: Option<f64>, open: &[f64], shares: [f64; 2], remainder: f64) -> Option<Extent> {
    let Some(open_mean) = mean(open) else { return finished_mean.map(Extent::exactly) };
    let [few, many] =
        shares.map(|share| (1.0 - share) * finished_mean.unwrap_or(open_mean) + share * open_mean);
    Some(Extent { low: few.min(many), high: few.max(many) + shares[1] * remainder })
}
