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
#[doc(hidden)]
pub mod cached_condition;
mod client;
mod context;
#[doc(hidden)]
pub mod declarations;
mod declared;
mod dice;
mod effect;
#[doc(hidden)]
pub mod encoded;
mod faults;
#[doc(hidden)]
pub mod footprint;
#[doc(hidden)]
pub mod frame;
mod gantt;
#[doc(hidden)]
pub mod hardware;
mod input;
mod json;
#[doc(hidden)]
pub mod leadership;
mod machine;
#[doc(hidden)]
pub mod observe;
mod occasion;
mod overlay;
pub mod policy;
#[doc(hidden)]
pub mod popularity;
mod population;
#[doc(hidden)]
pub mod progress;
mod protocol;
pub mod raw;
pub mod ready;
pub mod refusal;
#[doc(hidden)]
pub mod remarks;
pub mod rendezvous;
#[doc(hidden)]
pub mod request_kind;
#[doc(hidden)]
pub mod retries;
#[doc(hidden)]
pub mod run_event;
mod speed;
#[doc(hidden)]
pub mod split;
#[doc(hidden)]
pub mod step;
mod stopwatch;
#[doc(hidden)]
pub mod stream;
mod subject;
mod system_input;
mod tariff;
pub mod testing;
#[doc(hidden)]
pub mod unused_key;
pub mod users;
#[doc(hidden)]
pub mod variant;
#[doc(hidden)]
pub mod workload_keys;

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
