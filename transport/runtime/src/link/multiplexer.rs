//! Lets several services of a node share one link. The protocol number in a frame's header names its service.

use std::fmt;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use bytes::Bytes;
use seedbed_contract::{Lane, NodeId, frame};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;

use super::stream::QueuedIncoming;
use super::window::FlowUnit;
use super::{Count, Counters, Frames, Incoming, Link, SendError};
use crate::task::BoxFuture;

/// Maximum bytes queued for one service in each lane, from peers without windows. Further frames are dropped, so that a stalled service
/// stalls no other.
const INBOX_MAX: usize = 2 * frame::FRAME_MAX;
/// The bytes charged to a service's inbox for each queue entry, besides the entry's frames.
const ENTRY_COST: usize = 128;
/// Minimum bytes of consecutive frames that are passed on uncopied. Fewer are copied, so that they do not pin a much larger buffer.
const ZERO_COPY_BYTES_MIN: usize = 64 << 10;

/// Owns a link, and distributes its incoming frames to one link per service.
pub struct Multiplexer {
    link: SharedLink,
    task: JoinHandle<()>,
}

/// The underlying link, which all services share. It is `None` once it is closed.
#[derive(Clone)]
struct SharedLink(Arc<Mutex<Option<Box<dyn Link>>>>);

struct Inbox {
    protocol: u16,
    room: [Arc<Semaphore>; 2],
    queue: mpsc::UnboundedSender<QueuedIncoming>,
}

struct ServiceLink {
    protocol: u16,
    link: SharedLink,
    queue: mpsc::UnboundedReceiver<QueuedIncoming>,
}

impl Multiplexer {
    /// Starts the multiplexer, and returns it with one link for each of these protocol numbers.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    #[must_use]
    pub fn start(
        link: Box<dyn Link>,
        protocols: &[u16],
        counters: Arc<Counters>,
    ) -> (Self, Vec<Box<dyn Link>>) {
        let link = SharedLink(Arc::new(Mutex::new(Some(link))));
        let ends = |&protocol: &u16| -> (Inbox, Box<dyn Link>) {
            let (sender, queue) = mpsc::unbounded_channel();
            let inbox =
                Inbox { protocol, room: [INBOX_MAX; 2].map(Semaphore::new).map(Arc::new), queue: sender };
            (inbox, Box::new(ServiceLink { protocol, link: link.clone(), queue }))
        };
        let (inboxes, links) = protocols.iter().map(ends).unzip();
        (Self { task: tokio::spawn(demultiplex(link.clone(), inboxes, counters)), link }, links)
    }

    /// Closes the link, after all services have stopped.
    pub async fn close(self) {
        let link = self.link.lock().take();
        if let Some(link) = link {
            link.close().await;
        }
    }
}

impl Drop for Multiplexer {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl fmt::Debug for Multiplexer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Multiplexer").finish_non_exhaustive()
    }
}

impl SharedLink {
    fn lock(&self) -> MutexGuard<'_, Option<Box<dyn Link>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn with_link<T>(&self, act: impl FnOnce(&mut dyn Link) -> T) -> Option<T> {
        self.lock().as_mut().map(|link| act(&mut **link))
    }
}

async fn demultiplex(link: SharedLink, inboxes: Vec<Inbox>, counters: Arc<Counters>) {
    // Sending to a service that has ended fails, which is ignored.
    let broadcast = |event: fn(NodeId) -> Incoming, peer| {
        inboxes.iter().for_each(|inbox| drop(inbox.queue.send((event(peer), None))))
    };
    let next = || poll_fn(|cx| link.with_link(|link| link.poll_receive(cx)).unwrap_or(Poll::Ready(None)));
    while let Some(incoming) = next().await {
        match incoming {
            Incoming::Up(peer) => broadcast(Incoming::Up, peer),
            Incoming::Down(peer) => broadcast(Incoming::Down, peer),
            Incoming::Frames(frames) => {
                if let Some(FlowUnit::BytesOf(service)) = frames.guard.as_ref().map(|guard| guard.unit()) {
                    // The frames keep their part of the service's own window, so a slow service slows only its own senders.
                    if let Some(inbox) = inboxes.iter().find(|inbox| inbox.protocol == service) {
                        let _ = inbox.queue.send((Incoming::Frames(frames), None));
                    }
                } else if dispatch_frames(&frames, &inboxes, &counters).is_err() {
                    link.with_link(|link| link.hang_up(frames.from));
                }
            }
        }
    }
}

/// Returns the service, frame count and size of the first run: the first frame and the short ones of the same service after it.
fn first_frame_run(bytes: &[u8]) -> Result<(u16, u64, usize), frame::FrameError> {
    let frame::Sealed { header, mut size, .. } = frame::open(bytes)?;
    let mut count = 1;
    while let Ok(next) = frame::open(&bytes[size..])
        && next.header.protocol == header.protocol
        && size + next.size < ZERO_COPY_BYTES_MIN
    {
        (count, size) = (count + 1, size + next.size);
    }
    Ok((header.protocol, count, size))
}

/// Hands each frame to the inbox of its service. Drops it if that inbox is full, or if this node does not run the service.
fn dispatch_frames(frames: &Frames, inboxes: &[Inbox], counters: &Counters) -> Result<(), frame::FrameError> {
    let mut rest = frames.bytes.clone();
    while !rest.is_empty() {
        let (protocol, count, size) = first_frame_run(&rest)?;
        let bytes = rest.split_to(size);
        let Some(inbox) = inboxes.iter().find(|inbox| inbox.protocol == protocol) else { continue };
        let Ok(room) =
            Arc::clone(&inbox.room[frames.lane as usize]).try_acquire_many_owned((size + ENTRY_COST) as u32)
        else {
            counters.add(Count::DroppedFull, count);
            continue;
        };
        let bytes = if size < ZERO_COPY_BYTES_MIN { Bytes::copy_from_slice(&bytes) } else { bytes };
        // The frames do not hold their bulk credit, because all services share the credits. The peer gets it back at once.
        let _ =
            inbox.queue.send((Incoming::Frames(Frames::new(frames.from, frames.lane, bytes)), Some(room)));
    }
    Ok(())
}

impl Link for ServiceLink {
    fn send(&mut self, to: NodeId, lane: Lane, write: &mut dyn FnMut(&mut Vec<u8>)) -> Result<(), SendError> {
        self.link.with_link(|link| link.send(to, lane, write)).unwrap_or(Err(SendError::Unconnected))
    }

    fn protocol(&self) -> u16 {
        self.protocol
    }

    fn flush(&mut self) {
        self.link.with_link(|link| link.flush());
    }

    fn poll_receive(&mut self, cx: &mut Context<'_>) -> Poll<Option<Incoming>> {
        self.queue.poll_recv(cx).map(|waiting| waiting.map(|(incoming, _permit)| incoming))
    }

    fn hang_up(&mut self, peer: NodeId) {
        self.link.with_link(|link| link.hang_up(peer));
    }

    fn close(mut self: Box<Self>) -> BoxFuture<'static, ()> {
        self.flush();
        Box::pin(std::future::ready(()))
    }
}

#[cfg(test)]
mod tests {
    use seedbed_contract::Life;

    use super::*;

    #[test]
    fn a_stalled_service_loses_its_own_frames_and_no_others() {
        let inbox = |protocol| {
            let (queue, taken) = mpsc::unbounded_channel();
            (Inbox { protocol, room: [3 * ENTRY_COST; 2].map(Semaphore::new).map(Arc::new), queue }, taken)
        };
        let ((first, stalled), (second, mut running)) = (inbox(1), inbox(2));
        let (inboxes, mut bytes) = ([first, second], Vec::new());
        for protocol in [1, 9, 2, 2] {
            frame::seal(
                frame::Header { protocol, life: Life(0), ordinal: 0 },
                frame::KIND_MESSAGE,
                b"x",
                &mut bytes,
            )
            .unwrap();
        }
        let frames = Frames::new(NodeId(1), Lane::Control, bytes.into());
        let counters = Counters::default();
        for _ in 0..10 {
            dispatch_frames(&frames, &inboxes, &counters).unwrap();
            let Ok((Incoming::Frames(own), _)) = running.try_recv() else { panic!("no frame") };
            assert_eq!(own.bytes, frames.bytes[frames.bytes.len() / 2..]);
        }
        assert_eq!((stalled.len(), running.len()), (2, 0));
    }
}
