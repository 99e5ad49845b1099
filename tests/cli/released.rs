//! Results, findings and recordings of releases open whole. `tests/stored/README.md` says how they were made.

use std::fs;
use std::path::Path;

use seedbed::scenarios::run::{FinishedRun, Journal};

use crate::fixture::Fixture;

const STORED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stored");

/// With a copy of a stored folder.
fn with(release: &str, folder: &str) -> Fixture {
    let fixture = Fixture::new(&format!("released-{release}-{folder}"));
    fs::create_dir(fixture.path(folder)).unwrap();
    for file in fs::read_dir(Path::new(STORED).join(release).join(folder)).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), fixture.path(folder).join(file.file_name())).unwrap();
    }
    fixture
}

#[test]
fn results_give_the_same_figures_and_can_be_repeated() {
    for release in ["87fa4c3", "e589482"] {
        let fixture = with(release, "results");
        let computed = ["results/summary.csv", "results/differences.csv"];
        let before = computed.map(|file| fixture.read(file));
        for file in computed {
            fs::remove_file(fixture.path(file)).unwrap();
        }
        let told = fixture.seedbed(["report", "results"]);
        assert_eq!(told.code, 0, "{told:?}");
        assert_eq!(computed.map(|file| fixture.read(file)), before);
        assert!(fixture.read("results/report.md").contains("Raft sends 26"));
        assert!(fixture.has("results/charts/unavailable.svg"));
        fixture.run("results/scenario.toml", "again", &["--no-report"]);
        assert_eq!(fixture.table("again/runs.csv").len(), 6);
    }
}

#[test]
fn a_journal_has_all_its_whole_runs() {
    let fixture = Fixture::new("released-journal");
    let path = fixture.path("runs.journal");
    for (release, whole_runs) in [("87fa4c3", 9), ("e589482", 8)] {
        fs::copy(Path::new(STORED).join(release).join("runs.journal"), &path).unwrap();
        let (journal, runs) = Journal::resume(&path).unwrap();
        journal.finish().unwrap();
        assert_eq!((runs.len(), runs.first().map(FinishedRun::seed)), (whole_runs, Some(0)));
    }
}

#[test]
fn findings_show_their_bugs() {
    let fixture = with("87fa4c3", "found");
    for (check, suffix) in [("one-vote-per-term", ""), ("terms-never-go-back", "-other-way")] {
        let told = fixture.seedbed(["replay", &format!("found/votes-{check}{suffix}.toml"), "--seed", "0"]);
        assert!(told.code == 1 && told.out.contains(&format!("✗ {check}")), "{told:?}");
    }
}

#[cfg(feature = "real")]
#[test]
fn recorded_nodes_do_the_same_again() {
    let told = with("87fa4c3", "recording").seedbed(["replay", "recording"]);
    for part in ["identical 120/120", "identical 43/43", "identical 41/41", "79 matched"] {
        assert!(told.code == 0 && told.out.contains(part), "{part}: {told:?}");
    }
}

#[cfg(feature = "real")]
#[test]
fn recorded_nodes_with_a_native_program_do_the_same_again() {
    let told = with("e589482", "recording").seedbed(["replay", "recording"]);
    for part in ["identical 21/21", "identical 10/10", "8 matched"] {
        assert!(told.code == 0 && told.out.contains(part), "{part}: {told:?}");
    }
}
