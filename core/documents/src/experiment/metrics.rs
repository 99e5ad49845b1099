//! The metrics that the probe of replicas measures.

use seedbed_contract::{Directions, Metric};

/// Custom CRDTs have it, too.
pub const VISIBILITY: Metric = Metric::samples(
    "visibility_ms",
    "ms",
    "from an acknowledged write or deletion until another replica has it, for each replica",
);
/// Custom CRDTs have it, too.
pub const SPREAD: Metric =
    Metric::samples("spread_ms", "ms", "from an acknowledged write or deletion until all replicas have it");
/// Custom CRDTs have it, too.
pub const RESIDUE: Metric = Metric::number(
    "residue",
    "",
    "share of the replicas that an acknowledged write or deletion has not reached by the end, on average",
);
/// Custom CRDTs have it, too.
pub const STATE_BYTES: Metric = Metric::number(
    "state_bytes",
    "B",
    "size of the encoded states at the end, on the first replica that is up",
);

/// Custom CRDTs have them, too.
pub const STALENESS: [Metric; 5] = [
    Metric::number(
        "stale_reads",
        "",
        "share of the reads of single documents that lack a write acknowledged before they began, even one that they show overwritten",
    ),
    Metric::samples(
        "stale_age_ms",
        "ms",
        "from the acknowledgement of the oldest write that a stale read lacks until the read began",
    ),
    Metric::number(
        "missed_own_writes",
        "",
        "share of the reads of closed clients that lack a write which the same client has made",
    ),
    Metric::number(
        "backward_reads",
        "",
        "share of the reads of closed clients that lack a write which the same client has read before",
    ),
    Metric::number(
        "older_reads",
        "",
        "share of the reads of single documents that return an older value: they are stale, and show no later write in its place",
    ),
];

pub(crate) fn all() -> Vec<Metric> {
    let (metric, total) = (Metric::number, Metric::total);
    let mut metrics = vec![
        total("writes", "", "acknowledged puts and updates"),
        total("deletions", "", "acknowledged deletions"),
        total("reads", "", "documents that clients read, singly or on pages"),
        total("absent", "", "commands that were answered with \"no such document\"; they have not failed"),
        total("refused", "", "commands that replicas refused, without those for absent documents"),
        metric(
            "lost",
            "",
            "acknowledged writes that no replica holds at the end; `documents` excuses later writes and the loss of all their disks",
        ),
        metric(
            "destroyed",
            "",
            "acknowledged writes that no replica has at the end, because faults destroyed all their disks",
        ),
        metric(
            "superseded",
            "",
            "acknowledged writes that lost at least one path to a concurrent write when they reached a replica",
        ),
        metric(
            "outdated",
            "",
            "acknowledged writes that later writes, which had seen them, replaced in some path; a counter's next sum or a concurrent number replaces an increment, and includes it",
        ),
        metric(
            "unchecked",
            "",
            "acknowledged writes that are not checked at the end, because there are too many",
        ),
        total(
            "buried",
            "",
            "acknowledged writes that lost a path at once, because their replica had a later stamp there",
        ),
        metric(
            "resurrected",
            "",
            "documents that exist at the end, although their deletion was acknowledged",
        ),
        metric(
            "converged",
            "",
            "1 if all replicas hold the same documents, and any tombstones, at the end, else 0",
        ),
        metric(
            "documents",
            "",
            "documents at the end, on one replica: the first that is up, or in `distri` that with the highest version",
        ),
        metric("tombstones", "", "tombstones at the end, on the first replica that is up"),
        total("collected", "", "tombstones removed, summed over all replicas"),
        total("sessions", "", "sessions that have ended, or are open at the end"),
        total("given_up", "", "sessions that replicas gave up"),
        total(
            "session_bytes",
            "B",
            "bytes of all sessions, also those open at the end, with frames but without documents",
        ),
        total("document_bytes", "B", "bytes of documents that sessions transferred"),
        total("documents_moved", "", "documents that sessions transferred"),
        total("items_touched", "", "entries, ranges and cells that the openers of sessions examined"),
        total("refused_from_peers", "", "messages and documents of peers that replicas refused"),
        total("sent", "", "messages sent between replicas"),
        metric("reunion_ms", "ms", "from healing until all replicas hold the same documents"),
        metric(
            "reunion_bytes",
            "B",
            "bytes of sessions and their documents, from healing until all replicas hold the same",
        ),
        Metric::samples(
            "settle_ms",
            "ms",
            "from each write until all replicas have it, and from each change of links or nodes until all hold \
                 the same documents",
        ),
        VISIBILITY,
        SPREAD,
        Metric::samples(
            "sync_bytes",
            "B",
            "bytes of each session that found a difference, without documents",
        ),
        Metric::samples(
            "sync_all_bytes",
            "B",
            "bytes of each session that found a difference, with documents",
        ),
        Metric::samples("sync_round_trips", "", "round trips of each session that found a difference"),
    ];
    metrics.extend(replaceable());
    metrics
}

/// Those that give way to a metric of a custom policy with the same name, because the policy may be older.
pub(crate) fn replaceable() -> Vec<Metric> {
    let further = [
        Metric::total(
            "conflicts",
            "",
            "distinct merges of two states of a document of which neither covers the other",
        ),
        Metric::number(
            "discarded",
            "",
            "superseded writes whose document lost as a whole, because another replica created the same name",
        ),
        Metric::total(
            "overruled",
            "",
            "acknowledged writes and deletions that lose to a write which was acknowledged before they began",
        ),
        STATE_BYTES,
        RESIDUE,
        Metric::total("inexact_sessions", "", "sessions whose method missed a difference"),
    ];
    STALENESS.into_iter().chain(further).collect()
}

pub(crate) fn directions() -> Directions {
    Directions::new()
        .lower(&[
            "refused",
            "lost",
            "destroyed",
            "buried",
            "resurrected",
            "reunion_ms",
            "reunion_bytes",
            "settle_ms",
            "visibility_ms",
            "spread_ms",
            "residue",
            "sync_bytes",
            "sync_all_bytes",
            "sync_round_trips",
            "stale_reads",
            "older_reads",
            "stale_age_ms",
            "missed_own_writes",
            "backward_reads",
            "conflicts",
            "state_bytes",
            "inexact_sessions",
            "discarded",
            "overruled",
            "superseded",
        ])
        .higher(&["converged"])
        .neither(&[
            "writes",
            "deletions",
            "reads",
            "absent",
            "outdated",
            "unchecked",
            "documents",
            "tombstones",
            "collected",
            "sessions",
            "given_up",
            "session_bytes",
            "document_bytes",
            "documents_moved",
            "items_touched",
            "refused_from_peers",
            "sent",
        ])
}

/// A warning. A warm-up leaves out only the durations that have ended.
pub const LEFT_FROM_WARM_UP: &str = "updates of the warm-up have never reached all replicas. So `visibility_ms` and `spread_ms` \
    have no value: remove `run.warmup`. `residue` leaves them out";
