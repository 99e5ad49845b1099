//! What a chart can be asked for: medians, formulas, references, a span of time, a figure for a paper.

use std::path::Path;

use seedbed_reports::*;

use crate::fixture;

/// The first chart of the fixture, changed; as it is drawn.
fn drawn(change: impl FnOnce(&mut Experiment, &mut Chart)) -> Result<Drawing> {
    let mut experiment = fixture::election();
    let mut chart = Chart {
        name: "asked".into(),
        x: "election.timeout".into(),
        y: "leaderless_ms".into(),
        filter: "protocol=raft".into(),
        ..Chart::default()
    };
    change(&mut experiment, &mut chart);
    experiment.charts = vec![chart.clone()];
    draw(&experiment, &chart)
}

/// The heights of the round marks: of one point and of a reference at the same place.
fn heights(svg: &str) -> Vec<f64> {
    let document = roxmltree::Document::parse(svg).unwrap();
    let marks = document.root_element().children().filter(|mark| mark.has_tag_name("circle"));
    marks.map(|mark| mark.attribute("cy").unwrap().parse().unwrap()).collect()
}

#[test]
fn a_median_is_that_of_all_trials_or_of_the_runs() {
    let experiment = fixture::election();
    let at = |point: u32| {
        let values = experiment.samples.iter().filter(move |row| row.point == point).map(|row| row.value);
        let mut values: Vec<f64> = values.collect();
        values.sort_by(f64::total_cmp);
        stats::quantile(&values, 0.5).unwrap()
    };
    // The points of raft are 8 to 11.
    let median = at(9);
    let chart = |y: &str, value: f64| {
        drawn(|_, chart| {
            (chart.y, chart.statistic) = (y.into(), Statistic::Median);
            chart.filter = "point=9".into();
            chart.reference = format!("{value} ms");
        })
    };
    let all = chart("leaderless_ms", median).unwrap().svg;
    assert!(
        all.contains("medians of all values of all runs") && all.contains("leaderless, median (ms)"),
        "{all}"
    );
    assert!(matches!(heights(&all)[..], [point, reference, ..] if (point - reference).abs() < 0.2), "{all}");
    let of_runs = chart("leaderless_ms.p50", median).unwrap().svg;
    assert!(of_runs.contains("Points are medians over runs"), "{of_runs}");
    let mean = drawn(|_, chart| chart.y = "leaderless_ms.p50".into()).unwrap().svg;
    assert!(mean.contains("Points are means of the runs&#39; medians"), "{mean}");
}

#[test]
fn references_have_the_unit_of_the_axis() {
    let reference = |chart: &str, x: &str, value: &str| Reference {
        chart: chart.into(),
        label: "published".into(),
        x: x.into(),
        value: value.into(),
        ..Reference::default()
    };
    let svg = drawn(|experiment, chart| {
        chart.reference = "messages / 10 * 1 ms; 0.3 s".into();
        experiment.references =
            vec![reference("asked", "150ms", "0.2 s"), reference("asked", "0.9 s", "900 ms")];
    });
    let svg = svg.unwrap().svg;
    for label in ["messages / 10 · 1 ms", "0.3 s", "published"] {
        assert!(svg.contains(label), "{label}");
    }
    for (text, expected) in [
        ("300", "this is a plain number, but y is in ms: multiply it by `1 ms`"),
        ("3 MiB", "this is a size, but y is a time"),
        ("nothing * 2", "expected a metric, found `nothing`"),
    ] {
        let error = drawn(|_, chart| chart.reference = text.into()).unwrap_err().to_string();
        assert!(error.contains("charts.csv, record 1: reference: ") && error.contains(expected), "{error}");
    }
    let error =
        drawn(|experiment, _| experiment.references = vec![reference("other", "", "1 ms")]).unwrap_err();
    assert!(error.to_string().contains("references.csv, record 1: there is no chart `other`"), "{error}");
}

#[test]
fn a_chart_over_time_shows_the_span_that_is_asked_for() {
    let timeline = |from_s, to_s| {
        drawn(|_, chart| {
            (chart.kind, chart.x, chart.y) = (ChartKind::Timeline, String::new(), String::new());
            (chart.from_s, chart.to_s) = (from_s, to_s);
        })
    };
    let whole = timeline(None, None).unwrap().svg;
    let part = timeline(Some(21.0), Some(29.0)).unwrap().svg;
    let bars = |svg: &str| svg.matches("<rect ").count();
    assert!(bars(&part) < bars(&whole), "{} of {}", bars(&part), bars(&whole));
    assert!(part.contains(">26</text>") && !part.contains(">60</text>") && !part.contains("skew"), "{part}");
    let error = timeline(Some(5.0), Some(5.0)).unwrap_err().to_string();
    assert!(error.contains("from_s: expected a time before `to_s`"), "{error}");
    let line = drawn(|_, chart| {
        (chart.x, chart.y, chart.from_s) = ("t_s".into(), "messages_sent".into(), Some(40.0));
    });
    assert!(!line.unwrap().svg.contains(">0 </text>"));
}

/// The PDF has the width that is asked for, and no heading.
#[test]
fn a_figure_fits_a_column() {
    let box_of = |width_mm| {
        let pdf = drawn(|_, chart| chart.width_mm = width_mm).unwrap().pdf;
        let text = String::from_utf8_lossy(&pdf).into_owned();
        let (_, rest) = text.split_once("/MediaBox [0 0 ").unwrap();
        rest.split(' ').next().unwrap().parse::<f64>().unwrap()
    };
    assert_eq!((box_of(None), box_of(Some(170))), (240.94, 481.89));
    let error = drawn(|_, chart| chart.width_mm = Some(4)).unwrap_err().to_string();
    assert!(error.contains("width_mm: expected 40 to 400, found 4"), "{error}");
}

/// Earlier versions wrote fewer columns, and no references.
#[test]
fn folders_of_earlier_versions_are_read() {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("earlier");
    let experiment = fixture::election();
    experiment.write(&dir).unwrap();
    std::fs::remove_file(dir.join("references.csv")).unwrap();
    for (file, header) in [
        ("charts.csv", "name,kind,title,x,y,group,log_x,log_y,x_label,y_label,caption,reference,filter"),
        ("tables.csv", "name,title,rows,columns,cell"),
    ] {
        let text = std::fs::read_to_string(dir.join(file)).unwrap();
        let (first, rows) = text.split_once('\n').unwrap();
        let later = first.strip_prefix(header).unwrap().matches(',').count();
        // No field at the end has a comma.
        let short = |row: &str| row.rsplitn(later + 1, ',').last().unwrap().to_owned();
        let rows: Vec<String> = rows.lines().map(short).collect();
        std::fs::write(dir.join(file), format!("{header}\n{}\n", rows.join("\n"))).unwrap();
    }
    assert_eq!(Experiment::read(&dir).unwrap(), experiment);
}
