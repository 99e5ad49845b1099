//! What charts, tables and checks name must exist: found out before anything runs, not when the report is
//! drawn.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::settings::{Problem, Problems, Spanned};
use seedbed_reports::{BROKEN, Formula};

use super::Point;
use crate::format::Axis;
use crate::plan::metrics::Column;
use crate::plan::prepare::figures;
use crate::registry::Registry;
use crate::scenario::{Check, Scenario, TableSpec, Unchecked};

/// The axes of a sweep, each with the labels that can be named.
pub(super) type Labels = OrderedMap<String, Vec<String>>;

/// The columns that every `runs.csv` has.
pub(super) const RESERVED: [&str; 5] = ["point", "seed", "digest", "verdict", "violated"];

/// Everything that can be referred to.
pub(crate) struct Names<'a> {
    /// In the order of the sweep, as reports show them.
    axes: Vec<&'a str>,
    pub(crate) labels: &'a Labels,
    pub(crate) points: &'a [Point],
    pub(crate) columns: &'a [Column],
    /// Metrics with numbers.
    pub(crate) numbers: Vec<&'a str>,
    /// Metrics with words.
    pub(crate) words: Vec<&'a str>,
    /// Metrics that change over time.
    pub(crate) series: Vec<&'a str>,
    pub(crate) problems: Problems,
}

/// Checks the names of axes, and everything that refers to axes, their labels, metrics and protocols.
pub(crate) fn check(
    scenario: &Scenario,
    unchecked: &[Unchecked],
    axes: &[Axis],
    labels: &Labels,
    points: &[Point],
    columns: &[Column],
    registry: &Registry,
) -> Result<(), Problems> {
    let figures = figures(columns);
    let names = |wanted: fn(&Column) -> bool| -> Vec<&'static str> {
        columns.iter().filter(|column| wanted(column)).map(|column| column.metric().name).collect()
    };
    let mut numbers = names(|column| matches!(column, Column::Number(_) | Column::Samples(_)));
    numbers.extend(figures.iter().map(String::as_str).filter(|figure| figure.contains('.')));
    let mut names = Names {
        axes: axes.iter().map(Axis::name).collect(),
        labels,
        points,
        columns,
        numbers,
        words: names(|column| matches!(column, Column::Word(_))),
        series: names(|column| matches!(column, Column::Series(_))),
        problems: Problems::default(),
    };
    for axis in axes {
        let is_taken = |name: &str| RESERVED.contains(&name) || names.numbers.contains(&name);
        let others = names.words.iter().chain(&names.series);
        if is_taken(axis.name()) || others.into_iter().any(|name| *name == axis.name()) {
            let message = format!("`{}` is already a column of the results", axis.name());
            let span = axis.name.as_ref().map_or(axis.span(), |name| name.span);
            let problem = Problem::new(span, message).expected("another name for the axis");
            names.problems.push(problem.help("add `name = \"...\"` to this [[sweep]]"));
        }
    }
    names.different(scenario.fault.iter().filter_map(|fault| fault.name.as_ref()), "faults");
    names.different(scenario.chart.iter().map(|chart| &chart.name), "charts");
    names.different(scenario.table.iter().map(|table| &table.name), "tables");
    scenario.answer.0.iter().for_each(|part| names.answer(part));
    scenario.numbers.iter().for_each(|(name, figure)| names.number(name, figure));
    scenario.chart.iter().for_each(|chart| names.chart(chart));
    scenario.table.iter().for_each(|table| names.table(table));
    names.comparisons(&scenario.comparison);
    scenario.check.iter().for_each(|check| names.check(check, registry));
    let protocols: Vec<&str> = registry.names().collect();
    for unchecked in unchecked {
        unchecked.protocol.iter().for_each(|name| names.known(name, "protocol", &protocols));
        unchecked.only.iter().for_each(|(axis, label)| names.label(axis, label));
    }
    // A sweep can set other checks.
    let mut known = scenario.check.clone();
    for check in points.iter().flat_map(|point| &point.scenario.check) {
        if check.metric.as_ref().is_some_and(|bound| bound.has_formula()) && !known.contains(check) {
            known.push(check.clone());
            names.check(check, registry);
        }
    }
    if names.problems.is_empty() { Ok(()) } else { Err(names.problems) }
}

impl Names<'_> {
    pub(crate) fn known(&mut self, name: &Spanned<String>, what: &str, all: &[&str]) {
        if !all.contains(&name.as_str()) {
            let problem = Problem::unknown(name.span, what, name, all.iter().copied());
            self.problems.push(match all {
                [] => problem.expected(format!("none: there is no {what}")),
                _ => problem,
            });
        }
    }

    pub(crate) fn axis(&mut self, name: &Spanned<String>) {
        let axes = self.axes.clone();
        self.known(name, "axis of the sweep", &axes);
    }

    /// A value of an axis, by its label.
    pub(crate) fn label(&mut self, axis: &str, label: &Spanned<String>) {
        match self.labels.get(axis) {
            None => self.axis(&Spanned { span: label.span, value: axis.to_owned() }),
            Some(labels) => {
                let all: Vec<&str> = labels.iter().map(String::as_str).collect();
                self.known(label, &format!("value of `{axis}`"), &all);
            }
        }
    }

    pub(super) fn different<'a>(&mut self, all: impl Iterator<Item = &'a Spanned<String>>, what: &str) {
        let mut seen: Vec<&str> = Vec::new();
        for name in all {
            if seen.contains(&name.as_str()) {
                let message = format!("two {what} are called `{}`", name.value);
                self.problems.push(Problem::new(name.span, message).expected("a name of its own"));
            }
            seen.push(name);
        }
    }

    fn table(&mut self, table: &TableSpec) {
        self.axis(&table.rows);
        table.columns.iter().for_each(|name| self.axis(name));
        let is_name =
            |formula: Formula| formula.only_name() == Some(&table.cell) && table.cell.as_str() != BROKEN;
        if Formula::parse(&table.cell).is_ok_and(is_name) || self.words.contains(&table.cell.as_str()) {
            let metrics = [self.numbers.as_slice(), self.words.as_slice()].concat();
            self.known(&table.cell, "metric", &metrics);
        } else {
            self.shown(&table.cell, Self::formula);
        }
        if let Some(baseline) = &table.baseline {
            self.label(table.columns.as_ref().unwrap_or(&table.rows), baseline);
        }
        for (row, cells) in &table.expected {
            for (column, expected) in cells {
                let place = |label: &String| Spanned { span: expected.span, value: label.clone() };
                self.label(&table.rows, &place(row));
                if let Some(columns) = &table.columns {
                    self.label(columns, &place(column));
                }
            }
        }
    }

    fn check(&mut self, check: &Check, registry: &Registry) {
        let protocols: Vec<&str> = registry.names().collect();
        check.protocol.iter().for_each(|name| self.known(name, "protocol", &protocols));
        check.only.iter().for_each(|(axis, label)| self.label(axis, label));
        // With `--set`, the protocol that a check is for may not run, and then its names are not known.
        let is_used = self.points.iter().any(|point| check.is_for(&point.scenario.protocol));
        check
            .metric
            .iter()
            .filter(|bound| is_used && bound.has_formula())
            .for_each(|bound| self.bound(bound));
    }
}
