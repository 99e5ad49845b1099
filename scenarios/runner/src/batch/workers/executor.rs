//! Executes runs on other machines. An [`Executor`] carries the work orders that local workers would get, and brings their answers back.
//!
//! All else stays in this process: the journal, the rounds of `--until`, the choices of a hunt, the tables. So the results do not depend on
//! where a run was executed.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use serde::de::DeserializeOwned;

use super::{SentExperiment, WorkOrder, accept_answer};
use crate::common::description::Nature;
use crate::common::engine::Engine;
use crate::experiment::Experiment;

/// Delivers encoded work orders to [`WorkerProcess`](super::process::WorkerProcess)es of the same build, wherever they are.
pub trait Executor: Send + Sync {
    /// Starts an experiment, to which all later orders refer.
    ///
    /// # Errors
    /// If the executor has failed.
    fn begin(&self, shipment: &Shipment<'_>) -> Result<(), String>;

    /// Submits a batch of encoded orders. All earlier orders have been answered by then.
    ///
    /// # Errors
    /// If the executor has failed.
    fn submit(&self, orders: Vec<Vec<u8>>) -> Result<(), String>;

    /// Waits for further replies. Each order gets exactly one.
    ///
    /// # Errors
    /// If the executor has failed. That says nothing about any run.
    fn receive(&self) -> Result<Vec<Reply>, String>;
}

/// The data that an executor ships to other machines to start an experiment.
#[derive(Debug)]
#[non_exhaustive]
pub struct Shipment<'a> {
    /// The encoded first message for each worker process, which describes the experiment.
    pub greeting: Vec<u8>,
    /// The texts of the files that the scenario names. They are not in the greeting, so that a machine can keep them.
    pub files: &'a BTreeMap<String, String>,
    /// The folder from which guests have been loaded, if the experiment has any.
    pub guest_folder: Option<&'a Path>,
}

/// A worker's encoded answer to one order, or the reason why there is none.
#[derive(Debug)]
pub struct Reply {
    place: usize,
    answer: Result<Vec<u8>, String>,
}

impl Reply {
    /// Creates the reply to the submitted order with index `place`. `answer` is what the worker process has returned.
    #[must_use]
    pub const fn new(place: usize, answer: Result<Vec<u8>, String>) -> Self {
        Self { place, answer }
    }
}

/// A handle to an experiment whose runs an executor carries out.
pub struct Remote<'a> {
    executor: &'a dyn Executor,
}

impl fmt::Debug for Remote<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Remote").finish_non_exhaustive()
    }
}

impl<'a> Remote<'a> {
    /// Ships the experiment to the executor, replacing any earlier one.
    ///
    /// # Errors
    /// If the experiment cannot leave this machine, or the executor has failed.
    pub fn begin(executor: &'a dyn Executor, experiment: &Experiment) -> Result<Self, String> {
        if experiment.request.engine == Engine::Real {
            return Err(
                "an executor only simulates: the real engine measures the machine of the command".into()
            );
        }
        if experiment.points.iter().any(|point| point.ready.nature() != Nature::Values) {
            return Err(
                "an executor cannot carry a program to other machines: install it there, and use `--shard`"
                    .into(),
            );
        }
        let guest_folder = experiment.workers.as_ref().map(|workers| workers.scenario_folder());
        let sent = SentExperiment {
            text: crate::experiment::copy::for_workers(
                &experiment.text,
                experiment.copy_of.is_some(),
                experiment.has_earlier_defaults,
            ),
            path: experiment.path.clone().into(),
            folder: guest_folder.unwrap_or(Path::new("")).into(),
            files: BTreeMap::new(),
            sets: experiment.request.sets.clone(),
            is_quick: experiment.request.is_quick,
            program: experiment.request.program.clone(),
        };
        executor.begin(&Shipment {
            greeting: sent.into_greeting(),
            files: &experiment.files,
            guest_folder,
        })?;
        Ok(Self { executor })
    }

    /// Submits the orders, and calls `take` with each index and answer as it arrives. `workers` stores the data files of the runs.
    pub(crate) fn execute_all<T: DeserializeOwned>(
        &self,
        orders: impl Iterator<Item = WorkOrder>,
        workers: Option<&super::WorkerPool>,
        mut take: impl FnMut(usize, Result<T, String>),
    ) -> Result<(), String> {
        let orders: Vec<Vec<u8>> = orders.map(|order| order.encode()).collect();
        let mut open = orders.len();
        let mut is_answered = vec![false; open];
        if open > 0 {
            self.executor.submit(orders)?;
        }
        while open > 0 {
            for Reply { place, answer } in self.executor.receive()? {
                if is_answered.get(place) != Some(&false) {
                    return Err("the executor has answered an order twice, or one that it has not got".into());
                }
                is_answered[place] = true;
                open -= 1;
                match answer {
                    // An answer that nobody can read is the executor's failure, and not that of the run.
                    Ok(encoded) => take(place, Ok(accept_answer(&encoded, workers)?)),
                    Err(ending) => take(place, Err(ending)),
                }
            }
        }
        Ok(())
    }
}
