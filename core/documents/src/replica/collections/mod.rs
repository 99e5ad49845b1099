//! Concurrent creations and deletions of a collection: what they replace or discard, and how an owner restores a schema.

mod reports;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Context, Duration, NodeId, Time};

use super::Replica;
use crate::store::{Change, Record};
use crate::{CollectionState, DocumentId, DocumentState, Name, Refusal, Schema, Stamp, Writer};

/// The members of a new cluster agree on their version a moment after they have connected. So a deletion waits this long before it
/// discards later documents by the earlier rules.
const AGREEMENT: Duration = Duration::from_secs(5);

/// What an operator must learn about the collections.
#[derive(Clone, Debug, Default)]
pub(super) struct Conflicts {
    /// The creation whose schema a concurrent one has replaced. It stays until an owner has chosen between them.
    pub(super) replaced: OrderedMap<Name, (Stamp, Schema)>,
    /// The latest deletion by another replica, in this life.
    pub(super) deletions: OrderedMap<Name, Discarded>,
    /// The number of merges in this life that have discarded writes, because the creations disagreed on `deletes`.
    pub(super) defeated: OrderedMap<Name, u64>,
    /// When a deletion first had to wait for the agreement.
    deferred: OrderedMap<Name, Time>,
}

/// What the deletion of a collection has discarded here.
#[derive(Clone, Copy, Debug)]
pub(super) struct Discarded {
    pub(super) deletion: Stamp,
    pub(super) documents: usize,
    /// Whether this replica had not synced the collection with the deleting one on their present connection.
    pub(super) was_cut_off: bool,
}

impl Conflicts {
    pub(super) fn replaced_schema(&self, collection: &Name) -> Option<&Schema> {
        self.replaced.get(collection).map(|(_, schema)| schema)
    }
}

impl Replica {
    /// Merges another replica's state of a collection. Returns whether anything is new.
    pub(super) fn merge_collection(
        &mut self,
        name: &Name,
        state: &CollectionState,
        cx: &mut Context<'_, Self>,
    ) -> Result<bool, Refusal> {
        let change = Change::Collection { name: name.clone(), state: state.clone() };
        let Some(before) = self.store.collection_state(name).filter(|_| self.is_mended).cloned() else {
            return self.merge_change(&change, cx);
        };
        let ends_later_life = || {
            let is_later =
                |(created, _): &(Stamp, Schema)| before.epoch < state.epoch && state.epoch < *created;
            before.created.as_ref().is_some_and(is_later) || !self.store.survivors(&change).is_empty()
        };
        if self.store.has_earlier_rules && ends_later_life() {
            let since = *self.conflicts.deferred.entry(name.clone()).or_insert(cx.now);
            if cx.now.since(since) < AGREEMENT {
                // The next session brings the deletion again.
                return Err(Refusal::NoSuchCollection);
            }
        }
        let documents = self.count_documents(name);
        let is_new = self.merge_change(&change, cx)?;
        let has_replaced = self.compare_schemas(name, &before) | self.compare_schemas(name, state);
        if has_replaced {
            // The log may have only the schema that has won.
            self.checkpoint(cx);
            for member in self.peers().to_vec() {
                self.tell_replaced_schemas(member, cx);
            }
        }
        let documents = documents.saturating_sub(self.count_documents(name));
        if documents > 0 {
            let channel = self.channels.get(&state.epoch.writer.node());
            let was_cut_off = channel.is_none_or(|channel| !channel.compared.contains_key(name));
            self.conflicts
                .deletions
                .insert(name.clone(), Discarded { deletion: state.epoch, documents, was_cut_off });
        }
        Ok(is_new)
    }

    /// Each member needs them for its patches, but some have only ever had the later schemas.
    pub(super) fn tell_replaced_schemas(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        let changes: Vec<Change> = self.replaced_creations().collect();
        if !changes.is_empty() {
            self.transmit(member, super::Message::Push { changes }, cx);
        }
    }

    pub(super) fn count_documents(&self, name: &Name) -> usize {
        let (entries, tombstones) = self.store.count(name.as_str());
        entries - tombstones
    }

    /// Compares the stored state of a collection with another one, and notes a schema that has lost. Returns whether that is news.
    pub(super) fn compare_schemas(&mut self, name: &Name, other: &CollectionState) -> bool {
        let Some(own) = self.store.collection_state(name) else { return false };
        let mut joined = own.clone();
        joined.join(other);
        let has_lost = |(stamp, schema): &(Stamp, Schema)| {
            // The parameter `collections` creates with the time 1.
            let counts = *stamp > joined.epoch && stamp.time > 1;
            joined.created.as_ref().is_some_and(|(later, winner)| {
                counts && !is_chosen(*later) && winner != schema && !winner.extends(schema)
            })
        };
        let known = self.conflicts.replaced.remove(name);
        // Of several, the schema with the maximum number of fields is the one that an owner misses.
        let losers = [&known, &own.created, &other.created].into_iter().flatten().filter(|it| has_lost(it));
        let merged_fields = |schema: &Schema| schema.fields().count() - schema.atomic_fields().count();
        let loser = losers.max_by_key(|(stamp, schema)| (merged_fields(schema), *stamp)).cloned();
        let is_news = loser.is_some() && loser != known;
        self.conflicts.replaced.extend(loser.map(|loser| (name.clone(), loser)));
        is_news
    }

    /// Creates a collection, adds atomic fields, or chooses between its schema and a replaced one.
    pub(super) fn create_collection(
        &mut self,
        name: &Name,
        schema: Schema,
        wall: Time,
    ) -> Result<Record, Refusal> {
        let present = self.store.collection_state(name).and_then(|state| state.created.as_ref());
        let is_choice = present.is_some_and(|(stamp, present)| match self.conflicts.replaced_schema(name) {
            // Many programs create their collections at each start, without a schema. That chooses nothing.
            Some(replaced) => [replaced, present].contains(&&schema) && schema != Schema::default(),
            None => is_chosen(*stamp) && schema.extends(present),
        });
        if is_choice && self.is_mended {
            return Ok(self.store.set_schema(name, schema, Writer::unlisted(self.me), wall));
        }
        self.store.create_collection(name, schema, wall)
    }

    /// The creations that have lost. In the log, they precede a snapshot, which replaces them again.
    pub(super) fn replaced_creations(&self) -> impl Iterator<Item = Change> + '_ {
        self.conflicts.replaced.iter().filter(|_| self.is_mended).filter_map(|(name, created)| {
            let state = CollectionState {
                epoch: self.store.collection_state(name)?.epoch,
                created: Some(created.clone()),
            };
            Some(Change::Collection { name: name.clone(), state })
        })
    }

    /// Handles two states of a document of which only one has an epoch. Returns a state to merge in the place of `theirs`.
    ///
    /// The epoch wins. But if updates win, a replica that has removed a tombstone creates the document again without an epoch. With
    /// the tombstone, it would have begun one. So this life gets its epoch now, or a copy of the tombstone would end it.
    pub(super) fn reconcile_lives(
        &mut self,
        name: &Name,
        id: DocumentId,
        theirs: &DocumentState,
    ) -> Option<DocumentState> {
        let mine = self.store.state(name.as_str(), id).filter(|_| !self.store.has_earlier_rules)?;
        let (without, with, is_mine) = match (mine.epoch(), theirs.epoch()) {
            (one, other) if (one == Stamp::ZERO) == (other == Stamp::ZERO) => return None,
            (Stamp::ZERO, _) => (mine, theirs, true),
            _ => (theirs, mine, false),
        };
        let is_later_life = without.put_at() >= with.epoch()
            && (without.seen().lists(with.epoch()) || is_mine && self.was_collected(name, id, with));
        if is_later_life {
            let mut joined = without.with_epoch();
            joined.join(with);
            return Some(joined);
        }
        if without.is_alive() && !with.seen().includes(&without.seen()) {
            *self.conflicts.defeated.entry(name.clone()).or_default() += 1;
        }
        None
    }
}

/// Whether an owner has chosen a schema. Such a creation has the writer of no life, and replaces nothing by accident.
const fn is_chosen(created: Stamp) -> bool {
    created.writer.is_unlisted()
}
