//! Notes for scenarios that are valid, but hardly ask what their authors mean. Each says what to write, and falls silent once that
//! key is written, with whatever value.

use seedbed_contract::Duration;
use seedbed_contract::settings::{self, Bytes, Node, Setting};
use seedbed_sim::distribution::DistributionSpec;

use crate::format::{self, Document};
use crate::registry::Registry;
use crate::scenario::{Arrivals, DURATION_MAX, DiskLoss, Fault, Scenario, What, Workload};

/// A note, and when it applies.
type Rule = (fn(&Written<'_>) -> bool, &'static str);

const OF_ALL: [Rule; 3] = [
    (
        |it| {
            let is_endless = |fault: &Fault| {
                fault.every.is_some()
                    && fault.lasts.is_none()
                    && fault.count >= u64::from(it.scenario.cluster.nodes)
            };
            it.faults().any(|fault| matches!(fault.what, What::Crash { .. }) && is_endless(fault))
                && it.is_about("failover_ms")
        },
        "A node that crashes without `lasts` stays down, so repeated crashes leave ever fewer nodes. To let it return, write `lasts`.",
    ),
    (
        |it| it.is_about("reunion_ms") && it.workloads().any(never_stops),
        "Clients also write during healing, so the replicas need not agree at any moment. For `reunion_ms`, set `workload.stop` to \
         `run.duration`.",
    ),
    (
        |it| {
            let ends_by_itself = |fault: &Fault| fault.lasts.is_some() && fault.every.is_none();
            it.is_about("reunion_ms") && !it.scenario.fault.is_empty() && it.faults().all(ends_by_itself)
        },
        "`reunion_ms` counts from `run.duration`, and not from the end of a fault's `lasts`. To measure from the end of the fault, \
         remove `lasts`, and let `run.duration` end it.",
    ),
];

const OF_SCHEDULER: [Rule; 3] = [
    (
        |it| it.is_about("latency_ms"),
        "`latency_ms` ends when the hub accepts a submission. For the time until a task is done, use `response_s` or `job_response_s`.",
    ),
    (
        |it| it.param("stragglers").and_then(read::<u32>) > Some(0) && it.param("lease").is_none(),
        "An expired lease also starts another copy, after 60 s or more. To see the effect of `stragglers` alone, raise `params.lease`.",
    ),
    (
        |it| {
            let queue = it.document.find("policy.queue").or_else(|| it.param("queue")).and_then(Node::text);
            let has_own_deadlines =
                |workload: &Workload| ["jobs", "workflow"].iter().any(|key| has_key(workload, key));
            queue == Some("edf") && it.workloads().count() == 1 && !it.workloads().any(has_own_deadlines)
        },
        "All tasks of a workload have the same `deadline` after their arrival, so `edf` takes them in the order of `fifo`. Write a \
         workload for each deadline.",
    ),
];

const OF_DOCUMENTS: [Rule; 4] = [
    (
        |it| {
            let is_partial_quorum = |workload: &Workload| {
                let [reads, writes] =
                    ["read_copies", "write_copies"].map(|key| command::<u32>(workload, key).unwrap_or(1));
                reads > 1 && reads + writes <= it.scenario.cluster.nodes
            };
            it.is_about("stale_reads") && it.has_one_latency() && it.workloads().any(is_partial_quorum)
        },
        "Under one constant latency, a write reaches all replicas before a quorum read ends, which hides stale reads. Give \
         `network.latency` a distribution.",
    ),
    (
        |it| {
            let is_about_sessions = ["params.method", "params.every", "policy.peer", "policy.reconcile"]
                .iter()
                .any(|key| it.is_swept(key));
            let has_writers = it.workloads().next().is_some() && it.scenario.fault.is_empty();
            is_about_sessions && has_writers && it.param("push").is_none()
        },
        "Pushes deliver most writes before anti-entropy does. To compare its methods, peers or intervals alone, write `params.push = 0`.",
    ),
    (
        |it| {
            let creates_documents = |workload: &Workload| {
                has_key(workload, "field")
                    || has_key(workload, "script")
                    || command(workload, "puts") != Some(0.0)
            };
            it.workloads().next().is_some()
                && !it.workloads().any(creates_documents)
                && it.param("preload").is_none()
        },
        "Without puts, no document exists, and each command counts as `absent`. To have them from the start, write `command.field`.",
    ),
    (
        |it| {
            it.workloads().any(|workload| {
                // A share of 1 leaves no room for the other kind.
                let [puts, updates] = ["puts", "updates"].map(|key| command::<f64>(workload, key));
                puts.is_some() != updates.is_some() && puts.or(updates) < Some(1.0)
            })
        },
        "By default, 20 % of the commands are puts, and 40 % are updates. To choose the share of writes, write both `puts` and `updates`.",
    ),
];

/// The time by which `files` has its leader and its `stored` files, on a fast network.
const STORING: Duration = Duration::from_millis(1_500);
/// The default of `repair_after`.
const REPAIR_AFTER: Duration = Duration::from_secs(60);
/// The largest file that the catalogue holds itself.
const INLINE_MAX: Bytes = Bytes(4 << 10);

const OF_FILES: [Rule; 5] = [
    (
        |it| {
            it.workloads().any(|workload| command(workload, "stored") == Some(true))
                && it
                    .faults()
                    .any(|fault| destroys_disks(fault) && first_time(fault).is_some_and(|at| at < STORING))
        },
        "A fault strikes before the `stored` files are stored, which takes about 1.5 s. To strike them, schedule it at 2 s or later.",
    ),
    (
        |it| {
            let network = &it.scenario.network;
            it.is_about("download_latency_ms")
                && network.uplink.is_some()
                && network.downlink.is_none()
                && it.scenario.class.is_empty()
        },
        "A download comes from several holders at once, and so may exceed `network.uplink`. To limit it, write `network.downlink`, too.",
    ),
    (
        |it| {
            let Some(end) = it.expected_end() else { return false };
            let is_late = |fault: &Fault| {
                destroys_disks(fault)
                    && fault.lasts.is_none()
                    && first_time(fault).is_some_and(|at| at < end && at + REPAIR_AFTER >= end)
            };
            it.is_about("repair")
                && it.param("repair_after").is_none()
                && it.scenario.run.heal.is_zero()
                && it.faults().any(is_late)
        },
        "The run ends before the copies of a lost node are replaced, which begins after 60 s. To see the repair, raise `run.duration`, or \
         lower `params.repair_after`.",
    ),
    (
        |it| it.scenario.duration() >= Duration::from_secs(86_400) && it.param("heartbeat").is_none(),
        "Heartbeats make such a long run slow. Copy the slow timers of the built-in scenario `files-year`.",
    ),
    (
        |it| {
            let is_inline = |workload: &Workload| {
                command::<Vec<Bytes>>(workload, "sizes")
                    .is_some_and(|sizes| sizes.iter().all(|size| *size <= INLINE_MAX))
            };
            it.workloads().next().is_some() && it.workloads().all(is_inline)
        },
        "Files of up to 4 KiB have no chunks, because the catalogue holds them. To study copies, codes or repair, write larger `sizes`.",
    ),
];

/// The notes for one point of a sweep, which was read from this document.
pub(super) fn notes(
    scenario: &Scenario,
    point: &format::Point,
    document: &Document,
    registry: &Registry,
) -> Vec<&'static str> {
    let of_core: &[Rule] = match registry.stored_name(&scenario.protocol) {
        "scheduler" => &OF_SCHEDULER,
        "documents" => &OF_DOCUMENTS,
        "files" => &OF_FILES,
        _ => &[],
    };
    let params = registry.params(&scenario.protocol, scenario.params.as_ref());
    let written = Written { scenario, point, document, params };
    OF_ALL.iter().chain(of_core).filter(|(applies, _)| applies(&written)).map(|(_, note)| *note).collect()
}

/// A scenario as its author wrote it. Typed parameters cannot tell a default from the same value in the file.
struct Written<'a> {
    scenario: &'a Scenario,
    point: &'a format::Point,
    document: &'a Document,
    params: Node,
}

impl Written<'_> {
    fn param(&self, key: &str) -> Option<&Node> {
        self.params.table()?.find(key)
    }

    fn is_swept(&self, key: &str) -> bool {
        self.point.overlay.iter().any(|(swept, _)| swept.value == key)
    }

    /// Whether a chart, a table, an answer or a check names the metric, or a statistic of it.
    fn is_about(&self, metric: &str) -> bool {
        let words = crate::plan::latencies::words_of_readers(self.document.root());
        words.iter().any(|word| {
            word.strip_prefix(metric).is_some_and(|rest| rest.is_empty() || rest.starts_with('_'))
        })
    }

    fn workloads(&self) -> impl Iterator<Item = &Workload> {
        self.scenario.workload.iter()
    }

    fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.scenario.fault.iter()
    }

    /// About when a run ends, unless only the run can tell.
    fn expected_end(&self) -> Option<Duration> {
        let end_of = |workload: &Workload| match (&workload.arrivals, workload.stop) {
            (_, Some(stop)) => Some(stop),
            (Arrivals::Constant { every } | Arrivals::Poisson { every }, None) => Some(
                workload.start
                    + Duration::from_nanos(
                        every.as_nanos().checked_mul(workload.count)?.min(DURATION_MAX.as_nanos()),
                    ),
            ),
            _ => None,
        };
        let mut extending =
            self.workloads().filter(|workload| self.scenario.is_open_ended() && workload.is_finite());
        extending.try_fold(self.scenario.duration(), |end, workload| Some(end.max(end_of(workload)?)))
    }

    fn has_one_latency(&self) -> bool {
        let network = &self.scenario.network;
        network
            .latency
            .as_ref()
            .is_none_or(|latency| matches!(latency.value, DistributionSpec::Constant { .. }))
            && network.map.is_none()
            && network.link.is_empty()
            && self.scenario.fault.is_empty()
    }
}

/// A wrong value is reported where the protocol reads it.
fn read<T: Setting>(node: &Node) -> Option<T> {
    settings::read(node).ok()
}

fn command_key<'a>(workload: &'a Workload, key: &str) -> Option<&'a Node> {
    workload.command.as_ref()?.table()?.find(key)
}

fn has_key(workload: &Workload, key: &str) -> bool {
    command_key(workload, key).is_some()
}

fn command<T: Setting>(workload: &Workload, key: &str) -> Option<T> {
    read(command_key(workload, key)?)
}

fn never_stops(workload: &Workload) -> bool {
    !workload.is_finite() && !has_key(workload, "script")
}

/// Whether the fault takes nodes away with their disks.
fn destroys_disks(fault: &Fault) -> bool {
    matches!(fault.what, What::Leave { .. } | What::Crash { disk: DiskLoss::Everything, .. })
}

fn first_time(fault: &Fault) -> Option<Duration> {
    fault.at.as_ref()?.as_slice().iter().copied().min()
}
