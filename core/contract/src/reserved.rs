//! Effects that [`Effect`] has no variant for.
//!
//! Programs match that enum exhaustively, so it cannot grow. These effects are ordinary variants with a reserved tag or
//! duration instead. Tags and such durations are constants of a program, so no message can cause one of them.
//!
//! Only this module uses the reserved values. Code that reads effects calls [`Effect::decode`]: otherwise it would take a sync for a
//! checkpoint that erases records, and a halt for a blob.
//!
//! | method of [`Context`](super::Context) | effect |
//! | :-- | :-- |
//! | `write` | `Persist`, with a tag for which [`Tag::unsynced_part`] returns the part |
//! | `sync` | `Checkpoint`, with [`Tag::SYNC`] and no records |
//! | `set_after_sync` | that of `sync`, then `SetTimer` with [`Duration::AFTER_SYNC`] |
//! | `halt` | `StoreBlob`, with [`Tag::HALT`] and the reason as its blob |

use super::{Blob, Duration, Effect, Tag};

/// The upper half of the tag of a record that is not synced until the node asks. The lower half is its part of the log.
const UNSYNCED: u32 = 0xFFFE_0000;
const PART: u32 = 0xFFFF;

/// What an [`Effect`] stands for. [`Effect::decode`] returns it.
#[derive(Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Decoded<'a, M, T, A, R, N, J> {
    /// Appends a record to the log without a sync: see [`Context::write`](super::Context::write).
    Write {
        /// The part of the log to which the record belongs.
        part: Tag,
        /// The record.
        record: &'a R,
    },
    /// Syncs all earlier records: see [`Context::sync`](super::Context::sync).
    Sync,
    /// Sets a timer that fires when all earlier records are on disk. [`Context::set_after_sync`](super::Context::set_after_sync)
    /// puts a [`Sync`](Self::Sync) before it.
    SetAfterSync {
        /// The name of the timer.
        timer: T,
    },
    /// Ends the node's process: see [`Context::halt`](super::Context::halt). Later effects of the step do not happen.
    Halt {
        /// Why the node cannot continue.
        reason: &'a str,
    },
    /// Any other effect. It means what its variant says.
    Ordinary(&'a Effect<M, T, A, R, N, J>),
}

impl<M, T, A, R, N, J> Effect<M, T, A, R, N, J> {
    /// Tells the [reserved](self) effects from the ordinary ones whose variants they share.
    // The kernel calls this for its effects. Inlined, this match merges with that of the caller.
    #[inline(always)]
    #[must_use]
    pub fn decode(&self) -> Decoded<'_, M, T, A, R, N, J>
    where
        T: Copy,
    {
        match self {
            Self::Persist { tag, record } => match tag.unsynced_part() {
                Some(part) => Decoded::Write { part, record },
                None => Decoded::Ordinary(self),
            },
            Self::Checkpoint { tag: Tag::SYNC, .. } => Decoded::Sync,
            Self::SetTimer { timer, after: Duration::AFTER_SYNC } => Decoded::SetAfterSync { timer: *timer },
            Self::StoreBlob { tag: Tag::HALT, blob } => {
                Decoded::Halt { reason: reason_in(blob).unwrap_or_default() }
            }
            _ => Decoded::Ordinary(self),
        }
    }

    /// The reason, if this effect stands for [`Context::halt`](super::Context::halt).
    #[must_use]
    pub fn halt_reason(&self) -> Option<&str> {
        match self {
            Self::StoreBlob { tag: Tag::HALT, blob } => reason_in(blob),
            _ => None,
        }
    }

    #[inline(always)]
    pub(super) const fn write(part: Tag, record: R) -> Self {
        Self::Persist { tag: part.unsynced(), record }
    }

    #[inline(always)]
    pub(super) const fn sync() -> Self {
        Self::Checkpoint { tag: Tag::SYNC, records: Vec::new() }
    }

    #[inline(always)]
    pub(super) const fn set_after_sync(timer: T) -> Self {
        Self::SetTimer { timer, after: Duration::AFTER_SYNC }
    }

    pub(super) fn halt(reason: &str) -> Self {
        Self::StoreBlob { tag: Tag::HALT, blob: Blob::new(reason.as_bytes()) }
    }
}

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

    /// The tag of an unsynced record in this part. A part whose number does not fit is synced at once, which loses nothing.
    #[inline]
    const fn unsynced(self) -> Self {
        if self.0 <= PART { Self(UNSYNCED | self.0) } else { self }
    }

    /// The tag that stands for this one in the protocol around an embedded one, whose parts `wrap` renames.
    pub(super) fn lifted(self, wrap: impl FnOnce(Self) -> Self) -> Self {
        match self.unsynced_part() {
            Some(part) => wrap(part).unsynced(),
            None if self == Self::SYNC || self == Self::HALT => self,
            None => wrap(self),
        }
    }
}

fn reason_in(blob: &Blob) -> Option<&str> {
    str::from_utf8(blob.bytes()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    type TestEffect = Effect<(), char, (), u8, (), ()>;

    #[test]
    fn each_reserved_effect_decodes_to_its_meaning() {
        assert_eq!(TestEffect::write(Tag(3), 7).decode(), Decoded::Write { part: Tag(3), record: &7 });
        assert_eq!(TestEffect::sync().decode(), Decoded::Sync);
        assert_eq!(TestEffect::set_after_sync('t').decode(), Decoded::SetAfterSync { timer: 't' });
        assert_eq!(TestEffect::halt("full").decode(), Decoded::Halt { reason: "full" });
    }

    #[test]
    fn similar_effects_are_ordinary() {
        let effects: [TestEffect; 4] = [
            Effect::Persist { tag: Tag(UNSYNCED - 1), record: 7 },
            Effect::Checkpoint { tag: Tag(0), records: Vec::new() },
            Effect::SetTimer { timer: 't', after: Duration::from_nanos(u64::MAX) },
            Effect::StoreBlob { tag: Tag(0), blob: Blob::new(*b"full") },
        ];
        for effect in &effects {
            assert_eq!(effect.decode(), Decoded::Ordinary(effect));
        }
    }

    /// Recordings hold fingerprints of the encoded effects.
    #[test]
    fn the_encoding_is_fixed() {
        assert_eq!(TestEffect::write(Tag(3), 7), Effect::Persist { tag: Tag(0xFFFE_0003), record: 7 });
        assert_eq!(TestEffect::sync(), Effect::Checkpoint { tag: Tag(0xFFFF_5EED), records: Vec::new() });
        let after = Duration::from_nanos(0xFFFF_FFFF_FFFF_A112);
        assert_eq!(TestEffect::set_after_sync('t'), Effect::SetTimer { timer: 't', after });
        let blob = Blob::new(*b"full");
        assert_eq!(TestEffect::halt("full"), Effect::StoreBlob { tag: Tag(0xFFFF_5EEE), blob });
    }

    #[test]
    fn an_embedding_renames_the_part_and_keeps_the_meaning() {
        let lifted = |tag: Tag| tag.lifted(|part| Tag(part.0 + 7));
        assert_eq!(lifted(Tag(1)), Tag(8));
        assert_eq!(lifted(Tag(1).unsynced()).unsynced_part(), Some(Tag(8)));
        assert_eq!([lifted(Tag::SYNC), lifted(Tag::HALT)], [Tag::SYNC, Tag::HALT]);
        assert_eq!(lifted(Tag(PART).unsynced()), Tag(PART + 7), "a part that does not fit is synced");
    }
}
