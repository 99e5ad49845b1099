//! The frames of the link protocol, which the two ends of a connection exchange and no node sees.
//!
//! There is no pong: each end pings when it has sent nothing for a while, and treats silence as a failure. So an end that is slow to read
//! is not declared dead, as it would be if it had to answer.

use seedbed_contract::Life;
use seedbed_contract::frame::{self, Header, KIND_LINK_MIN, Sealed};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The first frame of a connection, in both directions.
pub(super) const HELLO: u8 = KIND_LINK_MIN;
/// A refusal with its reason, sent if the other end's first frame is unacceptable. It is the last frame of its connection.
pub(super) const REFUSE: u8 = KIND_LINK_MIN + 1;
/// A keepalive without a body.
pub(super) const PING: u8 = KIND_LINK_MIN + 2;
/// A summary of the sender's state, for the cluster's status.
pub(super) const SUMMARY: u8 = KIND_LINK_MIN + 4;
/// The frame kind of a [`Grant`].
pub(super) const GRANT: u8 = KIND_LINK_MIN + 5;
/// The frame kind of a [`Fragment`].
pub(super) const FRAGMENT: u8 = KIND_LINK_MIN + 6;
/// A marker between data that asks for an [`Ack`], by which congestion control measures the delay.
pub(super) const MARK: u8 = KIND_LINK_MIN + 7;
/// The frame kind of an [`Ack`].
pub(super) const ACK: u8 = KIND_LINK_MIN + 8;
/// The frame kind of a [signal](super::signals), on the control lane.
pub(super) const SIGNAL: u8 = KIND_LINK_MIN + 12;
/// Maximum size of a node's summary, in bytes.
pub const SUMMARY_MAX: usize = 900;
/// Maximum size of a frame of the link protocol, in bytes.
pub(super) const LINK_FRAME_MAX: usize = 1 << 10;

/// A window update, which returns `bytes` of a service's window to the sender.
#[derive(Deserialize, Serialize)]
pub(super) struct Grant {
    pub(super) service: u16,
    pub(super) bytes: u32,
}

/// The header of a fragment: the `length` bytes after this frame are the next part of a service's frame.
#[derive(Deserialize, Serialize)]
pub(super) struct Fragment {
    pub(super) service: u16,
    pub(super) length: u32,
    /// The bytes of the fragmented frame that the receiver still lacks, including this part.
    pub(super) missing: u32,
}

/// An acknowledgement of marks: how many have arrived, and when the last one did, on their receiver's clock.
#[derive(Deserialize, Serialize)]
pub(super) struct Ack {
    pub(super) marks: u64,
    pub(super) micros: u64,
}

/// Serialises a `body` of at most three numbers without allocating, and appends it to `out` as a link frame of this kind.
pub(super) fn encode(kind: u8, body: &impl Serialize, out: &mut Vec<u8>) {
    push_frame(kind, postcard::to_slice(body, &mut [0; 32]).expect("three numbers fit"), out);
}

pub(super) fn decode<T: DeserializeOwned>(body: &[u8]) -> Option<T> {
    postcard::from_bytes(body).ok()
}

pub(super) fn push_frame(kind: u8, body: &[u8], out: &mut Vec<u8>) {
    let header = Header { protocol: 0, life: Life(0), ordinal: 0 };
    let fits = frame::seal(header, kind, body, out);
    debug_assert!(fits.is_ok(), "own frames are short");
}

/// Parses a link frame. Returns `None` if it is incomplete, damaged or too long.
pub(super) fn parse_frame(bytes: &[u8]) -> Option<Sealed<'_>> {
    frame::open(bytes).ok().filter(|sealed| sealed.size <= LINK_FRAME_MAX)
}
