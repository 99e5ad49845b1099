//! The bytes that a program has written to a connection, until the peer acknowledges them.

use std::collections::VecDeque;
use std::ops::Range;

use super::{SEGMENT_BYTES_MAX, WINDOW_BYTES};

/// Linux lets the buffer of a busy connection grow to about this size.
pub(super) const BUFFER_BYTES: usize = 2 << 20;

#[derive(Debug)]
pub(super) struct Sender {
    /// The bytes from `acknowledged` on.
    buffer: VecDeque<u8>,
    acknowledged: u64,
    /// The offset of the first byte that was never sent.
    next: u64,
    /// The offset after the last written byte.
    written: u64,
    /// Where the writes end that are not wholly sent. Each write begins a segment, so that a person can read it.
    write_ends: VecDeque<u64>,
    /// The peer has room for all before this offset.
    limit: u64,
    is_shut: bool,
}

/// The payload of a segment.
pub(super) struct Piece {
    pub(super) offset: u64,
    /// Empty for the end of the stream.
    pub(super) bytes: Vec<u8>,
}

impl Piece {
    /// The end of the stream counts as one byte.
    pub(super) fn offsets(&self) -> Range<u64> {
        self.offset..self.offset + self.bytes.len().max(1) as u64
    }
}

impl Sender {
    pub(super) const fn new() -> Self {
        Self {
            buffer: VecDeque::new(),
            acknowledged: 0,
            next: 0,
            written: 0,
            write_ends: VecDeque::new(),
            limit: WINDOW_BYTES,
            is_shut: false,
        }
    }

    pub(super) fn room(&self) -> usize {
        BUFFER_BYTES - self.buffer.len()
    }

    pub(super) fn unacknowledged_bytes(&self) -> usize {
        self.buffer.len()
    }

    /// With `joins`, the bytes share a segment with the write before, unless that has left.
    pub(super) fn write(&mut self, bytes: &[u8], joins: bool) {
        assert!(!self.is_shut && bytes.len() <= self.room());
        if bytes.is_empty() {
            return;
        }
        self.buffer.extend(bytes);
        self.written += bytes.len() as u64;
        if joins {
            self.write_ends.pop_back();
        }
        self.write_ends.push_back(self.written);
    }

    pub(super) const fn shut(&mut self) {
        self.is_shut = true;
    }

    pub(super) const fn is_shut(&self) -> bool {
        self.is_shut
    }

    /// Whether the peer has acknowledged the end of the stream.
    pub(super) const fn is_done(&self) -> bool {
        self.acknowledged > self.written
    }

    pub(super) const fn next(&self) -> u64 {
        self.next
    }

    pub(super) const fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    pub(super) const fn has_in_flight(&self) -> bool {
        self.acknowledged < self.next
    }

    /// Whether it has bytes for which the peer has no room.
    pub(super) const fn is_blocked(&self) -> bool {
        self.next < self.written && self.next >= self.limit
    }

    /// The next piece that was never sent, if the peer has room for it.
    pub(super) fn take_new(&mut self) -> Option<Piece> {
        let offset = self.next;
        if offset == self.written && self.is_shut {
            self.next += 1;
            return Some(Piece { offset, bytes: Vec::new() });
        }
        let write_end = *self.write_ends.front().filter(|_| offset < self.limit)?;
        self.next = write_end.min(self.limit).min(offset + SEGMENT_BYTES_MAX);
        self.write_ends.pop_front_if(|end| *end == self.next);
        Some(self.piece(offset, self.next))
    }

    /// The pieces that send these segments again. As on Linux, neighbours are joined, as far as one segment holds them.
    pub(super) fn pieces_of(
        &self,
        segments: impl Iterator<Item = Range<u64>>,
    ) -> impl Iterator<Item = Piece> {
        let mut segments = segments.peekable();
        std::iter::from_fn(move || {
            let Range { start, mut end } = segments.next()?;
            // The end of the stream is a segment of its own.
            let end_max = self.written.min(start + SEGMENT_BYTES_MAX);
            while let Some(next) = segments.next_if(|next| next.start == end && next.end <= end_max) {
                end = next.end;
            }
            Some(self.piece(start, end.min(self.written)))
        })
    }

    fn piece(&self, offset: u64, end: u64) -> Piece {
        let places = (offset - self.acknowledged) as usize..(end - self.acknowledged) as usize;
        Piece { offset, bytes: super::copy_of(&self.buffer, places) }
    }

    /// Takes in what the peer has said. Returns whether it acknowledges anything new.
    pub(super) fn hear(&mut self, acknowledged: u64, limit: u64) -> bool {
        self.limit = self.limit.max(limit);
        if acknowledged <= self.acknowledged || acknowledged > self.next {
            return false;
        }
        self.buffer.drain(..(acknowledged.min(self.written) - self.acknowledged) as usize);
        self.acknowledged = acknowledged;
        true
    }
}
