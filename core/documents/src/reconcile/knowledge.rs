//! The writes by writer and time: the index for `delta`, and the version vector that a replica sends.

use std::ops::Bound;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use serde::{Deserialize, Serialize};

use super::SessionError;
use super::wire::{Reader, put_varint};
use crate::vector::LIVES_LISTED;
use crate::{Stamp, VersionVector, Writer};

/// The maximum number of replicas that wrote, in a message.
pub(crate) const WRITERS_MAX: usize = 4_096;
/// The maximum number of single writes in a message, for all writers together.
pub(super) const EXTRAS_MAX: usize = 256;

/// The writes that a replica has: for each writer, all up to a time, and single later ones.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct Knowledge {
    /// For each writer, the time up to which the replica has all its writes.
    pub versions: VersionVector,
    /// Single later writes.
    pub extras: OrderedSet<(Writer, u64)>,
}

impl Knowledge {
    /// Whether the replica has this write.
    #[must_use]
    pub fn covers(&self, stamp: Stamp) -> bool {
        self.versions.covers(stamp) || self.extras.contains(&(stamp.writer, stamp.time))
    }

    pub(super) fn write(&self, out: &mut Vec<u8>) {
        put_varint(out, self.versions.len() as u64);
        for stamp in self.versions.iter() {
            put_varint(out, stamp.writer.number());
            put_varint(out, stamp.time);
        }
        put_varint(out, self.extras.len() as u64);
        for &(writer, time) in &self.extras {
            put_varint(out, writer.number());
            // Relative to the time in `versions`, because such writes are seldom much later.
            put_varint(out, time.wrapping_sub(self.versions.time(writer)));
        }
    }

    pub(super) fn read(body: &mut Reader<'_>) -> Result<Self, SessionError> {
        let count = body.count((WRITERS_MAX * (LIVES_LISTED + 1)) as u64)?;
        let mut stamp = || Ok(Stamp { writer: body.writer()?, time: body.varint()? });
        let versions: VersionVector = (0..count).map(|_| stamp()).collect::<Result<_, SessionError>>()?;
        let mut extras = OrderedSet::new();
        for _ in 0..body.count(EXTRAS_MAX as u64)? {
            let writer = body.writer()?;
            extras.insert((writer, versions.time(writer).wrapping_add(body.varint()?)));
        }
        Ok(Self { versions, extras })
    }
}

/// The length at which a chunk is split.
const CHUNK_MAX: usize = 128;

/// The slots of entries by writer and time, in sorted chunks, because nearly every write is added at the end.
#[derive(Clone, Debug, Default)]
pub(super) struct Writes {
    chunks: OrderedMap<(Writer, u64, u32), Chunk>,
}

#[derive(Clone, Debug, Default)]
struct Chunk {
    times: Vec<u64>,
    slots: Vec<u32>,
}

impl Writes {
    pub(super) fn insert(&mut self, stamp: Stamp, slot: u32) {
        let at = (stamp.writer, stamp.time, slot);
        let before = self.chunks.floor_mut(&at).filter(|(first, _)| first.0 == stamp.writer);
        let Some((_, chunk)) = before else {
            self.chunks.insert(at, Chunk { times: vec![stamp.time], slots: vec![slot] });
            return;
        };
        let place = chunk.place(stamp.time, slot);
        if chunk.times.len() == chunk.times.capacity() {
            chunk.times.reserve_exact(CHUNK_MAX / 8);
            chunk.slots.reserve_exact(CHUNK_MAX / 8);
        }
        chunk.times.insert(place, stamp.time);
        chunk.slots.insert(place, slot);
        if chunk.times.len() == CHUNK_MAX {
            let from = if place == CHUNK_MAX - 1 { CHUNK_MAX - 1 } else { CHUNK_MAX / 2 };
            let right = Chunk { times: chunk.times.split_off(from), slots: chunk.slots.split_off(from) };
            self.chunks.insert((stamp.writer, right.times[0], right.slots[0]), right);
        }
    }

    pub(super) fn remove(&mut self, stamp: Stamp, slot: u32) {
        let at = (stamp.writer, stamp.time, slot);
        let Some((&first, chunk)) = self.chunks.floor_mut(&at) else { return };
        let place = chunk.place(stamp.time, slot);
        if first.0 != stamp.writer
            || chunk.slots.get(place) != Some(&slot)
            || chunk.times[place] != stamp.time
        {
            return;
        }
        chunk.times.remove(place);
        chunk.slots.remove(place);
        if chunk.times.is_empty() {
            self.chunks.remove(&first);
        }
    }

    /// Whether there are any writes of this writer.
    pub(super) fn has(&self, writer: Writer) -> bool {
        self.chunks.range((writer, 0, 0)..=(writer, u64::MAX, u32::MAX)).next().is_some()
    }

    /// The latest write of a writer.
    pub(super) fn last(&self, writer: Writer) -> Option<u64> {
        let (_, chunk) = self.chunks.range((writer, 0, 0)..=(writer, u64::MAX, u32::MAX)).next_back()?;
        chunk.times.last().copied()
    }

    /// All writers, in ascending order.
    pub(super) fn writers(&self) -> impl Iterator<Item = Writer> + '_ {
        let mut next = self.chunks.keys().next().map(|first| first.0);
        std::iter::from_fn(move || {
            let writer = next?;
            let after = (Bound::Excluded((writer, u64::MAX, u32::MAX)), Bound::Unbounded);
            next = self.chunks.range(after).next().map(|(first, _)| first.0);
            Some(writer)
        })
    }

    /// The writes of a writer after a time, in order.
    pub(super) fn after(&self, writer: Writer, time: u64) -> impl Iterator<Item = (u64, u32)> + '_ {
        let from = self.chunks.range(..=(writer, time, u32::MAX)).next_back().map(|(first, _)| *first);
        let from = from.filter(|first| first.0 == writer).unwrap_or((writer, 0, 0));
        let chunks = self.chunks.range(from..=(writer, u64::MAX, u32::MAX));
        chunks.flat_map(move |(_, chunk)| {
            let first = chunk.times.partition_point(|&at| at <= time);
            chunk.times[first..].iter().copied().zip(chunk.slots[first..].iter().copied())
        })
    }
}

impl Chunk {
    fn place(&self, time: u64, slot: u32) -> usize {
        let mut place = self.times.partition_point(|&other| other < time);
        while place < self.times.len() && self.times[place] == time && self.slots[place] < slot {
            place += 1;
        }
        place
    }
}
