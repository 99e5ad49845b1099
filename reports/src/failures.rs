//! Failed commands. A refusal has no latency, so a system that refuses its hardest commands looks fast.

use std::collections::BTreeMap;

use crate::data::Data;
use crate::formula::Unit;
use crate::rows::{Column, Run, Value};

/// Failures matter from one in so many commands on, as censored values do.
const MANY_ONE_IN: u64 = 100;
/// So many failures are still a few, unless there are hardly more commands.
const FEW: u64 = 3;
const FEW_ONE_IN: u64 = 10;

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
}

impl Failed {
    /// If a metric may time requests: the worst of the points of these runs at which more than a few commands have failed.
    pub(crate) fn behind<'e>(metric: &Column, data: &Data<'e>, runs: &[&'e Run]) -> Option<Failed> {
        if times_requests(metric) { Failed::worst(by_point(data, runs).into_values()) } else { None }
    }

    pub(crate) fn worst(all: impl IntoIterator<Item = Failed>) -> Option<Failed> {
        all.into_iter().max_by(|one, other| one.share().total_cmp(&other.share()))
    }

    /// What the mark at a duration means.
    pub(crate) fn note(self) -> String {
        format!("Up to {} of the commands failed, so durations may be too low.", self.percentage())
    }

    fn is_many(self) -> bool {
        let one_in = if self.count > FEW { MANY_ONE_IN } else { FEW_ONE_IN };
        self.commands > 0 && self.count.saturating_mul(one_in) >= self.commands
    }

    fn share(self) -> f64 {
        self.count as f64 / self.commands as f64
    }

    fn percentage(self) -> String {
        match self.share() * 100.0 {
            percent @ ..9.95 => format!("{percent:.1} %"),
            // Rounding must not claim that nothing has succeeded.
            percent @ 99.5..100.0 => format!("{:.1} %", percent.min(99.9)),
            percent => format!("{percent:.0} %"),
        }
    }
}

/// The points at which more than a few commands have failed. Each is judged alone, so that healthy ones cannot hide it.
fn by_point<'e>(data: &Data<'e>, runs: &[&'e Run]) -> BTreeMap<u32, Failed> {
    let mut points: BTreeMap<u32, Failed> = BTreeMap::new();
    for run in runs {
        if let (Value::Number(count), Value::Number(commands)) =
            (data.value(run, "failed"), data.value(run, "commands"))
        {
            let failed = points.entry(run.point).or_default();
            failed.count = failed.count.saturating_add(*count as u64);
            failed.commands = failed.commands.saturating_add(*commands as u64);
        }
    }
    points.retain(|_, failed| failed.is_many());
    points
}

fn times_requests(metric: &Column) -> bool {
    Unit::named(&metric.unit).is_like(&Unit::named("s"))
        && !metric.name.split('_').any(|word| NOT_OF_REQUESTS.contains(&word))
}
