//! Draws keys by Zipf's law.

use std::sync::Arc;

use crate::Dice;

/// The weight of key 0, which has the highest popularity. Weights are integers, so that their sums are exact.
const FIRST_WEIGHT: f64 = 1e12;

/// For each key, the sum of the weights up to it. Key 0 has the highest popularity.
#[derive(Clone, Debug)]
pub struct Popularity(Arc<[u64]>);

impl Popularity {
    /// Makes the weights of `keys` keys. The key of rank *k* gets a weight in proportion to 1 / *k* ^ `exponent`.
    #[must_use]
    pub fn new(keys: u64, exponent: f64) -> Self {
        let mut sum = 0;
        let sums = (1..=keys).map(|rank| {
            sum += (FIRST_WEIGHT * libm::pow(rank as f64, -exponent)) as u64;
            sum
        });
        Self(sums.collect())
    }

    /// Draws a key.
    ///
    /// # Panics
    /// If there are no keys.
    pub fn draw(&self, dice: &mut Dice<'_>) -> u64 {
        let draw = dice.below(*self.0.last().expect("a load has at least one key"));
        self.0.partition_point(|sum| *sum <= draw) as u64
    }
}
