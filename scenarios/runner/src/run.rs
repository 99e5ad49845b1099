//! Runs a scenario: every point of its sweep with every seed.
//!
//! This module only gives public paths to the items of the crate's private modules. Start with [`Experiment`] and [`run_all`].

pub use crate::batch::journal::Journal;
pub use crate::batch::judgement::{CheckOutcome, JudgedCheck, Judgement};
pub use crate::batch::precision::Precision;
pub use crate::batch::runs::{FinishedRun, Runs, Shard};
pub use crate::batch::supervise::{Replay, replay};
pub use crate::batch::tables::replay_command;
pub use crate::batch::{
    ARBITRARY, Job, JudgedResults, Results, Tally, run_all, run_all_real, run_some, run_some_real, watchdog,
};
pub use crate::common::description::{Description, Nature, OfType};
pub use crate::common::engine::Engine;
pub use crate::common::event_log::EventLog;
pub use crate::common::monitor::Monitor;
pub use crate::common::panics;
#[doc(hidden)]
pub use crate::common::program_event::ProgramEvent;
pub use crate::common::remarks::{unjudged, warn_of_omission};
pub use crate::common::run_context::warn;
pub use crate::common::run_failure::{RunFailure, RunGuarantee};
pub use crate::common::run_outcome::{RuleViolation, RunOutcome};
pub use crate::common::scratch::Scratch;
pub use crate::common::shell::quoted;
pub use crate::execution::past::Past;
pub use crate::execution::prepared_run::Options;
pub use crate::execution::ready::Ready;
pub use crate::execution::referee::Referee;
pub use crate::execution::trial;
pub use crate::experiment::copy::{Asked, COPY, CopiedFile};
pub use crate::experiment::source::Source;
pub use crate::experiment::{Experiment, Point, RUNS_MAX, Request, Seeds};
pub use crate::plan::faults::read_faults;
pub use crate::registry::entry::Entry;
pub use crate::registry::policies::BoundEntry;
pub use crate::registry::{Registry, programs, servers};

pub mod driver {
    //! How the real engine attaches to a registered protocol. The package `seedbed-real` implements [`Driver`].
    //!
    //! The hidden items are the parts of a run that both engines share. They are released, and so stay as they are.

    pub use crate::execution::driver::{Driver, Prepare};
    #[doc(hidden)]
    pub use crate::{
        common::description::configure,
        common::panic_places::PanicPlaces,
        common::panics::caught,
        execution::conditions::Conditions,
        execution::no_effect::Evidence,
        execution::observer::Observer,
        execution::past::{Built, Prefix, Way},
        execution::prepared_run::{Encoding, PreparedRun},
        plan::{Plan, left_down},
        registry::refuse::{CORES_MAX, NODES_MAX},
        registry::registration::{Registration, written},
        workload::client_target::ClientTarget,
        workload::clients::{Clients, Earlier},
        workload::later_commands::{LaterCommands, RecordedCommand},
    };
}

pub mod executor {
    //! Runs on other machines. The runner has no scheduler: a program that knows one implements [`Executor`].

    pub use crate::batch::workers::executor::{Executor, Remote, Reply, Shipment};
    pub use crate::batch::workers::process::WorkerProcess;
}

pub mod guests {
    //! Guests: protocols that are not compiled into the program. A scenario names their code, as in `gossip.py:Gossip`.
    //!
    //! The runner knows no other language. A program that does gives its [`Registry`](super::Registry) a [`Loader`].

    pub use crate::batch::supervise::{describe_hangs_with, wait_for_debugger};
    pub use crate::batch::workers::data_file::DataFile;
    pub use crate::batch::workers::fixed_seeds::note_generator_seed;
    pub use crate::batch::workers::warm_pool::begin_warm_command;
    pub use crate::batch::workers::{Parent, Start, serve, serve_each};
    pub use crate::common::run_context::print_to_log;
    pub use crate::registry::guests::{DebuggerStop, GuestName, Loader, NEEDS_WHEEL, warn};
}

pub mod maelstrom {
    //! The workloads of Jepsen's Maelstrom, for any protocol: their clients, services, faults and checks.

    pub use crate::plan::maelstrom::MaelstromPlan;
    pub use crate::workload::maelstrom::{
        Purpose, RequestId, SENDER_FIELD, SERVICE_FIELD, SERVICES, is_definite, with_history,
    };
}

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
