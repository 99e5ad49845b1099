//! The one mechanism for nodes whose state Seedbed cannot see: libraries, and code in other languages.
//!
//! A [`Program`] says how to make an [`Instance`], which is one life of one node. The protocol [`Opaque`] drives any of them, so
//! the engines are compiled once for all. Its state is the list of its inputs, and a copy replays them.
//!
//! A [`Library`](crate::Library) is one kind of program. A *guest*, such as a Python class, implements [`Definition`] itself. It gets
//! all inputs that a protocol can get, and may let Seedbed look at its state.
//!
//! `Program::of` runs a library on the threads of the engine. `Program::hosted` puts each life inside an `Instance` of your own,
//! as `seedbed-isolate` does with its threads. `Cli::program` registers either.

mod definition;
mod instance;
mod node;
mod of_library;
#[doc(hidden)]
pub mod onlooker;
mod program;
mod questions;
mod request;
mod tree;
mod values;

use std::sync::atomic::{AtomicBool, Ordering};

pub use definition::{Commands, Configured, Definition};
pub use instance::{Call, Instance, Occurrence, StateHash};
pub use node::{LEAVE_TIMER, Opaque};
pub use of_library::Maker;
pub use onlooker::{Measure, Onlooker};
pub use program::Program;
pub use questions::{Oracle, Question};
pub use request::{Parcel, Request};
pub use tree::Tree;
pub use values::{Bytes, Job, Name, Notice, Timing};

static HAS_PREDICTABLE_KEYS: AtomicBool = AtomicBool::new(false);

/// Says that this program can replace the system's random bytes by predictable ones. It then refuses to run a deployed node.
pub fn forbid_deployment() {
    HAS_PREDICTABLE_KEYS.store(true, Ordering::Relaxed);
}

/// Whether this program may run a deployed node.
///
/// # Errors
/// Why it may not.
pub fn check_deployment() -> Result<(), &'static str> {
    match HAS_PREDICTABLE_KEYS.load(Ordering::Relaxed) {
        false => Ok(()),
        true => Err(
            "this program links `seedbed-isolate`, which makes keys predictable, so it runs no deployed node: \
                     build another program without it",
        ),
    }
}
