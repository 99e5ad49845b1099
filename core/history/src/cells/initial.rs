//! What a key holds that nobody has written, and what it holds after a delete.
//!
//! That is `nil` if any read returns `nil`. Many systems have no `nil`, and tell an empty text or 0 instead. One value
//! counts for all keys of a history.

use std::collections::BTreeSet;

use crate::History;
use crate::record::{Fate, Kind, NONE};
use crate::value::Id;

/// An operation that has found a value which may stand for a missing key.
struct Sighting {
    value: Id,
    row: usize,
    /// Whether it came after a delete, on a key to which somebody has written the same value. So it may as well be stale.
    is_doubtful: bool,
}

impl History {
    /// The values that keys may have had at first. There is at least one.
    pub(super) fn initial_values(&self) -> Vec<Id> {
        if let Some(initial) = self.initial {
            return vec![initial];
        }
        let sightings = self.sightings();
        let is_seen = |value: &Id| sightings.iter().any(|seen| seen.value == *value && !seen.is_doubtful);
        let mut values: Vec<Id> = self.blanks().filter(is_seen).collect();
        // A refused cas has seen what was not there.
        let is_refused = self.rows.iter().any(|row| row.kind == Kind::Swap && row.fate == Fate::Refused);
        if values.is_empty() || (is_refused && !values.contains(&Id::ABSENT)) {
            values.push(Id::ABSENT);
        }
        values
    }

    /// Another value that missing keys may read as, though nothing shows it; and a row that has found this value.
    pub(crate) fn doubtful_initial(&self) -> Option<(Id, usize)> {
        let sightings = if self.initial.is_none() { self.sightings() } else { Vec::new() };
        let first = sightings.first().filter(|_| sightings.iter().all(|seen| seen.is_doubtful))?;
        Some((first.value, first.row))
    }

    /// Whether a key may hold this value without a write.
    pub(crate) fn is_initial(&self, value: Id) -> bool {
        self.initial == Some(value) || self.blanks().any(|blank| blank == value)
    }

    /// The history in which deletes leave the initial value, if that is not `nil` and stands for a missing key.
    pub(super) fn with_deletes_to(&self, initial: Id) -> Option<Self> {
        let is_missing = initial != Id::ABSENT && self.blanks().any(|blank| blank == initial);
        if !is_missing || !self.rows.iter().any(|row| row.is_delete) || self.has_read_nil() {
            return None;
        }
        let mut history = self.clone();
        history.rows.iter_mut().filter(|row| row.is_delete).for_each(|row| row.value = initial);
        Some(history)
    }

    /// The values that can stand for a missing key.
    fn blanks(&self) -> impl Iterator<Item = Id> + use<> {
        [Some(Id::ABSENT), self.texts.known(""), Id::number(0)].into_iter().flatten()
    }

    fn has_read_nil(&self) -> bool {
        self.rows.iter().any(|row| row.has_read() && row.value == Id::ABSENT)
    }

    /// The operations that have found such a value while their key may have been missing.
    fn sightings(&self) -> Vec<Sighting> {
        if self.has_read_nil() {
            return Vec::new();
        }
        let blanks: Vec<Id> = self.blanks().collect();
        // Of each key: when it was certainly written, and when it may have been deleted.
        let (mut written_at, mut deleted_at) = (vec![NONE; self.keys()], vec![NONE; self.keys()]);
        let mut written_blanks = BTreeSet::new();
        for row in self.rows.iter().filter(|row| row.may_have_written()) {
            let key = row.key as usize;
            written_at[key] = written_at[key].min(row.end);
            if row.is_delete {
                deleted_at[key] = deleted_at[key].min(row.call);
            } else if blanks.contains(&row.value) {
                written_blanks.insert((row.key, row.value));
            }
        }
        let mut sightings = Vec::new();
        for (number, row) in self.rows.iter().enumerate() {
            let Some(value) = row.found().filter(|value| blanks.contains(value)) else { continue };
            let key = row.key as usize;
            let is_early = row.call <= written_at[key];
            if is_early || (deleted_at[key] != NONE && deleted_at[key] <= row.end) {
                let is_doubtful = !is_early && written_blanks.contains(&(row.key, value));
                sightings.push(Sighting { value, row: number, is_doubtful });
            }
        }
        sightings
    }
}
