//! Reads many documents of a collection. A full merge goes through all of them in the order of their ids, which needs no search.

use seedbed_contract::Time;
use seedbed_contract::ordered::Iter;

use super::Store;
use super::index::{CollectionIndex, IndexEntry};
use crate::{DocumentId, DocumentState, Name, Stamp};

/// Finds documents by their ids, in any order. The one that follows the last one is found at once.
pub(crate) struct Cursor<'a> {
    /// `None` if the collection does not exist.
    index: Option<&'a CollectionIndex>,
    following: Option<Iter<'a, DocumentId, IndexEntry>>,
}

impl<'a> Cursor<'a> {
    /// The state of a document or tombstone.
    #[inline]
    pub(crate) fn state(&mut self, id: DocumentId) -> Option<&'a DocumentState> {
        match self.following.as_mut().and_then(Iterator::next) {
            Some((next, entry)) if *next == id => Some(&entry.state),
            _ => self.seek(id),
        }
    }

    fn seek(&mut self, id: DocumentId) -> Option<&'a DocumentState> {
        let (found, entry) = self.following.insert(self.index?.starting_at(id)).next()?;
        (*found == id).then_some(&entry.state)
    }
}

impl Store {
    pub(crate) fn cursor(&self, name: &Name) -> Cursor<'_> {
        Cursor { index: self.collections.get(name).map(|stored| &stored.index), following: None }
    }

    /// All documents and tombstones, or those after `after`, in the order of their ids.
    pub(crate) fn entries_after<'a>(
        &'a self,
        name: &Name,
        after: Option<DocumentId>,
    ) -> impl Iterator<Item = (DocumentId, &'a DocumentState)> + use<'a> {
        let entries =
            self.collections.get(name).map(|stored| stored.index.starting_at(after.unwrap_or_default()));
        entries
            .into_iter()
            .flatten()
            .skip_while(move |(id, _)| Some(**id) == after)
            .map(|(id, entry)| (*id, &entry.state))
    }

    /// Counts documents from the front for which [`apply`](Self::apply) is sure to return `Ok(None)`.
    pub(crate) fn count_known(
        &self,
        name: &Name,
        epoch: Stamp,
        documents: &[(DocumentId, DocumentState)],
        wall: Time,
    ) -> usize {
        // The clock has passed every stamp in the store. So if it is not too far ahead, none of them is.
        let accepts_own_stamps = !self.has_own_clock && self.clock().time <= self.latest_allowed(wall);
        if !accepts_own_stamps || self.collections.get(name).is_none_or(|stored| stored.state.epoch != epoch)
        {
            return 0;
        }
        let mut cursor = self.cursor(name);
        documents.iter().take_while(|(id, state)| cursor.state(*id) == Some(state) && state.fits(*id)).count()
    }
}
