//! Which of two sides is the lower one, whatever becomes of their censored values.
//!
//! Tables, rankings, findings, comparisons and `diff` all take their differences, p-values and winners from here.

use std::sync::Arc;

use seedbed_sort::ordered::OrderedMap;

use super::contrast::{ROUNDING, Sides};
use super::{Contrast, SEEDS_MIN, SIGNIFICANCE, Test, family, holm, mean, smirnov};
use crate::failures::percentage;
use crate::formula::Extent;
use crate::unfinished::Shares;

/// A side has left clearly more work unfinished only if its share is larger by this much.
const UNFINISHED_GAP_MIN: f64 = 0.01;
/// A gap of this size changes the other figures, even if only a few runs have caused it.
const UNFINISHED_GAP_LARGE: f64 = 0.1;

/// The figure of each run of one side, with its seed.
#[derive(Clone, Debug)]
pub(crate) struct RunFigures {
    /// Without the censored values.
    pub(crate) means: Vec<(u64, f64)>,
    /// With them.
    pub(crate) extents: Vec<(u64, Extent)>,
    /// Whether a seed names one run only, so that runs can be paired.
    pub(crate) is_one_point: bool,
    /// They are empty if unfinished work cannot improve the figure.
    pub(crate) unfinished: Shares,
}

/// What the runs of two sides prove about the second mean less the first.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Evidence {
    /// The difference without the censored values.
    pub(crate) of_finished: Option<Contrast>,
    /// The difference nearest to zero that the censored values allow. `None` if they allow both signs.
    bound: Option<f64>,
    is_withheld: bool,
    /// Whether the means are in the right order, whatever becomes of censored values.
    pub(crate) has_sound_means: bool,
    /// What both the p-value and the standing follow from.
    tested: Option<Tested>,
    /// For each side, whether it has left clearly more of its work unfinished than the other. It then wins nothing.
    pub(crate) has_dropped_more: [bool; 2],
    /// The share of unfinished work of each side.
    unfinished: [f64; 2],
    /// The standing unless the difference is significant.
    otherwise: Standing,
}

/// The values of two sides, and their test.
#[derive(Clone, Debug, PartialEq)]
struct Tested {
    sides: Arc<Sides>,
    contrast: Contrast,
}

/// One comparison of a family, corrected for their number.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Judged {
    pub(crate) p_value: Option<f64>,
    pub(crate) standing: Standing,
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
    /// Whether some run has only a lower bound as its figure, such as the makespan so far.
    fn has_bound_as_figure(&self) -> bool {
        let figures: OrderedMap<u64, f64> = self.means.iter().copied().collect();
        let mut unlimited = self.extents.iter().filter(|(_, extent)| extent.high == f64::INFINITY);
        unlimited.any(|(seed, Extent { low, .. })| {
            figures.get(seed).is_some_and(|figure| (figure - low).abs() <= ROUNDING * low.abs())
        })
    }

    /// The p-value of the Kolmogorov-Smirnov test of the runs' figures.
    pub(crate) fn smirnov(&self, other: &Self) -> Option<f64> {
        smirnov::of_runs(&sides(&self.means, &other.means, self.is_one_point && other.is_one_point)?)
    }
}

impl Tested {
    fn new(first: &[(u64, f64)], second: &[(u64, f64)], paired: bool) -> Option<Self> {
        let sides = sides(first, second, paired)?;
        Some(Self { contrast: sides.contrast(), sides: Arc::new(sides) })
    }

    /// The test if all censored values work against the difference. `None` if they allow both signs.
    fn at_worst(first: &RunFigures, second: &RunFigures, paired: bool) -> Option<Self> {
        let ends = |side: &RunFigures, end: fn(&Extent) -> f64| -> Option<Vec<(u64, f64)>> {
            side.extents.iter().map(|(seed, it)| end(it).is_finite().then(|| (*seed, end(it)))).collect()
        };
        let lowest = || Self::new(&ends(first, |it| it.high)?, &ends(second, |it| it.low)?, paired);
        let highest = || Self::new(&ends(first, |it| it.low)?, &ends(second, |it| it.high)?, paired);
        lowest().filter(|it| it.difference() > 0.0).or_else(|| highest().filter(|it| it.difference() < 0.0))
    }

    const fn difference(&self) -> f64 {
        self.contrast.difference.value
    }

    /// The p-value that decides the standing. A figure that no seed changes shows none. But a few runs may agree by chance, so it
    /// must pass the same permutation tests as the others.
    fn deciding_p(&self) -> Option<f64> {
        let sides = &self.sides;
        let is_testable = sides.is_fixed() && !sides.is_tie() && !sides.are_too_few();
        self.contrast.p_value.or_else(|| is_testable.then(|| sides.least_p_value()))
    }

    /// The standing unless the p-value is significant.
    fn standing_without_p(&self) -> Standing {
        let sides = &self.sides;
        let by_sign = |lower, higher| if self.difference() < 0.0 { lower } else { higher };
        if sides.sizes().contains(&1) {
            Standing::Untested
        } else if sides.is_tie() {
            Standing::Equal
        } else if (sides.are_too_few() || sides.is_constant()) && self.difference() != 0.0 {
            by_sign(Standing::SeenLower, Standing::SeenHigher)
        } else {
            Standing::Unclear
        }
    }
}

impl Evidence {
    pub(crate) fn new(first: &RunFigures, second: &RunFigures) -> Self {
        let paired = first.is_one_point && second.is_one_point;
        let is_censored = !first.extents.is_empty()
            && !second.extents.is_empty()
            && !first.extents.iter().chain(&second.extents).all(|(_, extent)| extent.is_exact());
        let finished = Tested::new(&first.means, &second.means, paired);
        let mut of_finished = finished.as_ref().map(|it| it.contrast);
        let at_worst = if is_censored { Tested::at_worst(first, second, paired) } else { finished.clone() };
        let bound = at_worst.as_ref().map(Tested::difference);
        // The finished values stand for all only if each run has some, and the censored ones cannot reverse their difference.
        let finished = finished.zip(at_worst.as_ref()).and_then(|(finished, at_worst)| {
            let has_all_runs = finished.sides.sizes() == at_worst.sides.sizes();
            (has_all_runs && finished.difference() * at_worst.difference() > 0.0).then_some(finished)
        });
        let has_sound_means = !is_censored || finished.is_some();
        // A makespan so far can prove the order of the sides, but not the size of their difference.
        let has_only_bound = first.has_bound_as_figure() || second.has_bound_as_figure();
        let finished = if has_only_bound { None } else { finished };
        let is_withheld = is_censored && finished.is_none();
        let tested = match (finished, at_worst) {
            // Censored values that can only widen the difference do not speak against it, however much they vary.
            (Some(finished), Some(at_worst))
                if at_worst.difference().abs() >= finished.difference().abs()
                    || finished.contrast.p_value > at_worst.contrast.p_value =>
            {
                Some(finished)
            }
            (_, at_worst) => at_worst,
        };
        // The p-value may be that of the worst case, and is printed beside the interval of the finished values.
        if tested.as_ref().is_some_and(|it| it.contrast.is_overruled()) {
            of_finished = of_finished.map(Contrast::without_intervals);
        }
        let otherwise = match &tested {
            Some(tested) => tested.standing_without_p(),
            None if is_censored => Standing::Open,
            None => Standing::Untested,
        };
        let shares = Tested::new(&first.unfinished.of_runs, &second.unfinished.of_runs, paired);
        let has_dropped_more = shares.as_ref().map_or([false; 2], has_dropped_more);
        let pooled = [first.unfinished.pooled, second.unfinished.pooled];
        // The pooled shares include the commands under way, which may put the sides in the other order.
        let reversed = shares.filter(|shares| shares.difference() * (pooled[1] - pooled[0]) <= 0.0);
        let unfinished = reversed.map_or(pooled, |shares| shares.sides.means);
        Self {
            of_finished,
            bound,
            is_withheld,
            has_sound_means,
            tested,
            has_dropped_more,
            unfinished,
            otherwise,
        }
    }

    /// The difference of the finished values, unless it is withheld.
    pub(crate) fn contrast(&self) -> Option<Contrast> {
        let found = self.of_finished.filter(|_| !self.is_withheld)?;
        Some(Contrast { p_value: self.p_value(), ..found })
    }

    /// Before any correction. If the difference is withheld, it is that of the bound.
    pub(crate) fn p_value(&self) -> Option<f64> {
        self.tested.as_ref()?.contrast.p_value
    }

    pub(crate) fn test(&self) -> Option<Test> {
        Some(self.tested.as_ref()?.contrast.test)
    }

    /// The name of the test behind the p-value.
    pub(crate) fn name_of_test(&self) -> Option<&'static str> {
        let contrast = self.tested.as_ref()?.contrast;
        Some(if contrast.is_overruled() { "permutation" } else { contrast.test.name() })
    }

    /// Whether censored values leave at most a bound of the difference.
    pub(crate) const fn is_withheld(&self) -> bool {
        self.is_withheld
    }

    /// The difference nearest to zero that the censored values allow, unless that is zero.
    pub(crate) const fn bound(&self) -> Option<f64> {
        self.bound
    }

    /// Whether each side has one value in all its runs, so that a standing has no p-value.
    pub(crate) fn is_fixed(&self) -> bool {
        self.tested_sides().is_some_and(Sides::is_fixed)
    }

    fn tested_sides(&self) -> Option<&Sides> {
        self.tested.as_ref().map(|tested| &*tested.sides)
    }

    /// The p-value and the standing of each of a family of comparisons.
    pub(crate) fn judge(all: &[Self]) -> Vec<Judged> {
        let corrected = confirmed_together(Self::holm(all), all.iter().map(Self::tested_sides));
        let judged = |(it, p_value): (&Self, Option<f64>)| Judged {
            p_value: p_value.filter(|_| !it.is_fixed()),
            standing: it.standing(p_value),
        };
        all.iter().zip(corrected).map(judged).collect()
    }

    /// Holm's correction of the t-tests. A constant difference passes any t-test, so it must not fare worse than a noisy one.
    fn holm(all: &[Self]) -> Vec<Option<f64>> {
        let corrected = holm(&all.iter().map(Self::p_value).collect::<Vec<_>>());
        all.iter()
            .zip(corrected)
            .map(|(it, corrected)| if it.is_constant() { it.deciding_p() } else { corrected })
            .collect()
    }

    fn deciding_p(&self) -> Option<f64> {
        self.tested.as_ref()?.deciding_p()
    }

    fn is_constant(&self) -> bool {
        self.tested_sides().is_some_and(Sides::is_constant)
    }

    /// The standing if the sides are the extremes of `count` candidates. Any two might have been, so Bonferroni's correction applies.
    /// The permutation test includes all pairs of `candidates`, which may be a sample of them.
    pub(crate) fn standing_among(&self, count: usize, candidates: &[RunFigures]) -> Standing {
        let pairs = if self.is_constant() { 1 } else { count * (count - 1) / 2 };
        let of_t_test = self.deciding_p().map(|p| p * pairs as f64);
        let mut others = Vec::new();
        for (at, one) in candidates.iter().enumerate() {
            let with =
                |other: &RunFigures| sides(&one.means, &other.means, one.is_one_point && other.is_one_point);
            others.extend(candidates[..at].iter().filter_map(with).filter(|it| !it.sizes().contains(&1)));
        }
        // Only the first p-value is wanted, so the others count as tests that have found nothing.
        let p_values = [of_t_test].into_iter().chain(others.iter().map(|_| Some(1.0))).collect();
        let family = [self.tested_sides()].into_iter().chain(others.iter().map(Some));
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
        let tested = || {
            all.iter().filter_map(|it| Some(it.tested.as_ref()?.contrast)).filter(|it| it.p_value.is_some())
        };
        let mut pairs: Vec<usize> = tested()
            .filter_map(|it| match it.test {
                Test::Paired { seeds } => Some(seeds),
                Test::Welch => None,
            })
            .collect();
        pairs.dedup();
        let is_overruled = |it: Contrast| it.is_overruled();
        let test = match (pairs.as_slice(), tested().any(|it| it.test == Test::Welch)) {
            _ if tested().all(is_overruled) => "permutation test, which gives no interval".into(),
            ([], _) => "Welch's t-test of all runs".into(),
            ([count], false) => format!("Student's t-test of {count} pairs of runs with the same seed"),
            (_, false) => "Student's t-test of pairs of runs with the same seed".into(),
            (_, true) => "Student's t-test of pairs of runs with the same seed, or Welch's where not all runs form pairs".into(),
        };
        let mut note = match tested().count() {
            0 => String::new(),
            1 => format!(" p: {test}."),
            count => format!(" p: {test}, corrected for {count} comparisons (Holm)."),
        };
        if tested().any(is_overruled) && !tested().all(is_overruled) {
            note += " Where a permutation test does not confirm a difference, p is from that test, and there is no interval.";
        }
        if Self::judge(all).iter().zip(Self::holm(all)).any(|(it, of_holm)| it.p_value > of_holm) {
            note += " Where a permutation test of all rows together does not confirm a difference, p is from that test (Westfall and Young). It may need eight seeds.";
        }
        let sides = || all.iter().filter_map(Self::tested_sides);
        if sides().any(|it| it.are_too_few() || it.sizes().contains(&1)) {
            note += &format!(" A p needs {SEEDS_MIN} seeds with a value on each side.");
        }
        if sides().any(|it| it.is_fixed() && !it.is_tie() && !it.are_too_few()) {
            note += " A figure that no seed changes has no interval and no p.";
        }
        if sides().any(|it| it.is_constant() && !it.is_fixed()) {
            note += " ± 0: all pairs differ by the same amount; any p is then that of the sign test.";
        }
        let shares = all.iter().filter(|it| it.has_dropped_more.contains(&true)).map(|it| it.unfinished);
        if let Some([one, other]) = shares.max_by(|a, b| (a[0] - a[1]).abs().total_cmp(&(b[0] - b[1]).abs()))
        {
            let [more, less] = [one.max(other), one.min(other)].map(percentage);
            note += &format!(
                " One side leaves up to {more} of its work unfinished, where the other leaves {less}. That is no gain."
            );
        }
        if all.iter().any(Self::is_withheld) {
            note += " Where censored values leave only a bound of a difference, p is that of the bound. Where they could reverse it, it is open.";
        }
        note
    }
}

/// For each side, whether its share of unfinished work is larger by more than a trifle, unless a test shows that this may be chance.
fn has_dropped_more(shares: &Tested) -> [bool; 2] {
    let may_be_chance = shares.contrast.p_value.is_some_and(|p| p >= SIGNIFICANCE)
        && shares.difference().abs() < UNFINISHED_GAP_LARGE;
    [-1.0, 1.0].map(|sign| sign * shares.difference() >= UNFINISHED_GAP_MIN && !may_be_chance)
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
        let side = |means| RunFigures {
            means,
            extents: Vec::new(),
            is_one_point: true,
            unfinished: Shares::default(),
        };
        let second = side((0..).zip(differences).collect());
        Evidence::new(&side(second.means.iter().map(|(seed, _)| (*seed, 0.0)).collect()), &second)
    }

    fn standings(all: &[Evidence]) -> Vec<Standing> {
        Evidence::judge(all).iter().map(|it| it.standing).collect()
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
                standings(&rows).iter().any(|it| matches!(it, Standing::Lower | Standing::Higher))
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
        assert_eq!(standings(&rows), [Standing::Higher, Standing::SeenHigher]);
    }

    #[test]
    fn six_seeds_still_find_each_clear_difference_of_a_table() {
        let row =
            |row: u64| with_differences((0..6).map(|seed| 100.0 * (row % 2) as f64 + noise(row * 10 + seed)));
        let standings = standings(&(0..10).map(row).collect::<Vec<_>>());
        assert_eq!(standings, [Standing::Unclear, Standing::Higher].repeat(5));
    }
}
