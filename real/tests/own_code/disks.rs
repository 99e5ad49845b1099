//! Unsynced writes, timers that wait for a sync, and halts, on both engines.

use seedbed::library::*;
use seedbed_runner::common::engine::Engine;

use crate::fixture::{run_until, violations, with_library};

/// Follows a plan in its first life. In later ones, it tells how many records it has found.
struct Writer;

seedbed::settings! {
    /// The plan.
    struct Plan {
        /// What the first life does, in order.
        plan: Vec<String> = Vec::new();
    }
}

impl Library for Writer {
    type Settings = Plan;
    const DESCRIPTION: Description =
        Description::new("writes").checks(&[Check { name: "told", about: "all that the node tells" }]);

    fn start(plan: &Plan, log: Vec<Vec<u8>>, io: &mut Io) -> Self {
        if !log.is_empty() {
            io.assert("told", false, || format!("{} records", log.len()));
            return Self;
        }
        for step in &plan.plan {
            match step.as_str() {
                "write" => io.write(Vec::new()),
                "persist" => io.persist(Vec::new()),
                "sync" => io.sync(),
                "await" => io.set_after_sync("synced"),
                "cancel" => io.cancel("synced"),
                "send" => io.send(io.me, Vec::new()),
                _ => io.halt("as planned"),
            }
        }
        Self
    }

    fn step(&mut self, event: Event, io: &mut Io) {
        io.assert("told", false, || {
            if matches!(event, Event::Timer { .. }) { "synced" } else { "sent" }.into()
        });
    }
}

/// What the node tells, each with the time in tenths of a second. A sync takes 0.3 s.
fn told(engine: Engine, plan: &[&str], faults: &[(u64, &str)]) -> Vec<(u64, String)> {
    let crash = |(at, disk): &(u64, &str)| {
        format!("{{ kind = 'crash', target = '0', at = '{at}00ms', lasts = '10ms', disk = '{disk}' }}")
    };
    let faults = faults.iter().map(crash).collect::<Vec<_>>().join(", ");
    let scenario = format!(
        "cluster.nodes = 1\nrun.duration = '900ms'\ndisk.sync = '300ms'\nparams.plan = {plan:?}\nfault = [{faults}]"
    );
    // A node that cancels its timer has nothing to tell, so there is nothing to wait for.
    let outcome = run_until(engine, with_library::<Writer>, &scenario, |outcome| {
        plan.contains(&"cancel") || !violations(outcome).is_empty()
    });
    let violations = outcome.findings.violations;
    violations.iter().map(|it| (it.at.0 / 100_000_000, it.message.replace("n0: ", ""))).collect()
}

#[test]
fn a_write_is_synced_only_on_request_and_a_sync_covers_all_earlier_ones() {
    let kept = |plan: &[&str], faults: &[(u64, &str)]| {
        told(Engine::Sim, plan, faults).into_iter().map(|(_, text)| text).collect::<Vec<_>>()
    };
    assert_eq!(kept(&["persist", "write"], &[(5, "unsynced")]), ["1 records"]);
    assert_eq!(kept(&["write", "write", "sync", "write"], &[(5, "unsynced")]), ["2 records"]);
    assert_eq!(kept(&["write", "persist"], &[(5, "unsynced")]), ["2 records"]);
    assert_eq!(kept(&["persist", "write"], &[(5, "nothing"), (7, "unsynced")]), ["2 records", "1 records"]);
    // The second power failure finds an empty log, so the node tells nothing.
    assert_eq!(kept(&["persist"], &[(1, "nothing"), (7, "unsynced")]), ["1 records"]);
}

#[test]
fn timers_and_messages_wait_for_the_syncs_that_the_node_has_asked_for() {
    for engine in [Engine::Sim, Engine::Real] {
        // A real machine may be late, but it is never early.
        let after_sync = |plan: &[&str]| {
            told(engine, plan, &[]).into_iter().map(|(at, text)| (at >= 3, text)).collect::<Vec<_>>()
        };
        assert_eq!(after_sync(&["write", "await"]), [(true, "synced".into())]);
        assert_eq!(after_sync(&["write", "sync", "send"]), [(true, "sent".into())]);
        assert_eq!(after_sync(&["persist", "await", "cancel"]), []);
    }
    assert_eq!(told(Engine::Sim, &["write", "send"], &[]), [(0, "sent".into())]);
    assert_eq!(told(Engine::Sim, &["await"], &[]), [(0, "synced".into())]);
}

#[test]
fn a_halt_ends_the_step_drops_its_promises_and_lasts_until_healing() {
    let scenario = "cluster.nodes = 1\nrun = { duration = '600ms', heal = '900ms' }\ndisk.sync = '50ms'
        params.plan = ['persist', 'send', 'halt', 'persist']";
    for engine in [Engine::Sim, Engine::Real] {
        let outcome =
            run_until(engine, with_library::<Writer>, scenario, |outcome| !violations(outcome).is_empty());
        assert_eq!(violations(&outcome), ["n0: 1 records"], "{engine:?}");
        assert_eq!((outcome.findings.numbers["halts"], outcome.findings.numbers["crashes"]), (1.0, 0.0));
    }
}
