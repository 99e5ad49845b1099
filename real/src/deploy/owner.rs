//! Whoever runs a node: a process that exists for it, or an [application](super::embedded).

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use signal_hook::consts::{SIGINT, SIGTERM};
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::Site;
use super::home::note_this_process;

/// Whether a signal to stop has come, in a process that only runs a node. The handler itself sets it.
static IS_SIGNALLED: OnceLock<Arc<AtomicBool>> = OnceLock::new();

/// Whether this process has got a signal to stop. A service manager may send it to the node's programs, too, and one of them may
/// have ended by it before the node has reacted.
#[must_use]
pub fn is_asked_to_stop() -> bool {
    let is_pending = || {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let mask = status
            .lines()
            .find_map(|line| u64::from_str_radix(line.strip_prefix("ShdPnd:")?.trim(), 16).ok());
        mask.is_some_and(|mask| mask & (1 << (SIGINT - 1) | 1 << (SIGTERM - 1)) != 0)
    };
    // In this order, because a signal is pending first.
    IS_SIGNALLED.get().is_some_and(|flag| is_pending() || flag.load(Ordering::SeqCst))
}

/// Decides when a node stops, and learns how far it has come.
pub(super) trait Owner {
    /// Returns at the next request to stop. The first one stops the node gracefully, and a second one at once.
    fn stop_requested(&mut self) -> Pin<Box<dyn Future<Output = ()> + '_>>;

    /// The node in this folder has locked its stores, so no other process runs it.
    fn opened(&mut self, folder: &Path);

    /// The node takes commands.
    fn started(&mut self, _site: &Site, _api: Option<SocketAddr>) {}

    /// The node is about to stop, in order to start with a new configuration.
    fn restarting(&mut self) {}
}

/// A process that only runs the node. SIGINT and SIGTERM stop it.
pub(super) struct OwnProcess {
    interrupt: Signal,
    terminate: Signal,
}

impl OwnProcess {
    pub(super) fn listen() -> io::Result<Self> {
        for number in [SIGINT, SIGTERM] {
            signal_hook::flag::register(number, Arc::clone(IS_SIGNALLED.get_or_init(Arc::default)))?;
        }
        Ok(Self { interrupt: signal(SignalKind::interrupt())?, terminate: signal(SignalKind::terminate())? })
    }
}

impl Owner for OwnProcess {
    fn stop_requested(&mut self) -> Pin<Box<dyn Future<Output = ()> + '_>> {
        Box::pin(async {
            tokio::select! {
                _ = self.interrupt.recv() => {}
                _ = self.terminate.recv() => {}
            }
        })
    }

    fn opened(&mut self, folder: &Path) {
        note_this_process(folder);
    }
}
