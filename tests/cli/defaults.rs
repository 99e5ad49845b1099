//! Default figures are right, and a scenario that misses its question is told what to write.

use crate::fixture::Fixture;

/// The mean of each of these columns over the runs of a scenario.
fn means<const N: usize>(name: &str, scenario: &str, columns: [&str; N]) -> [f64; N] {
    let fixture = Fixture::new(name);
    fixture.write("a.toml", scenario).run("a.toml", "out", &["--no-report", "--seeds", "2"]);
    let runs = fixture.table("out/runs.csv");
    columns.map(|column| {
        runs.iter().map(|run| run.get(column).parse::<f64>().unwrap()).sum::<f64>() / runs.len() as f64
    })
}

fn is_near(value: f64, expected: f64, share: f64) -> bool {
    (value - expected).abs() <= share * expected
}

const LOSSY: &str = r#"protocol = "tasks"
workload = { kind = "constant", every = "1s", count = 50, start = "1s", to = "0", command.work = "100ms" }
"#;

#[test]
fn under_each_kind_of_loss_the_scheduler_has_retransmissions() {
    for loss in [
        "network.loss = 0.1",
        "network.burst = { begin = 0.05, end = 0.5 }",
        "fault = [{ kind = 'lossy', loss = 0.1, at = '0s' }]",
    ] {
        let [dropped, response] =
            means("retransmits", &format!("{LOSSY}{loss}"), ["dropped", "response_s.mean"]);
        assert!(dropped == 0.0 && response < 0.3, "{loss}: {dropped} {response}");
    }
    let [dropped] =
        means("drops", &format!("{LOSSY}network = {{ loss = 0.1, retransmit = false }}"), ["dropped"]);
    assert!(dropped > 0.0);
}

#[test]
fn liars_need_a_trust_policy() {
    let fixture = Fixture::new("liars");
    fixture.write(
        "a.toml",
        format!("{LOSSY}params.saboteur = [{{ kind = 'independent', nodes = [1], rate = 0.5 }}]"),
    );
    let told = fixture.seedbed(["check", "a.toml"]);
    assert!(told.code == 2 && told.err.contains("policy.trust"), "{}", told.err);
    assert_eq!(fixture.seedbed(["check", "a.toml", "--set", "policy.trust=none"]).code, 0);
}

#[test]
fn a_run_without_a_duration_lasts_until_its_finite_workload_is_done() {
    let scenario = "protocol = 'tasks'\ncluster.nodes = 2\nworkload = { kind = 'constant', every = '1s', count = 30, command.work = '10s' }";
    let [validated, makespan] = means("extends", scenario, ["validated", "makespan_s"]);
    assert!(validated == 30.0 && is_near(makespan, 300.0, 0.01), "{validated} {makespan}");
    for protocol in ["kv", "documents", "files"] {
        let scenario = format!(
            "protocol = '{protocol}'\nworkload = {{ kind = 'constant', every = '5s', start = '5s', count = 20 }}"
        );
        assert_eq!(means("extends", &scenario, ["commands"]), [20.0], "{protocol}");
    }
}

#[test]
fn healing_waits_for_a_backlog_that_no_fault_holds_up() {
    let scenario = "protocol = 'tasks'\ncluster.nodes = 2\nrun.heal = '10s'\nnetwork.latency = '20ms'\n\
                    workload = { kind = 'constant', every = '1s', count = 1, command = { tasks = 300, work = '1s' } }";
    assert_eq!(means("backlog", scenario, ["validated"]), [300.0]);
}

#[test]
fn a_run_that_gives_up_on_its_workload_says_so() {
    let fixture = Fixture::new("stalls");
    let more = "params.patience = '1d'\nfault = [{ kind = 'crash', target = 'role(worker)', at = '10s' }]";
    let told = fixture.write("a.toml", format!("{LOSSY}{more}")).seedbed([
        "run",
        "a.toml",
        "--no-report",
        "--seeds",
        "1",
    ]);
    assert!(
        format!("{}{}", told.out, told.err).contains("has ended before its workload was done"),
        "{}{}",
        told.out,
        told.err
    );
}

#[test]
fn latency_alone_ends_no_plan() {
    let scenario = r#"protocol = "tasks"
network.latency = "50ms"
policy.workflow = "heft"
workload = { kind = "constant", every = "1s", start = "2s", count = 1, to = "0", command = { work = "50ms", workflow = { shape = "chain", length = 60 } } }
"#;
    let [unplanned, makespan] = means("plans", scenario, ["unplanned_tasks", "makespan_s"]);
    assert!(unplanned == 0.0 && is_near(makespan, 60.0 * 0.15, 0.05), "{unplanned} {makespan}");
}

#[test]
fn a_wide_task_that_is_first_in_line_is_not_overtaken_for_ever() {
    for (queue, of_wide) in
        [("fair", "user = 'b'"), ("priority", "fixed_priority = 9"), ("edf", "deadline = '1s'")]
    {
        let scenario = format!(
            "protocol = 'tasks'\ncluster.nodes = 2\npolicy.queue = '{queue}'\nparams.worker = [{{ cores = 8 }}]\n\
             chart = [{{ name = 'a', kind = 'cdf', y = 'wide_wait_s' }}]\nworkload = [\n\
             {{ name = 'narrow', kind = 'constant', every = '1s', count = 200, command = {{ user = 'a', work = '20s', deadline = '1h' }} }},\n\
             {{ name = 'wide', kind = 'constant', every = '1s', start = '50s', count = 1, command = {{ {of_wide}, work = '20s', cores = 4 }} }}]"
        );
        // All tasks that ran at its arrival have ended after 20 s.
        let [wait] = means("wide", &scenario, ["wide_wait_s.mean"]);
        assert!(wait <= 20.1, "{queue}: {wait}");
    }
}

#[test]
fn easy_backfills_while_a_needed_worker_is_away() {
    let fixture = Fixture::new("away");
    fixture.write("jobs.csv", "arrival,duration,cores\n0,100,4\n1,50,1\n2,50,1\n3,50,1\n").write(
        "a.toml",
        r#"protocol = "tasks"
policy.queue = "easy"
params = { heartbeat = "1s", silence = "5s" }
fault = [{ kind = "crash", target = "4", at = "5s", lasts = "5min" }]
workload = { kind = "trace", file = "jobs.csv", start = "20s", to = "0", command.jobs = "jobs.csv" }
"#,
    );
    fixture.run("a.toml", "out", &["--no-report", "--seeds", "1"]);
    let run = &fixture.table("out/runs.csv")[0];
    assert_eq!(run.get("validated"), "4");
    assert!(run.get("wait_s.p50").parse::<f64>().unwrap() < 0.1);
}

#[test]
fn copies_that_still_run_at_the_end_are_waste() {
    // Four copies run 180 s in vain, and twelve run 60 s.
    let scenario = r#"protocol = "tasks"
cluster.nodes = 4
run.end_when = "all-done"
params = { lease = "1d", stragglers = 2, worker = [{ cores = 4 }], saboteur = [{ kind = "slow", nodes = [1], times = 20 }] }
workload = { kind = "constant", every = "1s", start = "5s", count = 1, command = { tasks = 12, work = "60s" } }
"#;
    let [wasted] = means("wasted", scenario, ["wasted"]);
    assert!(is_near(wasted, 0.5, 0.05), "{wasted}");
}

#[test]
fn a_read_that_lacks_an_overwritten_write_is_stale_but_not_older() {
    // Each replica writes the one register ten times as often as a message arrives, so it mostly has the latest value of its own.
    let scenario = r#"protocol = "documents"
cluster.nodes = 2
run.duration = "20s"
network.latency = "1s"
workload = { kind = "poisson", every = "25ms", command = { field = "register", fields = 1, documents = 1, puts = 0.0, updates = 0.5 } }
"#;
    // In the first of the 20 s, no write is acknowledged: each replica waits for the other's clock. Later, the latest write is of
    // either replica.
    let [stale, older] = means("older", scenario, ["stale_reads", "older_reads"]);
    assert!(is_near(stale, 0.95, 0.02) && is_near(older, 0.95 / 2.0, 0.1), "{stale} {older}");
}

#[test]
fn an_argument_adds_the_first_element_of_a_list() {
    let fixture = Fixture::new("first-element");
    let sets =
        ["--set", "check.0={eventually='one-leader'}", "--set", "fault.0={kind='crash',target='0',at='1s'}"];
    let told = fixture.write("a.toml", "protocol = 'raft'\nrun.heal = '5s'").run("a.toml", "out", &sets);
    assert!(told.out.contains("one-leader"), "{}", told.out);
}

#[test]
fn a_scenario_that_misses_its_question_is_told_what_to_write() {
    let chart = |metric: &str| format!("chart = [{{ name = 'a', kind = 'cdf', y = '{metric}' }}]");
    let load =
        |command: &str| format!("workload = {{ kind = 'poisson', every = '1s', command = {{ {command} }} }}");
    let sweep =
        |key: &str, values: &str| format!("sweep = [{{ name = 'a', key = '{key}', values = [{values}] }}]");
    let fault = |keys: &str| format!("fault = [{{ {keys} }}]");
    let classes = "workload = [{ kind = 'poisson', every = '1s', command.priority = 1 }, { kind = 'poisson', every = '1s' }]";
    let cut =
        "run = { duration = '5s', heal = '5s' }\nfault = [{ kind = 'partition', sides = ['0'], at = '1s' }]";
    let erasure =
        |at: &str| fault(&format!("kind = 'crash', target = '4', disk = 'everything', at = '{at}'"));
    let stale = "check = [{ metric = 'stale_reads >= 0' }]";
    // The protocol, the scenario, words of the note, and the key that silences it.
    let cases: [(&str, Vec<String>, &str, &str); 19] = [
        (
            "tasks",
            vec![load(""), sweep("policy.node", "'random', 'spread'")],
            "Late binding",
            "params.binding=push",
        ),
        ("tasks", vec![load(""), chart("latency_ms")], "accepts a submission", "chart.0.y=response_s"),
        ("tasks", vec![classes.into()], "upper end of a draw", "workload.0.command.priority=0"),
        ("tasks", vec![load(""), "params.stragglers = 2".into()], "expired lease", "params.lease=1h"),
        (
            "tasks",
            vec![load("deadline = '9s'"), "policy.queue = 'edf'".into()],
            "order of `fifo`",
            "policy.queue=fifo",
        ),
        (
            "raft",
            vec![fault("kind = 'crash', target = 'leader', every = '9s'"), chart("failover_ms")],
            "stays down",
            "fault.0.lasts=1s",
        ),
        (
            "raft",
            vec!["network.latency = '80ms'".into()],
            "Raft's default timeout",
            "params.timeout_min=200ms",
        ),
        (
            "bully",
            vec!["network.latency = '60ms'".into()],
            "bully's default timeout",
            "params.answer_timeout=200ms",
        ),
        (
            "ring",
            vec!["network.latency = '30ms'".into()],
            "ring's default timeout",
            "params.hop_timeout=90ms",
        ),
        ("documents", vec![load(""), cut.into(), chart("reunion_ms")], "during healing", "workload.stop=5s"),
        (
            "documents",
            vec![cut.replace("at =", "lasts = '1s', at ="), chart("reunion_ms")],
            "counts from `run.duration`",
            "fault=[]",
        ),
        (
            "documents",
            vec![load("read_copies = 2"), stale.into()],
            "constant latency",
            "network.latency={distribution='exponential',mean='9ms'}",
        ),
        ("documents", vec![load(""), sweep("params.every", "'1s', '2s'")], "Pushes deliver", "params.push=0"),
        (
            "documents",
            vec![load("puts = 0.0, updates = 0.5")],
            "no document exists",
            "workload.command.field=register",
        ),
        ("documents", vec![load("updates = 0.5")], "20 % of the commands", "workload.command.puts=0.2"),
        ("files", vec![load("stored = true"), erasure("1s")], "before the `stored` files", "fault.0.at=3s"),
        (
            "files",
            vec![load(""), "network.uplink = '1Gbit/s'".into(), chart("download_latency_ms")],
            "several holders",
            "network.downlink=1Gbit/s",
        ),
        (
            "files",
            vec![load(""), erasure("9s"), chart("repair_ms")],
            "To see the repair",
            "params.repair_after=5s",
        ),
        ("files", vec![load("sizes = ['4KiB']")], "have no chunks", "workload.command.sizes=['5KiB']"),
    ];
    for (protocol, lines, note, cure) in cases {
        let fixture = Fixture::new("advice");
        fixture.write("a.toml", format!("protocol = '{protocol}'\n{}", lines.join("\n")));
        let is_noted = |out: &str, more: &[&str]| {
            let told = fixture.seedbed(
                ["run", "a.toml", "--seeds", "1", "--no-report", "--out", out]
                    .into_iter()
                    .chain(more.iter().copied()),
            );
            assert!(told.code < 2, "{note}: {}", told.err);
            told.out.contains(note) || told.err.contains(note)
        };
        assert_eq!([is_noted("before", &[]), is_noted("after", &["--set", cure])], [true, false], "{note}");
    }
}
