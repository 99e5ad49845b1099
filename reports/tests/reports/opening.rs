//! What a report opens with, in which order the rest follows, and what it says of an overlay.

use std::path::{Path, PathBuf};

use seedbed_reports::*;

use crate::fixture;

/// The fixture with its bars alone, changed; the folder in which it is drawn.
fn rendered(name: &str, change: impl FnOnce(&mut Experiment)) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("opening-{name}"));
    let mut experiment = fixture::election();
    experiment.charts.retain(|chart| chart.kind == ChartKind::Bars);
    change(&mut experiment);
    experiment.write(&dir).unwrap();
    render(&dir).unwrap();
    dir
}

fn read(dir: &Path, file: &str) -> String {
    std::fs::read_to_string(dir.join(file)).unwrap()
}

#[test]
fn question_answer_and_chart_come_first_and_long_tables_last() {
    let dir = rendered("order", |experiment| {
        // With a point for each seed, the table of results is long.
        experiment.runs.retain(|run| run.seed < 2);
        experiment.runs.iter_mut().for_each(|run| run.point += 100 * run.seed as u32);
        experiment.samples.clear();
        experiment.series.clear();
    });
    let page = [
        "How long is a cluster",
        "id=\"answer\"",
        "<figure",
        "Messages per run",
        "Garcia-Molina",
        "How to reproduce</h2>",
        "<h3>Results",
    ];
    let text = [
        "**Question:** How long",
        "**Answer:** Messages by ",
        "](charts/messages.svg)",
        "Messages per run",
        "Garcia-Molina",
        "## Long tables",
        "### Results",
    ];
    for (file, parts) in [("report.html", page), ("report.md", text)] {
        let report = read(&dir, file);
        let places = parts.map(|part| report.find(part).unwrap_or_else(|| panic!("{file} lacks {part}")));
        assert!(places.is_sorted(), "{file}: {places:?}");
    }
}

#[test]
fn a_scenario_without_question_and_chart_gets_both() {
    let dir = rendered("bare", |experiment| {
        experiment.about.retain(|row| row.key != "question");
        (experiment.charts, experiment.tables) = Default::default();
    });
    let report = read(&dir, "report.md");
    assert!(report.contains("What is the effect of protocol and election.timeout on messages?"), "{report}");
    assert!(read(&dir, "charts/overview.svg").contains("Points are means"));
    rendered("bare", |_| ());
    assert!(!dir.join("charts/overview.svg").exists(), "it belongs to the earlier experiment");
}

#[test]
fn an_answer_says_if_its_test_has_left_out_places() {
    let says_so = |places: u32| {
        let dir = rendered(&format!("places-{places}"), |experiment| {
            let first: Vec<Run> = experiment.runs.drain(..).filter(|run| run.point == 0).collect();
            for (point, mut run) in
                (0..places).flat_map(|point| first.iter().map(move |run| (point, run.clone())))
            {
                run.point = point;
                run.keys[1] = format!("{}ms", point + 1);
                run.values[0] = Value::Number(f64::from(1000 * point + (run.seed as u32 * (point + 1)) % 17));
                experiment.runs.push(run);
            }
            experiment.violations.clear();
            experiment.samples.clear();
            experiment.series.clear();
        });
        read(&dir, "report.md").contains("only a sample of the places")
    };
    assert_eq!((says_so(12), says_so(13)), (false, true));
}

#[test]
fn an_answer_says_only_what_the_runs_bear_out() {
    let answer = |when: &str, text: &str| Answer { text: text.into(), when: when.into() };
    let dir = rendered("answer", |experiment| {
        experiment.answers = vec![
            answer("", "{{A}} {max: election.timeout in s} <b>, broken in {count: broken[protocol = raft]}."),
            answer(
                "",
                "B {election.timeout[election.timeout = 300ms] / election.timeout[election.timeout = 150ms]}.",
            ),
            answer("", "C {messages[protocol = paxos]}."),
            answer("messages[protocol = raft] < messages[protocol = ring]", "D is true."),
            answer("median: leaderless_ms[protocol = raft] > 1 min", "E is false."),
            answer("", "F rests on the checks, and one is violated."),
        ];
    });
    let report = read(&dir, "report.md");
    let (answer, rest) = report.split_once("A figure pools").unwrap_or_else(|| panic!("{report}"));
    assert!(
        answer.ends_with("{A} 1.2 s \\<b\\>, broken in 0 of 120 runs.\n\nB 2.\n\nD is true.\n\n"),
        "{answer}"
    );
    for why in ["have no value for it", "> 1 min` is not true", "a check did not come out as expected"] {
        assert!(rest.contains(why), "{why}: {rest}");
    }
    assert!(!read(&dir, "report.html").contains("1.2 s <b>"));
}

#[test]
fn a_constant_in_a_condition_pools_no_runs() {
    let dir = rendered("constant", |experiment| {
        let when = "messages[protocol = raft, election.timeout = 150ms] > 0".into();
        experiment.answers = vec![Answer { text: "Raft sends messages.".into(), when }];
    });
    let report = read(&dir, "report.md");
    assert!(report.contains("Raft sends messages."), "{report}");
    assert!(!report.contains("A figure pools"), "{report}");
}

/// Earlier folders have the metrics of an overlay, and not its links.
#[test]
fn a_lower_bound_of_the_diameter_is_labelled() {
    let dir = rendered("overlay", |experiment| {
        for name in ["overlay_degree_min", "overlay_components", "overlay_diameter_at_least"] {
            let column =
                Column { name: name.into(), role: Role::Metric, unit: String::new(), about: String::new() };
            experiment.columns.push(column);
        }
        for run in &mut experiment.runs {
            run.values.extend([8.0, 1.0 + (run.seed % 2) as f64, 9.0].map(Value::Number));
        }
    });
    for file in ["overlay_links.csv", "overlay_degrees.csv", "answers.csv"] {
        std::fs::remove_file(dir.join(file)).unwrap();
    }
    render(&dir).unwrap();
    let report = read(&dir, "report.md");
    assert!(report.contains("| 8 | – | – | 1.5 (1–2) | – | at least 9 |\n\n"), "{report}");
    assert!(read(&dir, "report.html").contains("<h2>Overlay</h2>"));
}
