//! Puts the segments of a connection in order, and keeps their bytes until the program reads them.

use std::collections::{BTreeMap, VecDeque};

use super::WINDOW_BYTES;
use crate::net::packet::{BLOCKS_MAX, Block};

#[derive(Debug, Default)]
pub(super) struct Receiver {
    inbox: VecDeque<u8>,
    /// All bytes before this offset have arrived.
    received: u64,
    /// The segments after a gap, by their offsets. Those that were sent again may overlap others.
    early: BTreeMap<u64, Vec<u8>>,
    /// The same without their bytes, and with the end of the stream: the end of each stretch without a gap, by its start.
    stretches: BTreeMap<u64, u64>,
    /// The stretches that have grown last, the latest one first. Each is acknowledged several times, in case of loss.
    blocks: VecDeque<Block>,
    /// The length of the stream, once its end has arrived.
    length: Option<u64>,
}

impl Receiver {
    pub(super) fn take_in(&mut self, offset: u64, bytes: Vec<u8>) {
        let end = offset + bytes.len() as u64;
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
        self.note_arrival(Block { start: offset, end });
    }

    pub(super) fn take_end(&mut self, length: u64) {
        self.length = Some(length);
        self.note_arrival(Block { start: length, end: length + 1 });
    }

    fn note_arrival(&mut self, mut new: Block) {
        let acknowledged = self.acknowledged();
        if new.start > acknowledged {
            while let Some((&start, &end)) =
                self.stretches.range(..=new.end).next_back().filter(|(_, end)| **end >= new.start)
            {
                self.stretches.remove(&start);
                new = Block { start: start.min(new.start), end: end.max(new.end) };
            }
            self.stretches.insert(new.start, new.end);
            self.blocks.retain(|old| !(new.start..new.end).contains(&old.start));
            self.blocks.push_front(new);
            self.blocks.truncate(BLOCKS_MAX);
        }
        self.stretches.extract_if(..=acknowledged, |_, _| true).for_each(drop);
        self.blocks.retain(|block| block.start > acknowledged);
    }

    /// Whether something has arrived, and something before it has not.
    pub(super) fn has_gap(&self) -> bool {
        !self.stretches.is_empty()
    }

    /// The selective acknowledgements.
    pub(super) fn blocks(&self) -> [Option<Block>; BLOCKS_MAX] {
        std::array::from_fn(|place| self.blocks.get(place).copied())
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
