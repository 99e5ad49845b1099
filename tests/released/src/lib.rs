//! A program that uses every public item of the last release. If it does not compile, a change has broken the programs of
//! users. Nothing here ever runs. `docs/internals/compatibility.md` says how to grow without a break, and how to
//! renew the guard.

// Some packages are empty on other platforms.
#![cfg(all(feature = "guard", target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]
#![allow(dead_code, reason = "the checks are compiled and never called")]

#[macro_use]
mod checks;
#[rustfmt::skip]
#[allow(warnings, clippy::all, reason = "the code repeats released signatures, also deprecated ones")]
mod generated;
mod inference;
