//! Simulated clocks, random bytes and hash order for a [`Library`], on Linux with glibc.
//!
//! Each life of a node gets a thread of its own. On that thread, `Instant::now` and `SystemTime::now` show the node's clocks, and
//! the system's random bytes follow from the run's seed. `HashMap` and `rand::rng` take their seeds from those bytes, once for
//! each thread, so they repeat, too. Other threads see the real clocks and get real random bytes.
//!
//! ```no_run
//! # use seedbed_library::{self as seedbed, library::*};
//! # fn run<Mine: Library>() -> std::process::ExitCode {
//! seedbed::cli().program("mine", seedbed_isolate::program::<Mine>()).run()
//! # }
//! ```
//!
//! Keys that a library makes here are predictable. So a program that links this crate refuses to run a deployed node.

#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

mod ambient;
mod life;
#[expect(unsafe_code, reason = "it replaces functions of the C library")]
mod symbols;

use std::path::Path;

pub use ambient::{Idle, take_idle, wake_when_idle};
use seedbed_library::opaque::Program;
use seedbed_library::{Check, Library};
use seedbed_runner::registry::Registry;

/// A library whose lives run on threads of their own, with simulated clocks and random bytes. It need not be `Send`.
#[must_use]
pub fn program<L: Library>() -> Program {
    Program::hosted::<L>(|maker| Box::new(life::Thread::start(maker)))
}

/// Tests such a library with the scenario of a file, as `seedbed::check` tests a protocol.
pub fn check<L: Library>(file: impl AsRef<Path>) -> Check {
    Check::of_file(file.as_ref(), |name| program::<L>().add_to(Registry::default(), name, None))
}
