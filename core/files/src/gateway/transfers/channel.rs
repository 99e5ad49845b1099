//! The chunks that this node stores on one node, or those that it fetches from there.

use std::collections::VecDeque;

use seedbed_contract::progress::time_at_min_rate;
use seedbed_contract::{Blob, BlobId, Duration, NodeId, Time};
use seedbed_core_log::PieceSize;
use serde::Serialize;

use super::Direction;
use super::pace::{Pace, scaled};
use crate::{CHUNK, Cx, Message, Parameters, Piece, wire};

/// The window to the node's own disk, where no link limits it.
const OWN_WINDOW: u64 = 16 << 20;
/// The oldest chunk has the time for this many bytes at the minimum rate: its own, and others that share the link.
const AHEAD_MAX: u64 = 4 * CHUNK as u64;

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Channel {
    /// What waits for room in the window.
    queue: VecDeque<Queued>,
    /// What has no answer yet, the oldest first.
    in_flight: VecDeque<InFlight>,
    /// The sum of the lengths in flight.
    bytes: u64,
    /// When the oldest chunk in flight became the oldest, or the channel became idle.
    pub(crate) since: Time,
    /// When a chunk was last delivered, or the channel became busy.
    delivered: Time,
    /// When the node last answered a chunk or a ping.
    heard: Time,
    /// When the first ping since then has left.
    pinged: Option<Time>,
    next_ping: Time,
    /// When the markers without an answer have left. Each answer counts for the oldest, so a lost one only delays a verdict.
    markers: VecDeque<Time>,
    pub(crate) pace: Pace,
    /// Until when the node counts as much slower than another one.
    pub(super) lags_until: Time,
    /// While chunks travel in [pieces](super::pieces), the size of those.
    #[serde(skip_serializing_if = "Option::is_none")]
    piece_size: Option<PieceSize>,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Queued {
    pub(super) id: BlobId,
    pub(super) length: u64,
    /// The content of a chunk that is to be stored. None for a chunk that is to be fetched.
    pub(super) blob: Option<Blob>,
    /// The number of its first bytes that the receiver is known to have.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) offset: u64,
}

const fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl Queued {
    /// Sends the next `length` bytes, or asks for them.
    fn send_piece(&self, to: NodeId, length: u64, cx: &mut Cx<'_>) {
        match &self.blob {
            Some(blob) => {
                let (piece, content) = Piece::cut(blob, self.offset, length);
                cx.send_blob_now(to, Message::StorePiece(piece), content);
            }
            None => cx.send_now(to, Message::FetchPiece { id: self.id, offset: self.offset, length }),
        }
    }
}

#[derive(Clone, Debug, Serialize)]
struct InFlight {
    id: BlobId,
    length: u64,
    sent: Time,
    stage: Stage,
    /// Nobody waits for it. It may still be on the link, so it keeps its room, and a retry waits for it.
    is_abandoned: bool,
    /// If only a piece is in flight, its chunk.
    #[serde(skip_serializing_if = "Option::is_none")]
    piece_of: Option<Queued>,
}

/// What the markers tell about a chunk without an answer.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
enum Stage {
    OnLink,
    /// A later marker was answered at this time.
    AtDisk(Time),
    /// So was one that left after the disk had had its time.
    Overdue,
}

/// Why chunks in flight are given up.
#[derive(Clone, Copy, Debug)]
pub(super) enum Failure {
    /// The node delivers later chunks, so only the overdue ones are lost.
    Lost,
    /// The node or its disk does not answer.
    Silent,
    /// All the time is over that a link could need.
    Expired,
}

impl Channel {
    pub(crate) fn is_idle(&self) -> bool {
        self.in_flight.is_empty() && self.queue.is_empty()
    }

    pub(super) const fn has_pieces(&self) -> bool {
        self.piece_size.is_some()
    }

    pub(super) fn load(&self) -> u64 {
        self.bytes * (1 + self.queue.len() as u64)
    }

    /// All chunks, in the order of their departure.
    pub(crate) fn chunks(&self) -> impl Iterator<Item = BlobId> {
        self.in_flight.iter().map(|sent| sent.id).chain(self.queue.iter().map(|queued| queued.id))
    }

    pub(crate) fn queued_bytes(&self) -> u64 {
        self.queue.iter().map(|queued| queued.length).sum()
    }

    pub(super) fn oldest_length(&self) -> Option<u64> {
        self.in_flight.front().map(|oldest| oldest.length)
    }

    /// For how long the oldest chunk has had its turn.
    pub(super) fn waited(&self, now: Time) -> Duration {
        if self.in_flight.is_empty() { Duration::ZERO } else { now.since(self.since) }
    }

    /// The expected time for `bytes` bytes. The wait for the oldest chunk shows a narrow link before any delivery does.
    pub(crate) fn time_for(&self, bytes: u64, now: Time) -> Duration {
        let at_least = Duration::from_nanos(scaled(self.waited(now).as_nanos(), bytes, CHUNK as u64));
        self.pace.time_for(bytes).unwrap_or_default().max(at_least)
    }

    /// Whether the node answers, and chunks wait for the bandwidth of the link.
    pub(super) fn is_backed_up(&self, now: Time, parameters: &Parameters) -> bool {
        let is_slow =
            |sent: &InFlight| sent.stage == Stage::OnLink && now.since(sent.sent) >= parameters.grace();
        self.in_flight.front().is_some_and(is_slow) && now.since(self.heard) < parameters.grace()
    }

    /// Whether the node answers pings, but holds markers back. It does that while its disk works through a queue with these chunks.
    pub(super) fn is_queued(&self, now: Time, parameters: &Parameters) -> bool {
        let is_held = |marker: &Time| now.since(*marker) >= parameters.probe_interval();
        self.markers.front().is_some_and(is_held) && now.since(self.heard) < parameters.grace()
    }

    /// Returns false if the chunk must wait for room.
    pub(super) fn begin(
        &mut self,
        to: NodeId,
        chunk: Queued,
        parameters: &Parameters,
        cx: &mut Cx<'_>,
    ) -> bool {
        if let Some(original) = self.in_flight.iter_mut().find(|sent| sent.id == chunk.id) {
            original.is_abandoned = false;
            return true;
        }
        // Only an answer or a failure makes room for the chunks that wait, and their owners must learn of it.
        let is_next = self.queue.is_empty();
        self.queue.push_back(chunk);
        is_next && !self.send(to, parameters, cx).is_empty()
    }

    /// Sends what fits into the window, and returns it.
    pub(super) fn send(&mut self, to: NodeId, parameters: &Parameters, cx: &mut Cx<'_>) -> Vec<BlobId> {
        let configured = parameters.window.0;
        let window =
            if to == cx.me { OWN_WINDOW } else { configured + self.pace.bytes_on_wire().min(configured) };
        let mut sent = Vec::new();
        while self.bytes < window
            && (!self.has_pieces() || self.in_flight.is_empty())
            && let Some(chunk) = self.queue.pop_front()
        {
            let (id, piece_length) = (chunk.id, self.next_piece_length(&chunk));
            match (piece_length, &chunk.blob) {
                (Some(length), _) => chunk.send_piece(to, length, cx),
                (None, Some(blob)) => cx.send_blob_now(to, Message::Store, blob.clone()),
                (None, None) => cx.send_now(to, Message::Fetch(id)),
            }
            let length = piece_length.unwrap_or(chunk.length);
            if self.in_flight.is_empty() {
                self.since = cx.now;
                self.delivered = cx.now;
            }
            self.in_flight.push_back(InFlight {
                id,
                length,
                sent: cx.now,
                stage: Stage::OnLink,
                is_abandoned: false,
                piece_of: piece_length.map(|_| chunk),
            });
            self.bytes += length;
            sent.push(id);
        }
        sent
    }

    /// `None` if the chunk travels whole.
    fn next_piece_length(&self, chunk: &Queued) -> Option<u64> {
        let rest = chunk.length.saturating_sub(chunk.offset).max(1);
        match self.piece_size {
            // The receiver may have this piece from an earlier attempt. Its answer says where to go on.
            Some(_) if chunk.offset == 0 => Some(PieceSize::MIN.bytes()),
            Some(size) => Some(size.bytes().min(rest)),
            None => (chunk.offset > 0).then_some(rest),
        }
    }

    /// Records that the receiver has the first `kept` bytes of a chunk, and queues the rest. Returns whether that is more than before.
    pub(super) fn on_piece_answer(&mut self, id: BlobId, kept: u64, now: Time) -> bool {
        let Some(sent) = self.in_flight.iter().find(|sent| sent.id == id) else { return false };
        // An answer without news is that to a repeated piece. The piece in flight has its own.
        let Some(chunk) = sent.piece_of.clone().filter(|chunk| chunk.offset != kept) else { return false };
        let has_advanced = kept > chunk.offset;
        if !sent.is_abandoned {
            self.queue.push_front(Queued { offset: kept, ..chunk });
        }
        self.on_answer(id, true, now);
        has_advanced
    }

    /// Reacts to a failure. A link that has answered pings while it held a chunk back is slow, and may never be up for a whole chunk.
    pub(super) fn shorten_pieces(&mut self, parameters: &Parameters) {
        let Some(oldest) = self.in_flight.front() else { return };
        match &mut self.piece_size {
            Some(size) if oldest.piece_of.is_some() && !oldest.is_abandoned => size.on_lost(),
            None if oldest.stage == Stage::OnLink
                && self.heard.since(self.since) >= parameters.probe_interval() =>
            {
                self.piece_size = Some(PieceSize::INITIAL);
            }
            _ => {}
        }
    }

    pub(super) fn cancel(&mut self, id: BlobId) {
        self.queue.retain(|queued| queued.id != id);
    }

    pub(super) fn on_answer(&mut self, id: BlobId, is_delivered: bool, now: Time) {
        let place = self.in_flight.iter().position(|sent| sent.id == id);
        let Some(answered) = place.and_then(|place| self.remove(place, now)) else { return };
        if is_delivered {
            self.pace.note(answered.length, now.since(self.delivered), now.since(answered.sent));
            self.delivered = now;
            if let Some(size) = self.piece_size.as_mut().filter(|size| size.bytes() == answered.length) {
                size.on_acknowledged(now.since(answered.sent));
            }
            self.piece_size.take_if(|size| size.bytes() >= CHUNK as u64);
        }
        self.heard = now;
        // Earlier markers are lost, or went to a node that answers none.
        self.markers.retain(|marker| *marker >= answered.sent);
        if place == Some(0) {
            self.pinged = None;
        }
    }

    fn remove(&mut self, place: usize, now: Time) -> Option<InFlight> {
        let removed = self.in_flight.remove(place)?;
        self.bytes -= removed.length;
        debug_assert!(!self.in_flight.is_empty() || self.bytes == 0, "an idle channel has its whole window");
        // On a slow link, each chunk has its time once those before it are through.
        if place == 0 {
            self.since = now;
        }
        Some(removed)
    }

    fn remove_all(&mut self, now: Time, is_over: impl Fn(&InFlight) -> bool) -> Vec<BlobId> {
        let mut removed = Vec::new();
        while let Some(place) = self.in_flight.iter().position(&is_over) {
            removed.extend(self.remove(place, now).map(|sent| sent.id));
        }
        removed
    }

    /// Pings the node if the oldest chunk takes long.
    pub(super) fn probe(&mut self, to: NodeId, parameters: &Parameters, cx: &mut Cx<'_>) {
        if to != cx.me && self.waited(cx.now) >= parameters.probe_interval() && self.next_ping <= cx.now {
            // Any pong will do, so the number has no meaning.
            cx.send_now(to, Message::Ping(0));
            self.pinged.get_or_insert(cx.now);
            self.next_ping = cx.now + parameters.probe_interval();
        }
    }

    /// Handles a pong that ends an outage of a link with pieces, and returns whether this one does. The piece in flight is lost.
    pub(super) fn resume_if_back(&mut self, from: NodeId, parameters: &Parameters, cx: &mut Cx<'_>) -> bool {
        let was_down = self.pinged.is_some_and(|pinged| cx.now.since(pinged) >= parameters.grace());
        if !was_down || !self.has_pieces() {
            return false;
        }
        self.markers.clear();
        self.remove_all(cx.now, |sent| sent.is_abandoned && sent.piece_of.is_some());
        for sent in &mut self.in_flight {
            if let Some(chunk) = &sent.piece_of {
                chunk.send_piece(from, sent.length, cx);
                (sent.sent, sent.stage) = (cx.now, Stage::OnLink);
            }
        }
        true
    }

    /// A marker follows each pong, so none pile up for a node that cannot be reached.
    pub(super) fn on_pong(&mut self, from: NodeId, direction: Direction, cx: &mut Cx<'_>) {
        self.heard = cx.now;
        if self.pinged.take().is_some() {
            self.markers.push_back(cx.now);
            cx.send_now(from, wire::marker(direction));
        }
    }

    pub(super) fn on_marker(&mut self, from: NodeId, parameters: &Parameters, cx: &mut Cx<'_>) {
        let now = cx.now;
        let Some(marker) = self.markers.pop_front() else { return };
        for passed in self.in_flight.iter_mut().take_while(|sent| sent.sent < marker) {
            // The piece is probably lost. To wait for proof would cost more of a short contact than to repeat it.
            if let Some(chunk) =
                passed.piece_of.as_ref().filter(|_| passed.stage == Stage::OnLink && !passed.is_abandoned)
            {
                chunk.send_piece(from, passed.length, cx);
            }
            passed.stage = match passed.stage {
                Stage::OnLink => Stage::AtDisk(now),
                // A timer would not do: a fetched chunk takes the link only after the disk.
                Stage::AtDisk(since) if marker.since(since) >= parameters.grace() => Stage::Overdue,
                stage => stage,
            };
        }
        self.forget_abandoned(now);
    }

    fn forget_abandoned(&mut self, now: Time) {
        self.remove_all(now, |sent| sent.is_abandoned && sent.stage != Stage::OnLink);
    }

    pub(super) fn failure(&self, is_own: bool, now: Time, parameters: &Parameters) -> Option<Failure> {
        let oldest = self.in_flight.front()?;
        let waited = self.waited(now);
        if waited < parameters.timeout {
            None
        } else if is_own || waited >= parameters.timeout + time_at_min_rate(AHEAD_MAX) {
            Some(Failure::Expired)
        } else if oldest.stage == Stage::Overdue {
            Some(if self.delivered > self.since { Failure::Lost } else { Failure::Silent })
        } else {
            let is_pong_late = self.pinged.is_some_and(|pinged| now.since(pinged) >= parameters.grace());
            let is_awaited = !self.queue.is_empty() || self.in_flight.iter().any(|sent| !sent.is_abandoned);
            (is_pong_late && is_awaited && now.since(self.heard) >= parameters.timeout)
                .then_some(Failure::Silent)
        }
    }

    /// Returns the chunks that fail.
    pub(super) fn give_up(&mut self, failure: Failure, now: Time) -> Vec<BlobId> {
        match failure {
            Failure::Lost => self.remove_all(now, |sent| sent.stage == Stage::Overdue),
            Failure::Expired => {
                let expired = std::mem::take(self);
                if expired.has_pieces() {
                    (self.piece_size, self.since) = (expired.piece_size, now);
                }
                expired.chunks().collect()
            }
            Failure::Silent => {
                let failed = self.chunks().collect();
                self.queue.clear();
                self.in_flight.iter_mut().for_each(|sent| sent.is_abandoned = true);
                self.forget_abandoned(now);
                failed
            }
        }
    }
}
