//! Programs in any language as nodes: the protocols `program` and `servers`, and the command `seedbed maelstrom`.
//!
//! A program exchanges lines of JSON over its standard streams, as with Jepsen's Maelstrom. Each step of its node writes one line,
//! and lets the program run until all its threads wait. The lines that it has printed become effects, and its earliest deadline
//! becomes a timer. The workloads, services and checks are not here: the runner has them for all protocols.

mod command;
mod definition;
mod folders;
mod launch;
mod logs;
mod node;
mod process;
mod servers;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod syscalls;
mod wire;

use std::sync::Arc;

pub use command::Command;
use seedbed_library::opaque::Program;
use seedbed_runner::registry::Registry;

use self::definition::Programs;
use self::logs::Logs;
use self::servers::Servers;

/// The name of the protocol. A scenario names the program itself in `[params]`.
pub const PROTOCOL: &str = "program";

/// Adds the protocols `program` and `servers`. They run only in the simulator, so no peer and no join token can start a program.
#[must_use]
pub fn register(registry: Registry) -> Registry {
    Program::new(Arc::new(Servers::default())).add_to(
        register_with(registry, None),
        seedbed_runner::registry::servers::PROTOCOL,
        None,
    )
}

fn register_with(registry: Registry, logs: Option<Arc<Logs>>) -> Registry {
    Program::new(Arc::new(Programs { logs })).add_to(registry, PROTOCOL, None)
}
