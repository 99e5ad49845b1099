//! The write loop of a connection. The services take turns with one *piece* each: some whole frames, or a fragment.

use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use std::{future, io};

use bytes::Buf;
use seedbed_contract::Lane;
use seedbed_contract::frame::KIND_LINK_MIN;
use tokio::io::{AsyncWrite, AsyncWriteExt};

use super::{Connection, FlowState, PIECE_BYTES_MAX, clock_seconds, lock};
use crate::link::congestion::CanSend;
use crate::link::control::{self, ACK, FRAGMENT, Fragment, GRANT, Grant, MARK, PING, SUMMARY};
use crate::link::stream::ShutdownStage;
use crate::link::window::FRAME_OVERHEAD;
use crate::link::{Count, DisconnectReason, frame_head};

/// Maximum size up to which pieces are copied into one batch, in bytes. A piece that does not fit is written without copying.
const BATCH_BYTES_MAX: usize = 16 << 10;
/// The bytes of whole frames per service and round trip that bypass congestion control, for heartbeats, votes and the like.
const EXPRESS_BYTES_PER_RTT_MAX: usize = 1 << 10;
const IDLE_BUFFER_CAPACITY_MAX: usize = 64 << 10;

pub(super) struct Writer<'a> {
    connection: &'a Connection<'a>,
    /// The send position of each service, in the order of the outbox's queues.
    services: Vec<ServiceCursor>,
    next_service: usize,
    /// The bytes with which the next write begins.
    batch: Vec<u8>,
    /// The version of this node's summary that was sent last, or 0 before the first.
    summary_sent: u64,
}

#[derive(Default)]
struct ServiceCursor {
    number: u16,
    /// Whole frames from the outbox, which have been sent up to `offset`.
    run: Vec<u8>,
    offset: usize,
    /// The unsent bytes of a frame that is being sent in fragments.
    missing: usize,
    /// The bytes that have bypassed congestion control in the round trip that began at `express_round`.
    express_spent: usize,
    express_round: f64,
}

/// The next bytes to send: a range in the frame buffer of the service at `index`.
struct Piece {
    index: usize,
    range: Range<usize>,
}

/// The writer's next step after it has written the batch.
enum NextStep {
    Piece(Piece),
    /// Wait until the writer is woken.
    Idle,
    /// Wait until the writer is woken, or this time has passed.
    Pause(Duration),
}

impl<'a> Writer<'a> {
    pub(super) fn new(connection: &'a Connection<'a>) -> Self {
        Self { connection, services: Vec::new(), next_service: 0, batch: Vec::new(), summary_sent: 0 }
    }

    pub(super) async fn run(mut self, mut stream: impl AsyncWrite + Unpin) -> DisconnectReason {
        match self.write_loop(&mut stream).await {
            Ok(()) => {
                // The other end reads what is left and closes, and the reader sees that.
                let _ = stream.shutdown().await;
                future::pending().await
            }
            Err(error) => DisconnectReason::Failed(error.kind()),
        }
    }

    /// Writes frames as they are queued, until the link is closing and the outbox is empty.
    async fn write_loop(&mut self, stream: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
        let connection = self.connection;
        let outbox = connection.outbox();
        loop {
            let pause = match self.fill_batch() {
                NextStep::Piece(Piece { index, range }) => {
                    self.write_batch(stream, &self.services[index].run[range]).await?;
                    continue;
                }
                NextStep::Idle => None,
                NextStep::Pause(pause) => Some(pause),
            };
            if !self.batch.is_empty() {
                self.write_batch(stream, &[]).await?;
            }
            if connection.write_start_ms.load(Relaxed) != 0 {
                stream.flush().await?;
                connection.write_start_ms.store(0, Relaxed);
            }
            let is_closing = *connection.shared.stage.borrow() >= ShutdownStage::Closing;
            if is_closing && outbox.queued_bytes() == 0 {
                return Ok(());
            }
            for service in &mut self.services {
                if service.offset == service.run.len() && service.run.capacity() > IDLE_BUFFER_CAPACITY_MAX {
                    service.run = Vec::new();
                    service.offset = 0;
                }
            }
            tokio::select! {
                biased;
                () = outbox.wake_writer.notified() => {}
                () = async { tokio::time::sleep(pause.unwrap_or_default()).await }, if pause.is_some() => {}
                () = connection.shared.until_stage(ShutdownStage::Closing), if !is_closing => {}
            }
        }
    }

    /// Fills the batch with link frames and with the pieces that may be sent at once. Returns the step that follows the batch.
    fn fill_batch(&mut self) -> NextStep {
        let connection = self.connection;
        let outbox = connection.outbox();
        let flow = &mut *lock(&connection.flow);
        let now = clock_seconds();
        let ping = Duration::from(connection.shared.config.limits.ping).as_secs_f64();
        self.batch.clear();
        self.batch_link_frames(flow);
        loop {
            if flow.congestion.record_mark_if_due(now, ping) {
                control::push_frame(MARK, &[], &mut self.batch);
            }
            if outbox.queued_bytes() == 0 {
                return NextStep::Idle;
            }
            let can_send = flow.congestion.can_send(now);
            let Some(piece) = self.next_piece(flow, can_send == CanSend::Now) else {
                return match can_send {
                    CanSend::At(time) => NextStep::Pause(Duration::from_secs_f64(time - now)),
                    CanSend::Now | CanSend::AfterAck => NextStep::Idle,
                };
            };
            flow.congestion.on_sent(piece.range.len(), now);
            outbox.record_written(piece.index, piece.range.len());
            if self.batch.len() + piece.range.len() > BATCH_BYTES_MAX {
                return NextStep::Piece(piece);
            }
            self.batch.extend_from_slice(&self.services[piece.index].run[piece.range]);
        }
    }

    /// Adds the pending link frames to the batch: ping, acknowledgement, signals, summary and window updates.
    fn batch_link_frames(&mut self, flow: &mut FlowState) {
        let Connection { shared, lane, is_ping_due, .. } = self.connection;
        let out = &mut self.batch;
        if is_ping_due.swap(false, Relaxed) {
            control::push_frame(PING, &[], out);
        }
        if let Some(ack) = flow.ack.take() {
            control::encode(ACK, &ack, out);
        }
        if *lane == Lane::Control {
            self.connection.peer.signals.drain_into(out);
        }
        let number = shared.peers.summary_version();
        if *lane == Lane::Control && self.summary_sent != number {
            self.summary_sent = number;
            control::push_frame(SUMMARY, &shared.peers.summary(), out);
        }
        for account in &flow.accounts {
            if let Some(bytes) = account.take_grant() {
                control::encode(GRANT, &Grant { service: account.service, bytes }, out);
            }
        }
    }

    /// Picks the next bytes to send, from the services in round-robin order. Without `may_send`, only small express frames qualify.
    fn next_piece(&mut self, flow: &mut FlowState, may_send: bool) -> Option<Piece> {
        let connection = self.connection;
        let mut queues = connection.outbox().lock();
        let added = queues.services().skip(self.services.len());
        self.services.extend(added.map(|number| ServiceCursor { number, ..ServiceCursor::default() }));
        for index in (self.next_service..self.services.len()).chain(0..self.next_service) {
            let service = &mut self.services[index];
            if service.offset == service.run.len() {
                if !queues.take_frame_run(index, &mut service.run) {
                    continue;
                }
                service.offset = 0;
            }
            let length = if may_send {
                service.take_frames_or_fragment(flow, connection.peer_window, &mut self.batch)
            } else {
                service.take_express_frames(flow, connection.peer_window)
            };
            if length > 0 {
                if may_send {
                    self.next_service = index + 1;
                }
                service.offset += length;
                return Some(Piece { index, range: service.offset - length..service.offset });
            }
        }
        None
    }

    async fn write_batch(&self, stream: &mut (impl AsyncWrite + Unpin), piece: &[u8]) -> io::Result<()> {
        let connection = self.connection;
        let mut bytes = Buf::chain(&self.batch[..], piece);
        while bytes.has_remaining() {
            let now = connection.age_ms();
            connection.write_start_ms.store(now + 1, Relaxed);
            connection.last_write_ms.store(now, Relaxed);
            let written = stream.write_buf(&mut bytes).await?;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            connection.shared.counters.add(Count::BytesSent, written as u64);
            if connection.should_yield() && !piece.is_empty() {
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }
}

// Each `take_` method returns the length of the next piece, or 0, and charges it to the peer's window.
impl ServiceCursor {
    /// Takes whole frames if they fit into a piece, or else a fragment, whose header it appends to `out`.
    fn take_frames_or_fragment(&mut self, flow: &mut FlowState, window: usize, out: &mut Vec<u8>) -> usize {
        let limit = flow.congestion.piece_size().min(PIECE_BYTES_MAX);
        if self.missing == 0 {
            let spent = flow.window_spent_mut(self.number);
            let length = self.take_whole_frames(limit, spent, window);
            if length > 0 || *spent >= window {
                return length;
            }
            self.missing = self.next_frame_size();
            *spent += self.missing + FRAME_OVERHEAD;
        }
        let length = self.missing.min(limit);
        let fragment = Fragment { service: self.number, length: length as u32, missing: self.missing as u32 };
        control::encode(FRAGMENT, &fragment, out);
        self.missing -= length;
        length
    }

    fn take_express_frames(&mut self, flow: &mut FlowState, window: usize) -> usize {
        if self.missing > 0 {
            return 0;
        }
        if self.express_round < flow.congestion.round_start() {
            self.express_round = flow.congestion.round_start();
            self.express_spent = 0;
        }
        let length = self.take_whole_frames(
            EXPRESS_BYTES_PER_RTT_MAX - self.express_spent,
            flow.window_spent_mut(self.number),
            window,
        );
        self.express_spent += length;
        length
    }

    fn take_whole_frames(&self, limit: usize, spent: &mut usize, window: usize) -> usize {
        let mut length = 0;
        for head in frame_head::parse_all(&self.run[self.offset..]) {
            if length + head.size > limit || *spent >= window {
                break;
            }
            length += head.size;
            // Link frames never reach the peer's node, so nothing is granted for them.
            if head.kind < KIND_LINK_MIN {
                *spent += head.size + FRAME_OVERHEAD;
            }
        }
        length
    }

    fn next_frame_size(&self) -> usize {
        frame_head::size(&self.run[self.offset..]).expect("a run holds whole frames")
    }
}
