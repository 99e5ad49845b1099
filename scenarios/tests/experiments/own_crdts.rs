//! CRDTs that a user writes in Rust. `python/tests/test_crdts.py` has a bug for each law.

#[path = "../../../framework/template/crdt/algorithm.rs"]
mod template;

use std::collections::HashMap;

use seedbed_core_crdt::models::{self, CounterOperation, Model};
use seedbed_core_crdt::{Crdt, Origin, Replica};
use serde::{Deserialize, Serialize};

use crate::own_elections::message_of;

#[test]
fn the_template_passes_its_test_and_its_scenario() {
    type Mine = Replica<template::MyAlgorithm>;
    seedbed::property_test::<Mine>("my-algorithm", 25);
    let registry = |name| seedbed_full::protocols::built_in().with::<Mine>(name);
    seedbed::Check::of_file("../framework/template/crdt/scenario.toml".as_ref(), registry)
        .quick()
        .seeds(0..2);
}

/// A grow-only counter. Its `merge` panics at a count of 1,000.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
struct Counter(HashMap<u64, i64>);

impl Crdt for Counter {
    const MODEL: Option<Model<Self>> = Some(models::counter);
    type Operation = CounterOperation;
    type Value = i64;

    fn update(&mut self, CounterOperation::Increment(amount): CounterOperation, origin: Origin) {
        *self.0.entry(origin.writer).or_default() += amount;
    }

    fn merge(&mut self, other: Self) {
        for (writer, count) in other.0 {
            assert!(count < 1000, "too large");
            self.0.entry(writer).and_modify(|own| *own = count.max(*own)).or_insert(count);
        }
    }

    fn read(&self) -> i64 {
        self.0.values().sum()
    }
}

/// The hunt erases disks, after which an old writer ID would lose increments. The order of a hash map must not reach the digest.
#[test]
fn a_counter_in_a_hash_map_gives_no_false_alarm() {
    seedbed::property_test::<Replica<Counter>>("counter", 50);
}

#[test]
fn a_failure_names_the_law_or_the_method_and_shows_the_input() {
    for (amount, named) in [(-1007, "inflationary"), (1007, "Counter")] {
        let scenario = format!(
            r#"
            protocol = "counter"
            run.duration = "1s"
            command = [
                {{ at = "1ms", to = 0, what = '{{"Update": {{"operation": {{"increment": 0}}}}}}' }},
                {{ at = "2ms", to = 0, what = '{{"Update": {{"operation": {{"increment": {amount}}}}}}}' }},
            ]
            "#
        );
        let message = message_of(|| seedbed::check_str::<Replica<Counter>>(&scenario).seeds(0..1));
        assert!([named, "merge", "1007"].iter().all(|part| message.contains(part)), "{message}");
    }
}
