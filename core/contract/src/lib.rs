//! The traits and types between a protocol and its driver. Start here to write a protocol of your own.
//!
//! | to | implement or use |
//! | :-- | :-- |
//! | define the state machine | [`Protocol`], with [`Input`] and [`Context`] |
//! | declare parameters, commands, metrics and checks | [`Subject`] |
//! | measure and check runs | [`Probe`], which writes [`Findings`]; or the [built-in checks](ready) |
//! | write a stateful client | [`Client`] |
//! | replace one decision of a protocol | [`policy`] |
//!
//! A protocol is a plain value that reads nothing but its inputs. So the simulator, a real node and
//! `seedbed replay` drive the same code: each gives the protocol an [`Input`], and carries out the
//! [`Effect`]s in order.
//!
//! Runs can be repeated because of five rules:
//!
//! - A step depends only on its state, its input and its context.
//! - Inputs are values that can be serialised.
//! - Each random draw is a function of the seed and of its address, not of earlier draws.
//! - Faults are data.
//! - A simulated world is a value, and can be copied.

mod blob;
mod cached_condition;
mod client;
mod context;
mod declarations;
mod declared;
mod dice;
mod effect;
mod encoded;
mod faults;
mod footprint;
pub mod frame;
mod gantt;
mod hardware;
mod input;
mod json;
mod leadership;
mod machine;
mod observe;
mod occasion;
mod overlay;
pub mod policy;
mod popularity;
mod population;
mod progress;
mod protocol;
pub mod raw;
pub mod ready;
pub mod refusal;
pub mod rendezvous;
mod request_kind;
pub mod reserved;
mod retries;
mod run_event;
mod speed;
mod split;
mod step;
mod stopwatch;
mod stream;
mod subject;
mod system_input;
mod tariff;
pub mod testing;
mod unused_key;
pub mod users;
mod workload_keys;

pub use blob::{Blob, BlobId, BlobInput, BlobState, Tag};
pub use client::{Client, ClientContext, ClientEffect, ClientInput, CloneClient};
pub use context::{Context, Embeds, Lifted, Wrap};
pub use declarations::{Better, Declarations, Directions};
pub use declared::{Declared, expect_role, unknown_condition};
pub use dice::{Dice, Keys, Purpose, Roll};
pub use distribution::{Random, RandomDuration, RandomNumber};
pub use effect::{Effect, EffectOf};
pub use faults::{ActiveFault, FaultKind};
pub use gantt::{BAR_NODES_MAX, BARS_MAX, Bar, BarNode, Ending, Lanes};
pub use input::{CommandId, Input, InputOf, Life, Members, NodeId};
pub use json::{DEPTH_MAX, Json, JsonError};
pub use leadership::following::Following;
pub use machine::{Machine, Moment, Opening, Page};
pub use observe::{
    Findings, NodeCpu, Observation, Probe, StateSpan, UNDECLARED_MEMORY, View, Violation, all_follow_one_liar,
};
pub use occasion::{Occasion, Restore};
pub use overlay::{Overlay, no_overlay};
pub use population::Population;
pub use protocol::{Data, LAZY_DELAY, Lane, Never, Protocol, Wire};
pub use run_event::{Request, RequestOutcome, RunEvent};
#[doc(hidden)]
pub use seedbed_settings::splitmix;
pub use seedbed_sort::ordered;
pub use speed::Speed;
pub use step::Step;
pub use stopwatch::Stopwatch;
pub use subject::{Answer, Check, Gauge, GaugeValue, Metric, MetricKind, Place, Store, Subject, Turn};
pub use system_input::{SystemInput, SystemOutput};
pub use tariff::NodeTariff;
pub use unused_key::UnusedKey;
pub use workload_keys::{CommandGenerator, WorkloadKeys, WorkloadSetup};

#[doc(inline)]
pub use seedbed_history as history;
// `settings` is both a module and a macro.
#[doc(inline)]
pub use seedbed_settings::{
    Duration, Time, choice, distribution, import, settings, table, variants, written,
};

// The helpers of those macros keep their released paths.
#[doc(hidden)]
pub use seedbed_settings::{
    __about, __default, __describe, __line, __name, __optional, __put, __setting, __shape, __take,
    __wrong_field,
};

/// For the other crates of this workspace only.
#[doc(hidden)]
pub mod __private {
    pub use seedbed_settings::__private::*;

    pub use crate::cached_condition::{CachedCondition, Scan, Summary};
    pub use crate::declarations::{Base, IsQuorum, LogLine, VoteIn, all_checks};
    pub use crate::encoded::Encoded;
    pub use crate::footprint::{AdjustFootprint, Footprint};
    pub use crate::hardware::{
        Bandwidths, FitToHardware, Fitting, Hardware, JobDemands, Latencies, ModelRemarks, NodeClass,
        NodeHardware, Paths, Reconfigure,
    };
    pub use crate::leadership::census::{Belief, Census, Claimant};
    pub use crate::leadership::conditions::{
        ELECTION_CONDITIONS, NO_TWO_LEASES, Successors, TERMS_NEVER_GO_BACK,
    };
    pub use crate::leadership::roles_table::RolesTable;
    pub use crate::leadership::terms::Terms;
    pub use crate::leadership::{
        Leader, Leadership, by_roles, election_metrics, has_degraded_link, is_linked,
    };
    pub use crate::observe::LogWrites;
    pub use crate::policy::end::end_hooks;
    pub use crate::policy::factory::direction_of_policy;
    pub use crate::policy::instance::call_user;
    pub use crate::popularity::Popularity;
    pub use crate::progress::{MIN_PEER_RATE, time_at_min_rate};
    pub use crate::ready::judge::{ready_cases, ready_holds_again};
    pub use crate::ready::votes::{ONE_VOTE_PER_TERM, Votes};
    pub use crate::request_kind::RequestKind;
    pub use crate::retries::Retries;
    pub use crate::run_event::Sender;
    pub use crate::split::{Group, MetricPart, SplitBy, Splittable};
    pub use crate::step::{StepRule, last_step};
    pub use crate::stream::Stream;
    pub use crate::unused_key::Readers;
    pub use crate::workload_keys::{Preloading, read_generator, workload_setup, workload_shape};
}

/// The older name of [`MetricKind`].
#[deprecated = "use `MetricKind`"]
pub type Yield = MetricKind;
/// The older name of [`StateSpan`].
#[deprecated = "use `StateSpan`"]
pub type Span = StateSpan;
