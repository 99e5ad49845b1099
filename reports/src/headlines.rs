//! Which metrics the table of results shows. `summary.csv` has all of them.

use crate::data::Data;
use crate::formula::{Formula, Relation};
use crate::rows::{Column, Role, Run, Value};
use crate::scale::split_unit;

/// The most metrics in the table, apart from [`FAILED`].
const HEADLINES_MAX: usize = 5;
/// A terminal adds other metrics to those that a scenario asks for until it has so many.
const TERMINAL_MIN: usize = 3;
/// The number of failed commands.
const FAILED: &str = "failed";
/// Lists that checks and warnings already put into words.
const LISTS: [&str; 3] = ["no_effect", "not_judged", "also_violated"];

/// The metrics that a reader looks for first: those that the scenario shows or bounds, then others that vary.
pub(crate) struct Headlines<'e> {
    pub(crate) all: Vec<&'e Column>,
    /// How many of the first ones a terminal shows.
    pub(crate) in_terminal: usize,
}

impl<'e> Headlines<'e> {
    pub(crate) fn new(data: &Data<'e>) -> Headlines<'e> {
        let experiment = data.experiment;
        let mut all = Vec::new();
        let charted = experiment.charts.iter().map(|chart| chart.y.as_str());
        let shown: Vec<&str> =
            charted.chain(experiment.tables.iter().map(|table| table.cell.as_str())).collect();
        add(&mut all, shown.iter().filter_map(|text| data.column(split_unit(text).0)));
        let answered = experiment.answers.iter().flat_map(crate::answer::formulas);
        add(&mut all, answered.flat_map(|formula| metrics_in(data, formula.text())));
        let mut in_terminal = if all.is_empty() { HEADLINES_MAX } else { all.len().max(TERMINAL_MIN) };
        // A bound reads `metric < 500`, and is the name of a check or what is said about it.
        let checked = experiment.checks.iter().flat_map(|check| [&check.name, &check.about]);
        let bounds = checked.filter(|text| Relation::split(text).is_some());
        let words = bounds.flat_map(|text| text.split(|it: char| !it.is_alphanumeric() && !"_.".contains(it)));
        add(&mut all, words.filter_map(|word| column_for(data, word)));
        let along = experiment.charts.iter().map(|chart| chart.x.as_str());
        add(&mut all, shown.into_iter().chain(along).flat_map(|text| metrics_in(data, text)));
        add(&mut all, others(data).filter(|column| content(data, column) == Content::Varying));
        // In a single run nothing can vary, and a table without a metric would say nothing.
        if all.is_empty() || experiment.runs.len() == 1 {
            add(&mut all, others(data).filter(|column| content(data, column) == Content::Constant));
        }
        if let Some(failed) = data.metric(FAILED).filter(|column| content(data, column) != Content::Nothing) {
            // It qualifies the other figures, so it stands where even a narrow terminal has room.
            let place = all.iter().position(|column| column.name == FAILED);
            all.retain(|column| column.name != FAILED);
            all.insert(place.unwrap_or(all.len()).min(1), failed);
            in_terminal += usize::from(place.is_none_or(|place| place >= in_terminal));
        }
        Headlines { in_terminal: in_terminal.min(all.len()), all }
    }
}

/// Adds the metrics that are new, while there is room.
fn add<'e>(chosen: &mut Vec<&'e Column>, mut columns: impl Iterator<Item = &'e Column>) {
    // A sampled metric and the mean of its runs would be the same column twice.
    let stem = |column: &'e Column| column.name.strip_suffix(".mean").unwrap_or(&column.name);
    while chosen.len() < HEADLINES_MAX
        && let Some(column) = columns.next()
    {
        let is_new = chosen.iter().all(|known| stem(known) != stem(column));
        if is_new && ![Role::Key, Role::Series].contains(&column.role) {
            chosen.push(column);
        }
    }
}

/// The columns that a formula names.
fn metrics_in<'e>(data: &Data<'e>, text: &str) -> Vec<&'e Column> {
    let Ok(formula) = Formula::parse(split_unit(text).0) else { return Vec::new() };
    formula.names().into_iter().filter_map(|name| column_for(data, name)).collect()
}

/// The column of a name. A sampled metric stands for its figures.
fn column_for<'e>(data: &Data<'e>, name: &str) -> Option<&'e Column> {
    sampled(data, name).or(data.column(name))
}

/// The sampled metric behind a figure such as `latency_ms.p95`.
fn sampled<'e>(data: &Data<'e>, name: &str) -> Option<&'e Column> {
    data.column(name.rsplit_once('.')?.0).filter(|column| column.role == Role::Sample)
}

/// The metrics that may fill the table, in the order of their declaration.
fn others<'e>(data: &Data<'e>) -> impl Iterator<Item = &'e Column> {
    data.experiment.columns_of(&[Role::Metric, Role::Text, Role::Sample]).filter(|column| {
        let mut references = data.experiment.charts.iter().flat_map(|chart| chart.reference.split(';'));
        let is_list = column.role == Role::Text && LISTS.contains(&column.name.as_str());
        !is_list && sampled(data, &column.name).is_none() && !references.any(|it| it.trim() == column.name)
    })
}

/// What a column has, over all runs.
#[derive(PartialEq)]
enum Content {
    /// No value, or only zeros.
    Nothing,
    Constant,
    /// Different values, or censored ones, whose true values are not known.
    Varying,
}

fn content(data: &Data<'_>, column: &Column) -> Content {
    let runs: Vec<&Run> = data.experiment.runs.iter().collect();
    if data.censored(&column.name, &runs).1.is_any() {
        return Content::Varying;
    }
    let mut values: Vec<Value> = match column.role {
        Role::Text => runs.iter().map(|run| data.value(run, &column.name).clone()).collect(),
        _ => data.means(&column.name, &runs).into_iter().map(|(_, mean)| Value::Number(mean)).collect(),
    };
    values.dedup();
    match values[..] {
        [] | [Value::Empty | Value::Number(0.0)] => Content::Nothing,
        [_] => Content::Constant,
        _ => Content::Varying,
    }
}
