//! Worker processes for the runs of [guests](crate::run::guests).
//!
//! The threads of one Python interpreter take turns, so only processes use several cores. They also keep the command alive if
//! a guest ends its interpreter, and show what depends on the addresses of a process.
//!
//! Each worker reads the experiment again, from the texts that its parent has read. Then it gets one [`Order`] at a time on its
//! standard input, and answers on its standard output. It ends as soon as its input ends, so it never outlives its parent.

pub(crate) mod data_file;
mod pipe;
pub(crate) mod seeds;
mod serve;
pub(crate) mod transcript;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::BufReader;
use std::ops::Range;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::sync::{Arc, Mutex, PoisonError};

use data_file::{DataFile, DataStore};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
pub use serve::{Parent, serve};

use self::transcript::Transcript;
use crate::experiment::sets::Set;
use crate::hunt::{CaseOrder, SentCase};
use crate::registry::guests::{self, Loader};

/// All that a worker needs to read an experiment.
#[derive(Deserialize, Serialize)]
pub(crate) struct SentExperiment {
    pub(crate) text: String,
    /// What reports call the scenario.
    pub(crate) path: OsString,
    /// The folder of the files that it names, and their texts.
    pub(crate) folder: OsString,
    pub(crate) files: BTreeMap<String, String>,
    pub(crate) sets: Vec<Set>,
    pub(crate) is_quick: bool,
    pub(crate) program: String,
}

/// The first thing that a worker gets.
#[derive(Deserialize, Serialize)]
struct Greeting<E> {
    experiment: E,
    /// Whether the scenario is the copy in a result folder.
    is_copy: bool,
}

/// What a worker is to do.
#[derive(Deserialize, Serialize)]
pub(crate) enum Order {
    /// One run of the experiment. The answer is a `FinishedRun`.
    Run {
        point: usize,
        seed: u64,
        /// All seeds of the experiment. They decide how many values a run keeps, and may grow.
        seeds: Range<u64>,
        /// How a repeat of the run has differed, if it has.
        difference: Option<String>,
    },
    /// One run of a hunt.
    Case(SentCase, CaseOrder),
    /// The answer is a [`Transcript`].
    Audit { run: AuditedRun, has_steps: bool },
}

/// A run that two processes compare.
#[derive(Clone, Deserialize, Serialize)]
pub(crate) enum AuditedRun {
    /// The first part of a run of the experiment.
    Point { point: usize, seed: u64 },
    /// A whole run of a hunt.
    Case(SentCase),
}

#[derive(Deserialize, Serialize)]
struct Answer<T> {
    result: Result<T, String>,
    warnings: Vec<String>,
    data_files: Vec<DataFile>,
    /// A step has not returned, and still occupies the interpreter.
    is_spoilt: bool,
}

/// The workers of one experiment. They start when runs need them, so there are about as many as runs at a time.
pub(crate) struct Workers {
    loader: Arc<dyn Loader>,
    experiment: SentExperiment,
    idle: Mutex<Vec<Worker>>,
    /// `None` unless the runs go into a result folder.
    data: Mutex<Option<DataStore>>,
}

impl Workers {
    pub(crate) const fn new(loader: Arc<dyn Loader>, experiment: SentExperiment) -> Self {
        Self { loader, experiment, idle: Mutex::new(Vec::new()), data: Mutex::new(None) }
    }

    /// The folder of the scenario.
    fn folder(&self) -> &Path {
        Path::new(&self.experiment.folder)
    }

    /// Lets any worker carry out an order.
    ///
    /// # Errors
    /// Why its process has not answered.
    pub(crate) fn ask<T: DeserializeOwned>(&self, order: &Order) -> Result<T, String> {
        let mut worker = self.take()?;
        let answer = worker.ask(order);
        if let Some(store) = &mut *self.data.lock().unwrap_or_else(PoisonError::into_inner) {
            store.add(worker.data_files.drain(..), None);
        }
        self.put_back(worker);
        answer
    }

    /// The warnings about the data files of the result folder since the last call.
    pub(crate) fn take_data_warnings(&self) -> Vec<String> {
        let mut store = self.data.lock().unwrap_or_else(PoisonError::into_inner);
        store.as_mut().map(|store| std::mem::take(&mut store.warnings)).unwrap_or_default()
    }

    /// Lets two different processes carry out the same order, one after the other.
    ///
    /// # Errors
    /// Why one of them has not answered.
    pub(crate) fn ask_two<T: DeserializeOwned>(&self, order: &Order) -> Result<[T; 2], String> {
        // The first process ends here, so that the memory of a large run is not taken twice.
        let first = self.take()?.ask(order)?;
        Ok([first, self.ask(order)?])
    }

    /// Does a run in two processes. If they differ, says which value differs first.
    pub(crate) fn difference(&self, run: &AuditedRun) -> Option<String> {
        let audit = |has_steps| {
            let answers = self.ask_two::<Option<Transcript>>(&Order::Audit { run: run.clone(), has_steps });
            let [first, second] = answers.ok()?;
            first.zip(second)
        };
        let (first, second) = audit(false)?;
        // A run that the machine did not let finish has no digest, and proves no difference.
        if first.digest? == second.digest? {
            return None;
        }
        // The steps take much longer to note, so only a run that differs has them.
        let (first, second) = audit(true).unwrap_or_default();
        Some(first.difference(&second))
    }

    fn take(&self) -> Result<Worker, String> {
        let idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
        idle.map_or_else(|| Worker::start(&*self.loader, &self.experiment), Ok)
    }

    fn put_back(&self, worker: Worker) {
        if worker.is_usable {
            self.idle.lock().unwrap_or_else(PoisonError::into_inner).push(worker);
        }
    }
}

/// One process. It is killed when this is dropped.
struct Worker {
    process: Child,
    orders: ChildStdin,
    answers: BufReader<ChildStdout>,
    is_usable: bool,
    /// Those that it has reported, until a result folder takes them.
    data_files: Vec<DataFile>,
}

impl Worker {
    fn start(loader: &dyn Loader, experiment: &SentExperiment) -> Result<Self, String> {
        let mut command = loader.worker();
        // Ctrl-C is for the parent, which may still need its workers to save what it has found.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let started = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut process = started.map_err(|error| format!("cannot start a process for this run: {error}"))?;
        let (orders, answers) = process.stdin.take().zip(process.stdout.take()).expect("both are pipes");
        let mut worker = Self {
            process,
            orders,
            answers: BufReader::new(answers),
            is_usable: true,
            data_files: Vec::new(),
        };
        let is_copy = crate::experiment::result_folders::is_result_folder(Path::new(&experiment.folder));
        worker.ask::<()>(&Greeting { experiment, is_copy })?;
        Ok(worker)
    }

    fn ask<T: DeserializeOwned>(&mut self, question: &impl Serialize) -> Result<T, String> {
        let answered = pipe::send(&mut self.orders, question).and_then(|()| pipe::receive(&mut self.answers));
        let Ok(Answer { result, warnings, data_files, is_spoilt }) = answered else {
            self.is_usable = false;
            return Err(format!("the process of this run has ended before the run ({})", self.end()));
        };
        self.is_usable = !is_spoilt;
        self.data_files.extend(data_files);
        warnings.into_iter().for_each(guests::warn);
        result
    }

    /// Returns how the process has ended.
    fn end(&mut self) -> String {
        // It may have ended by itself, and then keeps its own status.
        let _ = self.process.kill();
        self.process.wait().map_or_else(|error| error.to_string(), |status| status.to_string())
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.end();
    }
}
