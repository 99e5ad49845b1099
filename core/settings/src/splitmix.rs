//! SplitMix64: Steele, Lea and Flood, "Fast splittable pseudorandom number generators", OOPSLA 2014.
//!
//! Digests and messages contain its values, so they must never change.

/// What the generator adds to its state for each draw.
pub const GAMMA: u64 = 0x9E37_79B9_7F4A_7C15;

/// The draw that follows this state. Unlike [`mix`], it does not map zero to zero.
#[inline]
#[must_use]
pub const fn scatter(state: u64) -> u64 {
    mix(state.wrapping_add(GAMMA))
}

/// The finaliser: a bijection that spreads each bit over the whole word.
#[inline]
#[must_use]
pub const fn mix(word: u64) -> u64 {
    let word = (word ^ (word >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let word = (word ^ (word >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    word ^ (word >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_draws_of_seed_zero_are_fixed() {
        assert_eq!([scatter(0), scatter(GAMMA)], [0xE220_A839_7B1D_CDAF, 0x6E78_9E6A_A1B9_65F4]);
    }
}
