//! The real engine: a scenario's nodes as hosts in this process, over real sockets, stores and clocks.
//!
//! What runs, what goes wrong and what is measured is said by the same values as in the simulator: the network decides
//! what becomes of each message, the schedule of faults is resolved against live roles, clients have the same plans, and
//! the same probe observes them. Only time is real. One thread conducts a run: it takes note of what nodes tell, strikes with
//! faults, and lets clients act, each when it is due.

mod blobs;
mod calibrate;
mod cluster;
mod conduct;
mod fault_policy;
mod lag;
mod life;
mod links;
mod machine;
mod pause;
mod run_clock;
mod sending;
pub(crate) mod streams;
mod timers;
mod watcher;
mod wire;

pub use calibrate::{Measurements, calibrate};
pub use seedbed_runner::common::scratch::Scratch;

pub(crate) use cluster::first_role;
pub(crate) use conduct::{limits, note_overload, run};
pub(crate) use life::fill_empty_store;
