//! The frames that the two ends of a connection send each other, and that no node ever sees.
//!
//! There is no pong: each end pings when it has said nothing for a while, and takes silence for death. So an end
//! that is slow to read is not taken for dead, as it would be if it had to answer.

use seedbed_contract::Life;
use seedbed_contract::frame::{self, Header, KIND_LINK_MIN, Sealed};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The first frame of a connection, in both directions.
pub(super) const HELLO: u8 = KIND_LINK_MIN;
/// Instead of a hello: why there will be none. The last frame.
pub(super) const REFUSE: u8 = KIND_LINK_MIN + 1;
/// Says nothing but that its sender is there.
pub(super) const PING: u8 = KIND_LINK_MIN + 2;
/// The number of further bulk frames that may come: a u32, little-endian.
pub(super) const CREDIT: u8 = KIND_LINK_MIN + 3;
/// What the sender tells of itself, for whoever looks at the cluster.
pub(super) const SUMMARY: u8 = KIND_LINK_MIN + 4;
/// A [`Grant`]. This kind and the following ones are sent only if both hellos name windows.
pub(super) const GRANT: u8 = KIND_LINK_MIN + 5;
/// A [`Fragment`].
pub(super) const FRAGMENT: u8 = KIND_LINK_MIN + 6;
/// Asks for an [`Ack`].
pub(super) const MARK: u8 = KIND_LINK_MIN + 7;
/// An [`Ack`].
pub(super) const ACK: u8 = KIND_LINK_MIN + 8;
/// A [signal](super::signals), on the control lane.
pub(super) const SIGNAL: u8 = KIND_LINK_MIN + 12;
/// The longest summary, in bytes.
pub const SUMMARY_MAX: usize = 900;
/// The longest of these frames in bytes.
pub(super) const LINK_FRAME_MAX: usize = 1 << 10;

/// Gives back a part of the window of a service.
#[derive(Deserialize, Serialize)]
pub(super) struct Grant {
    pub(super) service: u16,
    pub(super) bytes: u32,
}

/// The `length` bytes after this frame are the next part of a frame of a service.
#[derive(Deserialize, Serialize)]
pub(super) struct Fragment {
    pub(super) service: u16,
    pub(super) length: u32,
    /// What the receiver lacks of that frame, including this part.
    pub(super) missing: u32,
}

/// How many marks have arrived, and when the last one did, on the clock of their receiver.
#[derive(Deserialize, Serialize)]
pub(super) struct Ack {
    pub(super) marks: u64,
    pub(super) micros: u64,
}

/// Appends a frame with one of these bodies.
pub(super) fn encode(kind: u8, body: &impl Serialize, out: &mut Vec<u8>) {
    push_frame(kind, postcard::to_slice(body, &mut [0; 32]).expect("three numbers fit"), out);
}

/// Reads one of these bodies.
pub(super) fn decode<T: DeserializeOwned>(body: &[u8]) -> Option<T> {
    postcard::from_bytes(body).ok()
}

/// Appends a frame of the link's own.
pub(super) fn push_frame(kind: u8, body: &[u8], out: &mut Vec<u8>) {
    let header = Header { protocol: 0, life: Life(0), ordinal: 0 };
    let fits = frame::seal(header, kind, body, out);
    debug_assert!(fits.is_ok(), "own frames are short");
}

/// A frame of the link's own, if it is whole and undamaged.
pub(super) fn open_frame(bytes: &[u8]) -> Option<Sealed<'_>> {
    frame::open(bytes).ok().filter(|sealed| sealed.size <= LINK_FRAME_MAX)
}

/// How many credits a frame gives.
pub(super) fn decode_credits(body: &[u8]) -> Option<u32> {
    body.try_into().ok().map(u32::from_le_bytes)
}
