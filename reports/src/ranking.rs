//! The point of a sweep at which a figure is lowest or highest, with all others that the runs cannot tell from it.

use crate::chart::{Measure, named};
use crate::data::Data;
use crate::paired::Direction;
use crate::rows::Run;
use crate::stats::{Evidence, Standing, mean};
use crate::terms::Terms;

/// The maximum number of names in a sentence.
const NAMES_MAX: usize = 6;

/// The first place of a ranking.
pub(crate) struct First {
    /// `raft`, or `bully or raft (too close to call)`.
    pub(crate) names: String,
    /// The points without a value, which have no rank.
    pub(crate) left_out: Vec<String>,
}

/// `None` unless there are two points, and one has a value.
pub(crate) fn first<'e>(
    direction: Direction,
    measure: &Measure<'e>,
    data: &Data<'e>,
    terms: &Terms<'_, 'e>,
    runs: &[&'e Run],
) -> Option<First> {
    let keys = data.varying(runs);
    let (sign, beaten) = match direction {
        Direction::Lower => (1.0, Standing::Higher),
        Direction::Higher => (-1.0, Standing::Lower),
    };
    let points = data.by_keys(&keys, runs);
    let figures: Vec<_> = points.iter().map(|runs| measure.figures(data, terms, runs)).collect();
    let center = |at: usize| {
        mean(&figures[at].extents.iter().map(|(_, extent)| sign * extent.low).collect::<Vec<f64>>())
    };
    let centers: Vec<(usize, f64)> = (0..points.len()).filter_map(|at| Some((at, center(at)?))).collect();
    if points.len() < 2 {
        return None;
    }
    let (best, _) = centers.into_iter().min_by(|a, b| a.1.total_cmp(&b.1))?;
    let others = || (0..points.len()).filter(|at| *at != best && center(*at).is_some());
    let evidence: Vec<Evidence> = others().map(|at| Evidence::new(&figures[best], &figures[at])).collect();
    let standings = Evidence::judge(&evidence).into_iter().map(|judged| judged.standing);
    let (rivals, standings): (Vec<usize>, Vec<Standing>) =
        others().zip(standings).filter(|(_, standing)| *standing != beaten).unzip();
    let name = |at: usize| {
        let name =
            keys.iter().map(|key| named(key, data.key(points[at][0], key))).collect::<Vec<_>>().join(" / ");
        if name.contains(',') { format!("\"{name}\"") } else { name }
    };
    let left_out = (0..points.len()).filter(|at| center(*at).is_none()).map(name).collect();
    if others().next().is_none() {
        return Some(First { names: format!("not known (only {} has a value)", name(best)), left_out });
    }
    if evidence.iter().any(|it| it.has_dropped_more[0]) {
        let names = format!("not known ({} leads, but leaves more of its work unfinished)", name(best));
        return Some(First { names, left_out });
    }
    let names: Vec<String> = [best].into_iter().chain(rivals).map(name).collect();
    let reason = match standings.into_iter().max() {
        None => "",
        Some(Standing::Equal) => " (a tie)",
        Some(Standing::Open) => " (censored values leave it open)",
        Some(Standing::SeenLower | Standing::SeenHigher | Standing::Untested)
            if others().all(|at| center(at) != center(best)) =>
        {
            &format!(" (too few runs to tell; {} leads so far)", name(best))
        }
        Some(Standing::SeenLower | Standing::SeenHigher | Standing::Untested) => " (too few runs to tell)",
        Some(_) => " (too close to call)",
    };
    Some(First { names: listed(&names, "or") + reason, left_out })
}

/// `a, b and c`; of many names only the first.
#[must_use]
pub fn listed(names: &[String], conjunction: &str) -> String {
    match names {
        [] | [_] => names.concat(),
        [first @ .., last] if names.len() <= NAMES_MAX => {
            format!("{} {conjunction} {last}", first.join(", "))
        }
        _ => {
            let (named, rest) = names.split_at(NAMES_MAX - 1);
            format!("{} {conjunction} {} others", named.join(", "), rest.len())
        }
    }
}

/// Places of a sweep as a list. Those of several axes have commas themselves, so they get brackets.
pub(crate) fn places_listed(places: &[String]) -> String {
    let bracketed = |place: &String| {
        if places.len() > 1 && place.contains(',') { format!("[{place}]") } else { place.clone() }
    };
    listed(&places.iter().map(bracketed).collect::<Vec<_>>(), "and")
}
