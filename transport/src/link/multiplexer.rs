//! Lets several services of a node share one link. The protocol number in a frame's header names its service.

use std::fmt;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use seedbed_contract::{Lane, NodeId};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::{Incoming, Link, SendError, frame_head};
use crate::task::BoxFuture;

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
    queue: mpsc::UnboundedSender<Incoming>,
}

struct ServiceLink {
    protocol: u16,
    link: SharedLink,
    queue: mpsc::UnboundedReceiver<Incoming>,
}

impl Multiplexer {
    /// Starts the multiplexer, and returns it with one link for each of these protocol numbers. The frames that `link`
    /// delivers together must be of one service, as those of a [`StreamLink`](super::StreamLink) are.
    ///
    /// # Panics
    /// Outside of a tokio runtime.
    #[must_use]
    pub fn start(link: Box<dyn Link>, protocols: &[u16]) -> (Self, Vec<Box<dyn Link>>) {
        let link = SharedLink(Arc::new(Mutex::new(Some(link))));
        let ends = |&protocol: &u16| -> (Inbox, Box<dyn Link>) {
            let (sender, queue) = mpsc::unbounded_channel();
            let inbox = Inbox { protocol, queue: sender };
            (inbox, Box::new(ServiceLink { protocol, link: link.clone(), queue }))
        };
        let (inboxes, links) = protocols.iter().map(ends).unzip();
        (Self { task: tokio::spawn(demultiplex(link.clone(), inboxes)), link }, links)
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

async fn demultiplex(link: SharedLink, inboxes: Vec<Inbox>) {
    // Sending to a service that has ended fails, which is ignored.
    let broadcast = |event: fn(NodeId) -> Incoming, peer| {
        inboxes.iter().for_each(|inbox| drop(inbox.queue.send(event(peer))))
    };
    let next = || poll_fn(|cx| link.with_link(|link| link.poll_receive(cx)).unwrap_or(Poll::Ready(None)));
    while let Some(incoming) = next().await {
        match incoming {
            Incoming::Up(peer) => broadcast(Incoming::Up, peer),
            Incoming::Down(peer) => broadcast(Incoming::Down, peer),
            Incoming::Frames(frames) => {
                // The frames keep their part of the service's own window, so a slow service slows only its own senders.
                let service = frame_head::parse(&frames.bytes).map(|head| head.service);
                if let Some(inbox) = inboxes.iter().find(|inbox| Some(inbox.protocol) == service) {
                    let _ = inbox.queue.send(Incoming::Frames(frames));
                }
            }
        }
    }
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
        self.queue.poll_recv(cx)
    }

    fn hang_up(&mut self, peer: NodeId) {
        self.link.with_link(|link| link.hang_up(peer));
    }

    fn close(mut self: Box<Self>) -> BoxFuture<'static, ()> {
        self.flush();
        Box::pin(std::future::ready(()))
    }
}
