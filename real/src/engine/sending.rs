//! Shows each message to the simulated network as it is sent.

use std::task::{Context, Poll};
use std::time::Instant;

use seedbed_contract::frame::{self, Header, Sealed};
use seedbed_contract::{Lane, NodeId};
use seedbed_transport::link::fault_injection::Passage;
use seedbed_transport::link::{Incoming, Link, SendError, StreamLink};
use seedbed_transport::task::BoxFuture;

use super::fault_policy::SimulatedFaults;

/// A link whose messages get their fate when they are sent. When they arrive, a partition or another fault may be over.
pub(super) struct SendingLink {
    pub(super) link: StreamLink,
    pub(super) faults: SimulatedFaults,
}

impl Link for SendingLink {
    fn send(&mut self, to: NodeId, lane: Lane, write: &mut dyn FnMut(&mut Vec<u8>)) -> Result<(), SendError> {
        self.link.send(to, lane, &mut |out| {
            let mut start = out.len();
            write(out);
            while let Ok(Sealed { header: Header { life, ordinal, .. }, size, .. }) =
                frame::open(&out[start..])
            {
                let passage = Passage { from: self.faults.me, lane, life, ordinal, size, at: Instant::now() };
                if self.faults.decide(to, passage) {
                    start += size;
                } else {
                    out.drain(start..start + size);
                }
            }
        })
    }

    fn flush(&mut self) {
        self.link.flush();
    }

    fn poll_receive(&mut self, cx: &mut Context<'_>) -> Poll<Option<Incoming>> {
        self.link.poll_receive(cx)
    }

    fn hang_up(&mut self, peer: NodeId) {
        self.link.hang_up(peer);
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::new(self.link).close()
    }
}
