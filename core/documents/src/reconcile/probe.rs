//! Estimates the number of differences from a few bytes, which show which of some coded cells are equal.
//!
//! A difference is part of cell `i` with the probability `2 / (i + 2)`. So the cell contains none of `d`
//! differences with the probability `(1 - 2 / (i + 2))^d`. The estimate is the `d` for which the expected
//! number of equal cells is the observed one.

use super::cells::{Cell, mix};
use super::session::SessionError;
use super::turn::SessionTurn;
use super::wire::Reader;

/// The number of cells per octave that are compared.
const CELLS_PER_OCTAVE: u64 = 12;
/// The set keeps 2^12 cells.
const OCTAVES: u32 = 12;
/// The maximum estimate, because these cells cannot distinguish more differences.
pub(super) const GUESS_MAX: u64 = 1 << 24;

fn places() -> impl Iterator<Item = u64> {
    (0..OCTAVES).flat_map(|octave| {
        let (first, count) = (1_u64 << octave, (1_u64 << octave).min(CELLS_PER_OCTAVE));
        (0..count).map(move |nth| first + first * nth / count)
    })
}

fn byte(cell: Cell) -> u8 {
    mix(cell.sum ^ u64::from(cell.check)) as u8
}

/// Writes one byte for each compared cell.
pub(super) fn put(turn: &mut SessionTurn<'_>) {
    let cells = turn.set.cells();
    turn.out.extend(places().filter_map(|place| cells.get(place as usize)).map(|&cell| byte(cell)));
}

/// Compares the peer's bytes with the local cells.
pub(super) fn read(turn: &SessionTurn<'_>, body: &mut Reader<'_>) -> Result<u64, SessionError> {
    let cells = turn.set.cells();
    let mut seen = Vec::new();
    for place in places() {
        let theirs = body.byte()?;
        seen.push((place, cells.get(place as usize).is_some_and(|&cell| byte(cell) == theirs)));
    }
    Ok(guess(&seen))
}

/// Estimates the number of differences, given the cells and whether each is without any.
pub(super) fn guess(seen: &[(u64, bool)]) -> u64 {
    let empty = seen.iter().filter(|(_, is_empty)| *is_empty).count() as f64;
    let expected = |differences: u64| -> f64 {
        seen.iter().map(|&(place, _)| power(place as f64 / (place as f64 + 2.0), differences)).sum()
    };
    let is_too_few = |differences: u64| expected(differences) > empty + 0.5;
    // Most sessions have few differences, and large powers are slow. So the search begins at the low end.
    let mut high: u64 = 1;
    while high < GUESS_MAX && is_too_few(high) {
        high *= 2;
    }
    let mut low = high / 2 + 1;
    while low < high {
        let middle = low.midpoint(high);
        if is_too_few(middle) { low = middle + 1 } else { high = middle }
    }
    low
}

/// Computed by squaring, because products are the same on every machine, unlike the exponential function of a
/// library.
fn power(mut base: f64, mut exponent: u64) -> f64 {
    let mut power = 1.0;
    while exponent > 0 {
        if exponent & 1 == 1 {
            power *= base;
        }
        base *= base;
        exponent >>= 1;
    }
    power
}
