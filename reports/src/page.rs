//! `report.html`: the question, the answer and the main chart; then what broke, all results, and how to repeat them. Long
//! tables come last.

use seedbed_sort::ordered::{OrderedMap, OrderedSet};

use crate::censored::{self, MARK};
use crate::data::Data;
use crate::figures::{measured, plain, ranged};
use crate::grid::{Cell, Grid};
use crate::html::{Part, charts, command, document, folded, prose, table};
use crate::markup::{Markup, put};
use crate::preview::Preview;
use crate::render::Report;
use crate::reproduce::{self, Command};
use crate::rows::{About, PARAMETERS_OF, Parameter, PointSetting, Role, Run, Section, Violation};
use crate::summary::Summary;
use crate::{Experiment, checks};

const VIOLATIONS_MAX: usize = 30;
/// So that one check's violations leave room for the others'.
const VIOLATIONS_PER_CHECK: usize = 5;
const DETAILS_MAX: usize = 1_000;

/// The page of an experiment.
pub(crate) fn page(report: &Report<'_, '_>) -> String {
    let experiment = report.data.experiment;
    let mut long = tables(report, true);
    put!(long, "{}", folded(&details(report.data, report.summary)));
    let parts = [
        Part {
            id: "violations",
            name: "Violations",
            body: violations(experiment, &experiment.violations, "violations.csv"),
        },
        Part {
            id: "other-violations",
            name: "Violations of other safety checks",
            body: violations(experiment, &report.verdicts.violations(), "run_verdicts.csv"),
        },
        Part { id: "results", name: "Results", body: tables(report, false) },
        Part { id: "charts", name: "Charts", body: charts(report.other_charts()) },
        Part { id: "overlay", name: "Overlay", body: overlay(report) },
        Part { id: "notes", name: "Notes", body: notes(experiment) },
        Part { id: "checks", name: "Checks", body: checks::section(&experiment.checks, report.verdicts) },
        Part { id: "setup", name: "Set-up", body: setup(experiment) },
        Part { id: "reproduce", name: "How to reproduce", body: reproduce(experiment) },
        Part { id: "tables", name: "Long tables", body: long },
    ];
    document(&report.opening.title, &head(report), &parts)
}

fn about(experiment: &Experiment, section: Section) -> impl Iterator<Item = &About> {
    experiment.about.iter().filter(move |row| row.section == section)
}

/// The question, what went wrong, the answer with its warnings, and the main chart.
fn head(report: &Report<'_, '_>) -> Markup {
    let (experiment, opening) = (report.data.experiment, &report.opening);
    let mut head = Markup::default();
    put!(head, "<p class=\"question\">{}</p>\n", prose(&opening.question));
    let is_bad = experiment.has_failed() || opening.alerts.has_failed();
    let class = if is_bad { "answer bad" } else { "answer" };
    put!(head, "<div class=\"{}\" id=\"answer\">\n", class);
    put!(head, "{}", opening.alerts.failed_as_html(opening.alerts.heading, None));
    if !opening.alerts.unfinished.is_empty() {
        put!(head, "<p class=\"warning\">{}</p>\n", prose(&opening.alerts.unfinished.join(" ")));
    }
    if let Some(preview) = Preview::of(experiment) {
        put!(head, "<p><strong>Preview:</strong> {}</p>\n", prose(&preview.sentences()));
        put!(head, "{}", command(preview.whole_command));
    }
    for part in &opening.answer {
        put!(head, "<p>{}</p>\n", prose(&part.text));
        if let Some(grid) = &part.table {
            put!(head, "{}", table(grid));
        }
    }
    for warning in experiment.warnings().chain(report.chart_warning.as_deref()) {
        put!(head, "<p class=\"warning\"><strong>Warning:</strong> {}.</p>\n", prose(warning));
    }
    match is_bad {
        true => put!(head, "<p class=\"verdict bad\">{}</p>\n", opening.verdict),
        false => put!(head, "<p class=\"verdict\">{}</p>\n", opening.verdict),
    }
    if !opening.caveats.is_empty() {
        put!(head, "<p class=\"small\">{}</p>\n", prose(&opening.caveats.join(" ")));
    }
    put!(head, "</div>\n");
    put!(head, "<div class=\"main\">\n{}</div>\n", charts(report.main_chart()));
    head
}

/// The long tables, or the short ones.
fn tables(report: &Report<'_, '_>, is_long: bool) -> Markup {
    let mut tables = Markup::default();
    for (at, grid) in report.grids.iter().enumerate().filter(|(_, grid)| grid.is_long() == is_long) {
        // Among the short tables, the results have the heading of their section.
        if at > 0 || is_long {
            put!(tables, "<h3>{}</h3>\n", grid.title);
        }
        put!(tables, "{}", table(grid));
    }
    tables
}

fn overlay(report: &Report<'_, '_>) -> Markup {
    let mut part = Markup::default();
    match &report.overlay {
        Some(grid) if grid.is_long() => put!(part, "{}", folded(grid)),
        Some(grid) => put!(part, "{}", table(grid)),
        None => {}
    }
    if !report.graphs.is_empty() {
        put!(part, "<div class=\"graphs\">\n{}</div>\n", charts(&report.graphs));
    }
    part
}

/// Every metric at every point where it has a value, as far as a page can hold them.
fn details(data: &Data<'_>, summary: &[Summary]) -> Grid {
    let (experiment, points) = (data.experiment, data.points());
    let mut header: Vec<String> = experiment.columns_of(&[Role::Key]).map(|key| key.name.clone()).collect();
    let keys = header.len() + 1;
    header.extend(["metric", "unit", "n", "mean", "sd", "median", "p95", "min", "max"].map(str::to_owned));
    let summary: Vec<&Summary> = summary.iter().filter(|row| row.samples > 0).collect();
    let row = |row: &&Summary| {
        let scale = &data.scales[row.metric.as_str()];
        let row = scale.summary(row);
        let mut cells: Vec<Cell> = row.keys.iter().cloned().map(Cell::from).collect();
        let count =
            if row.samples > row.n { format!("{} ({} runs)", row.samples, row.n) } else { row.n.to_string() };
        let number = |value: Option<f64>| value.map_or_else(|| "–".into(), plain);
        let quantile = |at: usize| row.quantiles[at];
        let interval = |at: usize| row.quantile_intervals.map(|intervals| intervals[at]);
        let within =
            |value: Option<f64>, at| value.map_or_else(|| "–".into(), |value| ranged(value, interval(at)));
        let mean = row.mean.map_or_else(|| "–".into(), |mean| measured(mean, row.mean_interval));
        let (_, censored) = data.censored(&row.metric, &points[&row.point]);
        let rest = [scale.name(&row.metric), row.unit.clone(), count, censored.marked(mean), number(row.sd)];
        cells.extend(rest.map(Cell::from));
        cells.extend(
            [within(quantile(1), 0), within(quantile(2), 1)].map(|it| Cell::from(censored.marked(it))),
        );
        cells.extend([number(quantile(0)), censored.marked(number(quantile(4)))].map(Cell::from));
        cells
    };
    let all: Vec<&Run> = experiment.runs.iter().collect();
    let metrics = experiment.columns.iter().map(|column| data.censored(&column.name, &all));
    let mut notes: Vec<String> =
        censored::note(metrics).iter().map(|note| format!("{MARK} {note}")).collect();
    if summary.len() > DETAILS_MAX {
        notes.push(format!(
            "{} of {} rows are shown; the rest is in summary.csv.",
            DETAILS_MAX,
            summary.len()
        ));
    }
    Grid {
        keys,
        title: "All metrics at all points".into(),
        header,
        rows: summary.iter().take(DETAILS_MAX).map(row).collect(),
        note: notes.join(" "),
    }
}

pub(crate) fn violations(experiment: &Experiment, all: &[Violation], file: &str) -> Markup {
    let mut list = Markup::default();
    let listed = listed(all);
    for Violation { check, point, seed, at_s, message, command: text } in &listed {
        put!(list, "<div class=\"violation\"><p><strong><code>{}</code></strong>: {}</p>\n", check, message);
        put!(list, "<p class=\"small\">{}, seed {}", place(experiment, *point), seed);
        if let Some(at) = at_s {
            put!(list, ", at {} s", plain(*at));
        }
        put!(list, "</p>\n{}</div>\n", command(text));
    }
    match all.len() - listed.len() {
        0 => {}
        more => put!(list, "<p class=\"small\">{} more are in {}.</p>\n", more, file),
    }
    list
}

/// The violations that a page lists: of each check the first one in each of the first few runs.
fn listed(violations: &[Violation]) -> Vec<&Violation> {
    let mut counts: OrderedMap<&str, usize> = OrderedMap::new();
    let mut listed = Vec::new();
    let mut runs = OrderedSet::new();
    for violation in violations {
        if !runs.insert((&violation.check, violation.point, violation.seed)) {
            continue;
        }
        let count = counts.entry(&violation.check).or_default();
        *count += 1;
        if *count <= VIOLATIONS_PER_CHECK && listed.len() < VIOLATIONS_MAX {
            listed.push(violation);
        }
    }
    listed
}

/// A point by its swept values.
fn place(experiment: &Experiment, point: u32) -> String {
    let run = experiment.runs.iter().find(|run| run.point == point);
    let keys = experiment.columns_of(&[Role::Key]).zip(run.map_or(&[][..], |run| &run.keys));
    let values: Vec<String> = keys.map(|(key, value)| format!("{} = {value}", key.name)).collect();
    if values.is_empty() {
        format!("point {point}")
    } else {
        format!("point {point} ({})", values.join(", "))
    }
}

fn setup(experiment: &Experiment) -> Markup {
    let mut list = Markup::default();
    let facts = about(experiment, Section::Head).filter(|row| row.key != "title" && row.key != "question");
    put!(list, "<dl class=\"facts\">\n");
    for About { key, value, .. } in facts.chain(about(experiment, Section::Setup)) {
        let of_protocol =
            |parameter: &&Parameter| key.strip_prefix(PARAMETERS_OF) == Some(&parameter.protocol);
        let parameters: Vec<&Parameter> = experiment.parameters.iter().filter(of_protocol).collect();
        match parameters.is_empty() {
            true => put!(list, "<div><dt>{}</dt><dd>{}</dd></div>\n", key, value),
            false => put!(list, "<div><dt>{}</dt><dd>{}</dd></div>\n", key, settings(&parameters)),
        }
    }
    put!(list, "</dl>\n");
    if let Some(cases) = cases(experiment) {
        put!(list, "{}", folded(&cases));
    }
    list
}

/// The settings of each point, where a label of the sweep stands for several keys.
fn cases(experiment: &Experiment) -> Option<Grid> {
    let axes: Vec<&str> = experiment.columns_of(&[Role::Key]).map(|key| key.name.as_str()).collect();
    let mut keys: Vec<&str> = Vec::new();
    let mut points: OrderedMap<u32, OrderedMap<&str, &str>> = OrderedMap::new();
    for PointSetting { point, key, value } in &experiment.settings {
        points.entry(*point).or_default().insert(key, value);
        if !keys.contains(&key.as_str()) {
            keys.push(key);
        }
    }
    let labels: OrderedMap<u32, &Vec<String>> =
        experiment.runs.iter().map(|run| (run.point, &run.keys)).collect();
    let row = |(point, settings): (&u32, &OrderedMap<&str, &str>)| {
        let labels = labels.get(point)?.iter().cloned();
        let values =
            keys.iter().map(|key| settings.get(key).map_or("–", |value| value.trim_matches('"')).into());
        Some(labels.chain(values).map(Cell::from).collect())
    };
    (keys.len() > axes.len()).then(|| Grid {
        title: "Settings of each point".into(),
        header: axes.iter().chain(&keys).map(|name| (*name).to_owned()).collect(),
        rows: points.iter().filter_map(row).collect(),
        keys: axes.len(),
        ..Grid::default()
    })
}

/// What the scenario sets; below, folded, what it leaves to defaults.
fn settings(parameters: &[&Parameter]) -> Markup {
    let (set, defaults): (Vec<&Parameter>, Vec<&Parameter>) = parameters.iter().partition(|row| row.set);
    let mut list = Markup::default();
    if !set.is_empty() {
        put!(list, "<ul class=\"set\">\n{}</ul>\n", assignments(&set));
    }
    if !defaults.is_empty() {
        let count =
            if set.is_empty() { format!("all {}", defaults.len()) } else { defaults.len().to_string() };
        put!(list, "<details><summary>{} at their defaults</summary>\n", count);
        put!(list, "<ul class=\"defaults\">\n{}</ul></details>", assignments(&defaults));
    }
    list
}

fn assignments(parameters: &[&Parameter]) -> Markup {
    let mut list = Markup::default();
    for Parameter { name, value, .. } in parameters {
        put!(list, "<li><b>{}</b> = {}</li>\n", name, value);
    }
    list
}

/// How the inputs were read, and the notes, those about the same thing together.
fn notes(experiment: &Experiment) -> Markup {
    let mut notes = Markup::default();
    for input in experiment.inputs() {
        put!(notes, "<p><strong>Input:</strong> {}.</p>\n", prose(input));
    }
    let mut last = "";
    for About { key, value, .. } in about(experiment, Section::Note).filter(|row| {
        !row.is_warning()
            && !row.is_caveat()
            && !row.is_input()
            && !crate::model_notes::has_own_place(row)
            && !crate::fairness::is_not_judged_row(row)
    }) {
        if key != last {
            put!(notes, "<h3>{}</h3>\n", key);
        }
        last = key;
        put!(notes, "<p>{}</p>\n", prose(value));
    }
    notes
}

fn reproduce(experiment: &Experiment) -> Markup {
    let mut part = Markup::default();
    for Command { what, line } in reproduce::commands(experiment) {
        if !what.is_empty() {
            put!(part, "<p>{}</p>\n", what);
        }
        put!(part, "{}", command(line));
    }
    put!(part, "{}", Markup::constant(EXACT));
    put!(part, "<details><summary>Columns of runs.csv</summary>\n<dl class=\"columns\">\n");
    for column in &experiment.columns {
        put!(part, "<dt><code>{}</code> <span class=\"small\">{}", column.name, column.role.name());
        if !column.unit.is_empty() {
            put!(part, ", {}", column.unit);
        }
        put!(part, "</span></dt><dd>{}</dd>\n", prose(&column.about));
    }
    put!(part, "</dl></details>\n{}", Markup::constant(FIGURES));
    part
}

const EXACT: &str = "<p>A run depends only on its point and seed. If a repeated run has the same digest as in \
    <code>runs.csv</code>, the two runs are identical. Seedbed makes this page and its charts from the CSV files in the \
    same folder.</p>\n";

const FIGURES: &str = "<h3>How the figures are computed</h3>
<p class=\"small\">All intervals are 95 % confidence intervals. Intervals of means use Student's t over runs, with the \
same weight for each run. Intervals of quantiles use ranks; ∞ means that there are too few runs to bound the quantile. \
Quantiles interpolate between the nearest ranks (type 7 of Hyndman and Fan). If a metric has many values per run, its \
median, percentiles, minimum and maximum are those of the values of all runs together. A value is censored if what it \
measures failed, timed out, or had not ended when the run did. Quantiles take censored values into account (Kaplan-Meier); means leave them out.</p>
";
