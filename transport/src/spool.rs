//! Writes on a thread of its own, so that a hung disk does not stop whoever has something to note.
//!
//! The HTTP server may share its thread with the node. If that thread waited for a file, the node could not tell that its
//! disk hangs.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{fmt, io, mem, thread};

/// Maximum number of bytes that wait for the thread.
const WAITING_MAX: usize = 4 << 20;
/// Maximum time to wait for the thread. Nobody waits for a write that has taken this long already.
const PATIENCE: Duration = Duration::from_millis(500);
/// After a write, the thread collects items for this time. Waking it for each would cost more than the write.
const LINGER: Duration = Duration::from_millis(2);

/// A bounded queue of items, and the thread that writes them in order. Dropping it flushes it.
pub struct Spool<T>(Arc<Shared<T>>);

struct Shared<T> {
    state: Mutex<State<T>>,
    /// Wakes the thread.
    more: Condvar,
    /// Wakes those who flush.
    done: Condvar,
}

struct State<T> {
    items: Vec<T>,
    /// The size of those items.
    bytes: usize,
    /// These three count items from the first one on.
    pushed: u64,
    awaited: u64,
    written: u64,
    /// When the write began that is under way.
    writing_since: Option<Instant>,
    /// Whether the thread sleeps until it is woken.
    is_parked: bool,
    is_closed: bool,
}

impl<T: Send + 'static> Spool<T> {
    /// Starts a thread of this name, which calls `write` with all items that have come meanwhile.
    ///
    /// # Errors
    /// If the system gives no thread.
    pub fn start(name: &str, write: impl FnMut(Vec<T>) + Send + 'static) -> io::Result<Self> {
        let state = State {
            items: Vec::new(),
            bytes: 0,
            pushed: 0,
            awaited: 0,
            written: 0,
            writing_since: None,
            is_parked: false,
            is_closed: false,
        };
        let shared =
            Arc::new(Shared { state: Mutex::new(state), more: Condvar::new(), done: Condvar::new() });
        let theirs = Arc::clone(&shared);
        thread::Builder::new().name(name.into()).spawn(move || theirs.work(write))?;
        Ok(Self(shared))
    }
}

impl<T> Spool<T> {
    /// Queues an item of this size.
    ///
    /// # Errors
    /// Gives it back if too much waits.
    pub fn push(&self, item: T, bytes: usize) -> Result<(), T> {
        if self.0.lock().bytes + bytes > WAITING_MAX {
            // A disk that works slows the caller down, and loses nothing.
            self.flush();
        }
        let mut state = self.0.lock();
        if state.bytes + bytes > WAITING_MAX {
            return Err(item);
        }
        state.items.push(item);
        state.bytes += bytes;
        state.pushed += 1;
        if mem::take(&mut state.is_parked) {
            self.0.more.notify_one();
        }
        Ok(())
    }

    /// Waits until all items so far are written, unless the disk is too slow for that.
    pub fn flush(&self) {
        let mut state = self.0.lock();
        let awaited = state.pushed;
        if state.written == awaited {
            return;
        }
        state.awaited = awaited;
        self.0.more.notify_one();
        let limit =
            PATIENCE.saturating_sub(state.writing_since.map_or(Duration::ZERO, |since| since.elapsed()));
        drop(self.0.done.wait_timeout_while(state, limit, |state| state.written < awaited));
    }
}

impl<T> Drop for Spool<T> {
    fn drop(&mut self) {
        self.flush();
        self.0.lock().is_closed = true;
        self.0.more.notify_one();
    }
}

impl<T> fmt::Debug for Spool<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Spool").finish_non_exhaustive()
    }
}

impl<T> Shared<T> {
    fn lock(&self) -> MutexGuard<'_, State<T>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn work(&self, mut write: impl FnMut(Vec<T>)) {
        while let Some(items) = self.next() {
            let count = items.len() as u64;
            write(items);
            let mut state = self.lock();
            state.written += count;
            state.writing_since = None;
            self.done.notify_all();
            drop(self.more.wait_timeout_while(state, LINGER, |state| state.awaited <= state.written));
        }
    }

    /// Waits for items. None once the spool is dropped and empty.
    fn next(&self) -> Option<Vec<T>> {
        let mut state = self.lock();
        while state.items.is_empty() {
            if state.is_closed {
                return None;
            }
            state.is_parked = true;
            state = self.more.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
        state.bytes = 0;
        state.writing_since = Some(Instant::now());
        Some(mem::take(&mut state.items))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{channel, sync_channel};

    use super::*;

    #[test]
    fn a_hung_write_stops_nobody_and_what_was_accepted_follows_in_order() {
        let (began, has_begun) = channel();
        // Without a buffer, each write hangs until the test takes its items.
        let (disk, written) = sync_channel(0);
        let write = move |items: Vec<u32>| {
            began.send(()).unwrap();
            disk.send(items).unwrap();
        };
        let spool = Spool::start("test", write).unwrap();
        assert_eq!(spool.push(1, WAITING_MAX), Ok(()));
        has_begun.recv().unwrap();
        spool.flush();
        let pushed = [2, 3, 4].map(|item| spool.push(item, WAITING_MAX / 2));
        assert_eq!(pushed, [Ok(()), Ok(()), Err(4)]);
        drop(spool);
        assert_eq!(written.iter().collect::<Vec<_>>(), [vec![1], vec![2, 3]]);
    }
}
