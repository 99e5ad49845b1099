//! The charts of a scenario: what they name must exist, and their formulas must fit, before anything runs.

use seedbed_contract::settings::{Problem, Spanned};
use seedbed_reports::{Formula, Quantity, Role, Unit};

use super::plan::{Experiment, Point};
use super::references::Names;
use super::tables::is_measured;
use crate::scenario::{ChartSpec, Kind, ReferenceSpec};

/// The charts of what was measured: a sweep of several protocols may have been narrowed to one.
pub(super) fn drawn(experiment: &Experiment) -> impl Iterator<Item = &ChartSpec> {
    let is_known = |name: &&str| {
        let is_axis = experiment.axes.iter().any(|axis| axis == name);
        is_axis || is_measured(experiment, name) || parameter(&experiment.points, name).is_some()
    };
    let is_there = move |text: &str| {
        let names = |formula: Formula| formula.names().iter().all(is_known);
        is_measured(experiment, text) || Formula::parse(text).is_ok_and(names)
    };
    let is_whole = move |spec: &&ChartSpec| {
        let values = spec.reference.0.iter().flat_map(|it| it.value.iter().chain(it.points.values()));
        spec.y.iter().all(|y| is_there(y)) && values.map(|value| &value.value).all(|text| is_there(text))
    };
    experiment.scenario().chart.iter().filter(is_whole)
}

/// The value of a parameter at each point that has it, each once.
fn parameter(points: &[Point], name: &str) -> Option<Vec<String>> {
    let value = |point: &Point| {
        let mut pairs = point.ready.parameters().lines().filter_map(|line| line.split_once(" = "));
        pairs.find(|(key, _)| *key == name).map(|(_, value)| value.to_owned())
    };
    let mut values: Vec<String> = points.iter().filter_map(value).collect();
    values.sort();
    values.dedup();
    (!values.is_empty()).then_some(values)
}

impl Names<'_> {
    pub(super) fn chart(&mut self, chart: &ChartSpec) {
        let is_over_time = chart.is_over_time();
        if chart.kind != Kind::Timeline
            && !is_over_time
            && let Some(x) = &chart.x
        {
            self.axis(x);
        }
        if let Some(group) = &chart.group {
            self.axis(group);
        }
        let unit = match &chart.y {
            Some(y) if is_over_time => {
                let series = self.series.clone();
                self.known(y, "metric", &series);
                None
            }
            Some(y) => self.formula(y),
            None => None,
        };
        for reference in &chart.reference.0 {
            self.reference(chart, reference, unit.as_ref());
        }
        for (axis, label) in &chart.only {
            self.label(axis, label);
            if axis.contains(['=', ';']) || label.contains(';') {
                let message = "a chart cannot select by a label with `;` or `=`";
                self.problems
                    .push(Problem::new(label.span, message).expected("a label without these characters"));
            }
        }
    }

    fn reference(&mut self, chart: &ChartSpec, reference: &ReferenceSpec, unit: Option<&Unit>) {
        let values: Vec<&Spanned<String>> = reference.value.iter().chain(reference.points.values()).collect();
        if let Some(first) = values.first().filter(|_| chart.is_over_time()) {
            let problem = Problem::new(first.span, "a chart over time cannot have a reference");
            return self.problems.push(problem.expected("no `reference` beside `x = \"t_s\"`"));
        }
        match (&reference.group, &chart.group) {
            (None, _) => {}
            (Some(group), Some(axis)) => self.label(axis, group),
            (Some(group), None) => {
                let problem = Problem::new(group.span, "this chart has no series");
                self.problems.push(problem.expected("a `group` in [[chart]], whose values become series"));
            }
        }
        for (x, value) in &reference.points {
            self.place(chart, &Spanned { span: value.span, value: x.clone() }, unit);
        }
        let share = Unit::default();
        let is_distribution = chart.kind == Kind::Cdf && !reference.points.is_empty();
        let wanted = if is_distribution { Some(&share) } else { unit };
        for value in values.iter().copied() {
            let own = self.formula(value);
            // A metric alone is drawn by its number, whatever it counts.
            let is_metric = self.numbers.contains(&value.as_str());
            if let (Some(own), Some(wanted), false) = (own, wanted, is_metric)
                && let Err(problem) = wanted.accepts(&own)
            {
                self.problems
                    .push(Problem::new(value.span, format!("`{}` does not fit: {problem}", value.value)));
            }
        }
        if let Some(value) = values.iter().find(|value| value.contains(';')) {
            self.problems.push(Problem::new(value.span, "a formula cannot have a `;`"));
        }
    }

    /// Where a point stands along x: at a value of the axis, or between two numbers of it.
    fn place(&mut self, chart: &ChartSpec, x: &Spanned<String>, unit: Option<&Unit>) {
        let quantity = Quantity::parse(x).map(|quantity| Unit::of(&quantity));
        if chart.kind == Kind::Cdf {
            if let Some(unit) = unit.filter(|unit| !quantity.is_some_and(|own| own.is_like(unit))) {
                let message = format!("`{}` is no place along x, which shows {}", x.value, unit.kind());
                self.problems.push(Problem::new(x.span, message));
            }
            return;
        }
        let Some(axis) = &chart.x else { return };
        let along = self.unit(axis).filter(|_| chart.kind == Kind::Line);
        if !along.is_some_and(|along| quantity.is_some_and(|own| own.is_like(&along))) {
            self.label(axis, x);
        }
    }

    /// The unit of a metric, or of a formula over metrics, axes and parameters.
    fn formula(&mut self, text: &Spanned<String>) -> Option<Unit> {
        if self.numbers.contains(&text.as_str()) {
            return self.unit(text);
        }
        let formula = match Formula::parse(text) {
            Ok(formula) => formula,
            Err(problem) => {
                let message = format!("cannot read the formula `{}`: {problem}", text.value);
                self.problems.push(Problem::new(text.span, message));
                return None;
            }
        };
        let mut is_known = true;
        for name in formula.names() {
            if self.unit(name).is_none() {
                is_known = false;
                self.unknown(name, text, formula.text() == name);
            }
        }
        for place in formula.places() {
            self.label(&place.key, &Spanned { span: text.span, value: place.value.clone() });
        }
        if !is_known {
            return None;
        }
        let unit = formula.unit(&|name| self.unit(name));
        let wrong =
            |problem| Problem::new(text.span, format!("the formula `{}` is wrong: {problem}", text.value));
        unit.map_err(|problem| self.problems.push(wrong(problem))).ok()
    }

    /// Says why a name is no number in a formula.
    fn unknown(&mut self, name: &str, text: &Spanned<String>, is_alone: bool) {
        let values = parameter(self.points, name);
        let message = match (self.labels.contains_key(name), values) {
            (true, _) => format!("`{name}` has values that are not numbers of one kind"),
            (_, Some(values)) if values.len() > 1 => {
                format!("the parameter `{name}` has several values: {}", values.join(", "))
            }
            (_, Some(_)) => format!("the parameter `{name}` is not a number"),
            (_, None) => {
                let numbers = self.numbers.clone();
                let axes = self.labels.keys().map(String::as_str).filter(|_| !is_alone);
                let all: Vec<&str> = numbers.into_iter().chain(axes).collect();
                let name = Spanned { span: text.span, value: name.to_owned() };
                return self.known(
                    &name,
                    if is_alone { "metric" } else { "metric, axis or parameter" },
                    &all,
                );
            }
        };
        let problem = Problem::new(text.span, message);
        self.problems
            .push(problem.expected("a metric, an axis with numbers, or a parameter with one number"));
    }

    /// The unit of a name, if it is a number in every run.
    fn unit(&self, name: &str) -> Option<Unit> {
        let metric = self.columns.iter().flat_map(|column| column.rows()).find(|row| row.name == name);
        if let Some(metric) = metric {
            return [Role::Metric, Role::Sample].contains(&metric.role).then(|| Unit::named(&metric.unit));
        }
        if let Some(labels) = self.labels.get(name) {
            Quantity::parse_all(labels.iter().map(String::as_str))?;
            return labels.first().and_then(|label| Quantity::parse(label)).map(|first| Unit::of(&first));
        }
        match parameter(self.points, name)?.as_slice() {
            [only] => Quantity::parse(only.trim_matches('"')).map(|quantity| Unit::of(&quantity)),
            _ => None,
        }
    }
}
