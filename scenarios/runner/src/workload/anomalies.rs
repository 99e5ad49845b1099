//! What is wrong with the history of the run on this thread, in a form by which a hunt tells violations apart.

use std::cell::RefCell;

use seedbed_contract::history::Violation;
use seedbed_contract::ordered::OrderedMap;

thread_local! {
    /// `Findings` has no room for these, so they wait here from the verdict until the end of the run on this thread.
    static ANOMALIES: RefCell<OrderedMap<&'static str, String>> = const { RefCell::new(OrderedMap::new()) };
}

/// The history of the run on this thread violates a check.
pub(crate) fn note_anomaly(check: &'static str, violation: &Violation) {
    ANOMALIES.with_borrow_mut(|all| _ = all.entry(check).or_insert_with(|| violation.why.clone()));
}

/// Takes the anomalies of the run that has just ended, by check.
pub(crate) fn take_anomalies() -> OrderedMap<&'static str, String> {
    ANOMALIES.take()
}
