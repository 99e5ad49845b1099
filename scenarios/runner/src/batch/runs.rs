//! Finished runs: of this command, of an earlier one that was interrupted, or of folders from several machines.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_reports::requests::RequestTables;
use seedbed_reports::samples::RunValues;
use seedbed_reports::thinning::Thinned;
use seedbed_reports::{self as reports, CheckRole};
use serde::{Deserialize, Serialize};

use super::check_lists::is_listed;
use super::retention::{RetainedData, RetentionNeeds};
use super::workers::observation::SideEffect;
use super::{Job, Results, requests, tables};
use crate::common::run_failure::RunGuarantee;
use crate::experiment::Experiment;
use crate::experiment::named_check::NamedCheck;
use crate::plan::metrics::{ALSO_VIOLATED, NOT_EXERCISED, NOT_JUDGED, free_name};

/// The rows that one run adds to the result tables.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct FinishedRun {
    pub(crate) run: reports::Run,
    pub(crate) samples: Vec<reports::Sample>,
    pub(crate) spans: Vec<reports::Span>,
    pub(super) bars: Vec<reports::Bar>,
    pub(super) bar_nodes: Vec<reports::BarNode>,
    pub(crate) series: Vec<reports::Series>,
    pub(crate) faults: Vec<reports::Fault>,
    pub(super) violations: Vec<reports::Violation>,
    /// For each rule of the point, whether it held. `None` if it was not judged, or does not apply to the point.
    pub(super) held: Vec<Option<bool>>,
    /// The guarantee that the run has not kept, such as not to panic, if any.
    pub(crate) failed: Option<RunGuarantee>,
    pub(super) verdicts: Vec<reports::RunVerdict>,
    pub(crate) warnings: Vec<String>,
    #[serde(default, deserialize_with = "requests::deserialize_trailing_field")]
    pub(super) requests: RequestTables,
    /// A note for the terminal if idle timers have made the run slow. Older journals end before it.
    #[serde(default, deserialize_with = "requests::deserialize_trailing_field")]
    pub(super) idle_timers: Option<String>,
    /// The statistics of the original values, for each metric whose `samples` were thinned.
    #[serde(default, deserialize_with = "requests::deserialize_trailing_field")]
    pub(super) thinned: Vec<Thinned>,
    /// The retention limits of the rows. `None` if the run was read from tables, which lack some rows; such a run is never reused.
    #[serde(default, deserialize_with = "requests::deserialize_trailing_field")]
    pub(super) recorded: Option<RetainedData>,
    #[serde(default, deserialize_with = "requests::deserialize_trailing_field")]
    pub(super) has_messages_to_oneself: bool,
    /// A side effect of the run, such as writing a file. A run that has one is never reused.
    #[serde(default, deserialize_with = "requests::deserialize_trailing_field")]
    pub(super) side_effect: Option<SideEffect>,
}

/// The finished runs of an experiment, by point and seed.
#[derive(Debug, Default)]
pub struct Runs(OrderedMap<(u32, u64), FinishedRun>);

/// A part of an experiment's runs, for one of several machines: every `count`-th, from `index` on.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Shard {
    /// The index of this shard, counted from 0.
    pub index: usize,
    /// The total number of shards.
    pub count: usize,
}

impl Shard {
    /// The single shard that contains all runs.
    pub const WHOLE: Self = Self { index: 0, count: 1 };
}

impl Runs {
    /// The note of the first run that idle timers have made slow.
    #[must_use]
    pub fn note_on_idle_timers(&self) -> Option<String> {
        self.0.values().find_map(|run| run.idle_timers.clone())
    }

    /// The number of runs.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no runs.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// All runs, ordered by point and seed.
    #[must_use]
    pub fn into_runs(self) -> Vec<FinishedRun> {
        self.0.into_values().collect()
    }

    /// All runs, ordered by point and seed.
    pub fn iter(&self) -> impl Iterator<Item = &FinishedRun> {
        self.0.values()
    }

    /// Adds runs, and skips those that are already present.
    ///
    /// # Errors
    /// If a run is already present with a different digest.
    pub fn add(&mut self, runs: impl IntoIterator<Item = FinishedRun>) -> Result<(), String> {
        for run in runs {
            let place = (run.run.point, run.run.seed);
            match self.0.get(&place) {
                Some(known) if known.run.digest != run.run.digest => {
                    let keys = run.run.keys.join(", ");
                    return Err(format!(
                        "seed {} of point {} ({keys}) came out differently in two folders",
                        place.1, place.0
                    ));
                }
                Some(_) => {}
                None => drop(self.0.insert(place, run)),
            }
        }
        Ok(())
    }

    /// The jobs of a shard that have no finished run yet.
    #[must_use]
    pub fn missing(&self, experiment: &Experiment, shard: Shard) -> Vec<Job> {
        let all = (0..experiment.points.len())
            .flat_map(|point| experiment.seeds.clone().map(move |seed| Job { point, seed }));
        let own = all.skip(shard.index).step_by(shard.count);
        own.filter(|job| !self.0.contains_key(&(job.point as u32, job.seed))).collect()
    }

    /// Drops the runs that the host machine could not finish, so that they count as missing.
    pub fn forget_stalled(&mut self) {
        self.0.retain(|_, run| !run.is_stalled());
    }

    /// Builds the experiment's result tables and verdict tables from these runs.
    #[must_use]
    pub fn results(mut self, experiment: &Experiment) -> Results {
        self.trim_to_limits(experiment);
        tables::assemble(experiment, self.into_runs())
    }

    pub(super) fn trim_to_limits(&mut self, experiment: &Experiment) {
        self.0.values_mut().for_each(|run| run.trim_to_limits(experiment));
    }

    /// The values of a metric at each point, over all its runs.
    #[must_use]
    pub fn values(&self, experiment: &Experiment, metric: &str) -> Vec<reports::stats::Pool> {
        let place = value_columns(experiment).iter().position(|name| name == metric);
        let mut points = vec![Vec::new(); experiment.points.len()];
        for run in self.iter() {
            let mut found = run.sampled_values(metric);
            if let Some(reports::Value::Number(number)) = place.map(|place| &run.run.values[place]) {
                found = RunValues::new(vec![*number], found.censored.repeated().collect());
            }
            points[run.run.point as usize].push(found);
        }
        points.iter().map(|runs| RunValues::pool(runs)).collect()
    }

    /// Reads the runs in a folder of results. Points and columns are found by name, so the folder may hold a part of the
    /// experiment.
    ///
    /// # Errors
    /// If the folder has a point that the experiment does not have.
    pub fn of_tables(
        tables: &reports::Experiment,
        verdicts: &reports::Verdicts,
        experiment: &Experiment,
    ) -> Result<Self, String> {
        let own = tables.columns_of(&[reports::Role::Metric, reports::Role::Text]);
        let places: OrderedMap<&str, usize> = own.map(|column| column.name.as_str()).zip(0..).collect();
        let wanted: Vec<Option<usize>> =
            value_columns(experiment).iter().map(|name| places.get(name.as_str()).copied()).collect();
        let axes: Vec<&str> =
            tables.columns_of(&[reports::Role::Key]).map(|column| column.name.as_str()).collect();
        let mut points = OrderedMap::new();
        for (index, point) in experiment.points.iter().enumerate() {
            let labels = axes.iter().map(|axis| point.labels.iter().find(|(name, _)| name == axis));
            let labels = labels.map(|label| label.map_or("", |(_, label)| label));
            points.insert(labels.collect::<Vec<&str>>(), index as u32);
        }
        let flaws: OrderedSet<(u32, u64, &str)> =
            tables.flaws.iter().map(|flaw| (flaw.point, flaw.seed, flaw.check.as_str())).collect();
        let mut runs = OrderedMap::new();
        let not_judged = free_name(NOT_JUDGED, &experiment.columns);
        let not_exercised = free_name(NOT_EXERCISED, &experiment.columns);
        let also_violated = free_name(ALSO_VIOLATED, &experiment.columns);
        let mut requests = tables.requests.by_run();
        let mut renamed = OrderedMap::new();
        for run in &tables.runs {
            let keys: Vec<&str> = run.keys.iter().map(String::as_str).collect();
            let Some(point) = points.get(&keys).copied() else {
                let point = keys.join(", ");
                return Err(format!(
                    "the scenario has no point {point}: values of `--set` must be written as in the sweep"
                ));
            };
            renamed.insert(run.point, point);
            let place = &experiment.points[point as usize];
            let lists = |column: &str, label: &str| {
                places.get(column).is_some_and(|place| is_listed(&run.values[*place], label))
            };
            let stall = RunGuarantee::ALL
                .into_iter()
                .find(|owed| owed.voids_verdict() && lists(not_judged, owed.name()));
            let failed = run.violated.iter().find_map(|name| RunGuarantee::named(name)).or(stall);
            let held = |check: &NamedCheck| {
                let is_violated = match check.role? {
                    CheckRole::Named => run.violated.contains(&check.label),
                    CheckRole::Expected => flaws.contains(&(run.point, run.seed, check.label.as_str())),
                    // Older folders say nothing of unnamed checks.
                    _ if !places.contains_key(also_violated) => return None,
                    _ => lists(also_violated, &check.label),
                };
                let has_gap = lists(not_judged, &check.label) || lists(not_exercised, &check.label);
                let is_judged = is_violated || (failed.is_none() && !has_gap);
                is_judged.then_some(!is_violated)
            };
            let values =
                wanted.iter().map(|at| at.map_or(reports::Value::Empty, |at| run.values[at].clone()));
            let mut requests = requests.remove(&(run.point, run.seed)).unwrap_or_default();
            requests.place(point, run.seed);
            runs.insert(
                (point, run.seed),
                FinishedRun {
                    held: place.checks.iter().map(held).collect(),
                    verdicts: Vec::new(),
                    warnings: Vec::new(),
                    idle_timers: None,
                    has_messages_to_oneself: false,
                    side_effect: None,
                    run: reports::Run {
                        point,
                        keys: place.labels.iter().map(|(_, label)| label.clone()).collect(),
                        values: values.collect(),
                        ..run.clone()
                    },
                    failed,
                    requests,
                    samples: Vec::new(),
                    thinned: Vec::new(),
                    recorded: None,
                    spans: Vec::new(),
                    bars: Vec::new(),
                    bar_nodes: Vec::new(),
                    series: Vec::new(),
                    faults: Vec::new(),
                    violations: Vec::new(),
                },
            );
        }
        let mut runs = Self(runs);
        macro_rules! rows {
            ($($table:ident),+) => {
                $(for row in &tables.$table {
                    if let Some(run) = renamed.get(&row.point).and_then(|point| runs.0.get_mut(&(*point, row.seed))) {
                        let point = run.run.point;
                        run.$table.push({
                            let mut row = row.clone();
                            row.point = point;
                            row
                        });
                    }
                })+
            };
        }
        rows!(samples, spans, bars, bar_nodes, series, faults);
        // Violations that concern all runs together are computed again.
        let is_of_run = |check: &str| {
            RunGuarantee::named(check).is_some()
                || experiment.points.iter().any(|point| point.checks.iter().any(|known| known.label == check))
        };
        for row in tables.violations.iter().filter(|row| is_of_run(&row.check)) {
            if let Some(run) = renamed.get(&row.point).and_then(|point| runs.0.get_mut(&(*point, row.seed))) {
                let point = run.run.point;
                let command =
                    tables::replay_command(experiment, &experiment.points[point as usize], row.seed);
                run.violations.push(reports::Violation { point, command, ..row.clone() });
            }
        }
        for row in &verdicts.runs {
            if let Some(run) = renamed.get(&row.point).and_then(|point| runs.0.get_mut(&(*point, row.seed))) {
                let mut row = row.clone();
                row.point = run.run.point;
                row.command =
                    tables::replay_command(experiment, &experiment.points[row.point as usize], row.seed);
                run.verdicts.push(row);
            }
        }
        for row in &tables.thinned {
            if let Some(run) = renamed.get(&row.point).and_then(|point| runs.0.get_mut(&(*point, row.seed))) {
                let mut row = row.clone();
                row.point = run.run.point;
                run.thinned.push(row);
            }
        }
        for row in &verdicts.warnings {
            if let Some(run) = renamed.get(&row.point).and_then(|point| runs.0.get_mut(&(*point, row.seed))) {
                run.warnings.push(row.text.clone());
            }
        }
        Ok(runs)
    }
}

impl FinishedRun {
    /// The seed of the run.
    #[must_use]
    pub const fn seed(&self) -> u64 {
        self.run.seed
    }

    /// Whether the host machine lacked the time or the resources to finish the run, or the run is invalid.
    #[must_use]
    pub fn is_stalled(&self) -> bool {
        self.failed.is_some_and(RunGuarantee::voids_verdict)
    }

    fn trim_to_limits(&mut self, experiment: &Experiment) {
        let demand =
            RetentionNeeds::of(experiment, Job { point: self.run.point as usize, seed: self.run.seed });
        self.thin_rows(demand.limits.values);
        if demand.limits.timeline == 0 {
            self.spans.clear();
            self.faults.clear();
        }
        if demand.limits.bars == 0 {
            self.bars.clear();
            self.bar_nodes.clear();
        }
        if !demand.has_request_charts {
            self.requests.clear_charts();
        }
        self.recorded = self.recorded.take().filter(|recorded| recorded.satisfies(demand));
        self.recorded.iter_mut().for_each(|recorded| recorded.demand = demand);
    }
}

pub(crate) fn value_columns(experiment: &Experiment) -> Vec<String> {
    let columns = experiment.columns.iter().flat_map(|column| column.rows());
    let own = columns.filter(|row| [reports::Role::Metric, reports::Role::Text].contains(&row.role));
    own.map(|row| row.name).collect()
}
