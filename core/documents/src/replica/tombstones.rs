//! The removal of tombstones.
//!
//! A tombstone informs members that still have the document about its deletion. Once every member has the
//! tombstone, the document exists only in messages that are still in transit. So a replica removes only
//! tombstones whose writes are all *confirmed*: it has every write of each of their writers up to that time.
//! If such a document arrives later, the replica knows that it was deleted, and refuses it.
//!
//! Each replica decides on its own, and trusts a peer only for statements about the peer itself. A session
//! with the peer must have proved that it has the tombstone. A session with a writer must have proved up to
//! which time all writes of that writer are here.
//!
//! A former member confirms nothing any more. Its writes count as confirmed once they are [settled](super::settling) among the
//! remaining members. It may have earlier ones that reached nobody, and bring them if it is let in again. So the replica confirms
//! no more than a tombstone needs, and does not *claim* these writes. Only the list of deletions then tells whether such a write was
//! here. If that does not reach back far enough, the member does not pass its [review](super::anti_entropy::review).

use seedbed_contract::{Context, NodeId, Time};

use super::messages::Notice;
use super::{Flaw, Replica, SyncIndex, Tombstones};
use crate::reconcile::WRITERS_MAX;
use crate::{DocumentId, DocumentState, Name, Refusal, Stamp};

/// The maximum number of tombstones that a round removes from one collection.
const COLLECTED_MAX: usize = 1_000;

impl Replica {
    /// Removes the tombstones that are due.
    pub(super) fn collect_tombstones(&mut self, cx: &mut Context<'_, Self>) {
        let names: Vec<Name> = self.store.collections().map(|(name, _)| name.clone()).collect();
        for collection in names {
            match self.config.parameters.tombstones {
                Tombstones::Kept => {}
                Tombstones::Ttl => self.collect_old(&collection, cx),
                Tombstones::Acknowledged if self.has_overlay() || self.expects_members(cx.wall) => {}
                Tombstones::Acknowledged => {
                    if self.due.remove(&collection) || self.others.is_empty() {
                        self.collect_acknowledged(&collection, cx);
                    }
                }
            }
        }
    }

    fn collect_old(&mut self, collection: &Name, cx: &mut Context<'_, Self>) {
        let ttl = self.config.parameters.ttl.as_millis();
        let age = |stamp: Stamp, wall: Time| (wall.0 / 1_000_000).saturating_sub(stamp.millis());
        let due = self.store.tombstones(collection.as_str()).take(COLLECTED_MAX);
        let wall = self.wall(cx);
        let due = due.take_while(|(stamp, _)| age(*stamp, wall) > ttl).map(|(_, id)| id).collect();
        self.take_out(collection, due, cx);
    }

    fn collect_acknowledged(&mut self, collection: &Name, cx: &mut Context<'_, Self>) {
        if self.store.tombstones(collection.as_str()).next().is_none() {
            return;
        }
        let known =
            |member: NodeId| self.acknowledged.get(&(collection.clone(), member)).copied().unwrap_or(0);
        let known = self.others.iter().map(known);
        let by_all = match self.config.parameters.flaw {
            Flaw::CollectEarly => known.max(),
            // Changes count from 1. A large cluster ends here for long, after a look at a few members.
            _ if known.clone().any(|change| change == 0) => return,
            _ => known.min(),
        };
        // A single replica has no members to inform.
        let by_all = by_all.unwrap_or(u64::MAX);
        let settled = self.settled(collection, cx);
        let due: Vec<DocumentId> = self
            .store
            .tombstones(collection.as_str())
            .map(|(_, id)| id)
            .filter(|id| {
                self.store.arrival(collection.as_str(), *id).is_some_and(|arrival| arrival <= by_all)
            })
            .filter(|id| self.may_go(collection, *id, settled))
            .take(COLLECTED_MAX)
            .collect();
        if due.len() == COLLECTED_MAX {
            self.due.insert(collection.clone());
        }
        self.confirm_for_former_members(collection, &due, settled);
        self.take_out(collection, due, cx);
    }

    /// Lets the replica recognize the writes of former members in these tombstones.
    fn confirm_for_former_members(&mut self, collection: &Name, tombstones: &[DocumentId], settled: u64) {
        let mut writes = Vec::new();
        for state in tombstones.iter().filter_map(|id| self.store.state(collection.as_str(), *id)) {
            writes.extend(state.seen().writes().filter(|write| self.is_left_behind(*write, settled)));
        }
        if let Some(index) = self.indexes.get_mut(collection) {
            index.confirmed.join(&writes.into_iter().collect());
        }
    }

    /// Whether this is a settled write of a former member.
    fn is_left_behind(&self, write: Stamp, settled: u64) -> bool {
        write.time <= settled && self.is_former(write.writer.node())
    }

    /// Whether this replica would recognize the document's writes if they arrived again.
    fn may_go(&self, collection: &Name, id: DocumentId, settled: u64) -> bool {
        let state = self.store.state(collection.as_str(), id);
        let is_confirmed = |state: &DocumentState| self.is_confirmed(collection, state, settled);
        self.config.parameters.flaw == Flaw::CollectEarly || state.is_some_and(is_confirmed)
    }

    fn is_confirmed(&self, collection: &Name, state: &DocumentState, settled: u64) -> bool {
        let Some(SyncIndex { confirmed, .. }) = self.indexes.get(collection) else { return false };
        let is_confirmed = |stamp: Stamp| match stamp.writer.is_unlisted() {
            true => confirmed.latest_of(stamp.writer.node()) >= stamp.time,
            false => confirmed.covers(stamp),
        };
        // A faulty member could invent any number of former ones.
        let can_confirm = |stamp| self.is_left_behind(stamp, settled) && confirmed.replicas() < WRITERS_MAX;
        state.seen().iter().all(|stamp| is_confirmed(stamp) || can_confirm(stamp))
    }

    /// Whether a member has sent a life of a document that was deleted everywhere, and whose tombstone was removed.
    pub(super) fn has_returned(&self, collection: &Name, id: DocumentId, state: &DocumentState) -> bool {
        // The tombstone of a second deletion ends only the life that has returned. Another old copy may bring a later life.
        let is_earlier_tombstone =
            |mine: &DocumentState| !mine.is_alive() && state.is_alive() && mine.epoch() < state.epoch();
        self.store.state(collection.as_str(), id).is_none_or(is_earlier_tombstone)
            && self.was_collected(collection, id, state)
    }

    /// Marks those writes of a state as deleted that have gone with a tombstone here. None if there are none.
    ///
    /// If updates win, the lives of a name have no epochs that tell them apart. Once the name is used again, a write of the
    /// removed life would look like an update that no deletion has seen.
    pub(super) fn with_removed_deletions(
        &self,
        collection: &Name,
        id: DocumentId,
        state: &DocumentState,
    ) -> Option<DocumentState> {
        let mut removed = self.lacking_writes(collection, id, state);
        removed.retain(|write| self.was_here(collection, *write) && !self.has_missed(collection, id, *write));
        (!removed.is_empty()).then(|| state.with_deleted(&removed))
    }

    /// If updates win: the writes that keep a state alive, and that this replica's state of the document lacks.
    fn lacking_writes(&self, collection: &Name, id: DocumentId, state: &DocumentState) -> Vec<Stamp> {
        let mut writes = state.undeleted_writes();
        if !writes.is_empty()
            && let Some(mine) = self.store.state(collection.as_str(), id)
        {
            let seen = mine.seen();
            // A deletion that had seen a write would have ended the earlier ones of its writer, too. If one of these stands, the write
            // is only late: it may count as confirmed because it was lost with a disk.
            let standing = if self.is_upgraded { mine.undeleted_writes() } else { Vec::new() };
            writes.retain(|write| {
                !seen.covers(*write) && standing.iter().all(|own| own.writer != write.writer)
            });
        }
        writes
    }

    /// Whether this replica has or had a write. If its document lacks it, it has gone with a tombstone.
    fn was_here(&self, collection: &Name, write: Stamp) -> bool {
        let Some(SyncIndex { confirmed, .. }) = self.indexes.get(collection) else { return false };
        let is_confirmed = match write.writer.is_unlisted() {
            true => confirmed.latest_of(write.writer.node()) >= write.time,
            false => confirmed.lists(write),
        };
        self.remembers_removals() && is_confirmed
    }

    /// Whether a write has never arrived, even if it is confirmed: a later one of a former member may have overtaken it.
    fn has_missed(&self, collection: &Name, id: DocumentId, write: Stamp) -> bool {
        let is_claimed = self.indexes.get(collection).is_some_and(|index| index.set.versions().covers(write));
        // Earlier releases take a missing document for one of the forgotten deletions.
        let is_presumed_deleted = !self.is_upgraded
            && self.store.state(collection.as_str(), id).is_none()
            && self.store.may_have_forgotten_deletion(collection, id);
        let is_deleted = is_presumed_deleted || self.store.may_have_deleted(collection, id, write);
        !is_claimed && !write.writer.is_unlisted() && !is_deleted
    }

    /// Whether this replica, because of what it has forgotten, might merge a state otherwise than with all its tombstones and markers.
    pub(super) fn is_undecidable(&self, collection: &Name, id: DocumentId, state: &DocumentState) -> bool {
        if let Some(mine) = self.store.state(collection.as_str(), id) {
            return mine.may_regain_removed_field(state);
        }
        let Some(SyncIndex { confirmed, set, .. }) = self.indexes.get(collection) else { return false };
        // If one of these has never been here, the document is alive.
        let writes =
            if state.epoch() == Stamp::ZERO { state.undeleted_writes() } else { vec![state.epoch()] };
        let is_uncertain = |write: &Stamp| {
            let is_forgotten = self.store.may_have_forgotten_deletion(collection, id);
            if confirmed.lists(*write) {
                is_forgotten && !set.versions().covers(*write)
            } else {
                is_forgotten || self.store.may_have_deleted(collection, id, *write)
            }
        };
        self.remembers_removals()
            && state.is_alive()
            && writes.iter().all(|write| confirmed.covers(*write))
            && writes.iter().any(is_uncertain)
    }

    fn remembers_removals(&self) -> bool {
        self.config.parameters.tombstones == Tombstones::Acknowledged
            && self.config.parameters.flaw != Flaw::CollectEarly
    }

    /// Whether a missing document was here, and its tombstone was removed.
    pub(super) fn was_collected(&self, collection: &Name, id: DocumentId, state: &DocumentState) -> bool {
        let Some(SyncIndex { confirmed, .. }) = self.indexes.get(collection) else { return false };
        // An old copy of this replica's disk may lack a second deletion that it has made. The others keep that tombstone until its
        // writer confirms it, which the writer can do only after it has taken the tombstone back.
        let is_own_lost_write = |write: Stamp| write.writer.node() == self.me && !confirmed.covers(write);
        if !state.is_alive() && state.seen().writes().any(is_own_lost_write) {
            return false;
        }
        // A new life of a replica is not listed yet. Its documents are new, even if its clock is behind.
        let was_here = |write| confirmed.lists(write) && !self.has_missed(collection, id, write);
        let began = write_that_began(state);
        self.remembers_removals()
            && if began == Stamp::ZERO {
                state.seen().writes().all(was_here)
            } else {
                // If deletions win, no later write continues a deleted document.
                was_here(began)
            }
    }

    /// Deletes a document again that a member still has, although all members had its tombstone. So the member
    /// has an old copy of its disk.
    pub(super) fn delete_again(
        &mut self,
        (from, collection): (NodeId, &Name),
        id: DocumentId,
        state: &DocumentState,
        cx: &mut Context<'_, Self>,
    ) -> Result<(), Refusal> {
        self.accept_write(cx)?;
        // One clock decides whether the state is accepted, and stamps its deletion.
        let wall = self.clock_after(state.version(), cx);
        let deleted = self.store.delete_returned(collection.as_str(), id, state, wall)?;
        self.note_refusal(from, format!("{id} was deleted everywhere: deleted it again"), cx);
        self.log(deleted.record, cx);
        Ok(())
    }

    fn take_out(&mut self, collection: &Name, due: Vec<DocumentId>, cx: &mut Context<'_, Self>) {
        if due.is_empty() {
            return;
        }
        if let Ok(Some(record)) = self.store.collect(collection.as_str(), &due) {
            // A later life infers this replica's own writes from its documents, which no longer works for these.
            self.keep_knowledge(collection, cx);
            self.index(&record);
            self.persist(record, cx);
            cx.notify(Notice::Collected { tombstones: due.len() as u64 });
        }
    }
}

/// The write that began the epoch of a state. The epoch of a second deletion lies before the deletion itself. That is still the
/// last write of its writer, because a later one would have begun another epoch.
fn write_that_began(state: &DocumentState) -> Stamp {
    let epoch = state.epoch();
    if state.is_alive() || epoch == Stamp::ZERO {
        return epoch;
    }
    state.seen().writes().find(|write| write.writer == epoch.writer).unwrap_or(epoch)
}
