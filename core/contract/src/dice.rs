//! Addressed randomness: each random draw is a function of its address, which is the run key, the purpose,
//! the node, its life, and the number of the draw.
//!
//! No draw depends on earlier draws. So a replay needs no recorded draws, a new idle node does not change the
//! draws of the others, and removing a fault changes only what follows from it.

use std::fmt;
use std::ops::Range;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use super::{Duration, Life, NodeId, Random};

/// The purpose of a draw. Each purpose has its own keys, so that draws of one purpose do not change those of
/// another.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[repr(u8)]
pub enum Purpose {
    /// Draws of a protocol from its [`Dice`].
    Protocol,
    /// Secrets of a protocol: see [`Dice::secret`].
    Secret,
    /// Delay, loss and damage of messages.
    Network,
    /// The time that disks take, and damage to them.
    Disk,
    /// The origins, errors and rates of clocks.
    Clock,
    /// The time that steps take.
    Cpu,
    /// The times, durations and targets of faults.
    Fault,
    /// The commands of clients, and their times.
    Workload,
    /// The start times of nodes, and the order of simultaneous events.
    Layout,
}
const PURPOSES: usize = 9;
/// The prefix of a run key that staggers timeouts. So hosts and recordings need nothing but the key.
const STAGGERED: [u8; 28] = *b"seedbed staggered timeouts 1";

/// The keys of all draws of one run. ChaCha8 makes them from the 256-bit run key.
#[derive(Clone)]
pub struct Keys {
    secret: [u8; 32],
    rolls: [Roll; PURPOSES],
    /// The number of nodes if their timeouts are staggered, or else 0.
    staggered: u32,
}

impl Keys {
    /// Makes the keys of a run from its 256-bit run key.
    #[must_use]
    pub fn new(run_key: [u8; 32]) -> Self {
        if let Some(nodes) = run_key.strip_prefix(&STAGGERED) {
            return Self { staggered: u32::from_le_bytes(nodes.as_chunks().0[0]), ..Self::from_seed(0) };
        }
        let mut chacha = ChaCha8Rng::from_seed(run_key);
        let mut secret = [0; 32];
        let rolls = std::array::from_fn(|_| Roll { keys: std::array::from_fn(|_| chacha.next_u64()) });
        chacha.fill_bytes(&mut secret);
        Self { secret, rolls, staggered: 0 }
    }

    /// The run key with which node k of n = `nodes` always takes (2k + 1) / 2n of a range of time. Other draws are those of seed 0.
    #[must_use]
    pub fn staggered_key(nodes: u32) -> [u8; 32] {
        [&STAGGERED[..], &nodes.to_le_bytes()].concat().as_chunks().0[0]
    }

    /// These keys, with the draws of a seed for network, faults and clients; and for the nodes, too, if asked.
    #[must_use]
    pub fn redrawn(&self, seed: u64, of_nodes: bool) -> Self {
        let (mut keys, other) = (self.clone(), Self { staggered: self.staggered, ..Self::from_seed(seed) });
        for purpose in [Purpose::Network, Purpose::Fault, Purpose::Workload] {
            keys.rolls[purpose as usize] = other.roll(purpose).clone();
        }
        if of_nodes { other } else { keys }
    }

    /// The keys for the dice of clients, which follow the seed even if those of nodes do not.
    #[must_use]
    pub fn of_clients(&self) -> Self {
        let mut keys = Self { staggered: 0, ..self.clone() };
        if self.staggered > 0 {
            keys.rolls[Purpose::Protocol as usize] = self.roll(Purpose::Workload).clone();
        }
        keys
    }

    /// Makes the keys of a simulated run from its seed.
    #[must_use]
    pub fn from_seed(seed: u64) -> Self {
        Self::new(Self::run_key(seed))
    }

    /// The 256-bit run key of a simulated run with this seed.
    #[must_use]
    pub fn run_key(seed: u64) -> [u8; 32] {
        let mut chacha = ChaCha8Rng::seed_from_u64(seed);
        let mut run_key = [0; 32];
        chacha.fill_bytes(&mut run_key);
        run_key
    }

    /// The draws of one purpose.
    #[inline]
    #[must_use]
    pub const fn roll(&self, purpose: Purpose) -> &Roll {
        &self.rolls[purpose as usize]
    }
}

/// Shows no key, because keys are secrets.
impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Keys(..)")
    }
}

/// The draws of one purpose: a hash of their address, with a 256-bit key.
#[derive(Clone)]
pub struct Roll {
    keys: [u64; 4],
}

impl fmt::Debug for Roll {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Roll(..)")
    }
}

impl Roll {
    /// Returns 64 uniform random bits for an address, which consists of two words.
    #[inline]
    #[must_use]
    pub const fn at(&self, first: u64, second: u64) -> u64 {
        let half = fold(first ^ self.keys[0], second ^ self.keys[1]);
        fold(half ^ self.keys[2], self.keys[3])
    }

    /// Returns another draw at the same address. `drawn` is the draw before it.
    #[inline]
    #[must_use]
    pub const fn next(&self, drawn: u64) -> u64 {
        fold(drawn.wrapping_add(GOLDEN) ^ self.keys[1], self.keys[2])
    }
}

const GOLDEN: u64 = 0x9E37_79B9_7F4A_7C15;

/// Combines both halves of the 128-bit product, so that every bit of both factors affects every bit of the
/// result.
#[inline]
const fn fold(a: u64, b: u64) -> u64 {
    let product = (a as u128) * (b as u128);
    (product as u64) ^ ((product >> 64) as u64)
}

/// Scales 64 uniform bits to `0..bound`.
#[inline]
const fn scale(bits: u64, bound: u64) -> u64 {
    ((bits as u128 * bound as u128) >> 64) as u64
}

/// The random draws of one step. Protocols use them through `cx.dice`, and must not use any other source of
/// randomness.
///
/// For example, `cx.dice.below(6) + 1` throws a die.
#[derive(Clone, Debug)]
pub struct Dice<'a> {
    keys: &'a Keys,
    place: u64,
    step: u64,
    /// How far the draws of this step have come. Work that continues in a later call saves and restores it.
    #[doc(hidden)]
    pub drawn: Option<u64>,
}

impl<'a> Dice<'a> {
    /// Makes the dice for one step. `step` is the number of the step in this life, from 0.
    #[inline]
    #[must_use]
    pub const fn new(keys: &'a Keys, node: NodeId, life: Life, step: u64) -> Self {
        Self { keys, place: (node.0 as u64) << 32 | life.0 as u64, step, drawn: None }
    }

    /// The life of the node whose dice these are.
    #[inline]
    pub(crate) const fn life(&self) -> Life {
        Life(self.place as u32)
    }

    #[inline]
    fn bits(&mut self) -> u64 {
        let roll = self.keys.roll(Purpose::Protocol);
        let bits = match self.drawn {
            None => roll.at(self.place, self.step),
            Some(drawn) => roll.next(drawn),
        };
        self.drawn = Some(bits);
        bits
    }

    /// Draws a whole number from 0 to `bound - 1`. Returns 0 if `bound` is 0.
    #[inline]
    pub fn below(&mut self, bound: u64) -> u64 {
        scale(self.bits(), bound)
    }

    /// Draws a duration from `range`, whose end is excluded. Returns the start of the range if it is empty.
    #[inline]
    pub fn within(&mut self, range: Range<Duration>) -> Duration {
        let width = range.end.saturating_sub(range.start);
        if let nodes @ 1.. = u128::from(self.keys.staggered) {
            let share = 2 * (u128::from(self.place >> 32) % nodes) + 1;
            return range.start
                + Duration::from_nanos((u128::from(width.as_nanos()) * share / (2 * nodes)) as u64);
        }
        range.start + Duration::from_nanos(self.below(width.as_nanos()))
    }

    /// Draws from a parameter of the type [`RandomDuration`](crate::RandomDuration) or [`RandomNumber`](crate::RandomNumber).
    /// The result has the same bits on every machine.
    #[inline]
    #[track_caller]
    pub fn draw<R: Random>(&mut self, distribution: &R) -> R::Value {
        distribution.at(self.bits())
    }

    /// Returns true with probability `part / of`. For example, `chance(1, 4)` is true in a quarter of all
    /// cases.
    #[inline]
    pub fn chance(&mut self, part: u64, of: u64) -> bool {
        self.below(of.max(1)) < part
    }

    /// Puts `items` into a random order. All orders have the same probability.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for end in (1..items.len()).rev() {
            let pick = self.below(end as u64 + 1) as usize;
            items.swap(end, pick);
        }
    }

    /// Draws 32 cryptographically secure random bytes (ChaCha8), for tokens and keys.
    pub fn secret(&mut self) -> [u8; 32] {
        let mut seed = self.keys.secret;
        let (ordinal, place) = (self.bits(), self.place);
        for (bytes, word) in seed.chunks_exact_mut(8).zip([place, self.step, ordinal]) {
            for (byte, mixed) in bytes.iter_mut().zip(word.to_le_bytes()) {
                *byte ^= mixed;
            }
        }
        let mut bytes = [0; 32];
        ChaCha8Rng::from_seed(seed).fill_bytes(&mut bytes);
        bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dice(keys: &Keys, node: u32, life: u32, step: u64) -> Vec<u64> {
        let mut dice = Dice::new(keys, NodeId(node), Life(life), step);
        (0..4).map(|_| dice.below(1 << 32)).collect()
    }

    #[test]
    fn a_draw_depends_on_its_address_alone() {
        let keys = Keys::from_seed(1);
        assert_eq!(dice(&keys, 3, 0, 9), dice(&Keys::from_seed(1), 3, 0, 9));
        let others = [dice(&keys, 4, 0, 9), dice(&keys, 3, 1, 9), dice(&keys, 3, 0, 10)];
        assert!(others.iter().all(|other| *other != dice(&keys, 3, 0, 9)));
        assert_ne!(dice(&Keys::from_seed(2), 3, 0, 9), dice(&keys, 3, 0, 9));
    }

    #[test]
    fn neighbouring_addresses_draw_differently() {
        let roll = Keys::from_seed(1).roll(Purpose::Network).clone();
        let mut drawn: Vec<u64> = (0..64)
            .flat_map(|first| (0..64).map(move |second| (first, second)))
            .chain((0..64).map(|low| (5, u64::MAX - low)))
            .map(|(first, second)| roll.at(first, second))
            .collect();
        let all = drawn.len();
        drawn.sort_unstable();
        drawn.dedup();
        assert_eq!(drawn.len(), all);
    }

    #[test]
    fn draws_are_uniform_in_every_bit() {
        let roll = Keys::from_seed(7).roll(Purpose::Network).clone();
        let mut ones = [0u32; 64];
        let rounds = 20_000;
        for ordinal in 0..rounds {
            let bits = roll.at(1, ordinal);
            for (bit, count) in ones.iter_mut().enumerate() {
                *count += (bits >> bit & 1) as u32;
            }
        }
        // Five standard deviations of a fair coin: sqrt(n)/2 each.
        assert!(ones.iter().all(|&count| count.abs_diff(rounds as u32 / 2) < 354), "{ones:?}");
    }

    #[test]
    fn secrets_differ_within_and_between_steps() {
        let keys = Keys::from_seed(1);
        let mut dice = Dice::new(&keys, NodeId(0), Life(0), 0);
        let (first, second) = (dice.secret(), dice.secret());
        let third = Dice::new(&keys, NodeId(0), Life(0), 1).secret();
        assert!(first != second && second != third && first != third);
    }

    #[test]
    fn a_shuffle_keeps_every_item() {
        let keys = Keys::from_seed(5);
        let mut items: Vec<u32> = (0..100).collect();
        Dice::new(&keys, NodeId(0), Life(0), 0).shuffle(&mut items);
        assert_ne!(items, (0..100).collect::<Vec<_>>());
        items.sort_unstable();
        assert_eq!(items, (0..100).collect::<Vec<_>>());
    }
}
