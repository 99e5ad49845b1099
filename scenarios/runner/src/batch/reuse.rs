//! The runs that a result folder caches for `seedbed run --reuse`, and the checks of whether another experiment may use them.
//!
//! A run is reused only if the experiment would make the same rows of it. Whatever is in doubt runs again.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_reports::requests::{RequestChart, shows_requests};
use seedbed_reports::{Role, Value};
use serde::{Deserialize, Serialize};

use super::journal::{Journal, JournalContent};
use super::retention::RetentionNeeds;
use super::runs::{FinishedRun, Runs};
use super::workers::dependencies::Dependencies;
use super::workers::observation::Observation;
use super::{Job, journal, tables, thinning};
use crate::common::description::Nature;
use crate::common::engine::Engine;
use crate::common::run_failure::RunGuarantee;
use crate::common::run_outcome::RunOutcome;
use crate::experiment::fingerprint::{Fingerprint, Hash};
use crate::experiment::{Experiment, Point, charts};
use crate::scenario::ChartSpec;

/// The runs of a result folder's cache, or of one of its journals. Only the build that has encoded them can decode them.
#[derive(Debug)]
pub struct CachedRuns {
    summary: ScenarioSummary,
    /// The files and the environment that the runs of guests depended on.
    pub dependencies: Dependencies,
    by_labels: OrderedMap<Vec<(String, String)>, u32>,
    by_keys: OrderedMap<Fingerprint, u32>,
    runs: OrderedMap<(u32, u64), FinishedRun>,
}

/// The cached runs that an experiment has reused.
#[derive(Debug, Default)]
pub struct ReusedRuns {
    /// The reused runs, renumbered to the points of the new experiment.
    pub runs: Vec<FinishedRun>,
    /// The reason why the first rejected run could not be reused.
    pub reason: Option<String>,
}

/// Everything in a scenario that determines its runs, apart from their seeds.
#[derive(Debug, Deserialize, Serialize)]
struct ScenarioSummary {
    files: BTreeMap<String, Hash>,
    /// The columns of [`seedbed_reports::Run::values`].
    cells: Vec<ValueColumn>,
    replaced_metrics: Vec<String>,
    request_charts: Vec<RequestChart>,
    points: Vec<CachedPoint>,
}

#[derive(Debug, Deserialize, PartialEq, Serialize)]
struct ValueColumn {
    name: String,
    role: Role,
    metric: String,
    /// The column's value in a run that has not measured the metric.
    absent: Value,
}

#[derive(Debug, Deserialize, Serialize)]
struct CachedPoint {
    labels: Vec<(String, String)>,
    keys: Fingerprint,
    /// The optional metrics that this point measures only because its scenario names them.
    parts: OrderedSet<String>,
}

impl CachedPoint {
    fn of(point: &Point) -> Self {
        let measurements = point.ready.measurements();
        let latencies = measurements.latencies.into_iter().map(|part| part.metric);
        let parts = latencies.chain(measurements.splits.into_iter().map(|split| split.metric)).collect();
        Self { labels: point.labels.clone(), keys: point.fingerprint.clone(), parts }
    }
}

impl ScenarioSummary {
    fn of(experiment: &Experiment) -> Self {
        let mut cells = Vec::new();
        for column in &experiment.columns {
            let rows = column.rows().into_iter().filter(|row| [Role::Metric, Role::Text].contains(&row.role));
            for (row, absent) in rows.zip(column.values(&RunOutcome::default())) {
                cells.push(ValueColumn {
                    name: row.name,
                    role: row.role,
                    metric: column.metric().name.into(),
                    absent,
                });
            }
        }
        let request_charts = experiment.scenario().chart.iter().map(ChartSpec::chart).filter(shows_requests);
        Self {
            files: experiment.files.iter().map(|(name, text)| (name.clone(), Hash::of(text))).collect(),
            cells,
            replaced_metrics: experiment.replaced_metrics.iter().map(|name| (*name).to_owned()).collect(),
            request_charts: request_charts.map(|chart| RequestChart::of(&chart)).collect(),
            points: experiment.points.iter().map(CachedPoint::of).collect(),
        }
    }
}

impl Experiment {
    /// The reason why the runs of an experiment can never be reused. `None` if they can.
    #[must_use]
    pub fn why_never_reused(&self) -> Option<&'static str> {
        if self.request.engine == Engine::Real {
            return Some("runs of the real engine are never reused");
        }
        let has_programs = self.points.iter().any(|point| point.ready.nature() != Nature::Values);
        has_programs.then_some("runs of programs and servers are never reused")
    }
}

impl CachedRuns {
    /// Writes the runs of an experiment. The same runs give the same bytes, however they were split into shards or resumed commands.
    ///
    /// # Errors
    /// If `to` fails.
    pub fn encode(experiment: &Experiment, runs: &mut Runs, to: &mut dyn io::Write) -> io::Result<()> {
        runs.trim_to_limits(experiment);
        let head = (ScenarioSummary::of(experiment), experiment.dependencies().data_files);
        to.write_all(&postcard::to_vec(&head).map_err(io::Error::other)?)?;
        runs.iter().try_for_each(|run| to.write_all(&journal::encode_run(run)?))
    }

    /// Reads what [`encode`](Self::encode) has written. `None` if the bytes are damaged.
    #[must_use]
    pub fn decode(bytes: &[u8], observations: OrderedSet<Observation>) -> Option<Self> {
        let ((summary, data_files), mut rest) = postcard::take_from_bytes(bytes).ok()?;
        let mut runs = Vec::new();
        while !rest.is_empty() {
            let (Some(run), length) = journal::decode_first_run(rest)? else { return None };
            runs.push(run);
            rest = &rest[length..];
        }
        Some(Self::new(summary, Dependencies { data_files, observations }, runs))
    }

    /// Reads a journal of [`create_journal`]. `None` if it is damaged, or if another build has written it.
    #[must_use]
    pub fn from_journal(bytes: &[u8], build: &str) -> Option<Self> {
        let JournalContent { notes, runs, is_damaged: false, .. } = JournalContent::parse(bytes) else {
            return None;
        };
        let (first, others) = notes.split_first()?;
        let (writer, summary) = postcard::take_from_bytes::<&str>(first).ok()?;
        if writer != build {
            return None;
        }
        let mut dependencies = Dependencies::default();
        for note in others {
            dependencies.extend(postcard::from_bytes(note).ok()?);
        }
        Some(Self::new(postcard::from_bytes(summary).ok()?, dependencies, runs))
    }

    fn new(summary: ScenarioSummary, dependencies: Dependencies, runs: Vec<FinishedRun>) -> Self {
        let runs = runs.into_iter().map(|run| ((run.run.point, run.run.seed), run)).collect();
        let by_labels = summary.points.iter().map(|point| point.labels.clone()).zip(0..).collect();
        let by_keys = summary.points.iter().map(|point| point.keys.clone()).zip(0..).collect();
        Self { summary, dependencies, by_labels, by_keys, runs }
    }

    /// The highest seed among the cached runs. `None` if there are no runs.
    #[must_use]
    pub fn last_seed(&self) -> Option<u64> {
        self.runs.keys().map(|(_, seed)| *seed).max()
    }

    /// Removes the runs with side effects, and says what the first of them does.
    pub fn remove_runs_with_side_effects(&mut self) -> Option<String> {
        let first = self.runs.values().find_map(|run| run.side_effect.as_ref());
        let reason = format!("a run {}", first?.action);
        self.runs.retain(|_, run| run.side_effect.is_none());
        Some(reason)
    }

    /// Checks that the guests of an experiment would find the same files and environment as the cached runs did.
    ///
    /// # Errors
    /// If a dependency has changed. The message names it.
    pub fn check_dependencies(&self, experiment: &Experiment) -> Result<(), String> {
        self.dependencies.check_unchanged(experiment)
    }

    /// Checks those parts of the scenario that all runs depend on.
    ///
    /// # Errors
    /// If the experiment can use none of the cached runs. The message says why.
    pub fn check_scenario(&self, experiment: &Experiment) -> Result<(), String> {
        let (old, new) = (&self.summary, ScenarioSummary::of(experiment));
        let known = new.points.iter().filter_map(|point| Some((point, self.matching_point(point)?.1)));
        let shared = known.clone().filter(|(point, cached)| point.keys == cached.keys).count();
        if shared == 0 {
            let changed = known.into_iter().find_map(|(point, cached)| point.keys.changed_key(&cached.keys));
            return Err(changed.map_or_else(|| "it has other points of the sweep".into(), changed_message));
        }
        let is_part = self.is_subset_of(experiment);
        // Nothing says which point reads a file. So only new points explain a new file, and only lost points a lost one.
        let is_changed = |name: &&String| match (old.files.get(*name), new.files.get(*name)) {
            (Some(old), Some(new)) => old != new,
            (None, _) => shared == new.points.len(),
            (_, None) => is_part,
        };
        if let Some(name) = new.files.keys().chain(old.files.keys()).find(is_changed) {
            return Err(changed_message(name));
        }
        if old.replaced_metrics != new.replaced_metrics {
            return Err("a policy gives a metric another meaning".into());
        }
        if self.runs.values().any(|run| run.failed == Some(RunGuarantee::Deterministic)) {
            return Err("its runs are not deterministic".into());
        }
        Ok(())
    }

    /// Whether the experiment has all cached points, with the same keys.
    #[must_use]
    pub fn is_subset_of(&self, experiment: &Experiment) -> bool {
        let keys: OrderedSet<&Fingerprint> =
            experiment.points.iter().map(|point| &point.fingerprint).collect();
        self.summary.points.iter().all(|point| keys.contains(&point.keys))
    }

    /// Finds the cached point with the same keys, whatever its labels. Falls back to equal labels, which shows what has changed.
    fn matching_point(&self, point: &CachedPoint) -> Option<(u32, &CachedPoint)> {
        let cached = |place: &u32| (*place, &self.summary.points[*place as usize]);
        let named = self.by_labels.get(&point.labels).map(cached);
        named
            .filter(|(_, cached)| cached.keys == point.keys)
            .or(self.by_keys.get(&point.keys).map(cached))
            .or(named)
    }

    fn column_mapping(&self, new: &ScenarioSummary) -> Vec<Option<usize>> {
        new.cells.iter().map(|cell| self.summary.cells.iter().position(|old| old == cell)).collect()
    }

    /// Returns a copy of the run that [`take_runs`](Self::take_runs) may give for a job. Use only its digest and its cells.
    pub(super) fn peek_run(&self, experiment: &Experiment, job: Job) -> Option<FinishedRun> {
        let point = CachedPoint::of(&experiment.points[job.point]);
        let (place, _) = self.matching_point(&point).filter(|(_, cached)| cached.keys == point.keys)?;
        let mut run = self.runs.get(&(place, job.seed))?.clone();
        // A later round of `--until` keeps fewer values of each run than this one, and may then take it.
        run.recorded.as_mut()?.demand.limits.values = usize::MAX;
        let new = ScenarioSummary::of(experiment);
        RunConversion { experiment, job, old: &self.summary, new: &new, sources: &self.column_mapping(&new) }
            .convert(run)
            .ok()
    }

    /// Removes and returns the reusable runs for these jobs. [`check_scenario`](Self::check_scenario) must have passed.
    pub fn take_runs(&mut self, experiment: &Experiment, jobs: &[Job]) -> ReusedRuns {
        let new = ScenarioSummary::of(experiment);
        let sources = self.column_mapping(&new);
        let mut reused = ReusedRuns::default();
        for &job in jobs {
            let point = &new.points[job.point];
            let Some((place, cached)) = self.matching_point(point) else { continue };
            if let Some(key) = point.keys.changed_key(&cached.keys) {
                reused.reason.get_or_insert_with(|| changed_message(key));
                continue;
            }
            let Some(run) = self.runs.remove(&(place, job.seed)) else { continue };
            let conversion =
                RunConversion { experiment, job, old: &self.summary, new: &new, sources: &sources };
            match conversion.convert(run) {
                Ok(run) => reused.runs.push(run),
                Err(reason) => _ = reused.reason.get_or_insert(reason),
            }
        }
        reused
    }
}

/// Creates a journal like [`Journal::create`], with the notes that let another experiment of this build reuse the runs.
///
/// # Errors
/// If it cannot be written.
pub fn create_journal(
    path: &Path,
    name: &str,
    build: &str,
    experiment: &Experiment,
    runs: &Runs,
) -> io::Result<Journal> {
    let mut notes = vec![encode_note(&(build, ScenarioSummary::of(experiment)))];
    experiment.drain_new_dependencies(|dependencies| notes.push(encode_note(&dependencies)));
    Journal::create_with_notes(path, name, &notes, runs.iter())
}

/// Appends a run like [`Journal::keep`], preceded by the dependencies that the journal lacks.
pub fn append_to_journal(journal: &Journal, experiment: &Experiment, run: &FinishedRun) {
    experiment.drain_new_dependencies(|dependencies| journal.queue_note(&encode_note(&dependencies)));
    journal.keep(run);
}

/// The dependencies in a journal that this build has written.
#[must_use]
pub fn dependencies_in_journal(bytes: &[u8]) -> Dependencies {
    let mut dependencies = Dependencies::default();
    for note in JournalContent::parse(bytes).notes.iter().skip(1) {
        dependencies.extend(postcard::from_bytes(note).unwrap_or_default());
    }
    dependencies
}

fn encode_note(note: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(note).expect("a note holds only plain values, and paths that are texts")
}

fn changed_message(what: &str) -> String {
    format!("`{what}` has changed")
}

/// Turns a run of one experiment into that of another.
struct RunConversion<'a> {
    experiment: &'a Experiment,
    job: Job,
    old: &'a ScenarioSummary,
    new: &'a ScenarioSummary,
    /// For each new column, its index among the old ones.
    sources: &'a [Option<usize>],
}

impl RunConversion<'_> {
    fn convert(&self, mut run: FinishedRun) -> Result<FinishedRun, String> {
        const NOT_RECORDED: &str = "the report needs data that were not recorded";
        let Self { experiment, job, old, new, .. } = *self;
        let (before, now) = (&old.points[run.run.point as usize], &new.points[job.point]);
        if matches!(run.failed, Some(RunGuarantee::Machine | RunGuarantee::NoHang | RunGuarantee::ValidRun)) {
            return Err("a run had not ended in time, or was invalid".into());
        }
        let wanted = RetentionNeeds::of(experiment, job);
        let mut recorded = run.recorded.take().filter(|it| it.satisfies(wanted)).ok_or(NOT_RECORDED)?;
        let has_same_warning = |name: &String| {
            run.warnings.contains(&thinning::truncated_series_warning(name))
                == charts::is_over_time(experiment, name)
        };
        let has_own_warnings =
            recorded.demand.is_first && !wanted.is_first || recorded.demand.is_audited && !wanted.is_audited;
        let lacks_chart = new.request_charts.iter().any(|chart| !old.request_charts.contains(chart));
        // An axis hides a metric with the same name.
        let hides_metric = |(axis, _): &(String, String)| run.samples.iter().any(|row| row.metric == *axis);
        let is_renamed = now.labels != before.labels;
        if is_renamed && now.labels.iter().any(hides_metric)
            || now.parts.iter().any(|part| !before.parts.contains(part))
            || wanted.has_request_charts && lacks_chart
            || has_own_warnings && !run.warnings.is_empty()
            || !recorded.cut_series.iter().all(has_same_warning)
        {
            return Err(NOT_RECORDED.into());
        }
        let is_dropped = |metric: &String| before.parts.contains(metric) && !now.parts.contains(metric);
        let mut values = Vec::new();
        for (cell, old_index) in new.cells.iter().zip(self.sources) {
            let was_measured = || {
                recorded.unlisted.contains(&cell.metric)
                    || old.cells.iter().any(|old| old.metric == cell.metric)
            };
            values.push(match old_index {
                Some(at) if !is_dropped(&cell.metric) => run.run.values[*at].clone(),
                None if was_measured() => return Err(NOT_RECORDED.into()),
                _ => cell.absent.clone(),
            });
        }
        for (at, (cell, value)) in old.cells.iter().zip(&run.run.values).enumerate() {
            if *value != cell.absent && !is_dropped(&cell.metric) && !self.sources.contains(&Some(at)) {
                recorded.unlisted.insert(cell.metric.clone());
            }
        }
        run.run.values = values;
        run.samples.retain(|row| !is_dropped(&row.metric));
        run.thinned.retain(|row| !is_dropped(&row.metric));
        run.requests.keep_charts(&new.request_charts);
        recorded.demand = wanted;
        run.recorded = Some(recorded);
        self.renumber(&mut run);
        Ok(run)
    }

    fn renumber(&self, run: &mut FinishedRun) {
        let (point, seed) = (self.job.point as u32, self.job.seed);
        run.run.point = point;
        run.run.keys =
            self.new.points[self.job.point].labels.iter().map(|(_, label)| label.clone()).collect();
        run.requests.place(point, seed);
        macro_rules! renumber {
            ($($table:ident),+) => { $(run.$table.iter_mut().for_each(|row| row.point = point);)+ };
        }
        renumber!(samples, thinned, spans, bars, bar_nodes, series, faults, violations, verdicts);
        let commands = run.violations.iter_mut().map(|row| &mut row.command);
        for command in commands.chain(run.verdicts.iter_mut().map(|row| &mut row.command)) {
            *command = tables::replay_command(self.experiment, &self.experiment.points[self.job.point], seed);
        }
    }
}
