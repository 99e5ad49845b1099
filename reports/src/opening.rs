//! What a report opens with: its question, what went wrong, its answer and its main chart.
//!
//! A scenario need not have any of them. Its first chart then gives the question and the answer, and without a chart its
//! first metric does.

use crate::alerts::Alerts;
use crate::answer::AnswerText;
use crate::broken::{self, CheckResult};
use crate::chart::{Figure, Finding, finding, grouped};
use crate::data::Data;
use crate::grid::Grid;
use crate::main_metrics::main_metrics;
use crate::rows::{About, Chart, ChartKind, Column, Run, Section, Verdict};
use crate::scale::split_unit;
use crate::{Experiment, Quantity, Relation, Verdicts};
use seedbed_sort::ColdSort;

/// The name of the chart of a scenario that has none.
pub(crate) const OVERVIEW: &str = "overview";
/// Fewer numbers than this along an axis are bars, and not a line.
const LINE_LEVELS_MIN: usize = 3;
/// Fewer values than this make no distribution.
const DISTRIBUTION_VALUES_MIN: usize = 5;

/// What a report without a sweep asks of these [main metrics](main_metrics).
const QUESTIONS: [(&str, &str); 5] = [
    ("latency_ms", "How long do requests take?"),
    ("script_ms", "How long do the scripts take?"),
    ("failover_ms", "How long does a failover take?"),
    ("first_leader_ms", "How long does it take until the first node leads?"),
    ("server_writes", "How often do the servers write to each other?"),
];

/// The first lines of a report.
pub(crate) struct Opening {
    pub(crate) title: String,
    pub(crate) question: String,
    pub(crate) alerts: Alerts,
    pub(crate) answer: Vec<Paragraph>,
    /// What qualifies the answer.
    pub(crate) caveats: Vec<String>,
    /// How many runs there were, and what the checks found.
    pub(crate) verdict: String,
    /// The place of the main chart among all charts: the first one that shows something.
    pub(crate) main: Option<usize>,
}

/// A part of an answer. One that depends on several axes has a table below its sentence.
pub(crate) struct Paragraph {
    pub(crate) text: String,
    pub(crate) table: Option<Grid>,
}

impl From<String> for Paragraph {
    fn from(text: String) -> Self {
        Self { text, table: None }
    }
}

impl Opening {
    /// `winners` says how each comparison has come out.
    pub(crate) fn new(
        data: &Data<'_>,
        verdicts: &Verdicts,
        figures: &[Figure],
        filled: AnswerText,
        winners: Vec<Paragraph>,
    ) -> Opening {
        let experiment = data.experiment;
        let head = |key: &str| {
            let is_it =
                |row: &&About| row.section == Section::Head && row.key == key && !row.value.is_empty();
            experiment.about.iter().find(is_it).map(|row| row.value.clone())
        };
        let AnswerText { parts, notes: mut caveats } = filled;
        let mut answer: Vec<Paragraph> = parts.into_iter().map(Paragraph::from).collect();
        let mut question = head("question");
        if answer.is_empty() || question.is_none() {
            let found = data.charts.chunk_by(|one, next| one.name == next.name).find_map(|metrics| {
                metrics.iter().filter_map(|chart| finding(chart, data)).reduce(Finding::and)
            });
            let found = found.or_else(|| finding_of_overview(data));
            if let Some(Finding { question: asked, paragraphs, notes }) = found {
                question.get_or_insert(asked);
                if answer.is_empty() {
                    answer = paragraphs;
                    caveats.splice(..0, notes);
                }
            }
        }
        if !winners.is_empty() {
            caveats.push(
                "A comparison tests the difference itself, so it can show one where intervals overlap."
                    .into(),
            );
            answer.splice(..0, winners);
        }
        let cells = answer.iter().flat_map(|part| &part.table).flat_map(|table| table.rows.iter().flatten());
        let mut texts = answer.iter().map(|part| &part.text).chain(cells.map(|cell| &cell.text));
        if !texts.any(|text| text.contains(['±', '['])) {
            caveats.retain(|caveat| caveat != crate::figures::ESTIMATES);
        }
        caveats.extend(crate::model_notes::of_model(experiment).map(String::from));
        caveats.extend(experiment.about.iter().filter(|row| row.is_caveat()).map(|row| row.value.clone()));
        Opening {
            title: head("title").unwrap_or_else(|| "Experiment".into()),
            question: question.unwrap_or_else(|| "Do the checks hold?".into()),
            alerts: Alerts::new(data, verdicts, &crate::headlines::shown_metrics(data)),
            answer,
            caveats,
            verdict: verdict(experiment, verdicts, data.points().len()),
            main: figures.iter().position(|figure| !figure.is_empty),
        }
    }
}

fn finding_of_overview(data: &Data<'_>) -> Option<Finding> {
    let chart = overview(data)?;
    let mut found = finding(&chart, data)?;
    let is_plain = chart.x.is_empty() && main_metrics(data).is_some();
    if let Some((_, question)) = QUESTIONS.iter().find(|(metric, _)| is_plain && *metric == chart.y) {
        found.question = (*question).into();
    }
    Some(found)
}

/// The charts of the scenario, or else the overview. Beside main metrics, a timeline alone is not enough: it shows only one run.
pub(crate) fn charts(data: &Data<'_>) -> Vec<Chart> {
    let own = &data.experiment.charts;
    let is_timeline = |chart: &Chart| chart.kind == ChartKind::Timeline && chart.name != OVERVIEW;
    let added = if own.is_empty() {
        overview(data)
    } else if own.iter().all(is_timeline) && main_metrics(data).is_some() {
        let all: Vec<&Run> = data.experiment.runs.iter().collect();
        overview(data).filter(|chart| data.pool(&chart.y, &all).len() > 1)
    } else {
        None
    };
    added.into_iter().chain(own.iter().cloned()).collect()
}

/// A chart of the first metric that varies, over the first three axes of the sweep. Those that the scenario names come first.
fn overview(data: &Data<'_>) -> Option<Chart> {
    let all: Vec<&Run> = data.experiment.runs.iter().collect();
    let experiment = data.experiment;
    let charted = data.charts.iter().map(|chart| split_unit(&chart.y).0);
    let compared = data.compared.iter().map(|metric| metric.name.as_str());
    let tabled = experiment.tables.iter().map(|table| split_unit(&table.cell).0);
    let bounded = experiment.checks.iter().filter_map(|check| Some(Relation::split(&check.name)?.left));
    let main = main_metrics(data);
    let has_main = main.is_some();
    let declared = main.unwrap_or_else(|| experiment.columns.iter().collect());
    let declared = declared.into_iter().map(|column| column.name.as_str());
    let mut metrics: Vec<&Column> = charted
        .chain(compared)
        .chain(tabled)
        .chain(bounded)
        .chain(declared)
        .filter_map(|name| data.metric(name))
        .collect();
    metrics.retain(|column| {
        let pool = data.pool(&column.name, &all);
        // A failover that has never ended is a result. Bars of no height are none.
        let shows_something = pool.ascending().iter().chain(pool.unfinished()).any(|value| *value != 0.0);
        if has_main { shows_something } else { pool.mean().is_some() }
    });
    let varies = |name: &str| {
        let pool = data.pool(name, &all);
        pool.ascending().first() != pool.ascending().last()
    };
    let takes_first = has_main && data.points().len() == 1;
    let metric = metrics.iter().find(|column| takes_first || varies(&column.name)).or(metrics.first())?;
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
    let named = verdicts.shown(&experiment.checks).map(|check| verdicts.of(check));
    let checks: Vec<_> = named.chain(verdicts.others().cloned()).collect();
    let has_all_held = checks.iter().all(|check| check.result() == CheckResult::Held)
        && experiment.runs.iter().all(|run| run.verdict != Verdict::NotJudged);
    let violated = experiment.runs.iter().filter(|run| run.verdict == Verdict::Violated).count();
    let summary = match (checks.len(), violated) {
        (0, 0) => format!("{size}; the scenario has no checks."),
        // Results before version 4 do not tell whether a check was judged.
        (_, 0) if has_all_held && verdicts.checks.is_empty() => format!("{size}; no check was violated."),
        (_, 0) if has_all_held => format!("{size}; every check held."),
        (_, 0) => format!("{size}; checks: {results}."),
        (_, runs) => {
            format!("{size}; checks: {results}. {} violated a check that must hold.", count(runs, "run"))
        }
    };
    let gaps: Vec<&str> = crate::fairness::not_judged(experiment).collect();
    if gaps.is_empty() { summary } else { format!("{summary} But {}.", gaps.join("; ")) }
}
