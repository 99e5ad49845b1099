//! Several metrics in one chart. Each is a series of its own, and all share one axis.

use super::measure::Bounds;
use super::{Group, Measure, Plot, SERIES_MAX, named};
use crate::formula::Unit;
use crate::ranking::listed;
use crate::rows::{Chart, Run};

/// Stands between the metrics in `y` of `charts.csv`.
pub const METRIC_SEPARATOR: &str = ";";

/// The metrics and formulas in the `y` of a chart. Names in quotes and the labels of points may contain the separator.
#[must_use]
pub(crate) fn split_metrics(y: &str) -> Vec<&str> {
    let mut closing = None;
    let is_separator = move |letter: char| {
        closing = match (closing, letter) {
            (Some(end), _) => Some(end).filter(|end| *end != letter),
            (None, '[') => Some(']'),
            (None, _) => Some(letter).filter(|letter| *letter == '`'),
        };
        closing.is_none() && METRIC_SEPARATOR.contains(letter)
    };
    y.split(is_separator).collect()
}

/// Whether values of both units can stand on one axis.
///
/// # Errors
/// Why not.
pub fn share_axis(first: &Unit, other: &Unit) -> Result<(), String> {
    let is_share = |unit: &Unit| ["", "ratio", "%"].contains(&unit.name());
    match first.is_like(other) {
        false => Err(format!("it is {}, but the first metric is {}", other.kind(), first.kind())),
        true if first.is_plain() && first.name() != other.name() && !(is_share(first) && is_share(other)) => {
            Err(format!("its unit is `{}`, but that of the first metric is `{}`", other.name(), first.name()))
        }
        true => Ok(()),
    }
}

/// A chart for each metric of these charts, for all that reads single figures.
pub(crate) fn of_single_metrics(charts: &[Chart]) -> Vec<Chart> {
    let split = |chart: &Chart| match split_metrics(&chart.y)[..] {
        [_] => vec![chart.clone()],
        ref several => several
            .iter()
            .map(|y| Chart { y: (*y).into(), y_label: String::new(), ..chart.clone() })
            .collect(),
    };
    charts.iter().flat_map(split).collect()
}

impl<'e> Plot<'_, 'e> {
    /// The first one decides the unit and the statistic of all.
    pub(super) fn measures(&self) -> impl Iterator<Item = &Measure<'e>> + Clone {
        [&self.measure].into_iter().chain(&self.further)
    }

    pub(super) fn measure_of(&self, group: &Group<'e>) -> &Measure<'e> {
        self.measures().nth(group.metric).expect("a group has one of the plot's metrics")
    }

    /// The label of the axis of values. Without its own, it has the words with which the names of all metrics end.
    pub(super) fn label(&self, own: &str) -> String {
        if self.further.is_empty() || !own.is_empty() {
            return self.measure.label(own);
        }
        let names: Vec<String> = self.measures().map(Measure::subject).collect();
        let is_common =
            |end: &&str| names.iter().all(|name| name == end || name.ends_with(&format!(" {end}")));
        let starts = [0].into_iter().chain(names[0].match_indices(' ').map(|(at, _)| at + 1));
        // Names with a comma are figures of a run, and end in the same words whatever they measure.
        let common = starts.map(|at| &names[0][at..]).find(is_common).filter(|_| !names[0].contains(','));
        self.measure.label_of(&common.map_or_else(|| listed(&names, "and"), String::from))
    }

    pub(super) fn bounds(&self) -> Bounds {
        let all = self.measures().map(|measure| measure.bounds(self.data, &self.terms));
        all.reduce(Bounds::or).expect("a plot has a measure")
    }

    /// The key whose values are series. Beside several metrics, one that has another place in the chart needs none.
    fn series_key(&self) -> &str {
        let has_place = [self.chart.x.as_str(), self.panels].contains(&self.chart.group.as_str());
        if has_place && !self.further.is_empty() { "" } else { &self.chart.group }
    }

    /// Whether a frame has series that need names.
    pub(super) fn has_legend(&self) -> bool {
        !self.further.is_empty() || ![self.panels, ""].contains(&self.chart.group.as_str())
    }

    /// The number of series, shown or not.
    pub(super) fn series_count(&self) -> usize {
        self.data.by_key(self.series_key(), &self.selected).len() * self.measures().count()
    }

    /// The series, in the reader's order; only those that can be told apart. Each has its runs among these.
    pub(super) fn groups_of(&self, runs: &[&'e Run]) -> Vec<Group<'e>> {
        let (key, metrics) = (self.series_key(), self.measures().count());
        let mut own = self.data.by_key(key, runs);
        let mut groups = Vec::new();
        for (nth, (label, _)) in
            self.data.by_key(key, &self.selected).into_iter().take(SERIES_MAX).enumerate()
        {
            let runs = own
                .iter()
                .position(|(own, _)| *own == label)
                .map(|at| own.swap_remove(at).1)
                .unwrap_or_default();
            for (metric, measure) in self.measures().enumerate() {
                let (series, name) = match (metrics, key) {
                    (1, _) => (self.data.place(key, label), label.into()),
                    (_, "") => (metric, measure.subject()),
                    _ => (nth * metrics + metric, format!("{}, {}", measure.subject(), named(key, label))),
                };
                groups.push(Group { series, label, name, metric, runs: runs.clone() });
            }
        }
        groups.truncate(SERIES_MAX);
        groups
    }
}
