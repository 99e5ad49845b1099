//! Each option of Raft alone, against its section in Ongaro's thesis. A lease needs stickiness, so it cannot stand alone: the
//! unit tests of `raft` hold it against section 6.4.1.

use crate::probes::findings;

/// The sum of a metric in a minute, with one option or none.
fn measured(metric: &str, option: Option<&str>, fault: &str) -> f64 {
    let option = option.map_or_else(String::new, |option| format!("params.{option} = true"));
    let scenario = format!(
        r#"
        protocol = "raft"
        cluster.nodes = 3
        run = {{ duration = "60s", warmup = "1s" }}
        fault = [{{ {fault}, every = "3s", lasts = "2s" }}]
        {option}
        "#
    );
    findings(&scenario, &[]).numbers[metric]
}

const FOLLOWER_AWAY: &str = r#"kind = "partition", sides = ["follower"]"#;
const LEADER_AWAY: &str = r#"kind = "partition", sides = ["leader"]"#;
const FOLLOWER_DEAF_TO_LEADER: &str = r#"kind = "cut", from = "leader", to = "follower", both = true"#;

/// Section 9.6.
#[test]
fn with_pre_vote_a_node_that_returns_or_misses_the_leader_begins_no_term() {
    for fault in [FOLLOWER_AWAY, FOLLOWER_DEAF_TO_LEADER] {
        assert!(measured("terms", None, fault) > 10.0);
        assert_eq!(measured("terms", Some("pre_vote"), fault), 0.0);
    }
}

/// Section 6.2. Of the 2 s of each of 19 partitions, a rival needs less than 1 s to win.
#[test]
fn with_check_quorum_a_leader_that_is_cut_off_steps_down() {
    assert!(measured("split_brain_total_ms", None, LEADER_AWAY) > 19_000.0);
    assert!(measured("split_brain_total_ms", Some("check_quorum"), LEADER_AWAY) < 19.0 * 300.0);
}

/// Section 4.2.3.
#[test]
fn with_stickiness_a_node_that_misses_the_leader_cannot_depose_it() {
    let scenario = format!(
        r#"
        protocol = "raft"
        cluster.nodes = 3
        run = {{ duration = "20s", warmup = "1s" }}
        fault = [{{ {FOLLOWER_DEAF_TO_LEADER}, at = "2s" }}]
        "#
    );
    let changes =
        |is_sticky| findings(&scenario, &[("params.stickiness", is_sticky)]).numbers["leader_changes"];
    assert!(changes("false") > 10.0);
    assert_eq!(changes("true"), 0.0);
}
