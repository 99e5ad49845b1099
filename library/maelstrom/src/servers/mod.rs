//! The protocol `servers`: each node is a simulated machine on which an unmodified program runs.
//!
//! A TCP segment or a datagram is a message, the machine's earliest deadline is a timer, and a sync of a file waits for the node's
//! disk. The sockets and the files themselves are in `seedbed-tracer`.

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[path = "linux/mod.rs"]
mod platform;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
#[path = "elsewhere.rs"]
mod platform;

mod params;

use seedbed_contract::FaultKind;
use seedbed_library::library::Description;

pub(crate) use self::platform::Servers;

/// The faults that a hunt adds, unless the scenario names others.
const FAULTS: &[FaultKind] = &[
    FaultKind::Crash,
    FaultKind::ProcessCrash,
    FaultKind::TornWrite,
    FaultKind::CrashInStep,
    FaultKind::Pause,
    FaultKind::Partition,
    FaultKind::Cut,
    FaultKind::Lossy,
    FaultKind::Slow,
];

const DESCRIPTION: Description =
    Description::new("unmodified programs with sockets and files, in virtual time").bears(FAULTS);
