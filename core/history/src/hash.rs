//! Fixed hashes: the same history takes the same way through the search everywhere.

pub(super) use seedbed_settings::splitmix::scatter as mix;

/// Spreads a number over 128 bits. Sets of numbers are told apart by the exclusive-or of their members.
pub(super) const fn wide(number: u64) -> u128 {
    (mix(number) as u128) << 64 | mix(!number ^ 0xD1B5_4A32_D192_ED03) as u128
}

/// Hashes a text.
pub(super) fn text(text: &[u8]) -> u64 {
    let mut hash = text.len() as u64;
    let (words, rest) = text.as_chunks::<8>();
    for word in words {
        hash = (hash ^ u64::from_le_bytes(*word)).wrapping_mul(0xFF51_AFD7_ED55_8CCD).rotate_left(29);
    }
    let mut last = [0; 8];
    last[..rest.len()].copy_from_slice(rest);
    mix(hash ^ u64::from_le_bytes(last))
}
