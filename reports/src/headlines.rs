//! Which metrics the table of results shows, and in which units. `summary.csv` has all of them.

use seedbed_sort::ordered::OrderedMap;

use crate::charted;
use crate::data::Data;
use crate::formula::{Formula, Relation, Unit};
use crate::main_metrics::main_metrics;
use crate::rows::{Chart, ChartKind, Column, Role, Run, Statistic, Value};
use crate::scale::{Scale, shown_unit, split_unit};
use crate::summary::Summary;

/// The maximum number of metrics in the table, apart from [`FAILED`].
pub(crate) const HEADLINES_MAX: usize = 5;
/// A terminal adds other metrics to those that a scenario asks for until it has this number.
const TERMINAL_MIN: usize = 3;
/// The number of failed commands.
const FAILED: &str = "failed";
/// Lists that checks and warnings already put into words.
const LISTS: [&str; 6] =
    ["no_effect", "not_exercised", "uncounted", "not_judged", "also_violated", crate::unfinished::CAUSE];

/// Where a table of results is shown.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum Medium {
    Terminal,
    /// A page, Markdown or LaTeX.
    Report,
}

/// A metric in the table of results.
pub(crate) struct Headline<'e> {
    pub(crate) column: &'e Column,
    pub(crate) scale: Scale,
    /// Whether a second column has its 95th percentile.
    pub(crate) has_p95: bool,
}

/// The metrics that a reader looks for first: those that the scenario shows or bounds, then others that vary.
pub(crate) fn headlines<'e>(data: &Data<'e>, summary: &[Summary], medium: Medium) -> Vec<Headline<'e>> {
    let headline = |column: &'e Column| {
        // With one value in each of a few runs, it would be little more than the largest of them.
        let is_telling = |row: &Summary| {
            row.samples > row.n || row.quantile_intervals.is_some_and(|[_, p95]| p95.high.is_finite())
        };
        let is_spread = |chart: &Chart| {
            !matches!(chart.kind, ChartKind::Line | ChartKind::Bars) && split_unit(&chart.y).0 == column.name
        };
        let has_p95 = column.role == Role::Sample
            && (!is_only_charted(data, medium) || data.charts.iter().any(is_spread))
            && summary.iter().any(|row| row.metric == column.name && is_telling(row));
        Headline { column, scale: data.scales[column.name.as_str()].clone(), has_p95 }
    };
    chosen(data, medium).into_iter().map(headline).collect()
}

/// The metrics that the results, the charts, the comparisons or the answer of a report rest on.
pub(crate) fn shown_metrics<'e>(data: &Data<'e>) -> Vec<&'e str> {
    let charted = data.charts.iter().chain(&data.first_chart).map(|chart| chart.y.clone());
    let compared = data.compared.iter().map(|metric| metric.name.clone());
    let answered = data.experiment.answers.iter().flat_map(crate::answer::formulas);
    let formulas = charted.chain(compared).chain(answered.map(|formula| formula.text().to_owned()));
    let columns = formulas.flat_map(|formula| metrics_in(data, &formula)).chain(chosen(data, Medium::Report));
    columns.map(|column| column.name.as_str()).collect()
}

/// The scales of all columns, by their names.
pub(crate) fn scales<'e>(data: &Data<'e>, summary: &[Summary]) -> OrderedMap<&'e str, Scale> {
    data.experiment
        .columns
        .iter()
        .map(|column| (column.name.as_str(), scale_of(column, data, summary)))
        .collect()
}

/// The scale of a metric at all points: the one that a chart asks for, or else one that suits its figures.
fn scale_of(column: &Column, data: &Data<'_>, summary: &[Summary]) -> Scale {
    let own = Unit::named(&column.unit);
    let charted = data.charts.iter().map(|chart| split_unit(&chart.y));
    let wanted = charted.filter(|(name, _)| *name == column.name).find_map(|(_, unit)| unit);
    if let Some(to) = wanted.and_then(|wanted| shown_unit(&column.name, &own, Some(&wanted)).ok()) {
        return Scale { from: own, to };
    }
    let rows = summary.iter().filter(|row| row.metric == column.name);
    let mut figures: Vec<f64> = rows.clone().flat_map(|row| [row.mean, row.quantiles[2]]).flatten().collect();
    if rows.into_iter().any(|row| row.censored > 0) {
        let bound = |runs: Vec<&Run>| data.pool(&column.name, &runs).lower_bound(Statistic::P95.share());
        figures.extend(data.points().into_values().filter_map(bound));
    }
    Scale::readable(&own, figures)
}

/// Whether the table has only the figures of the scenario's charts. A document has no room for others.
pub(crate) fn is_only_charted(data: &Data<'_>, medium: Medium) -> bool {
    medium == Medium::Report && data.charts.iter().any(charted::has_figures)
}

fn chosen<'e>(data: &Data<'e>, medium: Medium) -> Vec<&'e Column> {
    let mut all = if is_only_charted(data, medium) { of_charts(data) } else { of_interest(data, medium) };
    if let Some(failed) = data.metric(FAILED).filter(|column| content(data, column) != Content::Nothing) {
        // It qualifies the other figures, so it stands where even a narrow terminal has room.
        let place = all.iter().position(|column| column.name == FAILED);
        all.retain(|column| column.name != FAILED);
        all.insert(place.unwrap_or(all.len()).min(1), failed);
    }
    all
}

/// The metrics along the axes of charts. Formulas and quantiles have columns of their own.
fn of_charts<'e>(data: &Data<'e>) -> Vec<&'e Column> {
    let charts = data.charts.iter().filter(|chart| charted::has_figures(chart));
    let usual = charts.clone().filter(|chart| !charted::needs_own_column(chart, data)).map(|chart| &chart.y);
    let mut all = Vec::new();
    add(
        &mut all,
        usual.chain(charts.map(|chart| &chart.x)).filter_map(|text| data.metric(split_unit(text).0)),
    );
    all
}

fn of_interest<'e>(data: &Data<'e>, medium: Medium) -> Vec<&'e Column> {
    let experiment = data.experiment;
    let mut all = Vec::new();
    let charted = data.charts.iter().map(|chart| chart.y.as_str());
    let shown: Vec<&str> = charted.chain(experiment.tables.iter().map(|table| table.cell.as_str())).collect();
    add(&mut all, shown.iter().filter_map(|text| data.column(split_unit(text).0)));
    add(&mut all, data.compared.iter().flat_map(|metric| metrics_in(data, &metric.name)));
    let answered = experiment.answers.iter().flat_map(crate::answer::formulas);
    add(&mut all, answered.flat_map(|formula| metrics_in(data, formula.text())));
    let in_terminal = if all.is_empty() { HEADLINES_MAX } else { all.len().max(TERMINAL_MIN) };
    // A bound reads `metric < 500`, and is the name of a check or what is said about it.
    let checked = experiment.checks.iter().flat_map(|check| [&check.name, &check.about]);
    let bounds = checked.filter(|text| Relation::split(text).is_some());
    let words = bounds.flat_map(|text| text.split(|it: char| !it.is_alphanumeric() && !"_.".contains(it)));
    add(&mut all, words.filter_map(|word| column_for(data, word)));
    let along = experiment.charts.iter().map(|chart| chart.x.as_str());
    add(&mut all, shown.into_iter().chain(along).flat_map(|text| metrics_in(data, text)));
    match main_metrics(data) {
        Some(main) => fill_with_main(&mut all, &main, data),
        None => fill_with_others(&mut all, data),
    }
    if let Some(first) = data.first_chart.as_ref().and_then(|chart| data.metric(split_unit(&chart.y).0)) {
        let others = std::mem::replace(&mut all, vec![first]);
        add(&mut all, others.into_iter());
    }
    if medium == Medium::Terminal {
        all.truncate(in_terminal);
    }
    all
}

fn fill_with_main<'e>(all: &mut Vec<&'e Column>, main: &[&'e Column], data: &Data<'e>) {
    add(all, main.iter().copied().filter(|column| content(data, column) != Content::Nothing));
    // Zeros say more than a table without a metric.
    if all.is_empty() {
        let runs: Vec<&Run> = data.experiment.runs.iter().collect();
        add(all, main.iter().copied().filter(|column| !data.pool(&column.name, &runs).is_empty()));
    }
}

fn fill_with_others<'e>(all: &mut Vec<&'e Column>, data: &Data<'e>) {
    // If a scenario has no sweep and asks for nothing, a figure that no seed changes may be its very result.
    if all.is_empty() && data.points().len() == 1 {
        add(all, others(data).filter(|column| content(data, column) != Content::Nothing));
    }
    add(all, others(data).filter(|column| content(data, column) == Content::Varying));
    // In a single run nothing can vary, and a table without a metric would say nothing.
    if all.is_empty() || data.experiment.runs.len() == 1 {
        add(all, others(data).filter(|column| content(data, column) == Content::Constant));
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
        // `answered` and `failed` tell the same.
        let is_repeated = is_list || column.name == "commands" && data.metric("answered").is_some();
        !is_repeated
            && sampled(data, &column.name).is_none()
            && !references.any(|it| it.trim() == column.name)
    })
}

/// What a column has: over the points of a sweep, or over the runs of the only point.
#[derive(PartialEq)]
enum Content {
    /// No value, or only zeros.
    Nothing,
    Constant,
    Varying,
}

fn content(data: &Data<'_>, column: &Column) -> Content {
    let runs: Vec<&Run> = data.experiment.runs.iter().collect();
    let censored = |runs: &[&Run]| data.censored(&column.name, runs).1.count;
    let is_exact = censored(&runs) == 0;
    let values = |runs: &[&Run]| {
        let mut values: Vec<Value> = match column.role {
            Role::Text => runs.iter().map(|run| data.value(run, &column.name).clone()).collect(),
            _ => data.means(&column.name, runs).into_iter().map(|(_, mean)| Value::Number(mean)).collect(),
        };
        values.retain(|value| *value != Value::Empty);
        values
    };
    let all = values(&runs);
    if is_exact && all.iter().all(|value| *value == Value::Number(0.0)) {
        return Content::Nothing;
    }
    let points: Vec<_> = data.points().values().map(|runs| (values(runs), censored(runs))).collect();
    let has_equal_points = points.len() > 1 && points.iter().all(|point| *point == points[0]);
    let has_equal_runs = is_exact && all.len() == runs.len() && all.iter().all(|value| *value == all[0]);
    if has_equal_points || has_equal_runs { Content::Constant } else { Content::Varying }
}
