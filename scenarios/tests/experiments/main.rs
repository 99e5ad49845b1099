//! Experiments as users run them: from a scenario file to its outcome. One program, so that the protocols are linked once.

// The templates of policies call the framework by this name.
extern crate seedbed_framework as seedbed;

mod aliases;
mod built_in;
mod by_workload;
mod cached_verdicts;
mod checkpoints;
mod churn;
mod core_layout;
mod directions;
mod distri;
mod districloud;
mod every_check;
mod fault_times;
mod growth;
mod hostile;
mod large_clusters;
mod late_receipts;
mod laws;
mod machines;
mod message_kinds;
mod one_run;
mod own_consensus;
mod own_crdts;
mod own_elections;
mod own_sync;
mod phases;
mod probes;
mod raft_options;
mod reports;
mod retries;
#[path = "../../../tests/support/slow_motion.rs"]
mod slow_motion;
mod storage_workloads;
mod sync_metrics;
mod sync_progress;
mod sync_workloads;
mod templates;
mod warm_up;
