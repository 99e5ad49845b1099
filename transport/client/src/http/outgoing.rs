//! The body of a request, which tells how much of it the connection has taken.
//!
//! A node carries out a request only once it has the whole body. So if a node stops reading, the client withholds the rest, and
//! may then send the request to another node without the risk of a second effect.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};

use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};

/// The connection takes the body in parts of this size, as fast as the node reads.
const PART: usize = 64 << 10;

/// The side of the connection.
#[derive(Debug)]
pub(crate) struct Outgoing(Progress);

/// The side of whoever waits for the answer.
#[derive(Clone, Debug)]
pub(crate) struct Progress(Arc<Mutex<Rest>>);

#[derive(Debug)]
struct Rest {
    bytes: Bytes,
    is_withheld: bool,
}

impl Outgoing {
    pub(crate) fn new(bytes: Bytes) -> Self {
        Self(Progress(Arc::new(Mutex::new(Rest { bytes, is_withheld: false }))))
    }

    pub(crate) fn progress(&self) -> Progress {
        self.0.clone()
    }
}

impl Progress {
    /// The number of bytes that the connection has not taken.
    pub(crate) fn unsent(&self) -> usize {
        self.rest().bytes.len()
    }

    /// Makes sure that these bytes never leave. Returns false if there are none, so that the node may have the whole request.
    pub(crate) fn withhold_rest(&self) -> bool {
        let mut rest = self.rest();
        rest.is_withheld = !rest.bytes.is_empty();
        rest.is_withheld
    }

    fn rest(&self) -> MutexGuard<'_, Rest> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Body for Outgoing {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        let mut rest = self.0.rest();
        Poll::Ready(match rest.bytes.len().min(PART) {
            0 => None,
            _ if rest.is_withheld => Some(Err(io::ErrorKind::TimedOut.into())),
            length => Some(Ok(Frame::data(rest.bytes.split_to(length)))),
        })
    }

    fn is_end_stream(&self) -> bool {
        self.0.unsent() == 0
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.0.unsent() as u64)
    }
}
