//! The [windows](Window) that all requests of this process share.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use seedbed_contract::Duration;
use seedbed_core_files::{Slot as Room, Window};

/// Reads have their own window, because those from the node's disk say nothing about its links.
pub(super) static READS: SharedWindow = SharedWindow(Mutex::new(Window::INITIAL));
pub(super) static WRITES: SharedWindow = SharedWindow(Mutex::new(Window::INITIAL));

pub(super) struct SharedWindow(Mutex<Window>);

/// The room for one chunk, until this is dropped.
pub(super) struct Slot {
    window: &'static SharedWindow,
    room: Room,
}

impl SharedWindow {
    /// See [`Window::slot`].
    pub(super) fn slot(&'static self, length: usize, under_way: usize) -> Option<Slot> {
        let room = self.lock().slot(length, under_way)?;
        Some(Slot { window: self, room })
    }

    pub(super) fn may_be_congested(&self) -> bool {
        self.lock().may_be_congested()
    }

    /// A chunk that began at this time is through.
    pub(super) fn adapt(&self, began: Instant) {
        self.lock().adapt(Duration::from_micros(began.elapsed().as_micros() as u64));
    }

    fn lock(&self) -> MutexGuard<'_, Window> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Slot {
    /// The bytes as which the chunk counts.
    pub(super) const fn weight(&self) -> usize {
        self.room.weight
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.window.lock().release(self.room);
    }
}
