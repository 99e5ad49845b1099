//! The output of a program whose failure ends a run. Such a step leaves no state, from which the incident page could read it.

use std::cell::RefCell;

thread_local! {
    static LINES: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Call this just before the step ends the run.
pub fn leave_last_output(lines: Vec<String>) {
    LINES.set(lines);
}

pub(crate) fn take_last_output() -> Vec<String> {
    LINES.take()
}
