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

/// The texts of a drawing.
fn texts(svg: &str) -> Vec<String> {
    let document = roxmltree::Document::parse(svg).unwrap();
    let texts = document.root_element().children().filter(|mark| mark.has_tag_name("text"));
    texts.filter_map(|mark| Some(mark.text()?.to_owned())).collect()
}

fn height_mm(pdf: &[u8]) -> f64 {
    let text = String::from_utf8_lossy(pdf);
    let (_, rest) = text.split_once("/MediaBox [0 0 ").unwrap();
    rest.split([' ', ']']).nth(1).unwrap().parse::<f64>().unwrap() * 25.4 / 72.0
}

#[test]
fn a_metric_along_x_has_a_dot_for_each_run_or_a_line_through_the_points() {
    let chart = |kind| {
        let drawing = drawn(|_, chart| {
            (chart.kind, chart.x, chart.y) = (kind, "messages / 10".into(), "elections".into());
            (chart.group, chart.filter) = (String::new(), "protocol=bully".into());
        });
        drawing.unwrap().svg
    };
    let (dots, line) = (chart(ChartKind::Scatter), chart(ChartKind::Line));
    assert_eq!(heights(&dots).len(), fixture::TIMEOUTS.len() * fixture::SEEDS as usize);
    assert_eq!(heights(&line).len(), fixture::TIMEOUTS.len());
    assert!(texts(&line).contains(&"messages divided by 10".to_owned()), "{line}");
    assert!(
        line.contains("Lines follow the values of election timeout") && !line.contains("pooled"),
        "{line}"
    );
}

#[test]
fn a_range_cuts_off_what_lies_beyond() {
    let whole = drawn(|_, _| ()).unwrap().svg;
    let cut = drawn(|_, chart| (chart.y_min, chart.y_max) = ("100".into(), "0.6 s".into())).unwrap().svg;
    assert_eq!((heights(&whole).len(), heights(&cut).len()), (4, 2));
    assert!(cut.contains("cuts off a part of the data") && !whole.contains("cuts off"));
    let error = drawn(|_, chart| chart.x_max = "1 MB".into()).unwrap_err().to_string();
    assert!(error.contains("x_max: `1 MB` is a size, but the axis shows a time"), "{error}");
}

#[test]
fn many_bars_stand_in_panels_and_each_has_its_value() {
    let bars = |values| {
        drawn(|experiment, chart| {
            // Three protocols at twelve places, where each bar is as long as its place plus 7,000.
            for run in &mut experiment.runs {
                let place = run.point % 4 * 3 + (run.seed % 3) as u32;
                (run.point, run.keys[1]) = (run.point * 3 + place % 3, format!("place {place}"));
                run.values[0] = Value::Number(f64::from(7_000 + place));
            }
            (experiment.samples, experiment.series, experiment.spans, experiment.faults) = Default::default();
            (chart.kind, chart.y, chart.group) = (ChartKind::Bars, "messages".into(), "protocol".into());
            (chart.filter, chart.values) = (String::new(), values);
        })
    };
    let drawing = bars(None).unwrap();
    let count = |svg: &str, wanted: &str| texts(svg).iter().filter(|text| *text == wanted).count();
    assert_eq!(["7011", "raft"].map(|text| count(&drawing.svg, text)), [3, 1]);
    assert!(count(&drawing.svg, "place 11") > 0, "each row of panels names its bars");
    assert!(height_mm(&drawing.pdf) <= 200.0);
    assert_eq!(count(&bars(Some(false)).unwrap().svg, "7011"), 0);
}

#[test]
fn panels_have_the_same_axes() {
    let drawing = drawn(|_, chart| (chart.panels, chart.filter) = ("protocol".into(), String::new()));
    let heights = heights(&drawing.unwrap().svg);
    // At the longest timeout, the ring is slower than bully, and bully than raft. Higher values have lower pixels.
    assert!(heights.len() == 12 && heights[7] < heights[3] && heights[3] < heights[11], "{heights:?}");
}

#[test]
fn a_timeline_of_many_nodes_fits_on_a_page() {
    let drawing = drawn(|experiment, chart| {
        let first = |point| experiment.spans.iter().find(|span| span.point == point).cloned().unwrap();
        let idle = |(span, node): (Span, u32)| Span {
            lane: format!("n{node}"),
            state: String::new(),
            to_s: 0.0,
            ..span
        };
        let spans =
            [3, 7, 11].map(first).into_iter().flat_map(|span| (0..70).map(move |node| (span.clone(), node)));
        experiment.spans.extend(spans.map(idle).collect::<Vec<_>>());
        (chart.kind, chart.group, chart.filter) = (ChartKind::Timeline, "protocol".into(), String::new());
    });
    let drawing = drawing.unwrap();
    assert!(height_mm(&drawing.pdf) <= 200.0 && !drawing.svg.contains("lanes are shown"));
    assert!(texts(&drawing.svg).iter().any(|text| text.starts_with("n6")), "idle lanes have their names");
}
