//! Errors of sockets and disks that have no caller to return to, and that a node outlives. A deployed node logs them.
//!
//! Their usual causes, such as the limit on open files, concern the whole process. So it has one list for all of its nodes.

use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use seedbed_contract::ordered::OrderedMap;

/// Maximum number of different errors that are kept.
const ERRORS_MAX: usize = 64;
/// An error that lasts is reported once in this time.
const REPEAT_AFTER: Duration = Duration::from_secs(60);

/// Each text, and when it was taken.
static ERRORS: Mutex<OrderedMap<String, Option<Instant>>> = Mutex::new(OrderedMap::new());

static JOBS_WITHOUT_THREAD: AtomicU64 = AtomicU64::new(0);

/// Keeps a line for the log.
pub fn note_background_error(text: String) {
    let mut errors = ERRORS.lock().unwrap_or_else(PoisonError::into_inner);
    if errors.len() < ERRORS_MAX {
        errors.entry(text).or_default();
    }
}

/// The same for an error of `accept`, unless the other side has only given up. `whose` is a plural, such as `clients`.
pub fn note_accept_error(whose: &str, error: &io::Error) {
    if !matches!(error.kind(), io::ErrorKind::ConnectionAborted | io::ErrorKind::ConnectionReset) {
        note_background_error(format!("cannot accept connections of {whose}: {error}"));
    }
}

/// The same for an option that only makes a socket faster, so that its connection can go on without it.
pub fn note_socket_option(name: &str, outcome: io::Result<()>) {
    // BSD kernels refuse all options in these ways once the other side has given up.
    let is_closed = |kind| matches!(kind, io::ErrorKind::ConnectionReset | io::ErrorKind::InvalidInput);
    if let Err(error) = outcome
        && !is_closed(error.kind())
    {
        note_background_error(format!("cannot set {name}, so responses may be slower: {error}"));
    }
}

pub(crate) fn note_job_without_thread(error: &io::Error) {
    JOBS_WITHOUT_THREAD.fetch_add(1, Ordering::Relaxed);
    note_background_error(format!("a job has failed, because no thread could be started for it: {error}"));
}

/// How many jobs of this process have failed because the system gave them no thread.
pub fn jobs_without_thread() -> u64 {
    JOBS_WITHOUT_THREAD.load(Ordering::Relaxed)
}

/// The lines that are to be logged now.
pub fn take_background_errors() -> Vec<String> {
    let mut errors = ERRORS.lock().unwrap_or_else(PoisonError::into_inner);
    errors.retain(|_, taken| taken.is_none_or(|taken| taken.elapsed() < REPEAT_AFTER));
    let mut lines = Vec::new();
    for (text, taken) in errors.iter_mut().filter(|(_, taken)| taken.is_none()) {
        *taken = Some(Instant::now());
        lines.push(text.clone());
    }
    lines
}
