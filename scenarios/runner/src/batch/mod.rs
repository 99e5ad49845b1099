//! All points with all seeds, over all cores; what they came to, as tables.

pub(crate) mod bounds;
mod check_lists;
pub mod clock_uncertainty;
pub(crate) mod delegated_runs;
mod fairness;
pub(crate) mod input_usage;
pub mod journal;
pub mod judgement;
mod no_effect_axes;
mod open_work;
pub(crate) mod overlay_graphs;
pub mod overload;
pub mod precision;
pub(crate) mod preview;
mod requests;
mod retention;
pub mod reuse;
pub mod runs;
pub(crate) mod setup;
pub mod spot_check;
pub mod supervise;
pub mod tables;
mod thinning;
pub(crate) mod timeline;
pub(crate) mod unused_parts;
pub mod verdicts;
mod warm_up;
pub mod watchdog;
pub mod workers;

use std::sync::atomic::{AtomicUsize, Ordering};

use rayon::prelude::*;
use seedbed_contract::Time;
use seedbed_reports as reports;

use self::bounds::BoundOutcome;
use self::check_lists::CheckList;
use self::judgement::CheckOutcome;
use self::retention::{RetainedData, RetentionNeeds, RowCounts};
use self::runs::{FinishedRun, Runs, Shard};
use self::timeline::Timeline;
use crate::common::engine::Engine;
use crate::common::monitor::{Fingerprint, FirstPart};
use crate::common::remarks::remove_metrics;
use crate::common::run_failure::{RunFailure, RunGuarantee};
use crate::common::run_outcome::RunOutcome;
use crate::execution::no_effect::{Part, Reason, Unused};
use crate::experiment::{Experiment, Point, charts};
use crate::plan::metrics::{Column, NOT_EXERCISED, UNCOUNTED};
use crate::registry::mixed::Mix;
use crate::scenario::Rule;

/// The maximum number of values of one metric that are kept of one run. Fewer,
/// where all runs together would come to more than the second number.
const SAMPLES_MAX: usize = 10_000;
const SAMPLES_ALL_MAX: usize = 8_000_000;
/// The same for the stretches and faults of timelines.
const ROWS_MAX: usize = 20_000;
const ROWS_ALL_MAX: usize = 400_000;

/// One run to be done.
#[derive(Clone, Copy, Debug)]
pub struct Job {
    /// Which point.
    pub point: usize,
    /// Which seed.
    pub seed: u64,
}

/// What an experiment came to.
#[derive(Debug)]
pub struct Results {
    /// All tables but those of the verdicts.
    pub tables: reports::Experiment,
    /// How many runs there were, and how many of them broke a check.
    pub tally: Tally,
    /// For each check, the runs in which it held, was violated, or was not judged.
    pub verdicts: reports::Verdicts,
    /// The runs that the machine has kept from ending, or that are invalid. They count as one broken check, so that the experiment does not pass.
    pub stalled_runs: usize,
}

/// Counts over an experiment.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Tally {
    /// Runs done.
    pub runs: usize,
    /// Runs in which some check did not hold.
    pub broken_runs: usize,
    /// Checks that do not come out as expected.
    pub broken_checks: usize,
}

/// Runs everything in the simulator, on the current thread pool; `progress` is told how many runs are done.
#[must_use]
pub fn run_all(experiment: &Experiment, progress: &(dyn Fn(usize) + Sync)) -> Results {
    let runs = run_some(experiment, &Runs::default().missing(experiment, Shard::WHOLE), progress, &|_| ());
    results(experiment, runs)
}

/// Does some runs in the simulator, on the current thread pool; `keep` gets each run when it ends.
pub fn run_some(
    experiment: &Experiment,
    jobs: &[Job],
    progress: &(dyn Fn(usize) + Sync),
    keep: &(dyn Fn(&FinishedRun) + Sync),
) -> Vec<FinishedRun> {
    run_each(jobs, (progress, keep), &|job| {
        let point = &experiment.points[job.point];
        match experiment.workers_of(point) {
            Some(workers) => delegated_runs::run_in_worker(experiment, workers, job),
            None => run_here(experiment, job),
        }
    })
}

/// Whether this is the first run of its code, which is repeated to see whether it comes out the same.
fn is_repeated(experiment: &Experiment, job: Job) -> bool {
    if job.seed != experiment.seeds.start {
        return false;
    }
    let code = Code::of(&experiment.points[job.point]);
    // In a large sweep, a point with the same code is usually near.
    !experiment.points[..job.point].iter().rev().any(|earlier| Code::of(earlier) == code)
}

/// The names of all code that a point runs.
#[derive(PartialEq)]
struct Code<'a> {
    protocol: &'a str,
    of_classes: Option<Mix>,
    policies: Vec<String>,
}

impl<'a> Code<'a> {
    fn of(point: &'a Point) -> Self {
        Self {
            protocol: point.scenario.protocol.as_str(),
            of_classes: Mix::of(&point.scenario),
            policies: point.scenario.policy.names().map(|name| name.value.clone()).collect(),
        }
    }
}

/// Does a run without guests.
pub(crate) fn run_here(experiment: &Experiment, job: Job) -> FinishedRun {
    finish(experiment, job, simulate(experiment, job))
}

/// The worker's part of [`delegated_runs::run_in_worker`].
pub(crate) fn run_for_parent(experiment: &Experiment, job: Job, difference: Option<String>) -> FinishedRun {
    let (mut outcome, _) = run_for_report(experiment, job, FirstPart::Ignored);
    if let Some(difference) = difference
        && outcome.failure.is_none()
    {
        let message = format!("this run differs when another process repeats it. {difference}");
        outcome.failure = Some(RunFailure { owed: RunGuarantee::Deterministic, at: None, message });
    }
    finish(experiment, job, outcome)
}

fn run_for_report(
    experiment: &Experiment,
    job: Job,
    first_part: FirstPart,
) -> (RunOutcome, Option<Fingerprint>) {
    supervise::run_for_report(
        &experiment.points[job.point].ready,
        job.seed,
        first_part,
        requests::request_detail(experiment, job),
    )
}

fn results(experiment: &Experiment, runs: Vec<FinishedRun>) -> Results {
    let mut all = Runs::default();
    // Each is there once, so none can differ from another.
    let _ = all.add(runs);
    all.results(experiment)
}

/// Runs one point with one seed, in this process.
fn simulate(experiment: &Experiment, job: Job) -> RunOutcome {
    let (point, seed) = (&experiment.points[job.point], job.seed);
    let protocol = &point.scenario.protocol.value;
    if !is_repeated(experiment, job) || !point.ready.nature().repeats() {
        return run_for_report(experiment, job, FirstPart::Ignored).0;
    }
    let before = is_audited_first(point).then(|| Repetitions::of(point, seed));
    let (mut outcome, fingerprint) = run_for_report(experiment, job, FirstPart::Told);
    // A repetition that the machine has kept from ending shows nothing.
    if outcome.failure.is_none()
        && let Some(again) = before.unwrap_or_else(|| Repetitions::of(point, seed))
        && again.0.iter().any(|repeated| *repeated != fingerprint)
    {
        let message = format!("`{protocol}` gave another digest when this run was repeated. {ARBITRARY}");
        outcome.failure = Some(RunFailure { owed: RunGuarantee::Deterministic, at: None, message });
    }
    outcome
}

/// Whether the repetitions of a point's first run come before that run. A policy may save what it learns, and the whole run must be
/// the last to write. Other points leave the repetitions out if their run fails.
fn is_audited_first(point: &Point) -> bool {
    !point.ready.policies().is_empty()
}

/// What the repetitions of the first part of a run have shown.
struct Repetitions(Vec<Option<Fingerprint>>);

impl Repetitions {
    /// A small `HashMap` may well have the same order twice.
    const MAX: usize = 3;
    /// A first part that builds more state than this is slow, so it is repeated only once. Its time must not decide that, or the
    /// verdict would depend on the machine.
    const STATE_BYTES_MAX: u64 = 128 << 10;

    /// `None` if one of them has not ended.
    fn of(point: &Point, seed: u64) -> Option<Self> {
        let mut fingerprints = Vec::new();
        while fingerprints.len() < Self::MAX {
            let (again, fingerprint) = supervise::repeat_run(&point.ready, seed, FirstPart::Alone);
            if again.failure.is_some_and(|failure| failure.owed.voids_verdict()) {
                return None;
            }
            fingerprints.push(fingerprint);
            // After a hang, each further one would take as long to fail, and the whole run either fails, too, or differs.
            if fingerprint.is_none_or(|it| it.state_bytes > Self::STATE_BYTES_MAX) {
                break;
            }
        }
        Some(Self(fingerprints))
    }
}

/// What to look for in a protocol whose runs cannot be repeated.
pub const ARBITRARY: &str = "This protocol is not deterministic: check whether it iterates over a HashMap, reads a \
                             clock, or has a random generator of its own. For a library, \
                             `seedbed-isolate` simulates these. A program must not depend on files outside its folder, \
                             or on the processor's own random bits (RDRAND and RDSEED, which `std::random_device` of C++ uses).";

/// Runs everything for real, as many runs at once as the current thread pool has threads.
#[must_use]
pub fn run_all_real(
    experiment: &Experiment,
    scratch: &crate::common::scratch::Scratch,
    progress: &(dyn Fn(usize) + Sync),
) -> Results {
    let jobs = Runs::default().missing(experiment, Shard::WHOLE);
    results(experiment, run_some_real(experiment, scratch, &jobs, progress, &|_| ()))
}

/// Does some runs for real; `keep` gets each run when it ends.
pub fn run_some_real(
    experiment: &Experiment,
    scratch: &crate::common::scratch::Scratch,
    jobs: &[Job],
    progress: &(dyn Fn(usize) + Sync),
    keep: &(dyn Fn(&FinishedRun) + Sync),
) -> Vec<FinishedRun> {
    run_each(jobs, (progress, keep), &|job| {
        let point = &experiment.points[job.point];
        let outcome =
            overload::void_if_overloaded(experiment, point, point.ready.run_real(job.seed, scratch));
        let mut run = finish(experiment, job, outcome);
        if experiment.workers_of(point).is_some() {
            // The nodes of a guest have run on many threads of this process.
            run.warnings.extend(crate::registry::guests::told());
        }
        run
    })
}

/// Is told how many runs are done.
type Progress<'a> = &'a (dyn Fn(usize) + Sync);
/// Gets each run when it ends.
type Keep<'a> = &'a (dyn Fn(&FinishedRun) + Sync);

fn run_each(
    jobs: &[Job],
    (progress, keep): (Progress<'_>, Keep<'_>),
    run: &(dyn Fn(Job) -> FinishedRun + Sync),
) -> Vec<FinishedRun> {
    let done = AtomicUsize::new(0);
    jobs.par_iter()
        .with_max_len(1)
        .map(|&job| {
            let run = run(job);
            keep(&run);
            progress(done.fetch_add(1, Ordering::Relaxed) + 1);
            run
        })
        .collect()
}

/// Judges a run, and makes its rows.
fn finish(experiment: &Experiment, job: Job, outcome: RunOutcome) -> FinishedRun {
    finish_judged(experiment, job, outcome, &|_| {})
}

/// The same, where `revise` may change the outcomes of the checks.
fn finish_judged(
    experiment: &Experiment,
    job: Job,
    mut outcome: RunOutcome,
    revise: &dyn Fn(&mut [Option<CheckOutcome>]),
) -> FinishedRun {
    let point = &experiment.points[job.point];
    for name in &experiment.replaced_metrics {
        if point.ready.policies().metrics().all(|metric| metric.name != *name) {
            remove_metrics(&mut outcome.findings, |it| it == *name);
        }
    }
    let mut outcomes = judgement::check_outcomes(experiment, point, &outcome);
    revise(&mut outcomes);
    let remarks = outcome.findings.remarks.clone();
    let mut without_case = Vec::new();
    let mut uncounted = Vec::new();
    for ((rule, check), judged) in point.ready.rules().iter().zip(&point.checks).zip(&outcomes) {
        let label = check.label.as_str();
        match judged {
            Some(CheckOutcome::Held) if rule.is_among(&remarks.uncounted) => uncounted.push(label),
            Some(CheckOutcome::NotJudged(_) | CheckOutcome::NotExercised)
                if rule.is_among(&remarks.unexercised) =>
            {
                without_case.push(label);
            }
            _ => {}
        }
        if let (Rule::Metric(bound), Some(index), Some(CheckOutcome::NotJudged(_))) =
            (rule, check.index, judged)
            && bounds::judge_in_run(experiment, point, &outcome, bound) == BoundOutcome::Undefined
        {
            Unused { part: Part::Check(index), reason: Reason::Undefined }.note(&mut outcome.findings);
            without_case.push(label);
        }
    }
    let failure = outcome.failure.as_ref().map(|failure| experiment.judge_failure(point, failure));
    let mut run = row(experiment, job, outcome);
    // A run that has ended early might have had cases later.
    if failure.is_none() && !without_case.is_empty() {
        CheckList::of(experiment, NOT_EXERCISED).set_checks(&mut run, &without_case);
    }
    if !uncounted.is_empty() {
        CheckList::of(experiment, UNCOUNTED).set_checks(&mut run, &uncounted);
    }
    for (rule, outcome) in outcomes.into_iter().enumerate() {
        if let Some(outcome) = outcome {
            run.record_rule(experiment, rule, outcome);
        }
    }
    if let Some(failure) = failure {
        run.record_check(experiment, failure);
    }
    run
}

impl Experiment {
    /// The Gantt chart of one run; none if nothing was told of what ran.
    ///
    /// # Errors
    /// If it cannot be drawn.
    pub fn gantt(
        &self,
        point: &Point,
        seed: u64,
        outcome: &RunOutcome,
    ) -> reports::Result<Option<reports::Drawing>> {
        if outcome.findings.bar_nodes.is_empty() {
            return Ok(None);
        }
        let timeline = Timeline { point: 0, seed, cluster: &point.scenario.cluster, rows_max: ROWS_MAX };
        let run = reports::Run {
            point: 0,
            keys: point.labels.iter().map(|(_, label)| label.clone()).collect(),
            seed,
            digest: String::new(),
            verdict: reports::Verdict::Holds,
            violated: Vec::new(),
            values: Vec::new(),
        };
        let tables = reports::Experiment {
            columns: tables::keys(self),
            runs: vec![run],
            bars: timeline.bars(outcome, &*point.ready, ROWS_MAX),
            bar_nodes: timeline.bar_nodes(outcome, ROWS_ALL_MAX),
            faults: timeline.faults(outcome),
            ..reports::Experiment::default()
        };
        reports::draw(&tables, &tables::gantt(self)).map(Some)
    }
}

/// The rows of a run, without the outcomes of its checks.
fn row(experiment: &Experiment, job: Job, mut outcome: RunOutcome) -> FinishedRun {
    outcome.requests.place(job.point as u32, job.seed);
    let point = &experiment.points[job.point];
    let (index, seed) = (job.point as u32, job.seed);
    let demand = RetentionNeeds::of(experiment, job);
    let RowCounts { values: kept, timeline: rows_max, bars: bars_max } = demand.limits;
    let timeline = Timeline { point: index, seed, cluster: &point.scenario.cluster, rows_max };
    let recorded = RetainedData::new(experiment, point, demand, &outcome);
    let charted = recorded.cut_series.iter().filter(|name| charts::is_over_time(experiment, name));
    let findings = &outcome.findings;
    let remarks = findings.remarks.clone();
    let (samples, thinned) = thinning::thinned_samples(experiment, job, findings, kept);
    FinishedRun {
        samples,
        thinned,
        spans: timeline.spans(&outcome),
        bars: timeline.bars(&outcome, &*point.ready, bars_max.min(ROWS_MAX)),
        bar_nodes: timeline.bar_nodes(&outcome, bars_max),
        series: timeline.series(&outcome, kept),
        faults: timeline.faults(&outcome),
        run: reports::Run {
            point: index,
            keys: point.labels.iter().map(|(_, label)| label.clone()).collect(),
            seed,
            digest: match (outcome.digest, experiment.request.engine) {
                (Some(digest), _) => format!("{digest:016x}"),
                // It came to no end.
                (None, Engine::Sim) => String::new(),
                (None, Engine::Real) => "real".into(),
            },
            verdict: reports::Verdict::Holds,
            violated: Vec::new(),
            values: experiment.columns.iter().flat_map(|column| column.values(&outcome)).collect(),
        },
        requests: outcome.requests,
        violations: Vec::new(),
        held: vec![None; point.checks.len()],
        verdicts: Vec::new(),
        warnings: remarks
            .warnings
            .into_iter()
            .chain(charted.map(|name| thinning::truncated_series_warning(name)))
            .collect(),
        recorded: Some(recorded),
        idle_timers: remarks.idle_timers,
        has_messages_to_oneself: remarks.has_messages_to_oneself,
        side_effect: None,
        failed: outcome.failure.map(|failure| failure.owed),
    }
}

/// How many values of one metric are kept of each run.
pub(crate) fn samples_max(experiment: &Experiment) -> usize {
    // To ask for a part of a metric must not change the quantiles of other metrics.
    let sampled = experiment
        .columns
        .iter()
        .filter(|column| matches!(column, Column::Samples(_)) && !column.is_part())
        .count();
    let runs = experiment.points.len() * (experiment.seeds.end - experiment.seeds.start) as usize;
    (SAMPLES_ALL_MAX / (runs * sampled).max(1)).clamp(1, SAMPLES_MAX)
}

pub(crate) fn seconds(at: Time) -> f64 {
    at.since(Time::ZERO).as_secs_f64()
}
