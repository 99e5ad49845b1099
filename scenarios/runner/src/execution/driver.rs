//! How the real engine attaches to a registered protocol. The package `seedbed-real` implements [`Driver`].

use std::any::Any;
use std::path::Path;

use seedbed_contract::Subject;
use seedbed_contract::settings::{Node, Problems};

use super::prepared_run::PreparedRun;
use crate::common::engine::Engine;
use crate::common::run_outcome::RunOutcome;
use crate::scenario::{PastSpec, Scenario};

/// Makes a scenario ready to run with these parameters.
pub type Prepare<'a, P> = &'a dyn Fn(&Node) -> Result<PreparedRun<P>, Problems>;

/// What needs sockets, stores or recordings, for one protocol.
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
    /// What is wrong with the recordings, or with the scenario.
    fn prepare_past(
        &self,
        past: &PastSpec,
        scenario: &Scenario,
        changes: &Node,
        prepare: Prepare<'_, P>,
    ) -> Result<PreparedRun<P>, Problems>;

    /// A value that does not depend on the protocol's type, for [`Entry::attachment`](crate::run::Entry::attachment).
    fn attachment(&self) -> &dyn Any;
}
