//! The scenario of a test works with Seedbed's other commands.

use crate::Folder;

#[test]
fn a_seed_gives_one_run_in_any_process_and_behind_a_script() {
    let folder = Folder::new("repeats");
    let flags = "-w broadcast --time-limit 5 --nemesis partition,kill --nemesis-interval 1 --seed 3";
    let first = folder.test(&format!("broadcast {flags}"));
    let digest = first.word_after("digest");
    assert_eq!(folder.run("replay store/latest/broadcast.toml --seed 3").word_after("digest"), digest);
    assert!(folder.read("store/latest/node-logs/n4.log").starts_with("n4 has started\n"));
    assert_ne!(
        folder.test(&format!("broadcast {}", flags.replace("seed 3", "seed 4"))).word_after("digest"),
        digest
    );
    let script = format!("cd / && sleep 0.1 && {} | cat", env!("CARGO_BIN_EXE_maelstrom-tokio-node"));
    let wrapped = || folder.run_with(&format!("maelstrom test {flags} --bin sh -- -c"), &[&script]);
    assert_eq!(wrapped().word_after("digest"), wrapped().word_after("digest"));
}

#[test]
fn a_broadcast_without_retries_shrinks_to_one_fault_and_one_command() {
    let folder = Folder::new("broadcast");
    folder.test("broadcast-once -w broadcast --time-limit 5").expect(0, &[]);
    folder
        .run("hunt store/latest/broadcast.toml --runs 8")
        .expect(1, &["nothing-lost.toml (1 fault, 1 command, no seed)"]);
    let shrunk = folder.read("found/broadcast-nothing-lost.toml");
    assert!(shrunk.matches("[[command]]").count() == 1 && shrunk.contains("bin = \"../node\""), "{shrunk}");
    folder
        .run("explain found/broadcast-nothing-lost.toml")
        .expect(0, &["gets the command broadcast", "which is dropped"]);
    assert!(folder.read("incident.html").contains("has started"));
    folder
        .run("replay found/broadcast-nothing-lost.toml --seed 0 --set params.args=[\"broadcast\"]")
        .expect(0, &[]);
}

#[test]
fn a_counter_for_ids_shrinks_to_one_crash() {
    let folder = Folder::new("ids");
    folder.test("ids-in-memory -w unique-ids --time-limit 10").expect(0, &[]);
    folder.run("hunt store/latest/unique-ids.toml --runs 8").expect(1, &["(1 fault, 2 commands, no seed)"]);
    let file = "found/unique-ids-unique-ids.toml";
    assert_eq!(folder.read(file).matches("kind = \"crash\"").count(), 1);
    let in_a_file = format!("replay {file} --seed 0 --set params.args=[\"ids-in-a-file\"]");
    folder.run(&in_a_file).expect(0, &[]);
    folder.run(&format!("{in_a_file} --set fault.0.disk=everything")).expect(1, &["an id is returned twice"]);
}

#[test]
fn only_commands_that_run_a_scenario_start_its_program_and_they_name_it() {
    let folder = Folder::new("rule");
    let script = format!("touch {0}/ran; exec {0}/node echo", folder.0.display());
    let scenario = format!(
        "protocol = 'program'\nparams = {{ bin = 'sh', args = ['-c', '{script}'] }}\nrun.duration = '2s'\n"
    );
    folder.write("echo.toml", &scenario);
    folder.run("check echo.toml").expect(2, &["gets its requests and services from `[maelstrom]`"]);
    folder.write("echo.toml", &format!("{scenario}maelstrom.workload = 'echo'"));
    folder.run("check echo.toml").expect(0, &[]);
    assert!(!folder.0.join("ran").exists());
    folder.run("run echo.toml --seeds 2 --out results").expect(0, &["running /", "sh -c 'touch"]);
    std::fs::remove_file(folder.0.join("ran")).unwrap();
    folder.run("report results").expect(0, &[]);
    assert!(!folder.0.join("ran").exists());
    folder.run("crashpoints echo.toml").expect(2, &["nobody can copy the process"]);
}

#[test]
fn real_time_gives_a_verdict_and_no_digest() {
    let folder = Folder::new("real");
    folder
        .test("kv-at-n0 --pace real --time-limit 2 --rate 50 --latency 500")
        .expect(0, &["in real time", "\u{2713} linearizable"]);
    folder.run("hunt store/latest/lin-kv.toml").expect(2, &["a run in real time does not repeat"]);
    folder.test("nobody --pace real").expect(1, &["has ended (exit status: 2)", "there is no node `nobody`"]);
}
