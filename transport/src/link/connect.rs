//! Connection setup: accepting, dialling, and redialling with backoff.
//!
//! Either node of a pair dials, because the other may be behind NAT or at a new address. Three rules leave one connection per lane:
//!
//! 1. The higher node dials only after [`DIAL_HEAD_START`] without a connection.
//! 2. A node that has got a connection while it dialled gives up before its hello.
//! 3. If two hellos cross, both nodes keep the connection that the lower node has dialled.
//!
//! Up to version 0.2.1, only the lower node dials, and keeps the newest connection. Crossing hellos can then end both connections,
//! and the first rule lets the next one last.

use std::future::Future;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use seedbed_contract::{Lane, NodeId};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

use super::benign_failure::{BenignFailure, is_hang_up};
use super::connection;
use super::counters::Count;
use super::events::{DisconnectReason, Event};
use super::hello::{self, ConnectError, Hello};
use super::peers::Peer;
use super::stream::{Carrier, LinkState, Session, ShutdownStage};
use super::window::Windows;
use crate::Limits;
use crate::background_errors::note_accept_error;

/// How long the node with the higher id waits before it dials, so that the node with the lower id dials first.
const DIAL_HEAD_START: Duration = Duration::from_millis(500);

/// A handle that every task of a link holds. The link has ended when all are dropped.
type TaskGuard = mpsc::Sender<()>;

pub(super) fn spawn_tasks<C: Carrier>(
    shared: Arc<LinkState>,
    carrier: Arc<C>,
    new_peers: mpsc::UnboundedReceiver<Arc<Peer>>,
    running: TaskGuard,
) {
    tokio::spawn(accept_loop(Arc::clone(&shared), Arc::clone(&carrier), running.clone()));
    tokio::spawn(dial_new_peers(shared, carrier, new_peers, running));
}

impl LinkState {
    pub(super) async fn until_stage(&self, stage: ShutdownStage) {
        // An error means that the link was dropped, which also ends everything.
        let _ = self.stage.clone().wait_for(|now| *now >= stage).await;
    }

    /// Spawns a task on its lane's runtime: the bulk runtime for the bulk lane if there is one, otherwise the current runtime.
    fn spawn_on_lane(&self, lane: Lane, task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
        match &self.config.bulk_runtime {
            Some(bulk_runtime) if lane == Lane::Bulk => bulk_runtime.spawn(task),
            _ => tokio::spawn(task),
        }
    }

    fn own_hello(&self, lane: Lane) -> Hello {
        let config = &self.config;
        Hello {
            cluster: config.cluster.clone(),
            protocol: config.protocol.clone(),
            version: config.version,
            node: config.me,
            life: config.life,
            lane,
            oldest: config.oldest.max(self.peers.oldest_version()),
            services: self.peers.services().clone(),
            windows: Windows::new(&config.limits),
            instance: self.peers.instance(),
        }
    }

    fn report_failure(&self, other: String, benign: Option<BenignFailure>, failure: ConnectError) {
        let timed_out = || String::from("timeout");
        let event = match failure {
            ConnectError::Io(error) => Event::Failed { other, error: error.to_string() },
            ConnectError::TimedOut => Event::Failed { other, error: timed_out() },
            ConnectError::Refused(why) => Event::Refused { other, why },
            ConnectError::RefusedBy(why) => Event::RefusedBy { other, why },
        };
        self.counters.increment(match event {
            Event::Refused { .. } => Count::Refused,
            _ => Count::HandshakesFailed,
        });
        match benign {
            Some(benign) => self.events.on_benign_failure(event, benign),
            None => self.events.tell(event),
        }
    }
}

/// A connection that has exchanged hellos, and carries no frames yet.
struct NewConnection<S> {
    session: Session<S>,
    peer: Arc<Peer>,
    hello: Hello,
    /// Bytes that were read beyond the hello.
    leftover: BytesMut,
    /// A token that makes this the lane's preferred connection. It is present if the node with the lower id has dialled.
    precedence: Option<Arc<()>>,
}

async fn accept_loop<C: Carrier>(shared: Arc<LinkState>, carrier: Arc<C>, running: TaskGuard) {
    let permits = Arc::new(Semaphore::new(shared.config.limits.handshakes_max));
    loop {
        let accepted = tokio::select! {
            () = shared.until_stage(ShutdownStage::Closing) => return,
            accepted = carrier.accept() => accepted,
        };
        let Ok((raw, from)) = accepted.inspect_err(|error| note_accept_error("other nodes", error)) else {
            // The error may be temporary, such as a lack of file descriptors.
            tokio::time::sleep(shared.config.limits.reconnect_min.into()).await;
            continue;
        };
        let Ok(permit) = Arc::clone(&permits).try_acquire_owned() else {
            shared.counters.increment(Count::TurnedAway);
            shared.events.tell(Event::TurnedAway { other: from });
            continue;
        };
        let (shared, carrier, running) = (Arc::clone(&shared), Arc::clone(&carrier), running.clone());
        tokio::spawn(async move {
            let _running = running;
            let opened = tokio::select! {
                () = shared.until_stage(ShutdownStage::Closing) => return,
                opened = handshake_inbound(&shared, &*carrier, raw) => opened,
            };
            drop(permit);
            match opened {
                Ok(Some(opened)) => {
                    let lane = opened.hello.lane;
                    let link = Arc::clone(&shared);
                    // Joining fails only if the runtime is shut down, and with it the link.
                    let _ =
                        shared.spawn_on_lane(lane, async move { run_connection(&link, opened).await }).await;
                }
                Ok(None) => {}
                Err(failure) => shared.report_failure(from, BenignFailure::of_inbound(&failure), failure),
            }
        });
    }
}

async fn handshake_inbound<C: Carrier>(
    shared: &LinkState,
    carrier: &C,
    raw: C::Raw,
) -> Result<Option<NewConnection<C::Stream>>, ConnectError> {
    let limits = &shared.config.limits;
    let Some(mut session) = with_timeout(limits.handshake.into(), carrier.greet(raw)).await? else {
        return Ok(None);
    };
    let mut leftover = BytesMut::new();
    let is_peer = |node: NodeId| shared.peers.find(node).is_some();
    // The lane is the dialler's choice.
    let me = shared.own_hello(Lane::Control);
    let answer = hello::respond(&mut session.stream, &me, session.peer, is_peer, &mut leftover);
    let hello = match with_timeout(limits.hello.into(), answer).await {
        // A member has given up before its hello, by rule 2 of the module's documentation.
        Err(ConnectError::Io(error))
            if session.peer.is_some() && is_hang_up(&error) && leftover.is_empty() =>
        {
            return Ok(None);
        }
        outcome => outcome?,
    };
    let gone = || ConnectError::Refused(hello::HelloError::Stranger(hello.node));
    let peer = shared.peers.find(hello.node).ok_or_else(gone)?;
    let precedence = (peer.node < shared.config.me).then(|| Arc::clone(&peer.lane(hello.lane).precedence));
    Ok(Some(NewConnection { session, peer, hello, leftover, precedence }))
}

async fn dial_new_peers<C: Carrier>(
    shared: Arc<LinkState>,
    carrier: Arc<C>,
    mut new_peers: mpsc::UnboundedReceiver<Arc<Peer>>,
    running: TaskGuard,
) {
    loop {
        let peer = tokio::select! {
            () = shared.until_stage(ShutdownStage::Closing) => return,
            Some(peer) = new_peers.recv() => peer,
        };
        for lane in [Lane::Control, Lane::Bulk] {
            let (shared, carrier) = (Arc::clone(&shared), Arc::clone(&carrier));
            let (peer, running) = (Arc::clone(&peer), running.clone());
            let link = Arc::clone(&shared);
            link.spawn_on_lane(lane, async move {
                let _running = running;
                keep_connected(&shared, &*carrier, &peer, lane).await;
            });
        }
    }
}

async fn until_closed_or_removed(shared: &LinkState, peer: &Peer, lane: Lane) {
    let mut epochs = peer.lane(lane).epochs.subscribe();
    tokio::select! {
        () = shared.until_stage(ShutdownStage::Closing) => {}
        _ = epochs.wait_for(|epoch| epoch.why == DisconnectReason::Removed) => {}
    }
}

/// Keeps one lane to a peer connected, until the peer is removed or the link closes.
async fn keep_connected<C: Carrier>(shared: &LinkState, carrier: &C, peer: &Arc<Peer>, lane: Lane) {
    let mut addresses = peer.address.subscribe();
    let mut backoff = Backoff::new(&shared.config.limits);
    loop {
        let address = tokio::select! {
            () = until_closed_or_removed(shared, peer, lane) => return,
            address = async {
                until_turn_to_dial(shared, peer, lane, &mut backoff).await;
                addresses.wait_for(Option::is_some).await.ok().and_then(|address| address.clone())
            } => address,
        };
        let Some(address) = address else { return };
        let opened = tokio::select! {
            () = until_closed_or_removed(shared, peer, lane) => return,
            opened = dial_once(shared, carrier, peer, &address, lane) => opened,
        };
        match opened {
            Ok(opened) => {
                let since = Instant::now();
                run_connection(shared, opened).await;
                backoff.reset_if_stable(since.elapsed());
            }
            Err(None) => {}
            Err(Some(failure)) => {
                let benign = BenignFailure::of_outbound(&failure, peer.node);
                shared.report_failure(format!("{} at {address}", peer.node), benign, failure);
            }
        }
        tokio::select! {
            () = until_closed_or_removed(shared, peer, lane) => return,
            () = backoff.wait() => {}
            Ok(()) = addresses.changed() => backoff = Backoff::new(&shared.config.limits),
        }
    }
}

/// Waits until the lane has no connection. If the peer has the lower id, also gives it a head start to dial first.
async fn until_turn_to_dial(shared: &LinkState, peer: &Peer, lane: Lane, backoff: &mut Backoff<'_>) {
    let lane = peer.lane(lane);
    loop {
        let since = Instant::now();
        drop(lane.connection_lock.lock().await);
        backoff.reset_if_stable(since.elapsed());
        if peer.node < shared.config.me {
            tokio::time::sleep(DIAL_HEAD_START).await;
        }
        if !lane.has_connection() {
            return;
        }
    }
}

/// Dials once and exchanges hellos. The error is `None` if the failure is already reported, or the lane has connected meanwhile.
async fn dial_once<C: Carrier>(
    shared: &LinkState,
    carrier: &C,
    peer: &Arc<Peer>,
    address: &str,
    lane: Lane,
) -> Result<NewConnection<C::Stream>, Option<ConnectError>> {
    let limits = &shared.config.limits;
    let dialled = with_timeout(limits.handshake.into(), carrier.dial(peer.node, address)).await;
    if peer.lane(lane).has_connection() {
        return Err(None);
    }
    let mut session = match dialled {
        Ok(session) => session,
        // TLS errors have this kind.
        Err(ConnectError::Io(error)) if error.kind() == io::ErrorKind::InvalidData => {
            return Err(Some(ConnectError::Io(error)));
        }
        Err(failure) => {
            let error = match failure {
                ConnectError::Io(error) => error.to_string(),
                _ => "timeout".into(),
            };
            shared.counters.increment(Count::DialsFailed);
            shared.events.tell(Event::Unreachable { peer: peer.node, error });
            return Err(None);
        }
    };
    let mut leftover = BytesMut::new();
    let precedence = (shared.config.me < peer.node).then(|| Arc::clone(&peer.lane(lane).precedence));
    let me = shared.own_hello(lane);
    let dialled = hello::initiate(&mut session.stream, &me, peer.node, &mut leftover);
    let hello = with_timeout(limits.hello.into(), dialled).await?;
    Ok(NewConnection { session, peer: Arc::clone(peer), hello, leftover, precedence })
}

/// Replaces the lane's older connections, then carries frames. Returns early if another connection or process has precedence.
async fn run_connection<S: tokio::io::AsyncRead + tokio::io::AsyncWrite + Send + Unpin>(
    shared: &LinkState,
    opened: NewConnection<S>,
) {
    let NewConnection { session, peer, hello, leftover, precedence } = opened;
    let lane = peer.lane(hello.lane);
    // Two processes of one node would replace each other for ever. The second learns the reason in its membership exchange.
    if peer.probe_for_duplicate_process(hello.instance).await {
        return;
    }
    if precedence.is_none() && lane.has_preferred_connection() {
        return;
    }
    let Some(number) = lane.advance_epoch(DisconnectReason::Replaced) else { return };
    let _lock = tokio::select! {
        () = shared.until_stage(ShutdownStage::Closing) => return,
        lock = lane.connection_lock.lock() => lock,
    };
    let epochs = lane.epochs.subscribe();
    if epochs.borrow().number != number {
        return;
    }
    let carries_signals = hello.lane == Lane::Control;
    if carries_signals {
        peer.signals.reset(hello.instance);
    }
    connection::run(shared, &peer, &hello, session, leftover, epochs).await;
    if carries_signals {
        peer.signals.reset(None);
    }
}

async fn with_timeout<T, E: Into<ConnectError>>(
    limit: Duration,
    what: impl Future<Output = Result<T, E>>,
) -> Result<T, ConnectError> {
    match timeout(limit, what).await {
        Ok(outcome) => outcome.map_err(Into::into),
        Err(_) => Err(ConnectError::TimedOut),
    }
}

struct Backoff<'a> {
    limits: &'a Limits,
    next_delay: Duration,
}

impl<'a> Backoff<'a> {
    fn new(limits: &'a Limits) -> Self {
        Self { limits, next_delay: limits.reconnect_min.into() }
    }

    /// Resets the delay to its minimum if a connection has lasted at least `reconnect_reset`.
    fn reset_if_stable(&mut self, uptime: Duration) {
        if uptime >= Duration::from(self.limits.reconnect_reset) {
            self.next_delay = self.limits.reconnect_min.into();
        }
    }

    async fn wait(&mut self) {
        // Hashers are seeded randomly, which is random enough for jitter.
        let jitter = 0.8 + 0.4 * (RandomState::new().hash_one(()) as f64 / u64::MAX as f64);
        let delay = self.next_delay.mul_f64(jitter);
        self.next_delay = self.next_delay.mul_f64(1.6).min(self.limits.reconnect_max.into());
        tokio::time::sleep(delay).await;
    }
}
