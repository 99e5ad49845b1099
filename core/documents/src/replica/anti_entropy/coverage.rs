//! Whether one replica has all that another one had at some moment. A node that leaves a cloud waits for that.

use serde::{Deserialize, Serialize};

use crate::collection::CollectionState;
use crate::replica::Replica;
use crate::{Name, VersionVector};

/// The collections of a replica, and the writes that it has in each.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Coverage(Vec<Covered>);

#[derive(Clone, Debug, Deserialize, Serialize)]
struct Covered {
    name: Name,
    state: CollectionState,
    /// None if the collection is deleted, and no document has outlived it.
    versions: Option<VersionVector>,
}

impl Replica {
    /// What this replica has now.
    #[must_use]
    pub fn coverage(&self) -> Coverage {
        let covered = |(name, state): (&Name, &CollectionState)| Covered {
            name: name.clone(),
            state: state.clone(),
            versions: self
                .indexes
                .get(name)
                .filter(|_| state.created.is_some() || self.count_documents(name) > 0)
                .map(|index| index.set.versions().clone()),
        };
        Coverage(self.store.collection_states().map(covered).collect())
    }

    /// Whether this replica has all of that, or something later in its place.
    #[must_use]
    pub fn covers(&self, other: &Coverage) -> bool {
        let own = self.coverage().0;
        other.0.iter().all(|theirs| {
            let Ok(place) = own.binary_search_by(|own| own.name.cmp(&theirs.name)) else { return false };
            let own = &own[place];
            let has_writes = match (&own.versions, &theirs.versions) {
                // Later writes may outlive the deletion. The other replica tells which, once it has heard of that.
                (_, Some(versions)) if own.state.epoch > theirs.state.epoch => {
                    versions.latest() < own.state.epoch
                }
                (Some(own), Some(theirs)) => own.includes(theirs),
                (_, theirs) => theirs.is_none(),
            };
            has_writes && !own.state.clone().join(&theirs.state)
        })
    }
}
