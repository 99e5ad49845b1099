//! Warnings about the parts of a scenario that had no effect in any run.
//!
//! Each run lists its own such parts: see [`crate::execution::no_effect`]. A part is the same at all points at which it is written the
//! same. A disk that only one protocol of a sweep uses gives no warning. A fault that misses one point does, because that point then looks
//! better than it is.

use seedbed_contract::MetricKind;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::Spanned;
use seedbed_reports::Value;

use super::no_effect_axes;
use super::runs::{FinishedRun, value_columns};
use super::setup::settings_text;
use crate::common::description::Nature;
use crate::execution::no_effect::{Part, Reason, Unused};
use crate::experiment::server_figures::{no_line_warning, output_metrics};
use crate::experiment::{Experiment, Point};
use crate::plan::metrics::NO_EFFECT;
use crate::scenario::{CpuOf, CpuSpec, Scenario};

/// The maximum number of warnings that are listed. Further warnings are only counted.
const WARNINGS_MAX: usize = 50;
const POINTS_NAMED_MAX: usize = 3;

/// The warnings that the scenario file alone gives, followed by those about parts and axes that had no effect in the runs.
pub(crate) fn no_effect_warnings(experiment: &Experiment, runs: &[FinishedRun]) -> Vec<String> {
    let mut warnings = experiment.warnings().to_vec();
    let points = unused_parts_by_point(experiment, runs);
    let parts: OrderedSet<Part> = points.values().flat_map(|unused| unused.keys().copied()).collect();
    // A protocol that runs no jobs may have said so itself.
    let is_cpu_named =
        experiment.unused_keys.iter().any(|key| is_set_by_key(Part::Cpu, key, experiment.scenario()));
    for part in parts.iter().filter(|part| **part != Part::Cpu || !is_cpu_named) {
        warnings.extend(part_warnings(experiment, *part, &points));
    }
    let is_never_used = |part: &&Part| points.values().all(|unused| unused.contains_key(*part));
    let has_warning = |key: &str| {
        experiment.ignored_swept_keys.contains(key)
            || parts.iter().filter(is_never_used).any(|part| is_set_by_key(*part, key, experiment.scenario()))
    };
    warnings.extend(no_effect_axes::axis_warnings(experiment, runs, &has_warning));
    if warnings.len() > WARNINGS_MAX {
        let more = warnings.split_off(WARNINGS_MAX).len();
        warnings.push(format!("{more} more parts had no effect: see the column `no_effect` of runs.csv"));
    }
    warnings
}

/// Drops each warning that a counting metric's pattern matched no output line, if the pattern did match in another run.
pub(super) fn drop_no_match_warnings_if_ever_matched(experiment: &Experiment, runs: &mut [FinishedRun]) {
    let columns = value_columns(experiment);
    for count in
        output_metrics(&experiment.points).iter().filter(|metric| metric.yields == MetricKind::Number)
    {
        let Some(column) = columns.iter().position(|name| name == count.name) else { continue };
        if runs.iter().any(|run| matches!(run.run.values[column], Value::Number(lines) if lines > 0.0)) {
            let warning = no_line_warning(count.name);
            runs.iter_mut().for_each(|run| run.warnings.retain(|text| *text != warning));
        }
    }
}

/// The parts that had no effect in any run of a point, each with the reasons.
type UnusedParts = OrderedMap<Part, OrderedSet<Reason>>;

/// The unused parts of each point that has runs. A part is listed only if a run that did not fail gives a reason.
fn unused_parts_by_point(experiment: &Experiment, runs: &[FinishedRun]) -> OrderedMap<usize, UnusedParts> {
    let column = value_columns(experiment).iter().position(|name| name == NO_EFFECT.name);
    let mut points: OrderedMap<usize, UnusedParts> = OrderedMap::new();
    for run in runs {
        let listed: OrderedMap<Part, Reason> = match column.map(|column| &run.run.values[column]) {
            Some(Value::Text(list)) => Unused::parse_list(list).map(|it| (it.part, it.reason)).collect(),
            _ => OrderedMap::new(),
        };
        let first = || listed.keys().map(|part| (*part, OrderedSet::new())).collect();
        points.entry(run.run.point as usize).or_insert_with(first).retain(|part, reasons| {
            // A run that ended early shows what had an effect, but not why the rest had none.
            reasons.extend(listed.get(part).filter(|_| run.failed.is_none()));
            listed.contains_key(part)
        });
    }
    points.values_mut().for_each(|unused| unused.retain(|_, reasons| !reasons.is_empty()));
    points
}

/// One variant of a scenario part, as written at some points, and where it had no effect.
struct PartVariant<'e> {
    text: String,
    unused: Vec<(&'e Point, &'e OrderedSet<Reason>)>,
    has_effect: bool,
}

fn part_warnings(
    experiment: &Experiment,
    part: Part,
    points: &OrderedMap<usize, UnusedParts>,
) -> Vec<String> {
    let mut versions: Vec<PartVariant<'_>> = Vec::new();
    for (index, unused) in points {
        let point = &experiment.points[*index];
        let Some(text) = describe_part(part, point) else { continue };
        let place = versions.iter().position(|version| version.text == text).unwrap_or_else(|| {
            versions.push(PartVariant { text, unused: Vec::new(), has_effect: false });
            versions.len() - 1
        });
        let version = &mut versions[place];
        match unused.get(&part) {
            Some(reasons) => version.unused.push((point, reasons)),
            None => version.has_effect = true,
        }
    }
    for version in versions.iter_mut().filter(|version| version.has_effect) {
        version.unused.retain(|(_, reasons)| could_have_missed_event(part, reasons));
    }
    let warning = |version: &PartVariant<'_>| {
        let points: Vec<&Point> = version.unused.iter().map(|(point, _)| *point).collect();
        let reasons: OrderedSet<&Reason> = version.unused.iter().flat_map(|(_, reasons)| *reasons).collect();
        let scenario = &points[0].scenario;
        let at =
            if points.len() < experiment.points.len() { describe_points(&points) } else { String::new() };
        let reasons: Vec<String> =
            reasons.into_iter().map(|reason| describe_reason(part, *reason, points[0])).collect();
        format!(
            "{} had no effect in any run{at}: {}",
            part_name(part, scenario, &version.text),
            reasons.join(", or ")
        )
    };
    versions.iter().filter(|version| !version.unused.is_empty()).map(warning).collect()
}

/// Whether a point where `part` had no effect may have missed an event. False for links, and for resources that nodes never used.
fn could_have_missed_event(part: Part, reasons: &OrderedSet<Reason>) -> bool {
    !matches!(part, Part::Link(_)) && !reasons.contains(&Reason::NotUsed)
}

/// Whether a key of the sweep sets this part or something in it. A key may call an element of a list by its index or its name.
fn is_set_by_key(part: Part, key: &str, scenario: &Scenario) -> bool {
    let named = |list: &str, name: &Option<Spanned<String>>| Some(format!("{list}.{}", name.as_ref()?.value));
    let other_path = match part {
        Part::Cpu if key.starts_with("class.") => {
            return !key.contains(".params.") && (key.ends_with(".cores") || key.ends_with(".speed"));
        }
        Part::Fault(_) if scenario.fault.len() == 1 => Some("fault".into()),
        Part::Workload(_) if scenario.workload.len() == 1 => Some("workload".into()),
        Part::Fault(index) => scenario.fault.get(index).and_then(|fault| named("fault", &fault.name)),
        Part::Workload(index) => {
            scenario.workload.get(index).and_then(|workload| named("workload", &workload.name))
        }
        _ => None,
    };
    other_path
        .into_iter()
        .chain([part.to_string()])
        .any(|path| key == path || key.starts_with(&format!("{path}.")))
}

/// The non-default settings of a part at a point. `None` for a check, or if the point lacks the part or sets nothing in it.
fn describe_part(part: Part, point: &Point) -> Option<String> {
    let scenario = &point.scenario;
    let text = match part {
        Part::Fault(index) => settings_text(scenario.fault.get(index)?),
        Part::Message(index) => settings_text(scenario.script.message.get(index)?),
        Part::Command(index) => settings_text(scenario.script.command.get(index)?),
        Part::Crash(index) => settings_text(scenario.script.crash.get(index)?),
        Part::Workload(index) => settings_text(scenario.workload.get(index)?),
        Part::Link(index) => settings_text(scenario.network.link.get(index)?),
        // Such a check is not judged, which has a warning of its own.
        Part::Check(_) => return None,
        Part::Network => settings_text(&scenario.network),
        Part::Disk => settings_text(&scenario.disk),
        Part::Cpu => describe_cpus(scenario),
    };
    (!text.is_empty()).then_some(text)
}

fn describe_cpus(scenario: &Scenario) -> String {
    let mut texts = vec![settings_text(&CpuSpec { step: None, ..scenario.cpu.clone() })];
    texts.retain(|text| !text.is_empty());
    let classes = scenario.class.iter().filter(|class| class.cpu != CpuOf::default());
    texts.extend(
        classes.map(|class| format!("{} of the class `{}`", settings_text(&class.cpu), class.name.value)),
    );
    texts.join("; ")
}

/// The name of a part in a warning: the name that the user gave it, or else its key and its settings.
fn part_name(part: Part, scenario: &Scenario, text: &str) -> String {
    let named =
        |list: &str, name: &Option<Spanned<String>>| Some(format!("the {list} `{}`", name.as_ref()?.value));
    let own = match part {
        Part::Fault(index) => named("fault", &scenario.fault[index].name),
        Part::Workload(index) => named("workload", &scenario.workload[index].name),
        _ => None,
    };
    own.unwrap_or_else(|| format!("`{part}` ({text})"))
}

/// Names the first few points, as in ` at protocol = bully; protocol = ring`.
fn describe_points(points: &[&Point]) -> String {
    let place = |point: &&Point| {
        let labels = point.labels.iter().map(|(axis, label)| format!("{axis} = {label}"));
        labels.collect::<Vec<_>>().join(", ")
    };
    let named: Vec<String> = points.iter().take(POINTS_NAMED_MAX).map(place).collect();
    match points.len() - named.len() {
        0 => format!(" at {}", named.join("; ")),
        more => format!(" at {} and {more} more", named.join("; ")),
    }
}

fn describe_reason(part: Part, reason: Reason, point: &Point) -> String {
    let run = &point.scenario.run;
    let duration = point.scenario.duration();
    let ends_early = run.end_when.is_some();
    match (part, reason) {
        (Part::Workload(_), Reason::NotDue) => "its clients sent no command".into(),
        (_, Reason::NotDue) if point.scenario.is_open_ended() => "it was not due before the run ended".into(),
        (Part::Command(_), Reason::NotDue) => format!("the run ends at {}", duration + run.heal),
        (_, Reason::NotDue) if ends_early => "it was not due before `run.end_when` or `run.duration`".into(),
        (_, Reason::NotDue) => format!("it was not due within `run.duration` = {duration}"),
        (Part::Workload(_), Reason::NoTarget) => "`to` never selected a node".into(),
        (Part::Command(_), Reason::NoTarget) => "its node never took it".into(),
        (Part::Link(_), Reason::NoTarget) => {
            "it selects no link, or later entries set all of its links".into()
        }
        (_, Reason::NoTarget) => "it found no target when it was due".into(),
        (Part::Crash(_), Reason::NoMatch) => "its node took no such step within `run.duration`".into(),
        (_, Reason::NoMatch) => {
            "it matched no message within `run.duration`, or only one that was lost or changed anyway".into()
        }
        (Part::Network, Reason::NotUsed) if point.ready.nature() == Nature::Servers => {
            "no node sent a packet".into()
        }
        (Part::Network, Reason::NotUsed) => "no node sent a message".into(),
        (Part::Cpu, Reason::NotUsed) => {
            "these keys apply to jobs, and no node ran a job that takes CPU time".into()
        }
        (_, Reason::NotUsed) => "no node used its disk".into(),
        (_, Reason::Undefined) => "its figure had no value".into(),
    }
}
