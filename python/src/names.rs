//! Names from Python code as the `&'static str` that the engines want.

use std::cell::Cell;
use std::collections::HashSet;
use std::sync::{LazyLock, Mutex, PoisonError};

use seedbed_contract::ready::fingerprint;

const RECENT_SLOTS: usize = 64;

thread_local! {
    /// Each timer that a node sets has a name, so the usual ones must be found without a lock.
    static RECENT: [Cell<&'static str>; RECENT_SLOTS] = const { [const { Cell::new("") }; RECENT_SLOTS] };
}

/// Each distinct name stays in memory for ever, once.
pub(crate) fn interned(name: &str) -> &'static str {
    RECENT.with(|recent| {
        let slot = &recent[fingerprint(name) as usize % RECENT_SLOTS];
        if slot.get() != name {
            slot.set(find_or_add(name));
        }
        slot.get()
    })
}

fn find_or_add(name: &str) -> &'static str {
    static NAMES: LazyLock<Mutex<HashSet<&'static str>>> = LazyLock::new(Mutex::default);
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    names.get(name).copied().unwrap_or_else(|| {
        let name: &'static str = name.to_owned().leak();
        names.insert(name);
        name
    })
}
