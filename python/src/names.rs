//! Names from Python code as the `&'static str` that the engines want.

use std::collections::HashSet;
use std::sync::{LazyLock, Mutex, PoisonError};

/// Each distinct name stays in memory for ever, once.
pub(crate) fn interned(name: &str) -> &'static str {
    static NAMES: LazyLock<Mutex<HashSet<&'static str>>> = LazyLock::new(Mutex::default);
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    names.get(name).copied().unwrap_or_else(|| {
        let name: &'static str = name.to_owned().leak();
        names.insert(name);
        name
    })
}
