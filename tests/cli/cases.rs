//! A check holds only if something could have violated it, and an unused feature is no reason for a warning.

use crate::fixture::Fixture;

/// Leases are off, so `no-two-leases` has no case.
const RAFT: &str = "protocol = 'raft'\nstrict = true\ncluster.nodes = 3\nrun = { duration = '5s', heal = '1s', seeds = 2 }\n";
const RUN: &str = "run a.toml --no-report";
const HUNT: &str = "hunt a.toml --runs 8";
const REPLAY: &str = "replay a.toml --seed 0";

fn printed(fixture: &Fixture, code: i32, line: &str) -> String {
    let told = fixture.seedbed(line.split(' '));
    assert_eq!(told.code, code, "{line}: {told:?}");
    told.out + &told.err
}

#[test]
fn an_unused_feature_is_not_exercised_and_passes_in_strict_mode() {
    let fixture = Fixture::new("no-deletions");
    fixture.write(
        "a.toml",
        "protocol = 'documents'\nstrict = true\ncluster.nodes = 3\nrun = { duration = '5s', heal = '1s', seeds = 2 }\n\
         workload = { kind = 'constant', every = '1s', command = { puts = 1.0, updates = 0.0 } }\n",
    );
    for line in [RUN, HUNT, REPLAY] {
        let said = printed(&fixture, 0, line);
        let is_named = |line: &str| line.contains("not exercised: ") && line.contains("no-resurrection");
        assert!(said.lines().any(is_named) && !said.contains("warning"), "{said}");
    }
}

#[test]
fn an_experiment_has_a_check_that_cannot_apply_only_in_its_table_of_verdicts() {
    let fixture = Fixture::new("not-exercised");
    fixture.write("a.toml", RAFT);
    let said = printed(&fixture, 0, &format!("{RUN} --out whole"));
    assert!(!said.contains("no-two-leases") && !said.contains("warning"), "{said}");
    let verdicts = fixture.table("whole/verdicts.csv");
    let leases = verdicts.iter().find(|row| row.get("check") == "no-two-leases").unwrap();
    assert_eq!(["held", "not_judged", "not_exercised"].map(|column| leases.get(column)), ["0", "0", "2"]);

    for seeds in ["0..1", "1..2"] {
        printed(&fixture, 0, &format!("{RUN} --out grown --seeds {seeds}"));
    }
    assert_eq!(fixture.read("grown/verdicts.csv"), fixture.read("whole/verdicts.csv"));
}

#[test]
fn a_check_that_the_file_asks_for_is_not_judged_without_a_case() {
    let fixture = Fixture::new("asked-without-case");
    fixture.write("a.toml", format!("{RAFT}check = [{{ check = 'no-two-leases' }}]"));
    assert!(
        printed(&fixture, 1, RUN)
            .contains("warning: the check `no-two-leases` was not judged in 2 of 2 runs")
    );
    assert!(printed(&fixture, 1, HUNT).contains("no-two-leases: no run has judged it"));
}

#[test]
fn not_violated_accepts_unjudged_runs_but_no_violation_and_no_check_that_is_never_judged() {
    let fixture = Fixture::new("not-violated");
    let durability = "run files-durability --quick --no-report --out out";
    let said = printed(&fixture, 0, durability);
    assert!(said.contains("?  no-file-lost") && !said.contains("warning"), "{said}");
    let said = printed(&fixture, 0, &format!("{durability}-holds --set check.0.expect=holds"));
    assert!(said.contains("warning: the check `no-file-lost` was not judged"), "{said}");

    for check in ["check = 'no-two-leases'", "metric = 'sent < 1'"] {
        fixture.write("a.toml", format!("{RAFT}check = [{{ {check}, expect = 'not-violated' }}]"));
        printed(&fixture, 1, RUN);
    }
}

#[test]
fn always_beside_eventually_is_refused_except_in_a_stored_scenario() {
    let fixture = Fixture::new("always-eventually");
    let both = format!("{RAFT}check = [{{ always = 'one-leader', eventually = 'one-leader' }}]\n");
    assert!(printed(fixture.write("a.toml", &both), 2, RUN).contains("cannot be combined with `always`"));
    let said = printed(fixture.write("a.toml", both + "[request]\nfile = 'old.toml'"), 0, RUN);
    assert!(
        said.contains("eventually one-leader, and stays") && said.contains("does not judge `always`"),
        "{said}"
    );
}

#[test]
fn a_finding_without_its_bug_says_how_to_hunt_again() {
    let fixture = Fixture::new("stale-finding");
    // No node leads at the start, and one does after 5 s.
    for (from, code) in [("0s", 1), ("5s", 0)] {
        let check = format!("check = [{{ name = 'led', always = 'one-leader', from = '{from}' }}]");
        fixture.write("a.toml", format!("# Violates always one-leader at 0s: it is not true\n{RAFT}{check}"));
        for line in [RUN, REPLAY] {
            let said = printed(&fixture, code, line);
            assert_eq!(said.contains("may differ") && said.contains("hunt FILE"), code == 0, "{said}");
        }
    }
}
