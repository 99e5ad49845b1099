//! What a report opens with: its question, its answer and its main chart.
//!
//! A scenario need not have any of them. Its first chart then gives the question and the answer, and without a chart its
//! first metric does.

use crate::broken::{self, CheckResult};
use crate::chart::{Figure, Finding, finding, grouped, spoken};
use crate::data::Data;
use crate::rows::{About, Chart, ChartKind, Column, Run, Section, Verdict};
use crate::scale::split_unit;
use crate::{Experiment, Quantity, Relation, Result, Verdicts, answer};
use seedbed_sort::ColdSort;

/// The name of the chart of a scenario that has none.
pub(crate) const OVERVIEW: &str = "overview";
/// Fewer numbers than this along an axis are bars, and not a line.
const LINE_LEVELS_MIN: usize = 3;
/// Fewer values than this make no distribution.
const DISTRIBUTION_VALUES_MIN: usize = 5;

/// The first lines of a report.
pub(crate) struct Opening {
    pub(crate) title: String,
    pub(crate) question: String,
    /// The answer, in paragraphs.
    pub(crate) answer: Vec<String>,
    /// What qualifies the answer.
    pub(crate) caveats: Vec<String>,
    /// How many runs there were, and what the checks found.
    pub(crate) verdict: String,
    /// The place of the main chart among all charts: the first one that shows something.
    pub(crate) main: Option<usize>,
}

impl Opening {
    /// `winners` says how each comparison has come out.
    pub(crate) fn new(
        data: &Data<'_>,
        verdicts: &Verdicts,
        figures: &[Figure],
        winners: Vec<String>,
    ) -> Result<Opening> {
        let experiment = data.experiment;
        let head = |key: &str| {
            let is_it =
                |row: &&About| row.section == Section::Head && row.key == key && !row.value.is_empty();
            experiment.about.iter().find(is_it).map(|row| row.value.clone())
        };
        let answer::Said { parts: mut answer, notes: mut caveats } = answer::say(data)?;
        let mut question = head("question");
        if answer.is_empty() || question.is_none() {
            let found = experiment.charts.iter().find_map(|chart| finding(chart, data));
            let found = found.or_else(|| finding(&overview(data)?, data));
            if let Some(Finding { question: asked, sentences, notes }) = found {
                question.get_or_insert(asked);
                if answer.is_empty() {
                    answer = sentences;
                    caveats.splice(..0, notes);
                }
            }
        }
        if !winners.is_empty() {
            caveats.push(
                "Comparisons pair the runs by seed, so they can show a difference where intervals overlap."
                    .into(),
            );
            answer.splice(..0, winners);
        }
        if !answer.iter().any(|part| part.contains(['±', '['])) {
            caveats.retain(|caveat| caveat != crate::figures::ESTIMATES);
        }
        answer.extend(crate::failures::sentence(data));
        caveats.extend(experiment.about.iter().filter(|row| row.is_caveat()).map(|row| row.value.clone()));
        Ok(Opening {
            title: head("title").unwrap_or_else(|| "Experiment".into()),
            question: question.unwrap_or_else(|| "Do the checks hold?".into()),
            answer,
            caveats,
            verdict: verdict(experiment, verdicts, data.points().len()),
            main: figures.iter().position(|figure| !figure.is_empty),
        })
    }
}

/// A chart of the first metric that varies, over the first three axes of the sweep. Those that the scenario names come first.
pub(crate) fn overview(data: &Data<'_>) -> Option<Chart> {
    let all: Vec<&Run> = data.experiment.runs.iter().collect();
    let experiment = data.experiment;
    let charted = experiment.charts.iter().map(|chart| split_unit(&chart.y).0);
    let compared = data.compared.iter().map(|metric| metric.name.as_str());
    let tabled = experiment.tables.iter().map(|table| split_unit(&table.cell).0);
    let bounded = experiment.checks.iter().filter_map(|check| Some(Relation::split(&check.name)?.left));
    let declared = experiment.columns.iter().map(|column| column.name.as_str());
    let mut metrics: Vec<&Column> = charted
        .chain(compared)
        .chain(tabled)
        .chain(bounded)
        .chain(declared)
        .filter_map(|name| data.metric(name))
        .collect();
    metrics.retain(|column| data.pool(&column.name, &all).mean().is_some());
    let varies = |name: &str| {
        let pool = data.pool(name, &all);
        pool.ascending().first() != pool.ascending().last()
    };
    let metric = metrics.iter().find(|column| varies(&column.name)).or(metrics.first())?;
    let is_line = |key: &&str| {
        let levels = data.by_key(key, &all);
        levels.len() >= LINE_LEVELS_MIN
            && Quantity::parse_all(levels.iter().map(|(level, _)| *level)).is_some()
    };
    let mut keys = data.varying(&all);
    keys.cold_sort_by_key(|key| !is_line(key));
    let kind = match keys.first() {
        Some(key) if is_line(key) => ChartKind::Line,
        None if data.pool(&metric.name, &all).len() >= DISTRIBUTION_VALUES_MIN => ChartKind::Cdf,
        _ => ChartKind::Bars,
    };
    let key = |at: usize| keys.get(at).map_or_else(String::new, |key| (*key).to_owned());
    Some(Chart {
        name: OVERVIEW.into(),
        kind,
        title: spoken(&metric.name, &metric.unit),
        x: key(0),
        y: metric.name.clone(),
        group: key(1),
        panels: key(2),
        caption: if metric.about.is_empty() {
            String::new()
        } else {
            format!("`{}`: {}.", metric.name, metric.about)
        },
        ..Chart::default()
    })
}

fn verdict(experiment: &Experiment, verdicts: &Verdicts, points: usize) -> String {
    let count = |number: usize, what: &str| {
        format!("{} {what}{}", grouped(&number.to_string()), if number == 1 { "" } else { "s" })
    };
    let size = format!("{} at {}", count(experiment.runs.len(), "run"), count(points, "point"));
    let results = broken::results(&experiment.checks, verdicts);
    let named = experiment.checks.iter().map(|check| verdicts.of(check));
    let checks: Vec<_> = named.chain(verdicts.others().cloned()).collect();
    let has_all_held = checks.iter().all(|check| check.result() == CheckResult::Held);
    let violated = experiment.runs.iter().filter(|run| run.verdict == Verdict::Violated).count();
    match (checks.len(), violated) {
        (0, 0) => format!("{size}; the scenario has no checks."),
        // Results before version 4 do not tell whether a check was judged.
        (_, 0) if has_all_held && verdicts.checks.is_empty() => format!("{size}; no check was violated."),
        (_, 0) if has_all_held => format!("{size}; every check held."),
        (_, 0) => format!("{size}; checks: {results}."),
        (_, runs) => {
            format!("{size}; checks: {results}. {} violated a check that must hold.", count(runs, "run"))
        }
    }
}
