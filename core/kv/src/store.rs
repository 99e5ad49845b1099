//! The state machine of keys, leases and recent changes.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::ordered::{OrderedSet, SharedMap};
use seedbed_contract::{Duration, Machine, Moment, Never, Page, Time};
use seedbed_core_log::Flaw;
use serde::{Deserialize, Serialize};

use super::{
    Answer, Change, Entry, Item, KEY_MAX, LEASE_KEYS_MAX, LEASE_TIME, LIST_MAX, Limit, Query, VALUE_MAX,
};

/// The maximum number of changes that the store remembers, and their maximum size in bytes.
const CHANGES_MAX: (usize, u64) = (100_000, 32 << 20);
/// The maximum number of leases.
const LEASES_MAX: usize = 100_000;
/// What a key takes in memory besides its own bytes and its value.
const KEY_OVERHEAD: u64 = 96;

/// What all replicas of a store must agree on.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Rules {
    /// The maximum number of bytes of all keys and values.
    pub size: u64,
    /// A deliberate bug.
    pub flaw: Flaw,
}

/// Keys and values. See the [module](super).
#[derive(Clone, Debug, Serialize)]
pub struct Store {
    #[serde(skip)]
    rules: Arc<Rules>,
    pub(super) items: SharedMap<Arc<str>, Item>,
    /// The bytes of all keys and values.
    pub(super) size: u64,
    pub(super) leases: SharedMap<u64, Lease>,
    /// When leases end, in order.
    pub(super) ends: OrderedSet<(Time, u64)>,
    /// Recent changes, by their order in the log and within an entry.
    pub(super) changes: SharedMap<(u64, u32), (Arc<str>, Option<Bytes>)>,
    pub(super) changes_size: u64,
    /// The store knows all changes after this version.
    pub(super) forgotten: u64,
    /// The version of the last entry.
    pub(super) version: u64,
    pub(super) now: Time,
}

/// A lease.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Lease {
    pub(super) time: Duration,
    pub(super) ends: Time,
    pub(super) keys: OrderedSet<Arc<str>>,
}

/// The version whose log is [revised](seedbed_core_log::Config::revised_in). Entries and checkpoints are as before.
pub(super) const LOG_REVISED_IN: u16 = 2;

impl Machine for Store {
    const VERSION: u16 = LOG_REVISED_IN;
    const OLDEST: u16 = 1;
    type Rules = Rules;
    type Entry = Entry;
    type Answer = Answer;
    type Query = Query;
    type Output = Never;

    fn new(rules: &Arc<Rules>) -> Self {
        Self {
            rules: Arc::clone(rules),
            items: SharedMap::new(),
            size: 0,
            leases: SharedMap::new(),
            ends: OrderedSet::new(),
            changes: SharedMap::new(),
            changes_size: 0,
            forgotten: 0,
            version: 0,
            now: Time::ZERO,
        }
    }

    fn apply(&mut self, _: Moment, entry: &Entry, _: &mut Vec<Never>) -> Answer {
        match entry {
            Entry::Put { key, value, lease, expected } => {
                self.put(key, value, *lease, *expected).unwrap_or_else(|refusal| refusal)
            }
            Entry::Delete { key, expected } => self.delete(key, *expected),
            Entry::Grant { time } => self.grant(*time),
            Entry::Renew { lease } => self.renew(*lease),
            Entry::Revoke { lease } => {
                if self.end(*lease) {
                    Answer::Revoked
                } else {
                    Answer::NoLease
                }
            }
        }
    }

    /// The limit of the size is a parameter, which may differ between nodes.
    fn refuse(&self, entry: &Entry) -> Option<Answer> {
        let Entry::Put { key, value, .. } = entry else { return None };
        let new = weight(key, value);
        if self.size + new <= self.rules.size {
            return None;
        }
        let old = self.items.get(key).map_or(0, |old| weight(key, &old.value));
        let is_full = new > old && self.size - old + new > self.rules.size;
        is_full.then_some(Answer::Refused(Limit::Size))
    }

    /// Ends the leases that are due. After many keys, the rest waits for the next entry.
    fn advance(&mut self, moment: Moment, _: &mut Vec<Never>) {
        (self.version, self.now) = (moment.index, moment.now);
        let mut room = LEASE_KEYS_MAX;
        while let Some((ends, lease)) = self.ends.first().copied()
            && ends <= moment.now
            && room > 0
        {
            let keys = self.leases.get(&lease).map_or(0, |lease| lease.keys.len());
            room = room.saturating_sub(keys + 1);
            self.end(lease);
        }
    }

    fn wake_at(&self) -> Option<Time> {
        self.ends.first().map(|(ends, _)| *ends)
    }

    fn query(&self, query: &Query, is_last: bool) -> Option<Answer> {
        Some(match query {
            Query::Get { key } => Answer::Item(self.items.get(key).cloned()),
            Query::List { prefix, after, limit } => self.list(prefix, after.as_ref(), *limit),
            Query::Changes { prefix, after, limit } => return self.changes(prefix, *after, *limit, is_last),
            Query::Lease { lease } => match self.leases.get(lease) {
                Some(found) => Answer::Lease { lease: *lease, time: found.ends.since(self.now) },
                None => Answer::NoLease,
            },
        })
    }

    fn page(&mut self, place: &[u8]) -> Page {
        super::pages::page(self, place)
    }

    fn shed(&mut self) -> bool {
        self.items.shed() && self.changes.shed() && self.leases.shed()
    }

    fn load(&mut self, page: &[u8]) -> bool {
        super::pages::load(self, page)
    }
}

/// What a key and its value count.
pub(super) fn weight(key: &str, value: &[u8]) -> u64 {
    (key.len() + value.len()) as u64 + KEY_OVERHEAD
}

impl Store {
    /// The number of keys.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.items.len()
    }

    /// Whether there are no keys.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// The bytes of all keys and values, with what they take besides.
    #[must_use]
    pub const fn size(&self) -> u64 {
        self.size
    }

    /// The number of leases.
    #[must_use]
    pub const fn leases(&self) -> usize {
        self.leases.len()
    }

    /// Refuses a change if the key has another version than expected.
    fn expect(&self, key: &str, expected: Option<u64>) -> Result<(), Answer> {
        let Some(expected) = expected else { return Ok(()) };
        let version = self.items.get(key).map_or(0, |item| item.version);
        if expected == version { Ok(()) } else { Err(Answer::Conflict { version }) }
    }

    fn put(
        &mut self,
        key: &Arc<str>,
        value: &Bytes,
        lease: Option<u64>,
        expected: Option<u64>,
    ) -> Result<Answer, Answer> {
        let refused = |limit| Err(Answer::Refused(limit));
        if key.is_empty() || key.len() > KEY_MAX {
            return refused(Limit::Key);
        }
        if value.len() > VALUE_MAX {
            return refused(Limit::Value);
        }
        self.expect(key, expected)?;
        let old = self.items.get(key);
        let size = self.size - old.map_or(0, |old| weight(key, &old.value)) + weight(key, value);
        let (created, old_lease) = old.map_or((self.version, None), |old| (old.created, old.lease));
        if let Some(lease) = lease {
            let Some(held) = self.leases.get(&lease) else { return Err(Answer::NoLease) };
            if old_lease != Some(lease) && held.keys.len() >= LEASE_KEYS_MAX {
                return refused(Limit::LeaseKeys);
            }
        }
        if old_lease != lease {
            self.unbind(key, old_lease);
            if let Some(held) = lease.and_then(|lease| self.leases.get_mut(&lease)) {
                held.keys.insert(Arc::clone(key));
            }
        }
        let is_new = created == self.version;
        let item = Item { value: value.clone(), version: self.version, created, lease };
        self.items.insert(Arc::clone(key), item);
        self.size = size;
        self.note(key, Some(value.clone()));
        Ok(Answer::Written { version: self.version, is_new })
    }

    fn unbind(&mut self, key: &str, lease: Option<u64>) {
        if let Some(held) = lease.and_then(|lease| self.leases.get_mut(&lease)) {
            held.keys.remove(key);
        }
    }

    fn delete(&mut self, key: &Arc<str>, expected: Option<u64>) -> Answer {
        if let Err(conflict) = self.expect(key, expected) {
            return conflict;
        }
        Answer::Deleted { existed: self.remove(key) }
    }

    fn remove(&mut self, key: &Arc<str>) -> bool {
        let Some(item) = self.items.remove(key) else { return false };
        self.size -= weight(key, &item.value);
        self.unbind(key, item.lease);
        self.note(key, None);
        true
    }

    /// Remembers a change, and forgets the oldest ones.
    fn note(&mut self, key: &Arc<str>, value: Option<Bytes>) {
        let last = self.changes.range(&(self.version, 0)).last().map(|((_, nth), _)| nth + 1);
        self.changes_size += weight(key, value.as_deref().unwrap_or_default());
        self.changes.insert((self.version, last.unwrap_or_default()), (Arc::clone(key), value));
        while self.changes.len() > CHANGES_MAX.0 || self.changes_size > CHANGES_MAX.1 {
            let Some((first, (key, value))) = self.changes.iter().next() else { return };
            self.changes_size -= weight(key, value.as_deref().unwrap_or_default());
            let first = *first;
            self.forgotten = first.0;
            self.changes.remove(&first);
        }
    }

    fn grant(&mut self, time: Duration) -> Answer {
        if time < LEASE_TIME.0 || time > LEASE_TIME.1 {
            return Answer::Refused(Limit::LeaseTime);
        }
        if self.leases.len() >= LEASES_MAX {
            return Answer::Refused(Limit::Leases);
        }
        let (lease, ends) = (self.version, self.now + time);
        self.leases.insert(lease, Lease { time, ends, keys: OrderedSet::new() });
        self.ends.insert((ends, lease));
        Answer::Lease { lease, time }
    }

    fn renew(&mut self, lease: u64) -> Answer {
        let Some(held) = self.leases.get_mut(&lease) else { return Answer::NoLease };
        self.ends.remove(&(held.ends, lease));
        held.ends = self.now + held.time;
        self.ends.insert((held.ends, lease));
        Answer::Lease { lease, time: held.time }
    }

    /// Ends a lease, and deletes its keys.
    fn end(&mut self, lease: u64) -> bool {
        let Some(ended) = self.leases.remove(&lease) else { return false };
        self.ends.remove(&(ended.ends, lease));
        for key in &ended.keys {
            self.remove(key);
        }
        true
    }

    fn list(&self, prefix: &Arc<str>, after: Option<&Arc<str>>, limit: u32) -> Answer {
        let from = after.filter(|after| *after > prefix).unwrap_or(prefix);
        let mut found = self
            .items
            .range(from)
            .skip_while(|(key, _)| Some(*key) == after)
            .take_while(|(key, _)| key.starts_with(&**prefix));
        let mut room = ANSWER_BYTES;
        let mut items = Vec::new();
        for (key, item) in found.by_ref().take(limit.clamp(1, LIST_MAX) as usize) {
            items.push((Arc::clone(key), item.clone()));
            room = room.saturating_sub(weight(key, &item.value));
            if room == 0 {
                break;
            }
        }
        Answer::Items { items, has_more: found.next().is_some() }
    }

    fn changes(&self, prefix: &str, after: u64, limit: u32, is_last: bool) -> Option<Answer> {
        if after < self.forgotten {
            return Some(Answer::Forgotten { from: self.forgotten });
        }
        let after = match self.rules.flaw {
            Flaw::FeedRewinds if after > self.version => {
                return Some(Answer::Changes { changes: Vec::new(), upto: self.version });
            }
            Flaw::FeedRepeats if after > self.version => self.version.saturating_sub(1),
            _ => after,
        };
        let (mut changes, mut upto, mut room) = (Vec::new(), after.max(self.version), ANSWER_BYTES);
        let limit = limit.clamp(1, LIST_MAX) as usize;
        for ((version, _), (key, value)) in self.changes.range(&(after.saturating_add(1), 0)) {
            // The changes of one entry stay together, so that the next question can follow on their version.
            let is_full = changes.len() >= limit || room == 0;
            if is_full && changes.last().is_some_and(|last: &Change| last.version < *version) {
                upto = version - 1;
                break;
            }
            if key.starts_with(prefix) {
                room = room.saturating_sub(weight(key, value.as_deref().unwrap_or_default()));
                changes.push(Change { version: *version, key: Arc::clone(key), value: value.clone() });
            }
        }
        (is_last || !changes.is_empty()).then_some(Answer::Changes { changes, upto })
    }
}

/// An answer ends after this many bytes, so that it fits into a message.
const ANSWER_BYTES: u64 = 128 << 10;
