//! Between which limits the figure of a run lies if some of its values are censored, and which statistic describes such a metric.

use seedbed_sort::ordered::OrderedMap;

use super::{Data, share_of};
use crate::censored;
use crate::formula::Extent;
use crate::rows::Run;
use crate::samples::{RunId, RunValues};

/// For each point at which that has a limit, how much longer a censored value of a metric may have gone on.
///
/// Under a steady load, a few requests are always open when a run ends. If they are rare, and a finished one has taken longer than
/// any of them so far, nothing sets them apart: each gets the longest finished value on top. Nothing limits what has timed out or starved.
pub(super) fn remainders(samples: &OrderedMap<RunId, RunValues>) -> OrderedMap<u32, f64> {
    #[derive(Default)]
    struct Seen {
        count: usize,
        longest: f64,
    }
    let mut points: OrderedMap<u32, [Seen; 2]> = OrderedMap::new();
    for ((point, _), of_run) in samples {
        for (seen, values) in
            points.entry(*point).or_default().iter_mut().zip([&of_run.finished, &of_run.censored])
        {
            seen.count += values.count();
            seen.longest = values.kept.iter().copied().fold(seen.longest, f64::max);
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

    /// How many censored values of a sampled metric exceed all its finished ones in a run.
    pub(crate) fn count_overdue(&self, run: &'e Run, metric: &str) -> f64 {
        self.sampled(run, metric).map_or(0.0, |values| {
            let longest = values.finished.kept.iter().copied().fold(0.0, f64::max);
            values.censored.kept.iter().filter(|age| **age > longest).count() as f64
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
        let Some(values) = self.sampled(run, metric) else { return shown.map(Extent::exactly) };
        let open = values.censored.count();
        let remainder = self.remainders[metric].get(&run.point).copied().unwrap_or(f64::INFINITY);
        match (figure, share_of(figure)) {
            ("mean", _) if open == 0 => shown.or_else(|| values.finished.mean()).map(Extent::exactly),
            ("mean", _) => {
                let low = values.mean_so_far()?;
                Some(Extent { low, high: low + open as f64 / values.count() as f64 * remainder })
            }
            (_, Some(share)) if open > 0 => {
                let [low, high] =
                    [values.quantile_after(0.0, share)?, values.quantile_after(remainder, share)?];
                Some(Extent { low: low.min(shown.unwrap_or(low)), high: high.max(shown.unwrap_or(high)) })
            }
            _ => shown.map(Extent::exactly),
        }
    }
}
