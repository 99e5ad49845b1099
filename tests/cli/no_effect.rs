//! Nothing that a user writes is lost in silence: `--set` wins or is refused, and a part without effect gives a warning.

use crate::fixture::Fixture;

const SHORT: &str = "run = { duration = '2s', seeds = 2 }\ncluster.nodes = 3\n";

/// A scenario with these further lines. Raft runs, unless they name a protocol.
fn scenario(lines: &str) -> String {
    let protocol = if lines.starts_with("protocol") { "" } else { "protocol = 'raft'\n" };
    format!("{protocol}{SHORT}{lines}")
}

fn warnings(printed: &str) -> Vec<&str> {
    printed.lines().filter_map(|line| line.strip_prefix("warning: ")).collect()
}

#[test]
fn each_part_without_effect_gives_one_warning() {
    let fixture = Fixture::new("no-effect");
    let cases = [
        ("fault = [{ kind = 'crash', target = 'leader', at = '1ms' }]", "found no target"),
        ("fault = [{ kind = 'cut', from = 'leader', to = 'all', at = '1ms' }]", "found no target"),
        ("fault = [{ kind = 'partition', sides = ['all'], at = '1s' }]", "found no target"),
        ("fault = [{ kind = 'pause', target = 'except(all)', each = true, at = '1s' }]", "found no target"),
        ("fault = [{ name = 'late', kind = 'crash', target = '0', every = '1min' }]", "`late` had no effect"),
        ("fault = [{ kind = 'crash', target = '0', at = ['1s', '9s'] }]", "9s is not within"),
        ("fault = [{ kind = 'crash', target = '0', at = '1s', count = 2 }]", "`fault.0.count`"),
        ("fault = [{ kind = 'lossy', loss = 0, at = '1s' }]", "is zero"),
        (
            "protocol = 'bully'\nfault = [{ kind = 'disk-full', target = '0', at = '1s' }]",
            "no node used its disk",
        ),
        ("protocol = 'bully'\ndisk.sync = '1ms'", "no node used its disk"),
        ("message = [{ from = 0, to = 1, kind = 'Nothing', fate = 'lose' }]", "matched no message"),
        ("command = [{ at = '9s', to = 0, what = 'WhoLeads' }]", "the run ends at 2s"),
        ("crash = [{ target = 0, step = 100000, effects = 0 }]", "took no such step"),
        ("draw = [{ at = '9s', seed = 1 }]", "`draw.0`"),
        (
            "workload = [{ kind = 'constant', every = '1s' }, { kind = 'constant', every = '9s' }]",
            "`workload.1`",
        ),
        ("workload = { kind = 'constant', every = '1s', to = 'all' }", "lowest index"),
        ("cpu.node = [{ speed = 2.0 }]", "no node ran a job"),
        ("network.local = '1ms'", "needs a `network.map`"),
        ("network.rtt = true", "needs a `network.map`"),
        ("network.queue = '1kB'", "`bandwidth`"),
        (
            "network.link = [{ from = '0', to = '1', loss = 0.1 }, { from = 'all', to = '1', loss = 0.2 }]",
            "link.0",
        ),
        ("disk = { blocking = true, sync = '0s' }", "`disk.blocking`"),
        ("params.bully.answer_timeout = '1s'", "no point runs `bully`"),
        ("params = { heartbeat = '10ms', raft.heartbeat = '20ms' }", "`params.raft.heartbeat` replaces it"),
        ("check = [{ check = 'bounded-messages', from = '1s' }]", "only with `always`"),
        ("check = [{ always = 'one-leader', from = '9s' }]", "`from` is not before the end"),
        ("check = [{ check = 'bounded-messages', protocol = ['ring'] }]", "no point fits"),
        (
            "protocol = 'kv'\nworkload = { kind = 'constant', every = '100ms', patience = '1s' }",
            "without `attempts`",
        ),
        (
            "sweep = [{ key = 'network.loss', values = [0.1] }, \
             { name = 'b', cases = [{ label = 'c', set.network = { latency = '2ms' } }] }]",
            "a later axis or case replaces it",
        ),
        (
            "fault = [{ kind = 'crash', target = '0', at = '1s' }]\n\
             sweep = [{ key = 'fault.0.at', name = 'at', values = ['1s', '9s'] }]",
            "in any run at at = 9s",
        ),
    ];
    for (number, (lines, expected)) in cases.into_iter().enumerate() {
        fixture.write("a.toml", scenario(lines));
        let told = fixture.seedbed(["run", "a.toml", "--out", &number.to_string()]);
        // A check that no run can judge also fails.
        assert_eq!(told.code, i32::from(lines.contains("from = '9s'")), "{lines}: {told:?}");
        let mut found = warnings(&told.out);
        found.retain(|warning| !warning.contains("not judged"));
        assert!(found.len() == 1 && found[0].contains(expected), "{lines}: {found:?}");
        assert!(fixture.read(&format!("{number}/report.html")).contains("class=\"warning\""), "{lines}");
    }
    fixture.write("a.toml", scenario("chart = [{ name = 'a', kind = 'cdf', y = 'sent', log_y = true }]"));
    let told = fixture.seedbed(["check", "a.toml"]);
    assert_eq!((told.code, told.err.contains("`chart.a.log_y` has no effect")), (0, true), "{told:?}");
}

#[test]
fn what_has_an_effect_at_some_point_gives_no_warning() {
    let fixture = Fixture::new("some-effect");
    let lines = "disk.sync = '1ms'\nparams.bully.answer_timeout = '100ms'\nrun.heal = '1s'\n\
        fault = [{ kind = 'crash', target = 'leader', at = '1.5s' }, { kind = 'disk-full', target = '1', at = '1.9s' }]\n\
        message = [{ from = 2, to = 1, fate = 'lose' }]\ncommand = [{ at = '2.5s', to = 0, what = 'WhoLeads' }]\n\
        crash = [{ target = 0, effects = 0, lasts = '1ms' }]\n\
        sweep = [{ key = 'protocol', values = ['raft', 'bully'] }]";
    fixture.write("a.toml", format!("protocol = 'raft'\nrun.duration = '2s'\ncluster.nodes = 3\n{lines}"));
    for (out, more) in [("all", &[][..]), ("narrowed", &["--set", "protocol=raft"])] {
        assert_eq!(warnings(&fixture.run("a.toml", out, more).out), [""; 0]);
    }
}

#[test]
fn hints_are_a_use_of_the_network() {
    let fixture = Fixture::new("hints");
    // No election begins so soon.
    let lines = "params = { timeout_min = '5s', timeout_max = '6s' }\nfault = [{ kind = 'crash', target = '1', at = '1s' }]\n";
    for (key, count) in [("hints", 0), ("latency", 1)] {
        fixture.write("a.toml", scenario(&format!("{lines}network.{key} = '1ms'")));
        assert_eq!(fixture.run("a.toml", key, &[]).out.matches("no node sent a message").count(), count);
    }
}

#[test]
fn warnings_are_those_of_all_runs_after_shards_and_more_seeds() {
    let fixture = Fixture::new("warnings-merged");
    // Some runs have a leader at 180 ms, and none has one at 1 ms.
    let faults = "fault = [{ name = 'never', kind = 'crash', target = 'leader', at = '1ms' }, \
                  { name = 'sometimes', kind = 'crash', target = 'leader', at = '180ms' }]";
    fixture.write("a.toml", scenario(faults));
    let whole = fixture.run("a.toml", "whole", &["--seeds", "8"]);
    assert!(matches!(warnings(&whole.out)[..], [only] if only.contains("`never`")), "{}", whole.out);
    let runs = fixture.table("whole/runs.csv");
    assert!(runs.iter().any(|run| run.get("no_effect") == "fault.0:no-target;fault.1:no-target"));
    for part in ["0", "1"] {
        fixture.run("a.toml", part, &["--seeds", "8", "--shard", &format!("{part}/2")]);
    }
    let merged = fixture.seedbed(["merge", "0", "1", "--out", "merged"]);
    fixture.run("a.toml", "grown", &["--seeds", "7"]);
    let grown = fixture.run("a.toml", "grown", &["--seeds", "8"]);
    for told in [merged, grown, fixture.seedbed(["report", "whole"])] {
        assert_eq!(warnings(&told.out), warnings(&whole.out));
    }
}

#[test]
#[cfg(feature = "real")]
fn the_real_engine_counts_open_commands_and_warns_too() {
    let fixture = Fixture::new("no-effect-real");
    let scenario = "protocol = 'raft'\nrun = { duration = '300ms', seeds = 1 }\ncluster.nodes = 2\n\
         workload = [{ kind = 'constant', every = '1ms', count = 3, to = '0', loss = 1, timeout = '1ms' }, \
         { kind = 'constant', every = '1ms', count = 2, to = '0', loss = 1, timeout = '1h' }]\n\
         fault = [{ kind = 'crash', target = 'leader', at = '0s' }]\n\
         message = [{ from = 0, to = 1, kind = 'Nothing', fate = 'lose' }]";
    let run = |text: &str| {
        let _ = std::fs::remove_dir_all(fixture.path("out"));
        fixture.write("a.toml", text);
        fixture.run("a.toml", "out", &["--engine", "real"])
    };
    let told = crate::slow_motion::run_until(scenario, run, |_| {
        fixture.table("out/runs.csv")[0].get("failed") == "3"
    });
    // So short a run may elect no leader, which adds a warning about checks that were not judged.
    let mut others = warnings(&told.out);
    others.retain(|warning| !warning.ends_with("no node became leader"));
    assert_eq!(others.len(), 2, "{}", told.out);
    let run = &fixture.table("out/runs.csv")[0];
    assert_eq!(
        ["commands", "failed", "open", "latency_ms.n"].map(|name| run.get(name)),
        ["5", "3", "2", "5"]
    );
}

const CASES: &str = r#"
protocol = "raft"
run = { duration = "1s", seeds = 1 }
params.raft.heartbeat = "20ms"
quick.run.duration = "500ms"

[[sweep]]
name = "case"
cases = [{ label = "only", set = { cluster.nodes = 5, params.log_lag = "{cluster.nodes - 1}", fault = [
    { name = "stop", kind = "crash", target = "3", at = "100ms" },
] } }]

[[sweep]]
key = "network.latency"
name = "latency"
values = [{ distribution = "exponential", mean = "1ms" }]
"#;

#[test]
fn set_wins_over_cases_quick_and_the_table_of_a_protocol() {
    let fixture = Fixture::new("set-wins");
    fixture.write("a.toml", CASES);
    let cases = [
        ("fault.0.target=1", "faults.csv", "crash,n1,"),
        ("fault.stop.target=2", "faults.csv", "crash,n2,"),
        ("fault=[{kind='pause',target='0',at='0.1s'}]", "faults.csv", "pause,n0,"),
        ("cluster.nodes=7", "settings.csv", "cluster.nodes,7\n0,params.log_lag,6\n"),
        ("params.heartbeat=30ms", "parameters.csv", "heartbeat,\"\"\"30ms"),
        ("network={loss=0.1}", "about.csv", "loss = 0.1"),
        ("run.duration=700ms", "about.csv", "per run,700ms"),
        ("quick.run.duration=600ms", "about.csv", "per run,600ms"),
    ];
    for (number, (set, file, expected)) in cases.into_iter().enumerate() {
        fixture.run("a.toml", &number.to_string(), &["--quick", "--set", set]);
        let text = fixture.read(&format!("{number}/{file}"));
        assert!(text.contains(expected), "{set}: {text}");
    }
    for (set, code, said) in [
        ("network.latency.mean=5ms", 2, "would replace the values of the axis `latency`"),
        ("network={latency='5ms'}", 2, "would replace the values of the axis `latency`"),
        ("fault.1.target=1", 2, "unknown element `1`"),
        ("cluster.nodes=7", 0, "`cluster.nodes` of the sweep has no effect: `--set` replaces it"),
        ("params.ring.hop_timeout=1s", 0, "no point runs `ring`"),
        ("quick.run.seeds=2", 0, "it needs `--quick`"),
    ] {
        let told = fixture.seedbed(["check", "a.toml", "--set", set]);
        assert!(told.code == code && told.err.contains(said), "{set}: {told:?}");
    }
    let cases = "cases = [{ label = 'keeps', set = {} }, { label = 'replaces', set.network = {} }]";
    let sweep = format!("sweep = [{{ key = 'network.loss', values = [0.1] }}, {{ name = 'case', {cases} }}]");
    fixture.write("b.toml", scenario(&sweep));
    let told = fixture.seedbed(["check", "b.toml", "--set", "network.loss=0.2"]);
    assert!(told.err.contains("a later axis or case replaces it"), "{told:?}");
}
