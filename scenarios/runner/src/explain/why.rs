//! From which event on a failure was likely.

use rayon::prelude::*;
use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedMap;

use super::Side;
use crate::hunt::{Case, Line};

const MOMENTS_MAX: usize = 40;
/// A rise is a jump if it is larger than one in N branches.
const JUMP_ONE_IN: u64 = 8;
/// The seeds of branches begin here, above those that a search draws.
const FIRST_SEED: u64 = 1 << 40;

/// A moment whose branches have run.
#[derive(Clone, Copy)]
struct Tried {
    /// Its place among all moments.
    index: usize,
    failed: u64,
}

/// The futures of one moment.
#[derive(Clone, Debug)]
pub struct Likelihood {
    /// The moment, in words.
    pub moment: String,
    /// The number of futures that violate the same check.
    pub failed: u64,
}

/// Repeats the run up to some moments, and lets it continue with other draws. Bisection finds the moments at which failure
/// becomes more likely. Returns the start, and the moments before and after each such jump.
///
/// # Errors
/// The run does not fail, or is too large.
pub fn why(case: &Case, branches: u64) -> Result<Vec<Likelihood>, String> {
    let failure = case.failure().ok_or("this run violates no check: name a seed that does with --seed")?;
    failure.ensure_verdict()?;
    let case = &case.showing(&failure);
    let mut moments = OrderedMap::from([(0, "from the start".to_owned())]);
    for event in Side::Run(case.clone()).tail()?.events {
        moments.entry(event.at + 1).or_insert_with(|| format!("after {event}"));
    }
    let (times, words): (Vec<u64>, Vec<String>) = moments.into_iter().unzip();
    let try_moment = |index: usize| {
        let at = Duration::from_nanos(times[index]);
        let fails = |seed: &u64| {
            let mut case = case.only(|line| !line.is_draw() || line.at() < at);
            case.lines.push(Line::draw(at, FIRST_SEED + seed, case.has_seeded_nodes()));
            case.run().failures.iter().any(|it| it.is_like(&failure))
        };
        Tried { index, failed: (0..branches).into_par_iter().filter(fails).count() as u64 }
    };
    let jump = |before: Tried, after: Tried| {
        let rise = after.failed.saturating_sub(before.failed);
        (rise * JUMP_ONE_IN > branches).then_some(rise)
    };
    let mut tried = vec![try_moment(0), try_moment(times.len() - 1)];
    while tried.len() < MOMENTS_MAX {
        // The highest jump that still has moments within it is halved next.
        let open = tried.windows(2).enumerate().filter(|(_, pair)| pair[1].index > pair[0].index + 1);
        let Some((_, place)) = open.filter_map(|(place, pair)| Some((jump(pair[0], pair[1])?, place))).max()
        else {
            break;
        };
        tried.insert(place + 1, try_moment(tried[place].index.midpoint(tried[place + 1].index)));
    }
    let jumps = tried.windows(2).filter(|pair| jump(pair[0], pair[1]).is_some()).flatten();
    let shown: OrderedMap<_, _> =
        jumps.chain(tried.first()).chain(tried.last()).map(|it| (it.index, it.failed)).collect();
    Ok(shown.into_iter().map(|(index, failed)| Likelihood { moment: words[index].clone(), failed }).collect())
}
