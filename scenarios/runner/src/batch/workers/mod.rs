//! Worker processes for the runs of [guests].
//!
//! A Python interpreter runs one thread at a time, so only processes use several cores. They also keep the command alive if a guest ends
//! its interpreter, and reveal what depends on the addresses of a process.
//!
//! Each worker reads the experiment again, from the texts that its parent has read. Then it gets one `WorkOrder` at a time on its
//! standard input, and answers on its standard output. It ends as soon as its input ends, so it never outlives its parent.

pub mod data_file;
pub mod dependencies;
pub mod executor;
pub mod fixed_seeds;
pub mod observation;
mod pipe;
pub mod process;
mod serve;
pub(crate) mod transcript;
pub mod warm_pool;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
pub use serve::{Parent, Start, serve, serve_each};

use self::dependencies::{Dependencies, DependencyStore};
use self::process::WorkerProcess;
use self::transcript::Transcript;
use crate::common::run_failure::{RunFailure, RunGuarantee};
use crate::experiment::sets::Set;
use crate::hunt::{CaseOrder, SentCase};
use crate::registry::guests::{self, Loader};

/// The scenario text, files and options from which a worker loads an experiment.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) struct SentExperiment {
    pub(crate) text: String,
    /// The scenario's path as reports show it.
    pub(crate) path: OsString,
    /// The folder of the files that the scenario names. `files` has their texts.
    pub(crate) folder: OsString,
    pub(crate) files: BTreeMap<String, String>,
    pub(crate) sets: Vec<Set>,
    pub(crate) is_quick: bool,
    pub(crate) program: String,
}

impl SentExperiment {
    fn into_greeting(self) -> Vec<u8> {
        let is_copy = crate::experiment::result_folders::is_result_folder(Path::new(&self.folder));
        WorkOrder::Read(Greeting { experiment: self, is_copy }).encode()
    }
}

/// The first message to a worker for each experiment.
#[derive(Deserialize, Serialize)]
pub(crate) struct Greeting {
    experiment: SentExperiment,
    /// Whether the scenario is the copy in a result folder.
    is_copy: bool,
}

/// A request from the parent process to a worker.
#[derive(Deserialize, Serialize)]
pub(crate) enum WorkOrder {
    /// Loads the experiment to which all later orders refer. The answer is `()`.
    Read(Greeting),
    /// One run without guests, as the parent itself would do it. The answer is a `FinishedRun`.
    Simulate { point: usize, seed: u64, seeds: Range<u64> },
    /// One run with guests. The answer is a `FinishedRun`.
    Run {
        point: usize,
        seed: u64,
        /// The experiment's current seed range, which may grow. Its size limits how many values a run keeps.
        seeds: Range<u64>,
        /// The divergence that a determinism audit of the run has found, if any.
        difference: Option<String>,
    },
    /// One run of a hunt.
    Case(SentCase, CaseOrder),
    /// One repetition of a run for a determinism audit. The answer is a [`Transcript`].
    Audit { run: AuditedRun, has_steps: bool },
}

impl WorkOrder {
    fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).expect("an order holds only plain values")
    }
}

/// A run that two processes execute, to check that it is deterministic.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) enum AuditedRun {
    /// The first part of a run of the experiment.
    Point { point: usize, seed: u64 },
    /// A whole run of a hunt.
    Case(Box<SentCase>),
}

/// The findings of a determinism audit, which executes one run in two processes.
#[derive(Default)]
pub(crate) struct AuditFindings {
    /// A description of the first value that differs, if any does.
    pub(crate) difference: Option<String>,
    /// The warnings about generators that ignore the seed, if the audit comes before its run.
    pub(crate) seed_warnings: Vec<String>,
}

#[derive(Deserialize, Serialize)]
struct WorkerAnswer<T> {
    /// Whether the worker must be replaced, as after a hung step. This field is first, so that it can be decoded without knowing `T`.
    is_worker_unusable: bool,
    result: Result<T, String>,
    warnings: Vec<String>,
    dependencies: Dependencies,
}

#[derive(Clone, Debug)]
pub(crate) enum WorkerError {
    /// No process could be started, or made ready. The order is not the cause.
    NotStarted(String),
    /// The process has failed while it executed the order.
    Failed(String),
}

impl WorkerError {
    /// Converts the error into the failure of the ordered run. A run that ends its process counts as a panic.
    pub(crate) fn into_failure(self) -> RunFailure {
        match self {
            Self::NotStarted(message) => RunFailure { owed: RunGuarantee::Machine, at: None, message },
            Self::Failed(message) => RunFailure { owed: RunGuarantee::NoPanic, at: None, message },
        }
    }
}

/// The worker processes of one experiment. They start on demand, so there are about as many as concurrent runs.
pub(crate) struct WorkerPool {
    loader: Arc<dyn Loader>,
    experiment: SentExperiment,
    idle: Mutex<Vec<WorkerProcess>>,
    /// The dependencies of the runs. `None` unless the runs go into a result folder.
    dependencies: Mutex<Option<DependencyStore>>,
}

impl WorkerPool {
    pub(crate) const fn new(loader: Arc<dyn Loader>, experiment: SentExperiment) -> Self {
        Self { loader, experiment, idle: Mutex::new(Vec::new()), dependencies: Mutex::new(None) }
    }

    fn scenario_folder(&self) -> &Path {
        Path::new(&self.experiment.folder)
    }

    pub(crate) fn execute<T: DeserializeOwned>(&self, order: &WorkOrder) -> Result<T, WorkerError> {
        let mut worker = self.acquire_worker().map_err(WorkerError::NotStarted)?;
        let answer = worker.ask(&order.encode());
        self.release_worker(worker);
        answer.and_then(|answer| accept_answer(&answer, Some(self))).map_err(WorkerError::Failed)
    }

    /// Executes an order whose run is not part of the experiment, without recording its dependencies.
    pub(crate) fn execute_unrecorded<T: DeserializeOwned>(
        &self,
        order: &WorkOrder,
    ) -> Result<T, WorkerError> {
        let mut worker = self.acquire_worker().map_err(WorkerError::NotStarted)?;
        let answer = worker.ask(&order.encode());
        // The worker would not report the dependencies of this run again, so it must not serve the experiment without a new greeting.
        warm_pool::release_workers(if worker.is_usable() { vec![worker] } else { Vec::new() });
        answer.and_then(|answer| accept_answer(&answer, None)).map_err(WorkerError::Failed)
    }

    pub(crate) fn take_data_warnings(&self) -> Vec<String> {
        let mut store = lock(&self.dependencies);
        store.as_mut().map(|store| std::mem::take(&mut store.warnings)).unwrap_or_default()
    }

    pub(crate) fn execute_twice<T: DeserializeOwned>(
        &self,
        order: &WorkOrder,
    ) -> Result<[T; 2], WorkerError> {
        let (first, second) = self.execute_twice_if(order, |_| true)?;
        Ok([first, second.expect("the second is always needed")])
    }

    /// Executes an order in one process, and again in another if `needs_second` holds for the first answer.
    fn execute_twice_if<T: DeserializeOwned>(
        &self,
        order: &WorkOrder,
        needs_second: fn(&T) -> bool,
    ) -> Result<(T, Option<T>), WorkerError> {
        let mut worker = self.acquire_worker().map_err(WorkerError::NotStarted)?;
        let answer = worker.ask(&order.encode());
        let first =
            answer.and_then(|answer| accept_answer(&answer, Some(self))).map_err(WorkerError::Failed)?;
        if !needs_second(&first) {
            self.release_worker(worker);
            return Ok((first, None));
        }
        if !warm_pool::is_enabled() {
            // The memory of a large run should not be taken twice.
            worker.end();
        }
        let second = self.execute(order);
        self.release_worker(worker);
        Ok((first, Some(second?)))
    }

    pub(crate) fn find_divergence(&self, run: &AuditedRun) -> Option<String> {
        self.audit_determinism(run).difference
    }

    /// Executes a run in two processes, and returns their first divergence and the warnings about fixed seeds.
    pub(crate) fn audit_determinism(&self, run: &AuditedRun) -> AuditFindings {
        let audit = |has_steps| {
            let has_digest =
                |first: &Option<Transcript>| first.as_ref().is_some_and(|it| it.digest.is_some());
            let answers =
                self.execute_twice_if(&WorkOrder::Audit { run: run.clone(), has_steps }, has_digest);
            if let Err(WorkerError::NotStarted(cause)) = &answers {
                guests::warn(format!(
                    "two processes could not compare a run, so it may not be deterministic: {cause}"
                ));
            }
            let (first, second) = answers.ok()?;
            first.zip(second?)
        };
        let Some((first, second)) = audit(false) else { return AuditFindings::default() };
        // A run that the machine did not let finish has no digest, and proves no difference.
        let differs = second.digest.is_some() && first.digest != second.digest;
        let difference = differs.then(|| {
            // The steps are slow to record, so they are recorded only for a run that differs.
            let (first, second) = audit(true).unwrap_or_default();
            first.describe_divergence(&second)
        });
        AuditFindings { difference, seed_warnings: first.seed_warnings }
    }

    fn acquire_worker(&self) -> Result<WorkerProcess, String> {
        if let Some(worker) = lock(&self.idle).pop() {
            return Ok(worker);
        }
        let greeting = self.experiment.clone().into_greeting();
        while let Some(mut worker) = warm_pool::take_spare_worker() {
            // A spare worker may have exited meanwhile, or may exit now. Only the failure of a new process counts.
            if worker.greet(&greeting).is_ok() {
                return Ok(worker);
            }
        }
        let mut worker = WorkerProcess::start(self.loader.worker())?;
        worker.greet(&greeting)?;
        Ok(worker)
    }

    fn release_worker(&self, worker: WorkerProcess) {
        if worker.is_usable() {
            lock(&self.idle).push(worker);
        }
    }
}

impl Drop for WorkerPool {
    fn drop(&mut self) {
        warm_pool::release_workers(std::mem::take(&mut *lock(&self.idle)));
    }
}

/// Decodes an answer, prints its warnings, and adds its dependencies to the result folder of `workers`.
fn accept_answer<T: DeserializeOwned>(encoded: &[u8], workers: Option<&WorkerPool>) -> Result<T, String> {
    let WorkerAnswer::<T> { result, warnings, dependencies, .. } = decode_answer(encoded)?;
    warnings.into_iter().for_each(guests::warn);
    if let Some(workers) = workers
        && let Some(store) = &mut *lock(&workers.dependencies)
    {
        store.add(dependencies, None);
    }
    result
}

/// Decodes an answer, or only its leading fields if `T` is a prefix of it.
fn decode_answer<T: DeserializeOwned>(encoded: &[u8]) -> Result<T, String> {
    postcard::from_bytes(encoded).map_err(|error| format!("cannot read the answer of a worker: {error}"))
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
