//! Runs a scenario: every point of its sweep with every seed.

#![allow(
    missing_debug_implementations,
    reason = "the parts of a run that `driver` offers hold protocols, which have none"
)]

mod agenda;
mod bounds;
mod branches;
mod charts;
mod checks;
mod clients;
mod coarse;
mod conditions;
mod copy;
mod description;
pub(crate) mod details;
pub mod driver;
mod execute;
mod experiment;
mod failure;
mod faults;
mod graphs;
pub mod guests;
mod ignored;
mod inputs;
mod invariants;
mod journal;
mod judgement;
pub(crate) mod later;
mod layout;
mod leaves;
pub(crate) mod liars;
mod log;
pub mod maelstrom;
mod metrics;
mod monitor;
mod network_metrics;
mod no_effect;
mod observer;
pub mod panics;
mod past;
mod persistent;
mod plan;
mod play;
mod prepare;
mod probes;
pub mod programs;
mod recorder;
mod references;
mod refuse;
mod registration;
mod registry;
mod remarks;
mod repeats;
mod runs;
mod scratch;
mod sessions;
mod sets;
mod setup;
mod source;
mod supervise;
mod tables;
mod target;
mod timeline;
pub(crate) mod transcript;
pub mod trial;
mod until;
mod verdicts;
mod warnings;
pub mod watchdog;
pub(crate) mod workers;

pub(crate) use {agenda::command, branches::COPIES_DIFFER, panics::caught, prepare::Plan, probes::Probes};

pub use copy::{Asked, COPY, CopiedFile};
pub use description::{Description, Nature, OfType};
pub use execute::{Options, Ready, RuleViolation, RunOutcome};
pub use experiment::{ARBITRARY, Job, JudgedResults, Results, Tally, run_all, run_some};
pub use experiment::{run_all_real, run_some_real};
pub use failure::{RunFailure, RunGuarantee};
pub use faults::read_faults;
pub use journal::Journal;
pub use judgement::{CheckOutcome, JudgedCheck, Judgement};
pub use log::EventLog;
pub use monitor::Monitor;
pub use past::Past;
pub use plan::{Engine, Experiment, Point, RUNS_MAX, Request, Seeds};
pub use registry::{Entry, Registry};
pub use remarks::{unjudged, warn};
pub use runs::{FinishedRun, Runs, Shard};
pub use scratch::Scratch;
pub use source::Source;
pub use supervise::{Replay, replay};
pub(crate) use supervise::{examine, examine_first_part};
pub use tables::{quoted, replay_command};
pub use until::Precision;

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
