//! The replicated state of the cache: the latest purges, and the nodes that may hold a lease.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, Machine, Moment, Never, NodeId, Page};
use serde::{Deserialize, Serialize};

use super::Cached;

/// The longest path, prefix or tag of a purge.
pub const PATTERN_MAX: usize = 2048;
/// A node that has missed more purges empties its store.
const HISTORY_MAX: usize = 64;

/// What a purge removes. Paths are compared after percent-decoding.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Purge {
    /// This path, with any query. `/a/index.html` also stands for `/a/`.
    Path(String),
    /// All paths that begin so.
    Prefix(String),
    /// All that the origin has given this tag.
    Tag(String),
}

/// A path without its percent-encoding.
#[must_use]
pub fn decoded(path: &str) -> Cow<'_, [u8]> {
    percent_encoding::percent_decode_str(path).into()
}

impl Purge {
    pub(super) fn covers(&self, key: &str, value: &impl Cached) -> bool {
        match self {
            Self::Path(path) => {
                let is_key =
                    |path| matches!(decoded(key).strip_prefix(&*decoded(path)), Some([] | [b'?', ..]));
                let folder = path.strip_suffix("index.html").filter(|folder| folder.ends_with('/'));
                folder.is_some_and(is_key) || is_key(path)
            }
            Self::Prefix(prefix) => decoded(key).starts_with(&decoded(prefix)),
            Self::Tag(tag) => value.has_tag(tag),
        }
    }
}

/// No log reaches this index, unless a restore has raised it to the time in microseconds.
const RAISED_INDEX: u64 = 1 << 40;
/// An index that is so far ahead of the version has been raised again.
const JUMP_MIN: u64 = 1 << 16;

/// The latest purges.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct History {
    /// It rises by one with each purge, and jumps ahead after a restore.
    pub(super) version: u64,
    /// The newest first.
    recent: VecDeque<Purge>,
}

impl History {
    pub(super) fn push(&mut self, purge: Purge) {
        self.recent.truncate(HISTORY_MAX - 1);
        self.recent.push_front(purge);
        self.version += 1;
    }

    /// The purges after a version, unless some are forgotten.
    pub(super) fn since(&self, version: u64) -> Option<impl Iterator<Item = &Purge> + Clone> {
        let count = self.version.saturating_sub(version) as usize;
        (count <= self.recent.len()).then(|| self.recent.iter().take(count))
    }
}

/// The state machine.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct Purges {
    history: Arc<History>,
    /// The longest lease that each node has ever taken.
    edges: OrderedMap<NodeId, Duration>,
}

/// A change.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Entry {
    /// A node will take leases, so purges must wait for it.
    Join(
        /// The node.
        NodeId,
        /// The length of its leases.
        Duration,
    ),
    /// A purge.
    Purge(Purge),
}

/// A node asks for a lease.
#[derive(Clone, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(from = "QueryTuple", into = "QueryTuple")]
pub struct Query {
    pub(super) node: NodeId,
    /// The version of the history that the node has.
    pub(super) version: u64,
    /// The length of the lease.
    pub(super) lease: Duration,
}

/// Commands and recordings have a [`Query`] as a list, without the names of its fields.
#[derive(Deserialize, Serialize)]
#[serde(rename = "Query")]
struct QueryTuple(NodeId, u64, Duration);

impl From<QueryTuple> for Query {
    fn from(QueryTuple(node, version, lease): QueryTuple) -> Self {
        Self { node, version, lease }
    }
}

impl From<Query> for QueryTuple {
    fn from(Query { node, version, lease }: Query) -> Self {
        Self(node, version, lease)
    }
}

/// Traces show the same list as recordings.
impl fmt::Debug for Query {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Query").field(&self.node).field(&self.version).field(&self.lease).finish()
    }
}

/// The result of a change or a query.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Answer {
    /// The node may ask for leases.
    Joined,
    /// The node must join first.
    Unknown,
    /// A lease, with the history if it has changed.
    Lease(Option<Arc<History>>),
    /// The purge is committed.
    Purged(
        /// The version of the history with this purge.
        u64,
        /// The nodes that may have leases from before it, each with the length of its longest lease.
        Vec<(NodeId, Duration)>,
    ),
}

impl Machine for Purges {
    const VERSION: u16 = 1;
    type Rules = ();
    type Entry = Entry;
    type Answer = Answer;
    type Query = Query;
    type Output = Never;
    const CHANGE_MAX: usize = 2 * PATTERN_MAX;

    fn new(_: &Arc<()>) -> Self {
        Self::default()
    }

    fn apply(&mut self, _: Moment, entry: &Entry, _: &mut Vec<Never>) -> Answer {
        match entry {
            Entry::Join(node, lease) => {
                let longest = self.edges.entry(*node).or_default();
                *longest = (*lease).max(*longest);
                Answer::Joined
            }
            Entry::Purge(purge) => {
                Arc::make_mut(&mut self.history).push(purge.clone());
                Answer::Purged(
                    self.history.version,
                    self.edges.iter().map(|(node, lease)| (*node, *lease)).collect(),
                )
            }
        }
    }

    /// After a restore, an edge may know later purges than the log. The version jumps with the log, so that all edges empty
    /// their stores and follow the new purges.
    fn advance(&mut self, moment: Moment, _: &mut Vec<Never>) {
        if moment.index >= RAISED_INDEX && moment.index.saturating_sub(self.history.version) > JUMP_MIN {
            self.history = Arc::new(History { version: moment.index, recent: VecDeque::new() });
        }
    }

    fn query(&self, Query { node, version, lease }: &Query, _: bool) -> Option<Answer> {
        let news = (*version != self.history.version).then(|| Arc::clone(&self.history));
        // Purges wait only as long as the node has announced, so it gets no longer lease.
        let has_joined = self.edges.get(node).is_some_and(|longest| longest >= lease);
        Some(if has_joined { Answer::Lease(news) } else { Answer::Unknown })
    }

    fn page(&mut self, _: &[u8]) -> Page {
        Page { bytes: postcard::to_vec(self).unwrap_or_default().into(), next: None }
    }

    fn load(&mut self, page: &[u8]) -> bool {
        postcard::from_bytes(page).map(|state| *self = state).is_ok()
    }
}
