//! The writing loop of a connection. The services take turns with one piece each: some whole frames, or a fragment.

use std::ops::Range;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use std::{future, io};

use bytes::Buf;
use seedbed_contract::Lane;
use seedbed_contract::frame::KIND_LINK_MIN;
use tokio::io::{AsyncWrite, AsyncWriteExt};

use super::{Connection, Flow, PIECE, clock, lock};
use crate::link::congestion::Clearance;
use crate::link::control::{self, ACK, CREDIT, FRAGMENT, Fragment, GRANT, Grant, MARK, PING, SUMMARY};
use crate::link::stream::Stage;
use crate::link::window::{FRAME_COST, Unit};
use crate::link::{Count, DisconnectReason, layout};

/// Shorter pieces are gathered for one write. Longer ones are not copied.
const GATHERED_MAX: usize = 16 << 10;
/// Whole frames of N bytes per service and round trip leave in spite of congestion: heartbeats, votes and the like.
const EXPRESS: usize = 1 << 10;
/// More than this is not kept for later when there is nothing to write, in bytes.
const KEPT_MAX: usize = 64 << 10;

pub(super) struct Writer<'a> {
    connection: &'a Connection<'a>,
    /// In the order of the outbox's queues.
    services: Vec<Service>,
    /// Whose turn is next.
    turn: usize,
    /// What the next write begins with.
    gathered: Vec<u8>,
    /// Which summary of this node has been sent; 0 before the first.
    summary: u64,
}

#[derive(Default)]
struct Service {
    number: u16,
    /// Whole frames from the outbox, which have left up to `at`.
    run: Vec<u8>,
    at: usize,
    /// What is left of a frame that leaves in fragments.
    missing: usize,
    /// How much of [`EXPRESS`] is spent, and when that round trip began.
    express_spent: usize,
    express_round: f64,
}

/// Bytes in the run of a service.
struct Piece {
    index: usize,
    range: Range<usize>,
}

/// What follows the gathered bytes.
enum Next {
    Piece(Piece),
    /// Nothing until the bell rings.
    Bell,
    /// Nothing until it rings, or this time has passed.
    Pause(Duration),
}

impl<'a> Writer<'a> {
    pub(super) fn new(connection: &'a Connection<'a>) -> Self {
        Self { connection, services: Vec::new(), turn: 0, gathered: Vec::new(), summary: 0 }
    }

    pub(super) async fn run(mut self, mut stream: impl AsyncWrite + Unpin) -> DisconnectReason {
        match self.write_on(&mut stream).await {
            Ok(()) => {
                // The other end reads what is left and closes, and the reader sees that.
                let _ = stream.shutdown().await;
                future::pending().await
            }
            Err(error) => DisconnectReason::Failed(error.kind()),
        }
    }

    /// Writes whatever there is to be written, until the link closes.
    async fn write_on(&mut self, stream: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
        let connection = self.connection;
        let outbox = connection.outbox();
        loop {
            let pause = match self.gather() {
                Next::Piece(Piece { index, range }) => {
                    self.put(stream, &self.services[index].run[range]).await?;
                    continue;
                }
                Next::Bell => None,
                Next::Pause(pause) => Some(pause),
            };
            if !self.gathered.is_empty() {
                self.put(stream, &[]).await?;
            }
            if connection.stuck.load(Relaxed) != 0 {
                stream.flush().await?;
                connection.stuck.store(0, Relaxed);
            }
            let is_closing = *connection.shared.stage.borrow() >= Stage::Closing;
            if is_closing && outbox.waiting() == 0 {
                return Ok(());
            }
            for service in &mut self.services {
                if service.at == service.run.len() && service.run.capacity() > KEPT_MAX {
                    service.run = Vec::new();
                    service.at = 0;
                }
            }
            tokio::select! {
                biased;
                () = outbox.bell.notified() => {}
                () = async { tokio::time::sleep(pause.unwrap_or_default()).await }, if pause.is_some() => {}
                () = connection.shared.until(Stage::Closing), if !is_closing => {}
            }
        }
    }

    /// Gathers what may leave now.
    fn gather(&mut self) -> Next {
        let connection = self.connection;
        let outbox = connection.outbox();
        let flow = &mut *lock(&connection.flow);
        let now = clock();
        let ping = Duration::from(connection.shared.config.limits.ping).as_secs_f64();
        self.gathered.clear();
        self.gather_own(flow);
        loop {
            if connection.window.is_some() && flow.congestion.take_mark(now, ping) {
                control::push(MARK, &[], &mut self.gathered);
            }
            if outbox.waiting() == 0 {
                return Next::Bell;
            }
            let clearance =
                if connection.window.is_some() { flow.congestion.clearance(now) } else { Clearance::Now };
            let Some(piece) = self.next_piece(flow, clearance == Clearance::Now) else {
                return match clearance {
                    Clearance::At(time) => Next::Pause(Duration::from_secs_f64(time - now)),
                    Clearance::Now | Clearance::AfterAck => Next::Bell,
                };
            };
            flow.congestion.on_sent(piece.range.len(), now);
            outbox.written(piece.index, piece.range.len());
            if self.gathered.len() + piece.range.len() > GATHERED_MAX {
                return Next::Piece(piece);
            }
            self.gathered.extend_from_slice(&self.services[piece.index].run[piece.range]);
        }
    }

    /// What the link itself has to say now.
    fn gather_own(&mut self, flow: &mut Flow) {
        let Connection { shared, lane, is_ping_due, .. } = self.connection;
        let out = &mut self.gathered;
        if is_ping_due.swap(false, Relaxed) {
            control::push(PING, &[], out);
        }
        if let Some(ack) = flow.ack.take() {
            control::encode(ACK, &ack, out);
        }
        if *lane == Lane::Control {
            self.connection.peer.signals.drain(out);
        }
        let number = shared.peers.summary_number();
        if *lane == Lane::Control && self.summary != number {
            self.summary = number;
            control::push(SUMMARY, &shared.peers.summary(), out);
        }
        for account in &flow.accounts {
            match (account.take_grant(), account.unit) {
                (None, _) => {}
                (Some(credits), Unit::Frames) => control::push(CREDIT, &credits.to_le_bytes(), out),
                (Some(bytes), Unit::BytesOf(service)) => {
                    control::encode(GRANT, &Grant { service, bytes }, out)
                }
            }
        }
    }

    /// The piece of the first service in turn that may send one.
    fn next_piece(&mut self, flow: &mut Flow, is_clear: bool) -> Option<Piece> {
        let connection = self.connection;
        let mut queues = connection.outbox().lock();
        let news = queues.services().skip(self.services.len());
        self.services.extend(news.map(|number| Service { number, ..Service::default() }));
        for index in (self.turn..self.services.len()).chain(0..self.turn) {
            let service = &mut self.services[index];
            if service.at == service.run.len() {
                if !queues.take(index, &mut service.run) {
                    continue;
                }
                service.at = 0;
            }
            let length = match connection.window {
                Some(window) if is_clear => service.cut(flow, window, &mut self.gathered),
                Some(window) => service.cut_express(flow, window),
                None if connection.counts_frames() => service.cut_on_credit(flow, connection.credits),
                None => service.run.len() - service.at,
            };
            if length > 0 {
                if is_clear {
                    self.turn = index + 1;
                }
                service.at += length;
                return Some(Piece { index, range: service.at - length..service.at });
            }
        }
        None
    }

    /// Writes the gathered bytes, and then these.
    async fn put(&self, stream: &mut (impl AsyncWrite + Unpin), piece: &[u8]) -> io::Result<()> {
        let connection = self.connection;
        let mut bytes = Buf::chain(&self.gathered[..], piece);
        while bytes.has_remaining() {
            let now = connection.now();
            connection.stuck.store(now + 1, Relaxed);
            connection.said.store(now, Relaxed);
            let written = stream.write_buf(&mut bytes).await?;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            connection.shared.counters.add(Count::BytesSent, written as u64);
            if connection.yields() && !piece.is_empty() {
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }
}

// Each of these returns the length of the next piece, or 0, and charges it to the peer's window.
impl Service {
    /// Whole frames, or else a fragment, which it announces in `out`.
    fn cut(&mut self, flow: &mut Flow, window: usize, out: &mut Vec<u8>) -> usize {
        let most = flow.congestion.piece().min(PIECE);
        if self.missing == 0 {
            let spent = flow.spent(Unit::BytesOf(self.number));
            let length = self.cut_whole(most, spent, window);
            if length > 0 || *spent >= window {
                return length;
            }
            self.missing = self.next_size();
            *spent += self.missing + FRAME_COST;
        }
        let length = self.missing.min(most);
        let fragment = Fragment { service: self.number, length: length as u32, missing: self.missing as u32 };
        control::encode(FRAGMENT, &fragment, out);
        self.missing -= length;
        length
    }

    fn cut_express(&mut self, flow: &mut Flow, window: usize) -> usize {
        if self.missing > 0 {
            return 0;
        }
        if self.express_round < flow.congestion.round_start() {
            self.express_round = flow.congestion.round_start();
            self.express_spent = 0;
        }
        let length =
            self.cut_whole(EXPRESS - self.express_spent, flow.spent(Unit::BytesOf(self.number)), window);
        self.express_spent += length;
        length
    }

    fn cut_whole(&self, most: usize, spent: &mut usize, window: usize) -> usize {
        let mut length = 0;
        for head in layout::heads(&self.run[self.at..]) {
            if length + head.size > most || *spent >= window {
                break;
            }
            length += head.size;
            // Other kinds never reach the peer's node, so nothing is granted for them.
            if head.kind < KIND_LINK_MIN {
                *spent += head.size + FRAME_COST;
            }
        }
        length
    }

    fn cut_on_credit(&self, flow: &mut Flow, credits: usize) -> usize {
        let spent = flow.spent(Unit::Frames);
        if *spent >= credits {
            return 0;
        }
        *spent += 1;
        self.next_size()
    }

    fn next_size(&self) -> usize {
        layout::size(&self.run[self.at..]).expect("a run holds whole frames")
    }
}
