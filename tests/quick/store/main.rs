//! Stores on real disks: their logs, their faults, and the data of an earlier release.

mod faults;
mod log;
mod released;
