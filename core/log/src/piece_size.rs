//! The size of the pieces in which long data cross a link that is slow, and keeps failing.

use seedbed_contract::Duration;
use serde::Serialize;

/// A piece that is acknowledged within this time is too short: the round trips would leave the link idle.
const TIME_MIN: Duration = Duration::from_secs(1);

/// A number of bytes that takes one or two seconds, so that even a short contact carries several pieces.
#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
pub struct PieceSize(u32);

impl PieceSize {
    /// The size with which a transfer begins.
    pub const INITIAL: Self = Self(4 << 10);
    /// The smallest size: about one packet.
    pub const MIN: Self = Self(1 << 10);
    /// A piece that is not acknowledged within this time is too long, or lost.
    pub const TIME_MAX: Duration = Duration::from_secs(2);

    /// The size in bytes.
    #[must_use]
    pub const fn bytes(self) -> u64 {
        self.0 as u64
    }

    /// Adapts the size to the time from sending a piece of that size until its acknowledgement.
    pub fn on_acknowledged(&mut self, took: Duration) {
        if took < TIME_MIN {
            self.0 = self.0.saturating_mul(2);
        } else if took > Self::TIME_MAX {
            self.on_lost();
        }
    }

    /// Halves the size.
    pub fn on_lost(&mut self) {
        self.0 = Self::MIN.0.max(self.0 / 2);
    }
}
