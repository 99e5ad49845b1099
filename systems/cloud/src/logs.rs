//! The built-in services with a replicated log, behind one interface.

use std::marker::PhantomData;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use seedbed_contract::{Machine, NodeId, Protocol, Subject, Tag};
use seedbed_core_elections::raft::Position;
use seedbed_core_log::{EmbedsLog, Group, MachineSubject, Record, Snapshot, founding_records};
use seedbed_runtime::http::HostedNode;
use serde::{Deserialize, Serialize};

use crate::files::SCHEDULER;

/// The log of a protocol, if it is a built-in one that has a log.
pub(crate) fn log_of(protocol: &str) -> Option<&'static dyn Log> {
    Some(match protocol {
        seedbed_core_users::NAME => &Alone::<seedbed_core_users::Directory>(PhantomData),
        "kv" => &Alone::<seedbed_core_kv::Store>(PhantomData),
        seedbed_core_files::NAME => &Inner::<seedbed_core_files::Files>(PhantomData),
        seedbed_core_cache::NAME => &Inner::<seedbed_core_cache::Cache>(PhantomData),
        "services" => &Inner::<seedbed_core_functions::FunctionNode>(PhantomData),
        SCHEDULER => &Inner::<seedbed_core_tasks::cluster::Cluster>(PhantomData),
        _ => return None,
    })
}

/// A log as one of its members sees it.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct LogView {
    /// The voters. During a change, they are the old and the new ones.
    pub(crate) voters: Vec<NodeId>,
    pub(crate) learners: Vec<NodeId>,
    /// Of two views, the one with the greater term and then the greater entry is the later one.
    pub(crate) term: u64,
    pub(crate) committed: u64,
}

/// The state of a log after one entry, page by page.
pub(crate) struct Pages {
    pub(crate) at: Position,
    pub(crate) pages: Box<dyn Iterator<Item = Bytes> + Send>,
}

impl<M: Machine> From<Snapshot<M>> for Pages {
    fn from(snapshot: Snapshot<M>) -> Self {
        Self { at: snapshot.position(), pages: Box::new(snapshot.into_pages()) }
    }
}

/// A record for a store.
pub(crate) struct Encoded {
    pub(crate) tag: Tag,
    pub(crate) bytes: Vec<u8>,
}

pub(crate) trait Log: Sync {
    /// None if the service is down or has halted on this node, or if the node is no member.
    fn view<'a>(&self, service: &'a HostedNode) -> BoxFuture<'a, Option<LogView>>;

    /// None if the node has not come so far: see [`Group::snapshot_after`].
    fn pages<'a>(&self, service: &'a HostedNode, after: Position) -> BoxFuture<'a, Option<Pages>>;

    /// The records with which the only voter of a new log begins.
    fn founding(&self, at: Position, pages: Vec<Bytes>, voter: NodeId) -> postcard::Result<Vec<Encoded>>;
}

/// How a protocol holds its log.
trait Holder: Sync {
    type Protocol: Subject;
    type Machine: Machine;
    const LAST_TAG: Tag;

    fn group(node: &Self::Protocol) -> Option<&Group<Self::Machine>>;

    fn record(record: Record<<Self::Machine as Machine>::Entry>) -> <Self::Protocol as Protocol>::Record;
}

/// A protocol that is just a log.
struct Alone<M>(PhantomData<fn() -> M>);

impl<M: MachineSubject> Holder for Alone<M> {
    type Protocol = Group<M>;
    type Machine = M;
    const LAST_TAG: Tag = Tag(0);

    fn group(node: &Group<M>) -> Option<&Group<M>> {
        Some(node)
    }

    fn record(record: Record<M::Entry>) -> Record<M::Entry> {
        record
    }
}

/// A protocol with a log inside.
struct Inner<P>(PhantomData<fn() -> P>);

impl<P: Subject + EmbedsLog> Holder for Inner<P> {
    type Protocol = P;
    type Machine = P::Machine;
    const LAST_TAG: Tag = P::LAST_TAG;

    fn group(node: &P) -> Option<&Group<P::Machine>> {
        Some(node.embedded_log()?.group())
    }

    fn record(record: Record<<P::Machine as Machine>::Entry>) -> P::Record {
        P::wrap_record(record)
    }
}

impl<H: Holder + 'static> Log for H {
    fn view<'a>(&self, service: &'a HostedNode) -> BoxFuture<'a, Option<LogView>> {
        let me = service.about.node;
        let look = move |node: &H::Protocol| {
            let group =
                H::group(node).filter(|group| group.halted().is_none() && group.members().contains(me))?;
            let members = group.members();
            let (voters, learners) = members.all().into_iter().partition(|node| members.is_voter(*node));
            Some(LogView { voters, learners, term: group.term(), committed: group.committed() })
        };
        Box::pin(async move { service.handle::<H::Protocol>()?.inspect(look).await? })
    }

    fn pages<'a>(&self, service: &'a HostedNode, after: Position) -> BoxFuture<'a, Option<Pages>> {
        let look =
            move |node: &H::Protocol| Some(H::group(node)?.snapshot_after(after.term, after.index)?.into());
        Box::pin(async move { service.handle::<H::Protocol>()?.inspect(look).await? })
    }

    fn founding(&self, at: Position, pages: Vec<Bytes>, voter: NodeId) -> postcard::Result<Vec<Encoded>> {
        let encode = |(tag, record): (Tag, _)| {
            Ok(Encoded { tag: Tag(H::LAST_TAG.0 + tag.0), bytes: postcard::to_allocvec(&H::record(record))? })
        };
        founding_records(at, pages, voter).map(encode).collect()
    }
}
