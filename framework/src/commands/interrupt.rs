//! What an interrupted `seedbed run` says: its finished runs are not lost.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use seedbed_runner::common::scratch::{Scratch, remove_while_in_use};

/// The experiment that is running.
#[derive(Clone, Debug, Default)]
pub(super) struct Running {
    /// None between experiments.
    state: Arc<Mutex<Option<State>>>,
    is_interrupted: Arc<AtomicBool>,
    /// The latest folder of [`Running::scratch`].
    scratch: Arc<Mutex<Option<PathBuf>>>,
}

#[derive(Debug)]
struct State {
    name: String,
    folder: PathBuf,
    /// How many of its runs are on the disk.
    kept: Arc<AtomicUsize>,
    all: usize,
}

impl Running {
    /// The one of this process, which listens for signals from the first call on. A warm process does many commands.
    pub(super) fn listening() -> std::io::Result<Self> {
        static LISTENING: Mutex<Option<Running>> = Mutex::new(None);
        let mut listening = LISTENING.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(running) = &*listening {
            return Ok(running.clone());
        }
        let running = Self::default();
        running.listen()?;
        Ok(listening.insert(running).clone())
    }

    /// An experiment begins, or its next round.
    pub(super) fn begin(&self, name: &str, folder: &Path, kept: Arc<AtomicUsize>, all: usize) {
        let (name, folder) = (name.to_owned(), folder.to_path_buf());
        *self.state.lock().unwrap_or_else(PoisonError::into_inner) = Some(State { name, folder, kept, all });
    }

    /// Creates a folder for the stores of real nodes, which a signal removes. A listener of its own would miss an earlier signal.
    pub(super) fn scratch(&self) -> std::io::Result<Scratch> {
        let mut latest = self.scratch.lock().unwrap_or_else(PoisonError::into_inner);
        let scratch = Scratch::new()?;
        *latest = Some(scratch.path().to_path_buf());
        Ok(scratch)
    }

    /// Whether a signal has asked this process to stop.
    pub(super) fn is_interrupted(&self) -> bool {
        self.is_interrupted.load(Ordering::Relaxed)
    }

    /// Does not return if a signal has asked this process to stop. The listener then has the last word.
    pub(super) fn yield_to_interruption(&self) {
        /// The signal may have reached another process of the group first.
        const DELIVERY: std::time::Duration = std::time::Duration::from_millis(100);
        std::thread::sleep(DELIVERY);
        while self.is_interrupted() {
            std::thread::park();
        }
    }

    /// Nothing runs any more.
    pub(super) fn end(&self) {
        *self.state.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// Tells it when a signal asks this process to stop, and ends the process.
    fn listen(&self) -> std::io::Result<()> {
        use std::io::Write;
        use std::time::Duration;

        /// The journal has written what it got by then.
        const WRITTEN: Duration = Duration::from_millis(200);
        let signals = seedbed_runner::signals::Signals::listen()?;
        let running = self.clone();
        let wait = move || {
            let Some(signal) = signals.next() else { return };
            running.is_interrupted.store(true, Ordering::Relaxed);
            let state = running.state.lock().unwrap_or_else(PoisonError::into_inner).take();
            std::thread::sleep(WRITTEN);
            if let Some(State { name, folder, kept, all }) = &state {
                let done = kept.load(Ordering::Relaxed);
                // Nobody may be listening.
                let _ = writeln!(
                    std::io::stderr(),
                    "\n{name}: interrupted after {done} of {all} runs, which are kept in {}. Repeat the command to continue.",
                    folder.display()
                );
            }
            // The lock is held to the end, so that no further folder is created.
            let scratch = running.scratch.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some(path) = &*scratch {
                remove_while_in_use(path);
            }
            std::process::exit(128 + signal);
        };
        std::thread::Builder::new().name("interrupt".into()).spawn(wait).map(drop)
    }
}
