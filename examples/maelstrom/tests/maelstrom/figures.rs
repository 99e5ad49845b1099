//! The figures of servers: elections, metrics from output, writes, the limits of the model, and the default report.

use std::collections::BTreeMap;

use crate::{Folder, Ran};

const ROLES: &str = r#"params.roles = { leader = "leads", follower = "follows" }"#;

/// Node 0 leads from the start. Node 1 takes over 1.5 s after the last heartbeat, and node 0 steps down when it hears of that.
const TAKEOVER: &str = "
link = socket.socket(type=socket.SOCK_DGRAM)
link.bind(('', 9000))
is_leader = me == 0
print('leads' if is_leader else 'follows')
while True:
    link.settimeout(0.05 if is_leader else 1.5 if me == 1 else None)
    try:
        if int(link.recv(8)) > me and is_leader:
            is_leader = False
            print('follows')
    except TimeoutError:
        if not is_leader:
            is_leader = True
            print('leads')
        for other in {0, 1, 2} - {me}:
            link.sendto(b'%d' % me, (f'n{other}', 9000))
";

impl Folder {
    /// Writes `it.toml`, whose nodes run this Python code unless their class has a command.
    fn write_measured(&self, nodes: u32, code: &str, rest: &str) {
        self.write("it.py", &format!("import socket, sys, time\nme = int(sys.argv[1])\n{code}"));
        let run = if rest.starts_with("run") { "" } else { "run = { duration = \"6s\", seeds = 1 }\n" };
        let program = "params.run = \"python3 -S it.py {index}\"";
        self.write(
            "it.toml",
            &format!("protocol = \"servers\"\n{run}cluster.nodes = {nodes}\n{program}\n{rest}"),
        );
    }

    fn measure(&self, nodes: u32, code: &str, rest: &str) -> Ran {
        self.write_measured(nodes, code, rest);
        self.run("replay it.toml --seed 0")
    }
}

impl Ran {
    /// The figures that `replay` has printed, without their units.
    fn figures(&self) -> BTreeMap<&str, &str> {
        let lines = self.expect(0, &[]).text.lines().filter_map(|line| line.split_once("  "));
        lines.filter_map(|(name, value)| Some((name, value.split_whitespace().next()?))).collect()
    }

    #[track_caller]
    fn expect_near(&self, name: &str, expected: f64, tolerance: f64) -> &Self {
        let value = self.figures().get(name).and_then(|value| value.parse::<f64>().ok());
        assert!(
            value.is_some_and(|it| (it - expected).abs() <= tolerance),
            "{name} is not {expected}:\n{}",
            self.text
        );
        self
    }

    #[track_caller]
    fn expect_none_of(&self, parts: &[&str]) -> &Self {
        assert!(parts.iter().all(|part| !self.text.contains(part)), "{parts:?}:\n{}", self.text);
        self
    }
}

#[test]
fn each_fault_that_takes_the_leader_away_begins_a_failover() {
    let folder = Folder::new("failover");
    let struck =
        |fault: &str| folder.measure(3, TAKEOVER, &format!("{ROLES}\nfault = [{{ {fault}, at = \"2s\" }}]"));
    // The last heartbeat is up to 50 ms older than the fault.
    let cut = struck(r#"kind = "partition", sides = ["leader"], lasts = "3s""#);
    cut.expect_near("failover_ms.max", 1475.0, 30.0).expect_near("failover_ms.n", 1.0, 0.0);
    cut.expect_near("split_brain_total_ms", 1550.0, 60.0).expect_none_of(&["warning", "election_ms.max"]);
    assert_eq!(cut.figures()["outcome"], "live");
    struck(r#"kind = "pause", target = "leader""#).expect_near("failover_ms.max", 1475.0, 30.0);
    let crashed = struck(r#"kind = "crash", target = "leader""#);
    crashed.expect_near("election_ms.max", 1475.0, 30.0).expect_near("split_brain_total_ms", 0.0, 0.0);
    folder.run("replay it.toml --seed 0 --raw raw").expect(0, &["campaigns", "roles"]);
    assert!(
        folder
            .read("raw/roles.csv")
            .lines()
            .any(|row| row.starts_with("0,leader,0,0,") && row.ends_with(",2000000000"))
    );
    struck(r#"kind = "crash", target = 2"#).expect_near("failover_ms.n", 0.0, 0.0);
    struck(r#"kind = "crash", target = "all""#).expect(0, &["failover_ms, censored", "at least 4000"]);
}

#[test]
fn a_handover_is_no_failover_and_the_last_of_two_can_lead() {
    let code = "
print('leads')
if me == 0:
    time.sleep(0.001)
    print('follows')
    time.sleep(5)
    print('leads')
time.sleep(99)";
    let rest = format!("{ROLES}\nfault = [{{ kind = \"crash\", target = 1, at = \"2s\" }}]");
    let ran = Folder::new("handover").measure(2, code, &rest);
    ran.expect_near("failover_ms.n", 1.0, 0.0).expect_near("failover_ms.mean", 3003.0, 5.0);
}

#[test]
fn the_terms_of_candidates_show_split_votes() {
    let code = "
if me < 2: print('campaigns in 1')
time.sleep(1)
print('campaigns in 2\\nleads in 2' if me == 0 else 'follows')
time.sleep(99)";
    let roles = r#"params.roles = { leader = "leads in {term}", candidate = "campaigns in {term}", follower = "follows" }"#;
    let ran = Folder::new("terms").measure(3, code, roles);
    ran.expect_near("elections", 3.0, 0.0).expect_near("terms", 2.0, 0.0).expect_near(
        "split_vote_rate",
        0.5,
        0.0,
    );
}

const PRINTS_NUMBERS: &str = "
for text in '100', '-2.5', '1e1', '4.5':
    print(f'job took {text} ms')
    print('retry', file=sys.stderr)
    time.sleep(1)";

#[test]
fn numbers_and_lines_of_output_become_metrics() {
    let folder = Folder::new("output-metrics");
    let rest = r#"run = { duration = "6s", warmup = "500ms", seeds = 1 }
answer = "A job takes {job_ms}."
params.script = true
params.metrics = { job_ms = "took {value} ms", retries = "retry" }
class = [{ name = "own", count = 1, params.metrics = { other_ms = "job * {value} ms" } }]
check = [{ metric = "job_ms.max <= 10" }, { metric = "retries == 3" }]
chart = [{ name = "jobs", kind = "line", x = "t_s", y = "job_ms" }, { name = "retries", kind = "line", x = "t_s", y = "retries" }]"#;
    let ran = folder.measure(2, PRINTS_NUMBERS, rest);
    ran.expect_near("job_ms.mean", 4.0, 0.0).expect_near("job_ms.n", 3.0, 0.0).expect_near(
        "other_ms.n",
        3.0,
        0.0,
    );
    ran.expect_near("script_ms.mean", 4000.0, 1.0).expect_none_of(&["warning", "over time"]);
    folder.run("run it.toml --out out").expect(0, &["note: Computing takes no simulated time"]);
    assert!(folder.read("out/samples.csv").contains("job_ms,-2.5"));
    assert!(folder.read("out/series.csv").contains(",retries,"));
    assert!(folder.read("out/report.md").contains("A job takes 4"));
    assert!(!folder.read("out/charts/jobs.svg").contains("No run has a value"));
    let cut_short = folder.run("replay it.toml --seed 0 --set run.duration=3500ms");
    cut_short.expect(0, &["script_ms, censored"]).expect_none_of(&["script_ms.mean"]);
}

#[test]
fn a_pattern_that_reads_nothing_warns_and_gives_no_value() {
    let folder = Folder::new("unread");
    let code = "print('took 1,560 ms')\nif sys.argv[2:] == ['1']: print('retry')\ntime.sleep(99)";
    let metrics =
        r#"params.metrics = { job_ms = "took {value} ms", absent_ms = "tok {value} ms", retries = "retry" }"#;
    folder
        .measure(1, code, metrics)
        .expect(0, &["`job_ms` has no value", "\"1,560\"", "the metric `absent_ms`", "the metric `retries`"])
        .expect_none_of(&["job_ms.mean", "absent_ms.mean"]);
    let sweep = r#"sweep = [{ name = "lines", key = "params.run", values = ["python3 -S it.py 0 0", "python3 -S it.py 0 1"] }]"#;
    folder.write_measured(1, code, &format!("{metrics}\n{sweep}"));
    folder
        .run("run it.toml --no-report")
        .expect(0, &["the metric `absent_ms`"])
        .expect_none_of(&["the metric `retries`"]);
}

#[test]
fn metrics_that_cannot_be_are_refused() {
    let folder = Folder::new("refused-metrics");
    let axis = |name: &str| {
        format!("sweep = [{{ name = \"{name}\", key = \"network.latency\", values = [\"1ms\", \"2ms\"] }}]")
    };
    for (rest, message) in [
        (r#"params.metrics = { sent = "a" }"#, "`sent` is already a built-in name"),
        (r#"params.metrics = { failover_ms = "a {value}" }"#, "`failover_ms` is already a built-in name"),
        (r#"params.metrics = { latency_ms = "a {value}" }"#, "`latency_ms` is already a built-in name"),
        (&format!("params.metrics = {{ conflicts = \"a\" }}\n{}", axis("conflicts")), "already an axis"),
        (r#"params.metrics = { "a.b" = "a" }"#, "cannot be the name of a metric"),
        (r#"params.metrics = { a_ms = "took" }"#, "counts lines, but"),
        (r#"params.metrics = { a_ms = "took {value} s" }"#, "the name of its metric says ms"),
        (
            "params.metrics.a = \"a\"\nclass = [{ name = \"b\", count = 1, params.metrics.a = \"a {value}\" }]",
            "on some nodes",
        ),
        (r#"chart = [{ name = "a", kind = "cdf", y = "failover_ms" }]"#, "unknown metric"),
    ] {
        folder.write_measured(2, "", rest);
        folder.run("check it.toml").expect(2, &[message]);
    }
    // Earlier releases have accepted these.
    folder.write_measured(2, "", &format!("{ROLES}\n{}", axis("outcome")));
    folder.run("check it.toml").expect(0, &[]);
    folder.write_measured(2, "", r#"check = [{ metric = "leaderless_ms.n == 0" }]"#);
    folder.run("check it.toml").expect(0, &[]);
}

/// Node 0 reads all that it gets. Each other node sends it three writes of this size.
fn uploads(bytes: usize) -> String {
    format!(
        "
if me == 0:
    listener = socket.create_server(('', 9000))
    while True:
        listener.accept()[0].makefile('rb').read()
with socket.create_connection(('n0', 9000)) as link:
    for _ in range(3):
        link.sendall(bytes({bytes}))
if me == 1:
    socket.socket(type=socket.SOCK_DGRAM).sendto(b'done', ('n0', 9000))
    time.sleep(99)"
    )
}

#[test]
fn writes_between_servers_are_counted_apart_from_packets() {
    let folder = Folder::new("writes");
    let rest = |loss: f64| {
        let classes =
            r#"class = [{ name = "server", count = 2 }, { name = "client", params.script = true }]"#;
        format!("run = {{ duration = \"60s\", seeds = 1 }}\nnetwork.loss = {loss}\n{classes}")
    };
    let warning = "large transfers meet packet loss";
    folder
        .measure(3, &uploads(1 << 20), &rest(0.05))
        .expect_near("server_writes", 4.0, 0.0)
        .expect(0, &[warning]);
    folder.measure(3, &uploads(100_000), &rest(0.0)).expect_none_of(&["warning"]);
    folder.measure(3, &uploads(100), &rest(0.05)).expect(0, &[" packets\n"]).expect_none_of(&["warning"]);
    let ran = folder.run("run it.toml --out out");
    ran.expect(0, &["script (ms)", "server writes"]).expect_none_of(&["leader"]);
    assert!(folder.read("out/runs.csv").contains("first_leader_ms"));
    assert!(folder.read("out/columns.csv").contains("packets that nodes sent"));
    let report = folder.read("out/report.md");
    assert!(
        report.contains("How long do the scripts take?") && report.contains("Computing takes no"),
        "{report}"
    );
}

#[test]
fn settings_and_computing_that_the_model_ignores_give_warnings() {
    let folder = Folder::new("computing");
    folder.write_measured(
        1,
        "",
        "class = [{ name = \"slow\", speed = 0.1 }]\nnetwork.hints = \"1s\"\ncpu.cores = 4",
    );
    let warnings =
        ["`class.0.speed` has no effect", "`network.hints` has no effect", "`cpu.cores` has no effect"];
    folder.run("check it.toml").expect(0, &warnings);
    // No machine does 60 million turns of a loop in Python within 0.6 s. The pauses keep each step short on a slow one.
    let code = "
link = socket.socket(type=socket.SOCK_DGRAM)
link.bind(('', 9000))
if me == 1: link.sendto(b'work', ('n0', 9000))
link.recv(4)
for part in range(60):
    for turn in range(1_000_000): pass
    time.sleep(0.0001)
time.sleep(99)";
    let run = "run = { duration = \"50ms\", seeds = 1 }";
    folder.measure(2, code, run).expect(0, &["a program has computed for longer than the run lasts"]);
    folder.measure(2, &code.replace("1_000_000", "100"), run).expect_none_of(&["warning"]);
}
