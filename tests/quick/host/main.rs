//! Hosts: one behaviour per test.

mod chunks;
mod elections;
mod fixture;
mod jobs;
mod life;
mod promises;
mod puppet;
mod recordings;
