//! The protocol `kv`: a replicated store of keys and values, with leases and a feed of changes.
//!
//! [`Store`] is the state machine, and [`Group`](seedbed_core_log::Group) replicates it. Every write gets the index of its
//! log entry as the key's *version*. So versions rise over all keys, and a version tells whether a key has changed, which
//! change came first, and who holds a lock last.

pub mod custom;
mod load;
mod operation;
mod pages;
mod store;
mod subject;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub use load::Load;
pub use store::Store;
pub use subject::Parameters;

use seedbed_contract::Duration;

/// A node that replicates keys and values.
pub type Kv = seedbed_core_log::Group<Store>;

/// The longest key, in bytes.
pub const KEY_MAX: usize = 1024;
/// The longest value, in bytes.
pub const VALUE_MAX: usize = 60 << 10;
/// The maximum number of keys of a lease. They all go at once when it ends.
pub const LEASE_KEYS_MAX: usize = 1000;
/// The maximum number of keys or changes in one answer.
pub const LIST_MAX: u32 = 1000;
/// The shortest and the longest lease.
pub const LEASE_TIME: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(86_400));

/// A change of the store.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Entry {
    /// Sets a key.
    Put {
        /// The key.
        key: Arc<str>,
        /// The new value.
        value: Bytes,
        /// The key is deleted when this lease ends.
        lease: Option<u64>,
        /// Does nothing unless the key has this version; 0 stands for a key that does not exist.
        expected: Option<u64>,
    },
    /// Deletes a key.
    Delete {
        /// The key.
        key: Arc<str>,
        /// Does nothing unless the key has this version.
        expected: Option<u64>,
    },
    /// Begins a lease. Its number is the index of this entry.
    Grant {
        /// How long it lasts without a renewal.
        time: Duration,
    },
    /// Lets a lease last its full time from now on.
    Renew {
        /// The lease.
        lease: u64,
    },
    /// Ends a lease, and deletes its keys.
    Revoke {
        /// The lease.
        lease: u64,
    },
}

/// A question to the store.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Query {
    /// The value of a key.
    Get {
        /// The key.
        key: Arc<str>,
    },
    /// Keys with a common beginning, in order.
    List {
        /// How the keys begin.
        prefix: Arc<str>,
        /// Only keys after this one.
        after: Option<Arc<str>>,
        /// The maximum number of keys in the answer.
        limit: u32,
    },
    /// Changes of keys with a common beginning. If there are none yet, the answer waits for the next one, for a few seconds.
    Changes {
        /// How the keys begin.
        prefix: Arc<str>,
        /// Only changes after this version.
        after: u64,
        /// The maximum number of changes in the answer.
        limit: u32,
    },
    /// The time that is left of a lease.
    Lease {
        /// The lease.
        lease: u64,
    },
}

/// A key with its value.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Item {
    /// The value.
    pub value: Bytes,
    /// The version, which each write raises.
    pub version: u64,
    /// The version of the write that created the key.
    pub created: u64,
    /// The key is deleted when this lease ends.
    pub lease: Option<u64>,
}

/// A change of a key.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Change {
    /// The version of the change.
    pub version: u64,
    /// The key.
    pub key: Arc<str>,
    /// The new value; none if the key was deleted.
    pub value: Option<Bytes>,
}

/// The answer to an [`Entry`] or a [`Query`].
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Answer {
    /// The key has its new value.
    Written {
        /// Its new version.
        version: u64,
        /// Whether the key is new.
        is_new: bool,
    },
    /// The key is deleted, or did not exist.
    Deleted {
        /// Whether it existed.
        existed: bool,
    },
    /// The key has another version than expected. Nothing was changed.
    Conflict {
        /// Its version; 0 if it does not exist.
        version: u64,
    },
    /// The lease lasts for `time` from now on.
    Lease {
        /// The lease.
        lease: u64,
        /// How long.
        time: Duration,
    },
    /// There is no such lease: it has ended.
    NoLease,
    /// The lease has ended.
    Revoked,
    /// The store has no room, or the key, the value or the lease is out of bounds.
    Refused(Limit),
    /// The value of a key, if it exists.
    Item(Option<Item>),
    /// A page of keys.
    Items {
        /// The keys.
        items: Vec<(Arc<str>, Item)>,
        /// Whether more keys follow.
        has_more: bool,
    },
    /// Changes, in order.
    Changes {
        /// The changes.
        changes: Vec<Change>,
        /// All changes up to this version are in the answer, or concern other keys.
        upto: u64,
    },
    /// The store remembers only later changes: read the keys again.
    Forgotten {
        /// The first version from which on it knows all changes.
        from: u64,
    },
}

/// A limit of the store.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
pub enum Limit {
    /// The key.
    #[error("a key has between 1 and {KEY_MAX} bytes")]
    Key,
    /// The value.
    #[error("a value has at most {VALUE_MAX} bytes")]
    Value,
    /// The store.
    #[error("the store is full: delete keys, or raise `size`")]
    Size,
    /// A lease with too many keys.
    #[error("a lease has at most {LEASE_KEYS_MAX} keys")]
    LeaseKeys,
    /// The time of a lease.
    #[error("a lease lasts between {} and {}", LEASE_TIME.0, LEASE_TIME.1)]
    LeaseTime,
    /// Too many leases.
    #[error("there are too many leases: end some first")]
    Leases,
}
