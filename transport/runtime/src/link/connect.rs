//! How connections begin: accepting, dialling, and dialling again.
//!
//! Either node of a pair dials, because the other may be behind NAT or at a new address. Three rules leave one connection per lane:
//!
//! 1. The higher node dials only after [`HEAD_START`] without a connection.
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

use super::connection;
use super::counters::Count;
use super::events::{DisconnectReason, Event};
use super::excuse::{Excuse, is_hang_up};
use super::hello::{self, ConnectError, Hello};
use super::peers::Peer;
use super::stream::{Carrier, Session, Shared, Stage};
use super::window::Windows;
use crate::Limits;
use crate::background_errors::note_accept_error;

/// How long the higher node leaves the dialling to the lower one.
const HEAD_START: Duration = Duration::from_millis(500);

/// Held by every task of a link; the link has ended when all are dropped.
type Running = mpsc::Sender<()>;

/// Starts to accept connections, and to dial peers.
pub(super) fn start<C: Carrier>(
    shared: Arc<Shared>,
    carrier: Arc<C>,
    new_peers: mpsc::UnboundedReceiver<Arc<Peer>>,
    running: Running,
) {
    tokio::spawn(accept(Arc::clone(&shared), Arc::clone(&carrier), running.clone()));
    tokio::spawn(dial_all(shared, carrier, new_peers, running));
}

impl Shared {
    /// Returns once the link is so far with its end.
    pub(super) async fn until(&self, stage: Stage) {
        // If nobody holds the link any more, everything ends.
        let _ = self.stage.clone().wait_for(|now| *now >= stage).await;
    }

    /// Runs what belongs to a lane where that lane runs.
    fn spawn(&self, lane: Lane, task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
        match &self.config.bulk_runtime {
            Some(bulk_runtime) if lane == Lane::Bulk => bulk_runtime.spawn(task),
            _ => tokio::spawn(task),
        }
    }

    fn hello(&self, lane: Lane) -> Hello {
        let config = &self.config;
        Hello {
            cluster: config.cluster.clone(),
            protocol: config.protocol.clone(),
            version: config.version,
            node: config.me,
            life: config.life,
            lane,
            credits: config.limits.bulk_credits,
            oldest: config.oldest.max(self.peers.oldest()),
            services: self.peers.services().clone(),
            windows: Some(Windows::new(&config.limits)),
            instance: self.peers.instance(),
        }
    }

    fn report(&self, other: String, excuse: Option<Excuse>, failure: ConnectError) {
        let late = || String::from("timeout");
        let event = match failure {
            ConnectError::Io(error) => Event::Failed { other, error: error.to_string() },
            ConnectError::Late => Event::Failed { other, error: late() },
            ConnectError::Refused(why) => Event::Refused { other, why },
            ConnectError::RefusedBy(why) => Event::RefusedBy { other, why },
        };
        self.counters.one(match event {
            Event::Refused { .. } => Count::Refused,
            _ => Count::HandshakesFailed,
        });
        match excuse {
            Some(excuse) => self.events.tell_excused(event, excuse),
            None => self.events.tell(event),
        }
    }
}

/// A connection after its hello.
struct Handshake<S> {
    session: Session<S>,
    peer: Arc<Peer>,
    hello: Hello,
    /// What came after the hello.
    spare: BytesMut,
    /// The precedence in its lane, if the lower node has dialled it.
    precedence: Option<Arc<()>>,
}

async fn accept<C: Carrier>(shared: Arc<Shared>, carrier: Arc<C>, running: Running) {
    let places = Arc::new(Semaphore::new(shared.config.limits.handshakes_max));
    loop {
        let accepted = tokio::select! {
            () = shared.until(Stage::Closing) => return,
            accepted = carrier.accept() => accepted,
        };
        let Ok((raw, from)) = accepted.inspect_err(|error| note_accept_error("other nodes", error)) else {
            // Out of files, perhaps: that may pass.
            tokio::time::sleep(shared.config.limits.reconnect_min.into()).await;
            continue;
        };
        let Ok(place) = Arc::clone(&places).try_acquire_owned() else {
            shared.counters.one(Count::TurnedAway);
            shared.events.tell(Event::TurnedAway { other: from });
            continue;
        };
        let (shared, carrier, running) = (Arc::clone(&shared), Arc::clone(&carrier), running.clone());
        tokio::spawn(async move {
            let _running = running;
            let greeted = tokio::select! {
                () = shared.until(Stage::Closing) => return,
                greeted = greet(&shared, &*carrier, raw) => greeted,
            };
            drop(place);
            match greeted {
                Ok(Some(greeted)) => {
                    let lane = greeted.hello.lane;
                    let carried = Arc::clone(&shared);
                    // It fails only if the runtime is shut down, and with it the link.
                    let _ = shared.spawn(lane, async move { carry(&carried, greeted).await }).await;
                }
                Ok(None) => {}
                Err(failure) => shared.report(from, Excuse::of_accepted(&failure), failure),
            }
        });
    }
}

async fn greet<C: Carrier>(
    shared: &Shared,
    carrier: &C,
    raw: C::Raw,
) -> Result<Option<Handshake<C::Stream>>, ConnectError> {
    let limits = &shared.config.limits;
    let Some(mut session) = within(limits.handshake.into(), carrier.greet(raw)).await? else {
        return Ok(None);
    };
    let mut spare = BytesMut::new();
    let knows = |node: NodeId| shared.peers.find(node).is_some();
    // The lane is the dialler's choice.
    let me = shared.hello(Lane::Control);
    let answer = hello::answer(&mut session.stream, &me, session.peer, knows, &mut spare);
    let hello = match within(limits.hello.into(), answer).await {
        // A member has given up, by the second rule.
        Err(ConnectError::Io(error)) if session.peer.is_some() && is_hang_up(&error) && spare.is_empty() => {
            return Ok(None);
        }
        outcome => outcome?,
    };
    let gone = || ConnectError::Refused(hello::HelloError::Stranger(hello.node));
    let peer = shared.peers.find(hello.node).ok_or_else(gone)?;
    let precedence = (peer.node < shared.config.me).then(|| Arc::clone(&peer.lane(hello.lane).precedence));
    Ok(Some(Handshake { session, peer, hello, spare, precedence }))
}

/// Starts to dial each new peer.
async fn dial_all<C: Carrier>(
    shared: Arc<Shared>,
    carrier: Arc<C>,
    mut new_peers: mpsc::UnboundedReceiver<Arc<Peer>>,
    running: Running,
) {
    loop {
        let peer = tokio::select! {
            () = shared.until(Stage::Closing) => return,
            Some(peer) = new_peers.recv() => peer,
        };
        for lane in [Lane::Control, Lane::Bulk] {
            let (shared, carrier) = (Arc::clone(&shared), Arc::clone(&carrier));
            let (peer, running) = (Arc::clone(&peer), running.clone());
            let link = Arc::clone(&shared);
            link.spawn(lane, async move {
                let _running = running;
                dial_on(&shared, &*carrier, &peer, lane).await;
            });
        }
    }
}

/// Returns once the link closes, or the peer is none any more.
async fn is_over(shared: &Shared, peer: &Peer, lane: Lane) {
    let mut turns = peer.lane(lane).turns.subscribe();
    tokio::select! {
        () = shared.until(Stage::Closing) => {}
        _ = turns.wait_for(|turn| turn.why == DisconnectReason::Removed) => {}
    }
}

/// Keeps one lane of a peer connected, as long as it is one.
async fn dial_on<C: Carrier>(shared: &Shared, carrier: &C, peer: &Arc<Peer>, lane: Lane) {
    let mut addresses = peer.address.subscribe();
    let mut pause = Pause::new(&shared.config.limits);
    loop {
        let address = tokio::select! {
            () = is_over(shared, peer, lane) => return,
            address = async {
                until_turn_to_dial(shared, peer, lane, &mut pause).await;
                addresses.wait_for(Option::is_some).await.ok().and_then(|address| address.clone())
            } => address,
        };
        let Some(address) = address else { return };
        let greeted = tokio::select! {
            () = is_over(shared, peer, lane) => return,
            greeted = dial(shared, carrier, peer, &address, lane) => greeted,
        };
        match greeted {
            Ok(greeted) => {
                let since = Instant::now();
                carry(shared, greeted).await;
                pause.after(since.elapsed());
            }
            Err(None) => {}
            Err(Some(failure)) => {
                let excuse = Excuse::of_dialled(&failure, peer.node);
                shared.report(format!("{} at {address}", peer.node), excuse, failure);
            }
        }
        tokio::select! {
            () = is_over(shared, peer, lane) => return,
            () = pause.wait() => {}
            Ok(()) = addresses.changed() => pause = Pause::new(&shared.config.limits),
        }
    }
}

/// Waits while the lane has a connection that the peer has dialled, and then for the head start of a lower peer.
async fn until_turn_to_dial(shared: &Shared, peer: &Peer, lane: Lane, pause: &mut Pause<'_>) {
    let lane = peer.lane(lane);
    loop {
        let since = Instant::now();
        drop(lane.seat.lock().await);
        pause.after(since.elapsed());
        if peer.node < shared.config.me {
            tokio::time::sleep(HEAD_START).await;
        }
        if !lane.is_taken() {
            return;
        }
    }
}

/// Connects once. The error is none if there is nothing left to report.
async fn dial<C: Carrier>(
    shared: &Shared,
    carrier: &C,
    peer: &Arc<Peer>,
    address: &str,
    lane: Lane,
) -> Result<Handshake<C::Stream>, Option<ConnectError>> {
    let limits = &shared.config.limits;
    let dialled = within(limits.handshake.into(), carrier.dial(peer.node, address)).await;
    if peer.lane(lane).is_taken() {
        return Err(None);
    }
    let mut session = match dialled {
        Ok(session) => session,
        // What TLS has to say comes as this.
        Err(ConnectError::Io(error)) if error.kind() == io::ErrorKind::InvalidData => {
            return Err(Some(ConnectError::Io(error)));
        }
        Err(failure) => {
            let error = match failure {
                ConnectError::Io(error) => error.to_string(),
                _ => "timeout".into(),
            };
            shared.counters.one(Count::DialsFailed);
            shared.events.tell(Event::Unreachable { peer: peer.node, error });
            return Err(None);
        }
    };
    let mut spare = BytesMut::new();
    let precedence = (shared.config.me < peer.node).then(|| Arc::clone(&peer.lane(lane).precedence));
    let me = shared.hello(lane);
    let dialled = hello::dial(&mut session.stream, &me, peer.node, &mut spare);
    let hello = within(limits.hello.into(), dialled).await?;
    Ok(Handshake { session, peer: Arc::clone(peer), hello, spare, precedence })
}

/// Carries frames, once it is this connection's turn. It replaces the older ones of its lane, unless it must give way.
async fn carry<S: tokio::io::AsyncRead + tokio::io::AsyncWrite + Send + Unpin>(
    shared: &Shared,
    greeted: Handshake<S>,
) {
    let Handshake { session, peer, hello, spare, precedence } = greeted;
    let lane = peer.lane(hello.lane);
    // Two processes of one node would replace each other for ever. The second learns the reason in its membership exchange.
    if peer.has_other_process(hello.instance).await {
        return;
    }
    if precedence.is_none() && lane.is_claimed() {
        return;
    }
    let Some(number) = lane.next_turn(DisconnectReason::Replaced) else { return };
    let _seat = tokio::select! {
        () = shared.until(Stage::Closing) => return,
        seat = lane.seat.lock() => seat,
    };
    let turns = lane.turns.subscribe();
    if turns.borrow().number != number {
        return;
    }
    let carries_signals = hello.lane == Lane::Control;
    if carries_signals {
        peer.signals.reset(hello.instance);
    }
    connection::run(shared, &peer, &hello, session, spare, turns).await;
    if carries_signals {
        peer.signals.reset(None);
    }
}

async fn within<T, E: Into<ConnectError>>(
    limit: Duration,
    what: impl Future<Output = Result<T, E>>,
) -> Result<T, ConnectError> {
    match timeout(limit, what).await {
        Ok(outcome) => outcome.map_err(Into::into),
        Err(_) => Err(ConnectError::Late),
    }
}

/// The pause before dialling again: longer each time, and never the same for two.
struct Pause<'a> {
    limits: &'a Limits,
    next: Duration,
}

impl<'a> Pause<'a> {
    fn new(limits: &'a Limits) -> Self {
        Self { limits, next: limits.reconnect_min.into() }
    }

    /// Notes that a connection was up for the time `up`.
    fn after(&mut self, up: Duration) {
        if up >= Duration::from(self.limits.reconnect_reset) {
            self.next = self.limits.reconnect_min.into();
        }
    }

    async fn wait(&mut self) {
        // Hashers differ by chance, and that is chance enough here.
        let jitter = 0.8 + 0.4 * (RandomState::new().hash_one(()) as f64 / u64::MAX as f64);
        let pause = self.next.mul_f64(jitter);
        self.next = self.next.mul_f64(1.6).min(self.limits.reconnect_max.into());
        tokio::time::sleep(pause).await;
    }
}
