//! The checks and the metrics of the workloads.

use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::{Check, Metric};

use crate::scenario::{MaelstromSpec, MaelstromWorkload as Workload};

pub(crate) const WELL_FORMED: Check =
    Check { name: "well-formed", about: "each reply has the type and the fields that its request needs" };
pub(crate) const SERVED: Check = Check {
    name: "served",
    about: "each kind of request succeeds at least once, so that the run shows something",
};
pub(crate) const AVAILABLE: Check = Check {
    name: "available",
    about: "enough of the requests to nodes that are neither down nor paused succeed",
};
pub(crate) const ECHO: Check = Check { name: "echo", about: "each reply has the text of its request" };
pub(crate) const UNIQUE_IDS: Check = Check { name: "unique-ids", about: "no id is returned twice" };
pub(crate) const NOTHING_LOST: Check = Check {
    name: "nothing-lost",
    about: "the last read has each element that was acknowledged or read before",
};
pub(crate) const RIGHT_SUM: Check = Check {
    name: "right-sum",
    about: "each final read is the acknowledged sum, plus some of the deltas without an answer",
};
pub(crate) const LOGS_AGREE: Check = Check {
    name: "logs-agree",
    about: "no message is lost or doubled, no offset has two messages, no poll skips, and no poll or send goes back",
};
pub(crate) const ISOLATION: Check =
    Check { name: "isolation", about: "the transactions show no anomaly that their level forbids" };

// Maelstrom itself has none of these four. For logs, it does find what `final-reads` finds.
pub(crate) const FINAL_READS: Check = Check {
    name: "final-reads",
    about: "no final read lacks acknowledged data, and no read has data that nobody has sent (for sets, not in Maelstrom)",
};
pub(crate) const TRUE_ERRORS: Check = Check {
    name: "true-errors",
    about: "a linearizable history stays so with its errors 20 and 22 (not in Maelstrom)",
};
pub(crate) const NO_WRITE_CYCLES: Check = Check {
    name: "no-write-cycles",
    about: "no transactions overwrite each other in a cycle: G0 (not in Maelstrom)",
};
pub(crate) const WRITTEN_VALUES: Check = Check {
    name: "written-values",
    about: "each read of a register returns null, or a value that somebody has written (not in Maelstrom)",
};

pub(crate) const MESSAGES_PER_OPERATION: &str = "messages_per_operation";
pub(crate) const STABLE_LATENCY: &str = "stable_latency_ms";

/// What a run measures, in addition to what all runs with clients do.
pub(crate) const METRICS: [Metric; 2] = [
    Metric::number(
        MESSAGES_PER_OPERATION,
        "",
        "messages between nodes, and between nodes and services, for each operation of a client; lost ones count",
    ),
    Metric::samples(
        STABLE_LATENCY,
        "ms",
        "for sets and `broadcast`: from the acknowledgement of an element to the last read without it",
    ),
];

/// The checks that only this workload has.
pub(crate) const fn of_workload(workload: Workload) -> &'static [Check] {
    match workload {
        Workload::Echo => &[ECHO],
        Workload::UniqueIds => &[UNIQUE_IDS],
        Workload::Broadcast | Workload::GSet => &[NOTHING_LOST, FINAL_READS],
        Workload::GCounter | Workload::PnCounter => &[RIGHT_SUM],
        Workload::LinKv => &[LINEARIZABLE, TRUE_ERRORS],
        Workload::Kafka => &[LOGS_AGREE, FINAL_READS],
        Workload::TxnListAppend => &[ISOLATION],
        Workload::TxnRwRegister => &[ISOLATION, NO_WRITE_CYCLES, WRITTEN_VALUES],
    }
}

/// The checks of a protocol, and those of the workload.
pub(crate) fn checks_with(spec: &MaelstromSpec, mut checks: Vec<Check>) -> Vec<Check> {
    let added: Vec<Check> = of_workload(spec.workload.value)
        .iter()
        .copied()
        .chain(spec.availability.map(|_| AVAILABLE))
        .chain([WELL_FORMED, SERVED])
        .collect();
    // The built-in check would see no operations.
    checks.retain(|check| *check != LINEARIZABLE && added.iter().all(|other| other.name != check.name));
    checks.extend(added);
    checks
}
