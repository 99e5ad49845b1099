//! Tells other threads whether a thread waits for the disk, and whether the disk makes progress.
//!
//! This module reads no clock. An observer that sees the same operation in progress for a long time knows that the disk hangs.

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

thread_local! {
    /// The activity of this thread, while it is within [`DiskActivity::track`].
    static CURRENT_ACTIVITY: RefCell<Option<DiskActivity>> = const { RefCell::new(None) };
}

/// A progress counter of one thread's disk operations. Clones share the counter.
///
/// It counts the starts and the ends of operations, so it is odd while one is in progress.
#[derive(Clone, Debug, Default)]
pub struct DiskActivity(Arc<AtomicU64>);

impl DiskActivity {
    /// Runs `work`, which waits for the disk, as a tracked operation. Calls must not be nested.
    pub fn track<T>(&self, work: impl FnOnce() -> T) -> T {
        debug_assert!(self.current_operation().is_none(), "an activity belongs to one thread");
        CURRENT_ACTIVITY.set(Some(self.clone()));
        self.0.fetch_add(1, Relaxed);
        let _guard = OperationGuard(self);
        work()
    }

    /// Returns a unique number for the operation in progress, or `None` if the thread is not waiting for the disk.
    #[must_use]
    pub fn current_operation(&self) -> Option<u64> {
        Some(self.0.load(Relaxed)).filter(|count| count % 2 == 1)
    }
}

/// A guard that ends the tracked operation when it is dropped, also in a panic.
struct OperationGuard<'a>(&'a DiskActivity);

impl Drop for OperationGuard<'_> {
    fn drop(&mut self) {
        self.0.0.fetch_add(1, Relaxed);
        CURRENT_ACTIVITY.set(None);
    }
}

/// Notes that one disk operation of this thread has returned, so that long work, such as a compaction, does not look hung.
pub(crate) fn note_progress() {
    CURRENT_ACTIVITY.with_borrow(|current| {
        if let Some(activity) = current {
            activity.0.fetch_add(2, Relaxed);
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_operation_keeps_its_number_until_there_is_progress() {
        let activity = DiskActivity::default();
        let numbers = activity.track(|| {
            let (first, same) = (activity.current_operation(), activity.current_operation());
            note_progress();
            [first, same, activity.current_operation()]
        });
        note_progress();
        assert_eq!(numbers, [Some(1), Some(1), Some(3)]);
        assert_eq!(activity.current_operation(), None);
        assert_eq!(activity.track(|| activity.current_operation()), Some(5));
    }
}
