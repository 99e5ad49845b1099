//! The read loop of a connection. It splits the stream into frames, reassembles fragments, and delivers the frames to the node.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use seedbed_contract::Lane;
use seedbed_contract::frame::{HEADER_SIZE, KIND_LINK_MIN};
use seedbed_contract::progress::MIN_PEER_RATE;
use tokio::io::{AsyncRead, AsyncReadExt};

use super::{Connection, PIECE_BYTES_MAX, clock_seconds, lock};
use crate::link::control::{
    self, ACK, Ack, FRAGMENT, Fragment, GRANT, Grant, LINK_FRAME_MAX, MARK, PING, REFUSE, SIGNAL, SUMMARY,
};
use crate::link::frame_head::{self, FrameHead};
use crate::link::hello::decode_refusal;
use crate::link::stream::{ShutdownStage, frame_max};
use crate::link::window::{FRAME_OVERHEAD, WindowAccount, Windows};
use crate::link::{Count, DisconnectReason, Frames, Incoming};

/// The size of the read buffer. A longer frame gets a buffer of its own.
const BUFFER_SIZE: usize = 64 << 10;
const BUFFER_FREE_MIN: usize = 16 << 10;
/// The size of a read between fragments. It is short, so that most of the next fragment is read straight into its frame.
const SHORT_READ_SIZE: usize = 4 << 10;
/// Maximum number of services for which a peer may send frames, beyond the number that this node has named.
const UNKNOWN_SERVICES_MAX: usize = 16;
/// Minimum rate of a partial frame, in bytes per second. Two lanes share the minimum rate of a peer, and not always evenly.
const LANE_RATE_MIN: u64 = MIN_PEER_RATE / 4;

pub(super) struct Reader<'a> {
    connection: &'a Connection<'a>,
    buffer: BytesMut,
    /// The long or fragmented frame that each service is receiving.
    partial_frames: BTreeMap<u16, PartialFrame>,
    /// The partial frame to which the next bytes belong, if they do not begin a new frame.
    expected: Option<ExpectedBytes>,
    /// The receive window accounts of earlier connections whose frames the node still holds.
    old_accounts: Vec<Weak<WindowAccount>>,
    marks: u64,
}

struct PartialFrame {
    /// The bytes received so far. A blob keeps this buffer, so it is allocated with the frame's size from the start.
    bytes: Vec<u8>,
    size: usize,
}

#[derive(Clone, Copy)]
struct ExpectedBytes {
    service: u16,
    length: usize,
}

impl<'a> Reader<'a> {
    /// Creates the reader. `buffer` holds the bytes that were read beyond the hello.
    pub(super) fn new(connection: &'a Connection<'a>, buffer: BytesMut) -> Self {
        let mut accounts = lock(&connection.peer.lane(connection.lane).accounts);
        accounts.retain(|account| account.strong_count() > 0);
        let old_accounts = accounts.clone();
        Self { connection, buffer, partial_frames: BTreeMap::new(), expected: None, old_accounts, marks: 0 }
    }

    pub(super) async fn run(mut self, mut stream: impl AsyncRead + Unpin) -> DisconnectReason {
        let connection = self.connection;
        let mut since_yield = 0;
        let mut read = 0;
        loop {
            if let Err(why) = self.process_buffer() {
                return why;
            }
            self.record_progress(read);
            since_yield += read;
            if since_yield >= PIECE_BYTES_MAX {
                since_yield = 0;
                // Yielding lets the writer, which is a part of this task, send the acknowledgement for which the peer waits.
                if connection.should_yield() || lock(&connection.flow).ack.is_some() {
                    tokio::task::yield_now().await;
                }
            }
            read = match self.read_more(&mut stream).await {
                Ok(0) if *connection.shared.stage.borrow() == ShutdownStage::Open => {
                    return DisconnectReason::Left;
                }
                Ok(0) => return DisconnectReason::Closed,
                Ok(read) => read,
                Err(error) => return DisconnectReason::Failed(error.kind()),
            };
            connection.shared.counters.add(Count::BytesReceived, read as u64);
            connection.last_read_ms.store(connection.age_ms(), Relaxed);
        }
    }

    async fn read_more(&mut self, stream: &mut (impl AsyncRead + Unpin)) -> std::io::Result<usize> {
        if let Some(expected) = &mut self.expected
            && let Some(frame) = self.partial_frames.get_mut(&expected.service)
        {
            debug_assert!(self.buffer.is_empty() && expected.length > 0);
            let read =
                stream.read_buf(&mut (&mut frame.bytes).limit(expected.length.min(PIECE_BYTES_MAX))).await?;
            expected.length -= read;
            return Ok(read);
        }
        if self.buffer.capacity() - self.buffer.len() < BUFFER_FREE_MIN {
            self.buffer.reserve(BUFFER_SIZE);
        }
        let limit = if self.partial_frames.is_empty() { BUFFER_SIZE } else { SHORT_READ_SIZE };
        stream.read_buf(&mut (&mut self.buffer).limit(limit)).await
    }

    /// Extends the deadline of a partial frame in proportion to the bytes read, but never beyond a full timeout from the last read.
    fn record_progress(&self, read: usize) {
        let Connection { frame_start_ms, last_read_ms, .. } = self.connection;
        let now = last_read_ms.load(Relaxed) + 1;
        let moment = match frame_start_ms.load(Relaxed) {
            _ if self.buffer.is_empty() && self.partial_frames.is_empty() => 0,
            0 => now,
            start => now.min(start + read as u64 * 1_000 / LANE_RATE_MIN),
        };
        frame_start_ms.store(moment, Relaxed);
    }

    /// Handles all complete frames in the buffer, and moves the bytes of partial frames to their own buffers.
    fn process_buffer(&mut self) -> Result<(), DisconnectReason> {
        loop {
            if let Some(expected) = self.expected.take() {
                self.continue_frame(expected)?;
            }
            let Some(size) = frame_head::size(&self.buffer) else { return Ok(()) };
            self.check_size(size)?;
            let Some(head) = frame_head::parse(&self.buffer) else { return Ok(()) };
            if head.kind >= KIND_LINK_MIN {
                if size > LINK_FRAME_MAX {
                    return Err(DisconnectReason::BadLength(size));
                }
                if self.buffer.len() < size {
                    return Ok(());
                }
                let frame = self.buffer.split_to(size);
                self.on_link_frame(&frame)?;
            } else if self.partial_frames.contains_key(&head.service) {
                // This frame would overtake the partial frame of its service.
                return Err(DisconnectReason::Damaged);
            } else if self.buffer.len() >= size {
                self.deliver_frame_run(head)?;
            } else if size >= BUFFER_FREE_MIN {
                self.expect_bytes(head.service, size, size)?;
            } else {
                return Ok(());
            }
        }
    }

    fn frame_max(&self) -> usize {
        frame_max(&self.connection.shared.config.limits, self.connection.lane)
    }

    fn check_size(&self, size: usize) -> Result<(), DisconnectReason> {
        if (HEADER_SIZE..=self.frame_max()).contains(&size) {
            Ok(())
        } else {
            Err(DisconnectReason::BadLength(size))
        }
    }

    /// Delivers the first frame in the buffer, together with the following frames of the same service.
    fn deliver_frame_run(&mut self, first: FrameHead) -> Result<(), DisconnectReason> {
        let size_max = self.frame_max();
        let in_run = |head: &FrameHead| {
            head.service == first.service && head.kind < KIND_LINK_MIN && head.size <= size_max
        };
        let mut count = 0;
        let mut size = 0;
        for head in frame_head::parse_all(&self.buffer).take_while(in_run) {
            count += 1;
            size += head.size;
        }
        // The bytes are copied, so that a short queued frame does not keep the whole buffer in memory.
        let bytes = Bytes::copy_from_slice(&self.buffer[..size]);
        self.buffer.advance(size);
        self.deliver(first.service, bytes, count)
    }

    /// Assigns the next `length` bytes of the stream to the service's partial frame, of which `missing` bytes have not arrived yet.
    fn expect_bytes(&mut self, service: u16, length: usize, missing: usize) -> Result<(), DisconnectReason> {
        if !self.partial_frames.contains_key(&service) {
            self.check_size(missing)?;
            // Opening the account bounds the number of these buffers, because the number of accounts is limited.
            self.account_for(service)?;
        }
        let begin = || PartialFrame { bytes: Vec::with_capacity(missing), size: missing };
        let frame = self.partial_frames.entry(service).or_insert_with(begin);
        if missing != frame.size - frame.bytes.len() || !(1..=missing).contains(&length) {
            return Err(DisconnectReason::Damaged);
        }
        self.expected = Some(ExpectedBytes { service, length });
        Ok(())
    }

    fn continue_frame(
        &mut self,
        ExpectedBytes { service, length }: ExpectedBytes,
    ) -> Result<(), DisconnectReason> {
        let Entry::Occupied(mut frame) = self.partial_frames.entry(service) else {
            unreachable!("bytes are expected only for an unfinished frame")
        };
        let taken = length.min(self.buffer.len());
        frame.get_mut().bytes.extend_from_slice(&self.buffer[..taken]);
        self.buffer.advance(taken);
        if taken < length {
            self.expected = Some(ExpectedBytes { service, length: length - taken });
        } else if frame.get().bytes.len() == frame.get().size {
            let PartialFrame { bytes, size } = frame.remove();
            let is_as_announced =
                |head: FrameHead| head.size == size && head.service == service && head.kind < KIND_LINK_MIN;
            if !frame_head::parse(&bytes).is_some_and(is_as_announced) {
                return Err(DisconnectReason::Damaged);
            }
            self.deliver(service, bytes.into(), 1)?;
        }
        Ok(())
    }

    /// Delivers `count` frames, or drops them if the receive window has no room.
    fn deliver(&self, service: u16, bytes: Bytes, count: usize) -> Result<(), DisconnectReason> {
        let connection = self.connection;
        let Connection { shared, lane, .. } = *connection;
        connection.frame_start_ms.store(0, Relaxed);
        let account = self.account_for(service)?;
        let has_room = self.has_room(&account);
        let guard =
            account.charge(bytes.len() + count * FRAME_OVERHEAD).ok_or(DisconnectReason::Overdrawn)?;
        if !has_room {
            shared.counters.add(Count::DroppedFull, count as u64);
            return Ok(());
        }
        let guard = Some(Arc::new(guard));
        let incoming = Incoming::Frames(Frames { from: connection.peer.node, lane, bytes, guard });
        // Sending fails once the link is closed, which is ignored.
        match lane {
            Lane::Control => drop(shared.control_inbox.send((incoming, None))),
            Lane::Bulk => drop(shared.bulk_inbox.send(incoming)),
        }
        Ok(())
    }

    /// Whether the unreleased frames of this and earlier connections leave room in the window. Each connection begins with unused windows,
    /// and reconnecting must not let a peer add to what the node holds.
    fn has_room(&self, account: &WindowAccount) -> bool {
        let old_accounts =
            self.old_accounts.iter().filter_map(Weak::upgrade).filter(|old| old.service == account.service);
        account.unreleased() + old_accounts.map(|old| old.unreleased()).sum::<usize>() < self.receive_window()
    }

    fn receive_window(&self) -> usize {
        Windows::new(&self.connection.shared.config.limits).of_lane(self.connection.lane)
    }

    /// Finds or opens the account to which a service's frames are charged.
    fn account_for(&self, service: u16) -> Result<Arc<WindowAccount>, DisconnectReason> {
        let Connection { shared, peer, lane, .. } = *self.connection;
        let mut flow = lock(&self.connection.flow);
        if let Some(account) = flow.accounts.iter().find(|account| account.service == service) {
            return Ok(Arc::clone(account));
        }
        let mut all = lock(&peer.lane(lane).accounts);
        let mut services: Vec<u16> =
            all.iter().filter_map(Weak::upgrade).map(|account| account.service).chain([service]).collect();
        services.sort_unstable();
        services.dedup();
        if services.len() > shared.peers.services().len() + UNKNOWN_SERVICES_MAX {
            return Err(DisconnectReason::Overdrawn);
        }
        let account = Arc::new(WindowAccount::new(Arc::clone(peer), lane, service, self.receive_window()));
        all.push(Arc::downgrade(&account));
        flow.accounts.push(Arc::clone(&account));
        Ok(account)
    }

    fn on_link_frame(&mut self, bytes: &[u8]) -> Result<(), DisconnectReason> {
        use DisconnectReason::{Damaged, Overdrawn, RefusedBy};
        let connection = self.connection;
        let outbox = connection.outbox();
        let sealed = control::parse_frame(bytes).ok_or(Damaged)?;
        match sealed.kind {
            PING => {}
            REFUSE => return Err(decode_refusal(sealed.body).map_or(Damaged, RefusedBy)),
            SUMMARY => *lock(&connection.peer.summary) = Some(sealed.body.into()),
            SIGNAL => connection.shared.peers.on_signal(connection.peer, sealed.body),
            GRANT => {
                let Grant { service, bytes } = control::decode(sealed.body).ok_or(Damaged)?;
                connection.on_window_update(service, bytes)?;
            }
            FRAGMENT => {
                let Fragment { service, length, missing } = control::decode(sealed.body).ok_or(Damaged)?;
                self.expect_bytes(service, length as usize, missing as usize)?;
            }
            MARK => {
                self.marks += 1;
                lock(&connection.flow).ack =
                    Some(Ack { marks: self.marks, micros: (clock_seconds() * 1e6) as u64 });
                outbox.wake_writer.notify_one();
            }
            ACK => {
                let Ack { marks, micros } = control::decode(sealed.body).ok_or(Damaged)?;
                lock(&connection.flow)
                    .congestion
                    .on_ack(marks, micros as f64 / 1e6, clock_seconds())
                    .map_err(|_| Overdrawn)?;
                if outbox.queued_bytes() > 0 {
                    outbox.wake_writer.notify_one();
                }
            }
            _ => connection.shared.counters.increment(Count::UnknownKinds),
        }
        Ok(())
    }
}
