//! Whether the answer to a read has a certain write.

use super::history::Deleted;
use crate::reconcile::Method;
use crate::replica::Replica;
use crate::{DocumentState, Name, Pointer, Stamp, VersionVector, Writer};

/// The answer to a read.
#[derive(Clone, Debug)]
pub(super) struct Reading<'a> {
    /// The document and its version vector; none for "no such document".
    document: Option<(&'a DocumentState, VersionVector)>,
    deleted: Option<&'a Deleted>,
}

/// Writes of a document of which each implies the earlier ones: an answer that has one has those, too.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Lane {
    writer: Writer,
    /// None for all writes of the writer. With `overwrite`, a version vector may cover a write that was discarded. So the
    /// writes of each path have a lane as well.
    path: Option<Box<Pointer>>,
    overruled: Option<Overruled>,
}

/// The kind of an [overruled](super::overruled) write. Its lane has the stamps of the winners, which an answer must have replaced.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Overruled {
    Write,
    Deletion,
}

/// A write in one of its lanes.
#[derive(Clone, Debug)]
pub(super) struct Mark {
    pub(super) lane: Lane,
    pub(super) time: u64,
}

impl<'a> Reading<'a> {
    /// The answer of a replica with this state.
    pub(super) fn new(state: Option<&'a DocumentState>, deleted: Option<&'a Deleted>) -> Self {
        Self { document: state.filter(|state| state.is_alive()).map(|state| (state, state.seen())), deleted }
    }

    /// Whether the answer has merged a write, even if that lost. Tombstones are removed, so no state may be left to show a
    /// deleted write. The answer then must only show nothing from before that write.
    pub(super) fn has(&self, lane: &Lane, time: u64) -> bool {
        let stamp = Stamp { time, writer: lane.writer };
        let is_deleted = || self.deleted.is_some_and(|deleted| deleted.writes.covers(stamp));
        match (&self.document, &lane.path) {
            (None, _) if lane.overruled.is_some() => {
                let epoch = self.deleted.map_or(Stamp::ZERO, |deleted| deleted.latest_epoch);
                lane.overruled == Some(Overruled::Deletion) || epoch == Stamp::ZERO || epoch > stamp
            }
            (Some((state, _)), Some(path)) if lane.overruled.is_some() => {
                state.written_last(path) > stamp || state.collected_up_to() > time
            }
            (None, _) => is_deleted(),
            (Some((state, seen)), None) => seen.covers(stamp) || is_deleted() && state.put_at() > stamp,
            (Some((state, _)), Some(path)) => {
                state.written_last(path) >= stamp || state.may_have_collected(stamp)
            }
        }
    }
}

impl Reading<'_> {
    /// Of a write that the answer lacks: whether the answer shows nothing later at one of its paths. No paths stand for the whole document.
    pub(super) fn is_older_than(&self, lane: &Lane, time: u64, paths: &[Pointer]) -> bool {
        let stamp = Stamp { time, writer: lane.writer };
        match &self.document {
            // In the lane of one path, to lack a write is to show an older value.
            Some((state, _)) if lane.path.is_none() => match paths {
                [] => state.put_at() < stamp,
                paths => paths.iter().any(|path| state.written_last(path) < stamp),
            },
            _ => true,
        }
    }
}

impl Mark {
    /// The marks of a write of these paths.
    pub(super) fn of_write(
        stamp: Stamp,
        paths: &[Pointer],
        collection: &Name,
        replica: &Replica,
    ) -> Vec<Self> {
        let mut marks = vec![Self::new(stamp, None)];
        if overwrites(replica) {
            let registers = paths.iter().filter(|path| is_register(path, collection, replica));
            marks.extend(registers.map(|path| Self::new(stamp, Some(path.clone()))));
        }
        marks
    }

    /// The marks of the latest writes in a document or tombstone.
    pub(super) fn of_state(state: &DocumentState, replica: &Replica) -> Vec<Self> {
        let mut marks: Vec<Self> = state.seen().writes().map(|stamp| Self::new(stamp, None)).collect();
        if overwrites(replica) && state.is_alive() {
            marks.extend(state.stamps().into_iter().map(|(path, stamp)| Self::new(stamp, Some(path))));
        }
        marks
    }

    /// The mark of a write that has lost this path to an earlier one.
    pub(super) fn of_overruled(winner: Stamp, path: Pointer, is_deletion: bool) -> Self {
        let mut mark = Self::new(winner, Some(path));
        mark.lane.overruled = Some(if is_deletion { Overruled::Deletion } else { Overruled::Write });
        mark
    }

    /// For the mark of an overruled write, the write that has won.
    pub(super) fn winner(&self) -> Option<Stamp> {
        self.lane.overruled.map(|_| Stamp { time: self.time, writer: self.lane.writer })
    }

    /// Whether it marks this write, or a later one of its writer.
    pub(super) fn covers(&self, write: Stamp) -> bool {
        self.lane.overruled.is_none() && self.lane.writer == write.writer && self.time >= write.time
    }

    fn new(Stamp { time, writer }: Stamp, path: Option<Pointer>) -> Self {
        Self { lane: Lane { writer, path: path.map(Box::new), overruled: None }, time }
    }
}

fn overwrites(replica: &Replica) -> bool {
    replica.configuration().parameters.method == Method::Overwrite
}

/// Whether stamps decide the value at a path. In the fields of a schema, they do not.
pub(super) fn is_register(path: &Pointer, collection: &Name, replica: &Replica) -> bool {
    let found = replica.store().collections().find(|(name, _)| *name == collection);
    found.is_none_or(|(_, schema)| schema.kind(path.path()).is_none())
}
