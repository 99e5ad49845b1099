//! The units of a chart's axes, chosen by the values that it shows.

use super::axis::Axis;
use super::range::Range;
use super::{Measure, Plot, TIME, key_in_words, spoken, with_unit};
use crate::quantity::Quantity;
use crate::rows::ChartKind;
use crate::scale::{Scale, is_named_in};

impl<'e> Plot<'_, 'e> {
    /// Gives each axis a unit in which its numbers are short, unless the chart names one.
    pub(super) fn with_readable_units(mut self) -> Self {
        let chart = self.chart;
        let is_distribution = matches!(chart.kind, ChartKind::Cdf | ChartKind::Histogram);
        self.further.iter_mut().for_each(|other| other.follow(&self.measure));
        let values = self.measures().flat_map(|measure| self.extent(measure)).collect();
        let (range, label) =
            if is_distribution { (&mut self.x, &chart.x_label) } else { (&mut self.y, &chart.y_label) };
        rescale(&mut self.measure, range, values, &format!("{} {label}", chart.title));
        self.further.iter_mut().for_each(|other| other.follow(&self.measure));
        if let Some(mut along) = self.along.take() {
            let values = self.extent(&along);
            rescale(&mut along, &mut self.x, values, &chart.x_label);
            self.along = Some(along);
        } else if !is_distribution
            && !is_named_in(&chart.x_label, &self.key_scale.from)
            && let Some((values, _)) = Quantity::parse_all(self.levels())
        {
            self.key_scale = Scale::readable(&self.key_scale.from, self.x.deciding(values));
            self.x.convert(&self.key_scale);
        }
        self
    }

    /// Values that span what the chart shows of a measure.
    fn extent(&self, measure: &Measure<'e>) -> Vec<f64> {
        if measure.unit.name().is_empty() {
            return Vec::new();
        }
        if self.chart.x == TIME {
            return self.series().map(|row| row.value).collect();
        }
        let mut values = Vec::new();
        for runs in self.data.by_keys(&self.data.varying(&self.selected), &self.selected) {
            let pool = measure.pool(self.data, &self.terms, &runs);
            values.extend(measure.center_or_bound(&pool));
            match self.chart.kind {
                ChartKind::Line | ChartKind::Bars => {}
                ChartKind::Scatter => values.extend(pool.means()),
                _ => values.extend(pool.ascending().last().into_iter().chain(pool.unfinished().last())),
            }
        }
        values
    }

    /// Writes the swept values at their ticks if one unit does not suit them all: `10KiB` instead of 0.009766 MiB.
    pub(super) fn with_written_ticks(&self, mut axis: Axis, levels: &[&str], places: &[f64]) -> Axis {
        let has_many_decimals = |place: &f64| ((place * 1e3).round() - place * 1e3).abs() > 1e-6;
        let is_at_levels = axis.ticks.iter().map(|(place, _)| place).eq(places);
        if is_at_levels && !self.key_scale.to.is_plain() && places.iter().any(has_many_decimals) {
            axis.ticks =
                places.iter().zip(levels).map(|(place, level)| (*place, (*level).to_owned())).collect();
            axis.label = self.category_label();
        }
        axis
    }

    /// The x key's axis label and, where all values are numbers of one kind, their places in its unit.
    pub(super) fn key_axis(&self, levels: &[&str]) -> (String, Option<Vec<f64>>) {
        let key = self.category;
        let own = &if self.chart.x_label.is_empty() { key_in_words(key) } else { self.chart.x_label.clone() };
        if let Some((values, unit)) = Quantity::parse_all(levels.iter().copied()) {
            let places = values.into_iter().map(|value| self.key_scale.value(value));
            return (with_unit(&spoken(own, unit), self.key_scale.to.name()), Some(places.collect()));
        }
        match with_common_suffix(levels) {
            Some((places, suffix)) => (with_unit(own, suffix), Some(places)),
            None => (with_unit(own, self.data.column(key).map_or("", |column| &column.unit)), None),
        }
    }
}

/// A limit without a unit was read in the measure's earlier unit, so the two change together.
fn rescale(measure: &mut Measure<'_>, range: &mut Range, values: Vec<f64>, words: &str) {
    if !is_named_in(words, &measure.unit) {
        let from = measure.unit.clone();
        measure.rescale(range.deciding(values));
        range.convert(&Scale { from, to: measure.unit.clone() });
    }
}

/// The numbers of labels with a unit of the author's own, such as `10/s`, `2x` or `3 copies`, and that unit.
fn with_common_suffix<'l>(levels: &[&'l str]) -> Option<(Vec<f64>, &'l str)> {
    let suffix = levels.first()?.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '.');
    // `2PC` and `3PC` are names.
    if !suffix.starts_with([' ', '/']) && !["x", "×"].contains(&suffix) {
        return None;
    }
    let number = |level: &&str| level.strip_suffix(suffix)?.parse().ok().filter(|it: &f64| it.is_finite());
    Some((levels.iter().map(number).collect::<Option<_>>()?, suffix.trim()))
}
