//! Totals include what is open at the end: a run that ends by `end_when` has counted the work that one more second would show.

use seedbed_runner::experiment::source::Source;
use seedbed_runner::experiment::{Experiment, Request};
use seedbed_runner::format::Document;

use super::{Draw, figures, for_each_draw};

/// Runs a scenario without healing, and with a second of it. `idle` is what that second may add to a total although nothing is to do.
fn keeps_its_totals(scenario: &str, totals: &[(&str, f64)]) {
    let [without, with] = ["0s", "1s"].map(|heal| {
        let text = format!("run.heal = '{heal}'\n{scenario}");
        let source = Source::of(Document::parse("a.toml", &text).unwrap(), std::path::Path::new("a.toml"));
        let experiment = Experiment::read(&source, &seedbed_full::protocols::built_in(), Request::default());
        let experiment = experiment.unwrap_or_else(|report| panic!("{text}\n{report}"));
        figures(&experiment.points[0].ready.run(0, Default::default()).findings)
    });
    assert!(with[totals[0].0] > 0.0, "no work:\n{scenario}");
    for (total, idle) in totals {
        let [without, with] = [without[total], with[total]];
        assert!(
            (with - without).abs() <= 0.05 * with + idle,
            "{total} is {without}, and {with} after healing:\n{scenario}"
        );
    }
}

fn network(draw: &mut Draw<'_>) -> String {
    format!("network.latency = '{}ms'\n", draw.number(1..=20))
}

#[test]
fn of_the_scheduler() {
    for_each_draw(|draw| {
        let scenario = format!(
            "protocol = 'tasks'\nrun.end_when = 'all-done'\npolicy.trust = '{}'\n{}\
             params = {{ stragglers = {}, worker = [{{ cores = {} }}], saboteur = [{{ kind = 'slow', nodes = [1], times = 20 }}] }}\n\
             workload = {{ kind = 'constant', every = '1s', start = '5s', count = {}, command = {{ tasks = {}, work = '60s' }} }}",
            draw.one_of(&["none", "m-first", "quorum"]),
            network(draw),
            draw.one_of(&[0, 2]),
            draw.number(1..=4),
            draw.number(1..=3),
            draw.number(4..=12),
        );
        keeps_its_totals(&scenario, &[("validated", 0.0), ("wasted", 0.001), ("jobs_per_task", 0.0)]);
    });
}

#[test]
fn of_sync() {
    for_each_draw(|draw| {
        // With rounds of a minute, hardly any idle session falls into the second.
        let scenario = format!(
            "protocol = 'documents'\nrun.duration = '1h'\nrun.end_when = 'converged'\ncluster.nodes = {}\n{}\
             params = {{ method = '{}', preload = 500, differ = {}, push = 0, every = '1min' }}",
            draw.number(2..=4),
            network(draw),
            draw.one_of(&["digest", "merkle", "range", "riblt", "delta", "auto"]),
            draw.number(20..=200),
        );
        let totals =
            [("documents_moved", 0.0), ("document_bytes", 0.0), ("session_bytes", 300.0), ("sessions", 1.0)];
        keeps_its_totals(&scenario, &totals);
    });
}

#[test]
fn of_storage() {
    for_each_draw(|draw| {
        let scenario = format!(
            "protocol = 'files'\nrun.warmup = '5s'\nrun.end_when = 'repaired'\ncluster.nodes = 6\nparams.repair_after = '2s'\n{}\
             fault = [{{ kind = 'leave', target = '5', at = '5s' }}]\n\
             workload = {{ kind = 'constant', every = '1s', start = '6s', count = 1, to = '0', command = {{ files = {}, stored = true }} }}",
            network(draw),
            draw.number(5..=20),
        );
        keeps_its_totals(&scenario, &[("repair_read_bytes", 0.0), ("stored_bytes", 0.0)]);
    });
}

#[test]
fn of_elections() {
    for_each_draw(|draw| {
        let scenario = format!(
            "protocol = 'raft'\nrun.end_when = 'one-leader'\ncluster.nodes = {}\n{}",
            draw.number(3..=9),
            network(draw)
        );
        keeps_its_totals(&scenario, &[("messages", 0.0), ("elections", 0.0)]);
    });
}
