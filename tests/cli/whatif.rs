//! `whatif`, and the other commands that read the recordings of a scenario.

use crate::fixture::Fixture;

const WORLD: &str = "protocol = 'kv'
cluster.nodes = 3
run.duration = '5s'
network.latency = { distribution = 'uniform', from = '1ms', to = '9ms' }
fault = [{ kind = 'crash', target = 'leader', at = ['1s', '4s'], lasts = '500ms' }]
";
const CLIENTS: &str = "workload = { kind = 'poisson', every = '10ms' }\n";
const DISKS: &str = "disk.sync = { distribution = 'uniform', from = '1ms', to = '20ms' }\n";

fn printed(fixture: &Fixture, code: i32, line: &str) -> String {
    let done = fixture.seedbed(line.split(' '));
    assert_eq!(done.code, code, "{line}: {done:?}");
    done.out + &done.err
}

/// Records seed 3, and returns its digest.
fn recorded(name: &str, scenario: &str) -> (Fixture, String) {
    let fixture = Fixture::new(name);
    let said = printed(fixture.write("whole.toml", scenario), 0, "replay whole.toml --seed 3 --record tape");
    assert_eq!(said, printed(&fixture, 0, "replay whole.toml --seed 3"));
    (fixture, said["digest ".len()..][..16].to_owned())
}

#[test]
fn a_recorded_simulation_that_is_cut_and_continued_has_the_digest_of_the_whole_run() {
    let (fixture, digest) = recorded("whatif-digest", &[WORLD, CLIENTS, DISKS].concat());
    let replayed = printed(&fixture, 0, "replay tape");
    assert!(replayed.ends_with(" 0 unexplained\n"), "{replayed}");
    for at in ["1ms", "1200ms", "4s"] {
        printed(&fixture, 0, &format!("whatif tape --at {at} --seeds 3..5 --out {at}"));
        let runs = fixture.table(&format!("{at}/runs.csv"));
        assert!(runs[0].get("digest") == digest && runs[1].get("digest") != digest, "at {at}");
    }
}

/// Without its clients, the scenario cannot repeat the past. So this world comes from the recordings, as that of real nodes.
#[test]
fn a_world_built_from_recordings_alone_has_the_events_of_the_whole_run() {
    let (fixture, _) = recorded("whatif-events", &[WORLD, CLIENTS].concat());
    let said = printed(
        fixture.write("world.toml", WORLD),
        0,
        "whatif tape --at 2s --scenario world.toml --seeds 3..4 --out cut",
    );
    assert!(said.contains("commands that were recorded later"), "{said}");
    let [whole, cut] = ["whole.toml", "cut/scenario.toml"].map(|file| {
        let log = printed(&fixture, 0, &format!("replay {file} --seed 3 --log -"));
        let is_late = |line: &&str| {
            line.split_whitespace().next().and_then(|at| at.parse().ok()).is_some_and(|at: f64| at >= 2.0)
        };
        log.lines().filter(is_late).map(str::to_owned).collect::<Vec<_>>()
    });
    assert!(
        whole.len() > 1000 && whole == cut,
        "{:?}",
        whole.iter().zip(&cut).find(|(whole, cut)| whole != cut)
    );
}

#[test]
fn futures_keep_unsynced_writes_and_get_new_parameters() {
    let (fixture, _) = recorded("whatif-parameters", &[WORLD, CLIENTS, DISKS].concat());
    let checks = "check = [{ check = 'linearizable' }, { check = 'nothing-lost' }, { check = 'one-vote' }]";
    fixture.write("world.toml", [&WORLD.replace("'leader'", "'all'"), DISKS, checks].concat());
    let whatif = |code, more: &str| {
        printed(&fixture, code, &format!("whatif tape --scenario world.toml --at 4s {more}"))
    };
    whatif(0, "--out same");
    let longer = whatif(0, "--set params.patience=9s --out longer");
    assert!(!longer.contains("violates") && !longer.contains("restarted"), "{longer}");
    // A planted flaw changes the messages of all nodes, so all restart. The crash must wait until they have a leader.
    let later = WORLD.replace("'5s'", "'7s'").replace("'4s'", "'5s'");
    fixture.write("world.toml", [&later, DISKS, checks].concat());
    let broken = whatif(1, "--set params.flaw=leader-applies --out broken");
    assert!(broken.contains("restarted to get the new parameters: n"), "{broken}");
}

#[test]
fn clients_go_on_where_they_were_and_nodes_start_when_they_did() {
    let (fixture, _) =
        recorded("whatif-clients", &[WORLD, &CLIENTS.replace(" }", ", count = 150 }")].concat());
    let said = printed(
        &fixture,
        0,
        "whatif tape --at 1100ms --for 2s --seeds 1 --set network.latency=7ms --out slow",
    );
    assert!(said.contains("built from the recordings") && said.contains("down at that moment: n"), "{said}");
    let sent: u32 = fixture.table("slow/runs.csv")[0].get("commands").parse().unwrap();
    assert!((10..80).contains(&sent), "{sent}");
    let log = printed(&fixture, 0, "replay slow/scenario.toml --seed 0 --log -");
    assert!(log.lines().any(|line| line.contains("1.500000000") && line.contains("restart")), "{log}");
    printed(&fixture, 0, "whatif tape --at 4s --seeds 1 --out idle");
}

#[test]
fn damaged_and_mixed_recordings_are_refused() {
    let (fixture, _) = recorded("whatif-damage", WORLD);
    let (name, whatif) = ("tape/node-1.life-0.rec", "whatif tape --at 3s");
    let mut bytes = std::fs::read(fixture.path(name)).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    assert!(printed(fixture.write(name, bytes), 2, whatif).contains("it is damaged after step"));
    printed(&fixture, 0, "replay whole.toml --seed 4 --record other");
    std::fs::copy(fixture.path("other/node-1.life-0.rec"), fixture.path(name)).unwrap();
    assert!(printed(&fixture, 2, whatif).contains("not of one run"));
}

#[test]
fn diverge_compares_a_simulation_with_real_nodes() {
    let fixture = Fixture::new("whatif-engines");
    let scenario = "protocol = 'raft'\ncluster.nodes = 1\nrun = { duration = '2s', dice = 'staggered' }";
    let record_and_compare = |text: &str| {
        let _ = std::fs::remove_dir_all(fixture.path("real"));
        fixture.write("one.toml", text);
        printed(&fixture, 0, "replay one.toml --seed 0 --engine real --record real");
        fixture.seedbed(["diverge", "one.toml", "real"])
    };
    let equal = "equal in all 3 events\n";
    let compared = crate::slow_motion::run_until(scenario, record_and_compare, |told| told.out == equal);
    assert_eq!(compared.out, equal);
    assert_eq!(compared.code, 0);
    let other = printed(&fixture, 1, "diverge one.toml real --set params.timeout_max=350ms");
    assert!(other.contains("set Election to 250ms") && other.contains("set Election to 225ms"), "{other}");
}

#[test]
fn wrong_input_is_refused_with_its_cause() {
    let (fixture, _) = recorded("whatif-wrong", WORLD);
    printed(&fixture, 0, "whatif tape --at 1s --seeds 1 --out past");
    for (line, cause) in [
        ("whatif nowhere --at 1s", "cannot read nowhere"),
        ("whatif past --at 1s", "there are no recordings"),
        ("whatif tape --at 6s --for 1s", "the recordings last 5s"),
        ("whatif tape --at 5s", "no time is left"),
        ("whatif tape --at 1s --set cluster.nodes=5", "are of 3 nodes of `kv`"),
        ("whatif tape --at 1s --set params.heartbeet=1s", "heartbeat"),
        ("replay whole.toml --seed 0 --record tape", "is not an empty folder"),
        ("hunt past/scenario.toml", "takes no `[past]`"),
        ("run past/scenario.toml --engine real", "cannot continue from recordings"),
    ] {
        let said = printed(&fixture, 2, line);
        assert!(said.contains(cause), "{line}: {said}");
    }
}

/// A hub that gets two submissions, and a question for the second task.
const TASKS: &str = r#"
protocol = "scheduler"
cluster.nodes = 4
params.validation = "m-first"
run.duration = "9s"
"#;
const SUBMISSIONS: &str = r#"
workload = { kind = "constant", every = "2s", count = 2, to = "hub" }
command = [{ at = "4500ms", to = 0, what = { Await = { task = 1 } } }]
"#;

#[test]
fn commands_follow_the_numbers_of_their_future_and_other_results_are_counted() {
    let (fixture, _) = recorded("whatif-numbers", &[TASKS, SUBMISSIONS].concat());
    let whatif = "whatif tape --at 1s --scenario world.toml --seeds 1 --out";
    let calm = printed(fixture.write("world.toml", TASKS), 0, &format!("{whatif} calm"));
    assert!(calm.contains("0 of 3 later commands ended otherwise"), "{calm}");
    // The first submission is lost, so the second task gets its number.
    let crash = "fault = [{ kind = 'crash', target = 'hub', at = '1900ms', lasts = '200ms' }]";
    let faulty =
        printed(fixture.write("world.toml", [TASKS, crash].concat()), 0, &format!("{whatif} faulty"));
    assert!(faulty.contains("up to 1 of 3 later commands ended otherwise"), "{faulty}");
}
