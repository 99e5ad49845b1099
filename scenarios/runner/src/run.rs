//! Runs a scenario: every point of its sweep with every seed.
//!
//! This module only gives public paths to the items of the crate's private modules. Start with [`Experiment`] and [`run_all`].

pub use crate::batch::journal::Journal;
pub use crate::batch::judgement::{CheckOutcome, JudgedCheck, Judgement};
pub use crate::batch::precision::Precision;
pub use crate::batch::runs::{FinishedRun, Runs, Shard};
pub use crate::batch::supervise::{Replay, replay};
pub use crate::batch::tables::{quoted, replay_command};
pub use crate::batch::{
    ARBITRARY, Job, JudgedResults, Results, Tally, run_all, run_all_real, run_some, run_some_real, watchdog,
};
pub use crate::common::description::{Description, Nature, OfType};
pub use crate::common::event_log::EventLog;
pub use crate::common::monitor::Monitor;
pub use crate::common::panics;
pub use crate::common::remarks::{unjudged, warn};
pub use crate::common::run_failure::{RunFailure, RunGuarantee};
pub use crate::common::scratch::Scratch;
pub use crate::execution::past::Past;
pub use crate::execution::prepared_run::{Options, Ready, RuleViolation, RunOutcome};
pub use crate::execution::{driver, trial};
pub use crate::experiment::copy::{Asked, COPY, CopiedFile};
pub use crate::experiment::source::Source;
pub use crate::experiment::{Engine, Experiment, Point, RUNS_MAX, Request, Seeds};
pub use crate::plan::faults::read_faults;
pub use crate::registry::{Entry, Registry, guests, programs};
pub use crate::workload::maelstrom;

/// The older name of [`RunOutcome`].
#[deprecated = "use `RunOutcome`"]
pub type Outcome = RunOutcome;
/// The older name of [`RunFailure`].
#[deprecated = "use `RunFailure`"]
pub type Failure = RunFailure;
/// The older name of [`RunGuarantee`].
#[deprecated = "use `RunGuarantee`"]
pub type Owed = RunGuarantee;
/// The older name of [`RuleViolation`].
#[deprecated = "use `RuleViolation`"]
pub type Broken = RuleViolation;
