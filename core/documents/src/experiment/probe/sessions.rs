//! Counts what sessions cost, also those that a crash or the end of the run cuts off.

use seedbed_contract::Findings;

use crate::reconcile::{Counters, SessionOutcome};
use crate::replica::Replica;

/// How far a session has come.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Progress {
    /// It has found no difference, and the replicas may well be equal.
    NoDifference,
    Comparing,
    Transferring,
    Done,
}

/// A session has ended with this outcome, or was given up.
pub(super) fn count_ended(
    outcome: Option<SessionOutcome>,
    cost: Counters,
    documents: u64,
    document_bytes: u64,
    findings: &mut Findings,
) {
    let progress = match outcome {
        Some(SessionOutcome::Equal) => Progress::NoDifference,
        Some(_) => Progress::Done,
        None => Progress::of_unfinished(cost),
    };
    count(progress, cost, documents, document_bytes, findings);
    if outcome == Some(SessionOutcome::Failed) {
        findings.add("inexact_sessions", 1.0);
    }
    if outcome.is_none() {
        findings.add("given_up", 1.0);
    }
}

/// The sessions that this replica has opened will report no end.
pub(super) fn count_open(replica: &Replica, findings: &mut Findings) {
    for open in replica.open_sessions() {
        let progress =
            if open.has_compared { Progress::Transferring } else { Progress::of_unfinished(open.cost) };
        count(progress, open.cost, open.documents, open.document_bytes, findings);
    }
}

impl Progress {
    /// Between equal replicas, the first answer ends a session. So one that goes on has found a difference.
    const fn of_unfinished(cost: Counters) -> Self {
        if cost.round_trips > 0 { Self::Comparing } else { Self::NoDifference }
    }
}

fn count(progress: Progress, cost: Counters, documents: u64, document_bytes: u64, findings: &mut Findings) {
    findings.add("sessions", 1.0);
    findings.add("session_bytes", cost.bytes as f64);
    findings.add("document_bytes", document_bytes as f64);
    findings.add("documents_moved", documents as f64);
    findings.add("items_touched", cost.items as f64);
    if progress == Progress::NoDifference {
        return;
    }
    let has_compared = progress != Progress::Comparing;
    let costs = [
        ("sync_bytes", cost.bytes, has_compared),
        ("sync_all_bytes", cost.bytes + document_bytes, progress == Progress::Done),
        ("sync_round_trips", cost.round_trips, has_compared),
    ];
    for (metric, value, is_final) in costs {
        if is_final {
            findings.sample(metric, value as f64);
        } else {
            findings.unfinished(metric, value as f64);
        }
    }
}
