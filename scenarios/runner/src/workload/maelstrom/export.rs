//! The history of a run, as a file for `seedbed judge`.

use std::cell::RefCell;

thread_local! {
    /// `None` unless somebody wants the history of the run on this thread.
    static HISTORY: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Does a run on this thread. Returns the calls and answers of the clients of `[maelstrom]`, as lines of JSON.
pub fn with_history(run: &mut dyn FnMut()) -> String {
    HISTORY.set(Some(String::new()));
    run();
    HISTORY.take().unwrap_or_default()
}

/// A run has ended. Its history is written only on demand.
pub(super) fn offer(history: impl FnOnce() -> String) {
    HISTORY.with_borrow_mut(|wanted| {
        if let Some(text) = wanted {
            *text = history();
        }
    });
}
