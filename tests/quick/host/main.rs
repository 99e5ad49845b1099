//! Hosts: one behaviour per test.

#![cfg(unix)]

mod chunks;
mod elections;
mod fixture;
mod jobs;
mod life;
mod promises;
mod puppet;
mod recordings;
