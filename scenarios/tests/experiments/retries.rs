//! Clients with `attempts`, and links that retransmit: both behave like deployed ones.

use crate::machines::told;
use crate::probes::findings;

/// About a quarter of the attempts get no reply.
const LOST_REPLIES: &str = r#"
    protocol = "kv"
    cluster.nodes = 5
    network.latency = "5ms"
    run = { duration = "6s", heal = "30s" }
    workload = { kind = "poisson", every = "50ms", start = "2s", stop = "6s", attempts = 5, patience = "300ms", loss = 0.15 }
"#;
const LINEARIZABLE: (&str, &str) = ("check", "[{ check = 'linearizable' }]");

#[test]
fn no_built_in_protocol_is_accused_of_what_its_clients_repeat() {
    let registry = seedbed_full::protocols::built_in();
    // These two run the user's programs.
    for (protocol, entry) in registry.entries().filter(|(name, _)| !["program", "servers"].contains(name)) {
        let mut checks: Vec<&str> = entry.checks().iter().map(|check| check.name).collect();
        let mut sets = vec![("protocol", protocol)];
        match protocol {
            "access" | "kv" => checks.push("linearizable"),
            "files" => {
                checks.push("linearizable");
                sets.push(("workload.command", "{ files = 2, sizes = ['1kB'] }"));
            }
            _ => {}
        }
        let checks: Vec<String> = checks.iter().map(|name| format!("{{ check = '{name}' }}")).collect();
        let checks = format!("[{}]", checks.join(", "));
        sets.push(("check", &checks));
        let violations = findings(LOST_REPLIES, &sets).violations;
        assert!(violations.is_empty(), "{protocol}: {violations:?}");
    }
}

#[test]
fn keys_let_all_commands_succeed_once() {
    let numbers = findings(LOST_REPLIES, &[("protocol", "scheduler"), ("workload.attempts", "20")]).numbers;
    assert_eq!((numbers["submitted"], numbers["failed"]), (numbers["commands"], 0.0));

    let failed = |repeat_writes| {
        let sets = [("workload.attempts", "20"), ("workload.repeat_writes", repeat_writes), LINEARIZABLE];
        let findings = findings(LOST_REPLIES, &sets);
        assert_eq!(findings.violations.len(), 0);
        findings.numbers["failed"]
    };
    assert!(failed("true") == 0.0 && failed("false") > 0.0);
}

#[test]
fn a_violation_says_that_it_rests_on_a_repeated_write() {
    let sets = [("params.flaw", "repeats"), ("workload.command.keys", "2"), LINEARIZABLE];
    let violations = findings(LOST_REPLIES, &sets).violations;
    assert!(violations[0].message.starts_with("a write that its client has repeated"), "{violations:?}");
}

#[test]
fn commands_with_one_key_are_one_operation() {
    let scenario = r#"
        protocol = "kv"
        cluster.nodes = 3
        run.duration = "3s"
        command = [
            { at = "1000ms", to = 0, what = '{"Change":{"entry":{"Put":{"key":"k","value":"red"}},"key":7}}' },
            { at = "1100ms", to = 1, what = '{"Change":{"entry":{"Put":{"key":"k","value":"blue"}},"key":8}}' },
            { at = "1200ms", to = 2, what = '{"Change":{"entry":{"Put":{"key":"k","value":"red"}},"key":7}}' },
        ]
    "#;
    let findings = findings(scenario, &[LINEARIZABLE]);
    assert_eq!((findings.violations.len(), findings.numbers["judged_operations"]), (0, 2.0));
}

#[test]
fn the_throughput_is_the_rate_of_successes_after_the_warm_up() {
    let scenario = r#"
        protocol = "kv"
        run = { duration = "12s", warmup = "2s", heal = "5s" }
        workload = { kind = "constant", every = "20ms", stop = "12s" }
    "#;
    assert!((findings(scenario, &[]).numbers["throughput"] - 50.0).abs() < 0.2);
    // The time after the last of a few commands counts, too.
    let numbers = findings(scenario, &[("workload.every", "3500ms")]).numbers;
    assert_eq!(numbers["throughput"], numbers["answered"] / 10.0);
}

/// Real nodes in a namespace that drops 5 % of the packets have a mean response of 0.167 s.
#[test]
fn the_scheduler_warns_of_dropped_messages_and_is_quick_with_retransmissions() {
    let scenario = r#"
        protocol = "scheduler"
        cluster.nodes = 2
        run = { duration = "400s", seeds = 1 }
        policy.trust = "none"
        network = { latency = "20ms", loss = 0.05, retransmit = false }
        workload = { kind = "constant", every = "1s", start = "5s", count = 150, command.work = "100ms" }
    "#;
    let warning = told("warning", scenario, &[]);
    assert!(warning.contains("`network.retransmit = true`") && !warning.contains("round trip"), "{warning}");

    let pauses = ("fault", "[{ kind = 'pause', target = '0', every = '20s', lasts = '12s' }]");
    assert!(!told("warning", scenario, &[pauses, ("network.loss", "0.000001")]).contains("retransmit"));

    let over_tcp = [("network.retransmit", "true")];
    assert_eq!(told("warning", scenario, &over_tcp), "");
    let responses = &findings(scenario, &over_tcp).samples["response_s"];
    let mean = responses.iter().sum::<f64>() / responses.len() as f64;
    assert!((mean / 0.167 - 1.0).abs() < 0.2, "{mean}");
}
