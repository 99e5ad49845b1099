//! Native programs in simulated clusters with the timeouts of `compute`. A run of 1,000 s begins at 5 s, and other workers are idle.

use crate::probes::findings;

const FARM: &str = r#"protocol = "tasks"
cluster.nodes = 4
run.duration = "40min"
params = { ties = "lowest", heartbeat = "500ms", silence = "1500ms", patience = "30d", worker = [{ tags = ["program:p"] }] }
workload = { kind = "constant", every = "1s", start = "4s", count = 1, to = "0", command = { program = "p", work = "1000s" } }
check = [{ always = "one-run-at-a-time" }]"#;

/// The number of runs, and the response time in whole seconds.
fn runs(faults: &str, more: &[(&str, &str)]) -> (f64, f64) {
    let findings = findings(FARM, &[&[("fault", &*format!("[{faults}]"))], more].concat());
    assert!(findings.violations.is_empty(), "{faults}: {:?}", findings.violations);
    (findings.numbers["jobs_per_task"], findings.samples["response_s"][0].floor())
}

#[test]
fn a_short_outage_of_a_worker_repeats_nothing() {
    assert_eq!(
        runs("{ kind = 'partition', sides = ['1'], every = '100s', lasts = '30s', count = 5 }", &[]),
        (1.0, 1_000.0)
    );
    assert_eq!(runs("{ kind = 'pause', target = '1', at = '100s', lasts = '30s' }", &[]), (1.0, 1_030.0));
}

#[test]
fn after_ten_minutes_without_the_hub_a_worker_has_time_to_report() {
    // The worker is lost before the outage, and returns 40 s after it.
    let cut = "{ kind = 'partition', sides = ['1'], at = '60s', lasts = '680s' }";
    for outage in ["'crash', target = '0'", "'pause', target = '0'", "'partition', sides = ['0']"] {
        let outage = format!("{{ kind = {outage}, at = '100s', lasts = '10min' }}");
        assert_eq!(runs(&outage, &[]), (1.0, 1_000.0), "{outage}");
        assert_eq!(runs(&format!("{cut}, {outage}"), &[]), (1.0, 1_000.0), "{outage}");
    }
}

#[test]
fn a_worker_that_is_gone_is_replaced_after_the_wait_and_one_that_restarts_without_it() {
    let gone = "{ kind = 'crash', target = '1', at = '105s' }";
    assert_eq!(runs(gone, &[]), (2.0, 1_146.0));
    assert_eq!(runs(gone, &[("params.worker.0.tags", "['program:p', 'twice:p']")]), (2.0, 1_101.0));
    assert_eq!(runs("{ kind = 'crash', target = '1', at = '105s', lasts = '10s' }", &[]), (2.0, 1_110.0));
}

#[test]
fn after_a_long_cut_the_task_ends_with_its_later_run() {
    assert_eq!(
        runs("{ kind = 'partition', sides = ['1'], at = '105s', lasts = '100s' }", &[]),
        (2.0, 1_146.0)
    );
}

/// `SOAK_SEED=441193221` found this.
#[test]
fn a_late_registration_of_a_dead_life_is_no_restart() {
    let late = "{ kind = 'slow', from = '1', to = '0', by = '20s', at = '0s', lasts = '1s' }";
    let restart = "{ kind = 'crash', target = '1', at = '1s', lasts = '1s' }";
    assert_eq!(runs(&format!("{late}, {restart}"), &[("cluster.nodes", "2")]), (1.0, 1_000.0));
}

#[test]
fn nor_is_one_that_arrives_while_the_hub_writes_that_of_the_living_one() {
    // The first request of each life leaves at its start. They arrive 1 ms apart, and the task waits in the queue.
    let late = "{ kind = 'slow', from = '1', to = '0', by = '10001ms', at = '0s', lasts = '1s' }";
    let restart = "{ kind = 'crash', target = '1', at = '1s', lasts = '9s' }";
    let settings = [("cluster.nodes", "2"), ("network.latency", "1ms"), ("disk.sync", "20ms")];
    assert_eq!(runs(&format!("{late}, {restart}"), &settings), (1.0, 1_005.0));
}

#[test]
fn the_task_of_a_worker_that_stops_in_order_moves_at_once() {
    let drain = [("command", "[{ at = '105s', to = 1, what.Log.ReadLocal = 'Workers' }]")];
    assert_eq!(runs("{ kind = 'crash', target = '1', at = '106s' }", &drain), (2.0, 1_100.0));
    // The worker repeats its news.
    assert_eq!(
        runs("{ kind = 'partition', sides = ['1'], at = '100s', lasts = '10s' }", &drain),
        (2.0, 1_105.0)
    );
}

#[test]
fn a_task_outlasts_a_hundred_orderly_restarts_but_not_four_crashes() {
    let validated = |restarts: u32, tags: &str, is_drained: bool| {
        let crash = |nth| format!("{{ kind = 'crash', target = '1', at = '{nth}1s', lasts = '2s' }}");
        let fault = format!("[{}]", (1..=restarts).map(crash).collect::<Vec<_>>().join(", "));
        let drain = |nth| format!("{{ at = '{nth}0s', to = 1, what.Log.ReadLocal = 'Workers' }}");
        let commands =
            format!("[{}]", (1..=restarts).filter(|_| is_drained).map(drain).collect::<Vec<_>>().join(", "));
        let sets = [
            ("cluster.nodes", "2"),
            ("fault", &*fault),
            ("command", &*commands),
            ("params.worker.0.tags", tags),
        ];
        let findings = findings(FARM, &sets);
        assert_eq!(findings.numbers["validated"] + findings.numbers["failed_tasks"], 1.0);
        findings.numbers["validated"] == 1.0
    };
    let (plain, marked) = ("['program:p']", "['program:p', 'seedbed:after-shutdown']");
    assert_eq!([3, 4].map(|crashes| validated(crashes, plain, false)), [true, false]);
    // The hub hears of a stop from the old life, from the new one, or from both.
    for (tags, is_drained) in [(plain, true), (marked, false), (marked, true)] {
        assert_eq!([103, 104].map(|restarts| validated(restarts, tags, is_drained)), [true, false], "{tags}");
    }
}

/// `seedbed hunt scenarios/hunts/scheduler.toml --runs 610 --seed 70105` found this. The worker's heartbeat reaches the old leader just
/// after the partition, with a copy that the new one has assigned.
#[test]
fn a_replaced_leader_stops_no_program_of_its_successor() {
    const SCENARIO: &str = r#"protocol = "tasks"
params = { replicas = 3, log = { checkpoint = "2KiB" }, heartbeat = "500ms", silence = "1500ms", lease = "2s", patience = "5s", validation = "m-first", worker = [{ tags = ["program:p", "seedbed:after-shutdown"] }] }
run.duration = "3s"
cluster = { nodes = 6, start = { distribution = "uniform", to = "1.5s" } }
network.latency = { distribution = "uniform", from = "1ms", to = "9ms" }
disk.sync = { distribution = "uniform", from = "1ms", to = "30ms" }
workload = { kind = "poisson", every = "400ms", stop = "5s", command = { work = "700ms", program = "p" } }
fault = [{ kind = "partition", sides = ["1"], at = "900ms", lasts = "200ms" }]
draw = [{ seed = 3038542882 }]
check = [{ always = "one-run-at-a-time" }]"#;
    assert_eq!(findings(SCENARIO, &[]).numbers["wasted"], 0.0);
}

#[test]
fn a_new_log_still_stops_the_programs_of_a_lost_one() {
    let lost = "[{ kind = 'crash', target = '0..2', at = '100s', lasts = '1s', disk = 'everything' }]";
    let sets = [("fault", lost), ("params.replicas", "3"), ("run.duration", "200s"), ("check", "[]")];
    // The only worker is busy from 4 s on. It would be to the end, if nobody stopped its run.
    assert!(findings(FARM, &sets).numbers["utilisation"] < 0.6);
}

/// Before the mend, the copy stayed in the queue, and later kept its core for ever.
#[test]
fn the_job_of_a_revoked_copy_may_answer_while_that_copy_waits_again() {
    assert!(findings(include_str!("found/assigned-again.toml"), &[]).violations.is_empty());
}

/// Before the mend, it asked only the replaced leader for its missing data.
#[test]
fn a_worker_that_follows_a_replaced_leader_still_gets_its_data() {
    assert_eq!(crate::probes::outcome(include_str!("found/misled-worker.toml"), &[]).broken, []);
}
