//! One connection: one lane of one peer, from its hello to its end.
//!
//! Reading, writing and checking timeouts are three loops of one task, which share a [`Connection`]. When one ends, all end.

mod reader;
mod writer;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, UNIX_EPOCH};

use bytes::BytesMut;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use seedbed_contract::Lane;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::Instant;

use super::Incoming;
use super::congestion::Controller;
use super::control::Ack;
use super::counters::Count;
use super::events::{DisconnectReason, Event};
use super::hello::Hello;
use super::outbox::Outbox;
use super::peers::{Epoch, Peer};
use super::stream::{LinkState, Session, ShutdownStage};
use super::window::WindowAccount;
use reader::Reader;
use writer::Writer;

/// Maximum size of a piece, the unit in which long frames are read and written. With its fragment header, it fills seven TLS records.
const PIECE_BYTES_MAX: usize = (112 << 10) - 128;

struct Connection<'a> {
    shared: &'a LinkState,
    peer: &'a Arc<Peer>,
    lane: Lane,
    /// The peer's receive window for each service, in bytes.
    peer_window: usize,
    /// The state of flow and congestion control. Only the loops of this task lock it, so it is never contended.
    flow: Mutex<FlowState>,
    started_at: Instant,
    /// When data last arrived. This and the following times are milliseconds since `started_at`.
    last_read_ms: AtomicU64,
    last_write_ms: AtomicU64,
    /// The start of the incomplete incoming frame plus 1, or 0 without one. Each read moves it later, which extends the frame's timeout.
    frame_start_ms: AtomicU64,
    /// The time since which a pending write has made no progress, plus 1. It is 0 without such a write.
    write_start_ms: AtomicU64,
    is_ping_due: AtomicBool,
}

/// The state of flow and congestion control, which the reader and the writer share.
struct FlowState {
    congestion: Controller,
    /// How much of the peer's window for each service this end has used.
    spent: BTreeMap<u16, usize>,
    /// How much of this end's windows the peer has used.
    accounts: Vec<Arc<WindowAccount>>,
    /// The acknowledgement of the peer's latest congestion mark, until it is sent.
    ack: Option<Ack>,
}

impl FlowState {
    fn window_spent_mut(&mut self, service: u16) -> &mut usize {
        self.spent.entry(service).or_default()
    }
}

/// Carries frames until the connection ends. The caller holds the lane's `connection_lock`. A change of `epochs` ends the connection.
pub(super) async fn run<S: AsyncRead + AsyncWrite + Send + Unpin>(
    shared: &LinkState,
    peer: &Arc<Peer>,
    hello: &Hello,
    session: Session<S>,
    leftover: BytesMut,
    epochs: watch::Receiver<Epoch>,
) {
    let lane = hello.lane;
    let outbox = &peer.lane(lane).outbox;
    let connection = Connection::new(shared, peer, hello);
    outbox.open();
    *peer.hello.lock().unwrap_or_else(PoisonError::into_inner) = Some(hello.clone());
    shared.counters.increment(Count::Connected);
    shared.events.tell(Event::Connected { peer: peer.node, lane });
    report_lane_state(shared, peer, lane, true).await;
    let why = connection.run_loops(session, leftover, epochs).await;
    shared.counters.add(Count::BytesLost, outbox.close() as u64);
    shared.counters.increment(Count::Disconnected);
    if let Some(count) = why.counter() {
        shared.counters.increment(count);
    }
    shared.events.tell(Event::Ended { peer: peer.node, lane, why });
    report_lane_state(shared, peer, lane, false).await;
}

/// Records that a lane is up or down. If that changes the peer's reachability, tells the user of the link, unless the link is closed.
async fn report_lane_state(shared: &LinkState, peer: &Peer, lane: Lane, is_up: bool) {
    let permit = shared.acquire_permit().await;
    peer.set_lane_up(lane, is_up, |is_up| {
        let event = if is_up { Incoming::Up(peer.node) } else { Incoming::Down(peer.node) };
        let _ = shared.control_inbox.send((event, permit));
    });
}

impl<'a> Connection<'a> {
    fn new(shared: &'a LinkState, peer: &'a Arc<Peer>, hello: &Hello) -> Self {
        let flow = FlowState {
            congestion: Controller::new(),
            spent: BTreeMap::new(),
            accounts: Vec::new(),
            ack: None,
        };
        Self {
            shared,
            peer,
            lane: hello.lane,
            peer_window: hello.windows.of_lane(hello.lane),
            flow: Mutex::new(flow),
            started_at: Instant::now(),
            last_read_ms: AtomicU64::new(0),
            last_write_ms: AtomicU64::new(0),
            frame_start_ms: AtomicU64::new(0),
            write_start_ms: AtomicU64::new(0),
            is_ping_due: AtomicBool::new(false),
        }
    }

    async fn run_loops<S: AsyncRead + AsyncWrite + Send + Unpin>(
        &self,
        session: Session<S>,
        leftover: BytesMut,
        epochs: watch::Receiver<Epoch>,
    ) -> DisconnectReason {
        let (reader, writer) = tokio::io::split(session.stream);
        let rare = async {
            tokio::select! {
                why = self.watch_timeouts() => why,
                why = until_superseded(epochs) => why,
                () = session.lost => DisconnectReason::Revoked,
                () = self.shared.until_stage(ShutdownStage::Closed) => DisconnectReason::Closed,
            }
        };
        // This wrapper polls the rare events only when one of them has woken, and not for every frame that is read or written.
        let mut rare = FuturesUnordered::from_iter([rare]);
        tokio::select! {
            biased;
            Some(why) = rare.next() => why,
            why = Reader::new(self, leftover).run(reader) => why,
            why = Writer::new(self).run(writer) => why,
        }
    }

    fn age_ms(&self) -> u64 {
        self.started_at.elapsed().as_millis() as u64
    }

    /// Whether the task must yield between chunks of data. Without a bulk runtime, heartbeats would otherwise wait for blob encryption.
    fn should_yield(&self) -> bool {
        self.lane == Lane::Bulk && self.shared.config.bulk_runtime.is_none()
    }

    fn outbox(&self) -> &Outbox {
        &self.peer.lane(self.lane).outbox
    }

    /// Handles a grant, by which the peer returns `amount` of a window. Fails if that is more than this end has spent.
    fn on_window_update(&self, service: u16, amount: u32) -> Result<(), DisconnectReason> {
        let mut flow = lock(&self.flow);
        let spent = flow.spent.get_mut(&service).ok_or(DisconnectReason::Overdrawn)?;
        *spent = spent.checked_sub(amount as usize).ok_or(DisconnectReason::Overdrawn)?;
        self.outbox().wake_writer.notify_one();
        Ok(())
    }

    /// Requests pings when they are due, and returns the reason to disconnect once a timeout has expired.
    async fn watch_timeouts(&self) -> DisconnectReason {
        let limits = &self.shared.config.limits;
        let [ping, dead, frame] = [limits.ping, limits.dead, limits.frame].map(Duration::from);
        let shortest = ping.min(dead).min(frame);
        let mut ticks = tokio::time::interval((shortest / 4).max(Duration::from_millis(1)));
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            let now = self.age_ms();
            let since = |moment: &AtomicU64| Duration::from_millis(now.saturating_sub(moment.load(Relaxed)));
            // These fields hold the start time plus 1, or 0 if nothing is in progress.
            let lasts = |start: &AtomicU64| match start.load(Relaxed) {
                0 => Duration::ZERO,
                start => Duration::from_millis((now + 1).saturating_sub(start)),
            };
            if lasts(&self.frame_start_ms) > frame {
                return DisconnectReason::SlowFrame;
            }
            if since(&self.last_read_ms) > dead {
                return DisconnectReason::Dead;
            }
            let overdue = lock(&self.flow).congestion.ack_overdue_by(clock_seconds());
            if lasts(&self.write_start_ms) > frame || overdue > frame.as_secs_f64() {
                return DisconnectReason::Stalled;
            }
            if since(&self.last_write_ms) >= ping {
                self.is_ping_due.store(true, Relaxed);
                self.outbox().wake_writer.notify_one();
            }
        }
    }
}

async fn until_superseded(mut epochs: watch::Receiver<Epoch>) -> DisconnectReason {
    match epochs.changed().await {
        Ok(()) => epochs.borrow().why.clone(),
        // This task holds the peer, and so the channel's sender.
        Err(_) => DisconnectReason::Removed,
    }
}

/// Returns the seconds on a monotonic clock that all connections share. It starts at the wall-clock time, so that machines behind one
/// router let its queue drain at the same moments.
fn clock_seconds() -> f64 {
    static CLOCK_ORIGIN: LazyLock<(std::time::Instant, Duration)> =
        LazyLock::new(|| (std::time::Instant::now(), UNIX_EPOCH.elapsed().unwrap_or_default()));
    let (instant, time_of_day) = *CLOCK_ORIGIN;
    // Tokio's clock, which an application's tests may pause and advance, is the one by which the writer sleeps.
    let now = Instant::now().into_std();
    (time_of_day + now.saturating_duration_since(instant)).as_secs_f64()
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
