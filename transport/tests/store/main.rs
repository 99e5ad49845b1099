//! Stores on real disks: their logs, their faults, a killed writer, and the data of an earlier release.

mod faults;
mod kill;
mod log;
mod released;
