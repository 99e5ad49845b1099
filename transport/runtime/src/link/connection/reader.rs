//! The reading loop of a connection: it finds frames, joins fragments, and hands both to the node.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use seedbed_contract::__private::MIN_PEER_RATE;
use seedbed_contract::Lane;
use seedbed_contract::frame::{HEADER_SIZE, KIND_LINK_MIN};
use tokio::io::{AsyncRead, AsyncReadExt};

use super::{Connection, PIECE, clock, lock};
use crate::link::control::{
    self, ACK, Ack, CREDIT, FRAGMENT, Fragment, GRANT, Grant, MARK, OWN_MAX, PING, REFUSE, SIGNAL, SUMMARY,
};
use crate::link::hello::refusal;
use crate::link::layout::{self, Head};
use crate::link::stream::{Stage, longest};
use crate::link::window::{Account, FRAME_COST, Guard, Unit, Windows};
use crate::link::{Count, DisconnectReason, Frames, Incoming};

/// The size of the buffer. A longer frame gets one of its own.
const READ: usize = 64 << 10;
/// With less room than this, the buffer is renewed.
const READ_MIN: usize = 16 << 10;
/// A read between fragments is short, so that most of the next one goes straight into its frame.
const READ_SHORT: usize = 4 << 10;
/// A peer may send frames of up to N more services than this node has named.
const OTHER_SERVICES_MAX: usize = 16;
/// An unfinished frame must go on at this rate. Two lanes share the minimum rate, and not always evenly.
const LANE_RATE_MIN: u64 = MIN_PEER_RATE / 4;

pub(super) struct Reader<'a> {
    connection: &'a Connection<'a>,
    buffer: BytesMut,
    /// The long or fragmented frame that each service is receiving.
    unfinished: BTreeMap<u16, Unfinished>,
    /// Where the next bytes belong, if they begin no frame.
    expected: Option<Expected>,
    /// The accounts of earlier connections whose frames the node still holds.
    inherited: Vec<Weak<Account>>,
    marks: u64,
}

struct Unfinished {
    /// A blob keeps this buffer, so it has the size of the frame from the start.
    bytes: Vec<u8>,
    size: usize,
}

#[derive(Clone, Copy)]
struct Expected {
    service: u16,
    length: usize,
}

impl<'a> Reader<'a> {
    /// `buffer` holds what came after the hello.
    pub(super) fn new(connection: &'a Connection<'a>, buffer: BytesMut) -> Self {
        let mut accounts = lock(&connection.peer.lane(connection.lane).accounts);
        accounts.retain(|account| account.strong_count() > 0);
        let inherited = accounts.clone();
        Self { connection, buffer, unfinished: BTreeMap::new(), expected: None, inherited, marks: 0 }
    }

    pub(super) async fn run(mut self, mut stream: impl AsyncRead + Unpin) -> DisconnectReason {
        let connection = self.connection;
        let mut since_yield = 0;
        let mut read = 0;
        loop {
            if let Err(why) = self.take().await {
                return why;
            }
            self.note_progress(read);
            since_yield += read;
            if since_yield >= PIECE {
                since_yield = 0;
                // The writer is a part of this task, and the peer waits for its acknowledgement.
                if connection.yields() || lock(&connection.flow).ack.is_some() {
                    tokio::task::yield_now().await;
                }
            }
            read = match self.read(&mut stream).await {
                Ok(0) if *connection.shared.stage.borrow() == Stage::Open => return DisconnectReason::Left,
                Ok(0) => return DisconnectReason::Closed,
                Ok(read) => read,
                Err(error) => return DisconnectReason::Failed(error.kind()),
            };
            connection.shared.counters.add(Count::BytesReceived, read as u64);
            connection.heard.store(connection.now(), Relaxed);
        }
    }

    async fn read(&mut self, stream: &mut (impl AsyncRead + Unpin)) -> std::io::Result<usize> {
        if let Some(expected) = &mut self.expected
            && let Some(frame) = self.unfinished.get_mut(&expected.service)
        {
            debug_assert!(self.buffer.is_empty() && expected.length > 0);
            let read = stream.read_buf(&mut (&mut frame.bytes).limit(expected.length.min(PIECE))).await?;
            expected.length -= read;
            return Ok(read);
        }
        if self.buffer.capacity() - self.buffer.len() < READ_MIN {
            self.buffer.reserve(READ);
        }
        let most = if self.unfinished.is_empty() { READ } else { READ_SHORT };
        stream.read_buf(&mut (&mut self.buffer).limit(most)).await
    }

    /// Each byte buys an unfinished frame some time, but none can be saved up.
    fn note_progress(&self, read: usize) {
        let Connection { begun, heard, .. } = self.connection;
        let now = heard.load(Relaxed) + 1;
        let moment = match begun.load(Relaxed) {
            _ if self.buffer.is_empty() && self.unfinished.is_empty() => 0,
            0 => now,
            begun => now.min(begun + read as u64 * 1_000 / LANE_RATE_MIN),
        };
        begun.store(moment, Relaxed);
    }

    /// Takes all that is complete out of the buffer.
    async fn take(&mut self) -> Result<(), DisconnectReason> {
        loop {
            if let Some(expected) = self.expected.take() {
                self.continue_frame(expected).await?;
            }
            let Some(size) = layout::size(&self.buffer) else { return Ok(()) };
            self.check_size(size)?;
            let Some(head) = layout::head(&self.buffer) else { return Ok(()) };
            if head.kind >= KIND_LINK_MIN {
                if size > OWN_MAX {
                    return Err(DisconnectReason::BadLength(size));
                }
                if self.buffer.len() < size {
                    return Ok(());
                }
                let frame = self.buffer.split_to(size);
                self.hear(&frame)?;
            } else if self.unfinished.contains_key(&head.service) {
                // It would overtake the unfinished one.
                return Err(DisconnectReason::Damaged);
            } else if self.buffer.len() >= size {
                self.take_run(head).await?;
            } else if size >= READ_MIN {
                self.expect(head.service, size, size)?;
            } else {
                return Ok(());
            }
        }
    }

    fn longest(&self) -> usize {
        longest(&self.connection.shared.config.limits, self.connection.lane)
    }

    fn check_size(&self, size: usize) -> Result<(), DisconnectReason> {
        if (HEADER_SIZE..=self.longest()).contains(&size) {
            Ok(())
        } else {
            Err(DisconnectReason::BadLength(size))
        }
    }

    /// Hands over the first frame, with those of the same service after it.
    async fn take_run(&mut self, first: Head) -> Result<(), DisconnectReason> {
        let most = if self.connection.counts_frames() { 1 } else { usize::MAX };
        let longest = self.longest();
        let belongs =
            |head: &Head| head.service == first.service && head.kind < KIND_LINK_MIN && head.size <= longest;
        let mut count = 0;
        let mut size = 0;
        for head in layout::heads(&self.buffer).take_while(belongs).take(most) {
            count += 1;
            size += head.size;
        }
        // A copy, so that a short frame that waits does not keep the whole buffer in memory.
        let bytes = Bytes::copy_from_slice(&self.buffer[..size]);
        self.buffer.advance(size);
        self.hand_over(first.service, bytes, count).await
    }

    /// The next `length` bytes belong to a frame of which `missing` bytes have not come yet.
    fn expect(&mut self, service: u16, length: usize, missing: usize) -> Result<(), DisconnectReason> {
        if !self.unfinished.contains_key(&service) {
            self.check_size(missing)?;
            // Accounts are limited in number, and so these buffers are.
            self.account(service)?;
        }
        let begin = || Unfinished { bytes: Vec::with_capacity(missing), size: missing };
        let frame = self.unfinished.entry(service).or_insert_with(begin);
        if missing != frame.size - frame.bytes.len() || !(1..=missing).contains(&length) {
            return Err(DisconnectReason::Damaged);
        }
        self.expected = Some(Expected { service, length });
        Ok(())
    }

    async fn continue_frame(
        &mut self,
        Expected { service, length }: Expected,
    ) -> Result<(), DisconnectReason> {
        let Entry::Occupied(mut frame) = self.unfinished.entry(service) else {
            unreachable!("bytes are expected only for an unfinished frame")
        };
        let taken = length.min(self.buffer.len());
        frame.get_mut().bytes.extend_from_slice(&self.buffer[..taken]);
        self.buffer.advance(taken);
        if taken < length {
            self.expected = Some(Expected { service, length: length - taken });
        } else if frame.get().bytes.len() == frame.get().size {
            let Unfinished { bytes, size } = frame.remove();
            let is_as_announced =
                |head: Head| head.size == size && head.service == service && head.kind < KIND_LINK_MIN;
            if !layout::head(&bytes).is_some_and(is_as_announced) {
                return Err(DisconnectReason::Damaged);
            }
            self.hand_over(service, bytes.into(), 1).await?;
        }
        Ok(())
    }

    /// Hands frames to whoever uses the link. They wait for room only if no window has made sure of it.
    async fn hand_over(&self, service: u16, bytes: Bytes, count: usize) -> Result<(), DisconnectReason> {
        let connection = self.connection;
        let Connection { shared, lane, .. } = *connection;
        connection.begun.store(0, Relaxed);
        let mut guard: Option<Arc<Guard>> = None;
        let mut place = None;
        if let Some(account) = self.account(service)? {
            let has_room = self.has_room(&account);
            let cost = if account.unit == Unit::Frames { count } else { bytes.len() + count * FRAME_COST };
            guard = Some(Arc::new(account.charge(cost).ok_or(DisconnectReason::Overdrawn)?));
            if !has_room {
                shared.counters.add(Count::DroppedFull, count as u64);
                return Ok(());
            }
        } else {
            connection.is_handing.store(true, Relaxed);
            place = shared.place().await;
            connection.heard.store(connection.now(), Relaxed);
            connection.is_handing.store(false, Relaxed);
        }
        let incoming = Incoming::Frames(Frames { from: connection.peer.node, lane, bytes, guard });
        // A closed link takes nothing any more.
        match lane {
            Lane::Control => drop(shared.control.send((incoming, place))),
            Lane::Bulk => drop(shared.bulk.send(incoming)),
        }
        Ok(())
    }

    /// Each connection begins with whole windows. Connecting again and again must not add to what the node holds.
    fn has_room(&self, account: &Account) -> bool {
        let inherited =
            self.inherited.iter().filter_map(Weak::upgrade).filter(|old| old.unit == account.unit);
        account.held() + inherited.map(|old| old.held()).sum::<usize>() < self.window()
    }

    fn window(&self) -> usize {
        let limits = &self.connection.shared.config.limits;
        if self.connection.counts_frames() {
            limits.bulk_credits as usize
        } else {
            Windows::new(limits).of(self.connection.lane)
        }
    }

    /// Where the frames of a service count; nowhere on the control lane of a peer without windows.
    fn account(&self, service: u16) -> Result<Option<Arc<Account>>, DisconnectReason> {
        let Connection { shared, peer, lane, window, .. } = *self.connection;
        let unit = match (window, lane) {
            (Some(_), _) => Unit::BytesOf(service),
            (None, Lane::Bulk) => Unit::Frames,
            (None, Lane::Control) => return Ok(None),
        };
        let mut flow = lock(&self.connection.flow);
        if let Some(account) = flow.accounts.iter().find(|account| account.unit == unit) {
            return Ok(Some(Arc::clone(account)));
        }
        let mut all = lock(&peer.lane(lane).accounts);
        let mut units: Vec<Unit> =
            all.iter().filter_map(Weak::upgrade).map(|account| account.unit).chain([unit]).collect();
        units.sort_unstable();
        units.dedup();
        if units.len() > shared.peers.services().len() + OTHER_SERVICES_MAX {
            return Err(DisconnectReason::Overdrawn);
        }
        let account = Arc::new(Account::new(Arc::clone(peer), lane, unit, self.window()));
        all.push(Arc::downgrade(&account));
        flow.accounts.push(Arc::clone(&account));
        Ok(Some(account))
    }

    /// Takes in a frame of the link's own.
    fn hear(&mut self, bytes: &[u8]) -> Result<(), DisconnectReason> {
        use DisconnectReason::{Damaged, Overdrawn, RefusedBy};
        let connection = self.connection;
        let outbox = connection.outbox();
        let has_windows = connection.window.is_some();
        let sealed = control::open(bytes).ok_or(Damaged)?;
        match sealed.kind {
            PING => {}
            REFUSE => return Err(refusal(sealed.body).map_or(Damaged, RefusedBy)),
            SUMMARY => *lock(&connection.peer.summary) = Some(sealed.body.into()),
            SIGNAL => connection.shared.peers.hear_signal(connection.peer, sealed.body),
            CREDIT => {
                let credits = control::credits(sealed.body).ok_or(Damaged)?;
                connection.regain(Unit::Frames, credits)?;
            }
            GRANT if has_windows => {
                let Grant { service, bytes } = control::decode(sealed.body).ok_or(Damaged)?;
                connection.regain(Unit::BytesOf(service), bytes)?;
            }
            FRAGMENT if has_windows => {
                let Fragment { service, length, missing } = control::decode(sealed.body).ok_or(Damaged)?;
                self.expect(service, length as usize, missing as usize)?;
            }
            MARK if has_windows => {
                self.marks += 1;
                lock(&connection.flow).ack = Some(Ack { marks: self.marks, micros: (clock() * 1e6) as u64 });
                outbox.bell.notify_one();
            }
            ACK if has_windows => {
                let Ack { marks, micros } = control::decode(sealed.body).ok_or(Damaged)?;
                lock(&connection.flow)
                    .congestion
                    .on_ack(marks, micros as f64 / 1e6, clock())
                    .map_err(|_| Overdrawn)?;
                if outbox.waiting() > 0 {
                    outbox.bell.notify_one();
                }
            }
            _ => connection.shared.counters.one(Count::UnknownKinds),
        }
        Ok(())
    }
}
