//! Reliable transfer over datagrams, by stop and wait. A sender numbers the chunks, and sends the next one
//! only after the acknowledgement of the last. An end mark follows, which needs no acknowledgement.

use serde::Serialize;

use super::messages::{Address, Body, Content};
use super::parameters::Parameters;

/// The sender of a transfer.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Sender {
    to: Address,
    bytes: u64,
    sequence: u32,
    attempts: u32,
    content: Content,
}

/// The next action of a sender.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Next {
    /// Send this packet, and wait for an answer.
    Send(Body),
    /// Continue to wait, without a new timeout.
    Wait,
    /// Send this packet, which is the last one.
    End(Body),
    /// Give up, because no acknowledgement arrived.
    GiveUp,
}

impl Sender {
    pub(super) const fn new(to: Address, bytes: u64, content: Content) -> Self {
        Self { to, bytes, sequence: 0, attempts: 0, content }
    }

    pub(super) const fn to(&self) -> Address {
        self.to
    }

    /// The current chunk, for the first time or again, or the end mark.
    pub(super) fn attempt(&mut self, parameters: &Parameters) -> Next {
        let sequence = self.sequence;
        let rest = self.bytes.saturating_sub(u64::from(sequence) * parameters.chunk.0);
        if rest == 0 {
            return Next::End(Body::Final { sequence, content: self.content.clone() });
        }
        if self.attempts == parameters.attempts {
            return Next::GiveUp;
        }
        self.attempts += 1;
        // A chunk has at most 65,000 bytes.
        Next::Send(Body::Chunk { sequence, bytes: rest.min(parameters.chunk.0) as u32 })
    }

    /// Handles a packet that arrives while the sender waits for an acknowledgement.
    pub(super) fn hear(&mut self, from: Address, body: &Body, parameters: &Parameters) -> Next {
        let is_awaited =
            from == self.to && matches!(body, Body::Ack { sequence } if *sequence == self.sequence);
        if is_awaited {
            self.sequence = self.sequence.saturating_add(1);
            self.attempts = 0;
        }
        if is_awaited || parameters.wrong_packets_count { self.attempt(parameters) } else { Next::Wait }
    }
}

/// The receiver of a transfer.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Receiver {
    expected: u32,
}

/// A receiver's reaction to a packet.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) enum Reception {
    /// Ignore the packet.
    Nothing,
    /// Acknowledge the packet with this number.
    Piece(u32),
    /// Acknowledge the packet with this number: it was the last one.
    Whole(u32, Content),
}

impl Receiver {
    /// Accepts a packet from any sender. The caller checks the sender, if that matters.
    pub(super) fn hear(&mut self, body: Body) -> Reception {
        match body {
            Body::Chunk { sequence, .. } => {
                self.expected = self.expected.saturating_add(u32::from(sequence == self.expected));
                Reception::Piece(sequence)
            }
            Body::Final { sequence, content } if sequence == self.expected => {
                Reception::Whole(sequence, content)
            }
            Body::Final { sequence, .. } => Reception::Piece(sequence),
            _ => Reception::Nothing,
        }
    }
}
