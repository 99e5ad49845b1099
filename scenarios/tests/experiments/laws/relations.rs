//! Relations that hold in any scenario, and so need no expected value. They find features that are wrong only together.

use std::collections::BTreeMap;
use std::ops::Range;

use seedbed_runner::batch::run_all;
use seedbed_runner::execution::prepared_run::Options;

use super::drawn::{Drawn, TICKS};
use super::ran::{Ran, experiment, is_close};
use super::{Draw, respelt, seeds, with_draw};

const SCENARIOS: u64 = 60;

/// What a relation has found, unless it is broken.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Verdict {
    Holds,
    DoesNotApply,
}

pub(super) type Judged = Result<Verdict, String>;
type Relation = fn(&Drawn, &Ran, &mut Draw<'_>) -> Judged;

const RELATIONS: [(&str, Relation); 10] = [
    ("safety", safety),
    ("ranges", ranges),
    ("conservation", conservation),
    ("union", union),
    ("idle", idle),
    ("pooled", pooled),
    ("replayed", replayed),
    ("respelt", respelt::of_a_fault),
    ("traded", respelt::of_a_general_key),
    ("kinds", kinds),
];

#[test]
fn drawn_scenarios_keep_the_relations() {
    let mut applied: BTreeMap<&str, u64> = RELATIONS.iter().map(|(name, _)| (*name, 0)).collect();
    let mut broken = Vec::new();
    for seed in seeds(SCENARIOS) {
        let scenario = with_draw(seed, 0, Drawn::new);
        let ran = Ran::with_tables(&scenario);
        for (stream, (name, relation)) in (1..).zip(RELATIONS) {
            let judge =
                |scenario: &Drawn, ran: &Ran| with_draw(seed, stream, |draw| relation(scenario, ran, draw));
            match judge(&scenario, &ran) {
                Ok(verdict) => *applied.get_mut(name).unwrap() += u64::from(verdict == Verdict::Holds),
                Err(why) => {
                    println!("## LAW_SEED={seed} breaks `{name}`: {}", shrunk(&scenario, why, &judge));
                    broken.push(name);
                }
            }
        }
    }
    let scenarios = seeds(SCENARIOS).count() as u64;
    println!("of {scenarios} scenarios, these have kept each relation: {applied:?}");
    assert_eq!(broken, [""; 0]);
    assert!(scenarios < SCENARIOS || applied.values().all(|count| *count > 0), "{applied:?}");
}

/// Each message has one kind, so the kinds add up to the total.
fn kinds(scenario: &Drawn, _: &Ran, _: &mut Draw<'_>) -> Judged {
    let ran = Ran::of(&scenario.with("network.traffic = true"));
    for (of_kind, of_all) in
        [("traffic_bytes_", "traffic_bytes"), ("traffic_messages_", "node_messages_out.sum")]
    {
        let sum: f64 =
            ran.figures.iter().filter(|(name, _)| name.starts_with(of_kind)).map(|(_, value)| value).sum();
        if sum != ran.figure(of_all) {
            return Err(format!("{of_kind}* add up to {sum}, but {of_all} is {}", ran.figure(of_all)));
        }
    }
    Ok(if ran.figure("traffic_bytes") > 0.0 { Verdict::Holds } else { Verdict::DoesNotApply })
}

/// Removes features for as long as the relation stays broken, and describes what is left.
fn shrunk(scenario: &Drawn, why: String, judge: &dyn Fn(&Drawn, &Ran) -> Judged) -> String {
    for less in scenario.simpler() {
        if let Err(why) = judge(&less, &Ran::with_tables(&less)) {
            return shrunk(&less, why, judge);
        }
    }
    format!("{why}\n-- in\n{scenario}")
}

fn text<'a>(fault: &'a toml::Value, key: &str) -> &'a str {
    fault.get(key).and_then(toml::Value::as_str).unwrap_or_default()
}

fn overlap(one: &Range<u64>, other: &Range<u64>) -> u64 {
    one.end.min(other.end).saturating_sub(one.start.max(other.start))
}

fn loses_synced_data(scenario: &Drawn) -> bool {
    scenario
        .faults()
        .iter()
        .any(|fault| text(fault, "disk") == "everything" || text(fault, "kind") == "restore")
}

/// No run panics, and the safety checks hold unless a disk loses synced data.
fn safety(scenario: &Drawn, ran: &Ran, _: &mut Draw<'_>) -> Judged {
    if let Some(failure) = &ran.outcome.failure {
        return Err(format!("{failure:?}"));
    }
    // These two promise a single leader only on a perfect network.
    if loses_synced_data(scenario) || ["bully", "ring"].contains(&scenario.protocol) {
        return Ok(Verdict::DoesNotApply);
    }
    ran.outcome.findings.violations.first().map_or(Ok(Verdict::Holds), |it| Err(format!("{it:?}")))
}

/// No figure is negative, no share is above 1, and no interval is longer than the run.
fn ranges(_: &Drawn, ran: &Ran, _: &mut Draw<'_>) -> Judged {
    const SHARES: [&str; 7] =
        ["availability", "utilisation", "wasted", "_rate", "_reads", "jain", "_lost_chunks"];
    let end_s = ran.outcome.end.0 as f64 / 1e9;
    for (name, &figure) in &ran.figures {
        let most = match name.trim_end_matches(".max") {
            metric if SHARES.iter().any(|share| metric.ends_with(share)) => 1.0,
            // A reply that is on its way at the end still counts.
            metric if metric.ends_with("latency_ms") => f64::MAX,
            metric if metric.ends_with("_ms") => 1e3 * end_s + 1e-6,
            metric if metric.ends_with("_s") => end_s + 1e-9,
            _ => f64::MAX,
        };
        if !(0.0..=most).contains(&figure) {
            return Err(format!("{name} is {figure}, and not from 0 to {most:e}"));
        }
    }
    Ok(Verdict::Holds)
}

/// The figures of one run agree with each other.
fn conservation(scenario: &Drawn, ran: &Ran, _: &mut Draw<'_>) -> Judged {
    let of = |name: &str| ran.figure(name);
    let warmup = scenario.get("run.warmup").and_then(|time| scenario.nanos(time)).unwrap_or(0);
    let measured_s = (ran.outcome.end.0 - warmup) as f64 / 1e9;
    let open_commands = of(if scenario.protocol == "tasks" { "open_commands" } else { "open" });
    let mut laws = vec![
        ("commands", of("answered") + of("failed") + open_commands),
        ("latency_ms.n", of("answered")),
        ("read_latency_ms.n", of("answered") - of("write_latency_ms.n")),
        ("uploads", of("upload_latency_ms.n")),
        ("downloads", of("download_latency_ms.n")),
        ("leader_availability", 1.0 - of("unavailable_total_ms") / 1e3 / measured_s),
        ("throughput", of("throughput").max(of("validated") / measured_s)),
    ];
    // With a warm-up, what began before its end counts on one side only.
    if warmup == 0 {
        laws.extend([
            ("submitted", of("validated") + of("failed_tasks") + of("cancelled") + of("open")),
            ("response_s.n", of("validated")),
            ("split_brain_total_ms", of("split_brain_ms.sum") + of("split_brain_ms.censored")),
            ("unavailable_total_ms", of("unavailable_ms.sum") + of("unavailable_ms.censored")),
        ]);
        if scenario.get("network.duplicate").is_none() {
            laws.push(("sent", of("sent").max(of("delivered") + of("dropped"))));
        }
    }
    match laws.iter().find(|(name, right)| ran.figures.contains_key(*name) && !is_close(of(name), *right)) {
        Some((name, right)) => Err(format!("{name} is {}, but the other figures give {right}", of(name))),
        None => Ok(Verdict::Holds),
    }
}

/// A node is down or paused for the union of the times that each fault gives alone.
fn union(scenario: &Drawn, ran: &Ran, _: &mut Draw<'_>) -> Judged {
    let stops_nodes = |fault: &&toml::Value| {
        ["crash", "pause", "churn", "churn-trace", "join", "leave", "disk-error"]
            .contains(&text(fault, "kind"))
    };
    let mut quiet = scenario.clone();
    ["fault", "workload"].into_iter().for_each(|section| quiet.remove(section));
    let mut alone = Vec::new();
    let mut has_crashes = false;
    // A node may halt itself if its disk is full or old.
    let mut is_complete = ran.figure("halts") == 0.0;
    for fault in scenario.faults().iter().filter(stops_nodes) {
        let kind = text(fault, "kind");
        // The draws of churn depend on its place among the crashes. The others depend on what the nodes do.
        let depends_on_others = (kind == "churn" && has_crashes)
            || fault.get("every").is_some()
            || ["disk-error", "leave"].contains(&kind);
        has_crashes |= ["crash", "churn", "churn-trace"].contains(&kind);
        // A newcomer ignores `cluster.start`.
        if kind == "join" && scenario.get("cluster.start").is_some() {
            return Ok(Verdict::DoesNotApply);
        }
        is_complete &= !depends_on_others;
        if !depends_on_others {
            alone.push(Ran::with_tables(&quiet.with(&format!("fault = [{fault}]"))));
        }
    }
    if alone.is_empty() {
        return Ok(Verdict::DoesNotApply);
    }
    const STATES: [&str; 3] = ["up", "paused", "down"];
    let state = |ran: &Ran, node: &str, at: u64| {
        let row =
            ran.table("nodes").iter().find(|row| row.text("node") == node && ran.span(row).contains(&at));
        STATES.iter().position(|state| *state == row.unwrap().text("state")).unwrap()
    };
    let changes = alone.iter().chain([ran]).flat_map(|ran| ran.table("nodes"));
    for change in changes.filter(|row| row.number("from_ns") < ran.outcome.end.0) {
        let (node, at) = (change.text("node"), change.number("from_ns"));
        let found = state(ran, node, at);
        let right = alone.iter().map(|ran| state(ran, node, at)).max().unwrap();
        if found < right || (found > right && is_complete) {
            return Err(format!("node {node} is {} at {at} ns, and not {}", STATES[found], STATES[right]));
        }
    }
    Ok(Verdict::Holds)
}

/// A node that is down or paused sends nothing, answers nothing and computes nothing.
fn idle(scenario: &Drawn, ran: &Ran, _: &mut Draw<'_>) -> Judged {
    let mut verdict = Verdict::DoesNotApply;
    let workloads = scenario.get("workload").and_then(toml::Value::as_array);
    let has_attempts = workloads.into_iter().flatten().any(|workload| workload.get("attempts").is_some());
    for stop in ran.table("nodes").iter().filter(|row| row.text("state") != "up") {
        verdict = Verdict::Holds;
        let span = ran.span(stop);
        // A node may send in the very step in which it stops, as when a sync fails, but not if a fault stops it from the start.
        let never_ran =
            span.start == 0 && !scenario.faults().iter().any(|it| text(it, "kind") == "disk-error");
        let is_within = |at: u64| span.contains(&at) && (at > span.start || never_ran);
        let own =
            |table, column| ran.table(table).iter().filter(move |row| row.text(column) == stop.text("node"));
        let sent = own("messages", "from").filter(|row| is_within(row.number("at_ns")));
        let answered = own("requests", "node").filter(|row| {
            // The table names the node of the last attempt, but an earlier one may get the answer.
            !has_attempts
                && row.text("outcome") == "succeeded"
                && is_within(row.number("began_ns"))
                && is_within(row.number("ended_ns"))
        });
        let speed: f64 = stop.text("speed").parse().unwrap();
        let computed =
            own("attempts", "node").filter(|row| row.text("outcome") == "answered").filter(|row| {
                let attempt = ran.span(row);
                let awake = attempt.end - attempt.start - overlap(&attempt, &span);
                (awake + 1) as f64 * speed < row.number("work_ns") as f64
            });
        if let Some(row) = sent.chain(answered).chain(computed).next() {
            return Err(format!("{row:?} lies in {stop:?}"));
        }
    }
    Ok(verdict)
}

/// The summary of one run has the percentiles of that run, also if it has more values than a folder keeps.
fn pooled(scenario: &Drawn, _: &Ran, draw: &mut Draw<'_>) -> Judged {
    const RANK_ERROR_MAX: f64 = 0.001;
    // A run of this size is quick only for elections. Two groups of clients take turns, which gives the latencies a rhythm.
    let scenario = match scenario.protocol {
        "raft" | "bully" | "ring" => scenario.with(
            "workload = [{ kind = 'constant', every = '0.001t', access = '1us' }, \
                { kind = 'constant', every = '0.001t', access = '2us' }]",
        ),
        _ if draw.number(1..=4) == 1 => scenario.clone(),
        _ => return Ok(Verdict::DoesNotApply),
    };
    let samples = Ran::of(&scenario).outcome.findings.samples;
    let tables = run_all(&experiment(&scenario.with("run.seeds = 1")), &|_| ()).tables;
    for summary in seedbed_reports::summarise(&tables).iter().filter(|summary| summary.censored == 0) {
        let Some(values) = samples.get(summary.metric.as_str()).filter(|it| !it.is_empty()) else { continue };
        let count = values.len() as f64;
        for (level, quantile) in [0.0, 0.5, 0.95, 0.99, 1.0].into_iter().zip(summary.quantiles) {
            let quantile = quantile.unwrap();
            let below = values.iter().filter(|value| **value < quantile && !is_close(**value, quantile));
            let up_to = values.iter().filter(|value| **value < quantile || is_close(**value, quantile));
            let is_extreme = level == 0.0 || level == 1.0;
            let slack = if is_extreme { 0.0 } else { 1.0 + RANK_ERROR_MAX * count };
            if !(below.count() as f64 - slack..=up_to.count() as f64 + slack).contains(&(level * count)) {
                return Err(format!(
                    "{quantile} is not the quantile {level} of {}\n{scenario}",
                    summary.metric
                ));
            }
        }
    }
    Ok(Verdict::Holds)
}

/// Faults are data: the list of a run's actions gives the same run.
fn replayed(scenario: &Drawn, ran: &Ran, _: &mut Draw<'_>) -> Judged {
    let mut faults = ran.outcome.faults.clone();
    faults.retain(|fault| fault.at.0 < TICKS * scenario.tick_ns);
    // A list cannot say which of two copies of a disk is put back.
    if faults.is_empty() || scenario.faults().iter().filter(|it| text(it, "kind") == "restore").count() > 1 {
        return Ok(Verdict::DoesNotApply);
    }
    let again =
        experiment(scenario).points[0].ready.run(0, Options { faults: Some(faults), ..Options::default() });
    if again.digest == ran.outcome.digest { Ok(Verdict::Holds) } else { Err("the digests differ".into()) }
}
