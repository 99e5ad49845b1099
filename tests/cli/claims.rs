//! Each built-in protocol claims the faults that its pages promise, and withstands a short hunt with them.

use std::collections::BTreeSet;

use crate::fixture::Fixture;

const WITHOUT_DISKS: &[&str] = &["pause", "partition", "cut", "lossy", "slow", "clock-jump", "message"];
const CRASHES_AND_DISKS: &[&str] =
    &["crash", "torn-write", "process-crash", "crash-in-step", "disk-stall", "disk-full"];

type Claims = &'static [&'static [&'static str]];

const USUAL: Claims = &[WITHOUT_DISKS, CRASHES_AND_DISKS];
const ELECTION: Claims = &[WITHOUT_DISKS, CRASHES_AND_DISKS, &["minority-down"]];
const REPLICATED: Claims = &[WITHOUT_DISKS, CRASHES_AND_DISKS, &["minority-down", "lost-disk"]];

/// Makes a test for each protocol. The claims are those of the scenario's first point, and the runs those of each point.
macro_rules! hunts {
    ($($protocol:ident: $claims:expr, $runs:literal;)*) => {
        const HUNTED: &[&str] = &[$(stringify!($protocol)),*];
        $(
            #[test]
            fn $protocol() {
                hunt(stringify!($protocol), $claims, $runs);
            }
        )*
    };
}

hunts! {
    access: REPLICATED, 12;
    bully: ELECTION, 24;
    cache: REPLICATED, 12;
    chunks: USUAL, 12;
    distri: &[WITHOUT_DISKS], 12;
    districloud: USUAL, 12;
    documents: REPLICATED, 12;
    edges: USUAL, 12;
    files: REPLICATED, 8;
    kv: REPLICATED, 12;
    raft: ELECTION, 24;
    ring: ELECTION, 24;
    scheduler: &[WITHOUT_DISKS, CRASHES_AND_DISKS, &["lost-disk"]], 6;
    services: REPLICATED, 12;
    swim: ELECTION, 12;
}

/// With this seed, lost disks and minorities that stay down come within the first runs.
const SEED: &str = "4";

fn hunt(protocol: &str, claims: Claims, runs: u32) {
    let file = format!("{}/scenarios/hunts/{protocol}.toml", env!("CARGO_MANIFEST_DIR"));
    let runs = runs.to_string();
    let fixture = Fixture::new(&format!("claims-{protocol}"));
    let output =
        fixture.seedbed(["hunt", &file, "--runs", &runs, "--seed", SEED, "--jobs", "1", "--no-shrink"]);
    assert_eq!(output.code, 0, "{}{}", output.out, output.err);
    let first_point = output.out.split("point 2 of").next().expect("a first part");
    let struck = kinds(first_point, "runs in which a fault struck: ");
    let claimed = &struck | &kinds(first_point, "never struck: ");
    assert_eq!(claimed, BTreeSet::from_iter(claims.concat()));
}

/// The kinds of faults in the lines of a summary that begin with these words.
fn kinds<'a>(summary: &'a str, prefix: &str) -> BTreeSet<&'a str> {
    let items =
        summary.lines().filter_map(|line| line.strip_prefix(prefix)).flat_map(|list| list.split(", "));
    items.filter_map(|item| item.split(' ').next()).collect()
}

#[test]
fn each_built_in_protocol_is_hunted() {
    let list = Fixture::new("claims-list").seedbed(["list"]).out;
    let headings = list.lines().filter(|line| line.starts_with(char::is_lowercase));
    let mut protocols: BTreeSet<&str> = headings.filter_map(|line| Some(line.split_once(": ")?.0)).collect();
    // These run the user's executables, and promise nothing themselves.
    protocols.remove("program");
    protocols.remove("servers");
    assert_eq!(protocols, HUNTED.iter().copied().collect());
}

/// Node 0 has missed the founding, and cannot recover without node 1.
const LATE_VOTER: &str = r#"
run = { duration = "2s", heal = "3s", leave_down = "1", seeds = 1 }
cluster.nodes = 3
fault = [{ kind = "partition", sides = ["0"], at = "0s" }]
check = [{ eventually = "has-leader" }]
"#;

/// Node 0 has missed the founding, and meets node 1 after that has lost its disk.
const TWO_EMPTY_VOTERS: &str = r#"
run = { duration = "4s", heal = "3s", seeds = 1 }
cluster.nodes = 3
fault = [
    { kind = "partition", sides = ["0"], at = "0s", lasts = "2100ms" },
    { kind = "crash", target = "1", disk = "everything", at = "2s", lasts = "200ms" },
    { kind = "partition", sides = ["2"], at = "2s" },
]
check = [{ eventually = "has-leader" }]
"#;

#[test]
fn a_log_owes_no_leader_beyond_its_documented_limits() {
    let fixture = Fixture::new("claims-limits");
    for protocol in ["kv", "cache"] {
        fixture.write("limit.toml", format!("protocol = '{protocol}'{LATE_VOTER}"));
        let output = fixture.seedbed(["replay", "limit.toml", "--seed", "0"]);
        assert_eq!(output.code, 0, "{output:?}");
        assert!(output.out.contains("left down or recovering"), "{output:?}");
    }
}

#[test]
fn an_erased_voter_founds_no_second_log() {
    let fixture = Fixture::new("claims-history");
    let workload = "workload = { kind = 'poisson', every = '20ms', command.keys = 1 }";
    fixture.write("limit.toml", format!("protocol = 'kv'\n{workload}{TWO_EMPTY_VOTERS}"));
    let output = fixture.seedbed(["replay", "limit.toml", "--seed", "0"]);
    assert!(output.code == 0 && output.out.contains("✓ linearizable"), "{output:?}");
    assert!(!output.out.contains("not judged"), "{output:?}");
}

#[test]
fn conditions_are_judged_without_the_nodes_that_stay_down() {
    let fixture = Fixture::new("claims-left-down");
    for (protocol, condition, down, code) in
        [("documents", "converged", "1", 0), ("kv", "has-leader", "1", 0), ("kv", "has-leader", "0+1", 1)]
    {
        let scenario = format!(
            r#"
            protocol = "{protocol}"
            strict = true
            run = {{ duration = "2s", heal = "8s", leave_down = "{down}", seeds = 1 }}
            cluster.nodes = 3
            check = [{{ eventually = "{condition}", stays = true }}]
            "#
        );
        let output = fixture.write("down.toml", scenario).seedbed(["replay", "down.toml", "--seed", "0"]);
        assert_eq!(output.code, code, "{output:?}");
    }
}

/// Node 3 gets a vote and the lead before node 4 has heard of it.
const UNKNOWN_LEADER: &str = r#"
protocol = "files"
run = { duration = "3s", heal = "20s", seeds = 1, dice = "staggered" }
network.latency = "8ms"
params = { timeout = "500ms", repair_after = "1s", scrub_every = "3s", keep_deleted = "1s", keep_uploads = "3s" }
fault = [
    { kind = "partition", sides = ["0+4"], at = "400ms", lasts = "300ms" },
    { kind = "crash", target = "1", at = "700ms", lasts = "200ms" },
    { kind = "partition", sides = ["2+4"], at = "900ms", lasts = "300ms" },
]
command = [
    { at = "200ms", to = 0, what.Upload = ["bucket/file-0", 7236520421184678, 65536] },
    { at = "300ms", to = 2, what.Log.Members.Add = 3 },
]
check = [{ eventually = "repaired" }]
"#;

#[test]
fn a_storage_node_finds_a_leader_that_was_not_among_the_first_voters() {
    Fixture::new("claims-unknown-leader").write("leader.toml", UNKNOWN_LEADER).run("leader.toml", "out", &[]);
}

/// Node 4 acknowledges a token after a long pause, and then fails.
const SLOW_THEN_DOWN: &str = r#"
protocol = "ring"
run = { duration = "1700ms", heal = "10s", seeds = 1, dice = "staggered", leave_down = "4" }
network.latency = "1ms"
fault = [
    { kind = "pause", target = "4", at = "1s", lasts = "650ms" },
    { kind = "cut", from = "3", to = "4", both = false, at = "1650ms" },
]
check = [{ eventually = "one-leader", stays = true }]
"#;

/// The acknowledgements of node 4 keep arriving for 2 s after it has failed.
const DOWN_WITH_LATE_ACKS: &str = r#"
protocol = "ring"
run = { duration = "1200ms", heal = "10s", seeds = 1, dice = "staggered", leave_down = "2+4" }
network.latency = "1ms"
fault = [{ kind = "slow", from = "3+4", to = "3", both = false, by = "2s", at = "100ms" }]
check = [{ eventually = "one-leader", stays = true }]
"#;

#[test]
fn a_ring_skips_a_successor_that_was_slow_before_it_failed() {
    for scenario in [SLOW_THEN_DOWN, DOWN_WITH_LATE_ACKS] {
        Fixture::new("claims-ring").write("ring.toml", scenario).run("ring.toml", "out", &[]);
    }
}

/// Node 2 becomes the only voter, gives node 4 a vote, and loses its disk. The former voters know nothing of node 4.
const FORGOTTEN_VOTER: &str = r#"
protocol = "cache"
strict = true
params.log.checkpoint = "1KiB"
run = { duration = "7s", seeds = 1 }
cluster.start = { distribution = "uniform", to = "1500ms" }
network.latency = { distribution = "uniform", from = "1ms", to = "9ms" }
disk.sync = { distribution = "uniform", from = "1ms", to = "30ms" }
fault = [
    { kind = "partition", sides = ["1+3"], at = "1400ms", lasts = "500ms" },
    { kind = "crash", target = "2", disk = "everything", at = "3800ms", lasts = "300ms" },
]
command = [
    { at = "400ms", to = 3, what.Get = "/0" },
    { at = "600ms", to = 1, what.Get = "/0" },
    { at = "1s", to = 0, what.Get = "/1" },
    { at = "1200ms", to = 2, what.Log.Members.Remove = 0 },
    { at = "1900ms", to = 2, what.Log.Members.Add = 4 },
    { at = "2s", to = 2, what.Log.Members.Remove = 1 },
]
draw = [{ seed = 0 }]
check = [{ check = "leader-completeness" }]
"#;

#[test]
fn a_wiped_voter_asks_the_nodes_to_which_it_alone_may_have_given_a_vote() {
    Fixture::new("claims-forgotten").write("voter.toml", FORGOTTEN_VOTER).run("voter.toml", "out", &[]);
}

/// All three start together, but node 1 misses the first election. It then meets only node 0, which has lost its disk.
const MISSED_ELECTION: &str = r#"
protocol = "kv"
strict = true
run = { duration = "5s", heal = "5s", seeds = 3 }
cluster.nodes = 3
network.latency = "2ms"
workload = { kind = "constant", every = "50ms", to = "0", stop = "5s", command.keys = 2 }
fault = [
    { kind = "AWAY", at = "50ms", lasts = "2250ms" },
    { kind = "crash", target = "0", disk = "everything", at = "2s", lasts = "200ms" },
    { kind = "partition", sides = ["2"], at = "2s" },
]
check = [{ check = "linearizable" }, { eventually = "caught-up" }]
"#;

#[test]
fn a_wiped_voter_founds_no_log_with_one_that_has_missed_the_first_election() {
    let fixture = Fixture::new("claims-missed-election");
    for (name, away) in [("cut", r#""partition", sides = ["1"]"#), ("down", r#""crash", target = "1""#)] {
        fixture.write("missed.toml", MISSED_ELECTION.replace(r#""AWAY""#, away)).run(
            "missed.toml",
            name,
            &[],
        );
    }
}

/// The first registration of the worker arrives again after its second one.
const LATE_REGISTRATION: &str = r#"
protocol = "scheduler"
params.validation = "none"
run = { duration = "3s", heal = "10s", seeds = 1 }
cluster.nodes = 2
network.latency = "3ms"
workload = { kind = "constant", every = "1s", start = "2s", count = 1, to = "0", command.work = "100ms" }
fault = [{ kind = "crash", target = "1", at = "100ms", lasts = "70ms" }]
message = [{ from = 1, to = 0, fate = "double", by = "1s" }]
check = [{ metric = "validated >= 1" }]
"#;

#[test]
fn a_worker_registers_again_if_the_hub_addresses_its_earlier_life() {
    Fixture::new("claims-late").write("late.toml", LATE_REGISTRATION).run("late.toml", "out", &[]);
}

/// Node 2 becomes the only voter.
const SHRINKING: &str = r#"
protocol = "kv"
run = { duration = "6s", heal = "3s" }
cluster.nodes = 3
hunt.faults = ["lost-disk"]
workload = { kind = "poisson", every = "50ms", command.keys = 8 }
command = [{ at = "500ms", to = 2, what.Members.Remove = 0 }, { at = "800ms", to = 2, what.Members.Remove = 1 }]
check = [{ check = "linearizable" }, { eventually = "has-leader" }]
"#;

#[test]
fn a_hunt_does_not_blame_a_log_for_its_only_disk_but_a_scenario_may() {
    let fixture = Fixture::new("claims-only-copy");
    fixture.write("hunted.toml", SHRINKING);
    let hunted = fixture.seedbed(["hunt", "hunted.toml", "--runs", "40", "--seed", "2", "--no-shrink"]);
    assert_eq!(hunted.code, 0, "{hunted:?}");
    let erasure =
        "fault = [{ kind = 'crash', target = '2', disk = 'everything', at = '1500ms', lasts = '50ms' }]";
    fixture.write("erased.toml", format!("{SHRINKING}{erasure}"));
    let erased = fixture.seedbed(["hunt", "erased.toml", "--runs", "4", "--seed", SEED, "--no-shrink"]);
    assert_eq!(erased.code, 1, "{erased:?}");
}

/// The same without clients, so that node 2 commits the last change without any event.
const SHRINKING_IN_SILENCE: &str = r#"
protocol = "files"
run = { duration = "6s", heal = "20s" }
cluster.nodes = 3
hunt.faults = ["lost-disk"]
command = [{ at = "500ms", to = 2, what.Log.Members.Remove = 0 }, { at = "1s", to = 2, what.Log.Members.Remove = 1 }]
check = [{ eventually = "has-leader" }, { eventually = "caught-up" }]
"#;

#[test]
fn a_hunt_knows_the_only_disk_of_an_idle_log() {
    let fixture = Fixture::new("claims-idle-copy");
    fixture.write("hunted.toml", SHRINKING_IN_SILENCE);
    let hunted = fixture.seedbed(["hunt", "hunted.toml", "--runs", "120", "--seed", "2", "--no-shrink"]);
    assert_eq!(hunted.code, 0, "{hunted:?}");
}
