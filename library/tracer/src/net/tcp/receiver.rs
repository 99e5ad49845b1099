//! Puts the segments of a connection in order, and keeps their bytes until the program reads them.

use std::collections::{BTreeMap, VecDeque};

use super::WINDOW_BYTES;

#[derive(Debug, Default)]
pub(super) struct Receiver {
    inbox: VecDeque<u8>,
    /// All bytes before this offset have arrived.
    received: u64,
    /// The segments after a gap, by their offsets. Those that were sent again may overlap others.
    early: BTreeMap<u64, Vec<u8>>,
    /// The length of the stream, once its end has arrived.
    length: Option<u64>,
}

impl Receiver {
    pub(super) fn take_in(&mut self, offset: u64, bytes: Vec<u8>) {
        let known = self.early.entry(offset).or_default();
        if bytes.len() > known.len() {
            *known = bytes;
        }
        while let Some(first) = self.early.first_entry().filter(|first| *first.key() <= self.received) {
            let (offset, bytes) = first.remove_entry();
            let new = bytes.get((self.received - offset) as usize..).unwrap_or_default();
            self.inbox.extend(new);
            self.received += new.len() as u64;
        }
    }

    pub(super) const fn take_end(&mut self, length: u64) {
        self.length = Some(length);
    }

    /// Whether the whole stream has arrived.
    pub(super) fn has_end(&self) -> bool {
        self.length == Some(self.received)
    }

    pub(super) fn acknowledged(&self) -> u64 {
        self.received + u64::from(self.has_end())
    }

    pub(super) fn limit(&self) -> u64 {
        self.received - self.inbox.len() as u64 + WINDOW_BYTES
    }

    pub(super) fn unread_bytes(&self) -> usize {
        self.inbox.len()
    }

    pub(super) fn peek(&self, bytes_max: usize) -> Vec<u8> {
        super::copy_of(&self.inbox, 0..bytes_max.min(self.inbox.len()))
    }

    pub(super) fn consume(&mut self, bytes: usize) {
        self.inbox.drain(..bytes);
    }
}
