//! An example of a protocol in its own crate, with the real engine and a REST resource.

mod api;
mod protocol;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

use seedbed::transport::host::JobRunner;

fn main() -> ExitCode {
    seedbed::cli().protocol_with("rumour", api::RESOURCES, JobRunner::registered()).run()
}
