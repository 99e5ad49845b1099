//! What a scenario can ask of its report: an answer, formulas in tables and checks, ranges, and the overlay.

use std::path::{Path, PathBuf};

use seedbed_reports as reports;
use seedbed_runner::batch::run_all;
use seedbed_runner::batch::runs::Runs;
use seedbed_runner::experiment::{Experiment, Request};

/// Raft without faults, on three and on five nodes.
const RAFT: &str = r#"
protocol = "raft"
run = { duration = "3s", seeds = 3 }
sweep = [{ key = "cluster.nodes", name = "nodes", values = [3, 5] }]
"#;

fn folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("reports-{name}"))
}

fn load(name: &str, keys: &str) -> Result<Experiment, String> {
    let path = folder(name).with_extension("toml");
    std::fs::write(&path, format!("{RAFT}{keys}")).expect("a file of the test");
    Experiment::load(&path, &seedbed_full::protocols::built_in(), Request::default())
        .map_err(|report| report.to_string())
}

/// Runs the scenario with further keys, and draws its folder.
fn run(name: &str, keys: &str) -> reports::Experiment {
    let experiment = load(name, keys).unwrap_or_else(|report| panic!("{report}"));
    let _ = std::fs::remove_dir_all(folder(name));
    run_all(&experiment, &|_| {}).tables.write(&folder(name)).expect("the tables can be written");
    reports::render(&folder(name)).expect("the report can be drawn").experiment
}

fn read(name: &str, file: &str) -> String {
    std::fs::read_to_string(folder(name).join(file)).expect("the report has this file")
}

#[test]
fn both_sides_of_a_bound_may_be_formulas() {
    let bounds = [
        ("delivered / sent <= 1", 0),
        ("sent > 100000 * nodes", 6),
        ("first_leader_ms < 3 s", 0),
        ("first_leader_ms - timeout_min > 3000", 6),
        ("sent / crashes < 10", 6),
        ("sent > sent[nodes = 3]", 3),
    ];
    let keys: String = bounds.map(|(bound, _)| format!("[[check]]\nmetric = \"{bound}\"\n")).concat();
    let tables = run("bounds", &keys);
    let found: Vec<_> = tables.checks.iter().map(|check| (check.name.as_str(), check.violated)).collect();
    assert_eq!(found, bounds);
    let violation = tables.violations.iter().find(|violation| violation.check == bounds[1].0);
    assert!(
        violation.is_some_and(|it| it.message.ends_with(", and 100000 * nodes is 300000")),
        "{violation:?}"
    );
    // More seeds or a merge judge the runs of a folder once more.
    let experiment = load("bounds", &keys).expect("it was read before");
    let again = Runs::of_tables(&tables, &reports::Verdicts::default(), &experiment)
        .expect("they are its runs")
        .results(&experiment)
        .tables;
    assert_eq!((again.runs, again.checks, again.violations), (tables.runs, tables.checks, tables.violations));
}

#[test]
fn tables_and_answers_compute_their_figures() {
    let keys = r#"
        fault = [{ kind = "cut", from = "0", to = "1", at = "2900ms" }]
        answer = [
            "Five nodes have {nodes[nodes = 5] - 1} followers, and are {outcome[nodes = 5]}.",
            { when = "sent[nodes = 5] < sent[nodes = 3]", text = "More nodes send less." },
        ]
        [[table]]
        name = "followers"
        rows = "nodes"
        cell = "nodes - 1 + crashes"
        caption = "One node leads."
        expected = { "3" = { "" = "2" }, "5" = { "" = "5" } }
    "#;
    let tables = run("computed", keys);
    let check = tables.checks.iter().find(|check| check.name == "followers as expected");
    assert_eq!(check.map(|check| (check.holds, check.violated)), Some((1, 1)));
    let report = read("computed", "report.md");
    for part in ["Five nodes have 4 followers, and are stable 3/3.", "| 3 | 2 ± 0 ✓ |", "One node leads."]
    {
        assert!(report.contains(part), "{part}: {report}");
    }
    assert!(!report.contains("More nodes send less"), "{report}");
}

#[test]
fn what_a_report_cannot_show_is_refused_before_any_run() {
    let chart = |keys: &str| format!("chart = [{{ name = \"a\", y = \"first_leader_ms\", {keys} }}]");
    for (keys, expected) in [
        ("answer = \"{snet}\"".into(), "did you mean `sent`"),
        ("answer = \"{sent[nodes = 4]}\"".into(), "value of `nodes`"),
        ("answer = \"{sent in ms}\"".into(), "cannot be shown in ms"),
        ("answer = \"{sent\"".into(), "has no partner"),
        ("check = [{ metric = \"first_leader_ms < 2 * nodes\" }]".into(), "cannot be compared"),
        ("check = [{ metric = \"sent / node < 2\" }]".into(), "did you mean `nodes`"),
        (
            "table = [{ name = \"a\", rows = \"nodes\", cell = \"sent + first_leader_ms\" }]".into(),
            "cannot be added",
        ),
        (chart(r#"kind = "scatter", x = "sent in s""#), "cannot be shown in s"),
        (chart(r#"kind = "bars", x = "sent""#), "`line` or `scatter` can have a metric along x"),
        (chart(r#"kind = "scatter", x = "sent", y_max = "1 MB""#), "is a size, but the axis shows a time"),
        (chart(r#"kind = "line", x = "sent", y_min = "1 s", y_max = 500"#), "must end above its beginning"),
        (chart(r#"kind = "cdf", log_x = true, x_min = 0"#), "needs a value above zero"),
        (chart(r#"kind = "cdf", panels = "size""#), "axis of the sweep"),
    ] {
        let report = load("refused", &keys).err().unwrap_or_default();
        assert!(report.contains(expected), "{keys}: {report}");
    }
}

#[test]
fn a_folder_has_what_it_takes_to_draw_its_overlays() {
    let tables = run("overlay", "overlay = { kind = \"ring\" }");
    let degrees: Vec<_> = tables.degrees.iter().map(|row| (row.point, row.degree, row.nodes)).collect();
    assert_eq!((degrees, tables.links.len()), (vec![(0, 2, 3), (1, 2, 5)], 3 + 5));
    let report = read("overlay", "report.md");
    assert!(report.contains("| 5 | 2 | 2 | 2 | 1 | 5 | 2 |"), "{report}");
    let graph = read("overlay", "charts/overlay-graph-2.svg");
    assert!(graph.contains("nodes = 5, seed 0") && graph.contains("Nodes: 5. Links: 5."), "{graph}");
}

#[test]
fn a_timeline_has_a_lane_for_each_idle_node() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("districloud-distribution.toml");
    let sets =
        [("rule", "FIFO"), ("size", "20 nodes, 100 tasks")].map(|(key, value)| (key.into(), value.into()));
    let request = Request { is_quick: true, sets: sets.into(), ..Request::default() };
    let experiment = Experiment::load(&path, &seedbed_full::protocols::built_in(), request)
        .unwrap_or_else(|report| panic!("{report}"));
    let tables = run_all(&experiment, &|_| {}).tables;
    assert!(tables.spans.iter().filter(|span| span.state.is_empty()).count() > 1, "FIFO leaves nodes idle");
    let chart =
        tables.charts.iter().find(|chart| chart.name == "nodes").expect("the scenario has a timeline");
    let svg = reports::draw(&tables, chart).expect("it can be drawn").svg;
    assert!((0..=20).all(|node| svg.contains(&format!(">n{node}<"))), "{svg}");
}
