//! The coded symbols of a rateless invertible Bloom lookup table.
//!
//! Source: Yang, Gilad, Alizadeh, "Practical Rateless Set Reconciliation" (SIGCOMM 2024). Entry `x` is part
//! of cell `i` with the probability 1 / (1 + i/2). So a prefix of any length is a good table, and 1.35 cells
//! per difference are enough in the limit. The paper uses exclusive or and counts. These cells add and
//! subtract instead: the sign of a cell with one difference shows which side has the entry.

use seedbed_contract::splitmix::GAMMA;
pub(super) use seedbed_contract::splitmix::mix;
use serde::Serialize;

/// The sum of the shorts of entries, and the sum of their checksums. Messages carry 24 bits of the latter.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq, Serialize)]
pub(super) struct Cell {
    pub(super) sum: u64,
    pub(super) check: u32,
}

/// The bits of a checksum that messages carry.
pub(super) const CHECK_MASK: u32 = 0xFF_FFFF;
/// The size of a cell in a message, in bytes.
pub(super) const CELL_SIZE: usize = 11;

fn check(short: u64) -> u32 {
    (mix(short ^ 0x6C62_272E_07BB_0142) >> 32) as u32
}

impl Cell {
    pub(super) fn add(&mut self, short: u64) {
        self.sum = self.sum.wrapping_add(short);
        self.check = self.check.wrapping_add(check(short));
    }

    pub(super) fn subtract(&mut self, short: u64) {
        self.sum = self.sum.wrapping_sub(short);
        self.check = self.check.wrapping_sub(check(short));
    }

    /// Subtracts the entries of another cell.
    pub(super) fn less(self, other: Self) -> Self {
        let check = self.check.wrapping_sub(other.check) & CHECK_MASK;
        Self { sum: self.sum.wrapping_sub(other.sum), check }
    }

    pub(super) fn is_empty(self) -> bool {
        self.sum == 0 && self.check & CHECK_MASK == 0
    }

    /// If the cell holds exactly one difference: its short, and whether it was added.
    fn single(self, at: u64) -> Option<(u64, bool)> {
        [(self.sum, self.check, true), (self.sum.wrapping_neg(), self.check.wrapping_neg(), false)]
            .into_iter()
            .find(|&(short, sum, _)| (check(short) ^ sum) & CHECK_MASK == 0 && contains(short, at))
            .map(|(short, _, added)| (short, added))
    }
}

/// The cells that an entry is part of, in ascending order, without end.
#[derive(Clone, Copy, Debug)]
pub(super) struct Places {
    state: u64,
    next: u64,
}

impl Places {
    pub(super) fn of(short: u64) -> Self {
        Self { state: short, next: 0 }
    }
}

impl Iterator for Places {
    type Item = u64;

    fn next(&mut self) -> Option<u64> {
        let place = self.next;
        // Square root, division and multiplication of 64-bit floating-point numbers are exact to the last bit
        // on every machine (IEEE 754).
        self.state = self.state.wrapping_add(GAMMA);
        let drawn = (mix(self.state) as f64 + 1.0) / 18_446_744_073_709_551_616.0;
        let at = place as f64;
        let next = ((at + 1.0) * (at + 2.0) / drawn + 0.25).sqrt() - 1.5;
        self.next = (next.ceil() as u64).max(place.saturating_add(1));
        Some(place)
    }
}

fn contains(short: u64, at: u64) -> bool {
    Places::of(short).find(|&place| place >= at) == Some(at)
}

/// Decodes the differences from a growing prefix of cells.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Decoder {
    cells: Vec<Cell>,
    /// The entries that were added, then those that were subtracted.
    pub(super) found: [Vec<u64>; 2],
    /// The number of cells that are not empty.
    open: usize,
}

impl Decoder {
    /// Adds the next cells: the peer's cells minus the local ones.
    pub(super) fn push(&mut self, cells: impl IntoIterator<Item = Cell>) {
        let from = self.cells.len();
        self.cells.extend(cells);
        self.open += self.cells[from..].iter().filter(|cell| !cell.is_empty()).count();
        let to = self.cells.len() as u64;
        let found = std::mem::take(&mut self.found);
        for (side, found) in found.iter().enumerate() {
            for &short in found {
                let places = Places::of(short).take_while(|&place| place < to);
                for place in places.skip_while(|&place| place < from as u64) {
                    self.take(place, short, side == 0);
                }
            }
        }
        self.found = found;
        self.peel(from);
    }

    fn peel(&mut self, from: usize) {
        let mut pending: Vec<usize> = (from..self.cells.len()).collect();
        // Each difference is found once, unless cells are forged. The limit keeps the work bounded in that
        // case, too.
        let most = self.cells.len();
        while let Some(at) = pending.pop() {
            let Some((short, added)) = self.cells[at].single(at as u64) else { continue };
            if self.cells[at].is_empty() || self.found[0].len() + self.found[1].len() >= most {
                continue;
            }
            self.found[usize::from(!added)].push(short);
            for place in Places::of(short).take_while(|&place| place < most as u64) {
                self.take(place, short, added);
                pending.push(place as usize);
            }
        }
    }

    fn take(&mut self, place: u64, short: u64, added: bool) {
        let cell = &mut self.cells[place as usize];
        self.open -= usize::from(!cell.is_empty());
        if added {
            cell.subtract(short)
        } else {
            cell.add(short)
        }
        self.open += usize::from(!cell.is_empty());
    }

    /// The number of cells received.
    pub(super) fn len(&self) -> usize {
        self.cells.len()
    }

    /// Whether all differences are found. The first cell contains every difference.
    pub(super) fn is_done(&self) -> bool {
        !self.cells.is_empty() && self.open == 0
    }

    /// For each cell in its original state, whether it contains no difference.
    pub(super) fn as_it_came(&self) -> Vec<(u64, bool)> {
        let mut came: Vec<_> =
            (0..self.cells.len() as u64).map(|at| (at, self.cells[at as usize].is_empty())).collect();
        for &short in self.found.iter().flatten() {
            for place in Places::of(short).take_while(|&place| place < self.cells.len() as u64) {
                came[place as usize].1 = false;
            }
        }
        came
    }
}
