//! Takes a state of a log that has all acknowledged writes.
//!
//! Usually the leader says how far it has committed. But a node with a full disk neither leads nor follows. Then the state comes from
//! the end of the longest log among a majority of the voters, which Raft's election rule makes complete, and which needs no write.

use std::pin::pin;
use std::time::{Duration, Instant};

use anyhow::Result;
use futures_util::future::{Either, join_all, select};
use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use seedbed_core_elections::raft::Position;
use seedbed_core_files::{self as files, Catalogue, Files, Reply};
use seedbed_core_log::{EmbedsLog, Snapshot};
use seedbed_transport::http::{ApiState, HostedNode, Problem};
use serde::Deserialize;
use tokio::runtime::Handle;

use super::chunks::write_chunks;
use super::streaming::{Archive, RemotePart};
use crate::logs::{LogView, Pages, ReplicatedLog};
use crate::node::peers::{GLANCE, PATIENCE};
use crate::node::routes::OWN_STATE;
use crate::node::{CloudNode, unavailable};

/// How long the catalogue frees nothing after each renewal.
const HOLD: seedbed_contract::Duration = seedbed_contract::Duration::from_secs(30);
/// The time between two renewals.
const RENEW_EVERY: Duration = Duration::from_secs(3);
/// The time in which this node must have caught up with a leader, and the time between two looks.
const CATCHING_UP: Duration = Duration::from_secs(5);
const LOOK: Duration = Duration::from_millis(20);
/// After this time, a backup tries to do without the leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);

/// A service with a log, on this node.
pub(super) struct LogService<'a> {
    pub(super) node: &'a CloudNode,
    pub(super) name: &'a str,
    pub(super) service: &'a HostedNode,
    pub(super) log: &'static ReplicatedLog,
}

/// The state of a log.
pub(super) enum LogState {
    Pages(Pages),
    /// It comes with its chunks.
    Catalogue(Box<ApiState<Files>>, Box<Snapshot<Catalogue>>),
    Remote(RemotePart),
}

/// How far the leader of a log has committed.
#[derive(Deserialize)]
struct Committed {
    term: u64,
    committed: u64,
}

/// The logs of a node, by the names of their services.
#[derive(Deserialize)]
struct Views {
    logs: OrderedMap<String, LogView>,
}

impl LogService<'_> {
    pub(super) async fn state(&self) -> Result<LogState, Problem> {
        let fallback = async {
            tokio::time::sleep(LEADER_TIMEOUT).await;
            self.longest().await
        };
        match select(pin!(self.committed()), pin!(fallback)).await {
            Either::Left((Ok(state), _)) | Either::Right((Ok(state), _)) => Ok(state),
            Either::Left((Err(_), fallback)) => fallback.await,
            Either::Right((Err(problem), committed)) => committed.await.map_err(|_| problem),
        }
    }

    /// This node's state, once it has all that the leader has committed.
    async fn committed(&self) -> Result<LogState, Problem> {
        let files = self.service.handle::<Files>();
        if let Some(files) = &files {
            hold(&ApiState::internal(files.clone())).await?;
        }
        let leader: Committed = self.node.get(self.node.me(), self.log.voters_path(), PATIENCE).await?;
        let after = Position { term: leader.term, index: leader.committed };
        let Some(files) = files else {
            return caught_up(self.name, || self.log.pages(self.service, after)).await.map(LogState::Pages);
        };
        let look = move |node: &Files| node.embedded_log()?.snapshot_after(after.term, after.index);
        let snapshot = caught_up(self.name, || async { files.inspect(look).await? }).await?;
        Ok(LogState::Catalogue(Box::new(ApiState::internal(files)), Box::new(snapshot)))
    }

    /// The state at the end of the longest log, if a majority of its voters has responded.
    async fn longest(&self) -> Result<LogState, Problem> {
        let me = self.node.me();
        let view_of = |peer| async move {
            let view = self.node.get::<Views>(peer, OWN_STATE, GLANCE).await.ok()?.logs.remove(self.name)?;
            view.last.is_some().then_some((peer, view))
        };
        let views = join_all(self.node.connected().into_iter().chain([me]).map(view_of)).await;
        let views: OrderedMap<NodeId, LogView> = views.into_iter().flatten().collect();
        match longest_of(&views, me) {
            Some(holder) if holder == me => self.at_end().await,
            Some(holder) => RemotePart::request(self.node, holder, self.name).await.map(LogState::Remote),
            None => Err(unavailable(format!(
                "no majority of the voters of `{}` responds: start them. If they are lost, stop this node, and make the backup \
                 with `seedbed cloud rescue`",
                self.name
            ))),
        }
    }

    /// The state at the end of this node's log.
    pub(super) async fn at_end(&self) -> Result<LogState, Problem> {
        let state = match self.service.handle::<Files>() {
            None => self.log.pages_at_end(self.service).await.map(LogState::Pages),
            Some(files) => {
                let snapshot =
                    files.inspect(|node: &Files| node.embedded_log()?.snapshot_at_end()).await.flatten();
                snapshot.map(|snapshot| {
                    LogState::Catalogue(Box::new(ApiState::internal(files)), Box::new(snapshot))
                })
            }
        };
        state.ok_or_else(|| unavailable(format!("`{}` is down on this node: see its log", self.name)))
    }
}

/// The node with the longest log, if that is sure to have all committed entries.
fn longest_of(views: &OrderedMap<NodeId, LogView>, me: NodeId) -> Option<NodeId> {
    let (holder, view) = views.iter().max_by_key(|(node, view)| (view.last, **node == me))?;
    let has_majority = |voters: &[NodeId]| {
        2 * voters.iter().filter(|voter| views.contains_key(voter)).count() > voters.len()
    };
    let is_complete =
        has_majority(&view.voters) && (view.outgoing.is_empty() || has_majority(&view.outgoing));
    is_complete.then_some(*holder)
}

impl LogState {
    pub(super) fn position(&self) -> Option<Position> {
        match self {
            Self::Pages(pages) => Some(pages.at),
            Self::Catalogue(_, snapshot) => Some(snapshot.position()),
            Self::Remote(part) => part.at,
        }
    }

    pub(super) fn write(
        self,
        service: &str,
        archive: &mut Archive,
        node: &CloudNode,
        runtime: &Handle,
    ) -> Result<()> {
        match self {
            Self::Pages(pages) => archive.pages(service, pages.pages)?,
            Self::Catalogue(api, mut snapshot) => {
                archive.pages(service, Snapshot::clone(&snapshot).into_pages())?;
                write_chunks(archive, node, &api, snapshot.machine(), runtime)?;
            }
            Self::Remote(part) => part.for_each_entry(&mut |mut entry| {
                let bytes = entry.whole()?;
                Ok(archive.add(&format!("{}/{}", entry.kind, entry.name), &bytes)?)
            })?,
        }
        Ok(())
    }
}

/// Keeps the catalogue from freeing chunks, until it is dropped.
pub(super) async fn renew_hold(api: ApiState<Files>) {
    loop {
        tokio::time::sleep(RENEW_EVERY).await;
        // A log that cannot take the hold cannot free chunks either. If one is missing nevertheless, the check of the backup says so.
        let _ = hold(&api).await;
    }
}

async fn hold(api: &ApiState<Files>) -> Result<(), Problem> {
    match api.ask_transfer(files::Entry::Hold(HOLD).into()).await? {
        Reply::Refused(error) => Err(seedbed_system_files::rest::problem(error)),
        _ => Ok(()),
    }
}

async fn caught_up<T, F: Future<Output = Option<T>>>(
    service: &str,
    look: impl Fn() -> F,
) -> Result<T, Problem> {
    let began = Instant::now();
    while began.elapsed() < CATCHING_UP {
        match look().await {
            Some(state) => return Ok(state),
            None => tokio::time::sleep(LOOK).await,
        }
    }
    Err(unavailable(format!("this node is behind in `{service}`: try again, or ask another one")))
}
