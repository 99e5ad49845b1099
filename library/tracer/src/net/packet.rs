//! What one machine sends to another.

use std::fmt;
use std::net::SocketAddrV4;

use serde::{Deserialize, Serialize};

/// Maximum number of bytes of a payload that its description shows.
const SHOWN_BYTES_MAX: usize = 120;
/// Maximum number of selective acknowledgements in a header of TCP with timestamps.
pub(super) const BLOCKS_MAX: usize = 3;

/// A segment of TCP, a datagram, or the refusal of a datagram.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Packet {
    pub(super) header: Header,
    pub(super) payload: Vec<u8>,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Header {
    pub(super) from: SocketAddrV4,
    pub(super) to: SocketAddrV4,
    pub(super) body: Body,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) enum Body {
    Segment(Segment),
    Datagram,
    /// No socket has taken a datagram.
    Unreachable,
}

/// One end of a connection. No number is used twice in a run, so no segment can reach a later connection between the same ports.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(super) struct End {
    /// The machine that has opened the connection, and its count of them.
    pub(super) opener: u32,
    pub(super) number: u64,
    pub(super) is_opener: bool,
}

impl End {
    pub(super) const fn opposite(self) -> Self {
        Self { is_opener: !self.is_opener, ..self }
    }
}

/// Offsets count the bytes of one direction from 0. The end of a stream counts as one more byte.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Segment {
    pub(super) receiver: End,
    pub(super) kind: Kind,
    pub(super) is_resent: bool,
    /// That of its payload.
    pub(super) offset: u64,
    /// Its sender has received all before this offset, and has room for all before `limit`.
    pub(super) acknowledged: u64,
    pub(super) limit: u64,
    /// What its sender has received after a gap: the selective acknowledgements of RFC 2018.
    pub(super) blocks: [Option<Block>; BLOCKS_MAX],
    /// The clock of its sender, and the latest stamp that this has received. As in RFC 7323, they measure the round trip.
    pub(super) stamp: u64,
    pub(super) echo: u64,
}

/// The offsets from `start` up to `end`, without that.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Block {
    pub(super) start: u64,
    pub(super) end: u64,
}

#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) enum Kind {
    Syn,
    SynAck,
    Data,
    Fin,
    Ack,
    /// Asks for an `Ack`, to learn whether the peer is alive, or has room again.
    Probe,
    Reset,
}

impl Packet {
    /// Its bytes for the simulated network.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = postcard::to_vec(&self.header).expect("a header has only numbers");
        bytes.extend_from_slice(&self.payload);
        bytes
    }

    /// `None` unless [`encode`](Self::encode) has made the bytes.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (header, payload) = postcard::take_from_bytes(bytes).ok()?;
        Some(Self { header, payload: payload.into() })
    }

    /// The answer to this packet, without a payload.
    pub(super) const fn answer(&self, body: Body) -> Self {
        Self { header: Header { from: self.header.to, to: self.header.from, body }, payload: Vec::new() }
    }
}

/// Its kind, its ports, and the beginning of its payload.
impl fmt::Display for Packet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Header { from, to, body } = self.header;
        match body {
            Body::Segment(segment) => write!(f, "{:?}", segment.kind)?,
            other => write!(f, "{other:?}")?,
        }
        write!(f, " :{}\u{2192}:{}", from.port(), to.port())?;
        if matches!(body, Body::Segment(Segment { is_resent: true, .. })) {
            f.write_str(" again")?;
        }
        match self.payload.len() {
            0 => Ok(()),
            1..=SHOWN_BYTES_MAX => write!(f, " {}", readable(&self.payload)),
            length => write!(f, " {}\u{2026} ({length} bytes)", readable(&self.payload[..SHOWN_BYTES_MAX])),
        }
    }
}

/// Printable ASCII as it is, a mark for each line break, and one dot for each stretch of other bytes.
fn readable(bytes: &[u8]) -> String {
    const OTHER: char = '\u{b7}';
    let mut text = String::new();
    for (place, &byte) in bytes.iter().enumerate() {
        match byte {
            b' '..=b'~' => text.push(byte.into()),
            b'\n' => text.push('\u{21b5}'),
            b'\r' if bytes.get(place + 1) == Some(&b'\n') => {}
            _ if text.ends_with(OTHER) => {}
            _ => text.push(OTHER),
        }
    }
    text
}
