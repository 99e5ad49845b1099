//! When a replica is ready for requests: after its first sync, and while it has memory for documents.
//!
//! A replica that has lost its disk looks like one of a new cluster. So every replica waits until it has all that one
//! member has; in a new cluster, that takes no longer than the connection. If it still has data and reaches nobody, it is
//! ready after a while, because its documents are the best that there is. If it reaches others and still lacks something
//! after a longer time, it is ready, too.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};
use serde::Serialize;

use super::{Replica, store};
use crate::Refusal;
use crate::reconcile::Method;
use crate::store::Change;

/// The time after which a replica with data is ready without a sync.
const ALONE: Duration = Duration::from_secs(5);
/// The same if it reaches other members.
const BEHIND: Duration = Duration::from_secs(60);
/// The log is replaced by a checkpoint when it is this many times as large as the documents, and not small. The memory of
/// a start depends on it.
const LOG_TIMES: u64 = 2;
const LOG_MIN: u64 = 64 << 20;

/// What a replica knows about its first sync.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct FirstSync {
    pub(super) is_done: bool,
    /// Whether the replica started without data.
    pub(super) was_empty: bool,
    began: Time,
    /// For each member, the fingerprint of its collections.
    catalogues: OrderedMap<NodeId, u64>,
}

impl Replica {
    /// Records how this life starts.
    pub(super) fn begin_first_sync(&mut self, was_empty: bool, now: Time) {
        let parameters = &self.config.parameters;
        // The method `overwrite` does not tell what a replica lacks.
        let is_done = self.others.is_empty() || parameters.alone || parameters.method == Method::Overwrite;
        self.first_sync = FirstSync { is_done, was_empty, began: now, ..FirstSync::default() };
    }

    /// Records the fingerprint of a member's collections.
    pub(super) fn note_catalogue(&mut self, of: NodeId, catalogue: u64, now: Time) {
        if !self.first_sync.is_done {
            self.first_sync.catalogues.insert(of, catalogue);
            self.check_first_sync(now);
        }
    }

    /// Checks whether the replica has all that some member has.
    pub(super) fn check_first_sync(&mut self, now: Time) {
        if self.first_sync.is_done {
            return;
        }
        let FirstSync { was_empty, began, catalogues, .. } = &self.first_sync;
        let has_all = |(member, catalogue): (&NodeId, &u64)| {
            let mut names = self.store.collections().map(|(name, _)| name);
            *catalogue == self.catalogue
                && names.all(|name| self.indexes.get(name).is_some_and(|index| index.met.contains(member)))
        };
        // All members may have told their catalogues, but only few have had a session.
        let is_synced = match self.store.collections().next().and_then(|(name, _)| self.indexes.get(name)) {
            Some(index) => {
                index.met.iter().filter_map(|member| Some((member, catalogues.get(member)?))).any(has_all)
            }
            None => catalogues.iter().any(has_all),
        };
        debug_assert_eq!(is_synced, catalogues.iter().any(has_all));
        let is_done = self.others.is_empty()
            || !was_empty && now.since(*began) >= if catalogues.is_empty() { ALONE } else { BEHIND }
            || is_synced;
        if is_done {
            self.first_sync = FirstSync { is_done, ..FirstSync::default() };
        }
    }

    /// Why the replica should get no requests.
    pub(crate) fn obstacle(&self) -> Option<Refusal> {
        if let Err(refusal) = self.reviews.check_accepted() {
            return Some(refusal);
        }
        match self.clock_error {
            _ if self.is_full => Some(Refusal::NoRoom),
            Some(error) => Some(Refusal::OwnClock(error)),
            None if !self.first_sync.is_done => Some(Refusal::NotSynced),
            None => self.check_memory().err(),
        }
    }

    /// Refuses more documents if they take all memory that the replica may use. Tombstones count only if they take as much
    /// again, so that deletions make room.
    pub(super) fn check_memory(&self) -> Result<(), Refusal> {
        let bytes_max = self.config.parameters.memory.0;
        let memory = self.store.memory();
        let is_crowded = bytes_max > 0
            && memory >= bytes_max
            && (memory / 2 >= bytes_max || memory - self.store.tombstone_memory() >= bytes_max);
        if is_crowded { Err(Refusal::NoMemory { bytes_max }) } else { Ok(()) }
    }

    /// Counts the bytes of a record in the log.
    pub(super) fn note_logged(&mut self, record: &store::Record) {
        if let store::Record::Changed { change: Change::Document { state, .. }, .. } = record {
            self.logged_bytes += state.as_bytes().len() as u64;
        }
    }

    /// Whether the log takes much more memory at a start than the documents.
    pub(super) fn is_log_large(&self) -> bool {
        self.logged_bytes > LOG_MIN.max(LOG_TIMES * self.store.memory())
    }
}
