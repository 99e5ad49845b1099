//! Judges checks that put a bound on a metric. Both sides of a bound may be formulas.
//!
//! A formula that names another point of the sweep, as `sent[loss = 0]` does, can be judged only when all runs are done.

use seedbed_contract::ordered::OrderedMap;
use seedbed_reports as reports;
use seedbed_reports::{Extent, Formula, Place, Quantity, Relation, Unit};

use super::judgement::{CheckOutcome, failed_run_reason};
use super::runs::{FinishedRun, value_columns};
use crate::common::run_outcome::{RuleViolation, RunOutcome};
use crate::experiment::charts::parameter_at;
use crate::experiment::{Experiment, Point};
use crate::plan::metrics::Figure;
use crate::scenario::{Rule, Threshold};

#[derive(Clone, Debug, PartialEq)]
pub(super) enum BoundOutcome {
    Held,
    /// The bound is violated. The text gives the measured value.
    Violated(String),
    /// A figure has no value.
    Undefined,
    /// The outcome depends on how long censored values would have become.
    Censored,
    NeedsOtherPoints,
}

impl BoundOutcome {
    pub(crate) fn not_judged_reason(&self) -> Option<String> {
        let excuse = match self {
            Self::Held | Self::Violated(_) => return None,
            Self::Undefined => "its figure has no value",
            Self::Censored => "it depends on censored values, which timed out or had not ended with the run",
            Self::NeedsOtherPoints => "it needs the runs of other points",
        };
        Some(excuse.into())
    }

    fn from_comparison(holds: Option<bool>, message: String) -> Self {
        match holds {
            Some(true) => Self::Held,
            Some(false) => Self::Violated(message),
            None => Self::Censored,
        }
    }
}

pub(super) fn judge_in_run(
    experiment: &Experiment,
    point: &Point,
    outcome: &RunOutcome,
    bound: &Threshold,
) -> BoundOutcome {
    let of_run = |name: &str| Figure::named(&experiment.columns, name)?.of_run(outcome);
    match of_run(&bound.metric) {
        Some(seen) if bound.formula.is_none() => {
            let holds = match seen.is_exact() {
                true => Some(bound.holds(seen.low)),
                false => Relation::split(&bound.to_string())
                    .and_then(|it| seen.compare(it.sign, Extent::exactly(bound.bound))),
            };
            BoundOutcome::from_comparison(holds, format!("{} is {}", bound.metric, format_extent(seen)))
        }
        _ if !bound.has_formula() => BoundOutcome::Undefined,
        _ if compares_points(bound) => BoundOutcome::NeedsOtherPoints,
        _ => {
            let scope = FormulaScope::new(experiment);
            scope.judge_bound(point, bound, &|name, _| scope.value_of(point, name, &of_run))
        }
    }
}

/// A metric of the bound whose value the run has [withheld](seedbed_contract::Findings::withhold).
pub(super) fn withheld_metric(outcome: &RunOutcome, bound: &Threshold) -> Option<&'static str> {
    let text = bound.to_string();
    let mut names = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    names.find_map(|name| outcome.findings.remarks.withheld.iter().copied().find(|metric| *metric == name))
}

fn format_extent(extent: Extent) -> String {
    match extent {
        Extent { low, .. } if extent.is_exact() => low.to_string(),
        Extent { low, high: f64::INFINITY, .. } => format!("at least {low}"),
        Extent { low: f64::NEG_INFINITY, high, .. } => format!("at most {high}"),
        Extent { low, high, .. } => format!("{low} to {high}"),
    }
}

/// Judges the bounds that compare points of the sweep, replacing any outcomes that were read from an earlier result folder.
pub(super) fn judge_across_points(experiment: &Experiment, runs: &mut [FinishedRun]) {
    let scope = FormulaScope::new(experiment);
    let columns = value_columns(experiment);
    let of_point = |point: &Point| {
        let rules = point.ready.rules().iter().zip(&point.checks).enumerate();
        let later = rules.filter_map(|(index, (rule, check))| match rule {
            Rule::Metric(bound) if compares_points(bound) => Some((index, check.role?, bound.clone())),
            _ => None,
        });
        later.collect::<Vec<_>>()
    };
    let bounds: Vec<_> = experiment.points.iter().map(of_point).collect();
    if bounds.iter().all(Vec::is_empty) {
        return;
    }
    let index: OrderedMap<(u64, Vec<String>), usize> =
        runs.iter().enumerate().map(|(at, row)| ((row.run.seed, row.run.keys.clone()), at)).collect();
    for at in 0..runs.len() {
        let number = runs[at].run.point as usize;
        let point = &experiment.points[number];
        for (rule, role, bound) in &bounds[number] {
            let value = |name: &str, places: &[Place]| {
                let label = |(axis, own): &(String, String)| {
                    places.iter().find(|place| place.key == *axis).map_or(own, |place| &place.value).clone()
                };
                let other =
                    &runs[*index.get(&(runs[at].run.seed, point.labels.iter().map(label).collect()))?];
                let of_run = |name: &str| figure_range(other, experiment, &columns, name);
                scope.value_of(&experiment.points[other.run.point as usize], name, &of_run)
            };
            let outcome = match scope.judge_bound(point, bound, &value) {
                BoundOutcome::Violated(message) => {
                    CheckOutcome::Violated(vec![RuleViolation { rule: *rule, at: None, message }])
                }
                outcome => runs[at]
                    .failed
                    .map(failed_run_reason)
                    .or(outcome.not_judged_reason())
                    .map_or(CheckOutcome::Held, CheckOutcome::NotJudged),
            };
            runs[at].remove_check_rows(&point.checks[*rule].label, *role);
            runs[at].record_rule(experiment, *rule, outcome);
        }
    }
}

/// The range of a figure in a finished run, whose values belong to `columns`. `None` if the run has failed.
fn figure_range(
    run: &FinishedRun,
    experiment: &Experiment,
    columns: &[String],
    name: &str,
) -> Option<Extent> {
    if run.failed.is_some() {
        return None;
    }
    let figure = Figure::named(&experiment.columns, name)?;
    let values = run.sampled_values(figure.metric());
    let censored: Vec<f64> = values.censored.repeated().collect();
    if !censored.is_empty() && name.strip_prefix(figure.metric()) == Some(".mean") {
        // Thinned values keep their ranks, but not their sum.
        return values.mean_so_far().map(Extent::at_least);
    }
    let finished: Vec<f64> = values.finished.repeated().collect();
    figure.extent(&run.run.values[columns.iter().position(|column| column == name)?], &finished, &censored)
}

fn compares_points(bound: &Threshold) -> bool {
    let mut sides = bound.formula.iter().chain([&bound.metric]);
    sides.any(|side| Formula::parse(side).is_ok_and(|formula| !formula.places().is_empty()))
}

/// Resolves the names in formulas to metrics, axes and parameters.
struct FormulaScope {
    columns: Vec<reports::Column>,
}

impl FormulaScope {
    fn new(experiment: &Experiment) -> Self {
        Self { columns: experiment.columns.iter().flat_map(|column| column.rows()).collect() }
    }

    /// Evaluates and compares both sides of a bound. `value` gives a name's value at a place, in the base unit.
    fn judge_bound(
        &self,
        point: &Point,
        bound: &Threshold,
        value: &dyn Fn(&str, &[Place]) -> Option<Extent>,
    ) -> BoundOutcome {
        let text = bound.to_string();
        let judged = || {
            let (left, sign) = (Formula::parse(&bound.metric).ok()?, Relation::split(&text)?.sign);
            let unit = left.unit(&|name| self.unit_of(point, name)).ok()?;
            let side = |formula: &Formula| Some(formula.extent(value)?.map(|base| unit.shown(base)));
            let seen = side(&left)?;
            let with_unit = |extent: Extent| {
                format!("{} {}", format_extent(extent.map(round_to_12_digits)), unit.name())
                    .trim_end()
                    .to_owned()
            };
            let mut message = format!("{} is {}", bound.metric, with_unit(seen));
            let mut limit = Extent::exactly(bound.bound);
            if let Some(right) = &bound.formula {
                limit = side(&Formula::parse(right).ok()?)?;
                message += &format!(", and {right} is {}", with_unit(limit));
            }
            Some(BoundOutcome::from_comparison(seen.compare(sign, limit), message))
        };
        judged().unwrap_or(BoundOutcome::Undefined)
    }

    fn column(&self, name: &str) -> Option<&reports::Column> {
        self.columns.iter().find(|column| column.name == name)
    }

    fn unit_of(&self, point: &Point, name: &str) -> Option<Unit> {
        match self.column(name) {
            Some(column) => Some(Unit::named(&column.unit)),
            None => axis_or_parameter(point, name).map(|quantity| Unit::of(&quantity)),
        }
    }

    /// The value of a name in the base unit; for a sampled metric, its mean. `of_run` gives the columns of a run.
    fn value_of(&self, point: &Point, name: &str, of_run: &dyn Fn(&str) -> Option<Extent>) -> Option<Extent> {
        let Some(column) = self.column(name) else {
            return axis_or_parameter(point, name).map(|it| Extent::exactly(Unit::base(&it)));
        };
        let shown =
            if column.role == reports::Role::Sample { of_run(&format!("{name}.mean")) } else { of_run(name) };
        Some(shown?.map(|shown| Unit::named(&column.unit).in_base(shown)))
    }
}

fn axis_or_parameter(point: &Point, name: &str) -> Option<Quantity> {
    let label = point.labels.iter().find(|(axis, _)| axis == name).map(|(_, label)| label.as_str());
    Quantity::parse(label.or_else(|| parameter_at(point, name))?.trim_matches('"'))
}

/// Rounds to 12 significant digits, to remove the floating-point noise of unit conversions.
pub(super) fn round_to_12_digits(number: f64) -> f64 {
    format!("{number:.11e}").parse().unwrap_or(number)
}
