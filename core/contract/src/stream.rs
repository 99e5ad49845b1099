//! Bulk data that a simulation moves without holding their bytes.

use crate::settings::Rate;

/// The data that a message stands for: see [`Wire::stream`](crate::Wire::stream).
///
/// The simulator carries them like a TCP connection of their own. They share links with other streams and with messages, loss slows
/// them down, and they wait for the end of a partition. Only a stop of either node loses them. The message arrives after the last
/// byte, with a synthetic blob of this length. On any other engine, it is an ordinary message without a blob.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Stream {
    /// Identifies the stream. While a stream is under way, a second one with the same key and the same ends does not begin.
    pub key: [u64; 3],
    /// The amount of data.
    pub bytes: u64,
    /// The stream's rate on a path without any limit.
    pub rate: Rate,
    /// Whether the stream has `rate` on every path, and takes no bandwidth from others.
    pub is_reserved: bool,
}
