//! Pooled figures against all raw values, and how often comparisons err.

use std::path::{Path, PathBuf};

use seedbed_reports::samples::{RunValues, gather};
use seedbed_reports::thinning::thin;
use seedbed_reports::*;

/// Knuth's linear congruential generator of MMIX.
struct Draws(u64);

impl Draws {
    fn uniform(&mut self) -> f64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        ((self.0 >> 11) as f64 + 0.5) / (1u64 << 53) as f64
    }

    fn normal(&mut self) -> f64 {
        (0..12).map(|_| self.uniform()).sum::<f64>() - 6.0
    }

    fn event(&mut self, chance: f64) -> f64 {
        f64::from(self.uniform() < chance)
    }
}

fn column(name: &str, role: Role) -> Column {
    Column { name: name.into(), role, unit: String::new(), about: String::new() }
}

fn run(point: u32, keys: Vec<String>, seed: u64, values: Vec<Value>) -> Run {
    Run { point, keys, seed, digest: String::new(), verdict: Verdict::Holds, violated: Vec::new(), values }
}

fn written(name: &str, experiment: &Experiment) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("statistics").join(name);
    experiment.write(&dir).unwrap();
    dir
}

/// A folder that keeps `most` values of each run. Values from `timeout` on are censored.
fn thinned(name: &str, runs: &[Vec<f64>], most: usize, timeout: f64) -> PathBuf {
    let columns =
        vec![column("x", Role::Sample), column("x.n", Role::Metric), column("x.mean", Role::Metric)];
    let mut experiment = Experiment { columns, ..Experiment::default() };
    for (seed, all) in (0..).zip(runs) {
        let (finished, censored): (Vec<f64>, _) =
            all.iter().map(|it| it.min(timeout)).partition(|it| *it < timeout);
        let figures = [all.len() as f64, finished.iter().sum::<f64>() / finished.len() as f64];
        experiment.runs.push(run(0, Vec::new(), seed, figures.map(Value::Number).into()));
        let (samples, rows) = thin(0, seed, &[("x", RunValues::new(finished, censored))], most);
        assert!(samples.len() <= most);
        experiment.samples.extend(samples);
        experiment.thinned.extend(rows);
    }
    written(name, &experiment)
}

fn summary(rendered: &Rendered) -> &Summary {
    rendered.summary.iter().find(|row| row.metric == "x").unwrap()
}

#[test]
fn pooled_figures_are_those_of_all_values() {
    let mut draws = Draws(1);
    // Every second value is slow, with a heavy tail. Short runs are slower still.
    let mut values = |count: usize| -> Vec<f64> {
        let value = |at| if at % 2 == 0 { draws.uniform() } else { 1.0 / draws.uniform() };
        (0..count).map(value).map(|it| it + 1_000.0 / count as f64).collect()
    };
    let unequal = [100_000, 100_000, 7_000, 23_456].map(&mut values);
    let many: Vec<_> = (0..1_000).map(|run| values(150 + run % 200)).collect();
    for (name, runs, most, timeout) in [
        ("unequal", &unequal[..], 10_000, f64::INFINITY),
        ("censored", &unequal[1..], 10_000, 80.0),
        ("many", &many, 40, f64::INFINITY),
    ] {
        let rendered = render_csv(&thinned(name, runs, most, timeout)).unwrap();
        assert_eq!(rendered.experiment.about, []);
        let (found, all) = (summary(&rendered), runs.concat());
        for (quantile, share) in found.quantiles[1..4].iter().zip([0.5, 0.95, 0.99]) {
            let rank = all.iter().filter(|it| **it <= quantile.unwrap()).count() as f64 / all.len() as f64;
            println!("{name}: {share} is at {rank}");
            assert!((rank - share).abs() <= 0.001);
        }
        let finished: Vec<f64> = all.iter().copied().filter(|it| *it < timeout).collect();
        assert_eq!((found.samples, found.censored), (all.len(), all.len() - finished.len()));
        assert_eq!(found.quantiles[0], all.iter().copied().reduce(f64::min));
        assert_eq!(found.quantiles[4], all.iter().copied().reduce(f64::max).filter(|it| *it < timeout));
        let mean = finished.iter().sum::<f64>() / finished.len() as f64;
        let variance =
            finished.iter().map(|it| (it - mean) * (it - mean)).sum::<f64>() / (finished.len() - 1) as f64;
        assert!((found.sd.unwrap() / variance.sqrt() - 1.0).abs() < 1e-9, "{name}");
    }
}

#[test]
fn values_that_are_thinned_twice_are_those_that_are_thinned_once() {
    let mut draws = Draws(2);
    for counts in [[1, 0], [0, 7], [100, 4], [1_000, 300], [1_027, 1]] {
        let [finished, censored] = counts.map(|count| (0..count).map(|_| draws.uniform()).collect());
        let all = [("x", RunValues::new(finished, censored))];
        for (first, then) in [(500, 100), (64, 10), (1_000, 1), (10, 64)] {
            let (samples, rows) = thin(0, 5, &all, first);
            let kept = gather(&samples, &rows)["x"][&(0, 5)].clone();
            assert_eq!(thin(0, 5, &[("x", kept)], then), thin(0, 5, &all, first.min(then)));
        }
    }
}

#[test]
fn report_and_diff_say_if_values_are_too_few_or_lack_their_weights() {
    let dir = thinned("remarks", &vec![(0..1_000).map(f64::from).collect(); 2], 20, f64::INFINITY);
    let says = |part: &str| {
        for text in [render_csv(&dir).unwrap().terminal(300), compare(&[&dir, &dir]).unwrap().terminal(300)] {
            assert!(text.contains(part), "{text}");
        }
    };
    says("room for few values of `x`");
    std::fs::remove_file(dir.join("thinned.csv")).unwrap();
    says("only thinned values of `x`");
}

const COMPARISONS: u32 = 400;
/// The values of the two systems under one seed.
type Systems = fn(&mut Draws) -> [f64; 2];

/// The number of p-values below 0.05: of `[[comparison]]`, and of both tests of `diff` with the same and with other seeds.
fn significant(name: &str, seeds: u64, systems: Systems) -> [usize; 5] {
    let mut draws = Draws(seeds);
    let mut sides = [Vec::new(), Vec::new()];
    for (case, seed) in (0..COMPARISONS).flat_map(|case| (0..seeds).map(move |seed| (case, seed))) {
        for (side, value) in (0..).zip(systems(&mut draws)) {
            let keys = vec![side.to_string(), case.to_string()];
            sides[side as usize].push(run(2 * case + side, keys, seed, vec![Value::Number(value)]));
        }
    }
    let mut others = sides[1].clone();
    for run in &mut others {
        run.seed += seeds;
        run.values = vec![Value::Number(systems(&mut draws)[1])];
    }
    let folder = |part: &str, runs: &[Run]| {
        let columns = vec![column("side", Role::Key), column("case", Role::Key), column("x", Role::Metric)];
        written(
            &format!("{name}-{part}"),
            &Experiment { columns, runs: runs.into(), ..Experiment::default() },
        )
    };
    let both = folder("both", &sides.concat());
    std::fs::write(both.join("comparisons.csv"), "name,axis,candidate,metric\nc,side,1,x\n").unwrap();
    render_csv(&both).unwrap();
    let table = std::fs::read_to_string(both.join("differences.csv")).unwrap();
    let place = table.split(',').position(|name| name == "p").unwrap();
    let compared: Vec<Option<f64>> =
        table.lines().skip(1).map(|line| line.split(',').nth(place).unwrap().parse().ok()).collect();
    let rows =
        compare(&[&folder("a", &sides[0]), &folder("b", &sides[1]), &folder("c", &others)]).unwrap().rows;
    let of_means =
        |side: usize| rows.iter().map(|row| row.differences[side].contrast.p_value).collect::<Vec<_>>();
    let of_distances =
        |side: usize| rows.iter().map(|row| Some(row.differences[side].distance.p_value)).collect();
    assert_eq!((compared.len(), &compared), (COMPARISONS as usize, &of_means(0)));
    let counts = [compared, of_means(0), of_means(1), of_distances(0), of_distances(1)]
        .map(|all| all.into_iter().flatten().filter(|p| *p < 0.05).count());
    println!("{name}, {seeds} seeds: {counts:?}");
    counts
}

#[test]
fn equal_systems_seldom_differ() {
    let kinds: [(&str, Systems); 4] = [
        ("normal", |draws| [draws.normal(), draws.normal()]),
        ("rare", |draws| [draws.event(0.2), draws.event(0.2)]),
        ("skewed", |draws| [1.0 / draws.uniform(), 1.0 / draws.uniform()]),
        // Under each seed, exactly one of the two has bad luck.
        ("modes", |draws| {
            let luck = draws.event(0.5);
            [luck, 1.0 - luck].map(|mode| mode + 0.01 * draws.uniform())
        }),
    ];
    for (name, systems) in kinds {
        // Four seeds are not paired, and no unpaired test can allow for luck that is tied to the other side's.
        for seeds in [2, if name == "modes" { 6 } else { 4 }, 10] {
            // A rate of 5 % gives 20, with a standard deviation of 4.4.
            assert!(significant(name, seeds, systems).iter().all(|count| *count <= 30));
        }
    }
}

#[test]
fn diff_takes_neither_aborted_nor_single_runs_for_evidence() {
    let folder = |name: &str, values: &[f64], aborted_below: f64| {
        let of_value = |(seed, value): (u64, &f64)| Run {
            violated: Vec::from_iter((*value < aborted_below).then(|| "bounded-run".into())),
            ..run(0, Vec::new(), seed, vec![Value::Number(*value)])
        };
        let runs = (0..).zip(values).map(of_value).collect();
        written(name, &Experiment { columns: vec![column("x", Role::Metric)], runs, ..Experiment::default() })
    };
    let whole = folder("whole", &[9.0, 10.0, 11.0], 0.0);
    let comparison = compare(&[&whole, &folder("cut", &[9.0, 10.0, 1.0], 5.0)]).unwrap();
    assert_eq!(comparison.rows[0].differences[0].contrast.difference.value, 9.5 - 10.0);
    assert!(comparison.terminal(200).contains("in B, 1 of 3 runs failed before their end"));
    assert!(compare(&[&whole, &folder("all-cut", &[1.0, 2.0], 5.0)]).is_err());
    let single = compare(&[&folder("one", &[1.0], 0.0), &folder("other", &[4.0], 0.0)]).unwrap();
    assert!(single.terminal(200).contains("too few runs"));
}

#[test]
fn ten_seeds_find_two_standard_deviations() {
    let mut draws = Draws(3);
    for paired in [true, false] {
        let is_found = |_: &u32| {
            let [a, b] = [0.0, 2.0]
                .map(|shift| (0..10).map(|seed| (seed, shift + draws.normal())).collect::<Vec<_>>());
            stats::contrast(&a, &b, paired).unwrap().p_value.unwrap() < 0.05
        };
        let found = (0..COMPARISONS).filter(is_found).count();
        println!("paired {paired}: {found}");
        assert!(found >= 360);
    }
}
