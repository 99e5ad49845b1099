//! What begins when: measurements after a warm-up, groups of clients one after the other, and faults from a time on.

use std::path::Path;

use seedbed_reports::{Experiment as Tables, Value};
use seedbed_runner::batch::run_all;
use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;

/// Elections whose leader crashes every ten seconds, with two groups of clients.
const SCENARIO: &str = r#"
protocol = "raft"
run = { duration = "1min", seeds = 3 }
cluster.nodes = 3
[[workload]]
name = "early"
kind = "constant"
every = "100ms"
stop = "20s"
[[workload]]
kind = "constant"
every = "1s"
start = "30s"
[[fault]]
name = "leader-crash"
kind = "crash"
target = "leader"
every = "10s"
lasts = "1s"
"#;

fn run(sets: &[(&str, &str)]) -> Tables {
    let document = Document::parse("scenario", SCENARIO).expect("TOML");
    let sets = sets.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
    let source = Source::of(document, Path::new("scenario"));
    let request = Request { sets, ..Request::default() };
    let experiment = Experiment::read(&source, &seedbed_full::protocols::built_in(), request);
    run_all(&experiment.unwrap_or_else(|report| panic!("{}", report.render(false))), &|_| ()).tables
}

/// A number of each run.
fn numbers(tables: &Tables, name: &str) -> Vec<f64> {
    let columns = tables.columns_of(&[seedbed_reports::Role::Metric, seedbed_reports::Role::Text]);
    let place = columns.into_iter().position(|column| column.name == name).expect("a column");
    let number = |value: &Value| match value {
        Value::Number(number) => *number,
        other => panic!("{name} is {other:?}"),
    };
    tables.runs.iter().map(|run| number(&run.values[place])).collect()
}

#[test]
fn groups_of_clients_come_one_after_the_other() {
    let tables = run(&[]);
    // 199 within 20 s, then one a second until the end, the first after a second.
    assert_eq!(numbers(&tables, "commands"), [199.0 + 29.0; 3]);
    let tables = run(&[("workload.early.every", "1s")]);
    assert_eq!(numbers(&tables, "commands"), [19.0 + 29.0; 3]);
}

#[test]
fn a_warm_up_is_left_out_and_changes_nothing_else() {
    let (whole, warm) = (run(&[]), run(&[("run.warmup", "25s")]));
    let digests = |tables: &Tables| tables.runs.iter().map(|run| run.digest.clone()).collect::<Vec<_>>();
    assert_eq!(digests(&whole), digests(&warm));
    assert_eq!(numbers(&warm, "commands"), [29.0; 3]);
    // Five crashes in a minute, of which two come before.
    assert_eq!((numbers(&whole, "crashes"), numbers(&warm, "crashes")), (vec![5.0; 3], vec![3.0; 3]));
    assert_eq!(numbers(&warm, "unavailable_ms.n"), [3.0; 3]);
    let (total, sum) = (numbers(&warm, "unavailable_total_ms"), numbers(&warm, "unavailable_ms.mean"));
    for (total, mean) in total.iter().zip(sum) {
        assert!((total - 3.0 * mean).abs() < 1e-6, "{total} ms in all, {mean} ms on average");
    }
    for tables in [whole, warm] {
        let latencies = tables.samples.iter().filter(|it| it.metric == "latency_ms" && !it.censored).count();
        assert_eq!(latencies as f64, numbers(&tables, "answered").iter().sum::<f64>());
    }
}

#[test]
fn faults_occur_from_a_time_on() {
    let tables = run(&[("fault.leader-crash.start", "25s")]);
    let times: Vec<f64> =
        tables.faults.iter().filter(|fault| fault.seed == 0).map(|fault| fault.from_s).collect();
    assert_eq!(times, [35.0, 45.0, 55.0]);
}
