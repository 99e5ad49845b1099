//! The notes that long experiments and deployed nodes are faster in a release build.

use std::io::{Write, stderr};
use std::sync::Once;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use crate::embedding::Embedding;

const NOTE: &str = "note: this is a debug build. Long experiments are faster if you give cargo `--release` (in place of any \
                    `--profile`). That build starts the experiment anew.";
/// An experiment is long from this time on.
const LONG: Duration = Duration::from_secs(10);
/// The time between two estimates, and before the first.
const INTERVAL: Duration = Duration::from_secs(2);

/// Prints the note if an experiment of this duration is long, at most once in a process.
pub(super) fn note_if_long(expected: Duration) {
    static NOTED: Once = Once::new();
    if applies() && expected >= LONG {
        NOTED.call_once(|| {
            // On a terminal, the note replaces the progress bar, which is then drawn below it.
            let terminal = console::Term::stderr();
            if terminal.is_term() {
                let _ = terminal.clear_line();
            }
            // Nobody may be listening.
            let _ = writeln!(stderr(), "{NOTE}");
        });
    }
}

/// Calls `work`, which does `total` runs on `threads` threads, and reports how many are done to the function that it gets.
///
/// Nobody knows beforehand how long a simulation takes. So a thread estimates it meanwhile, even if no run ever ends.
pub(super) fn watch<T>(total: usize, threads: usize, work: impl FnOnce(&(dyn Fn(usize) + Sync)) -> T) -> T {
    if !applies() {
        return work(&|_| ());
    }
    let began = Instant::now();
    let done = &AtomicUsize::new(0);
    thread::scope(|scope| {
        // The end of this closure drops the sender, which ends the thread.
        let (_working, ended) = mpsc::channel::<()>();
        scope.spawn(move || {
            while ended.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                note_if_long(estimate(began.elapsed(), done.load(Ordering::Relaxed) + threads, total));
            }
        });
        work(&|count| done.store(count, Ordering::Relaxed))
    })
}

/// What a node says when it starts, unless it is optimised.
#[must_use]
pub fn note_for_nodes() -> Option<&'static str> {
    applies().then_some("this is a slow debug build: for real use, build with `--release`")
}

/// The command that runs this program in release, if `cargo run` has started it unoptimised.
pub(super) fn program_in_release() -> Option<String> {
    let package = std::env::var("CARGO_PKG_NAME").ok()?;
    // The variable may be inherited from another program that cargo has started.
    let is_own = std::env::current_exe().ok()?.file_stem()? == package.as_str();
    (applies() && is_own).then(|| format!("cargo run --release -p {package} --"))
}

/// The users of an embedded command, such as the wheel's, do not call cargo.
fn applies() -> bool {
    cfg!(debug_assertions) && Embedding::installed().is_none()
}

/// The duration of all runs, if those that have begun were to end now.
fn estimate(elapsed: Duration, begun: usize, total: usize) -> Duration {
    elapsed.mul_f64(total as f64 / begun.min(total).max(1) as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_estimate_grows_with_the_runs_that_have_not_begun() {
        assert_eq!(estimate(INTERVAL, 4, 100), INTERVAL * 25);
    }

    #[test]
    fn idle_threads_do_not_shorten_the_estimate() {
        assert_eq!(estimate(LONG, 8, 1), LONG);
    }
}
