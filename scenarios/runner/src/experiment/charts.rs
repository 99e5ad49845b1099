//! The charts of a scenario, and the formulas of all its parts: what they name must exist, and their units must fit, before
//! anything runs.

use seedbed_contract::settings::{Problem, Spanned};
use seedbed_reports::chart::share_axis;
use seedbed_reports::requests::REQUEST_METRICS;
use seedbed_reports::scale::{shown_unit, split_unit};
use seedbed_reports::{BROKEN, Formula, Quantity, Role, Unit};
use seedbed_sort::ColdSort;

use super::references::Names;
use super::server_figures::output_metrics;
use super::{Experiment, Point};
use crate::scenario::{AnswerSpec, AxisEnd, ChartSpec, Kind, ReferenceSpec, Statistic, Threshold};

/// The charts of what was measured: a sweep of several protocols may have been narrowed to one.
pub(crate) fn drawn(experiment: &Experiment) -> impl Iterator<Item = &ChartSpec> {
    let is_whole = move |spec: &&ChartSpec| {
        let values = spec.reference.0.iter().flat_map(|it| it.value.iter().chain(it.points.values()));
        let is_over_metric = |x: &&Spanned<String>| {
            matches!(spec.kind, Kind::Line | Kind::Scatter)
                && !spec.is_over_time()
                && !experiment.axes.contains(x)
        };
        let x = spec.x.iter().filter(is_over_metric);
        spec.y.0.iter().chain(x).chain(values).all(|text| is_there(experiment, text))
    };
    experiment.scenario().chart.iter().filter(is_whole)
}

/// Whether a chart shows this series over time.
pub(crate) fn is_over_time(experiment: &Experiment, series: &str) -> bool {
    let mut charts = experiment.scenario().chart.iter().map(ChartSpec::chart);
    charts.any(|chart| chart.x == "t_s" && split_unit(&chart.y).0 == series)
}

/// Whether the runs have a metric, or all that a formula names.
pub(crate) fn is_there(experiment: &Experiment, text: &str) -> bool {
    let (text, _) = split_unit(text);
    let is_known = |name: &&str| {
        let is_axis = experiment.axes.iter().any(|axis| axis == name);
        is_axis
            || *name == BROKEN
            || is_measured(experiment, name)
            || parameter(&experiment.points, name).is_some()
    };
    let is_name = !text.contains(|letter: char| letter.is_whitespace() || "+*/^(".contains(letter));
    is_name && is_measured(experiment, text)
        || Formula::parse(text).is_ok_and(|it| it.names().iter().all(is_known))
}

/// The value of a parameter at one point.
pub(crate) fn parameter_at<'a>(point: &'a Point, name: &str) -> Option<&'a str> {
    let mut pairs = point.ready.parameters().lines().filter_map(|line| line.split_once(" = "));
    pairs.find(|(key, _)| *key == name).map(|(_, value)| value)
}

/// The value of a parameter at each point that has it, each once.
fn parameter(points: &[Point], name: &str) -> Option<Vec<String>> {
    let mut values: Vec<String> =
        points.iter().filter_map(|point| parameter_at(point, name)).map(str::to_owned).collect();
    values.cold_sort();
    values.dedup();
    (!values.is_empty()).then_some(values)
}

const NUMBER_NAME_MAX: usize = 60;

impl Names<'_> {
    pub(crate) fn chart(&mut self, chart: &ChartSpec) {
        let is_over_time = chart.is_over_time();
        let along = chart.x.as_ref().filter(|_| chart.kind != Kind::Timeline && !is_over_time);
        let along = along.and_then(|x| self.along(chart, x));
        chart.group.iter().chain(&chart.panels).for_each(|axis| self.axis(axis));
        let unit = match chart.y.0.as_slice() {
            [y] if is_over_time => self.shown(y, Self::series_unit),
            metrics => self.common_unit(metrics),
        };
        // Successes and failures over time are counts of one run.
        if let Some(y) =
            chart.y.0.first().filter(|y| {
                is_over_time && self.has_requests() && ["answered", "failed"].contains(&y.as_str())
            })
            && chart.statistic != Statistic::Mean
        {
            let problem = Problem::new(
                y.span,
                format!("`{}` over time is a rate in one run, and has no `statistic`", y.value),
            );
            self.problems.push(problem.help("remove that key"));
        }
        for reference in &chart.reference.0 {
            self.reference(chart, reference, along.as_ref(), unit.as_ref());
        }
        self.ranges(chart, along, unit);
        for (axis, label) in &chart.only {
            self.label(axis, label);
            if axis.contains(['=', ';']) || label.contains(';') {
                let message = "a chart cannot select by a label with `;` or `=`";
                self.problems
                    .push(Problem::new(label.span, message).expected("a label without these characters"));
            }
        }
    }

    /// Checks the metrics of a chart, and gives the unit of the first one.
    fn common_unit(&mut self, metrics: &[Spanned<String>]) -> Option<Unit> {
        let mut first: Option<Unit> = None;
        for metric in metrics {
            let own = self.shown(metric, Self::formula)?;
            if let Err(problem) = share_axis(first.get_or_insert_with(|| own.clone()), &own) {
                let problem =
                    Problem::new(metric.span, format!("`{}` does not fit: {problem}", metric.value));
                self.problems.push(problem.help("give it a chart of its own"));
            }
        }
        first
    }

    /// Checks a text that may end with `in UNIT`, and gives the unit in which it is shown. `check` takes the rest.
    pub(super) fn shown(
        &mut self,
        text: &Spanned<String>,
        check: fn(&mut Self, &Spanned<String>) -> Option<Unit>,
    ) -> Option<Unit> {
        let (formula, wanted) = split_unit(text);
        let own = check(self, &Spanned { span: text.span, value: formula.to_owned() })?;
        let unit = shown_unit(formula, &own, wanted.as_ref());
        unit.map_err(|problem| self.problems.push(Problem::new(text.span, problem))).ok()
    }

    fn has_requests(&self) -> bool {
        REQUEST_METRICS.iter().all(|name| self.numbers.contains(name))
    }

    /// The unit of a metric over time.
    fn series_unit(&mut self, y: &Spanned<String>) -> Option<Unit> {
        let of_clients = REQUEST_METRICS.into_iter().filter(|_| self.has_requests());
        let from_output = output_metrics(self.points).into_iter().map(|metric| metric.name);
        let series: Vec<&str> = self.series.iter().copied().chain(of_clients).chain(from_output).collect();
        self.known(y, "metric", &series);
        let column = self.columns.iter().find(|column| column.metric().name == y.as_str());
        column.map(|column| Unit::named(column.metric().unit))
    }

    /// Checks what stands along x, and gives its unit if it has numbers.
    fn along(&mut self, chart: &ChartSpec, x: &Spanned<String>) -> Option<Unit> {
        if self.labels.contains_key(x.as_str()) {
            self.axis(x);
            return self.unit(x);
        }
        let is_name = |formula: Formula| formula.only_name() == Some(x) && self.unit(x).is_none();
        let is_unknown = Formula::parse(split_unit(x).0).map_or(chart.kind != Kind::Scatter, is_name);
        match (chart.kind, is_unknown) {
            (Kind::Line | Kind::Scatter, false) => return self.shown(x, Self::formula),
            (Kind::Line | Kind::Scatter, true) => {
                let all: Vec<&str> =
                    self.labels.keys().map(String::as_str).chain(self.numbers.clone()).collect();
                self.known(x, "axis of the sweep or metric", &all);
            }
            (_, false) if self.numbers.contains(&x.as_str()) => {
                let problem =
                    Problem::new(x.span, format!("`{}` is a metric, not an axis of the sweep", x.value));
                self.problems
                    .push(problem.help("a chart of the kind `line` or `scatter` can have a metric along x"));
            }
            _ => self.axis(x),
        }
        None
    }

    /// Checks the ends of both axes. `along` is the unit of `x`, and `unit` that of `y`.
    fn ranges(&mut self, chart: &ChartSpec, along: Option<Unit>, unit: Option<Unit>) {
        let (x, y) = match chart.kind {
            Kind::Cdf => (unit, Some(Unit::default())),
            Kind::Histogram => (unit, Some(Unit::named("%"))),
            _ => (along, unit),
        };
        let has_words = x.is_none() && chart.x.as_ref().is_some_and(|x| self.labels.contains_key(x.as_str()));
        if let Some(end) = chart.x_min.iter().chain(&chart.x_max).next().filter(|_| has_words) {
            let problem =
                Problem::new(end.span, "x has no range, because its values are not numbers of one kind");
            self.problems.push(problem.help("select runs with `only`"));
        }
        self.range([&chart.x_min, &chart.x_max], chart.log_x, x);
        self.range([&chart.y_min, &chart.y_max], chart.log_y, y);
    }

    fn range(&mut self, ends: [&Option<Spanned<AxisEnd>>; 2], is_log: bool, unit: Option<Unit>) {
        let Some(unit) = unit else { return };
        let mut least = f64::NEG_INFINITY;
        for end in ends.into_iter().flatten() {
            match unit.limit(&end.value.0, is_log) {
                Ok(value) if value > least => least = value,
                Ok(_) => self.problems.push(Problem::new(end.span, "an axis must end above its beginning")),
                Err(problem) => self.problems.push(Problem::new(end.span, problem)),
            }
        }
    }

    /// Checks the figures of a part of the answer.
    pub(crate) fn answer(&mut self, part: &Spanned<AnswerSpec>) {
        let checked = part.answer().check(&mut |formula| {
            let text = Spanned { span: part.span, value: formula.text().to_owned() };
            if !formula.only_name().is_some_and(|name| self.words.contains(&name)) {
                return self.formula(&text);
            }
            self.places(formula, &text);
            None
        });
        if let Err(problem) = checked {
            self.problems.push(Problem::new(part.span, problem));
        }
    }

    /// Checks an entry of `[numbers]`. Its name becomes a part of a file's name, unchanged.
    pub(crate) fn number(&mut self, name: &str, figure: &Spanned<String>) {
        let is_word = |word: &str| {
            !word.is_empty() && word.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
        };
        if name.len() > NUMBER_NAME_MAX || !name.split('-').all(is_word) {
            let expected =
                format!("up to {NUMBER_NAME_MAX} letters, digits and `_`, with single `-` between them");
            self.problems
                .push(Problem::new(figure.span, format!("`{name}` cannot name a number")).expected(expected));
        } else if figure.contains(['{', '}']) {
            self.problems.push(Problem::new(figure.span, "a number is one figure, without braces"));
        } else {
            self.answer(&Spanned {
                span: figure.span,
                value: AnswerSpec::plain(format!("{{{}}}", figure.value)),
            });
        }
    }

    /// Checks both sides of a bound that has formulas.
    pub(crate) fn bound(&mut self, bound: &Spanned<Threshold>) {
        let mut unit = |side: &String| {
            let is_own_verdict = |name: &&str| *name == BROKEN && !self.numbers.contains(name);
            if Formula::parse(side).is_ok_and(|formula| formula.names().iter().any(is_own_verdict)) {
                self.problems.push(Problem::new(
                    bound.span,
                    format!("a check cannot use `{BROKEN}`, which checks decide"),
                ));
            }
            self.formula(&Spanned { span: bound.span, value: side.clone() })
        };
        let (left, right) = (unit(&bound.metric), bound.formula.as_ref().and_then(unit));
        // In a formula, 40 % is 0.4. Next to a bare number, a reader would take it for 40.
        let is_percent = |unit: &Unit| unit.name() == "%";
        let has_percent = Formula::parse(&bound.metric).is_ok_and(|formula| {
            formula.names().iter().any(|name| self.unit(name).as_ref().is_some_and(is_percent))
        });
        let is_bare = match &bound.formula {
            None => left.as_ref().is_some_and(|unit| !is_percent(unit)),
            Some(side) => Formula::parse(side).is_ok_and(|it| !it.has_percentage() && it.names().is_empty()),
        };
        if has_percent && is_bare {
            let problem = Problem::new(bound.span, "the bound of a formula with percentages needs a unit");
            self.problems.push(problem.help("write it as in `10 %`"));
        }
        if let Some((left, right)) = left.zip(right).filter(|(left, right)| !left.is_like(right)) {
            let problem =
                Problem::new(bound.span, format!("{} and {} cannot be compared", left.kind(), right.kind()));
            self.problems.push(problem.help("give each number its unit, as in `2 * 150 ms`"));
        }
    }

    fn reference(
        &mut self,
        chart: &ChartSpec,
        reference: &ReferenceSpec,
        along: Option<&Unit>,
        unit: Option<&Unit>,
    ) {
        let values: Vec<&Spanned<String>> = reference.value.iter().chain(reference.points.values()).collect();
        if let Some(first) = values.first().filter(|_| chart.is_over_time()) {
            let problem = Problem::new(first.span, "a chart over time cannot have a reference");
            return self.problems.push(problem.expected("no `reference` with `x = \"t_s\"`"));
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
            self.place(chart, &Spanned { span: value.span, value: x.clone() }, along, unit);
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
    fn place(&mut self, chart: &ChartSpec, x: &Spanned<String>, along: Option<&Unit>, unit: Option<&Unit>) {
        let quantity = Quantity::parse(x).map(|quantity| Unit::of(&quantity));
        let is_over_metric = chart.x.as_ref().is_some_and(|x| !self.labels.contains_key(x.as_str()));
        if chart.kind == Kind::Cdf || is_over_metric {
            let unit = if chart.kind == Kind::Cdf { unit } else { along };
            if let Some(unit) = unit.filter(|unit| !quantity.is_some_and(|own| own.is_like(unit))) {
                let message = format!("`{}` is not a position along x, which shows {}", x.value, unit.kind());
                self.problems.push(Problem::new(x.span, message));
            }
            return;
        }
        let Some(axis) = &chart.x else { return };
        let along = along.filter(|_| matches!(chart.kind, Kind::Line | Kind::Scatter));
        if !along.is_some_and(|along| quantity.is_some_and(|own| own.is_like(along))) {
            self.label(axis, x);
        }
    }

    /// The unit of a metric, or of a formula over metrics, axes and parameters.
    pub(crate) fn formula(&mut self, text: &Spanned<String>) -> Option<Unit> {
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
        self.places(&formula, text);
        if !is_known {
            return None;
        }
        let unit = formula.unit(&|name| self.unit(name));
        let wrong =
            |problem| Problem::new(text.span, format!("the formula `{}` is wrong: {problem}", text.value));
        unit.map_err(|problem| self.problems.push(wrong(problem))).ok()
    }

    fn places(&mut self, formula: &Formula, text: &Spanned<String>) {
        for place in formula.places() {
            self.label(&place.key, &Spanned { span: text.span, value: place.value.clone() });
        }
    }

    /// Says why a name is not a number in a formula.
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
        let Some(values) = parameter(self.points, name) else { return (name == BROKEN).then(Unit::default) };
        match values.as_slice() {
            [only] => Quantity::parse(only.trim_matches('"')).map(|quantity| Unit::of(&quantity)),
            _ => None,
        }
    }
}

/// Whether any run measures this metric, or what it is a figure of: a sweep of several protocols may have
/// been narrowed to one.
pub(crate) fn is_measured(experiment: &Experiment, name: &str) -> bool {
    let metric = name.split_once('.').map_or(name, |(metric, _)| metric);
    experiment.columns.iter().any(|column| column.metric().name == metric)
}
