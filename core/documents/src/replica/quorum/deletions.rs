//! The earlier deletions on which the answer to a deletion rests.
//!
//! A client repeats a deletion that got too few copies. The replica then finds nothing to delete, and the client takes that for
//! success. So such an answer, too, waits until the tombstones have their copies.

use crate::replica::Replica;
use crate::replica::messages::Command;
use crate::store::Change;
use crate::{DocumentId, Name};

/// What a deletion is meant to remove.
pub(in crate::replica) enum Target {
    Collection(Name),
    Document(Name, DocumentId),
    /// Documents with a certain content. A tombstone has no content, so any tombstone may be one of theirs.
    Matching(Name),
}

impl Target {
    /// None if the command is not a deletion.
    pub(in crate::replica) fn of(command: &Command) -> Option<Self> {
        match command {
            Command::DeleteCollection { collection } => Some(Self::Collection(collection.clone())),
            Command::DeleteDocument { collection, id, .. } => Some(Self::Document(collection.clone(), *id)),
            Command::DeleteMatching { collection, .. } => Some(Self::Matching(collection.clone())),
            _ => None,
        }
    }
}

/// Says that all tombstones of a collection, up to a change of the store, have a given number of copies.
#[derive(Clone, Debug, serde::Serialize)]
pub(in crate::replica) struct CopiedTombstones {
    pub(in crate::replica) collection: Name,
    pub(in crate::replica) copies: u32,
    pub(in crate::replica) arrival: u64,
}

impl Replica {
    /// The deletions that may have removed the target already, and may have fewer copies.
    pub(in crate::replica) fn earlier_deletions(&self, target: &Target, copies: u32) -> Vec<Change> {
        let (Target::Collection(name) | Target::Document(name, _) | Target::Matching(name)) = target;
        let Some((_, state)) = self.store.collection_states().find(|(other, _)| *other == name) else {
            return Vec::new();
        };
        if state.created.is_none() {
            return vec![Change::Collection { name: name.clone(), state: state.clone() }];
        }
        let epoch = state.epoch;
        let copied = self.copied_up_to(name, copies);
        let uncopied_tombstone = |id: DocumentId| {
            let state = self.store.state(name.as_str(), id)?;
            let is_uncopied = !state.is_alive() && self.store.arrival(name.as_str(), id)? > copied;
            is_uncopied.then(|| Change::Document {
                collection: name.clone(),
                epoch,
                id,
                state: state.clone(),
            })
        };
        match target {
            Target::Collection(_) => Vec::new(),
            Target::Document(_, id) => uncopied_tombstone(*id).into_iter().collect(),
            Target::Matching(_) => {
                self.store.tombstones(name.as_str()).filter_map(|(_, id)| uncopied_tombstone(id)).collect()
            }
        }
    }

    /// Saves the next deletion by content from sending these tombstones again.
    pub(in crate::replica) fn note_copied(
        &mut self,
        CopiedTombstones { collection, copies, arrival }: CopiedTombstones,
    ) {
        let known = self.copied_tombstones.entry((collection, copies)).or_default();
        *known = arrival.max(*known);
    }

    /// The change of the store up to which all tombstones of a collection are known to have this number of copies.
    fn copied_up_to(&self, collection: &Name, copies: u32) -> u64 {
        let by_deletions = self.copied_tombstones.get(&(collection.clone(), copies)).copied().unwrap_or(0);
        let acknowledged = |member| self.acknowledged.get(&(collection.clone(), member)).copied();
        let mut arrivals: Vec<u64> = self.others.iter().filter_map(acknowledged).collect();
        // This replica has one of the copies.
        let needed = (copies as usize).saturating_sub(1).max(1);
        arrivals.sort_unstable();
        arrivals.iter().nth_back(needed - 1).map_or(by_deletions, |arrival| by_deletions.max(*arrival))
    }
}
