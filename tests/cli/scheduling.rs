//! Workflows and job logs as people have them, through the whole protocol.

use crate::fixture::{Fixture, Record};

/// A hub and workers, on a network without delays.
fn run(fixture: &Fixture, name: &str, workers: u32, params: &str, workload: &str) -> Vec<Record> {
    let text = format!(
        r#"
protocol = "scheduler"

[run]
duration = "10h"
seeds = 2

[cluster]
nodes = {nodes}

[params]
validation = "none"
{params}

[workload]
to = "0"
{workload}

[[check]]
check = "capacity-is-respected"

[[check]]
check = "the-hub-is-sound"

[[check]]
metric = "open == 0"

[[check]]
metric = "failed_tasks == 0"
"#,
        nodes = workers + 1
    );
    fixture.write(&format!("{name}.toml"), text).run(&format!("{name}.toml"), name, &[]);
    fixture.table(&format!("{name}/runs.csv"))
}

/// A workflow that is submitted once: the makespans of two runs.
fn makespans(fixture: &Fixture, name: &str, workers: u32, params: &str, command: &str) -> [f64; 2] {
    let workload = format!("kind = \"constant\"\nevery = \"1s\"\ncount = 1\ncommand = {{ {command} }}");
    let runs = run(fixture, name, workers, params, &workload);
    [0, 1].map(|run| number(&runs[run], "workflow_makespan_s.max"))
}

fn number(run: &Record, column: &str) -> f64 {
    run.get(column).parse().unwrap_or_else(|_| panic!("{column} is {:?}", run.get(column)))
}

#[track_caller]
fn assert_about(found: f64, expected: f64) {
    assert!((found - expected).abs() < 0.05, "{found} is not about {expected}");
}

/// Two tasks of ten seconds that need nothing of each other, in WfFormat 1.5, with more keys for each execution.
fn two(more: &str, input: &str) -> String {
    let task = |id| {
        format!(r#"{{"name": "{id}", "id": "{id}", "parents": [], "children": [], "inputFiles": [{input}]}}"#)
    };
    let ran = |id| format!(r#"{{"id": "{id}", "runtimeInSeconds": 10{more}}}"#);
    format!(
        r#"{{"name": "two", "schemaVersion": "1.5", "workflow": {{
            "specification": {{"tasks": [{}, {}], "files": [{{"id": "in", "sizeInBytes": 1250000000}}]}},
            "execution": {{"makespanInSeconds": 20, "executedAt": "now", "tasks": [{}, {}]}}}}}}"#,
        task("a"),
        task("b"),
        ran("a"),
        ran("b")
    )
}

const FILE: &str = r#"workflow = { shape = "file", file = "two.json" }"#;

#[test]
fn what_a_workflow_tells_of_its_tasks_counts() {
    let fixture = Fixture::new("scheduling-needs");
    for (name, more, input, expected) in [
        ("plain", "", "", 10.0),
        ("cores", r#", "coreCount": 4"#, "", 20.0),
        ("memory", r#", "memoryInBytes": 5000000000"#, "", 20.0),
        // More than any worker has.
        ("whole", r#", "coreCount": 64, "memoryInBytes": 1e12"#, "", 20.0),
        // 1.25 GB at 1 Gbit/s.
        ("input", "", r#""in""#, 20.0),
    ] {
        fixture.write("two.json", two(more, input));
        let params = r#"worker = [{ cores = 4, ram = "8GB" }]"#;
        for makespan in makespans(&fixture, name, 1, params, FILE) {
            assert_about(makespan, expected);
        }
    }
}

#[test]
fn work_is_a_factor_for_a_workflow() {
    let fixture = Fixture::new("scheduling-work");
    fixture.write("two.json", two("", "")).write("measured.csv", "seconds\n3\n3\n3\n");
    let spans = |name: &str, work: &str| {
        makespans(&fixture, name, 1, "worker = [{ cores = 4 }]", &format!("{FILE}, work = {work}"))
    };
    assert_about(spans("long", r#"{ distribution = "constant", value = "2s" }"#)[0], 20.0);
    assert_about(spans("short", r#""500ms""#)[1], 5.0);
    let measured = r#"{ distribution = "empirical", file = "measured.csv", unit = "s" }"#;
    assert_about(spans("measured", measured)[0], 30.0);
    for (name, work) in [
        ("exponential", r#"{ distribution = "exponential", mean = "1s" }"#),
        ("gamma", r#"{ distribution = "gamma", scale = "500ms", shape = 2 }"#),
        ("lognormal", r#"{ distribution = "lognormal", median = "1s", sigma = 0.5 }"#),
    ] {
        let [one, other] = spans(name, work);
        assert!((one - other).abs() > 0.01, "{name}: {one}, {other}");
    }
}

/// Figure 2 and table 1 of Topcuoglu, Hariri and Wu (IEEE TPDS 13(3), 2002), as tables.
const GRAPH: &str = "\
task,1,2,3,4,5,6,7,8,9,10
t1,0,18,12,9,11,14,0,0,0,0
t2,0,0,0,0,0,0,0,19,16,0
t3,0,0,0,0,0,0,23,0,0,0
t4,0,0,0,0,0,0,0,27,23,0
t5,0,0,0,0,0,0,0,0,13,0
t6,0,0,0,0,0,0,0,15,0,0
t7,0,0,0,0,0,0,0,0,0,17
t8,0,0,0,0,0,0,0,0,0,11
t9,0,0,0,0,0,0,0,0,0,13
t10,0,0,0,0,0,0,0,0,0,0
";
const TIMES: &str = "\
task,p1,p2,p3
t1,14,16,9
t2,13,19,18
t3,11,13,19
t4,13,8,17
t5,12,13,10
t6,13,16,9
t7,7,15,11
t8,5,11,14
t9,18,12,20
t10,21,7,16
";

/// The schedules of `heft` and `cpop` are published there, that of `peft` by Arabnejad and Barbosa (IEEE TPDS 25(3), 2014).
/// A task may start earlier than planned if a worker has nothing else to do.
#[test]
fn the_canonical_workflow_takes_as_long_as_published() {
    let fixture = Fixture::new("scheduling-canonical");
    fixture.write("graph.csv", GRAPH).write("times.csv", TIMES);
    let command = r#"workflow = { shape = "file", file = "graph.csv", times = "times.csv" }"#;
    for (dag, expected) in [("heft", 80.0), ("cpop", 86.0), ("peft", 85.0)] {
        let [makespan, _] = makespans(&fixture, dag, 3, &format!("dag = {dag:?}"), command);
        assert_about(makespan, expected);
    }
    // The makespan over the minimum work on the longest path, 41.
    assert_about(number(&fixture.table("heft/runs.csv")[0], "slr.max"), 80.0 / 41.0);
}

/// On four processors, in a log of Unix times that is not in order: the second job needs all of them, the third should end
/// before there is room for it, the fourth not. The first was swapped out once: only its whole counts.
const LOG: &str = "\
; MaxProcs: 4
2 1700000001 -1  5 4 -1 -1 4  5 -1 1 1 1 -1 -1 -1 -1 -1
1 1700000000 -1 10 2 -1 -1 2 10 -1 1 1 1 -1 -1 -1 -1 -1
1 1700000000  0  4 2 -1 -1 2 10 -1 2 1 1 -1 -1 -1 -1 -1
1         -1  3  6 2 -1 -1 2 10 -1 3 1 1 -1 -1 -1 -1 -1
3 1700000002 -1  7 2 -1 -1 2  8 -1 1 1 1 -1 -1 -1 -1 -1
4 1700000003 -1 12 2 -1 -1 2 12 -1 1 1 1 -1 -1 -1 -1 -1
";

#[test]
fn a_log_is_replayed_on_any_number_of_machines() {
    let fixture = Fixture::new("scheduling-log");
    fixture.write("log.swf", LOG);
    let workload = "kind = \"trace\"\nfile = \"log.swf\"\ncommand = { jobs = \"log.swf\" }";
    for (queue, ends) in [("fifo", 27.0), ("easy", 27.0), ("first-fit", 26.0)] {
        for (workers, cores) in [(1, 4), (2, 2), (4, 1)] {
            let name = format!("{queue}-{workers}");
            let params = format!("queue = {queue:?}\nworker = [{{ cores = {cores} }}]");
            let runs = run(&fixture, &name, workers, &params, workload);
            assert_eq!(runs[0].get("submitted"), "4", "{name}");
            assert_about(number(&runs[0], "makespan_s"), ends);
            // Starts by hand: 0, 10, 15, 15; 0, 10, 2, 15; 0, 21, 2, 9.
            let waits: f64 = match queue {
                "fifo" => 9.0 + 13.0 + 12.0,
                "easy" => 9.0 + 12.0,
                _ => 20.0 + 6.0,
            };
            assert_about(number(&runs[0], "wait_s.mean") * 4.0, waits);
        }
    }
}
