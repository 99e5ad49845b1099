//! The places of panics in threads that [`catch`](super::panics::catch) does not cover, such as those of the real engine.

use std::cell::RefCell;
use std::panic::PanicHookInfo;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::panics::{from_package, listen};

/// A run ends at the first panic of a node, so it needs only the earliest ones.
const KEPT_MAX: usize = 64;

thread_local! {
    static WATCHER: RefCell<Option<PanicPlaces>> = const { RefCell::new(None) };
}

/// Remembers where some threads have panicked. The payload of a panic has only its message.
#[derive(Clone, Debug, Default)]
pub struct PanicPlaces(Arc<Mutex<Vec<Seen>>>);

#[derive(Debug)]
struct Seen {
    message: String,
    place: String,
}

impl PanicPlaces {
    /// Notes the panics of the calling thread from now on. They are still printed.
    pub fn watch_this_thread(&self) {
        listen();
        WATCHER.set(Some(self.clone()));
    }

    /// Adds the place to a text that begins with the message of a noted panic.
    #[must_use]
    pub fn with_place(&self, text: &str) -> String {
        let all = self.seen();
        // One message may be the beginning of another.
        let fitting = all.iter().filter(|seen| text.starts_with(&seen.message));
        match fitting.max_by_key(|seen| seen.message.len()) {
            Some(Seen { message, place }) => format!("{message}, at {place}{}", &text[message.len()..]),
            None => text.into(),
        }
    }

    pub(super) fn note(info: &PanicHookInfo<'_>) {
        // A thread may panic while it drops its locals.
        let Ok(Some(watcher)) = WATCHER.try_with(|watcher| watcher.borrow().clone()) else { return };
        let mut all = watcher.seen();
        if let Some(message) = info.payload_as_str()
            && let Some(place) = info.location()
            && all.len() < KEPT_MAX
        {
            all.push(Seen { message: message.into(), place: from_package(&place.to_string()).into() });
        }
    }

    fn seen(&self) -> MutexGuard<'_, Vec<Seen>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
