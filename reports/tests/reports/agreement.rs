//! Drawn pairs of results: the sentence, the table and the CSV file say the same, and dropped work wins nothing.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use seedbed_reports::*;

const TASKS: f64 = 100.0;

struct Draws(u64);

impl Draws {
    fn uniform(&mut self) -> f64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((self.0 >> 11) as f64 + 0.5) / (1_u64 << 53) as f64
    }

    fn one_of<T: Copy>(&mut self, all: &[T]) -> T {
        all[(self.uniform() * all.len() as f64) as usize]
    }
}

/// The runs of one side: the seed, the makespan, whether that is censored, and the failed tasks.
type Side = Vec<(u64, f64, bool, f64)>;

fn experiment(sides: &[&Side]) -> Experiment {
    let column = |name: &str, role, unit: &str| Column {
        name: name.into(),
        role,
        unit: unit.into(),
        about: String::new(),
    };
    let mut columns = vec![column("side", Role::Key, ""), column("makespan_s", Role::Metric, "s")];
    columns.extend(["submitted", "failed_tasks"].map(|name| column(name, Role::Metric, "")));
    let mut experiment = Experiment { columns, ..Experiment::default() };
    for (point, side) in (0..).zip(sides) {
        for &(seed, value, censored, failed) in *side {
            if censored {
                experiment.samples.push(Sample { point, seed, metric: "makespan_s".into(), value, censored });
            }
            let makespan = if censored { Value::Empty } else { Value::Number(value) };
            experiment.runs.push(Run {
                point,
                keys: vec![["old", "new"][point as usize].into()],
                seed,
                digest: String::new(),
                verdict: Verdict::Holds,
                violated: Vec::new(),
                values: vec![makespan, Value::Number(TASKS), Value::Number(failed)],
            });
        }
    }
    experiment
}

fn written(name: &str, experiment: &Experiment) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("agreement-{name}"));
    experiment.write(&dir).unwrap();
    dir
}

/// What the terminal shows, and the record of `differences.csv`.
fn compared(name: &str, experiment: &Experiment) -> (String, BTreeMap<String, f64>) {
    let dir = written(name, experiment);
    let asked = "name,axis,candidate,metric,better\nc,side,new,makespan_s,lower\n";
    std::fs::write(dir.join("comparisons.csv"), asked).unwrap();
    let terminal = render_csv(&dir).unwrap().terminal(1000);
    let table = std::fs::read_to_string(dir.join("differences.csv")).unwrap();
    let [header, record] = [0, 1].map(|at| table.lines().nth(at).unwrap().split(','));
    let numbers = header.zip(record).filter_map(|(name, field)| Some((name.into(), field.parse().ok()?)));
    (terminal, numbers.collect())
}

fn drawn(draws: &mut Draws, factor: f64, failed: f64) -> Side {
    let (first, count) = (draws.one_of(&[0, 0, 0, 3]), draws.one_of(&[2, 3, 5, 8, 8, 8, 30]));
    let censored_share = draws.one_of(&[0.0, 0.0, 0.0, 0.2]);
    let run = |seed| {
        // The first run always ends, so that each side has a mean.
        let is_censored = draws.uniform() < censored_share && seed > first;
        (seed, factor * (100.0 - 30.0 * draws.uniform().ln()), is_censored, failed)
    };
    (first..first + count).map(run).collect()
}

fn mean(side: &Side) -> f64 {
    let finished: Vec<f64> = side.iter().filter(|run| !run.2).map(|run| run.1).collect();
    finished.iter().sum::<f64>() / finished.len() as f64
}

/// `PAIRS_OF_RESULTS` sets their number.
#[test]
fn sentence_table_and_csv_agree() {
    let count = std::env::var("PAIRS_OF_RESULTS").map_or(300, |count| count.parse().unwrap());
    let mut draws = Draws(109);
    let (mut equal, mut false_winners, mut true_winners) = (0.0_f64, 0.0, 0);
    for _ in 0..count {
        let (factor, failed) = (draws.one_of(&[1.0, 1.0, 0.4, 2.5]), draws.one_of(&[0.0, 0.0, 0.0, 30.0]));
        let (old, new) = (drawn(&mut draws, 1.0, 0.0), drawn(&mut draws, factor, failed));
        let (terminal, csv) = compared("both", &experiment(&[&old, &new]));
        let is_significant = csv.get("p_holm").is_some_and(|p| *p < 0.05);
        let [wins, loses, has_dropped] = ["wins against", "loses to", "one side leaves more of its work"]
            .map(|words| terminal.contains(words));
        assert_eq!(is_significant, wins || loses || has_dropped, "{terminal}{csv:?}");
        assert!(!(wins && failed > 0.0) && !(has_dropped && failed == 0.0), "{terminal}");
        assert_eq!(terminal.contains("30 % of the tasks did not finish"), failed > 0.0, "{terminal}");
        if let Some(difference) = csv.get("difference") {
            assert!((difference - (mean(&new) - mean(&old))).abs() < 1e-9, "{csv:?}");
            assert!((difference - (csv["candidate_mean"] - csv["baseline_mean"])).abs() < 1e-9, "{csv:?}");
            assert!(!wins || csv["difference_high"] < 0.0, "{terminal}");
            assert!(!loses || csv["difference_low"] > 0.0, "{terminal}");
        }
        if old.len().max(new.len()) < 4 {
            assert!(!csv.contains_key("p"), "{csv:?}");
        }

        let diff =
            compare(&[&written("old", &experiment(&[&old])), &written("new", &experiment(&[&new]))]).unwrap();
        let row = diff.rows.iter().find(|row| row.metric == "makespan_s").unwrap().differences[0];
        assert_eq!(row.contrast.p_value, csv.get("p").copied());
        let said = diff.terminal(1000);
        let mut sentences = said.lines().filter(|line| line.starts_with("B is "));
        let is_named = sentences.any(|line| line.contains("makespan_s"));
        assert_eq!(is_named, row.corrected.is_some_and(|p| p < 0.05), "{said}");

        // The drawn bounds of censored runs are a true difference: such a run lasts longer than its value.
        if factor == 1.0 && !old.iter().chain(&new).any(|run| run.2) {
            equal += 1.0;
            false_winners += f64::from(is_significant);
        } else if factor != 1.0 {
            true_winners += usize::from(is_significant);
        }
    }
    println!("{false_winners} of {equal} equal pairs have a winner");
    // Three standard deviations of the binomial distribution.
    assert!(false_winners <= 0.05 * equal + 3.0 * (0.05 * 0.95 * equal).sqrt(), "{false_winners} of {equal}");
    assert!(true_winners > count / 8, "{true_winners}");
}

fn steady(count: u64, makespan: f64, failed: f64) -> Side {
    (0..count).map(|seed| (seed, makespan + (seed * 37 % 11) as f64 * 9.0, false, failed)).collect()
}

#[test]
fn five_runs_are_tested_against_all_thirty() {
    let (terminal, csv) =
        compared("unequal", &experiment(&[&steady(30, 300.0, 0.0), &steady(5, 800.0, 0.0)]));
    assert!(terminal.contains("new loses to old") && terminal.contains("(n = 5 and 30)"), "{terminal}");
    assert!(csv["p"] < 0.001, "{csv:?}");
}

#[test]
fn a_ranking_and_a_chart_name_no_side_that_drops_its_work() {
    for (failed, is_ranked) in [(0.0, true), (56.0, false)] {
        let mut experiment = experiment(&[&steady(10, 548.0, 0.0), &steady(10, 248.0, failed)]);
        let dir = written("chart", &experiment);
        render(&dir).unwrap();
        let of_chart = std::fs::read_to_string(dir.join("report.md")).unwrap();
        assert_eq!(of_chart.contains("so that is no gain"), !is_ranked, "{of_chart}");
        experiment.answers =
            vec![Answer { text: "First: {lowest: makespan_s}.".into(), when: String::new() }];
        let of_answer = render_csv(&written("ranking", &experiment)).unwrap().terminal(1000);
        assert_eq!(of_answer.contains("First: new."), is_ranked, "{of_answer}");
    }
}

#[test]
fn a_figure_that_no_seed_changes_has_no_p_and_no_interval() {
    let fixed = |makespan| (0..10).map(|seed| (seed, makespan, false, 0.0)).collect();
    let (terminal, csv) = compared("fixed", &experiment(&[&fixed(5.0), &fixed(3.0)]));
    assert!(terminal.contains("new is lower than old in each run"), "{terminal}");
    assert_eq!((csv["difference"], csv.get("difference_low"), csv.get("p")), (-2.0, None, None));
}

/// One side leaves all its tasks open, and the other fails a few.
#[test]
fn work_that_is_left_open_wins_no_count_of_failures() {
    let mut experiment = experiment(&[&steady(8, 500.0, 5.0), &steady(8, 500.0, 0.0)]);
    experiment.columns.push(Column { name: "open".into(), ..experiment.columns[3].clone() });
    for run in &mut experiment.runs {
        run.values.push(Value::Number(if run.point == 1 { TASKS } else { 0.0 }));
    }
    let text = "Fewest: {lowest: failed_tasks}. Most open: {highest: open}.".into();
    experiment.answers = vec![Answer { text, when: String::new() }];
    let terminal = render_csv(&written("open", &experiment)).unwrap().terminal(1000);
    assert!(
        terminal.contains("Fewest: not known (new leads") && terminal.contains("Most open: new."),
        "{terminal}"
    );
}
