//! No text of a user becomes a spreadsheet's formula, and each comes back as it was.

use std::fs;

use seedbed_reports::Experiment;

use crate::fixture::{Fixture, csv};

const LABELS: [&str; 5] = ["=1+1", "'=1+1", "'a", "@b", "-2"];

/// It has such texts in headers, keys, notes, charts and comparisons.
fn scenario() -> String {
    let cases = (1..)
        .zip(LABELS)
        .map(|(ms, label)| format!("{{ label = {label:?}, set.network.latency = \"{ms}ms\" }}"));
    format!(
        r#"
        title = "=title"
        protocol = "raft"
        run = {{ duration = "2s", seeds = 2 }}
        cluster.nodes = 3
        sweep = [{{ name = "site", cases = [{}] }}]
        chart = [{{ name = "gaps", kind = "bars", title = "+chart", x = "site", y = "elections" }}]
        "#,
        cases.collect::<Vec<_>>().join(", ")
    )
}

fn assert_no_formula(fixture: &Fixture, folder: &str) {
    for (file, bytes) in fixture.files(folder).into_iter().filter(|(file, _)| file.ends_with(".csv")) {
        for cell in csv(&String::from_utf8(bytes).unwrap()).concat() {
            let is_formula =
                cell.trim_start().starts_with(['=', '+', '-', '@']) && cell.parse::<f64>().is_err();
            assert!(!is_formula, "{folder}/{file} has the cell {cell}");
        }
    }
}

fn labels(fixture: &Fixture, folder: &str) -> Vec<String> {
    let runs = Experiment::read(&fixture.path(folder)).unwrap().runs;
    runs.into_iter().filter(|run| run.seed == 0).map(|run| run.keys.concat()).collect()
}

#[test]
fn results_have_no_formula_and_keep_their_texts() {
    let fixture = Fixture::new("spreadsheets");
    fixture.write("s.toml", scenario());
    fixture.run("s.toml", "whole", &[]);
    assert_no_formula(&fixture, "whole");
    assert_eq!(labels(&fixture, "whole"), LABELS);
    assert!(fixture.read("whole/runs.csv").contains("\n4,-2,0,"), "a number stays a number");

    // Each of these commands reads tables, and writes them again.
    fixture.run("s.toml", "grown", &["--seeds", "1"]);
    fixture.run("s.toml", "grown", &[]);
    fixture.run("s.toml", "first", &["--shard", "0/2"]);
    fixture.run("s.toml", "second", &["--shard", "1/2"]);
    let told = fixture.seedbed(["merge", "first", "second", "--out", "merged"]);
    assert_eq!(told.code, 0, "{}", told.err);
    for folder in ["grown", "merged"] {
        assert!(fixture.files(folder) == fixture.files("whole"), "{folder}");
    }
    let told = fixture.seedbed(["diff", "whole", "first", "--out", "diff"]);
    assert!(fixture.read("diff/diff.csv").contains("''=1+1,"), "{}", told.err);
    assert_no_formula(&fixture, "diff");
}

#[test]
fn the_apostrophes_in_a_folder_of_an_earlier_release_belong_to_its_texts() {
    let fixture = Fixture::new("spreadsheets-earlier");
    fixture.write("s.toml", scenario());
    fixture.run("s.toml", "old", &[]);
    // As release 0.2.5 has written it.
    fixture.write("old/run.json", r#"{ "results": 6 }"#);
    fixture.write("old/runs.csv", fixture.read("old/runs.csv").replace(",'", ","));
    fs::remove_file(fixture.path("old/summary.csv")).unwrap();
    assert_eq!(labels(&fixture, "old"), LABELS);
    assert_eq!(fixture.seedbed(["report", "old"]).code, 0);
    assert!(fixture.read("old/summary.csv").contains("\n0,'=1+1,"), "a new table has guards");
}
