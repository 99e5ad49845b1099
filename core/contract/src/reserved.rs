//! Effects that [`Effect`] has no variant for.
//!
//! Programs match that enum exhaustively, so it cannot grow. These effects are ordinary variants with a reserved tag or
//! duration instead. Tags and such durations are constants of a program, so no message can cause one of them.
//!
//! | method of [`Context`](super::Context) | effect |
//! | :-- | :-- |
//! | `write` | `Persist`, with a tag for which [`Tag::unsynced_part`] returns the part |
//! | `sync` | `Checkpoint`, with [`Tag::SYNC`] and no records |
//! | `set_after_sync` | that of `sync`, then `SetTimer` with [`Duration::AFTER_SYNC`] |
//! | `halt` | `StoreBlob`, with [`Tag::HALT`] and the reason as its blob |

use super::{Duration, Effect, Tag};

/// The upper half of the tag of a record that is not synced until the node asks. The lower half is its part of the log.
const UNSYNCED: u32 = 0xFFFE_0000;
const PART: u32 = 0xFFFF;

impl Tag {
    /// Makes an [`Effect::Checkpoint`] stand for [`Context::sync`](super::Context::sync).
    pub const SYNC: Self = Self(0xFFFF_5EED);
    /// Makes an [`Effect::StoreBlob`] stand for [`Context::halt`](super::Context::halt).
    pub const HALT: Self = Self(0xFFFF_5EEE);

    /// If an [`Effect::Persist`] with this tag stands for [`Context::write`](super::Context::write), the record's part of the log.
    #[inline]
    #[must_use]
    pub const fn unsynced_part(self) -> Option<Self> {
        if self.0 & !PART == UNSYNCED { Some(Self(self.0 & PART)) } else { None }
    }

    /// The tag of such a record in this part. A part whose number does not fit is synced at once, which loses nothing.
    pub(super) const fn unsynced(self) -> Self {
        if self.0 <= PART { Self(UNSYNCED | self.0) } else { self }
    }

    /// The same tag in the protocol around an embedded one, whose parts `wrap` renames.
    pub(super) fn lifted(self, wrap: impl FnOnce(Self) -> Self) -> Self {
        match self.unsynced_part() {
            Some(part) => wrap(part).unsynced(),
            None if self == Self::SYNC || self == Self::HALT => self,
            None => wrap(self),
        }
    }
}

impl<M, T, A, R, N, J> Effect<M, T, A, R, N, J> {
    /// The reason, if this effect stands for [`Context::halt`](super::Context::halt).
    #[must_use]
    pub fn halt_reason(&self) -> Option<&str> {
        match self {
            Self::StoreBlob { tag: Tag::HALT, blob } => str::from_utf8(blob.bytes()?).ok(),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_embedding_renames_the_part_and_keeps_the_meaning() {
        let lifted = |tag: Tag| tag.lifted(|part| Tag(part.0 + 7));
        assert_eq!(lifted(Tag(1)), Tag(8));
        assert_eq!(lifted(Tag(1).unsynced()).unsynced_part(), Some(Tag(8)));
        assert_eq!([lifted(Tag::SYNC), lifted(Tag::HALT)], [Tag::SYNC, Tag::HALT]);
        assert_eq!(lifted(Tag(PART).unsynced()), Tag(PART + 7), "a part that does not fit is synced");
    }
}
