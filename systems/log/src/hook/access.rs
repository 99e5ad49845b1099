//! How a protocol holds its log, and all of the hook that depends on the protocol's types.

use std::any::Any;
use std::fmt;
use std::path::Path;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use seedbed_contract::encoded::EncodeError;
use seedbed_contract::{Machine, NodeId, Subject, Tag};
use seedbed_core_elections::raft::Position;
use seedbed_core_log::{EmbedsLog, Group, MachineSubject, Record, Snapshot, StoredLog};
use seedbed_real::Registration;
use seedbed_real::deploy::{FormatError, StoredService, StoredVoters};
use seedbed_runner::registry::Registry;
use seedbed_transport::host::JobRunner;
use seedbed_transport::http::{HostedNode, Resources, Route};
use seedbed_transport::store::StoreError;

use super::{Encoded, LogSummary, LogView, PageLoader, Pages, Records, ReplicatedLog, Settings, TypedLog};
use crate::stored::stored_voters;
use crate::voters::{self, Replicated};

/// Picks the record of a log of entries `E` from a record `R` of the protocol around it.
type Unwrap<R, E> = fn(R) -> Option<Record<E>>;

/// How the protocol `P` holds the log of the machine `M`.
pub struct LogAccess<P: Subject, M: Machine> {
    last_tag: Tag,
    group: fn(&P) -> Option<&Group<M>>,
    wrap: fn(Record<M::Entry>) -> P::Record,
    unwrap: Unwrap<P::Record, M::Entry>,
}

impl<P: Subject, M: Machine> fmt::Debug for LogAccess<P, M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LogAccess").finish_non_exhaustive()
    }
}

impl<M: MachineSubject> LogAccess<Group<M>, M> {
    /// For a protocol that is just a replicated machine.
    #[must_use]
    pub fn machine() -> Self {
        Self { last_tag: Tag(0), group: |node| Some(node), wrap: |record| record, unwrap: Some }
    }
}

impl<P: Subject + EmbedsLog<Machine = M>, M: Machine> LogAccess<P, M> {
    /// For a protocol with a log inside. `unwrap` is the inverse of [`EmbedsLog::wrap_record`].
    ///
    /// A backup holds the state of the machine, but neither the other records of the protocol nor its blobs.
    #[must_use]
    pub fn embedded(unwrap: Unwrap<P::Record, M::Entry>) -> Self {
        Self {
            last_tag: P::LAST_TAG,
            group: |node| Some(node.embedded_log()?.group()),
            wrap: P::wrap_record,
            unwrap,
        }
    }
}

impl<P: Subject, M: Machine> LogAccess<P, M> {
    /// The hook of a protocol whose resources have [`voters::list_route`] and [`voters::change_route`] at this path.
    #[must_use]
    pub fn at(self, voters_path: &'static str) -> ReplicatedLog {
        ReplicatedLog { voters_path, typed: Box::new(self) }
    }

    /// Adds the protocol with its hook to a registry. Its resources gain `/api/v1/logs/NAME/voters`.
    ///
    /// If it has routes of its own, their schemas should include [`voters::schemas`].
    #[must_use]
    pub fn register<Owner: 'static>(
        self,
        registry: Registry,
        name: &'static str,
        resources: Resources<P>,
        jobs: JobRunner<P>,
    ) -> Registry
    where
        P: Replicated<Owner>,
    {
        // Routes and hooks live as long as the program, which registers each protocol once.
        let path: &'static str = format!("/api/v1/logs/{name}/voters").leak();
        let log: &'static ReplicatedLog = Box::leak(Box::new(self.at(path)));
        let mut routes = vec![voters::list_route::<P, Owner>(path), voters::change_route::<P, Owner>(path)];
        routes.extend(
            resources.routes.iter().map(|route| Route { operation: route.operation, handler: route.handler }),
        );
        let schemas = if resources.routes.is_empty() { voters::schemas } else { resources.schemas };
        let resources = Resources::<P> { routes: routes.leak(), schemas };
        Registration::<P>::default().resources(resources).jobs(jobs).operations(log).add_to(registry, name)
    }

    fn rules(&self, Settings { registry, file, protocol }: Settings<'_>) -> Result<Arc<M::Rules>, String> {
        // A restored log begins on node 0, so that node must have one.
        let node = P::boot(&Arc::new(file.service_config::<P>(protocol, registry)?), NodeId(0));
        let group = (self.group)(&node).ok_or_else(|| format!("node 0 of `{protocol}` has no log"))?;
        Ok(Arc::clone(group.rules()))
    }

    fn read(&self, records: Records) -> Result<StoredLog<M::Entry>, String> {
        let mut decoded = Vec::new();
        for (_, bytes) in records {
            let record =
                postcard::from_bytes(&bytes).map_err(|_| "this program cannot decode its records")?;
            decoded.extend((self.unwrap)(record));
        }
        StoredLog::of(decoded).ok_or_else(|| "its log lacks entries".into())
    }
}

impl<P: Subject, M: Machine> TypedLog for LogAccess<P, M> {
    fn view<'a>(&self, service: &'a HostedNode) -> BoxFuture<'a, Option<LogView>> {
        let me = service.about.node;
        let group_of = self.group;
        let look = move |node: &P| {
            let group =
                group_of(node).filter(|group| group.halted().is_none() && group.members().contains(me))?;
            let members = group.members();
            let (voters, learners) = members.all().into_iter().partition(|node| members.is_voter(*node));
            Some(LogView {
                voters,
                learners,
                joining: members.joining.iter().copied().collect(),
                outgoing: members.outgoing.iter().copied().collect(),
                term: group.term(),
                committed: group.committed(),
                last: group.last_position(),
                is_full: group.is_full(),
                received: group.received_snapshot_bytes(),
            })
        };
        Box::pin(async move { service.handle::<P>()?.inspect(look).await? })
    }

    fn pages<'a>(&self, service: &'a HostedNode, after: Position) -> BoxFuture<'a, Option<Pages>> {
        let group_of = self.group;
        let look = move |node: &P| group_of(node)?.snapshot_after(after.term, after.index).map(Pages::from);
        Box::pin(async move { service.handle::<P>()?.inspect(look).await? })
    }

    fn pages_at_end<'a>(&self, service: &'a HostedNode) -> BoxFuture<'a, Option<Pages>> {
        let group_of = self.group;
        let look = move |node: &P| group_of(node)?.snapshot_at_end().map(Pages::from);
        Box::pin(async move { service.handle::<P>()?.inspect(look).await? })
    }

    fn encode(&self, tag: Tag, record: Record<()>) -> Result<Encoded, EncodeError> {
        let record = match record {
            Record::Vote(vote) => Record::Vote(vote),
            Record::Page { generation, bytes } => Record::Page { generation, bytes },
            Record::Checkpoint { generation, at, pages, members } => {
                Record::Checkpoint { generation, at, pages, members }
            }
            Record::Diverged { index } => Record::Diverged { index },
            Record::Superfluous { generation } => Record::Superfluous { generation },
            Record::Entries { .. } => {
                return Err(serde::ser::Error::custom("entries have a type of their own"));
            }
        };
        Ok(Encoded { tag: Tag(self.last_tag.0 + tag.0), bytes: postcard::to_vec(&(self.wrap)(record))? })
    }

    fn page_loader(&self, settings: Settings<'_>) -> Result<PageLoader, String> {
        let mut snapshot = Snapshot::<M>::new(&self.rules(settings)?);
        Ok(Box::new(move |page: &[u8]| snapshot.load(page)))
    }

    fn stored_voters(&self, stored: &StoredService) -> Result<Option<StoredVoters>, StoreError> {
        stored_voters(stored, self.unwrap)
    }

    fn check_format(&self, folder: &Path, protocol: &str) -> Result<(), FormatError> {
        StoredService::check_format::<P>(folder, protocol)
    }

    fn summary(&self, records: Records) -> Result<LogSummary, String> {
        let log = self.read(records)?;
        let members = log.members().cloned().unwrap_or_default();
        Ok(LogSummary {
            last: log.last(),
            voters: members.all().into_iter().filter(|node| members.is_voter(*node)).collect(),
            ancestry: log.ancestry(),
            is_diverged: log.is_diverged(),
            is_recovering: log.is_recovering(),
        })
    }

    fn replay(
        &self,
        settings: Settings<'_>,
        records: Records,
        inspect: &mut dyn FnMut(&dyn Any),
    ) -> Result<Pages, String> {
        let snapshot = self.read(records)?.into_snapshot::<M>(&self.rules(settings)?);
        let mut snapshot = snapshot.ok_or("this program cannot read its state")?;
        inspect(&*snapshot.machine());
        Ok(snapshot.into())
    }
}
