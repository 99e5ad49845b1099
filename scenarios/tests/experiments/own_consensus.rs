//! The Raft of `seedbed new --consensus`, in Rust. `python/tests/test_consensus.py` plants bugs in its twin.

#[path = "../../../framework/template/consensus/algorithm.rs"]
mod template;

use seedbed_core_kv::custom::Node;
use seedbed_runner::registry::Registry;

type Mine = Node<template::MyAlgorithm>;

const BESIDE_KV: &str = r#"
    protocol = "mine"
    strict = true
    cluster.nodes = 5
    run = { duration = "5s", seeds = 2 }
    network.latency = { distribution = "uniform", from = "1ms", to = "9ms" }
    disk.sync = "2ms"
    sweep = [{ key = "protocol", values = ["mine", "kv"] }]
    workload = { kind = "closed", clients = 1, think = "0s", start = "1s", stop = "4s", to = "leader", command.reads = 0.0 }
"#;

fn with_rivals(name: &'static str) -> Registry {
    seedbed_full::protocols::built_in().with::<Mine>(name)
}

#[test]
fn the_template_passes_its_test_and_its_scenario() {
    seedbed::property_test::<Mine>("my-algorithm", 50);
    seedbed::Check::of_file("../framework/template/consensus/scenario.toml".as_ref(), with_rivals)
        .quick()
        .seeds(0..2);
}

/// The second fastest of four round trips takes 9.0 ms on average, and the sync 2 ms.
#[test]
fn a_write_takes_as_long_as_one_of_kv() {
    let bounds = r#"check = [{ metric = "latency_ms.mean > 10.5" }, { metric = "latency_ms.mean < 11.5" }]"#;
    seedbed::Check::of_text(&format!("{BESIDE_KV}{bounds}"), with_rivals).seeds(0..2);
}

#[test]
fn the_templates_are_short() {
    let lines = |text: &str| text.lines().count();
    assert!(lines(include_str!("../../../framework/template/consensus/algorithm.rs")) <= 400);
    assert!(lines(include_str!("../../../framework/template/consensus/my_algorithm.py")) <= 250);
}
