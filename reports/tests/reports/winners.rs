//! Which side a comparison names, and what it withholds where values are censored.

use std::path::{Path, PathBuf};

use seedbed_reports::*;

const SEEDS: u64 = 8;

/// The tasks of each run: a number of finished ones that take `time` on average, and the ages of those that are open at the end.
struct Policy {
    name: &'static str,
    finished: usize,
    time: f64,
    open: &'static [f64],
}

const FAIR: Policy = Policy { name: "fair", finished: 10, time: 3.0, open: &[] };
const QUICK: Policy = Policy { name: "quick", time: 1.0, ..FAIR };
/// Its mean is at least (9 · 1 + 91) / 10 = 10.
const STARVES: Policy = Policy { name: "starves", finished: 9, time: 1.0, open: &[91.0] };

fn experiment(policies: &[Policy]) -> Experiment {
    let column = |name: &str, role, unit: &str| Column {
        name: name.into(),
        role,
        unit: unit.into(),
        about: String::new(),
    };
    let response = column("response_s", Role::Sample, "s");
    let mut columns = vec![column("policy", Role::Key, ""), response.clone()];
    columns.extend(sample_columns(&response));
    let mut experiment = Experiment { columns, ..Experiment::default() };
    for (point, policy) in (0..).zip(policies) {
        for (seed, factor) in (0..SEEDS).zip([0.9, 1.0, 1.0, 1.1].repeat(2)) {
            let finished = vec![policy.time * factor; policy.finished];
            for (values, censored) in [(finished.as_slice(), false), (policy.open, true)] {
                let sample =
                    |&value: &f64| Sample { point, seed, metric: response.name.clone(), value, censored };
                experiment.samples.extend(values.iter().map(sample));
            }
            experiment.runs.push(Run {
                point,
                keys: vec![policy.name.into()],
                seed,
                digest: String::new(),
                verdict: Verdict::Holds,
                violated: Vec::new(),
                values: sample_values(&finished, policy.open).into(),
            });
        }
    }
    experiment
}

fn written(name: &str, experiment: &Experiment) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("winners-{name}"));
    experiment.write(&dir).unwrap();
    dir
}

fn read(dir: &Path, file: &str) -> String {
    std::fs::read_to_string(dir.join(file)).unwrap()
}

/// A field of the first record.
fn field(dir: &Path, file: &str, column: &str) -> String {
    let text = read(dir, file);
    let mut lines = text.lines().map(|line| line.split(','));
    let at = lines.next().unwrap().position(|name| name == column).unwrap();
    lines.next().unwrap().nth(at).unwrap().into()
}

/// Asks for the first policy against the others.
fn paired(name: &str, experiment: &Experiment, metric: &str, better: &str) -> PathBuf {
    let dir = written(name, experiment);
    let candidate = &experiment.runs[0].keys[0];
    let table = format!("name,axis,candidate,metric,better\nc,policy,{candidate},{metric},{better}\n");
    std::fs::write(dir.join("comparisons.csv"), table).unwrap();
    dir
}

#[test]
fn a_difference_is_given_only_if_censored_values_cannot_reverse_it() {
    let many = |open| Policy { finished: 199, open, ..QUICK };
    for (candidate, metric, is_given, said) in [
        (QUICK, "response_s", true, "quick wins against fair"),
        (STARVES, "response_s", false, "starves loses to fair"),
        (STARVES, "response_s.mean", false, "≥ 7*"),
        (STARVES, "2 * response_s", false, "≥ 14*"),
        (STARVES, "response_s.max", false, "≥ 88*"),
        (STARVES, "response_s.p50", true, "starves wins against fair"),
        (Policy { finished: 0, ..STARVES }, "response_s", false, "≥ 88*"),
        (Policy { time: 5.0, ..STARVES }, "response_s", true, "starves loses to fair"),
        (Policy { open: &[0.5], ..QUICK }, "response_s", false, "cannot be ranked"),
        // One task of 200 has just begun; or it has outlasted all others, and may never end.
        (many(&[0.5]), "response_s", true, "quick wins against fair"),
        (many(&[2.0]), "response_s", false, "open*"),
    ] {
        let dir = paired("sign", &experiment(&[candidate, FAIR]), metric, "lower");
        let terminal = render_csv(&dir).unwrap().terminal(300);
        assert!(terminal.contains(said), "{metric}, {said}: {terminal}");
        for column in ["difference", "ratio"] {
            assert_eq!(!field(&dir, "differences.csv", column).is_empty(), is_given, "{column}: {terminal}");
        }
        let is_open = terminal.contains("open*");
        assert_eq!(field(&dir, "differences.csv", "p_holm").is_empty(), is_open, "{terminal}");
    }
}

#[test]
fn a_winner_needs_a_direction_a_difference_and_sound_runs() {
    let says = |experiment: &Experiment, better, said: &str| {
        let terminal = render_csv(&paired("winner", experiment, "response_s", better)).unwrap().terminal(300);
        assert!(terminal.contains(said), "{said}: {terminal}");
    };
    let mut experiment = experiment(&[QUICK, FAIR, Policy { name: "twin", ..QUICK }]);
    says(&experiment, "", "quick is lower than fair; it ties with twin.");
    says(&experiment, "higher", "quick loses to fair");
    experiment.runs[0].verdict = Verdict::Violated;
    experiment.runs[0].violated = vec!["agreement".into()];
    says(&experiment, "lower", "quick is lower than fair");
    // One pair of eight differs, so t = 1.
    experiment.runs[16].values = sample_values(&[2.0], &[]).into();
    says(&experiment, "lower", "does not clearly differ from twin");
    experiment.runs.retain(|run| run.seed < 3);
    experiment.samples.retain(|sample| sample.seed < 3);
    says(&experiment, "higher", "quick had a lower mean than fair and twin, in too few runs");
    experiment.runs.retain(|run| run.seed == 1);
    experiment.samples.retain(|sample| sample.seed == 1);
    says(&experiment, "lower", "too few runs");
}

#[test]
fn answer_tables_and_chart_take_the_median_together() {
    let mut experiment = experiment(&[STARVES, FAIR, Policy { name: "twin", ..FAIR }]);
    let text = "A {response_s[policy = fair]}. B {mean: response_s[policy = fair]}. C {lowest: response_s}. D {highest: response_s}.";
    experiment.answers = vec![Answer { text: text.into(), when: String::new() }];
    let table = |name: &str, baseline: &str| Table {
        name: name.into(),
        rows: "policy".into(),
        cell: "response_s".into(),
        baseline: baseline.into(),
        ..Table::default()
    };
    experiment.tables = vec![table("plain", ""), table("relative", "fair")];
    let dir = paired("median", &experiment, "response_s", "lower");
    render(&dir).unwrap();
    let report = read(&dir, "report.md");
    for part in [
        "By the mean of response, starves loses to fair and twin.",
        "s (median). B 3.00 ± 0.19 s. C fair or twin (a tie). D starves.",
    ] {
        assert!(report.contains(part), "{part}: {report}");
    }
    let tables = read(&dir, "tables.md");
    let medians = tables.lines().filter(|line| line.starts_with("| fair") && line.contains("median"));
    assert_eq!(medians.count(), 2, "{tables}");
    assert!(tables.contains("| starves | ≥ 7\\* (p \\< 0.0001) |"), "{tables}");
    assert!(read(&dir, "charts/overview.svg").contains("are medians"));
}

#[test]
fn means_stay_where_a_comparison_bears_them_out() {
    let dir = paired("means", &experiment(&[Policy { time: 5.0, ..STARVES }, FAIR]), "response_s", "");
    let terminal = render_csv(&dir).unwrap().terminal(300);
    assert!(terminal.contains("3.00 ± 0.19") && !terminal.contains("median"), "{terminal}");
}

#[test]
fn thinned_samples_change_neither_a_mean_nor_a_bound() {
    let mut experiment = experiment(&[STARVES, FAIR]);
    // The folder has every second value. Those that it lacks of `fair` were long ones.
    for run in &mut experiment.runs {
        run.values = match run.point {
            0 => sample_values(&[1.0; 17], STARVES.open).into(),
            _ => sample_values(&[[3.0; 10], [5.0; 10]].concat(), &[]).into(),
        };
    }
    let rendered = render_csv(&paired("thinned", &experiment, "response_s", "")).unwrap();
    let fair = rendered.summary.iter().find(|row| row.point == 1 && row.metric == "response_s").unwrap();
    assert_eq!(fair.mean, Some(4.0));
    // (17 · 1 + 91) / 18 - 4.
    let terminal = rendered.terminal(300);
    assert!(terminal.contains("≥ 2*") && terminal.contains("about 8 of 304 values"), "{terminal}");
}

#[test]
fn folders_are_compared_by_the_same_rule() {
    let fair = written("fair", &experiment(&[FAIR]));
    let starves = written("starves", &experiment(&[STARVES]));
    let compared = compare(&[&starves, &fair]).unwrap();
    let terminal = compared.terminal(300);
    assert!(
        terminal.contains("≤ \u{2212}7*") && terminal.contains("B is lower than A in response_s."),
        "{terminal}"
    );
    let dir = fair.join("diff");
    compared.write(&dir).unwrap();
    for column in ["difference", "ratio", "ks_p"] {
        assert_eq!(field(&dir, "diff.csv", column), "", "{column}");
    }
    assert!(field(&dir, "diff.csv", "p_corrected").parse::<f64>().unwrap() < 0.05);
}

#[test]
fn no_event_bounds_the_share_of_runs_with_one() {
    let dir = written("zero", &experiment(&[Policy { time: 0.0, ..FAIR }]));
    let terminal = render(&dir).unwrap().terminal(300);
    assert!(terminal.contains("up to 31 % of runs"), "{terminal}");
    for text in [terminal, read(&dir, "tables.md")] {
        assert!(!text.contains("0 ± 0") && !text.contains("[0"), "{text}");
    }
    for column in ["mean_high", "median_high", "p95_high"] {
        assert_eq!(field(&dir, "summary.csv", column), "");
    }
    // (1 - 0.312) ^ 8 = 0.05.
    assert!(read(&dir, "report.md").contains("up to 31 % of runs"));
}

#[test]
fn a_claim_with_a_condition_says_if_its_runs_are_too_few() {
    let mut experiment = experiment(&[QUICK, FAIR]);
    let when = "response_s[policy = quick] < response_s[policy = fair]".into();
    experiment.answers = vec![Answer { text: "Quick wins.".into(), when }];
    for (seeds, is_marked) in [(6, false), (5, true)] {
        experiment.runs.retain(|run| run.seed < seeds);
        experiment.samples.retain(|sample| sample.seed < seeds);
        let terminal = render_csv(&written("condition", &experiment)).unwrap().terminal(300);
        assert_eq!(terminal.contains("Quick wins. (Too few runs"), is_marked, "{terminal}");
    }
}

#[test]
fn few_common_seeds_do_not_hide_a_difference() {
    let side = |first: u64, mean: f64| {
        Vec::from_iter((first..first + 10).map(|seed| (seed, mean + (seed % 3) as f64)))
    };
    let found = stats::contrast(&side(0, 10.0), &side(5, 20.0), true).unwrap();
    assert!(found.p_value.unwrap() < 0.001, "{found:?}");
}

/// The censored values are all on the slower side, and vary far more than the others.
#[test]
fn censored_values_that_widen_a_difference_do_not_hide_it() {
    let mut slow = experiment(&[FAIR]);
    slow.samples.push(Sample { point: 0, seed: 0, metric: "response_s".into(), value: 9e3, censored: true });
    slow.runs[0].values = sample_values(&[2.7; 10], &[9e3]).into();
    let compared = compare(&[&written("slow", &slow), &written("quick", &experiment(&[QUICK]))]).unwrap();
    let terminal = compared.terminal(300);
    assert!(compared.rows[0].differences[0].corrected.unwrap() < 0.001, "{terminal}");
    assert!(terminal.contains("B is lower than A in response_s."), "{terminal}");
}
