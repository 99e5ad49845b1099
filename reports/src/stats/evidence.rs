//! Which of two sides is the lower one, whatever becomes of their censored values.
//!
//! Tables, rankings, findings, comparisons and `diff` all take their differences, p-values and winners from here.

use std::sync::Arc;

use seedbed_sort::ordered::OrderedMap;

use super::contrast::Sides;
use super::{Contrast, SIGNIFICANCE, Test, family, holm, mean, smirnov};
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
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Evidence {
    /// The difference without the censored values.
    pub(crate) of_finished: Option<Contrast>,
    /// The difference if all censored values work against it. `None` if they allow both signs.
    least: Option<Contrast>,
    /// The values behind these two, for the test of a whole family.
    finished_sides: Option<Arc<Sides>>,
    least_sides: Option<Arc<Sides>>,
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
        let finished_sides = sides(&first.means, &second.means, paired).map(Arc::new);
        let of_finished = finished_sides.as_deref().map(Sides::contrast);
        let mut tested = finished_sides.clone();
        let mut least = of_finished;
        if is_censored {
            let ends = |side: &RunFigures, end: fn(&Extent) -> f64| -> Option<Vec<(u64, f64)>> {
                side.extents.iter().map(|(seed, it)| end(it).is_finite().then(|| (*seed, end(it)))).collect()
            };
            let lowest = || sides(&ends(first, |it| it.high)?, &ends(second, |it| it.low)?, paired);
            let highest = || sides(&ends(first, |it| it.low)?, &ends(second, |it| it.high)?, paired);
            tested = lowest()
                .filter(|it| it.means[1] > it.means[0])
                .or_else(|| highest().filter(|it| it.means[1] < it.means[0]))
                .map(Arc::new);
            least = tested.as_deref().map(Sides::contrast);
        }
        let is_constant = tested.as_deref().is_some_and(Sides::is_constant);
        let otherwise = match tested.as_deref() {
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
        Self { of_finished, least, finished_sides, least_sides: tested, is_censored, is_constant, otherwise }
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
        let of_t_tests = Self::holm(all, |it| it.contrast()?.p_value);
        confirmed_together(of_t_tests, all.iter().map(|it| it.finished_sides.as_deref()))
    }

    /// Holm's correction of the t-tests. A constant difference passes any t-test, so it must not fare worse than a noisy one.
    fn holm(all: &[Self], p_value: fn(&Self) -> Option<f64>) -> Vec<Option<f64>> {
        let corrected = holm(&all.iter().map(p_value).collect::<Vec<_>>());
        all.iter()
            .zip(corrected)
            .map(|(it, corrected)| if it.is_constant { p_value(it) } else { corrected })
            .collect()
    }

    /// The standing of each of a family of comparisons, corrected for their number.
    pub(crate) fn standings(all: &[Self]) -> Vec<Standing> {
        let of_t_tests = Self::holm(all, |it| it.least?.p_value);
        let corrected = confirmed_together(of_t_tests, all.iter().map(|it| it.least_sides.as_deref()));
        all.iter().zip(corrected).map(|(evidence, p)| evidence.standing(p)).collect()
    }

    /// The standing if the sides are the extremes of `count` candidates. Any two might have been, so Bonferroni's correction applies.
    /// The permutation test includes all pairs of `candidates`, which may be a sample of them.
    pub(crate) fn standing_among(&self, count: usize, candidates: &[RunFigures]) -> Standing {
        let pairs = if self.is_constant { 1 } else { count * (count - 1) / 2 };
        let of_t_test = self.least.and_then(|least| Some(least.p_value? * pairs as f64));
        let mut others = Vec::new();
        for (at, one) in candidates.iter().enumerate() {
            let with =
                |other: &RunFigures| sides(&one.means, &other.means, one.is_one_point && other.is_one_point);
            others.extend(candidates[..at].iter().filter_map(with).filter(|it| !it.sizes().contains(&1)));
        }
        // Only the first p-value is wanted, so the others count as tests that have found nothing.
        let p_values = [of_t_test].into_iter().chain(others.iter().map(|_| Some(1.0))).collect();
        let family = [self.least_sides.as_deref()].into_iter().chain(others.iter().map(Some));
        self.standing(confirmed_together(p_values, family)[0])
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
        if Self::p_values(all) != Self::holm(all, |it| it.contrast()?.p_value) {
            note += " Where a permutation test of all rows together does not confirm a difference, p is from that test (Westfall and Young). It may need eight seeds.";
        }
        if tested().any(is_overruled) {
            note += " A p below 0.05 needs six pairs that differ, or four unpaired runs on each side.";
        }
        if found().any(|it| it.difference.interval.is_some_and(|ends| ends.low == ends.high)) {
            note += " ± 0: all runs differ by the same amount, perhaps because the seed changes nothing that matters; any p is then from a permutation test instead.";
        }
        if all.iter().any(Self::is_withheld) {
            note += " Where censored values could reverse a difference, it is open or only bounded, and has no p.";
        }
        note
    }
}

/// The corrected p-values of a family. One that is significant gives way to that of the family's permutation test, if this is not.
fn confirmed_together<'s>(
    mut p_values: Vec<Option<f64>>,
    sides: impl Iterator<Item = Option<&'s Sides>>,
) -> Vec<Option<f64>> {
    // A row with too few runs can never win. But two equal differences would rank as the clearest, and hold back all other rows.
    let sides = sides.map(|sides| sides.filter(|sides| !sides.are_too_few()));
    let (tested, family): (Vec<&mut f64>, Vec<&Sides>) =
        p_values.iter_mut().zip(sides).filter_map(|(p, sides)| p.as_mut().zip(sides)).unzip();
    if family.len() > 1 && tested.iter().any(|p| **p < SIGNIFICANCE) {
        for (p, permuted) in tested.into_iter().zip(family::p_values(&family).unwrap_or_default()) {
            if *p < SIGNIFICANCE && permuted >= SIGNIFICANCE {
                *p = permuted;
            }
        }
    }
    p_values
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stats::scrambled;

    /// A comparison of runs that differ by these amounts.
    fn with_differences(differences: impl Iterator<Item = f64>) -> Evidence {
        let side = |means: Vec<(u64, f64)>| RunFigures { means, extents: Vec::new(), is_one_point: true };
        let second = side((0..).zip(differences).collect());
        Evidence::new(&side(second.means.iter().map(|(seed, _)| (*seed, 0.0)).collect()), &second)
    }

    fn noise(address: u64) -> f64 {
        (scrambled(address) % 1000) as f64 / 100.0 - 5.0
    }

    #[test]
    fn few_tables_of_a_metric_with_two_modes_have_a_false_winner() {
        // With 200 tables at a level of 0.05, more than 18 have a probability of 0.6 %. Holm's correction alone gives about 54.
        for noise_share in [0.0, 1.0] {
            let has_winner = |table: &u64| {
                let row = |row: u64| {
                    let coin = |address: u64| if scrambled(!address) & 1 == 1 { 200.0 } else { -200.0 };
                    let addresses = (0..6).map(|seed| table * 100 + row * 10 + seed);
                    with_differences(addresses.map(|address| coin(address) + noise_share * noise(address)))
                };
                let rows: Vec<Evidence> = (0..10).map(row).collect();
                Evidence::p_values(&rows).iter().flatten().any(|p| *p < SIGNIFICANCE)
            };
            let false_winners = (0..200).filter(has_winner).count();
            assert!(false_winners <= 18, "{false_winners}");
        }
    }

    #[test]
    fn a_row_with_two_runs_takes_no_winner_away() {
        let rows = [
            with_differences((0..10).map(|seed| 100.0 + noise(seed))),
            with_differences([3.0; 2].into_iter()),
        ];
        assert_eq!(Evidence::standings(&rows), [Standing::Higher, Standing::SeenHigher]);
    }

    #[test]
    fn six_seeds_still_find_each_clear_difference_of_a_table() {
        let row =
            |row: u64| with_differences((0..6).map(|seed| 100.0 * (row % 2) as f64 + noise(row * 10 + seed)));
        let standings = Evidence::standings(&(0..10).map(row).collect::<Vec<_>>());
        assert_eq!(standings, [Standing::Unclear, Standing::Higher].repeat(5));
    }
}
