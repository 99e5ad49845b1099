//! The runs of a hunt in [worker processes](crate::batch::workers). A case travels in the form that a scenario file has.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use seedbed_contract::Duration;
use seedbed_contract::settings::StoredValue;
use seedbed_sim::fault::Timed;
use serde::{Deserialize, Serialize};

use super::case::{Loaded, Ran, Variation};
use super::novelty::Coverage;
use super::sends::LossyCrash;
use super::strategy::Strategy;
use super::tally::Reach;
use super::{Case, Failure, Line};
use crate::batch::workers::executor::Remote;
use crate::batch::workers::{WorkOrder, WorkerError};
use crate::common::run_failure::RunFailure;
use crate::execution::ready::Ready;
use crate::execution::trial::{Aftermath, BranchEnd};
use crate::plan::Measurements;
use crate::registry::Registry;
use crate::scenario::{CrashSpec, Scenario};

/// Maximum number of scenarios that a worker keeps ready to run.
const PREPARED_MAX: usize = 256;

/// A [`Case`] on its way to a worker.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct SentCase {
    scenario: StoredValue,
    measurements: Measurements,
    ignores_unnamed: bool,
    lines: Vec<SentLine>,
    duration: Duration,
    heal: Duration,
}

#[derive(Clone, Deserialize, Serialize)]
enum SentLine {
    Fault { what: StoredValue, at: Duration, lasts: Option<Duration> },
    Message(StoredValue),
    Command(StoredValue),
    Crash(StoredValue),
    LossyCrash { node: u32, at: Duration, reached: Vec<u32>, disk: StoredValue, lasts: Option<Duration> },
    Draw { at: Duration, seed: u64, nodes: bool },
    LeaveDown(StoredValue),
}

/// What a worker is to do with a case.
#[derive(Deserialize, Serialize)]
pub(crate) enum CaseOrder {
    /// One run. With a seed for it, the worker also notes the coverage.
    Judge { variation: Variation, coverage_seed: Option<u64> },
    /// See [`Case::run_fully`].
    Search { coverage_seed: Option<u64> },
    /// See [`Case::branches`].
    Branch { crashes: Vec<StoredValue>, aftermath: Aftermath },
}

#[derive(Deserialize, Serialize)]
pub(crate) struct CaseAnswer(Outcome);

#[derive(Deserialize, Serialize)]
enum Outcome {
    Judged(Box<Ran<Coverage>>),
    Branched(Vec<BranchEnd>),
    /// No scenario file could hold the case, so the parent must run it.
    Unreadable,
}

impl SentCase {
    pub(super) fn of(case: &Case) -> Self {
        let line = |line: &Line| match line {
            Line::Fault(what, at, lasts) => {
                SentLine::Fault { what: StoredValue::of(&**what), at: *at, lasts: *lasts }
            }
            Line::Message(message) => SentLine::Message(StoredValue::of(message)),
            Line::Command(command) => SentLine::Command(StoredValue::of(command)),
            Line::Crash(crash) => SentLine::Crash(StoredValue::of(crash)),
            Line::LossyCrash(crash) => {
                let LossyCrash { node, at, reached, disk, lasts } = crash.clone();
                SentLine::LossyCrash { node, at, reached, disk: StoredValue::of(&disk), lasts }
            }
            Line::Draw(draw) => SentLine::Draw { at: draw.at, seed: draw.seed, nodes: draw.nodes },
            Line::LeaveDown(nodes) => SentLine::LeaveDown(StoredValue::of(nodes)),
        };
        Self {
            scenario: StoredValue::of(&*case.scenario),
            measurements: case.ready.measurements(),
            ignores_unnamed: case.ignores_unnamed,
            lines: case.lines.iter().map(line).collect(),
            duration: case.duration,
            heal: case.heal,
        }
    }
}

impl SentLine {
    fn read(&self) -> Option<Line> {
        Some(match self {
            Self::Fault { what, at, lasts } => Line::Fault(Box::new(what.read()?), *at, *lasts),
            Self::Message(message) => Line::Message(message.read()?),
            Self::Command(command) => Line::Command(command.read()?),
            Self::Crash(crash) => Line::Crash(crash.read()?),
            &Self::LossyCrash { node, at, ref reached, ref disk, lasts } => {
                Line::LossyCrash(LossyCrash { node, at, reached: reached.clone(), disk: disk.read()?, lasts })
            }
            Self::Draw { at, seed, nodes } => Line::draw(*at, *seed, *nodes),
            Self::LeaveDown(nodes) => Line::LeaveDown(nodes.read()?),
        })
    }
}

/// The parent's side. Each method returns `None` if this process must do the run itself.
impl Case {
    pub(super) fn judge_in_worker(
        &self,
        variation: Variation,
        coverage_seed: Option<u64>,
    ) -> Option<Ran<Coverage>> {
        let workers = self.workers.as_ref()?;
        let order = WorkOrder::Case(SentCase::of(self), CaseOrder::Judge { variation, coverage_seed });
        match workers.execute(&order) {
            Ok(CaseAnswer(outcome)) => outcome.judged(),
            Err(cause) => Some(lost(cause)),
        }
    }

    /// Does the run in two processes.
    pub(super) fn audit_in_workers(&self) -> Option<[Ran<Coverage>; 2]> {
        let workers = self.workers.as_ref()?;
        let audit = CaseOrder::Judge { variation: Variation::Audit, coverage_seed: None };
        match workers.execute_twice(&WorkOrder::Case(SentCase::of(self), audit)) {
            Ok([CaseAnswer(first), CaseAnswer(second)]) => Some([first.judged()?, second.judged()?]),
            Err(cause) => Some([lost(cause.clone()), lost(cause)]),
        }
    }

    pub(super) fn branch_in_worker(
        &self,
        crashes: &[CrashSpec],
        aftermath: Aftermath,
    ) -> Option<Vec<BranchEnd>> {
        let workers = self.workers.as_ref()?;
        let branch = CaseOrder::Branch { crashes: crashes.iter().map(StoredValue::of).collect(), aftermath };
        match workers.execute(&WorkOrder::Case(SentCase::of(self), branch)) {
            Ok(CaseAnswer(Outcome::Branched(ends))) => Some(ends),
            Ok(_) => None,
            // Any of the branches may have ended the process.
            Err(_) => Some(vec![BranchEnd::Suspect; crashes.len()]),
        }
    }
}

/// One run of a round of a search.
pub(super) struct SearchRun<'a> {
    pub(super) case: &'a Case,
    pub(super) coverage_seed: Option<u64>,
}

impl SearchRun<'_> {
    pub(super) fn run_here(&self) -> Ran<Coverage> {
        self.case.run_fully(self.coverage_seed)
    }
}

/// Lets an executor do these runs. The results have their order.
pub(super) fn run_round(remote: &Remote<'_>, runs: &[SearchRun<'_>]) -> Result<Vec<Ran<Coverage>>, String> {
    let orders = runs.iter().map(|run| {
        WorkOrder::Case(SentCase::of(run.case), CaseOrder::Search { coverage_seed: run.coverage_seed })
    });
    let mut results: Vec<Option<Ran<Coverage>>> = runs.iter().map(|_| None).collect();
    remote.execute_all(orders, None, |place, answer| {
        results[place] = match answer {
            Ok(CaseAnswer(outcome)) => outcome.judged(),
            // The worker may just have too little memory, so this machine does the run again.
            Err(_) => None,
        };
    })?;
    Ok(results.into_iter().zip(runs).map(|(ran, run)| ran.unwrap_or_else(|| run.run_here())).collect())
}

impl Outcome {
    fn judged(self) -> Option<Ran<Coverage>> {
        if let Self::Judged(ran) = self { Some(*ran) } else { None }
    }
}

/// A run that has ended its process, or has got none.
fn lost(cause: WorkerError) -> Ran<Coverage> {
    let RunFailure { owed, message, .. } = cause.into_failure();
    let failure = Failure { is_late: true, ..Failure::of_run(owed, None, message) };
    Ran {
        early_end: None,
        duration: Duration::ZERO,
        left_down: Vec::new(),
        failures: vec![failure],
        listener: None,
        faults: Vec::new(),
        is_undecided: false,
        reach: Reach::default(),
        // Each such run needs a new process, so a search with a budget must not try many.
        cost: 100_000,
        digest: None,
    }
}

/// The worker's side.
pub(crate) struct CaseReceiver<'a> {
    registry: &'a Registry,
    files: Loaded,
    prepared: HashMap<StoredValue, Prepared>,
}

#[derive(Clone)]
struct Prepared {
    scenario: Arc<Scenario>,
    ready: Arc<dyn Ready>,
}

impl<'a> CaseReceiver<'a> {
    pub(crate) fn new(registry: &'a Registry, files: BTreeMap<String, String>) -> Self {
        Self { registry, files: Loaded(files), prepared: HashMap::new() }
    }

    pub(crate) fn carry_out(&mut self, case: &SentCase, order: &CaseOrder) -> CaseAnswer {
        let outcome = self.case(case).and_then(|case| match order {
            CaseOrder::Judge { variation, coverage_seed } => {
                Some(Outcome::Judged(case.vary(*variation, *coverage_seed).into()))
            }
            CaseOrder::Search { coverage_seed } => {
                Some(Outcome::Judged(case.run_fully(*coverage_seed).into()))
            }
            CaseOrder::Branch { crashes, aftermath } => {
                let crashes: Vec<CrashSpec> = crashes.iter().map(StoredValue::read).collect::<Option<_>>()?;
                Some(Outcome::Branched(case.branches(&crashes, *aftermath)))
            }
        });
        CaseAnswer(outcome.unwrap_or(Outcome::Unreadable))
    }

    pub(crate) fn case(&mut self, sent: &SentCase) -> Option<Case> {
        let Prepared { scenario, ready } = self.prepare(&sent.scenario, &sent.measurements)?;
        Some(Case {
            strategy: Strategy::of(ready.nature()),
            scenario,
            ready,
            lines: sent.lines.iter().map(SentLine::read).collect::<Option<_>>()?,
            duration: sent.duration,
            heal: sent.heal,
            invented: Vec::new(),
            workers: None,
            ignores_unnamed: sent.ignores_unnamed,
            bounds: Arc::default(),
        })
    }

    fn prepare(&mut self, written: &StoredValue, measurements: &Measurements) -> Option<Prepared> {
        if let Some(prepared) =
            self.prepared.get(written).filter(|it| it.ready.measurements() == *measurements)
        {
            return Some(prepared.clone());
        }
        let scenario: Scenario = written.read()?;
        let params = self.registry.params(&scenario.protocol, scenario.params.as_ref());
        let bound = self.registry.bind(self.registry.entry_of(&scenario)?, &scenario.policy).ok()?;
        let mut ready = bound.entry().prepare(&scenario, &params, &self.files).ok()?;
        ready.set_measurements(measurements.clone());
        let prepared = Prepared { scenario: scenario.into(), ready: ready.into() };
        if self.prepared.len() >= PREPARED_MAX {
            self.prepared.clear();
        }
        self.prepared.insert(written.clone(), prepared.clone());
        Some(prepared)
    }
}

/// Faults travel as JSON, because their form needs a format that describes itself.
pub(super) mod faults_as_json {
    use serde::{Deserialize, Deserializer, Serializer, de, ser};

    use super::Timed;

    pub(in crate::hunt) fn serialize<S: Serializer>(faults: &[Timed], to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&serde_json::to_string(faults).map_err(ser::Error::custom)?)
    }

    pub(in crate::hunt) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Timed>, D::Error> {
        serde_json::from_str(&String::deserialize(from)?).map_err(de::Error::custom)
    }
}
