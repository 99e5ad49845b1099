//! The random values of the original's experiments: capacities, trust and the needs of tasks.

use seedbed_contract::{Dice, Duration};
use seedbed_core_tasks::trust::Fixed;

use super::messages::Spec;
use super::parameters::Load;

const TRUST_LEAST: u64 = Fixed::ONE.0;
const TRUST_MOST: u64 = 10 * Fixed::ONE.0;
/// The nodes of a task must have this much more trust than the task requires.
const MARGIN: Fixed = Fixed(Fixed::ONE.0 / 2);
/// After this many draws, a task requires the minimum trust: there are too few nodes, or their trust is too
/// low.
const REDRAWS_MAX: u32 = 1_000;
/// The number of tasks in a hundred that ask for at most 1, 2, 3 and 4 nodes. The rest ask for 5.
const OVERLAPS: [u64; 4] = [10, 45, 80, 95];

/// The capacity of a node: 1 to 4 cores, and 1 to 8 units of memory.
pub(super) fn capacity(dice: &mut Dice<'_>) -> (u32, u32) {
    (1 + dice.below(4) as u32, 1 + dice.below(8) as u32)
}

/// The trust in a node, from 1 to 10.
pub(super) fn trust(dice: &mut Dice<'_>) -> Fixed {
    Fixed(TRUST_LEAST + dice.below(TRUST_MOST - TRUST_LEAST + 1))
}

/// The trust that a task for `overlap` nodes requires: from 1 to 10, and at most the highest trust in a node.
/// Drawn again until enough nodes have half a point more.
pub(super) fn required(trusts: &[Fixed], overlap: u32, dice: &mut Dice<'_>) -> Fixed {
    let most = trusts.iter().copied().max().unwrap_or_default();
    let suffices = |required: Fixed| {
        trusts.iter().filter(|trust| **trust >= required.plus(MARGIN)).count() >= overlap as usize
    };
    let mut draws = (0..REDRAWS_MAX).map(|_| trust(dice).min(most));
    draws.find(|&required| suffices(required)).unwrap_or(Fixed(TRUST_LEAST))
}

/// A task, with random values for what the load does not set. All values are drawn, used or not, so that
/// setting one key does not change the others.
pub(super) fn spec(load: &Load, dice: &mut Dice<'_>) -> Spec {
    let cpu = 1 + dice.below(6) as u32;
    let ram = 1 + dice.below(10) as u32;
    let share = dice.below(100);
    let overlap = 1 + OVERLAPS.iter().filter(|&&most| share >= most).count() as u32;
    let work = duration(dice);
    Spec {
        cpu: Some(load.cpu.unwrap_or(cpu)),
        ram: Some(load.ram.unwrap_or(ram)),
        overlap: load.overlap.unwrap_or(overlap),
        trust: load.trust.map(Fixed::of),
        work: load.work.unwrap_or(work),
    }
}

/// The time that a task takes: normal, with a mean of 1 s and a standard deviation of 0.1 s. The sum of
/// twelve uniform draws from 0 to 1 has a mean of 6 and a deviation of 1. So the time is between 0.4 s and
/// 1.6 s, and never reaches the original's lower bound of 0.1 s.
fn duration(dice: &mut Dice<'_>) -> Duration {
    const SECOND: u64 = 1_000_000_000;
    let sum: u64 = (0..12).map(|_| dice.below(SECOND + 1)).sum();
    Duration::from_nanos(SECOND * 4 / 10 + sum / 10)
}
