//! The titles by which the columns of a table of jobs are recognised.
//!
//! Titles are compared in lower case, without signs between their words, and without their unit. In each list, an earlier name
//! wins over a later one.

use seedbed_contract::settings::Bytes;
use seedbed_contract::table::unit::size_unit;
use seedbed_contract::table::{Unit, words};

use super::keys::CoreShare;

/// A quantity of a job.
#[derive(Clone, Copy, Debug)]
pub(super) struct Role {
    /// Its key in `columns`.
    pub(super) key: &'static str,
    pub(super) names: &'static [&'static str],
    kind: Kind,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Kind {
    Moment,
    Span,
    Cores,
    Size,
    Plain,
}

pub(super) const ARRIVAL: Role = Role {
    key: "arrival",
    kind: Kind::Moment,
    names: &[
        "arrival",
        "arrived",
        "arrive",
        "submit",
        "submitted",
        "submission",
        "sub",
        "release",
        "queued",
        "enqueued",
        "creation",
        "created",
        "create",
    ],
};
/// Titles that mean the arrival only if no other column tells it.
pub(super) const BARE_TIME: Role =
    Role { key: "arrival", kind: Kind::Span, names: &["timestamp", "time", "ts"] };
pub(super) const START: Role =
    Role { key: "start", kind: Kind::Moment, names: &["start", "started", "starting", "begin", "scheduled"] };
pub(super) const END: Role = Role {
    key: "end",
    kind: Kind::Moment,
    names: &["end", "ended", "finish", "finished", "completion", "completed", "stop", "deletion", "deleted"],
};
pub(super) const DURATION: Role = Role {
    key: "duration",
    kind: Kind::Span,
    names: &[
        "duration",
        "runtime",
        "executiontime",
        "exectime",
        "runningtime",
        "actualruntime",
        "actualduration",
        "elapsedraw",
        "elapsed",
        "elapsedtime",
        "servicetime",
        "processingtime",
        "bursttime",
        "burst",
    ],
};
/// Titles that mean the run time if no other column tells it. Otherwise, they mean the estimate.
pub(super) const WALL_TIME: Role =
    Role { key: "duration", kind: Kind::Span, names: &["walltime", "wallclock"] };
pub(super) const ESTIMATE: Role = Role {
    key: "estimate",
    kind: Kind::Span,
    names: &[
        "estimate",
        "estimatedruntime",
        "estimatedduration",
        "estimatedtime",
        "runtimeestimate",
        "requestedtime",
        "requestedruntime",
        "requestedwalltime",
        "reqtime",
        "timelimit",
        "walltime",
        "wallclock",
    ],
};
/// Slurm's time limit in minutes. Its default layout cuts the title.
pub(super) const LIMIT_IN_MINUTES: Role =
    Role { key: "estimate", kind: Kind::Plain, names: &["timelimitraw", "timelimitr"] };
pub(super) const DEADLINE: Role =
    Role { key: "deadline", kind: Kind::Moment, names: &["relativedeadline", "deadline"] };
pub(super) const DUE: Role = Role { key: "due", kind: Kind::Moment, names: &["absolutedeadline", "due"] };
pub(super) const REQUESTED_CORES: Role = Role {
    key: "cores",
    kind: Kind::Cores,
    names: &[
        "requestedcores",
        "requestedprocessors",
        "requestedcpus",
        "requestedcpu",
        "requestednumberofresources",
        "reqcores",
        "reqnprocs",
        "reqprocs",
        "reqcpus",
        "cpurequest",
        "cpurequested",
        "plancpu",
    ],
};
pub(super) const CORES: Role = Role {
    key: "cores",
    kind: Kind::Cores,
    names: &[
        "cores",
        "ncores",
        "numcores",
        "corecount",
        "cpucores",
        "cpus",
        "ncpus",
        "numcpus",
        "numcpu",
        "cpunum",
        "cpucount",
        "cpu",
        "vcpus",
        "vcpu",
        "processors",
        "numprocessors",
        "procs",
        "nprocs",
        "nproc",
        "numprocs",
        "allocatedprocessors",
        "alloccpus",
        "millicores",
    ],
};
pub(super) const RAM: Role = Role {
    key: "ram",
    kind: Kind::Size,
    names: &["ram", "memoryrequest", "requestedmemory", "reqmem", "planmem", "memory", "mem"],
};
/// No title stands for the sizes of data, because most logs count in them what a job has read from its own disks.
pub(super) const INPUT: Role = Role { key: "input", kind: Kind::Size, names: &[] };
pub(super) const OUTPUT: Role = Role { key: "output", kind: Kind::Size, names: &[] };
pub(super) const USER: Role = Role {
    key: "user",
    kind: Kind::Plain,
    names: &["user", "username", "userid", "uid", "owner", "tenant", "subscriptionid"],
};
pub(super) const PRIORITY: Role = Role { key: "priority", kind: Kind::Plain, names: &["priority", "prio"] };
pub(super) const STATUS: Role = Role { key: "status", kind: Kind::Plain, names: &["status", "state"] };
/// It multiplies the load, so only its key selects it.
pub(super) const TASKS: Role = Role { key: "tasks", kind: Kind::Plain, names: &[] };
/// A table with such a column may have several rows for one job.
pub(super) const EVENT: Role =
    Role { key: "event", kind: Kind::Plain, names: &["event", "eventtype", "instanceeventstype"] };

/// What may stand before any name.
const SUBJECTS: [&str; 5] = ["", "job", "task", "vm", "pod"];
/// What may follow the name of a point in time.
const MOMENTS: [&str; 7] = ["", "time", "timestamp", "at", "date", "datetime", "ts"];

impl Role {
    /// The position among the [`names`](Self::names) of the one that a title has.
    pub(super) fn rank(self, title: &str) -> Option<usize> {
        let outside = title.split(['(', '[']).next().unwrap_or_default();
        // Its capitals would split `MiB` into two words.
        let outside = &outside.replace("iB", "ib");
        let mut words = words(outside);
        let ends_in_unit = match self.kind {
            Kind::Moment | Kind::Span => Unit::of_moment(outside).is_some(),
            Kind::Cores => words.last().is_some_and(|word| share_named(word).is_some()),
            Kind::Size => words.last().is_some_and(|word| size_unit(word).is_some()),
            Kind::Plain => false,
        };
        if ends_in_unit && words.len() > 1 {
            words.pop();
            words.pop_if(|word| word.eq_ignore_ascii_case("in"));
        }
        let joined = words.concat().to_lowercase();
        let endings = if self.kind == Kind::Moment { MOMENTS.as_slice() } else { &[""] };
        self.names.iter().position(|name| {
            let mut rests =
                SUBJECTS.iter().filter_map(|subject| joined.strip_prefix(subject)?.strip_prefix(name));
            rests.any(|rest| endings.contains(&rest))
        })
    }
}

/// The unit of cores that a title names.
pub(super) fn core_share(title: &str) -> Option<CoreShare> {
    // Alibaba's traces count `plan_cpu` in percent.
    if title.contains('%') || title.eq_ignore_ascii_case("plan_cpu") {
        return Some(CoreShare::Percent);
    }
    words(title).into_iter().find_map(share_named)
}

fn share_named(word: &str) -> Option<CoreShare> {
    match word.to_lowercase().as_str() {
        "percent" | "pct" => Some(CoreShare::Percent),
        "milli" | "millis" | "millicores" => Some(CoreShare::Milli),
        _ => None,
    }
}

/// The unit of memory that a title names.
pub(super) fn size(title: &str) -> Option<Bytes> {
    size_unit(words(&title.replace("iB", "ib").replace("kB", "kb")).last()?)
}
