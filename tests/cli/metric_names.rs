//! The main list of metrics of each core does not grow.
//!
//! A custom policy that declares one of these names is refused, so a new metric belongs in `replaceable_metrics`.

use seedbed::contract::Subject;
use seedbed_core_documents::replica::Replica;
use seedbed_core_elections::{bully, raft, ring, swim};
use seedbed_core_files::Files;
use seedbed_core_tasks::cluster::Cluster;

#[test]
fn the_scheduler_keeps_its_main_metrics() {
    assert_main_metrics::<Cluster>(
        "submitted validated failed_tasks cancelled open makespan_s throughput wait_s response_s slowdown late jain utilisation \
         utilisation_now workers_now wasted jobs_per_task jobs_with_checks_per_task jobs_formula spot_checks error_rate error_formula \
         blacklisted blacklisted_falsely time_to_blacklist_s workers_lost recovery_s messages_per_task workflow_makespan_s slr speedup \
         efficiency workflows_failed",
    );
}

#[test]
fn the_elections_keep_their_main_metrics() {
    let shared = "unavailable_ms unavailable_total_ms failover_ms election_ms first_leader_ms split_brain_ms split_brain_total_ms \
                  elections leader_changes messages heartbeats leaders outcome settled_ms leader_availability";
    assert_main_metrics::<raft::Raft>(&format!(
        "{shared} sent_request_pre_vote sent_pre_vote sent_request_vote sent_vote sent_heartbeat sent_heartbeat_ack terms \
         terms_per_election split_vote_rate"
    ));
    assert_main_metrics::<bully::Bully>(&format!(
        "{shared} sent_election sent_answer sent_coordinator sent_heartbeat sent_ping sent_pong"
    ));
    assert_main_metrics::<ring::Ring>(&format!(
        "{shared} sent_election sent_elected sent_ack sent_heartbeat sent_ping sent_pong"
    ));
    assert_main_metrics::<swim::Swim>(
        "suspicion_ms detection_ms dissemination_ms false_positives slow_positives refutations node_messages node_bytes",
    );
}

#[test]
fn sync_keeps_its_main_metrics() {
    assert_main_metrics::<Replica>(
        "writes deletions reads absent refused lost destroyed superseded outdated unchecked buried resurrected converged documents \
         tombstones collected sessions given_up session_bytes document_bytes documents_moved items_touched refused_from_peers sent \
         reunion_ms reunion_bytes settle_ms visibility_ms spread_ms sync_bytes sync_all_bytes sync_round_trips",
    );
}

#[test]
fn storage_keeps_its_main_metrics() {
    assert_main_metrics::<Files>(
        "uploads upload_failed downloads download_failed files_lost orphans imbalance copied_bytes views damaged first_copy_ms \
         repair_ms detection_ms forbidden_downloads readable_files stored_bytes degraded endangered",
    );
}

#[track_caller]
fn assert_main_metrics<P: Subject>(expected: &str) {
    let replaceable = P::replaceable_metrics();
    let names = P::metrics().into_iter().map(|metric| metric.name);
    let main: Vec<_> = names.filter(|name| !replaceable.contains(name)).collect();
    assert_eq!(main, expected.split(' ').collect::<Vec<_>>());
}
