//! A program with all commands of Seedbed for one protocol, which is in `protocol.rs`.

mod protocol;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

fn main() -> ExitCode {
    seedbed::cli().protocol::<protocol::Gossip>("rumour").run()
}
