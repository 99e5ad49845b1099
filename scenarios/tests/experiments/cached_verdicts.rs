//! Drawn runs with faults. In a debug build, the runner compares each cached verdict on a condition with a scan of all nodes, and the
//! cores do the same for their own caches. A difference ends the run with a panic.

use std::fmt::Write;

use seedbed_contract::{Dice, Keys, Life, NodeId};
use seedbed_runner::batch::supervise::{Replay, replay};

use crate::probes::experiment;

const RUNS: u64 = 40;

const FAULTS: &[&str] = &[
    r#"kind = "crash", target = "NODE", lasts = "3s""#,
    r#"kind = "crash", target = "random(2)""#,
    r#"kind = "crash", target = "NODE", disk = "everything", lasts = "1s""#,
    r#"kind = "pause", target = "NODE", lasts = "4s""#,
    r#"kind = "partition", sides = ["random(2)"], lasts = "5s""#,
    r#"kind = "cut", from = "NODE", to = "all", both = false, lasts = "5s""#,
    r#"kind = "lossy", loss = 0.4, lasts = "5s""#,
    r#"kind = "disk-stall", target = "NODE", lasts = "3s""#,
    r#"kind = "disk-full", target = "NODE", lasts = "3s""#,
    r#"kind = "disk-rot", target = "NODE""#,
    r#"kind = "restore", target = "NODE", lasts = "2s""#,
    r#"kind = "clock-jump", target = "random(3)", by = "1h""#,
    r#"kind = "clock-jump", target = "all", by = "1h", back = true"#,
    r#"kind = "leave", target = "NODE", grace = "1s""#,
    r#"kind = "byzantine", target = "NODE", behaviour = "delay", by = "5ms""#,
];

fn draw(protocol: &str, own: &str, command: &str, seed: u64) -> String {
    let keys = Keys::from_seed(seed);
    let dice = &mut Dice::new(&keys, NodeId(0), Life(0), 0);
    let conditions = seedbed_full::protocols::built_in().find(protocol).unwrap().conditions();
    let nodes = 5 + dice.below(5);
    let mut text = format!(
        r#"protocol = "{protocol}"
        {own}
        cluster.nodes = {nodes}
        run.duration = "12s"
        run.heal = "8s"
        network.latency = {{ distribution = "uniform", from = "1ms", to = "30ms" }}
        workload = {{ kind = "poisson", every = "300ms", timeout = "1s", count = {}, command = {{ {command} }} }}
        "#,
        5 + dice.below(50)
    );
    match dice.below(4) {
        0 => text += "run.leave_down = \"random(1)\"\n",
        1 => text += "cpu.step = \"1ms\"\n",
        // Only this key keeps asking while a condition is false and faults last.
        _ => {
            let condition = conditions[dice.below(conditions.len() as u64) as usize].name;
            writeln!(text, "run.end_when = \"{condition}\"\nrun.warmup = \"{}s\"", 4 + dice.below(6))
                .unwrap();
        }
    }
    text += "fault = [\n";
    for _ in 0..4 {
        let fault =
            FAULTS[dice.below(FAULTS.len() as u64) as usize].replace("NODE", &dice.below(nodes).to_string());
        writeln!(text, r#"{{ {fault}, at = "{}ms" }},"#, 1_000 + dice.below(9_000)).unwrap();
    }
    text += "]\ncheck = [\n";
    for name in conditions.iter().map(|condition| condition.name) {
        writeln!(text, r#"{{ always = "{name}", from = "{}s" }},"#, 1 + dice.below(8)).unwrap();
        writeln!(text, r#"{{ eventually = "{name}", stays = true, within = "7s" }},"#).unwrap();
    }
    text + "]"
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "only debug builds compare")]
fn cached_values_equal_their_scans() {
    for (protocol, own, command) in [
        ("raft", "params.check_quorum = true", ""),
        ("bully", "", ""),
        ("ring", "", ""),
        ("swim", r#"params = { interval = "200ms", timeout = "80ms" }"#, ""),
        ("kv", "", ""),
        ("tasks", "params.replicas = 3", r#"work = "100ms""#),
        (
            "documents",
            "",
            "documents = 5, puts = 0.4, updates = 0.2, deletes = 0.2, read_copies = 3, write_copies = 2",
        ),
        ("files", r#"params = { heartbeat = "200ms", repair_after = "2s" }"#, "files = 8"),
    ] {
        let (mut held, mut broken) = (0, 0);
        for seed in 0..RUNS {
            let text = draw(protocol, own, command, seed);
            let point = &experiment(&text, &[]).points[0];
            let (outcome, _) = replay(point, seed, Replay::default());
            assert!(outcome.failure.is_none(), "seed {seed}: {:?}\n{text}", outcome.failure);
            broken += outcome.broken.len();
            held += point.ready.named_rules() - outcome.broken.len();
        }
        assert!(held >= 5 && broken >= 5, "{protocol}: {held} conditions held, and {broken} did not");
    }
}
