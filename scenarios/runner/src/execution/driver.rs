//! The interface by which the real engine attaches to a registered protocol. The package `seedbed-real` implements [`Driver`].

use std::any::Any;
use std::path::Path;

use seedbed_contract::Subject;
use seedbed_contract::settings::{Node, Problems};

use super::prepared_run::PreparedRun;
use crate::common::engine::Engine;
use crate::common::run_outcome::RunOutcome;
use crate::scenario::{PastSpec, Scenario};

/// A function that prepares a scenario for running with the given parameters.
pub type Prepare<'a, P> = &'a dyn Fn(&Node) -> Result<PreparedRun<P>, Problems>;

/// The operations on one protocol that need sockets, stores or recordings.
pub trait Driver<P: Subject>: Any + Send + Sync {
    /// Runs a scenario on real sockets and clocks, with the stores of its nodes in the folder `scratch`.
    fn run(&self, prepared: &PreparedRun<P>, seed: u64, scratch: &Path) -> RunOutcome;

    /// Runs a scenario on an engine, and records the inputs of its nodes in a folder.
    ///
    /// # Errors
    /// If the run cannot be recorded.
    fn record(
        &self,
        prepared: &PreparedRun<P>,
        seed: u64,
        engine: Engine,
        folder: &Path,
    ) -> Result<RunOutcome, String>;

    /// Prepares a scenario whose runs begin where its recordings end. `changes` are the parameters that the scenario sets.
    ///
    /// # Errors
    /// If the recordings or the scenario are invalid.
    fn prepare_past(
        &self,
        past: &PastSpec,
        scenario: &Scenario,
        changes: &Node,
        prepare: Prepare<'_, P>,
    ) -> Result<PreparedRun<P>, Problems>;

    /// The real engine's type-erased data for this protocol, which [`Entry::attachment`](crate::registry::entry::Entry::attachment) returns.
    fn attachment(&self) -> &dyn Any;
}
