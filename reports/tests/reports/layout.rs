//! What readers see of the results: short numbers, true axes, and the columns that say something.

use std::path::{Path, PathBuf};

use seedbed_reports::*;

/// Two equal runs at each of three limits. A repair takes 80, 40 and 20 s.
fn repairs(limits: [&str; 3]) -> Experiment {
    let column = |name: &str, role, unit: &str| Column {
        name: name.into(),
        role,
        unit: unit.into(),
        about: String::new(),
    };
    let metrics =
        [("views", ""), ("uploads", ""), ("lost", ""), ("repair_ms", "ms"), ("moved", "B"), ("failed", "")];
    let mut experiment =
        Experiment { columns: vec![column("limit", Role::Key, "")], ..Experiment::default() };
    experiment.columns.extend(metrics.map(|(name, unit)| column(name, Role::Metric, unit)));
    for (point, limit) in (0..).zip(limits) {
        let speed = f64::from(1 << point);
        let numbers = [32.0, 0.0, 80_000.0 / speed, 1.69e9 * speed, 0.0].map(Value::Number);
        experiment.runs.extend((0..2).map(|seed| Run {
            point,
            keys: vec![limit.into()],
            seed,
            digest: String::new(),
            verdict: Verdict::Holds,
            violated: Vec::new(),
            values: [Value::Empty].into_iter().chain(numbers.clone()).collect(),
        }));
    }
    experiment
}

const RATES: [&str; 3] = ["200MB/s", "400MB/s", "1GB/s"];

fn line(y: &str) -> Chart {
    Chart { name: "repair".into(), x: "limit".into(), y: y.into(), ..Chart::default() }
}

fn written(name: &str, experiment: &Experiment) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("layout-{name}"));
    experiment.write(&dir).unwrap();
    dir
}

/// One coordinate of each round mark.
fn marks(svg: &str, coordinate: &str) -> Vec<f64> {
    let document = roxmltree::Document::parse(svg).unwrap();
    let marks = document.root_element().children().filter(|mark| mark.has_tag_name("circle"));
    marks.map(|mark| mark.attribute(coordinate).unwrap().parse().unwrap()).collect()
}

#[test]
fn readers_get_scaled_units_and_csv_keeps_its_own() {
    let mut experiment = repairs(RATES);
    experiment.charts = vec![line("repair_ms")];
    let table = |name: &str, cell: &str| Table {
        name: name.into(),
        rows: "limit".into(),
        cell: cell.into(),
        ..Table::default()
    };
    experiment.tables = vec![table("Traffic", "moved"), table("Twice", "2 * repair_ms in min")];
    experiment.answers = vec![Answer {
        text: "It takes {repair_ms[limit = 200MB/s]} for {moved[limit = 200MB/s]}, or {min: moved in MB}."
            .into(),
        when: "repair_ms[limit = 200MB/s] > 79999".into(),
    }];
    assert_eq!(experiment.computed("repair_ms in s").unwrap()[0], Some(80.0), "as `expected` sees it");
    let dir = written("units", &experiment);
    std::fs::write(dir.join("comparisons.csv"), "name,axis,candidate,metric\nfast,limit,1GB/s,repair_ms\n")
        .unwrap();
    render(&dir).unwrap();
    for (file, expected) in [
        ("report.md", "It takes 80 s for 1.69 GB, or 1690 MB."),
        ("tables.md", "| 200MB/s | 2 | 80 ± 0 |"),
        ("tables.md", "| limit | moved (GB) |"),
        ("tables.md", "| 200MB/s | 2.667 ± 0 |"),
        ("tables.md", "| 200MB/s | 80 | \u{2212}60 |"),
        ("tables.tex", "limit & moved (GB)"),
        ("charts/repair.svg", ">repair (s)<"),
        ("charts/repair.svg", ">80<"),
        ("summary.csv", "repair_ms,ms,2,2,80000"),
        ("differences.csv", ",20000,80000,-60000,"),
    ] {
        let text = std::fs::read_to_string(dir.join(file)).unwrap();
        assert!(text.contains(expected), "{file} lacks {expected}: {text}");
    }
}

#[test]
fn ranges_and_references_follow_the_unit_of_the_axis() {
    let experiment = repairs(RATES);
    for (y, y_max, label) in
        [("repair_ms", "60000", ">repair (s)<"), ("repair_ms in min", "1", ">repair (min)<")]
    {
        let svg = draw(&experiment, &Chart { y_max: y_max.into(), ..line(y) }).unwrap().svg;
        assert!(svg.contains(label) && marks(&svg, "cy").len() == 2, "only 80 s is cut off: {svg}");
    }
    let chart =
        Chart { filter: "point=0".into(), reference: "80000 ms; repair_ms".into(), ..line("repair_ms") };
    let heights = marks(&draw(&experiment, &chart).unwrap().svg, "cy");
    assert_eq!(heights[1..3], [heights[0]; 2]);
    let error = draw(&experiment, &line("repair_ms in GB")).unwrap_err().to_string();
    assert!(error.contains("`repair_ms` is a time, and cannot be shown in GB"), "{error}");
}

#[test]
fn swept_values_stand_at_their_size() {
    for (limits, unit) in [(RATES, "MB/s"), (["4000ms", "8s", "20s"], "s"), (["1x", "2x", "5x"], "x")] {
        let svg = draw(&repairs(limits), &line("repair_ms")).unwrap().svg;
        let places = marks(&svg, "cx");
        let ratio = (places[2] - places[1]) / (places[1] - places[0]);
        assert!((ratio - 3.0).abs() < 0.01 && svg.contains(&format!(">limit ({unit})<")), "{ratio}: {svg}");
    }
    let chart = Chart { log_x: true, ..line("repair_ms") };
    let svg = draw(&repairs(["10KiB", "1MiB", "100MiB"]), &chart).unwrap().svg;
    assert!(svg.contains(">10KiB<") && svg.contains(">limit<"), "{svg}");
}

#[test]
fn a_constant_column_needs_a_reason() {
    let header = |experiment: &Experiment| {
        let text = render_csv(&written("columns", experiment)).unwrap().terminal(120);
        let header = text.lines().find(|line| line.contains("limit")).unwrap();
        header.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let check = |about: &str| Check { name: "safe".into(), about: about.into(), holds: 6, violated: 0 };
    let mut experiment = repairs(RATES);
    experiment.charts = vec![line("repair_ms")];
    // The uploads differ between the seeds, but all rows would have the same figure.
    experiment.runs.iter_mut().for_each(|run| run.values[1] = Value::Number(32.0 + run.seed as f64));
    experiment.checks = vec![check("no share has more views than allowed")];
    assert_eq!(header(&experiment), "limit runs repair (s) moved (GB)");
    experiment.checks = vec![check("lost == 0 in every run")];
    experiment.runs.iter_mut().for_each(|run| run.values[5] = Value::Number(7.0));
    assert_eq!(header(&experiment), "limit runs repair (s) failed lost moved (GB)");
    experiment.runs.truncate(1);
    assert!(header(&experiment).contains("uploads"), "in a single run, nothing can vary");
}

#[test]
fn warnings_stand_beside_the_answer_and_notes_below_the_results() {
    let mut experiment = repairs(RATES);
    experiment.about =
        vec![About::input("map.csv: a matrix".into()), About::warning("no crash struck".into())];
    let page = std::fs::read_to_string(render(&written("order", &experiment)).unwrap().page).unwrap();
    let parts = ["id=\"answer\"", "no crash struck", "</div>", "<figure", "<nav>", "<table", "map.csv"];
    assert!(parts.map(|part| page.find(part).unwrap()).is_sorted(), "{page}");
}
