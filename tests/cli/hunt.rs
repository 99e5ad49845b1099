//! `hunt` and the commands around it.

use crate::fixture::Fixture;

const RAFT: &str = "protocol = 'raft'\ncluster.nodes = 3\nrun = { duration = '3s', dice = 'staggered' }\nnetwork.latency = '2ms'\ndisk.sync = '20ms'\n";

fn printed(fixture: &Fixture, code: i32, line: &str) -> String {
    let done = fixture.seedbed(line.split(' '));
    assert_eq!(done.code, code, "{line}: {done:?}");
    if code == 2 { done.err } else { done.out }
}

#[test]
fn a_shrunk_file_fails_with_any_seed_needs_each_line_and_is_the_same_for_any_jobs() {
    let fixture = Fixture::new("hunt");
    fixture
        .write("raft.toml", include_str!("../../scenarios/bugs/raft.toml"))
        .write("documents.toml", include_str!("../../scenarios/bugs/documents.toml"));
    for bug in [
        "raft.toml --set flaw=vote-before-disk --set unchecked=[{check='terms-never-go-back'}]",
        "documents.toml --set flaw=answer-early --set unchecked=[{check='monotone-reads'}]",
    ] {
        let hunt = |jobs| {
            (
                printed(&fixture, 1, &format!("hunt {bug} --runs 20000 --first --jobs {jobs}")),
                fixture.files("found"),
            )
        };
        assert_eq!(hunt(1), hunt(3));
    }
    assert_eq!(fixture.files("found").len(), 2);
    for (_, text) in fixture.files("found") {
        let text = String::from_utf8(text).unwrap();
        let blocks: Vec<_> = text.split("\n\n").filter(|it| !it.starts_with("[[unchecked]]")).collect();
        assert!((3..=7).contains(&blocks.len()) && !text.contains("[[draw]]"), "{text}");
        for seed in [0, 77, 123_456] {
            printed(fixture.write("small.toml", &text), 1, &format!("replay small.toml --seed {seed}"));
        }
        printed(&fixture, 0, "replay small.toml --seed 0 --set params.flaw=none");
        for block in &blocks[1..blocks.len() - 1] {
            printed(
                fixture.write("small.toml", text.replacen(block, "", 1)),
                0,
                "replay small.toml --seed 0",
            );
        }
    }
}

#[test]
fn a_finding_is_saved_and_printed_before_any_shrinking() {
    let fixture = Fixture::new("hunt-unshrunk");
    fixture.write("raft.toml", include_str!("../../scenarios/bugs/raft.toml"));
    let said =
        printed(&fixture, 1, "hunt raft.toml --set flaw=vote-before-disk --runs 20000 --first --no-shrink");
    // The scenario does not name this check.
    let file = "found/raft-terms-never-go-back.toml";
    assert!(
        said.starts_with("run ")
            && said.contains(&format!("saved as {file}"))
            && said.contains("(not shrunk)"),
        "{said}"
    );
    printed(&fixture, 1, &format!("replay {file} --seed 0"));
}

#[test]
fn crash_points_find_an_answer_before_the_sync() {
    let fixture = Fixture::new("crashpoints");
    fixture.write("raft.toml", RAFT.replace("3s", "1s"));
    assert!(printed(&fixture, 0, "crashpoints raft.toml").contains("\u{2713} no violation in"));
    fixture.write("early.toml", include_str!("../../scenarios/bugs/documents.toml"));
    let found = printed(
        &fixture,
        1,
        "crashpoints early.toml --set flaw=answer-early --set run.duration=200ms --set workload.stop=200ms",
    );
    assert!(found.contains("nothing-acknowledged-is-lost"), "{found}");
}

#[test]
fn a_single_message_is_lost_late_or_doubled_and_diverge_finds_it() {
    let fixture = Fixture::new("message");
    printed(fixture.write("a.toml", RAFT), 0, "explain a.toml --trace a.json");
    assert!(printed(&fixture, 0, "diverge a.toml a.json --seed 9").starts_with("equal in all"));
    let arrivals = |file: &str| fixture.read(file).matches("\"text\":\"Heartbeat {").count();
    for (fate, copies) in [("'lose'", 0), ("'delay', by = '1ms'", 1), ("'double', by = '1ms'", 2)] {
        fixture.write(
            "b.toml",
            format!("{RAFT}message = [{{ from = 0, to = 2, kind = 'Heartbeat', nth = 7, fate = {fate} }}]"),
        );
        printed(&fixture, 0, "explain b.toml --trace b.json");
        assert_eq!(arrivals("b.json"), arrivals("a.json") - 1 + copies);
        let first = printed(&fixture, 1, "diverge a.toml b.toml");
        assert!(first.contains("n2 message from n0: Heartbeat { term: 1, round: 6 }"), "{first}");
        assert_eq!(first, printed(&fixture, 1, "diverge a.json b.json"));
    }
}

#[test]
fn wrong_input_is_refused_with_its_cause() {
    let fixture = Fixture::new("hunt-wrong");
    fixture.write("other.json", "{}");
    for (more, line, cause) in [
        ("message = [{ from = 0, to = 3, fate = 'lose' }]", "hunt a.toml", "there is no node 3"),
        ("command = [{ at = '1s', to = 0, what = 'dance' }]", "hunt a.toml", "no such command"),
        ("", "hunt a.toml --for 3", "with its unit"),
        ("", "shrink kv-flaws", "--set flaw="),
        ("", "hunt a.toml --out a.toml", "is not a folder"),
        ("", "explain a.toml --out ./a.toml", "is the scenario"),
        ("", "shrink a.toml", "violates no safety property"),
        ("", "why a.toml", "violates no check"),
        ("", "score a.toml", "no bug to find"),
        ("", "diverge a.toml other.json", "is not a file of"),
    ] {
        let said = printed(fixture.write("a.toml", format!("{RAFT}{more}")), 2, line);
        assert!(said.contains(cause), "{line}: {said}");
    }
}

#[test]
fn the_scenario_that_new_writes_can_be_hunted_as_it_is() {
    let fixture = Fixture::new("hunt-new");
    printed(&fixture, 0, "new mine.toml");
    let said = printed(&fixture, 0, "hunt mine.toml --runs 8");
    assert!(said.contains("point 4 of 4: loss=") && said.matches(" in 8 runs").count() == 4, "{said}");
}

#[test]
fn bugs_of_real_systems_are_found_and_their_fixes_hold() {
    let fixture = Fixture::new("hunt-corpus");
    fixture.write("kv.toml", include_str!("../../scenarios/bugs/kv.toml"));
    for flaw in ["feed-rewinds", "feed-repeats", "busy-transfer", "leader-applies"] {
        printed(&fixture, 1, &format!("hunt kv.toml --set flaw={flaw} --runs 2000 --first --out {flaw}"));
        let file = format!("{flaw}/{}", fixture.files(flaw)[0].0);
        printed(&fixture, 0, &format!("replay {file} --seed 0 --set params.flaw=none"));
    }
}

/// A hunt has found this false alarm: n0 wins term 1 after n1 has won term 2, and is then removed.
#[test]
fn a_late_leader_of_an_earlier_term_need_not_have_all_entries() {
    let scenario = r#"protocol = "kv"
params.timeout_max = "600ms"
run = { duration = "2.3s", dice = "staggered" }
cluster.nodes = 3
network.latency = "3ms"
fault = [{ kind = "pause", target = "0", at = "260ms", lasts = "500ms" }]
command = [
    { at = "2.1s", to = 1, what = '{"Members":{"Remove":0}}' },
    { at = "2.2s", to = 1, what = '{"Change":{"entry":{"Delete":{"key":"k"}}}}' },
]"#;
    let said =
        printed(Fixture::new("late-leader").write("late.toml", scenario), 0, "replay late.toml --seed 0");
    assert!(said.contains("\u{2713} nothing-lost"), "{said}");
}

#[test]
fn a_summary_names_what_was_not_judged_and_fails_on_it() {
    let fixture = Fixture::new("hunt-unjudged");
    let scenario = r#"
        protocol = "kv"
        cluster.nodes = 3
        run.duration = "20ms"
        command = [{ at = "1ms", to = 0, what.Query.Get.key = "k" }]
        check = [{ check = "linearizable" }]
        unchecked = [{ check = "nothing-lost" }]
    "#;
    fixture.write("dead.toml", scenario);
    for line in ["hunt dead.toml --runs 4 --jobs 1", "crashpoints dead.toml --jobs 1"] {
        let said = printed(&fixture, 1, line);
        assert!(said.contains("linearizable: not judged in "), "{said}");
        assert!(said.contains("nothing-lost: unchecked"), "{said}");
        assert!(!said.contains("every check holds"), "{said}");
        assert!(said.contains("no run has judged it"), "{said}");
    }
    assert!(fixture.seedbed(["explain", "dead.toml"]).err.contains("linearizable is not judged"));
}

#[test]
fn a_shrunk_file_keeps_strict_mode_the_fault_model_and_what_is_unchecked() {
    let fixture = Fixture::new("shrink-keys");
    let scenario = r#"
        protocol = "raft"
        strict = true
        hunt.crash_stop = 1
        run = { duration = "10ms", heal = "10ms" }
        check = [{ eventually = "one-leader", stays = true }]
        unchecked = [{ check = "one-vote-per-term" }]
    "#;
    let text = printed(fixture.write("late.toml", scenario), 0, "shrink late.toml --jobs 1");
    for key in ["strict = true", "crash_stop = 1", "stays = true", "[[unchecked]]"] {
        assert!(text.contains(key), "{text}");
    }
    printed(fixture.write("small.toml", text), 1, "replay small.toml --seed 0");
}

#[test]
fn crash_points_find_a_vote_before_its_sync_on_any_disk() {
    let fixture = Fixture::new("crashpoints-any-disk");
    fixture.write("raft.toml", RAFT.replace("disk.sync = '20ms'\n", ""));
    let line = "crashpoints raft.toml --set run.duration=600ms";
    for disk in ["", " --set disk.sync=0s", " --set disk.sync=20ms"] {
        printed(&fixture, 1, &format!("{line} --set params.flaw=vote-before-disk{disk}"));
    }
    printed(&fixture, 0, line);
}
