//! Results, findings and recordings of releases open whole. `tests/stored/README.md` says how they were made.

use std::fs;
use std::path::Path;

use seedbed_runner::batch::journal::Journal;
use seedbed_runner::batch::runs::FinishedRun;

use crate::fixture::{Fixture, csv};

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

/// For each release, half the width of Welch's interval of its stored difference, computed apart from Seedbed from its `runs.csv`.
const WELCH_HALF_WIDTHS: [(&str, f64); 4] =
    [("87fa4c3", 4.2770), ("e589482", 4.3027), ("7af6e75", 4.2770), ("9be9eca", 0.7226)];

/// Earlier releases gave zeros an interval, and tested three seeds in pairs.
fn assert_same_figures(release: &str, before: &str, now: &str) {
    let (mut expected, now) = (csv(before), csv(now));
    let (header, rows) = expected.split_first_mut().unwrap();
    for (row, todays) in rows.iter_mut().zip(&now[1..]) {
        let is_zero = header.iter().zip(row.iter()).any(|(name, field)| name == "max" && field == "0");
        for ((name, field), todays) in header.iter().zip(row).zip(todays) {
            let is_end = name.ends_with("_low") || name.ends_with("_high");
            if name == "p" || name == "p_holm" || is_zero && is_end {
                field.clear();
            } else if is_end && (name.starts_with("difference") || name.starts_with("ratio")) {
                field.clone_from(todays);
            }
        }
    }
    assert_eq!(now, expected);
    if let Some(place) = now[0].iter().position(|name| name == "difference") {
        let (_, half_width) = WELCH_HALF_WIDTHS.into_iter().find(|(name, _)| *name == release).unwrap();
        let [difference, low, high] = [0, 1, 2].map(|offset| now[1][place + offset].parse::<f64>().unwrap());
        for reach in [difference - low, high - difference] {
            assert!((reach - half_width).abs() < 1e-4, "{release}: {reach}, and not {half_width}");
        }
    }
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
        for (file, before) in computed.into_iter().zip(before) {
            assert_same_figures(release, &before, &fixture.read(file));
        }
        assert!(fixture.read("results/report.md").contains("Raft sends 26"));
        assert!(fixture.has("results/charts/unavailable.svg"));
        fixture.run("results/scenario.toml", "again", &["--no-report"]);
        assert_eq!(fixture.table("again/runs.csv").len(), 6);
    }
}

/// Half of the 10,002 requests took 2 ms, and half 4 ms.
#[test]
fn results_with_thinned_samples_give_a_report() {
    let fixture = with("709f9ef", "results");
    fs::remove_file(fixture.path("results/summary.csv")).unwrap();
    let told = fixture.seedbed(["report", "results"]);
    assert_eq!(told.code, 0, "{told:?}");
    let summary = fixture.table("results/summary.csv");
    let row = |metric: &str| summary.iter().find(|row| row.get("metric") == metric).unwrap();
    assert_eq!(
        ["min", "mean", "p95", "max"].map(|column| row("latency_ms").get(column)),
        ["2", "3", "4", "4"]
    );
    assert_eq!(row("latency_ms.n").get("mean"), "10002");
    assert!(fixture.has("results/charts/latency.svg"));
    fixture.seedbed(["diff", "results", "results", "--out", "diff"]);
    for text in [told.out, fixture.read("results/report.md"), fixture.read("diff/diff.html")] {
        assert!(text.contains("has only thinned values"), "{text}");
    }
}

#[test]
fn results_of_format_6_give_the_same_figures_and_their_cache_is_not_reused() {
    for release in ["7af6e75", "9be9eca"] {
        let fixture = with(release, "results");
        let computed = ["results/summary.csv", "results/differences.csv"];
        let before = computed.map(|file| fixture.read(file));
        for file in computed {
            fs::remove_file(fixture.path(file)).unwrap();
        }
        let told = fixture.seedbed(["report", "results"]);
        assert_eq!(told.code, 0, "{told:?}");
        for (file, before) in computed.into_iter().zip(before) {
            assert_same_figures(release, &before, &fixture.read(file));
        }
        let told = fixture.seedbed(["run", "results/scenario.toml", "--reuse", "results", "--out", "again"]);
        assert!(told.code == 0 && format!("{told:?}").contains("another build"), "{told:?}");
        assert_eq!(fixture.table("again/runs.csv").len(), 6);
    }
}

#[test]
fn a_journal_has_all_its_whole_runs() {
    let fixture = Fixture::new("released-journal");
    let path = fixture.path("runs.journal");
    for (release, whole_runs) in [("87fa4c3", 9), ("e589482", 8), ("9be9eca", 9)] {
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

/// The finding loses the second `Push`. The first is an `Announcement`, which 9be9eca counts under both kinds.
#[test]
fn a_finding_says_that_its_release_counted_messages_otherwise() {
    let fixture = with("9be9eca", "found");
    let told = fixture.seedbed(["replay", "found/pushes-eventually-converged.toml", "--seed", "0"]);
    assert!(told.code == 0 && told.out.contains("also counted other kinds"), "{told:?}");
    let text = include_str!("../stored/9be9eca/found/pushes-eventually-converged.toml");
    fixture.write("first.toml", text.replace("nth = 2", "nth = 1"));
    let told = fixture.seedbed(["replay", "first.toml", "--seed", "0"]);
    assert!(told.code == 1 && told.out.contains("✗ eventually converged"), "{told:?}");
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

#[cfg(feature = "real")]
#[test]
fn full_recordings_replay_and_say_that_they_are_full() {
    let told = with("709f9ef", "recording").seedbed(["replay", "recording"]);
    for part in ["identical 585/585", "identical 535/535", "583 matched"] {
        assert!(told.code == 0 && told.out.contains(part), "{part}: {told:?}");
    }
    assert_eq!(told.out.matches("has reached `record_max`").count(), 2, "{told:?}");
}

#[cfg(feature = "real")]
#[test]
fn recorded_hubs_that_compare_their_checkpoints_do_the_same_again() {
    let told = with("7af6e75", "recording").seedbed(["replay", "recording"]);
    for part in ["identical 169/169", "identical 141/141", "identical 280/280", "351 matched"] {
        assert!(told.code == 0 && told.out.contains(part), "{part}: {told:?}");
    }
}

#[cfg(feature = "real")]
#[test]
fn recorded_replicas_merge_by_the_rules_of_their_release() {
    let told = with("7af6e75", "documents").seedbed(["replay", "documents"]);
    for part in ["identical 139/139", "identical 99/99", "identical 96/96", "266 matched"] {
        assert!(told.code == 0 && told.out.contains(part), "{part}: {told:?}");
    }
}

#[cfg(feature = "real")]
#[test]
fn recorded_cores_with_disguised_messages_and_entries_do_the_same_again() {
    let fixture = Fixture::new("released-9be9eca-recordings");
    let archive = Path::new(STORED).join("9be9eca/recordings.tar.xz");
    let tar =
        std::process::Command::new("tar").arg("-xJf").arg(archive).arg("-C").arg(fixture.path("")).status();
    assert!(tar.expect("tar runs").success());
    let recordings: [(&str, &[u32], u32); 7] = [
        ("tasks", &[141, 28, 12, 42], 65),
        ("documents", &[59, 52, 56, 34, 48, 56], 214),
        ("files", &[191, 400, 200, 217], 569),
        ("workflow", &[210, 111, 12, 8, 85, 64], 289),
        ("offloading", &[283, 41, 72, 15, 36, 108, 44], 314),
        ("slow-documents", &[112, 92, 101], 120),
        ("slow-files", &[294, 278, 608], 624),
    ];
    for (folder, steps_of_lives, messages) in recordings {
        let told = fixture.seedbed(["replay", folder]);
        let lives = steps_of_lives.iter().map(|steps| format!("identical {steps}/{steps}"));
        for part in lives.chain([format!("{messages} matched")]) {
            assert!(told.code == 0 && told.out.contains(&part), "{folder}, {part}: {told:?}");
        }
    }
}
