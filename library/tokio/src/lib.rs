//! Async libraries on unchanged tokio, on Linux with glibc. The manual is `docs/simulate/libraries.md`.
//!
//! A library fits if it takes its network and its disk as traits. Its glue implements those with an [`AsyncIo`], and implements
//! [`AsyncLibrary`]. Each life of a node has a `current_thread` runtime, which runs in each step until no task can continue. Tokio's
//! clock is the node's, so `sleep` and `timeout` take simulated time. Sockets, files and `spawn_blocking` are not simulated.
//!
//! An unbiased `select!` draws from a generator that only `--cfg tokio_unstable` lets anybody seed. Build with that flag if the
//! library uses one, or its runs do not repeat.

#![cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]

mod io;
mod node;

use std::path::Path;

pub use io::AsyncIo;
use seedbed_library::Check;
use seedbed_library::contract::settings::Setting;
use seedbed_library::library::{Command, Description, Io, NodeId, Reply};
use seedbed_library::opaque::Program;

/// One life of one node of an async library. Each call and each command is a task of its own.
#[expect(async_fn_in_trait, reason = "all tasks stay on one thread, so no future needs to be `Send`")]
pub trait AsyncLibrary: Sized + 'static {
    /// The parameters that a scenario sets in `[params]`.
    type Settings: Setting + Clone + Send + Sync + 'static;
    /// Its roles, its checks, and the faults that it tolerates.
    const DESCRIPTION: Description;

    /// Begins a life. `log` has the records that have survived the earlier lives. Calls and commands wait until this returns.
    async fn start(settings: Self::Settings, log: Vec<Vec<u8>>, io: AsyncIo) -> Self;

    /// Answers the [`call`](AsyncIo::call) of another node.
    async fn on_call(&self, from: NodeId, request: Vec<u8>) -> Vec<u8>;

    /// Answers the command of a client.
    async fn on_command(&self, command: Command) -> Reply;

    /// No task can continue. This is the place to state the node's role and view.
    fn on_idle(&self, io: &mut Io) {
        let _ = io;
    }

    /// A request or a response in words. The first word is its kind.
    fn describe_message(bytes: &[u8]) -> String {
        format!("Bytes {}", bytes.escape_ascii())
    }

    /// The same for a record.
    fn describe_record(bytes: &[u8]) -> String {
        format!("Bytes {}", bytes.escape_ascii())
    }
}

/// An async library as a kind of node: `seedbed::cli().program("mine", seedbed_tokio::program::<Mine>())`.
#[must_use]
pub fn program<L: AsyncLibrary>() -> Program {
    seedbed_isolate::program::<node::OnTokio<L>>()
}

/// Tests an async library with the scenario of a file, as `seedbed::check` tests a protocol.
pub fn check<L: AsyncLibrary>(file: impl AsRef<Path>) -> Check {
    seedbed_isolate::check::<node::OnTokio<L>>(file)
}
