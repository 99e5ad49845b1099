//! Tests of PBFT: its costs, its view changes, and the bound of f Byzantine nodes from both sides.

use std::panic::catch_unwind;

use super::protocol::Pbft;
use super::service::{Request, Service};

#[test]
fn a_request_takes_three_phases() {
    seedbed::check::<Pbft>("pbft.toml").quick().set("replicas", 16).seeds(0..1);
    seedbed::check::<Pbft>("pbft-regions.toml").quick().seeds(0..1);
}

#[test]
fn one_liar_is_borne_and_two_are_not() {
    seedbed::check::<Pbft>("pbft-liars.toml").seeds(0..3);
}

#[test]
fn view_changes_pass_over_two_failed_primaries() {
    let scenario = r#"
        protocol = "pbft"
        params = { timeout = "300ms", checkpoint_every = 4 }
        cluster.nodes = 7
        run.duration = "4s"
        network.latency = { distribution = "uniform", from = "1ms", to = "20ms" }
        workload = { kind = "closed", clients = 10, think = "50ms", to = "all", quorum = 3, timeout = "2s" }
        fault = [{ kind = "crash", target = "0..1", at = "1s" }]
        check = [{ check = "same-entries" }, { metric = "view == 2" }, { metric = "failed == 0" }]
    "#;
    seedbed::check_str::<Pbft>(scenario).seeds(0..5);
}

#[test]
fn a_hunt_finds_nothing_with_f_twins() {
    seedbed::hunt::<Pbft>("pbft-twins.toml", 300);
}

#[test]
fn a_hunt_finds_nothing_with_f_liars_of_any_kind_in_a_bad_network() {
    let scenario = r#"
        protocol = "pbft"
        params = { timeout = "200ms", checkpoint_every = 3 }
        cluster.nodes = 4
        run = { duration = "2s", heal = "10s" }
        network.latency = { distribution = "uniform", from = "1ms", to = "10ms" }
        workload = { kind = "closed", clients = 2, think = "200ms", to = "all", quorum = 2, timeout = "1s" }
        hunt = { liars = 1, params = false }
        check = [{ check = "same-entries" }, { eventually = "progress" }]
    "#;
    seedbed::check_str::<Pbft>(scenario).hunt(200);
}

#[test]
fn a_hunt_breaks_it_with_one_more_twin() {
    let hunt = || seedbed::check::<Pbft>("pbft-twins.toml").set("hunt.liars", 2).hunt(300);
    let said = catch_unwind(hunt)
        .expect_err("two Byzantine replicas are too many")
        .downcast::<String>()
        .expect("a message");
    let (verdict, shrunk) = said.split_once("\n\n").expect("a verdict and a scenario");
    assert!(verdict.contains("violates same-entries") && shrunk.contains("twins"), "{said}");
    seedbed::check_str::<Pbft>(shrunk).set("check.0.expect", "violated").seeds(0..1);
}

#[test]
fn a_request_that_is_ordered_twice_is_executed_once() {
    let [first, second] = [1, 2].map(|client| Request { client, timestamp: 5 });
    let mut service = Service::default();
    for request in [Some(first), None, Some(first), Some(second)] {
        service.execute(request);
    }
    let result = |request| service.reply_since(request).map(|reply| reply.result);
    assert_eq!((service.sequence, result(first), result(second)), (4, Some(1), Some(2)));
}
