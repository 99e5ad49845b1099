//! Failed commands. A refusal has no latency, so a system that refuses its hardest commands looks fast.

use seedbed_sort::ordered::OrderedMap;

use crate::data::Data;
use crate::formula::Unit;
use crate::requests::{FAILED, RequestCount, RequestTables};
use crate::rows::{Column, Run, Value};

/// Failures matter from one in N commands on, as censored values do.
const MANY_ONE_IN: u64 = 100;
/// Up to N failures are still a few, unless there are hardly more commands.
const FEW: u64 = 3;
const FEW_ONE_IN: u64 = 10;

/// The reason of a command whose client has given up.
pub const TIMED_OUT: &str = "timed out";

/// The words in the names of durations that a fault begins, or that are not measured. Any other duration may be that of requests.
const NOT_OF_REQUESTS: [&str; 15] = [
    "blacklist",
    "brain",
    "copy",
    "detection",
    "dissemination",
    "election",
    "failover",
    "formula",
    "leader",
    "leaderless",
    "recovery",
    "repair",
    "silence",
    "suspicion",
    "unavailable",
];

/// How many of some commands have failed.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct Failed {
    count: u64,
    commands: u64,
    /// Whether these are only the commands of a [`FailingKind`].
    is_of_one_kind: bool,
}

/// The commands of one workload and kind, of which a large share has failed. Many other commands must not hide that.
pub(crate) struct FailingKind<'e> {
    workload: u32,
    kind: &'e str,
    failed: Failed,
}

impl<'e> FailingKind<'e> {
    /// The worst one of each point that has any.
    pub(crate) fn by_point(requests: &'e RequestTables) -> OrderedMap<u32, Self> {
        let mut all: OrderedMap<(u32, u32, &str), Failed> = OrderedMap::new();
        for row in &requests.counts {
            let failed = all.entry((row.point, row.workload, &row.kind)).or_default();
            failed.add(if row.reason.is_empty() { 0 } else { row.requests }, row.requests);
        }
        all.retain(|_, failed| {
            failed.count > FEW && failed.count.saturating_mul(FEW_ONE_IN) >= failed.commands
        });
        let mut worst: OrderedMap<u32, Self> = OrderedMap::new();
        for ((point, workload, kind), failed) in all {
            if worst.get(&point).is_none_or(|known| known.failed.share() < failed.share()) {
                worst.insert(
                    point,
                    Self { workload, kind, failed: Failed { is_of_one_kind: true, ..failed } },
                );
            }
        }
        worst
    }

    fn has(&self, row: &RequestCount) -> bool {
        row.workload == self.workload && row.kind == self.kind
    }
}

/// The line beside the answer: the share and the commonest reason, at the point with the largest share.
pub(crate) fn sentence(data: &Data<'_>) -> Option<String> {
    let runs: Vec<&Run> = data.experiment.runs.iter().collect();
    let points = by_point(data, &runs);
    let worst = Failed::worst(points.values().copied())?;
    let run = runs.iter().find(|run| points.get(&run.point) == Some(&worst))?;
    let kind = if worst.is_of_one_kind { data.failing_kinds.get(&run.point) } else { None };
    let which = kind.map_or_else(String::new, |it| format!(" `{}` of `workload.{}`", it.kind, it.workload));
    let mut text = format!("{} of the commands{which} failed", worst.percentage());
    let place = data.labels(&data.varying(&runs), run);
    if !place.is_empty() {
        text += &format!(" at {place}");
    }
    let reason = commonest_reason(data, run.point, kind);
    if let Some(reason) = reason {
        text += &format!(" (most often: {reason})");
    }
    let others = points.iter().filter(|(point, _)| **point != run.point);
    match Failed::worst(others.map(|(_, failed)| *failed)) {
        Some(next) if points.len() == 2 => text += &format!(", and {} at one other point", next.percentage()),
        Some(next) => {
            text += &format!(", and up to {} at {} other points", next.percentage(), points.len() - 1)
        }
        None => {}
    }
    Some(text + if reason == Some(TIMED_OUT) { ". Clients give up after `workload.timeout`." } else { "." })
}

/// Older folders have no reasons.
fn commonest_reason<'e>(data: &Data<'e>, point: u32, kind: Option<&FailingKind<'_>>) -> Option<&'e str> {
    let mut counts: OrderedMap<&str, u128> = OrderedMap::new();
    let failures = data.requests.counts.iter().filter(|row| row.point == point && !row.reason.is_empty());
    for row in failures.filter(|row| kind.is_none_or(|kind| kind.has(row))) {
        *counts.entry(&row.reason).or_default() += u128::from(row.requests);
    }
    counts.into_iter().max_by_key(|(_, count)| *count).map(|(reason, _)| reason)
}

impl Failed {
    /// `None` for a run without commands.
    pub(crate) fn of_run<'e>(data: &Data<'e>, run: &'e Run) -> Option<Failed> {
        match (data.value(run, FAILED), data.value(run, "commands")) {
            (Value::Number(count), Value::Number(commands @ 1.0..)) => {
                Some(Failed { count: *count as u64, commands: *commands as u64, is_of_one_kind: false })
            }
            _ => None,
        }
    }

    /// If a metric may time requests: the worst of the points of these runs at which more than a few commands have failed.
    pub(crate) fn behind<'e>(metric: &Column, data: &Data<'e>, runs: &[&'e Run]) -> Option<Failed> {
        if times_requests(metric) { Failed::worst(by_point(data, runs).into_values()) } else { None }
    }

    pub(crate) fn worst(all: impl IntoIterator<Item = Failed>) -> Option<Failed> {
        all.into_iter().max_by(|one, other| one.share().total_cmp(&other.share()))
    }

    /// What the mark at a duration means.
    pub(crate) fn note(self) -> String {
        let which = if self.is_of_one_kind { " of one kind" } else { "" };
        format!("Up to {} of the commands{which} failed, so durations may be too low.", self.percentage())
    }

    fn add(&mut self, count: u64, commands: u64) {
        self.count = self.count.saturating_add(count);
        self.commands = self.commands.saturating_add(commands);
    }

    fn is_many(self) -> bool {
        let one_in = if self.count > FEW { MANY_ONE_IN } else { FEW_ONE_IN };
        self.count.saturating_mul(one_in) >= self.commands
    }

    pub(crate) fn share(self) -> f64 {
        self.count as f64 / self.commands as f64
    }

    fn percentage(self) -> String {
        percentage(self.share())
    }
}

pub(crate) fn percentage(share: f64) -> String {
    match share * 100.0 {
        percent @ ..9.95 => format!("{percent:.1} %"),
        // Rounding must not claim that nothing has succeeded.
        percent @ 99.5..100.0 => format!("{:.1} %", percent.min(99.9)),
        percent => format!("{percent:.0} %"),
    }
}

/// The points at which more than a few commands have failed. Each is judged alone, so that healthy ones cannot hide it.
fn by_point<'e>(data: &Data<'e>, runs: &[&'e Run]) -> OrderedMap<u32, Failed> {
    let mut points: OrderedMap<u32, Failed> = OrderedMap::new();
    for run in runs {
        if let Some(own) = Failed::of_run(data, run) {
            points.entry(run.point).or_default().add(own.count, own.commands);
        }
    }
    let notable = |(point, failed): (u32, Failed)| {
        Some((point, if failed.is_many() { failed } else { data.failing_kinds.get(&point)?.failed }))
    };
    points.into_iter().filter_map(notable).collect()
}

fn times_requests(metric: &Column) -> bool {
    Unit::named(&metric.unit).is_like(&Unit::named("s")) && may_concern_requests(&metric.name)
}

pub(crate) fn may_concern_requests(metric: &str) -> bool {
    !metric.split('_').any(|word| NOT_OF_REQUESTS.contains(&word))
}
