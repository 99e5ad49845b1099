//! The undo log: what the latest changes have replaced.
//!
//! A store is ahead of its disk. If the disk refuses a change, this log gives back the store as the disk has it.

use std::collections::VecDeque;

use super::index::{CollectionIndex, IndexEntry};
use super::{Change, Deletion, Store};
use crate::{CollectionState, DocumentId, Name};

/// The maximum size of the replaced documents, in bytes.
const UNDO_BYTES_MAX: u64 = 64 << 20;

#[derive(Clone, Debug, Default)]
pub(super) struct UndoLog {
    /// The number of changes to which the log reaches back. `None` if the store keeps no log.
    reach: Option<u64>,
    /// Each with the number of the change that has replaced it, the oldest first. A new document or collection has replaced nothing.
    entries: VecDeque<(u64, Replaced)>,
    bytes: u64,
}

/// Stores with the same content are equal, whatever it has replaced.
impl PartialEq for UndoLog {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

#[derive(Clone, Debug)]
pub(super) enum Replaced {
    Document(Name, DocumentId, IndexEntry),
    /// What the feed had of a document that exists again: the number of its change, its deletion, and its name.
    Deletion(Name, Box<(u64, Deletion, Option<String>)>),
    /// The state of a collection, and the number of its change.
    Collection(Name, Box<(CollectionState, u64)>),
    /// The documents of a deleted collection.
    Documents(Name, Box<CollectionIndex>),
    /// All that `overwrite` has replaced.
    Store(Box<Store>),
}

impl Replaced {
    fn bytes(&self) -> u64 {
        match self {
            Self::Document(_, _, entry) => (size_of::<Self>() + entry.state.as_bytes().len()) as u64,
            Self::Store(store) => store.memory,
            // A deleted collection takes no more memory than it had, and is what an operator deletes to make room.
            Self::Deletion(..) | Self::Collection(..) | Self::Documents(..) => 0,
        }
    }
}

impl UndoLog {
    pub(super) fn push(&mut self, arrival: u64, replaced: Replaced) {
        if self.reach.is_some() {
            self.bytes += replaced.bytes();
            self.entries.push_back((arrival, replaced));
        }
    }
}

impl Store {
    /// Begins to keep what changes replace. The caller must [shorten](Self::shorten_undo_log) the log now and then.
    pub(crate) fn begin_undo_log(&mut self) {
        self.undo.reach = Some(self.arrivals);
    }

    /// Forgets how to undo this number of changes, and more if the log is too large.
    #[inline]
    pub(crate) fn shorten_undo_log(&mut self, arrivals: u64) {
        let UndoLog { reach: Some(reach), entries, bytes } = &mut self.undo else { return };
        while let Some((arrival, replaced)) =
            entries.pop_front_if(|(arrival, _)| *arrival <= arrivals || *bytes > UNDO_BYTES_MAX)
        {
            *bytes -= replaced.bytes();
            *reach = arrival;
        }
    }

    /// Takes the place of a store, and continues its undo log.
    pub(crate) fn supersede(&mut self, mut old: Self) {
        self.undo = std::mem::take(&mut old.undo);
        self.undo.push(self.arrivals, Replaced::Store(Box::new(old)));
    }

    /// What a change is about to replace, if the store keeps that.
    pub(super) fn replaced_by(&self, change: &Change) -> Option<Replaced> {
        self.undo.reach?;
        let (Change::Collection { name, .. } | Change::Document { collection: name, .. }) = change;
        let stored = self.collections.get(name)?;
        let &Change::Document { id, .. } = change else {
            return Some(Replaced::Collection(
                name.clone(),
                Box::new((stored.state.clone(), stored.arrival)),
            ));
        };
        if let Some(entry) = stored.index.get(id) {
            return Some(Replaced::Document(name.clone(), id, entry.clone()));
        }
        let deletions = stored.index.deletions();
        let deletion = (deletions.arrival_of(id)?, *deletions.of(id)?, deletions.name_of(id));
        Some(Replaced::Deletion(name.clone(), Box::new(deletion)))
    }

    /// What readers saw after this number of changes. `None` if the undo log does not reach back so far.
    pub(crate) fn as_of(&self, arrivals: u64) -> Option<Self> {
        self.undo.reach.filter(|reach| *reach <= arrivals)?;
        let mut earlier = Self {
            arrivals,
            clock: self.clock,
            lives: self.lives.clone(),
            collections: self.collections.clone(),
            ..self.emptied()
        };
        let undone = self.undo.entries.iter().rev().take_while(|(arrival, _)| *arrival > arrivals);
        undone.for_each(|(_, replaced)| earlier.put_back(replaced.clone()));
        earlier.collections.retain(|_, stored| stored.arrival <= arrivals);
        earlier.collections.values_mut().for_each(|stored| stored.index.remove_after(arrivals));
        earlier.memory = earlier.collections.values().map(|stored| stored.index.memory()).sum();
        Some(earlier)
    }

    fn put_back(&mut self, replaced: Replaced) {
        match replaced {
            Replaced::Document(name, id, IndexEntry { state, arrival }) => {
                self.collections.entry(name).or_default().index.put(id, state, arrival);
            }
            Replaced::Deletion(name, deletion) => {
                let (arrival, deletion, key) = *deletion;
                let deletions = self.collections.entry(name).or_default().index.deletions_mut();
                deletions.resume(0, &[(arrival, deletion)]);
                key.into_iter().for_each(|key| deletions.name(deletion.id, &key));
            }
            Replaced::Collection(name, old) => {
                let stored = self.collections.entry(name).or_default();
                (stored.state, stored.arrival) = *old;
            }
            Replaced::Documents(name, index) => self.collections.entry(name).or_default().index = *index,
            Replaced::Store(store) => (self.lives, self.collections) = (store.lives, store.collections),
        }
    }
}
