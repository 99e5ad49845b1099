//! What a chart is compared with: another metric, a formula, or published values.

use super::{Plot, spoken};
use crate::data::Data;
use crate::formula::{Formula, Unit};
use crate::quantity::Quantity;
use crate::rows::{Column, Run};
use crate::scale::Scale;
use crate::terms::Terms;
use seedbed_sort::ColdSort;

/// A curve without an interval.
pub(super) struct Reference<'e> {
    pub(super) label: String,
    /// The series to which it belongs; empty for all.
    group: String,
    curve: Curve<'e>,
}

enum Curve<'e> {
    Metric(&'e Column),
    Formula(Formula),
    /// A formula for each of some places along x.
    Points(Vec<(String, Formula)>),
}

impl<'e> Reference<'e> {
    /// Those of a chart whose values have this unit.
    pub(super) fn all(
        chart: &crate::Chart,
        unit: &Unit,
        data: &Data<'e>,
        terms: &Terms<'_, 'e>,
    ) -> Result<Vec<Reference<'e>>, String> {
        let mut all: Vec<Reference<'_>> = Vec::new();
        for text in chart.reference.split(';').map(str::trim).filter(|text| !text.is_empty()) {
            all.push(Reference::written(text, data.metric(text), unit, terms)?);
        }
        // Of a distribution the points are values with their shares.
        let share = Unit::default();
        let of_points = if chart.kind == crate::ChartKind::Cdf { &share } else { unit };
        for row in data.experiment.references.iter().filter(|row| row.chart == chart.name) {
            if row.x.is_empty() {
                let curve = Reference::written(&row.value, data.metric(&row.value), unit, terms)?;
                let label = if row.label.is_empty() { curve.label } else { row.label.clone() };
                all.push(Reference { label, group: row.group.clone(), ..curve });
                continue;
            }
            let value = formula(&row.value, of_points, terms)?;
            let is_same = |last: &&mut Reference<'_>| (&last.label, &last.group) == (&row.label, &row.group);
            match all.last_mut().filter(is_same).map(|last| &mut last.curve) {
                Some(Curve::Points(points)) => points.push((row.x.clone(), value)),
                _ => {
                    let curve = Curve::Points(vec![(row.x.clone(), value)]);
                    all.push(Reference { label: row.label.clone(), group: row.group.clone(), curve });
                }
            }
        }
        Ok(all)
    }

    /// A metric, or else a formula.
    fn written(
        text: &str,
        metric: Option<&'e Column>,
        unit: &Unit,
        terms: &Terms<'_, 'e>,
    ) -> Result<Reference<'e>, String> {
        let (label, curve) = match metric {
            Some(column) => (spoken(&column.name, &column.unit), Curve::Metric(column)),
            None => {
                let formula = formula(text, unit, terms)?;
                (formula.spoken(), Curve::Formula(formula))
            }
        };
        Ok(Reference { label, group: String::new(), curve })
    }

    pub(super) fn is_of(&self, group: &str) -> bool {
        self.group.is_empty() || self.group == group
    }

    /// Its value for some runs, which all stand at this place along x.
    pub(super) fn at(&self, plot: &Plot<'_, 'e>, level: &str, runs: &[&'e Run]) -> Option<f64> {
        let unit = &plot.measure.unit;
        match &self.curve {
            Curve::Metric(column) => {
                let value = plot.measure.center(&plot.data.pool(&column.name, runs))?;
                let own = Unit::named(&column.unit);
                // A metric of another kind is drawn by its number, as if it had the unit of the chart's metric.
                let scale = plot.measure.scale();
                Some(if own.is_like(unit) { Scale { from: own, ..scale } } else { scale }.value(value))
            }
            Curve::Formula(formula) => plot.measure.center(&plot.terms.pool(formula, unit, runs)),
            Curve::Points(points) => {
                let (_, formula) = points.iter().find(|(x, _)| x == level)?;
                plot.measure.center(&plot.terms.pool(formula, unit, runs))
            }
        }
    }

    /// Its own places along x, in this unit, with the value at each for some runs; none if it has a value at each place.
    pub(super) fn points(
        &self,
        plot: &Plot<'_, 'e>,
        x: &Unit,
        y: &Unit,
        runs: &[&'e Run],
    ) -> Option<Vec<(f64, f64)>> {
        let Curve::Points(points) = &self.curve else { return None };
        let point = |(place, formula): &(String, Formula)| {
            let place = Quantity::parse(place).filter(|place| Unit::of(place).is_like(x))?;
            Some((x.shown(Unit::base(&place)), plot.terms.pool(formula, y, runs).mean()?))
        };
        let mut points: Vec<(f64, f64)> = points.iter().filter_map(point).collect();
        points.cold_sort_by(|a, b| a.0.total_cmp(&b.0));
        Some(points)
    }
}

/// A formula whose values fit an axis of this unit.
fn formula(text: &str, unit: &Unit, terms: &Terms<'_, '_>) -> Result<Formula, String> {
    let wrong = |problem: String| format!("reference: {problem}, in `{text}`");
    let (formula, own) = terms.read(text).map_err(wrong)?;
    unit.accepts(&own).map_err(wrong)?;
    Ok(formula)
}
