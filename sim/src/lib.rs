//! The simulator: it runs the nodes of a protocol with a simulated network, disks, clocks and faults.
//!
//! A run depends only on its [`Setup`], which includes the seed. [`World`] is the simulated system. [`fault`]
//! describes what goes wrong and when, [`distribution`] draws random durations, [`topology`] reads
//! latencies between regions, and [`overlay`] makes graphs of neighbours.

mod class;
pub mod clock;
mod cpu;
mod digest;
mod disk;
pub mod fault;
pub mod network;
pub mod overlay;
pub mod queue;
mod slot;
mod timers;
pub mod topology;
mod watch;
mod world;

pub use class::{CLASSES_MAX, Class, Classes};
pub use cpu::{CpuModel, Discipline};
pub use digest::{Digest, MeasuredDigest};
pub use disk::{DiskModel, Loss};
pub use seedbed_contract::distribution;
pub use seedbed_contract::table;
pub use watch::{Down, Drop, Watch};
pub use world::{
    CrashPoint, JobRunner, MODEL_VERSION, Perform, RecordedLife, Replaying, Setup, Tally, Usage, World,
};
