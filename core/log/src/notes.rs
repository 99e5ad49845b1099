//! Notes: the metadata that a replica stores besides its entries and votes. They are [lazy](seedbed_contract::Protocol::is_lazy)
//! records, so no client waits for them.
//!
//! On disk, a note is a [`Record::Page`] of generation 0. No checkpoint has that generation, so release 231e01b skips it, and a
//! node can go back to that release in the middle of an upgrade.

use seedbed_contract::{Machine, Occasion};
use seedbed_core_elections::raft::Position;
use serde::{Deserialize, Serialize};

use super::disk::generation_tag;
use super::group::{Cx, Group};
use super::lineage::Lineage;
use super::messages::Record;

const NOTE_GENERATION: u32 = 0;

#[derive(Deserialize, Serialize)]
enum Note {
    /// The last entry that the node knows to be committed.
    Committed(Position),
    Lineage(Lineage),
    History(DiskHistory),
    /// The circumstances of one start, which the driver supplies.
    Occasion(Occasion),
    /// The same if the disk [may have been erased](Occasion::may_be_erased).
    OccasionOfUnprovenDisk(Occasion),
}

/// A note, and the generation under whose tag it is stored.
#[derive(Deserialize, Serialize)]
struct NoteRecord {
    generation: u32,
    note: Note,
}

/// A node's stored record of the losses and restores of its disk.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct DiskHistory {
    pub(super) trust: RecordedTrust,
    /// The id of the latest restore that the node has heard of.
    pub(super) restore_id: Option<u64>,
    /// The highest version that may have been handed out for a write that is lost.
    pub(super) version_floor: u64,
}

/// A disk's own record of whether it holds all votes and entries that its node has acknowledged.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) enum RecordedTrust {
    /// The disk is intact, if its log reaches this position.
    Whole { from: Position },
    /// The disk was empty or restored, and the node has not caught up yet.
    Recovering { has_seen_log: bool },
}

impl Default for RecordedTrust {
    fn default() -> Self {
        Self::Whole { from: Position::default() }
    }
}

/// The notes that a node finds when it starts.
#[derive(Debug, Default)]
pub(super) struct Notes {
    /// The noted commits, in ascending order. A leader may know an entry as committed that has not reached its own disk.
    pub(super) committed: Vec<Position>,
    pub(super) lineage: Lineage,
    pub(super) history: Option<DiskHistory>,
    pub(super) occasion: Occasion,
    /// The oldest generation that holds a note.
    pub(super) oldest: Option<u32>,
}

impl Notes {
    /// Takes the notes out of a log. Returns `None` if this program cannot read one of them.
    pub(super) fn extract_from<E>(log: &mut Vec<Record<E>>) -> Option<Self> {
        let mut notes = Self::default();
        for record in log.extract_if(.., |record| record.is_note()) {
            let Record::Page { bytes, .. } = record else { continue };
            let NoteRecord { generation, note } = postcard::from_bytes(&bytes).ok()?;
            match note {
                Note::Committed(position) => notes.committed.push(position),
                Note::Lineage(lineage) => notes.lineage = lineage,
                Note::History(history) => notes.history = Some(history),
                Note::Occasion(occasion) => {
                    notes.occasion = occasion;
                    continue;
                }
                Note::OccasionOfUnprovenDisk(occasion) => {
                    notes.occasion = Occasion { may_be_erased: true, ..occasion };
                    continue;
                }
            }
            notes.oldest.get_or_insert(generation);
        }
        Some(notes)
    }
}

impl<E> Record<E> {
    /// Whether this record is a note. A protocol that embeds a log returns this from
    /// [`Protocol::is_lazy`](seedbed_contract::Protocol::is_lazy).
    #[must_use]
    pub const fn is_note(&self) -> bool {
        matches!(self, Self::Page { generation: NOTE_GENERATION, .. })
    }

    /// The record that tells a log of the circumstances of its start. A protocol that embeds a log returns it from
    /// [`Protocol::start_record`](seedbed_contract::Protocol::start_record).
    #[must_use]
    pub fn of_occasion(occasion: Occasion) -> Option<Self> {
        let note = if occasion.may_be_erased { Note::OccasionOfUnprovenDisk } else { Note::Occasion };
        Self::from_note(NoteRecord { generation: 0, note: note(occasion) })
    }

    fn from_note(record: NoteRecord) -> Option<Self> {
        let bytes = postcard::to_vec(&record).ok()?.into();
        Some(Self::Page { generation: NOTE_GENERATION, bytes })
    }
}

impl<M: Machine> Group<M> {
    pub(super) fn persist_commit(&self, cx: &mut Cx<'_, M>) {
        // Such notes would pile up in front of a full disk. All notes are written anew when it has room.
        if !self.disk.is_full {
            self.persist_note(Note::Committed(self.known_commit()), cx);
        }
    }

    pub(super) fn persist_lineage(&self, cx: &mut Cx<'_, M>) {
        self.persist_note(Note::Lineage(self.lineage.clone()), cx);
    }

    pub(super) fn persist_disk_history(&self, cx: &mut Cx<'_, M>) {
        self.persist_note(Note::History(self.history), cx);
    }

    /// Writes all notes anew, because the earlier ones are about to be removed, or a full disk may have dropped them.
    pub(super) fn persist_all_notes(&self, cx: &mut Cx<'_, M>) {
        self.persist_disk_history(cx);
        self.persist_lineage(cx);
        self.persist_note(Note::Committed(self.known_commit()), cx);
    }

    fn persist_note(&self, note: Note, cx: &mut Cx<'_, M>) {
        let generation = self.disk.generation();
        if self.handles_disk_loss()
            && let Some(record) = Record::from_note(NoteRecord { generation, note })
        {
            cx.persist_in(generation_tag(generation), record);
        }
    }
}
