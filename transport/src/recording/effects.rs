//! The fingerprint of a step's effects, as recordings hold it.
//!
//! In this format, four effects are encoded as other variants, with a tag or a duration that no protocol uses.

use std::collections::VecDeque;

use seedbed_contract::encoded::EncodeError;
use seedbed_contract::{Blob, Duration, Effect, EffectOf, Protocol, Tag};
use serde::Serialize;

use super::encode::fingerprint;

/// The upper half of the tag of a `Write`. The lower half is its part of the log.
const WRITE: u32 = 0xFFFE_0000;
const PART_MAX: u32 = 0xFFFF;
const SYNC: Tag = Tag(0xFFFF_5EED);
const HALT: Tag = Tag(0xFFFF_5EEE);
const AFTER_SYNC: Duration = Duration::from_nanos(u64::MAX - 0x5EED);

/// The fingerprint of a step's effects.
///
/// They are encoded after what is in `scratch`, and taken away again: inputs are encoded there, too, so one
/// encoder is compiled for both. Effects that cannot be encoded have one fingerprint, every time the same.
pub(super) fn digest<P: Protocol>(effects: &VecDeque<EffectOf<P>>, scratch: &mut Vec<u8>) -> u64 {
    let start = scratch.len();
    // A sequence begins with its length.
    let encoded = postcard::to_extend(&effects.len(), scratch)
        .and_then(|()| effects.iter().try_for_each(|effect| append_effect(effect, scratch)));
    let digest = encoded.map_or(u64::MAX, |()| fingerprint(&scratch[start..]));
    scratch.truncate(start);
    digest
}

fn append_effect<M, T, A, R, N, J>(
    effect: &Effect<M, T, A, R, N, J>,
    out: &mut Vec<u8>,
) -> Result<(), EncodeError>
where
    Effect<M, T, A, R, N, J>: Serialize,
    T: Serialize,
    R: Serialize,
{
    let stored: Effect<(), &T, (), &R, (), ()> = match effect {
        Effect::Write { part, record } => {
            let tag = if part.0 <= PART_MAX { Tag(WRITE | part.0) } else { *part };
            Effect::Persist { tag, record }
        }
        Effect::Sync => Effect::Checkpoint { tag: SYNC, records: Vec::new() },
        Effect::SetAfterSync { timer } => Effect::SetTimer { timer, after: AFTER_SYNC },
        Effect::Halt { reason } => Effect::StoreBlob { tag: HALT, blob: Blob::new(reason.as_bytes()) },
        _ => return postcard::to_extend(effect, out),
    };
    postcard::to_extend(&stored, out)
}

#[cfg(test)]
mod tests {
    use super::*;

    type TestEffect = Effect<(), u8, (), u8, (), ()>;

    /// The bytes are those that release 0.2.5 has written.
    #[test]
    fn the_encoding_is_fixed() {
        let halt =
            "07eebdfdff0fac271242dcf3643f78125ac1656908e34d9bd363536e33842ac646d4f4f1621e04010466756c6c";
        let samples: [(TestEffect, &str); 4] = [
            (Effect::Write { part: Tag(3), record: 7 }, "038380f8ff0f07"),
            (Effect::Sync, "04edbdfdff0f00"),
            (Effect::SetAfterSync { timer: 7 }, "010792c2feffffffffffff01"),
            (Effect::Halt { reason: "full".into() }, halt),
        ];
        for (effect, expected) in samples {
            let mut bytes = Vec::new();
            append_effect(&effect, &mut bytes).unwrap();
            assert_eq!(data_encoding::HEXLOWER.encode(&bytes), expected, "{effect:?}");
        }
    }
}
