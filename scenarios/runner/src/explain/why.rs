//! From which event on a failure was likely.

use std::collections::BTreeMap;

use rayon::prelude::*;
use seedbed_contract::Duration;

use super::Side;
use crate::hunt::{Case, Line};

const MOMENTS_MAX: usize = 40;

/// The futures of one moment.
#[derive(Clone, Debug)]
pub struct Likelihood {
    /// The moment, in words.
    pub moment: String,
    /// So many of them violate the same check.
    pub failed: u64,
}

/// Repeats the run up to some moments, and lets it go on with other draws. Bisection finds the moments at which failure
/// becomes more likely. Returns the start, and the moments before and after each such jump.
///
/// # Errors
/// The run does not fail, or is too large.
pub fn why(case: &Case, branches: u64) -> Result<Vec<Likelihood>, String> {
    let failure = case.failure().ok_or("this run violates no check: name a seed that does with --seed")?;
    let mut moments = BTreeMap::from([(0, "from the start".to_owned())]);
    for event in Side::Run(case.clone()).end()?.events {
        moments.entry(event.at + 1).or_insert_with(|| format!("after {event}"));
    }
    let moments: Vec<_> = moments.into_iter().collect();
    let failed = |index: usize| {
        let at = Duration::from_nanos(moments[index].0);
        let fails = |seed: &u64| {
            let mut case = case.only(|line| !line.is_draw() || line.at() < at);
            case.lines.push(Line::draw(at, (1 << 40) + seed, case.has_seeded_nodes()));
            case.run().failures.iter().any(|it| it.is_like(&failure))
        };
        (index, (0..branches).into_par_iter().filter(fails).count() as u64)
    };
    let mut known = vec![failed(0), failed(moments.len() - 1)];
    let rise =
        |pair: &[(usize, u64)]| Some(pair[1].1.saturating_sub(pair[0].1)).filter(|rise| rise * 8 > branches);
    while known.len() < MOMENTS_MAX {
        let open = known.windows(2).enumerate().filter(|(_, pair)| pair[1].0 > pair[0].0 + 1);
        let Some((_, place)) = open.filter_map(|(place, pair)| Some((rise(pair)?, place))).max() else {
            break;
        };
        known.insert(place + 1, failed(known[place].0.midpoint(known[place + 1].0)));
    }
    let jumps = known.windows(2).filter(|pair| rise(pair).is_some()).flatten();
    let shown: BTreeMap<_, _> = jumps.chain(known.first()).chain(known.last()).copied().collect();
    Ok(shown
        .into_iter()
        .map(|(index, failed)| Likelihood { moment: moments[index].1.clone(), failed })
        .collect())
}
