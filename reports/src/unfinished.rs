//! Work that was dropped or left open. A side that does less needs less time, traffic and energy, and that is no gain.

use crate::chart::grouped;
use crate::data::Data;
use crate::failures::{self, percentage};
use crate::rows::{Role, Run, Value};

/// The metrics that dropping work cannot make look better.
const NEVER_IMPROVED: [&str; 6] = ["answered", "commands", "late", "late_share", "submitted", "validated"];

/// The column that says why the tasks of a run have failed.
pub(crate) const CAUSE: &str = "task_failure_cause";

/// The answer mentions work that has failed or was cancelled from this share on.
const DROPPED_SHARE_MIN: f64 = 0.01;
/// Any steady load leaves some work open, so the answer mentions that only from this share on.
const OPEN_SHARE_MIN: f64 = 0.1;
/// This many requests may well be under way when a healthy run ends.
const OPEN_PER_RUN_MAX: f64 = 3.0;

#[derive(Clone, Copy)]
enum Kind {
    Tasks,
    Commands,
}

impl Kind {
    const fn name(self) -> &'static str {
        match self {
            Self::Tasks => "tasks",
            Self::Commands => "commands",
        }
    }

    /// The metric that says how long each took.
    const fn duration(self) -> &'static str {
        match self {
            Self::Tasks => "response_s",
            Self::Commands => "latency_ms",
        }
    }
}

/// The work of one kind in some runs.
#[derive(Default)]
struct Work {
    all: f64,
    failed: f64,
    cancelled: f64,
    open: f64,
    /// The part of `open` that a healthy run leaves, too.
    under_way: f64,
}

impl Work {
    fn of<'e>(kind: Kind, data: &Data<'e>, runs: &[&'e Run]) -> Self {
        let under_way = |run: &&'e Run| {
            let work = Self::counted(kind, data, &[run]);
            // What has waited for longer than any finished request is stuck, however little it is.
            let stuck = if work.open < work.all {
                // Those that have failed are censored, too.
                (data.count_overdue(run, kind.duration()) - work.failed - work.cancelled).max(0.0)
            } else {
                work.open
            };
            (work.open - stuck).clamp(0.0, OPEN_PER_RUN_MAX)
        };
        Self { under_way: runs.iter().map(under_way).sum(), ..Self::counted(kind, data, runs) }
    }

    /// Without `under_way`.
    fn counted<'e>(kind: Kind, data: &Data<'e>, runs: &[&'e Run]) -> Self {
        let total = |name: &str| {
            let number = |run: &&'e Run| match data.value(run, name) {
                Value::Number(number) => *number,
                _ => 0.0,
            };
            runs.iter().map(number).sum::<f64>()
        };
        match kind {
            Kind::Tasks if data.metric("failed_tasks").or(data.metric("purged")).is_none() => Self::default(),
            Kind::Tasks => {
                let (all, cancelled) = (total("submitted"), total("cancelled"));
                let failed = total("failed_tasks") + total("purged");
                // Unlike the other counts, `open` includes the tasks of a warm-up.
                let open = total("open").min(all - total("validated") - failed - cancelled).max(0.0);
                Self { all, failed, cancelled, open, under_way: 0.0 }
            }
            Kind::Commands => Self {
                all: total("commands"),
                failed: total("failed"),
                cancelled: 0.0,
                under_way: 0.0,
                // The clients' metric has its longer name if the protocol has taken the short one.
                open: total(if data.metric("open_commands").is_some() { "open_commands" } else { "open" }),
            },
        }
    }

    fn unfinished_share(&self) -> Option<f64> {
        (self.all > 0.0).then(|| ((self.failed + self.cancelled + self.open) / self.all).min(1.0))
    }

    /// The part that could hide behind these metrics. A count of failures hides open work, but no failures.
    fn hidden_by(mut self, metrics: &[&str]) -> Self {
        for metric in metrics {
            match *metric {
                "failed" | "failed_tasks" | "purged" | "workflows_failed" => self.failed = 0.0,
                "cancelled" => self.cancelled = 0.0,
                "open" | "open_commands" => (self.open, self.under_way) = (0.0, 0.0),
                _ => {}
            }
        }
        self
    }

    /// The share that counts against a side. A slower side has more commands under way, and has dropped none of them.
    fn dropped_share(mut self, kind: Kind) -> Option<f64> {
        if matches!(kind, Kind::Commands) {
            self.open -= self.under_way;
        }
        self.unfinished_share()
    }

    fn is_notable(&self, kind: Kind) -> bool {
        let is_much_open = self.open - self.under_way >= OPEN_SHARE_MIN * self.all;
        // Failed commands have their own sentence, with the reason.
        let is_much_dropped =
            matches!(kind, Kind::Tasks) && self.failed + self.cancelled >= DROPPED_SHARE_MIN * self.all;
        self.all > 0.0 && (is_much_open || is_much_dropped)
    }

    /// `12 failed, 3 open at the end`.
    fn counts(&self) -> String {
        let counts = [(self.failed, "failed"), (self.cancelled, "cancelled"), (self.open, "open at the end")];
        let counts = counts.into_iter().filter(|(count, _)| *count > 0.0);
        counts
            .map(|(count, what)| format!("{} {what}", grouped(&count.to_string())))
            .collect::<Vec<_>>()
            .join(", ")
    }
}

/// The unfinished work of one side of a comparison.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shares {
    /// The share that counts against each run, with its seed.
    pub(crate) of_runs: Vec<(u64, f64)>,
    /// The share of all runs together, as the other sentences of a report give it.
    pub(crate) pooled: f64,
}

/// The shares are empty unless one of `metrics` is a figure of a whole run.
pub(crate) fn shares<'e>(metrics: &[&str], data: &Data<'e>, runs: &[&'e Run]) -> Shares {
    if !metrics.iter().any(|metric| is_of_whole_run(metric, data)) {
        return Shares::default();
    }
    let larger_share = |runs: &[&'e Run], share: fn(Work, Kind) -> Option<f64>| {
        let of_kind = |kind| share(Work::of(kind, data, runs).hidden_by(metrics), kind);
        [Kind::Tasks, Kind::Commands].into_iter().filter_map(of_kind).reduce(f64::max)
    };
    let of_run = |run: &&'e Run| Some((run.seed, larger_share(&[run], Work::dropped_share)?));
    Shares {
        of_runs: runs.iter().filter_map(of_run).collect(),
        pooled: larger_share(runs, |work, _| work.unfinished_share()).unwrap_or_default(),
    }
}

/// A metric with many values in a run has censored ones for its unfinished work instead.
fn is_of_whole_run(metric: &str, data: &Data<'_>) -> bool {
    let stem = metric.rsplit_once('.').and_then(|(stem, _)| data.metric(stem));
    data.metric(metric).is_some_and(|column| column.role == Role::Metric)
        && stem.is_none_or(|stem| stem.role != Role::Sample)
        && !NEVER_IMPROVED.contains(&metric)
}

/// The line beside the answer. `None` if nearly all work was finished.
pub(crate) fn sentences(data: &Data<'_>) -> Option<String> {
    let of_kinds = [Kind::Tasks, Kind::Commands].into_iter().filter_map(|kind| sentence(kind, data));
    let all: Vec<String> = failures::sentence(data).into_iter().chain(of_kinds).collect();
    (!all.is_empty()).then(|| all.join(" "))
}

/// What qualifies a figure of these metrics in some runs, if it is one of whole runs that have left much of their work.
pub(crate) fn note<'e>(metrics: &[&str], data: &Data<'e>, runs: &[&'e Run]) -> Option<String> {
    if !metrics.iter().any(|metric| is_of_whole_run(metric, data) && failures::may_concern_requests(metric)) {
        return None;
    }
    let points = data.by_keys(&data.varying(runs), runs);
    let of_kind = |kind: Kind| {
        let shares = points.iter().filter_map(|runs| {
            let work = Work::of(kind, data, runs).hidden_by(metrics);
            let have_many_failed = work.failed >= DROPPED_SHARE_MIN * work.all
                && work.failed > OPEN_PER_RUN_MAX * runs.len() as f64;
            if have_many_failed || work.is_notable(kind) { work.unfinished_share() } else { None }
        });
        let bound = if points.len() > 1 { "Up to " } else { "" };
        Some(format!(
            "{bound}{} of the {} did not finish.",
            percentage(shares.reduce(f64::max)?),
            kind.name()
        ))
    };
    [Kind::Tasks, Kind::Commands].into_iter().find_map(of_kind)
}

/// Speaks of the point with the largest share. Each is judged alone, so that healthy ones cannot hide it.
fn sentence<'e>(kind: Kind, data: &Data<'e>) -> Option<String> {
    let notable = |runs: Vec<&'e Run>| {
        let work = Work::of(kind, data, &runs);
        let share = work.unfinished_share()?;
        work.is_notable(kind).then_some((share, work, runs))
    };
    let points: Vec<_> = data.points().into_values().filter_map(notable).collect();
    let (share, work, runs) = points.iter().max_by(|one, other| one.0.total_cmp(&other.0))?;
    let place = data.labels(&data.varying(&Vec::from_iter(&data.experiment.runs)), runs[0]);
    let place = if place.is_empty() { place } else { format!(" at {place}") };
    let others = match points.len() - 1 {
        0 => String::new(),
        1 => ", and some at one other point".into(),
        count => format!(", and some at {count} other points"),
    };
    let cause = match crate::tables::commonest(data, CAUSE, runs) {
        Some((cause, _)) if matches!(kind, Kind::Tasks) && work.failed > 0.0 => {
            format!(" Most often, a task failed because {cause}.")
        }
        _ => String::new(),
    };
    let (share, what) = (percentage(*share), kind.name());
    Some(format!("{share} of the {what} did not finish{place} ({}){others}.{cause}", work.counts()))
}
