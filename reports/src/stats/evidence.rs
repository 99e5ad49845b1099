//! Which of two sides is the lower one, whatever becomes of their censored values.
//!
//! Tables, rankings, findings, comparisons and `diff` all take their differences, p-values and winners from here.

use seedbed_sort::ordered::OrderedMap;

use super::contrast::Sides;
use super::{Contrast, SIGNIFICANCE, Test, holm, mean, smirnov};
use crate::formula::Extent;

/// The figure of each run of one side, with its seed.
#[derive(Clone, Debug)]
pub(crate) struct RunFigures {
    /// Without the censored values.
    pub(crate) means: Vec<(u64, f64)>,
    /// With them.
    pub(crate) extents: Vec<(u64, Extent)>,
    /// Whether a seed names one run only, so that runs can be paired.
    pub(crate) is_one_point: bool,
}

/// What the runs of two sides prove about the second mean less the first.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Evidence {
    /// The difference without the censored values.
    pub(crate) of_finished: Option<Contrast>,
    /// The difference if all censored values work against it. `None` if they allow both signs.
    least: Option<Contrast>,
    is_censored: bool,
    /// Whether all runs differ by the same amount.
    is_constant: bool,
    /// The standing unless the difference is significant.
    otherwise: Standing,
}

/// Where the second side stands against the first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum Standing {
    Lower,
    Higher,
    /// In every run.
    Equal,
    /// The difference may be chance.
    Unclear,
    /// The mean is lower, but the runs are too few for a test to confirm that.
    SeenLower,
    /// The same for a higher mean.
    SeenHigher,
    /// Censored values leave it open.
    Open,
    /// A side has fewer than two runs with a value.
    Untested,
}

impl RunFigures {
    /// The p-value of the Kolmogorov-Smirnov test of the runs' figures.
    pub(crate) fn smirnov(&self, other: &Self) -> Option<f64> {
        smirnov::of_runs(&sides(&self.means, &other.means, self.is_one_point && other.is_one_point)?)
    }
}

impl Evidence {
    pub(crate) fn new(first: &RunFigures, second: &RunFigures) -> Self {
        let paired = first.is_one_point && second.is_one_point;
        let is_censored = !first.extents.is_empty()
            && !second.extents.is_empty()
            && !first.extents.iter().chain(&second.extents).all(|(_, extent)| extent.is_exact());
        let mut tested = sides(&first.means, &second.means, paired);
        let of_finished = tested.as_ref().map(Sides::contrast);
        let mut least = of_finished;
        if is_censored {
            let ends = |side: &RunFigures, end: fn(&Extent) -> f64| -> Option<Vec<(u64, f64)>> {
                side.extents.iter().map(|(seed, it)| end(it).is_finite().then(|| (*seed, end(it)))).collect()
            };
            let lowest = || sides(&ends(first, |it| it.high)?, &ends(second, |it| it.low)?, paired);
            let highest = || sides(&ends(first, |it| it.low)?, &ends(second, |it| it.high)?, paired);
            tested = lowest()
                .filter(|it| it.means[1] > it.means[0])
                .or_else(|| highest().filter(|it| it.means[1] < it.means[0]));
            least = tested.as_ref().map(Sides::contrast);
        }
        let is_constant = tested.as_ref().is_some_and(Sides::is_constant);
        let otherwise = match tested {
            None if is_censored => Standing::Open,
            None => Standing::Untested,
            Some(it) if it.sizes().contains(&1) => Standing::Untested,
            Some(it) if it.is_tie() => Standing::Equal,
            Some(it) if !(it.are_too_few() || it.is_constant()) || it.means[1] == it.means[0] => {
                Standing::Unclear
            }
            Some(it) if it.means[1] < it.means[0] => Standing::SeenLower,
            Some(_) => Standing::SeenHigher,
        };
        Self { of_finished, least, is_censored, is_constant, otherwise }
    }

    /// The difference of the finished values, unless the censored ones could reverse its sign.
    pub(crate) fn contrast(&self) -> Option<Contrast> {
        let found = self.of_finished?;
        (!self.is_censored || self.bound()? * found.difference.value > 0.0).then_some(found)
    }

    /// Whether censored values leave at most a bound of the difference.
    pub(crate) fn is_withheld(&self) -> bool {
        self.is_censored && self.contrast().is_none()
    }

    /// The difference nearest to zero that the censored values allow, unless that is zero.
    pub(crate) fn bound(&self) -> Option<f64> {
        self.least.map(|least| least.difference.value)
    }

    /// The p-value of each of a family of comparisons, corrected for their number.
    pub(crate) fn p_values(all: &[Self]) -> Vec<Option<f64>> {
        Self::corrected(all, |it| it.contrast()?.p_value)
    }

    /// Holm's correction applies to the t-tests, and a permutation test confirms each result by itself. A constant difference passes any
    /// t-test, so it must not fare worse than a noisy one.
    fn corrected(all: &[Self], p_value: fn(&Self) -> Option<f64>) -> Vec<Option<f64>> {
        let corrected = holm(&all.iter().map(p_value).collect::<Vec<_>>());
        all.iter()
            .zip(corrected)
            .map(|(it, corrected)| if it.is_constant { p_value(it) } else { corrected })
            .collect()
    }

    /// The same for their standings.
    pub(crate) fn standings(all: &[Self]) -> Vec<Standing> {
        let corrected = Self::corrected(all, |it| it.least?.p_value);
        all.iter().zip(corrected).map(|(evidence, p)| evidence.standing(p)).collect()
    }

    /// The standing if the sides are the extremes of `sides` candidates. Any two might have been, so Bonferroni's correction applies.
    pub(crate) fn standing_among(&self, sides: usize) -> Standing {
        let pairs = if self.is_constant { 1 } else { sides * (sides - 1) / 2 };
        self.standing(self.least.and_then(|least| Some(least.p_value? * pairs as f64)))
    }

    fn standing(&self, p_value: Option<f64>) -> Standing {
        match p_value.zip(self.bound()) {
            Some((p, bound)) if p < SIGNIFICANCE && bound < 0.0 => Standing::Lower,
            Some((p, _)) if p < SIGNIFICANCE => Standing::Higher,
            _ => self.otherwise,
        }
    }

    /// How to read the p-values and intervals of a family of comparisons. Each sentence follows a blank.
    pub(crate) fn note(all: &[Self]) -> String {
        let found = || all.iter().filter_map(Self::contrast);
        let tested = || found().filter(|it| it.p_value.is_some());
        let pairs = tested().filter_map(|it| match it.test {
            Test::Paired { seeds } => Some(seeds),
            Test::Welch => None,
        });
        let is_overruled = |it: Contrast| {
            it.p_value >= Some(SIGNIFICANCE)
                && it.difference.interval.is_none_or(|ends| ends.low * ends.high > 0.0)
        };
        let test = match (pairs.max(), tested().any(|it| it.test == Test::Welch)) {
            _ if tested().all(is_overruled) => "permutation test".into(),
            (Some(most), false) => format!("Student's t-test of {most} pairs of runs with the same seed"),
            (Some(_), true) => {
                "Student's t-test of pairs of runs with the same seed, or Welch's where there are none".into()
            }
            (None, _) => "Welch's t-test".into(),
        };
        let mut note = match tested().count() {
            0 => String::new(),
            1 => format!(" p: {test}."),
            count => format!(" p: {test}, corrected for {count} comparisons (Holm)."),
        };
        if tested().any(is_overruled) && !tested().all(is_overruled) {
            note += " Where a permutation test does not confirm a difference, p is from that test.";
        }
        if tested().any(is_overruled) {
            note += " A p below 0.05 needs six pairs that differ, or four unpaired runs on each side.";
        }
        if found().any(|it| it.difference.interval.is_some_and(|ends| ends.low == ends.high)) {
            note += " ± 0: all runs differ by the same amount, perhaps because the seed changes nothing that matters; any p is then from a permutation test instead, and not corrected.";
        }
        if all.iter().any(Self::is_withheld) {
            note += " Where censored values could reverse a difference, it is open or only bounded, and has no p.";
        }
        note
    }
}

/// Runs of several points with one seed have the same random draws, so they count as one.
fn sides(first: &[(u64, f64)], second: &[(u64, f64)], paired: bool) -> Option<Sides> {
    let [first, second] = [first, second].map(|runs| {
        let mut seeds: OrderedMap<u64, Vec<f64>> = OrderedMap::new();
        for (seed, value) in runs {
            seeds.entry(*seed).or_default().push(*value);
        }
        seeds.into_iter().filter_map(|(seed, values)| Some((seed, mean(&values)?))).collect::<Vec<_>>()
    });
    Sides::new(&first, &second, paired)
}
