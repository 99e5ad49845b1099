//! One end of a TCP connection, as a pure state machine over messages that may be lost, doubled or reordered.
//!
//! It has the timeouts, the fast retransmit and the errors of Linux. It has no congestion control and no Nagle: it sends all that the
//! peer has room for. All times are in nanoseconds.

mod receiver;
mod round_trip;
mod scoreboard;
mod sender;

use std::collections::VecDeque;
use std::net::SocketAddrV4;
use std::ops::Range;

use libc::{POLLERR, POLLHUP, POLLIN, POLLOUT, POLLRDHUP};

use self::receiver::Receiver;
use self::round_trip::RoundTrip;
use self::scoreboard::Scoreboard;
use self::sender::{BUFFER_BYTES, Piece, Sender};
use super::Errno;
use super::options::Options;
use super::packet::{Body, End, Header, Kind, Packet, Segment};

const MILLISECOND: u64 = 1_000_000;
pub(super) const SECOND: u64 = 1000 * MILLISECOND;

const SEGMENT_BYTES_MAX: u64 = 64 << 10;
const WINDOW_BYTES: u64 = 256 << 10;
/// How long an acknowledgement waits for data that could carry it.
const ACK_DELAY: u64 = 40 * MILLISECOND;
/// `TCP_TIMEOUT_MIN` of Linux.
const TAIL_PROBE_MARGIN: u64 = 2 * MILLISECOND;
/// How long each phase waits for an answer. These follow from `tcp_syn_retries`, `tcp_synack_retries` and `tcp_retries2`.
const CONNECTING_MAX: u64 = 127 * SECOND;
const ACCEPTING_MAX: u64 = 63 * SECOND;
const UNACKNOWLEDGED_MAX: u64 = 924 * SECOND;
/// How long a closed socket waits for the end of the peer's stream: `tcp_fin_timeout`.
const ORPHAN_MAX: u64 = 60 * SECOND;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Phase {
    Connecting,
    /// It has answered a `Syn`, and waits for the third segment of the handshake.
    Accepting,
    Open,
    /// By a reset or a timeout.
    Broken,
}

/// Where a connection leads.
#[derive(Clone, Copy, Debug)]
pub(super) struct Path {
    pub(super) end: End,
    pub(super) local: SocketAddrV4,
    pub(super) remote: SocketAddrV4,
    pub(super) remote_machine: u32,
}

/// The wait for an answer of the peer.
#[derive(Clone, Copy, Debug)]
struct Retry {
    since: u64,
    at: u64,
    timeouts: u32,
}

/// If the last segments are lost, no later one shows that. So the last one is sent again, well before the timeout (RFC 8985, 7).
#[derive(Clone, Copy, Debug)]
enum TailProbe {
    Unneeded,
    At(u64),
    /// There is no further one until the peer acknowledges more.
    Spent,
}

#[derive(Debug)]
pub(super) struct Connection {
    pub(super) path: Path,
    phase: Phase,
    /// Why it broke, until the program has heard of that.
    error: Option<Errno>,
    sender: Sender,
    receiver: Receiver,
    is_read_shut: bool,
    /// The program has closed its socket.
    is_orphan: bool,
    round_trip: RoundTrip,
    retry: Option<Retry>,
    scoreboard: Scoreboard,
    tail_probe: TailProbe,
    acknowledge_at: Option<u64>,
    told_limit: u64,
    heard_at: u64,
    /// The keepalive probes since then.
    probes: u64,
    echo: u64,
    /// What must leave next, besides new data.
    due: Vec<Due>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Due {
    Control(Kind),
    /// The retransmission after a timeout. Its acknowledgement shows which other segments are lost.
    Oldest,
    TailProbe,
}

impl Connection {
    pub(super) fn connect(path: Path, now: u64) -> Self {
        Self::new(path, Phase::Connecting, Kind::Syn, now)
    }

    pub(super) fn accept(path: Path, syn: &Segment, now: u64) -> Self {
        Self { echo: syn.stamp, ..Self::new(path, Phase::Accepting, Kind::SynAck, now) }
    }

    fn new(path: Path, phase: Phase, first: Kind, now: u64) -> Self {
        Self {
            path,
            phase,
            error: None,
            sender: Sender::new(),
            receiver: Receiver::default(),
            is_read_shut: false,
            is_orphan: false,
            round_trip: RoundTrip::default(),
            retry: None,
            scoreboard: Scoreboard::default(),
            tail_probe: TailProbe::Unneeded,
            acknowledge_at: None,
            told_limit: WINDOW_BYTES,
            heard_at: now,
            probes: 0,
            echo: 0,
            due: vec![Due::Control(first)],
        }
    }

    pub(super) const fn phase(&self) -> Phase {
        self.phase
    }

    /// Whether its handshake has failed.
    pub(super) fn has_never_opened(&self) -> bool {
        self.phase == Phase::Broken && !self.round_trip.is_measured()
    }

    /// Whether it will send nothing more, and needs nothing more.
    pub(super) fn is_over(&self) -> bool {
        self.phase == Phase::Broken || self.sender.is_done() && self.receiver.has_end()
    }

    /// What it tells a peer that repeats the end of its stream, after a proper close of both directions.
    pub(super) fn last_acknowledgement(&self) -> Option<u64> {
        (self.phase == Phase::Open && self.is_over()).then(|| self.receiver.acknowledged())
    }

    fn break_with(&mut self, error: i32) {
        self.phase = Phase::Broken;
        self.error = Some(Errno(error));
        self.retry = None;
        self.acknowledge_at = None;
        self.due.clear();
    }

    fn abort(&mut self) {
        self.break_with(libc::ECONNABORTED);
        self.due.push(Due::Control(Kind::Reset));
    }
}

/// The calls of the program.
impl Connection {
    /// The events of `poll`.
    pub(super) fn events(&self) -> i16 {
        let is_broken = self.phase == Phase::Broken;
        let is_read_over = is_broken || self.is_read_shut || self.receiver.has_end();
        let is_write_over = is_broken || self.sender.is_shut();
        // As on Linux, a writer is woken only once a good part of the buffer is free.
        let has_room = self.phase == Phase::Open && self.sender.room() >= BUFFER_BYTES / 3;
        [
            (POLLIN, self.unread_bytes() > 0),
            (POLLIN | POLLRDHUP, is_read_over),
            (POLLOUT, has_room || is_write_over),
            (POLLHUP, is_read_over && is_write_over),
            (POLLERR, self.error.is_some()),
        ]
        .into_iter()
        .fold(0, |all, (events, applies)| if applies { all | events } else { all })
    }

    pub(super) const fn take_error(&mut self) -> Option<Errno> {
        self.error.take()
    }

    pub(super) fn unread_bytes(&self) -> usize {
        self.receiver.unread_bytes()
    }

    pub(super) fn unacknowledged_bytes(&self) -> usize {
        self.sender.unacknowledged_bytes()
    }

    /// The bytes that a write may have now.
    pub(super) fn room(&mut self) -> Result<usize, Errno> {
        match self.take_error() {
            Some(error) => Err(error),
            None if self.phase == Phase::Broken || self.sender.is_shut() => Err(Errno(libc::EPIPE)),
            None if self.phase != Phase::Open || self.sender.room() == 0 => Err(Errno(libc::EAGAIN)),
            None => Ok(self.sender.room()),
        }
    }

    /// See [`Sender::write`].
    pub(super) fn write(&mut self, bytes: &[u8], joins: bool) {
        self.sender.write(bytes, joins);
    }

    /// The next bytes, which stay until they are [consumed](Self::consume). Empty at the end of the stream.
    pub(super) fn peek(&mut self, bytes_max: usize) -> Result<Vec<u8>, Errno> {
        // What has arrived before a reset can still be read.
        if self.unread_bytes() > 0 || self.receiver.has_end() {
            return Ok(self.receiver.peek(bytes_max));
        }
        match self.take_error() {
            Some(error) => Err(error),
            None if self.phase == Phase::Broken || self.is_read_shut => Ok(Vec::new()),
            None => Err(Errno(libc::EAGAIN)),
        }
    }

    pub(super) fn consume(&mut self, bytes: usize, now: u64) {
        self.receiver.consume(bytes);
        if self.phase == Phase::Open && self.receiver.limit() - self.told_limit >= WINDOW_BYTES / 4 {
            self.acknowledge_at = Some(now);
        }
    }

    pub(super) const fn shut_reading(&mut self) {
        self.is_read_shut = true;
    }

    pub(super) const fn shut_writing(&mut self) {
        self.sender.shut();
    }

    /// The last descriptor is gone. The peer must learn if some of its bytes were never read.
    pub(super) fn close(&mut self, must_reset: bool, now: u64) {
        self.is_orphan = true;
        self.heard_at = now;
        match self.phase {
            Phase::Connecting => self.break_with(libc::ECONNABORTED),
            _ if self.is_over() => {}
            Phase::Open if !must_reset && self.unread_bytes() == 0 => self.sender.shut(),
            _ => self.abort(),
        }
    }
}

/// The network and the clock.
impl Connection {
    /// Takes in a segment of the peer. Returns whether it has brought something to read.
    pub(super) fn hear(&mut self, segment: &Segment, payload: Vec<u8>, now: u64) -> bool {
        self.heard_at = now;
        self.probes = 0;
        self.echo = self.echo.max(segment.stamp);
        match (self.phase, segment.kind) {
            (Phase::Broken, _) | (Phase::Open, Kind::Syn) => return false,
            (_, Kind::Reset) => {
                self.hear_reset();
                return false;
            }
            _ if self.is_of_earlier_connection(segment) => {
                self.break_with(libc::ECONNRESET);
                self.due.push(Due::Control(Kind::Reset));
                return false;
            }
            (Phase::Accepting, Kind::Syn) => {
                self.due.push(Due::Control(Kind::SynAck));
                return false;
            }
            (Phase::Connecting | Phase::Accepting, _) => {
                self.phase = Phase::Open;
                self.retry = None;
                self.round_trip.measure(now.saturating_sub(segment.echo));
            }
            (Phase::Open, _) => {}
        }
        self.hear_acknowledgement(segment, now);
        let before = self.receiver.acknowledged();
        let had_gap = self.receiver.has_gap();
        match segment.kind {
            Kind::Data => self.receiver.take_in(segment.offset, payload),
            Kind::Fin => self.receiver.take_end(segment.offset),
            Kind::SynAck | Kind::Probe => {}
            Kind::Syn | Kind::Ack | Kind::Reset => return false,
        }
        // The peer must learn at once of a gap, and of its end (RFC 5681, 4.2).
        let concerns_gap = had_gap || self.receiver.has_gap();
        let is_urgent =
            segment.kind != Kind::Data || segment.is_resent || concerns_gap || self.receiver.has_end();
        self.acknowledge_at =
            Some(if is_urgent { now } else { self.acknowledge_at.unwrap_or(now + ACK_DELAY) });
        if self.is_orphan && self.unread_bytes() > 0 {
            self.abort();
        }
        self.receiver.acknowledged() > before
    }

    /// Whether it acknowledges what this connection has never sent. After a reboot, a delayed `Syn` opens a connection once more,
    /// whose peer still has the earlier one.
    fn is_of_earlier_connection(&self, segment: &Segment) -> bool {
        let selective = segment.blocks.iter().flatten().map(|block| block.end);
        std::iter::once(segment.acknowledged)
            .chain(selective)
            .any(|end| end > self.sender.next() || self.scoreboard.is_within_segment(end))
    }

    fn hear_reset(&mut self) {
        match self.phase {
            Phase::Connecting => self.break_with(libc::ECONNREFUSED),
            _ if self.is_over() => {}
            _ if self.receiver.has_end() && !self.sender.is_shut() => self.break_with(libc::EPIPE),
            _ => self.break_with(libc::ECONNRESET),
        }
    }

    fn hear_acknowledgement(&mut self, segment: &Segment, now: u64) {
        self.scoreboard.hear(segment, now);
        if self.sender.hear(segment.acknowledged, segment.limit) {
            self.round_trip.measure(now.saturating_sub(segment.echo));
            self.retry = None;
            self.arm_tail_probe(now);
        } else if !self.sender.has_in_flight() {
            // A peer that answers the probes of a closed window is alive.
            self.retry =
                self.retry.filter(|_| self.sender.is_blocked()).map(|retry| Retry { since: now, ..retry });
        }
    }

    fn arm_tail_probe(&mut self, now: u64) {
        // For a single segment, Linux waits as long as for a timeout. Our receivers delay the acknowledgement of several, too.
        self.tail_probe = match self.scoreboard.segments().len() {
            0 | 1 => TailProbe::Unneeded,
            _ => TailProbe::At(now + 2 * self.round_trip.mean() + ACK_DELAY + TAIL_PROBE_MARGIN),
        };
    }

    const fn tail_probe_at(&self) -> Option<u64> {
        if let TailProbe::At(at) = self.tail_probe { Some(at) } else { None }
    }

    /// When it gives up waiting for an answer.
    fn gives_up_at(&self, options: &Options) -> Option<u64> {
        let Some(retry) = self.retry else {
            return self.is_orphan.then_some(self.heard_at + ORPHAN_MAX);
        };
        let usual = match self.phase {
            Phase::Connecting => CONNECTING_MAX,
            Phase::Accepting => ACCEPTING_MAX,
            _ => UNACKNOWLEDGED_MAX,
        };
        let has_closed_window = self.phase == Phase::Open && !self.sender.has_in_flight();
        Some(retry.since + options.user_timeout().filter(|_| !has_closed_window).unwrap_or(usual))
    }

    fn keepalive_at(&self, options: &Options) -> Option<u64> {
        let keepalive = options.keepalive().filter(|_| self.retry.is_none() && self.phase == Phase::Open)?;
        Some(self.heard_at + keepalive.idle + self.probes * keepalive.interval)
    }

    /// When it must [transmit](Self::transmit) next, even if nothing else happens.
    pub(super) fn deadline(&self, options: &Options) -> Option<u64> {
        if self.is_over() {
            return None;
        }
        let retry_at = self.retry.map(|retry| retry.at);
        let loss_at = self.scoreboard.next_loss_at(self.round_trip);
        [
            retry_at,
            loss_at,
            self.tail_probe_at(),
            self.acknowledge_at,
            self.gives_up_at(options),
            self.keepalive_at(options),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    fn fire_timers(&mut self, options: &Options, now: u64) {
        let is_due = |at: Option<u64>| at.is_some_and(|at| at <= now);
        if is_due(self.gives_up_at(options)) {
            return self.break_with(libc::ETIMEDOUT);
        }
        if let Some(retry) = self.retry.as_mut().filter(|retry| retry.at <= now) {
            retry.timeouts += 1;
            retry.at = now + self.round_trip.timeout(retry.timeouts);
            self.due.push(match self.phase {
                Phase::Connecting => Due::Control(Kind::Syn),
                Phase::Accepting => Due::Control(Kind::SynAck),
                _ if self.sender.has_in_flight() => Due::Oldest,
                _ => Due::Control(Kind::Probe),
            });
            if self.sender.has_in_flight() {
                self.tail_probe = TailProbe::Spent;
            }
        }
        if is_due(self.tail_probe_at()) {
            self.tail_probe = TailProbe::Spent;
            self.due.push(Due::TailProbe);
        }
        if let Some(keepalive) = options.keepalive().filter(|_| is_due(self.keepalive_at(options))) {
            // `TCP_USER_TIMEOUT` takes the place of the number of probes.
            let is_dead = match options.user_timeout() {
                Some(timeout) => self.probes > 0 && now - self.heard_at >= timeout,
                None => self.probes >= keepalive.probes,
            };
            if is_dead {
                return self.break_with(libc::ETIMEDOUT);
            }
            self.probes += 1;
            self.due.push(Due::Control(Kind::Probe));
        }
    }

    /// Fires the timers that are due, and returns all that must leave now.
    pub(super) fn transmit(&mut self, options: &Options, now: u64) -> Vec<Packet> {
        if !self.is_over() {
            self.fire_timers(options, now);
        }
        let mut packets = Vec::new();
        self.due.dedup();
        for due in std::mem::take(&mut self.due) {
            let again = match due {
                Due::Control(kind) => {
                    packets.push(self.control(kind, now));
                    continue;
                }
                Due::Oldest => self.sender.pieces_of(self.scoreboard.segments()).next(),
                Due::TailProbe => self.sender.pieces_of(self.scoreboard.segments().rev().take(1)).next(),
            };
            packets.extend(again.map(|piece| self.retransmit(piece, now)));
        }
        if self.phase == Phase::Open {
            self.retransmit_lost(&mut packets, now);
            self.send_new(&mut packets, now);
        }
        if self.acknowledge_at.is_some_and(|at| at <= now) {
            packets.push(self.control(Kind::Ack, now));
        }
        let awaits_answer = match self.phase {
            Phase::Connecting | Phase::Accepting => true,
            Phase::Open => self.sender.has_in_flight() || self.sender.is_blocked(),
            Phase::Broken => false,
        };
        if awaits_answer && self.retry.is_none() {
            self.retry = Some(Retry { since: now, at: now + self.round_trip.timeout(0), timeouts: 0 });
        }
        packets
    }

    /// The fast retransmit.
    fn retransmit_lost(&mut self, packets: &mut Vec<Packet>, now: u64) {
        let lost = self.scoreboard.lost(self.round_trip, now);
        for piece in self.sender.pieces_of(lost.into_iter()).collect::<Vec<_>>() {
            // The timeout is that of the oldest segment, which now needs another round trip.
            if let Some(retry) = self.retry.as_mut().filter(|_| piece.offset == self.sender.acknowledged()) {
                retry.at = now + self.round_trip.timeout(retry.timeouts);
            }
            packets.push(self.retransmit(piece, now));
        }
    }

    fn retransmit(&mut self, piece: Piece, now: u64) -> Packet {
        self.scoreboard.retransmit(piece.offsets(), now);
        self.data(piece, true, now)
    }

    fn send_new(&mut self, packets: &mut Vec<Packet>, now: u64) {
        let had_in_flight = self.sender.has_in_flight();
        while let Some(piece) = self.sender.take_new() {
            self.scoreboard.add(piece.offsets(), now);
            packets.push(self.data(piece, false, now));
            // The timer may be that of a closed window, which does not apply to new data.
            self.retry.take_if(|_| !had_in_flight);
            if !matches!(self.tail_probe, TailProbe::Spent) {
                self.arm_tail_probe(now);
            }
        }
    }

    /// Lets a waiting acknowledgement leave with the next transmission.
    pub(super) fn hurry(&mut self, now: u64) {
        self.acknowledge_at = self.acknowledge_at.map(|_| now);
    }

    fn control(&mut self, kind: Kind, now: u64) -> Packet {
        self.packet(kind, Piece { offset: self.sender.next(), bytes: Vec::new() }, false, now)
    }

    fn data(&mut self, piece: Piece, is_resent: bool, now: u64) -> Packet {
        self.packet(if piece.bytes.is_empty() { Kind::Fin } else { Kind::Data }, piece, is_resent, now)
    }

    /// Each packet acknowledges all that has arrived.
    fn packet(&mut self, kind: Kind, piece: Piece, is_resent: bool, now: u64) -> Packet {
        self.acknowledge_at = None;
        self.told_limit = self.receiver.limit();
        let segment = Segment {
            receiver: self.path.end.opposite(),
            kind,
            is_resent,
            offset: piece.offset,
            acknowledged: self.receiver.acknowledged(),
            limit: self.told_limit,
            blocks: self.receiver.blocks(),
            stamp: now,
            echo: self.echo,
        };
        let header = Header { from: self.path.local, to: self.path.remote, body: Body::Segment(segment) };
        Packet { header, payload: piece.bytes }
    }
}

/// Copies a part of a ring buffer in at most two pieces, which is far faster than byte by byte.
fn copy_of(buffer: &VecDeque<u8>, places: Range<usize>) -> Vec<u8> {
    let (first, second) = buffer.as_slices();
    let in_first = places.start.min(first.len())..places.end.min(first.len());
    let in_second = places.start.saturating_sub(first.len())..places.end.saturating_sub(first.len());
    [&first[in_first], &second[in_second]].concat()
}
