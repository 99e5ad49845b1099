//! How the real engine attaches to a registered protocol. The package `seedbed-real` implements [`Driver`].
//!
//! The hidden items are the parts of a run that both engines share. They may change in any version.

use std::any::Any;
use std::path::Path;

use seedbed_contract::Subject;
use seedbed_contract::settings::{Node, Problems};

pub use super::conditions::Conditions;
pub use super::no_effect::Evidence;
pub use super::observer::Observer;
pub use super::past::{Built, Prefix, Way};
use super::prepared_run::RunOutcome;
pub use super::prepared_run::{Encoding, PreparedRun};
pub use crate::common::panics::caught;
use crate::experiment::Engine;
pub use crate::plan::prepare::{Plan, left_down};
pub use crate::registry::refuse::{CORES_MAX, NODES_MAX};
pub use crate::registry::registration::{Registration, written};
use crate::scenario::{PastSpec, Scenario};
pub use crate::workload::client_target::ClientTarget;
#[doc(hidden)]
pub use crate::workload::clients::{Clients, Earlier};
pub use crate::workload::later_commands::{LaterCommands, RecordedCommand};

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
