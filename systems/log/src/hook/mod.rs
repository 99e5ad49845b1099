//! The hook with which a protocol registers its replicated log.
//!
//! Backups, restores, rescues, the status of a cloud, changes of its members and the checks of `seedbed up` reach each log through
//! this hook. None of them knows a list of protocols.

mod access;

use std::any::Any;
use std::fmt;
use std::panic::RefUnwindSafe;
use std::path::Path;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use seedbed_contract::encoded::EncodeError;
use seedbed_contract::{Machine, NodeId, Tag};
use seedbed_core_elections::raft::Position;
use seedbed_core_log::{Ancestry, Record, Snapshot};
use seedbed_real::deploy::{
    FormatError, LogHook, NodeFile, NodePlan, Operations, StoredService, StoredVoters,
};
use seedbed_runner::registry::Registry;
use seedbed_transport::http::HostedNode;
use seedbed_transport::store::StoreError;
use serde::{Deserialize, Serialize};

pub use self::access::LogAccess;

/// The log of a protocol, without the protocol's types. [`LogAccess`] makes one.
///
/// It also serves as the [`Operations`] of a protocol that needs no other hook.
pub struct ReplicatedLog {
    voters_path: &'static str,
    typed: Box<dyn TypedLog>,
}

/// A log as one of its members sees it.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[non_exhaustive]
pub struct LogView {
    /// The voters. During a change, they are the old and the new ones.
    pub voters: Vec<NodeId>,
    /// The members without a vote.
    pub learners: Vec<NodeId>,
    /// The learners that get a vote once they have caught up.
    pub joining: Vec<NodeId>,
    /// During a change, the old voters.
    pub outgoing: Vec<NodeId>,
    /// Of two views, the one with the greater term and then the greater committed entry is the later one.
    pub term: u64,
    /// The last committed entry.
    pub committed: u64,
    /// The last entry, committed or not. None if the member may have lost entries.
    pub last: Option<Position>,
    /// Whether the member's disk is full.
    pub is_full: bool,
    /// The bytes that the member has received of a snapshot that is not complete yet.
    pub received: u64,
}

/// The state of a log after one entry, page by page.
#[non_exhaustive]
pub struct Pages {
    /// That entry.
    pub at: Position,
    /// Each page is encoded when it is taken.
    pub pages: Box<dyn Iterator<Item = Bytes> + Send>,
}

impl fmt::Debug for Pages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pages").field("at", &self.at).finish_non_exhaustive()
    }
}

impl<M: Machine> From<Snapshot<M>> for Pages {
    fn from(snapshot: Snapshot<M>) -> Self {
        Self { at: snapshot.position(), pages: Box::new(snapshot.into_pages()) }
    }
}

/// A record for a store.
#[derive(Debug)]
#[non_exhaustive]
pub struct Encoded {
    /// The part of the store that takes it.
    pub tag: Tag,
    /// The record of the protocol.
    pub bytes: Vec<u8>,
}

/// The log on the disk of a stopped node, without its entries.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LogSummary {
    /// Its last entry, which may not be committed.
    pub last: Position,
    /// The voters after that entry. During a change, they are the old and the new ones.
    pub voters: Vec<NodeId>,
    /// What tells its history from others.
    pub ancestry: Ancestry,
    /// Whether the node has found that its state differs from that of the other replicas.
    pub is_diverged: bool,
    /// Whether the disk was empty or restored, and the node has not caught up since.
    pub is_recovering: bool,
}

/// Adds the next page to a state. Returns false if this program cannot read it.
pub type PageLoader = Box<dyn FnMut(&[u8]) -> bool>;

/// The records of a store, oldest first.
type Records = Vec<(Tag, Vec<u8>)>;

/// Where the rules of a machine come from.
#[derive(Clone, Copy)]
struct Settings<'a> {
    registry: &'a Registry,
    file: &'a NodeFile,
    protocol: &'a str,
}

/// The methods of [`ReplicatedLog`] that depend on the protocol's types.
trait TypedLog: RefUnwindSafe + Send + Sync {
    fn view<'a>(&self, service: &'a HostedNode) -> BoxFuture<'a, Option<LogView>>;
    fn pages<'a>(&self, service: &'a HostedNode, after: Position) -> BoxFuture<'a, Option<Pages>>;
    fn pages_at_end<'a>(&self, service: &'a HostedNode) -> BoxFuture<'a, Option<Pages>>;
    fn encode(&self, tag: Tag, record: Record<()>) -> Result<Encoded, EncodeError>;
    fn page_loader(&self, settings: Settings<'_>) -> Result<PageLoader, String>;
    fn stored_voters(&self, stored: &StoredService) -> Result<Option<StoredVoters>, StoreError>;
    fn check_format(&self, folder: &Path, protocol: &str) -> Result<(), FormatError>;
    fn summary(&self, records: Records) -> Result<LogSummary, String>;
    fn replay(
        &self,
        settings: Settings<'_>,
        records: Records,
        inspect: &mut dyn FnMut(&dyn Any),
    ) -> Result<Pages, String>;
}

impl ReplicatedLog {
    /// The log of a protocol, if that has registered one.
    #[must_use]
    pub fn of(registry: &Registry, protocol: &str) -> Option<&'static Self> {
        (seedbed_real::find(registry, protocol)?.log()? as &dyn Any).downcast_ref()
    }

    /// The same for one of the protocols of a node.
    #[must_use]
    pub fn in_node(plan: &NodePlan, protocol: &str) -> Option<&'static Self> {
        (plan.log_hook(protocol)? as &dyn Any).downcast_ref()
    }

    /// The path of the REST resource for its members.
    #[must_use]
    pub const fn voters_path(&self) -> &'static str {
        self.voters_path
    }

    /// The log on a running node. None if the service is down or has halted, or if the node is not a member.
    pub fn view<'a>(&self, service: &'a HostedNode) -> BoxFuture<'a, Option<LogView>> {
        self.typed.view(service)
    }

    /// The state on a running node, unless that is behind: see [`Group::snapshot_after`](seedbed_core_log::Group::snapshot_after).
    pub fn pages<'a>(&self, service: &'a HostedNode, after: Position) -> BoxFuture<'a, Option<Pages>> {
        self.typed.pages(service, after)
    }

    /// The state on a running node after its last entry, committed or not. It needs no leader.
    pub fn pages_at_end<'a>(&self, service: &'a HostedNode) -> BoxFuture<'a, Option<Pages>> {
        self.typed.pages_at_end(service)
    }

    /// Encodes one of the [founding records](seedbed_core_log::Record::founding_vote) for the protocol's store.
    ///
    /// # Errors
    /// If the record holds entries, or cannot be encoded.
    pub fn encode(&self, tag: Tag, record: Record<()>) -> Result<Encoded, EncodeError> {
        self.typed.encode(tag, record)
    }

    /// Begins an empty state, with the rules that the file of a node gives this protocol.
    ///
    /// # Errors
    /// If the file has no valid parameters for it.
    pub fn page_loader(
        &self,
        registry: &Registry,
        file: &NodeFile,
        protocol: &str,
    ) -> Result<PageLoader, String> {
        self.typed.page_loader(Settings { registry, file, protocol })
    }

    /// Checks that this program can read the folder of the service.
    ///
    /// # Errors
    /// If a later version or another protocol has written it.
    pub fn check_format(&self, folder: &Path, protocol: &str) -> Result<(), FormatError> {
        self.typed.check_format(folder, protocol)
    }

    /// Describes the log in the records of a store.
    ///
    /// # Errors
    /// If they cannot be decoded, or leave a gap.
    pub fn summary(&self, records: Records) -> Result<LogSummary, String> {
        self.typed.summary(records)
    }

    /// The state after all entries in the records of a store, committed or not. `inspect` sees the machine.
    ///
    /// # Errors
    /// If the records cannot be decoded or leave a gap, or if the file has no valid parameters for the protocol.
    pub fn replay(
        &self,
        registry: &Registry,
        file: &NodeFile,
        protocol: &str,
        records: Records,
        inspect: &mut dyn FnMut(&dyn Any),
    ) -> Result<Pages, String> {
        self.typed.replay(Settings { registry, file, protocol }, records, inspect)
    }
}

impl fmt::Debug for ReplicatedLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ReplicatedLog").field("voters_path", &self.voters_path).finish_non_exhaustive()
    }
}

impl LogHook for ReplicatedLog {
    fn stored_voters(&self, stored: &StoredService) -> Result<Option<StoredVoters>, StoreError> {
        self.typed.stored_voters(stored)
    }
}

impl Operations for ReplicatedLog {
    fn log(&self) -> Option<&dyn LogHook> {
        Some(self)
    }
}
