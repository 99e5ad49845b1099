//! The points of a sweep share what they make of a file, unless they read it in different ways. The results say how
//! each file was read.

use std::any::Any;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use seedbed_contract::settings::{Node, Table, Value};
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_sim::distribution::Files;

use crate::fixture::Fixture;

/// A scenario that names a file of each kind.
const SCHEDULER: &str = r#"
protocol = "scheduler"
cluster.nodes = 3
network.map = "map.csv"
disk.sync = { distribution = "empirical", file = "times.csv" }
fault = [{ kind = "churn-trace", file = "outages.csv", target = "all" }]

[workload]
kind = "trace"
file = "arrivals.csv"
command.workflow = { shape = "file", file = "workflow.xml" }
"#;

/// Ten requests for three objects, from two clients.
const EDGES: &str = r#"
protocol = "edges"
run = { duration = "10s", seeds = 1 }
cluster.nodes = 3

[workload]
kind = "closed"
clients = 1
think = "0s"
to = "clients"
command = { trace = "trace.csv", column = "thing" }
"#;

fn fixture(name: &str) -> Fixture {
    let fixture = Fixture::new(name);
    fixture
        .write("map.csv", "ms,a,b\na,0,40\nb,40,0\n")
        .write("times.csv", "1\n2\n")
        .write("arrivals.csv", "1\n2\n")
        .write("outages.csv", "node,down,up\n0,1,2\n")
        .write("workflow.xml", "<adag><job id='a' runtime='1'/></adag>")
        .write("trace.csv", "client,thing\na,7\nb,9\nb,7\na,30\na,9\nb,7\nb,30\na,7\nb,9\na,7\n");
    fixture
}

/// The files of a folder. It counts how often each is read.
struct Counted<'a> {
    folder: &'a Path,
    reads: RefCell<BTreeMap<String, u32>>,
    kept: RefCell<BTreeMap<String, Arc<dyn Any + Send + Sync>>>,
}

impl Files for Counted<'_> {
    fn read(&self, path: &str) -> Result<String, String> {
        *self.reads.borrow_mut().entry(path.into()).or_default() += 1;
        std::fs::read_to_string(self.folder.join(path)).map_err(|error| error.to_string())
    }

    fn kept(&self, key: &str) -> Option<Arc<dyn Any + Send + Sync>> {
        self.kept.borrow().get(key).cloned()
    }

    fn keep(&self, key: String, value: Arc<dyn Any + Send + Sync>) {
        self.kept.borrow_mut().insert(key, value);
    }
}

#[test]
fn each_file_is_read_once_for_all_points() {
    let (fixture, registry) = (fixture("read-once"), seedbed::protocols::built_in());
    let folder = fixture.path("");
    let files = Counted { folder: &folder, reads: RefCell::default(), kept: RefCell::default() };
    for text in [SCHEDULER, EDGES] {
        fixture.write(
            "s.toml",
            format!("{text}\n[[sweep]]\nkey = \"network.loss\"\nvalues = [0.0, 0.1, 0.2]\n"),
        );
        let experiment = Experiment::load(&fixture.path("s.toml"), &registry, Request::default());
        for point in experiment.unwrap_or_else(|report| panic!("{report}")).points {
            let entry = registry.find(&point.scenario.protocol).expect("a built-in protocol");
            let params = Node::unwritten(Value::Table(Table::default()));
            assert!(entry.prepare(&point.scenario, &params, &files).is_ok());
        }
    }
    assert_eq!(files.reads.borrow().values().collect::<Vec<_>>(), [&1; 6], "{:?}", files.reads);
}

#[test]
fn points_that_read_a_file_in_different_ways_get_different_values() {
    let fixture = fixture("read-twice");
    let column = |sweep: &str, column: &str| -> Vec<String> {
        fixture.write("s.toml", format!("{EDGES}\n[[sweep]]\n{sweep}\n")).run("s.toml", column, &[]);
        fixture.table(&format!("{column}/runs.csv")).iter().map(|run| run.get(column).to_owned()).collect()
    };
    assert_eq!(column("key = \"workload.command.column\"\nvalues = [1, 2]", "hit_percent"), ["80", "70"]);

    // The edge and the clients are in one region, and the origin is in the other.
    let case = |label: &str, set: &str| {
        format!("{{ label = \"{label}\", set.network = {{ map = \"map.csv\", {set} }} }}")
    };
    let cases = [
        case("whole", "local = \"1ms\""),
        case("half", "local = \"1ms\", rtt = true"),
        case("near", "local = \"2ms\""),
    ];
    let sweep = format!("name = \"map\"\ncases = [{}]", cases.join(", "));
    let longest: Vec<f64> =
        column(&sweep, "latency_ms.max").iter().map(|ms| ms.parse().expect("a number")).collect();
    assert_eq!(longest.iter().map(|ms| ms.round()).collect::<Vec<_>>(), [82.0, 42.0, 84.0]);
}

#[test]
fn terminal_and_report_say_how_each_file_was_read() {
    let fixture = fixture("readings");
    let done = fixture.write("s.toml", SCHEDULER).run("s.toml", "out", &["--seeds", "1"]);
    let printed = done.out + &done.err;
    for line in [
        "map.csv: matrix, 2 regions, one way, bare numbers in ms; the runs used 100 %",
        "times.csv: table, column 1, 2 samples, from 1ms to 2ms; the runs used 100 %",
        "arrivals.csv: table, column 1, 2 arrivals over 1s; the runs used 100 %",
        ", 1 outage over 1s; the runs used 100 %",
        "workflow.xml: DAX, 1 task, 0 dependencies; the runs used 100 %",
    ] {
        assert!(printed.contains(line), "{line}: {printed}");
        assert!(fixture.read("out/report.html").contains(line), "{line}");
    }
    assert!(!printed.contains("cut short"), "{printed}");
}

#[test]
fn a_trace_that_is_cut_short_is_a_warning() {
    let fixture = fixture("cut-short");
    fixture.write("arrivals.csv", "1\n2\n3\n900\n").write("outages.csv", "node,down,up\n0,1,2\n0,900,901\n");
    fixture.write("s.toml", SCHEDULER).run(
        "s.toml",
        "tasks",
        &["--seeds", "1", "--set", "run.warmup=2500ms", "--set", "run.duration=1min"],
    );
    fixture.write("s.toml", EDGES).run("s.toml", "cache", &["--set", "workload.count=4"]);
    let about = fixture.read("tasks/about.csv") + &fixture.read("cache/about.csv");
    for warning in [
        "arrivals.csv is cut short: the runs used 3 of 4 arrivals (75 %)",
        "outages.csv is cut short: the runs used 1 of 2 outages (50 %)",
        "trace.csv is cut short: the runs used 4 of 10 requests (40 %)",
    ] {
        assert!(about.contains(&format!("note,warning,\"{warning}")), "{warning}: {about}");
    }
}
