//! What runs beside the life of a node: news for its peers and from them, and lines of its log.

use std::iter::{repeat, repeat_n};
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use seedbed_contract::{GaugeValue, Members, NodeId};
use seedbed_transport::agreement::agree;
use seedbed_transport::host::LifeHandle;
use seedbed_transport::http;
use seedbed_transport::http::events::NodeView;
use seedbed_transport::identity::{AcceptedConnection, Caller, ExchangeOutcome, RosterService};
use seedbed_transport::link::benign_failure::BenignFailure;
use seedbed_transport::link::{Peers, ServiceVersions};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;

use super::Operations;
use seedbed_contract::Protocol;
use seedbed_contract::declarations::LogLine;
use seedbed_transport::host::Handle;

use super::format::DataFormat;
use super::log::Log;
use super::refusals::Refusals;

/// Between two summaries of a node for its peers.
const SUMMARY_EVERY: Duration = Duration::from_millis(250);
const SUMMARY_AT_START: Duration = Duration::from_millis(25);
/// The time after which a node that is not ready says so in its log.
const UNREADY_MIN: Duration = Duration::from_secs(1);
/// The metric of damaged chunks, and the time between two looks at it.
const DAMAGED: &str = "seedbed_files_damaged_total";
const DAMAGE_EVERY: Duration = Duration::from_millis(500);

/// Tells the peers how this node is, whenever that changes.
pub(super) async fn tell_summary(node: Arc<dyn http::Node>, peers: Peers, api: Option<SocketAddr>) {
    let api = api.map(|api| api.to_string());
    // Much changes in the first seconds.
    for pause in repeat_n(SUMMARY_AT_START, 200).chain(repeat(SUMMARY_EVERY)) {
        peers.tell_summary(&http::summary::told(&*node, api.as_deref()));
        tokio::time::sleep(pause).await;
    }
}

/// Logs when the node begins or ceases to refuse requests, and why. What passes within a moment, such as a start, is not
/// logged.
pub(super) async fn log_readiness(mut unready: watch::Receiver<Option<String>>, log: Log) {
    let mut told = None;
    while unready.changed().await.is_ok() {
        if unready.borrow().is_some() {
            tokio::time::sleep(UNREADY_MIN).await;
        }
        let why = unready.borrow_and_update().clone();
        if why == told {
            continue;
        }
        match &why {
            Some(why) => log.warn(format_args!("not ready: {why}")),
            None => log.info("ready again"),
        }
        told = why;
    }
}

/// Logs each line of a protocol when it appears.
pub(super) async fn log_lines<P: Protocol>(handle: Handle<P>, lines_of: fn(&P) -> Vec<LogLine>, log: Log) {
    let mut told = Vec::new();
    while let Some(lines) = handle.inspect(lines_of).await {
        for LogLine { text, is_warning } in lines.iter().filter(|line| !told.contains(*line)) {
            if *is_warning { log.warn(text) } else { log.info(text) }
        }
        told = lines;
        tokio::time::sleep(SUMMARY_EVERY).await;
    }
}

/// Warns whenever the node has found more damaged chunks. Repair hides them from the clients, but the disk may be failing.
pub(super) async fn log_damage(observed: NodeView, log: Log) {
    let mut told = 0;
    loop {
        tokio::time::sleep(DAMAGE_EVERY).await;
        let gauges = observed.snapshot().gauges;
        let damaged = gauges.iter().find(|gauge| gauge.name == DAMAGED).map(|gauge| gauge.value);
        if let Some(GaugeValue::Number(damaged)) = damaged
            && damaged > told
        {
            log.warn(format_args!(
                "damaged or lost chunks on this node since its start: {damaged}; repair replaces them if other nodes have \
                 copies, but the disk may be failing"
            ));
            told = damaged;
        }
    }
}

/// Writes down that the other members refuse this node, once they do.
pub(super) async fn log_refusal(roster_service: RosterService, log: Log) {
    let mut changes = roster_service.roster().changes();
    loop {
        if let Some(why) = roster_service.refusal() {
            log.warn(format_args!("not ready: {why}"));
            return;
        }
        changes.next().await;
    }
}

/// Lets the link know who belongs.
pub(super) fn follow_roster(roster_service: &RosterService, peers: &Peers) {
    let members = roster_service.roster().members();
    for gone in peers.nodes().into_iter().filter(|peer| members.iter().all(|member| member.node != *peer)) {
        peers.remove(gone);
    }
    let is_excluded = roster_service.refusal().is_some() && roster_service.next_key().is_none();
    for member in members {
        // A handshake needs a valid key at both ends.
        let can_connect = !is_excluded && !member.keys.is_empty();
        peers.insert(member.node, can_connect.then_some(member.address));
    }
}

/// What a protocol hears of other members whose keys are all revoked.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Revoked {
    Stay,
    StayIfVoters,
    Leave,
}

impl Revoked {
    pub(super) fn of(operations: &dyn Operations, is_cloud: bool) -> Self {
        if operations.forgets_revoked_members() || is_cloud && !operations.needs_revoked_voters() {
            Self::Leave
        } else if is_cloud {
            Self::StayIfVoters
        } else {
            Self::Stay
        }
    }
}

/// The members, as a protocol gets them.
pub(super) fn members_of(roster_service: &RosterService, revoked: Revoked) -> Members {
    let (members, with_keys) = (roster_service.roster().membership(), roster_service.others());
    let kept = |nodes: &[NodeId], stay: bool| {
        let is_kept = |node: &NodeId| stay || with_keys.contains(node) || *node == roster_service.node();
        nodes.iter().copied().filter(is_kept).collect()
    };
    Members {
        epoch: members.epoch,
        voters: kept(&members.voters, revoked != Revoked::Leave),
        others: kept(&members.others, revoked == Revoked::Stay),
    }
}

/// Lets link and node know who belongs, now and whenever that changes.
pub(super) async fn follow(roster_service: RosterService, peers: Peers, life: LifeHandle, revoked: Revoked) {
    let mut changes = roster_service.roster().changes();
    loop {
        follow_roster(&roster_service, &peers);
        life.members(members_of(&roster_service, revoked));
        changes.next().await;
    }
}

/// Lets the node use a later version of its protocol once all members read it.
pub(super) async fn upgrade(
    roster_service: RosterService,
    peers: Peers,
    life: LifeHandle,
    (format, versions): (DataFormat, ServiceVersions),
    log: Log,
) {
    let others = || roster_service.others().into_iter().collect();
    let keep = |agreed| {
        let (format, log) = (format.with(agreed), log.clone());
        async move {
            // The disk may hang.
            let Ok(saved) = tokio::task::spawn_blocking(move || format.save()).await else { return false };
            match &saved {
                Ok(()) => log.info(format_args!("all members read version {agreed} of the protocol")),
                Err(error) => log.warn(error),
            }
            saved.is_ok()
        }
    };
    agree(&peers, &life, others, versions, keep).await;
}

/// Answers connections about membership. Once `api` is set, it also answers the HTTP requests of members.
pub(super) fn membership<IO: AsyncRead + AsyncWrite + Send + Unpin + 'static>(
    roster_service: RosterService,
    api: Arc<OnceLock<http::Inside>>,
    refusals: Refusals,
    log: Log,
) -> impl Fn(AcceptedConnection<IO>) + Send + Sync {
    move |arrival| {
        let AcceptedConnection::MembershipExchange(exchange) = arrival else { return };
        if exchange.is_for_api() {
            if let Some(api) = api.get().cloned() {
                tokio::spawn(async move { api.serve_member(exchange.into_stream()).await });
            }
            return;
        }
        let (roster_service, refusals, log) = (roster_service.clone(), refusals.clone(), log.clone());
        tokio::spawn(async move {
            let who = exchange.who();
            let is_for_roster = exchange.is_for_roster();
            match (roster_service.run(exchange).await, who) {
                (Ok(ExchangeOutcome::Joined(node)), _) => {
                    log.info(format_args!("{node} has joined the cluster"))
                }
                (Ok(ExchangeOutcome::Heard(0)), _) => {}
                (Ok(ExchangeOutcome::Heard(news)), _) => {
                    log.info(format_args!("received {news} changes of members or keys"))
                }
                // A new member of a cloud introduces itself. At its start, it gives up on members that are slow.
                (Err(error), Caller::Joiner(key)) if is_for_roster => {
                    let failure = format!("the machine with the key {key:?} could not join: {error}");
                    refusals.report(failure, BenignFailure::UnknownCaller(key));
                }
                (Err(error), Caller::Joiner(key)) => {
                    log.warn(format_args!("the machine with the key {key:?} could not join: {error}"))
                }
                (Err(error), Caller::Member(node, _)) => {
                    log.debug(format_args!("the exchange of members with {node} failed: {error}"))
                }
            }
        });
    }
}
