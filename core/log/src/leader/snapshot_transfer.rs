//! The leader sends a snapshot to a follower, page by page: the chunks of the paper's `InstallSnapshot`.
//!
//! A follower asks for the page that it needs next, and asks again at each repeated offer. So a `Fetch` acknowledges all
//! earlier pages, and a repeated one does not show that a page is lost.
//!
//! A page may take longer than a slow link stays up. So once a page is overdue, the leader sends one short piece at a time, and the
//! follower keeps them. Whole pages return when the pieces have grown to their size.

use std::collections::VecDeque;

use bytes::Bytes;
use seedbed_contract::progress::time_at_min_rate;
use seedbed_contract::{Duration, Machine, NodeId, Page, Time};
use seedbed_core_elections::raft::Position;
use serde::Serialize;

use crate::group::{Cx, Group};
use crate::messages::{Message, PagePiece, SHORT_BATCH_BYTES_MAX};
use crate::piece_size::PieceSize;

/// No further page is sent to a follower while this many bytes are in flight to it.
const WINDOW_BYTES: usize = 2 << 20;
/// The number of pages sent for each `Fetch` while the window grows. So it doubles in each round trip, and no step takes long.
const PAGES_PER_FETCH: usize = 2;
/// The window does not grow while pages take longer than this. So on a narrow link, a retransmission repeats few pages.
const PAGE_DELAY_MAX: Duration = Duration::from_secs(1);
const BACKOFF_DOUBLINGS_MAX: u32 = 4;
/// The length of a usual page. A link that carries longer pieces in time needs none.
const PIECE_BYTES_MAX: u64 = 64 << 10;

/// The pages of a snapshot that are in flight to one follower.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct PageWindow {
    /// The last entry in the snapshot.
    at: Position,
    sent: VecDeque<SentPage>,
    /// The cursor of the next page to send.
    next: Option<Bytes>,
    /// When the first page in flight became the first, or was retransmitted.
    since: Time,
    /// How often the timeout is doubled. Only a page that was sent once ends the backoff, as in Karn's algorithm.
    doublings: u32,
    is_retransmitted: bool,
    /// While pieces take the place of whole pages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pieces: Option<PieceFlow>,
}

#[derive(Clone, Debug, Serialize)]
struct PieceFlow {
    size: PieceSize,
    in_flight: Option<SentPiece>,
}

#[derive(Clone, Debug, Serialize)]
struct SentPiece {
    /// The cursor of its page, and its offset there.
    start: (Bytes, u64),
    /// What the follower asks for when it has the piece. `None` after the last one.
    end: Option<(Bytes, u64)>,
    /// Whether its time tells how well the size fits. That of the short rest of a page does not.
    is_sample: bool,
    sent_at: Time,
}

impl PieceFlow {
    const INITIAL: Self = Self { size: PieceSize::INITIAL, in_flight: None };

    /// Records that the follower needs the bytes from `start` on next. Returns false if those are in flight, and not overdue.
    fn on_fetch(&mut self, start: &(Bytes, u64), now: Time) -> bool {
        let Some(sent) = &self.in_flight else { return true };
        let took = now.since(sent.sent_at);
        if sent.start == *start {
            if took < PieceSize::TIME_MAX {
                return false;
            }
            self.size.on_lost();
        } else if sent.is_sample && sent.end.as_ref() == Some(start) {
            self.size.on_acknowledged(took);
        }
        true
    }

    /// Cuts the next piece from a page, and records that it is in flight.
    fn cut(&mut self, (place, offset): (Bytes, u64), page: Page, now: Time) -> PagePiece {
        let length = page.bytes.len() as u64;
        let from = offset.min(length);
        let to = length.min(from + self.size.bytes());
        let is_last = to == length;
        let end = if is_last { page.next.clone().map(|next| (next, 0)) } else { Some((place.clone(), to)) };
        let is_sample = to - from == self.size.bytes() || offset == 0;
        self.in_flight = Some(SentPiece { start: (place, offset), end, is_sample, sent_at: now });
        PagePiece { offset, bytes: page.bytes.slice(from as usize..to as usize), is_last, next: page.next }
    }
}

#[derive(Clone, Debug, Serialize)]
struct SentPage {
    place: Bytes,
    length: usize,
    sent_at: Time,
}

impl PageWindow {
    fn bytes_in_flight(&self) -> usize {
        self.sent.iter().map(|page| page.length).sum()
    }

    /// Whether the pages in flight are long enough for a window. Short pages cost little, so one is sent for each `Fetch`.
    fn is_bulk(&self) -> bool {
        self.bytes_in_flight() > SHORT_BATCH_BYTES_MAX
    }

    fn is_overdue(&self, now: Time) -> bool {
        let length = self.sent.front().map_or(0, |page| page.length);
        let timeout = (PAGE_DELAY_MAX + time_at_min_rate(length as u64)) * (1 << self.doublings);
        !self.is_bulk() || now.since(self.since) >= timeout
    }

    /// Whether the follower asks again for a long page that it should have by now.
    fn has_lost(&self, place: &Bytes, now: Time) -> bool {
        self.sent.front().is_some_and(|page| page.place == place) && self.is_bulk() && self.is_overdue(now)
    }

    /// Records that the follower needs the page at `place` next. Returns how many pages may be sent.
    fn on_fetch(&mut self, place: &Bytes, now: Time) -> usize {
        let acknowledged = self.sent.iter().position(|page| page.place == place);
        let is_repeated = acknowledged == Some(0);
        if is_repeated && !self.is_overdue(now) {
            return 0;
        }
        let was_quick = self.sent.front().is_some_and(|page| now.since(page.sent_at) < PAGE_DELAY_MAX);
        let may_grow = was_quick && !is_repeated && !self.is_retransmitted;
        if is_repeated && self.is_bulk() {
            self.doublings = BACKOFF_DOUBLINGS_MAX.min(self.doublings + 1);
        } else if may_grow {
            self.doublings = 0;
        }
        self.since = now;
        self.is_retransmitted = is_repeated;
        if let Some(count @ 1..) = acknowledged {
            self.sent.drain(..count);
        } else {
            // Either all pages have arrived, or the follower has dropped those after a lost one.
            self.sent.clear();
            self.next = Some(place.clone());
        }
        if may_grow { PAGES_PER_FETCH } else { 1 }
    }

    /// Takes the cursor of the next page, if the window has room for it.
    fn take_next_cursor(&mut self) -> Option<Bytes> {
        let has_room = self.sent.is_empty() || self.is_bulk() && self.bytes_in_flight() < WINDOW_BYTES;
        self.next.take_if(|_| has_room)
    }
}

impl<M: Machine> Group<M> {
    /// Answers a follower's `Fetch` with as many pages of the offered snapshot as the window allows, or with a piece of one.
    pub(crate) fn on_page_request(&mut self, from: NodeId, at: Position, place: &Bytes, cx: &mut Cx<'_, M>) {
        let window = self.leading.as_ref().and_then(|leading| leading.followers.get(&from)?.pages.as_ref());
        let needs_pieces = window.is_some_and(|window| {
            window.at == at && (window.pieces.is_some() || window.has_lost(place, cx.now))
        });
        if needs_pieces && self.is_revised(cx) {
            self.on_piece_request(from, at, place, 0, cx);
        } else {
            self.send_pages(from, at, place, cx);
        }
    }

    /// Answers a follower's `FetchPiece` with the next piece, or with whole pages if the link has become fast.
    pub(crate) fn on_piece_request(
        &mut self,
        from: NodeId,
        at: Position,
        place: &Bytes,
        offset: u64,
        cx: &mut Cx<'_, M>,
    ) {
        let Some(leading) = &mut self.leading else { return };
        let Some(offer) = leading.offer.as_mut().filter(|offer| offer.state.at == at) else { return };
        let Some(progress) = leading.followers.get_mut(&from) else { return };
        (progress.sent_at, progress.slow_at) = (cx.now, Some(cx.now));
        progress.pages.take_if(|window| window.at != at);
        let window =
            progress.pages.get_or_insert_with(|| Box::new(PageWindow { at, ..PageWindow::default() }));
        let flow = window.pieces.get_or_insert(PieceFlow::INITIAL);
        let start = (place.clone(), offset);
        if flow.in_flight.as_ref().is_some_and(|sent| sent.start != start) {
            progress.advances += 1;
            progress.bulk_progress_at = Some(cx.now);
        }
        if !flow.on_fetch(&start, cx.now) {
            return;
        }
        if flow.size.bytes() > PIECE_BYTES_MAX && offset == 0 {
            progress.pages = None;
            return self.send_pages(from, at, place, cx);
        }
        if let Some(page) = offer.state.encode_page(place) {
            let piece = Box::new(flow.cut(start, page, cx.now));
            cx.send_now(from, Message::Piece { at, place: place.clone(), piece });
        }
    }

    fn send_pages(&mut self, from: NodeId, at: Position, place: &Bytes, cx: &mut Cx<'_, M>) {
        let Some(leading) = &mut self.leading else { return };
        let Some(offer) = leading.offer.as_mut().filter(|offer| offer.state.at == at) else { return };
        let Some(progress) = leading.followers.get_mut(&from) else { return };
        (progress.sent_at, progress.slow_at) = (cx.now, Some(cx.now));
        progress.pages.take_if(|window| window.at != at);
        let window =
            progress.pages.get_or_insert_with(|| Box::new(PageWindow { at, ..PageWindow::default() }));
        progress.advances += u64::from(window.sent.front().is_some_and(|page| page.place != place));
        for _ in 0..window.on_fetch(place, cx.now) {
            let Some(place) = window.take_next_cursor() else { break };
            let Some(page) = offer.state.encode_page(&place) else { break };
            window.sent.push_back(SentPage {
                place: place.clone(),
                length: page.bytes.len(),
                sent_at: cx.now,
            });
            window.next.clone_from(&page.next);
            cx.send_now(from, Message::Page { at, place, page });
        }
        if window.is_bulk() {
            progress.bulk_progress_at = Some(cx.now);
        }
    }
}
