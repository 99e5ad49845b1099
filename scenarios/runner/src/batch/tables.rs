//! The tables of a run folder, from what all runs came to.

use seedbed_contract::ordered::OrderedMap;
use seedbed_reports::checks::inapplicable_row;
use seedbed_reports::latex::label_prefix_row;
use seedbed_reports::model_notes::named_number;
use seedbed_reports::model_notes::{advice_on_open_work, model_note};
use seedbed_reports::preview::ALL_RUNS;
use seedbed_reports::reproduce::folder_commands;
use seedbed_reports::{self as reports, CheckRole, CheckVerdict, Section, Verdicts};

use super::runs::{FinishedRun, value_columns};
use super::setup::{parameter_rows, protocols, setup_rows};
use super::unused_parts::{drop_no_match_warnings_if_ever_matched, no_effect_warnings};
use super::{Results, Tally, bounds, input_usage, open_work, overlay_graphs, preview, verdicts};
use crate::common::engine::Engine;
use crate::common::run_failure::RunGuarantee;
use crate::common::shell::{quoted, quoted_assignment};
use crate::execution::no_effect::{Part, Unused};
use crate::experiment::copy::COPY;
use crate::experiment::named_check::NamedCheck;
use crate::experiment::sets::Set;
use crate::experiment::{Experiment, Point, charts, server_figures};
use crate::plan::metrics::{self, Column};
use crate::scenario::ChartSpec;

/// The maximum number of violations that are listed; all are counted.
const VIOLATIONS_MAX: usize = 1_000;

pub(super) fn assemble(experiment: &Experiment, mut rows: Vec<FinishedRun>) -> Results {
    bounds::judge_across_points(experiment, &mut rows);
    verdicts::fill_check_columns(experiment, &mut rows);
    drop_no_match_warnings_if_ever_matched(experiment, &mut rows);
    let verdicts = verdicts::count_verdicts(experiment, &rows);
    let unjudged = verdicts::failure_of_unjudged_checks(experiment, &rows, &verdicts);
    let stalled_runs = rows.iter().filter(|row| row.is_stalled()).count();
    let mut tables = reports::Experiment {
        about: about(experiment),
        parameters: protocols(experiment).iter().flat_map(|name| parameter_rows(experiment, name)).collect(),
        columns: columns(experiment),
        checks: checks(experiment, &rows, &verdicts),
        flaws: flaws(experiment, &rows),
        settings: settings(experiment),
        charts: charts::drawn(experiment).map(ChartSpec::chart).collect(),
        references: charts::drawn(experiment).flat_map(ChartSpec::references).collect(),
        answers: experiment.scenario().answer.0.iter().map(|part| part.answer()).collect(),
        ..reports::Experiment::default()
    };
    tables.about.extend(input_usage::input_notes(experiment, &rows));
    tables.about.extend(server_figures::about(&experiment.points, &experiment.columns));
    let warnings = no_effect_warnings(experiment, &rows)
        .into_iter()
        .chain(verdicts::verdict_warnings(experiment, &rows, &verdicts));
    tables.about.extend(warnings.map(reports::About::warning));
    tables.about.extend(super::fairness::fairness_notes(experiment, &rows));
    tables.about.extend(experiment.model_notes.iter().copied().map(model_note));
    tables.about.extend(super::warm_up::warm_up_note(experiment, &rows));
    tables.about.extend(super::no_effect_axes::flat_chart_notes(experiment, &rows));
    tables.about.extend(open_work::unfinished_work_advice(experiment, &rows).map(advice_on_open_work));
    let mut tally = Tally { runs: rows.len(), ..Tally::default() };
    for row in rows {
        tally.broken_runs += usize::from(!row.run.violated.is_empty());
        tables.runs.push(row.run);
        tables.samples.extend(row.samples);
        tables.thinned.extend(row.thinned);
        tables.spans.extend(row.spans);
        tables.bars.extend(row.bars);
        tables.bar_nodes.extend(row.bar_nodes);
        tables.series.extend(row.series);
        tables.faults.extend(row.faults);
        tables.violations.extend(row.violations);
        tables.requests.append(row.requests);
    }
    tables.violations.truncate(VIOLATIONS_MAX);
    expected(experiment, &mut tables);
    idle(experiment, &mut tables);
    overlay_graphs::add_overlay_rows(experiment, &mut tables);
    if let Some(failure) = unjudged {
        tables.checks.push(failure.check);
        tables.violations.extend(failure.violations);
    }
    let named = tables.checks.iter().filter(|check| check.is_unexpected());
    let unnamed = verdicts.checks.iter().filter(|it| it.role == CheckRole::Unnamed && it.violated > 0);
    tally.broken_checks = named.count() + unnamed.count() + usize::from(stalled_runs > 0);
    Results { tables, tally, verdicts, stalled_runs }
}

/// The axes of the sweep, as columns.
pub(crate) fn keys(experiment: &Experiment) -> Vec<reports::Column> {
    let key = |name: &String| reports::Column {
        name: name.clone(),
        role: reports::Role::Key,
        unit: String::new(),
        about: format!("the value of `{name}` at this point of the sweep"),
    };
    experiment.axes.iter().map(key).collect()
}

fn columns(experiment: &Experiment) -> Vec<reports::Column> {
    let measured = experiment.columns.iter().flat_map(|column| match column {
        Column::Series(metric) => vec![metrics::row(metric, reports::Role::Series)],
        column => column.rows(),
    });
    keys(experiment).into_iter().chain(measured).collect()
}

/// A Gantt chart of one run, in addition to all others.
pub(super) fn gantt(experiment: &Experiment) -> reports::Chart {
    let scenario = experiment.scenario();
    let title = if scenario.title.is_empty() { experiment.name() } else { scenario.title.clone() };
    reports::Chart {
        name: "gantt".into(),
        kind: reports::ChartKind::Gantt,
        title,
        ..reports::Chart::default()
    }
}

/// How often each named check held and was violated, over all points.
fn checks(experiment: &Experiment, rows: &[FinishedRun], verdicts: &Verdicts) -> Vec<reports::Check> {
    let mut failures: OrderedMap<RunGuarantee, u64> = OrderedMap::new();
    for owed in rows.iter().filter_map(|row| row.failed).filter(|owed| !owed.voids_verdict()) {
        *failures.entry(owed).or_default() += 1;
    }
    let checks = verdicts.checks.iter().cloned().filter_map(|verdict| {
        let CheckVerdict { check: name, about, held: holds, violated, role, .. } = verdict;
        let check = reports::Check { name, about, holds, violated };
        match role {
            CheckRole::Named => Some(check),
            CheckRole::Expected => Some(flaw(experiment, rows, &check)),
            _ => None,
        }
    });
    let failures = failures.into_iter().map(|(owed, violated)| reports::Check {
        name: owed.name().into(),
        about: owed.about().into(),
        holds: rows.len() as u64 - violated,
        violated,
    });
    checks.chain(failures).collect()
}

/// A flaw that must be seen, with the first run that shows it.
fn flaw(experiment: &Experiment, rows: &[FinishedRun], check: &reports::Check) -> reports::Check {
    let looked_at = rows.iter().filter_map(|row| {
        let point = &experiment.points[row.run.point as usize];
        let is_meant =
            |named: &NamedCheck| named.label == check.name && named.role == Some(CheckRole::Expected);
        let mut verdicts = point.checks.iter().zip(&row.held).filter(|(named, _)| is_meant(named));
        let has_held = verdicts.find_map(|(_, held)| *held)?;
        Some((point, row.run.seed, !has_held))
    });
    let looked_at: Vec<_> = looked_at.collect();
    let runs = check.holds + check.violated;
    let Some((point, seed, _)) = looked_at.iter().find(|(.., is_broken)| *is_broken) else {
        let seen = match runs {
            0 => "expected to be violated".into(),
            runs => format!("held in all {runs} runs, but was expected to be violated"),
        };
        return reports::Flaw { name: &check.name, seen: &seen, command: None }.check(0, runs);
    };
    let axes: Vec<&str> = experiment.axes.iter().map(String::as_str).collect();
    let only = reports::only_at(
        &axes,
        looked_at.iter().map(|(point, _, is_broken)| {
            (point.labels.iter().map(|(_, label)| label.as_str()).collect(), *is_broken)
        }),
    );
    let seen = format!("broken in {} of {runs} runs, as expected{only}; see seed {seed}:", check.violated);
    let command = replay_command(experiment, point, *seed);
    reports::Flaw { name: &check.name, seen: &seen, command: Some(&command) }.check(check.violated, runs)
}

/// The runs that showed a known flaw.
fn flaws(experiment: &Experiment, rows: &[FinishedRun]) -> Vec<reports::SeenFlaw> {
    let of_run = |row: &FinishedRun| {
        let checks = experiment.points[row.run.point as usize].checks.iter().zip(&row.held);
        let seen =
            checks.filter(|(check, held)| check.role == Some(CheckRole::Expected) && **held == Some(false));
        let flaw = |check: &NamedCheck| reports::SeenFlaw {
            point: row.run.point,
            seed: row.run.seed,
            check: check.label.clone(),
        };
        seen.map(|(check, _)| flaw(check)).collect::<Vec<_>>()
    };
    rows.iter().flat_map(of_run).collect()
}

/// What the sweep sets at each point.
fn settings(experiment: &Experiment) -> Vec<reports::PointSetting> {
    let of_point = |(point, at): (u32, &Point)| {
        let sets = at.overlay.iter().map(move |(key, value)| reports::PointSetting {
            point,
            key: key.clone(),
            value: value.clone(),
        });
        sets.collect::<Vec<_>>()
    };
    (0..).zip(&experiment.points).flat_map(of_point).collect()
}

/// The check that fails if clients were to send commands and none did.
const COMMANDS: &str = "clients-send-commands";

/// The runs of one point.
struct PointRuns {
    first_seed: u64,
    count: u64,
    /// Whether no client has sent a command in any of them.
    are_idle: bool,
}

/// An experiment whose clients sent nothing at some point says nothing about it.
fn idle(experiment: &Experiment, tables: &mut reports::Experiment) {
    let columns = value_columns(experiment);
    let position = |name: &str| columns.iter().position(|column| column == name);
    let Some(commands) = position("commands") else { return };
    // The metric leaves out the warm-up, but the list of parts without effect does not.
    let has_sent_in_warm_up = |run: &reports::Run| {
        let scenario = &experiment.points[run.point as usize].scenario;
        let listed =
            position(metrics::NO_EFFECT.name).map_or_else(String::new, |at| run.values[at].to_string());
        let silent = Unused::parse_list(&listed).filter(|unused| matches!(unused.part, Part::Workload(_)));
        !scenario.run.warmup.is_zero() && silent.count() < scenario.workload.len()
    };
    let has_no_command = |run: &reports::Run| run.values[commands] == reports::Value::Number(0.0);
    if tables.runs.iter().any(|run| has_no_command(run) && has_sent_in_warm_up(run)) {
        tables.about.push(model_note(
            "Clients sent all their commands within `run.warmup`, which the figures of requests leave out.",
        ));
    }
    let mut points: OrderedMap<u32, PointRuns> = OrderedMap::new();
    for run in &tables.runs {
        let is_idle = has_no_command(run) && !has_sent_in_warm_up(run);
        let point =
            points.entry(run.point).or_insert(PointRuns { first_seed: run.seed, count: 0, are_idle: true });
        point.count += 1;
        point.are_idle &= is_idle;
    }
    let has_clients = |point: &u32| {
        // In a recorded past, they may have sent all that they had.
        let scenario = &experiment.points[*point as usize].scenario;
        !scenario.workload.is_empty() && scenario.past.is_none()
    };
    let idle = points.iter().filter(|(point, runs)| runs.are_idle && has_clients(point));
    let mut violated = 0;
    for (point, PointRuns { first_seed: seed, count: runs, .. }) in idle {
        violated += runs;
        let at = &experiment.points[*point as usize];
        tables.violations.push(reports::Violation {
            check: COMMANDS.into(),
            point: *point,
            seed: *seed,
            at_s: None,
            message: format!(
                "no client sent a command in {runs} runs of {}: compare the times in [workload] with `run.duration`",
                at.scenario.duration(),
            ),
            command: replay_command(experiment, at, *seed),
        });
    }
    if violated > 0 {
        let (name, about) = (COMMANDS.into(), "clients send at least one command at each point".into());
        let holds = tables.runs.len() as u64 - violated;
        tables.checks.push(reports::Check { name, about, holds, violated });
    }
}

/// Tables of verdicts, with what each cell should say; a cell that says otherwise counts as violated.
fn expected(experiment: &Experiment, tables: &mut reports::Experiment) {
    let specs = experiment.scenario().table.iter();
    for spec in specs.filter(|spec| charts::is_there(experiment, &spec.cell)) {
        let name = spec.name.value.clone();
        let columns = spec.columns.as_ref().map_or_else(String::new, |columns| columns.value.clone());
        tables.tables.push(reports::Table {
            name: name.clone(),
            title: spec.title.clone(),
            rows: spec.rows.value.clone(),
            columns: columns.clone(),
            cell: spec.cell.value.clone(),
            label: spec.label.clone(),
            baseline: spec.baseline.as_ref().map_or_else(String::new, |baseline| baseline.value.clone()),
            caption: spec.caption.clone(),
        });
        let words = if spec.expected.is_empty() { Vec::new() } else { words(tables, &spec.cell) };
        let (mut holds, mut violated) = (0, 0);
        for (row, cells) in &spec.expected {
            for (column, expected) in cells {
                let place = [(&spec.rows.value, row), (&columns, column)];
                // A cell that this run of the sweep leaves out says nothing.
                let Some((seen, seed, point)) = commonest(experiment, tables, &place, &words) else {
                    continue;
                };
                tables.expected.push(reports::Expected {
                    table: name.clone(),
                    row: row.clone(),
                    column: column.clone(),
                    expected: expected.value.clone(),
                });
                if seen == expected.value {
                    holds += 1;
                    continue;
                }
                violated += 1;
                tables.violations.push(reports::Violation {
                    check: format!("{name} as expected"),
                    point: point as u32,
                    seed,
                    at_s: None,
                    message: format!("{row}, {column}: expected {}, found {seen}", expected.value),
                    command: replay_command(experiment, &experiment.points[point], seed),
                });
            }
        }
        if holds + violated > 0 {
            let about = "every cell of the table has its expected value".into();
            tables.checks.push(reports::Check {
                name: format!("{name} as expected"),
                about,
                holds,
                violated,
            });
        }
    }
}

/// What each run has for a metric or a formula, as text.
fn words(tables: &reports::Experiment, cell: &str) -> Vec<String> {
    let mut columns = tables.columns_of(&[reports::Role::Metric, reports::Role::Text]);
    if let Some(index) = columns.position(|column| column.name == cell) {
        return tables.runs.iter().map(|run| run.values[index].to_string()).collect();
    }
    let word = |value: Option<f64>| {
        value.map_or_else(String::new, |value| bounds::round_to_12_digits(value).to_string())
    };
    // A metric with many values in each run has no word.
    let is_formula = tables.columns.iter().all(|column| column.name != cell);
    tables.computed(cell).ok().filter(|_| is_formula).unwrap_or_default().into_iter().map(word).collect()
}

/// The commonest word in a cell, with the point and the first seed that said it.
fn commonest(
    experiment: &Experiment,
    tables: &reports::Experiment,
    place: &[(&String, &String)],
    words: &[String],
) -> Option<(String, u64, usize)> {
    let is_in_cell = |point: &Point| {
        place
            .iter()
            .filter(|(axis, _)| !axis.is_empty())
            .all(|(axis, label)| point.labels.iter().any(|(name, value)| name == *axis && value == *label))
    };
    let mut counts: OrderedMap<String, (usize, u64, usize)> = OrderedMap::new();
    let runs = tables.runs.iter().zip(words);
    for (run, word) in runs.filter(|(run, _)| is_in_cell(&experiment.points[run.point as usize])) {
        counts.entry(word.clone()).or_insert((0, run.seed, run.point as usize)).0 += 1;
    }
    // Of equally common words the first in alphabetical order, whatever the order of runs.
    let (word, (_, seed, point)) = counts.into_iter().rev().max_by_key(|(_, (count, ..))| *count)?;
    Some((word, seed, point))
}

/// What the command is called: a binary with protocols of its own has a name of its own.
fn program(experiment: &Experiment) -> String {
    match experiment.request.program.as_str() {
        "" => "seedbed".into(),
        name => name.into(),
    }
}

/// The command that shows one run again.
#[must_use]
pub fn replay_command(experiment: &Experiment, point: &Point, seed: u64) -> String {
    let (program, file) = (program(experiment), quoted(&experiment.path.display().to_string()));
    let sets = sets(experiment.plain_sets.iter().chain(&point.arguments), experiment.request.is_quick);
    match experiment.request.engine {
        Engine::Sim => format!("{program} replay {file} --seed {seed}{sets} --log -"),
        // It will not happen in the same way again, but perhaps in a similar one.
        Engine::Real => {
            let end = seed.saturating_add(1);
            let cluster = if experiment.machines.is_some() { " --cluster CLUSTER.toml" } else { "" };
            format!("{program} run {file} --engine real{cluster} --seeds {seed}..{end}{sets}")
        }
    }
}

/// The options `--quick` and `--set`.
fn sets<'s>(sets: impl IntoIterator<Item = &'s Set>, is_quick: bool) -> String {
    let sets = sets.into_iter().map(|(key, value)| format!(" --set {}", quoted_assignment(key, value)));
    is_quick.then(|| " --quick".to_owned()).into_iter().chain(sets).collect()
}

fn about(experiment: &Experiment) -> Vec<reports::About> {
    let scenario = experiment.scenario();
    let mut rows = Vec::new();
    let mut add = |section, key: &str, value: String| {
        rows.push(reports::About { section, key: key.into(), value });
    };
    let title = if scenario.title.is_empty() { experiment.name() } else { scenario.title.clone() };
    add(Section::Head, "title", title);
    if !scenario.question.is_empty() {
        add(Section::Head, "question", scenario.question.clone());
    }
    rows.extend(setup_rows(experiment));
    let mut add = |section, key: &str, value: String| {
        rows.push(reports::About { section, key: key.into(), value });
    };
    let seeds = &experiment.seeds;
    for note in &scenario.notes {
        add(Section::Note, "", note.clone());
    }
    for protocol in protocols(experiment) {
        let point = experiment.points.iter().find(|point| point.scenario.protocol.as_str() == protocol);
        for caveat in point.map_or(&[][..], |point| point.caveats) {
            add(Section::Note, protocol, (*caveat).into());
        }
    }
    let range = format!(" --seeds {}..{}", seeds.start, seeds.end);
    let run = format!(
        "{} run {}{}{range}",
        program(experiment),
        quoted(&experiment.path.display().to_string()),
        sets(&experiment.request.sets, experiment.request.is_quick)
    );
    add(Section::Reproduce, ALL_RUNS, run);
    let first = &experiment.points[0];
    add(Section::Reproduce, "one run, event by event", replay_command(experiment, first, seeds.start));
    // Whoever has only the folder has the program in another place, too.
    let path = program(experiment);
    let name =
        path.rsplit_once(['/', '\\']).map_or(path.as_str(), |(_, name)| name.trim_end_matches(['"', '\'']));
    let axes = sets(&first.arguments, false);
    let one_run = (experiment.request.engine == Engine::Sim)
        .then(|| format!("{name} replay {COPY} --seed {}{axes} --log -", seeds.start));
    rows.extend(folder_commands(format!("{name} run {COPY}"), one_run));
    rows.extend(preview::preview_rows(experiment, &path).into_iter().flatten());
    rows.extend(experiment.scenario().numbers.iter().map(|(name, figure)| named_number(name, figure)));
    rows.extend(label_prefix_row(&experiment.scenario().label_prefix));
    rows.extend(inapplicable_row(&experiment.inapplicable_checks));
    // These change no figure.
    let is_change = |(key, _): &&Set| !["strict", "label_prefix"].contains(&key.as_str());
    let changes: Vec<_> = experiment.plain_sets.iter().filter(is_change).cloned().collect();
    let options = sets(&changes, experiment.request.is_quick);
    if !options.is_empty() {
        let caveat = format!(
            "The command changed the scenario with `{}`, so its notes and captions may not fit.",
            options.trim()
        );
        rows.push(reports::About::caveat(caveat));
    }
    rows
}
