//! The simulator: it runs the nodes of a protocol with a simulated network, disks, clocks and faults.
//!
//! A run depends only on its [`Setup`], which includes the seed. [`World`] is the simulated system. [`fault`]
//! describes what goes wrong and when, [`distribution`] draws random durations, [`topology`] reads
//! latencies between regions, and [`overlay`] makes graphs of neighbours.

#[doc(hidden)]
pub mod __private;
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

/// The older names of [`distribution`].
#[deprecated = "use `distribution`"]
pub mod law {
    pub use crate::distribution::{
        Adjust, Distribution as Law, DistributionError as LawError, DistributionSpec as Spec,
        DistributionSpecError as SpecError, Files, GAMMA_SHAPES, LONGEST, SAMPLES_MAX, SIGMA_MAX, Unit,
        WEIBULL_SHAPES,
    };
}

pub use class::{CLASSES_MAX, Class, Classes};
pub use cpu::{CpuModel, Discipline};
pub use digest::Digest;
pub use disk::{DiskModel, Loss};
pub use seedbed_contract::distribution;
pub use seedbed_contract::table;
pub use watch::{Down, Drop, Watch};
pub use world::{
    CrashPoint, JobRunner, MODEL_VERSION, Perform, RecordedLife, Replaying, Services, Setup, Tally, Usage,
    World,
};
