//! Stores on real disks: their logs, their faults, and the data of an earlier release.

#![cfg(unix)]

mod disguises;
mod faults;
mod log;
mod released;
