//! Fingerprints for recordings, quick enough for every step.

/// The fingerprint of an encoding. It finds differences, not forgers.
pub(super) fn fingerprint(bytes: &[u8]) -> u64 {
    let mut folded = FIRST;
    let (words, rest) = bytes.as_chunks();
    let mut length = 0;
    for word in words {
        length += 8;
        folded = fold(folded, u64::from_le_bytes(*word), length);
    }
    let mut last = [0; 8];
    last[..rest.len()].copy_from_slice(rest);
    fold(folded, u64::from_le_bytes(last), bytes.len() as u64)
}

const FIRST: u64 = 0x9E37_79B9_7F4A_7C15;
const SECOND: u64 = 0xD6E8_FEB8_6659_FD93;

/// Takes in eight bytes: the product of what was and what comes.
const fn fold(folded: u64, word: u64, length: u64) -> u64 {
    let product = (folded ^ word) as u128 * (SECOND ^ length) as u128;
    (product as u64 ^ (product >> 64) as u64).wrapping_add(FIRST)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde::Serialize;

    use super::*;

    /// The fingerprint of a value's encoding.
    fn of(value: &impl Serialize) -> u64 {
        let mut bytes = Vec::new();
        postcard::to_extend(value, &mut bytes).unwrap();
        fingerprint(&bytes)
    }

    #[test]
    fn a_fingerprint_stays_what_it_was() {
        assert_eq!(of(&()), 0x680f_ee83_d724_5c6a, "recordings differ: raise the digit of the format");
        assert_eq!(of(&"seedbed"), 0xecb2_f3c9_7d41_6c14, "recordings differ: raise the digit of the format");
    }

    proptest! {
        #[test]
        fn every_bit_counts(bytes in proptest::collection::vec(any::<u8>(), 1..60), bit in any::<prop::sample::Index>()) {
            let mut changed = bytes.clone();
            let bit = bit.index(bytes.len() * 8);
            changed[bit / 8] ^= 1 << (bit % 8);
            prop_assert_ne!(fingerprint(&bytes), fingerprint(&changed));
            changed.clone_from(&bytes);
            changed.push(0);
            prop_assert_ne!(fingerprint(&bytes), fingerprint(&changed));
        }
    }
}
