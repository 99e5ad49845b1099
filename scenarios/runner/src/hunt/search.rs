//! The search: fresh runs, and branches from the moments at which earlier runs showed something rare.

use std::collections::BTreeMap;
use std::sync::Arc;

use rayon::prelude::*;
use seedbed_contract::{Dice, Duration, Keys, Life, NodeId};
use seedbed_sim::fault::Selector;

use super::novelty::{Coverage, Sighting};
use super::swarm::{self, Odds, pick, spread};
use super::{Case, Failure, Line, Target};
use crate::run::driver::Encoding;
use crate::scenario::AddedFault;

/// So many runs are drawn together, whatever the number of threads.
const ROUND: u64 = 32;
/// A run with more added lines has no branches, so that it still fits into a scenario file.
const LINES_MAX: usize = 400;
/// Fresh runs choose among so many variants of the scenario. Every other one is the scenario itself.
const VARIANTS: u32 = 32;
/// The seeds of runs are below this bound.
const SEEDS: u64 = 1 << 32;

/// A run is a branch of an earlier one, as soon as there is a moment to branch from.
const IS_BRANCH: Odds = Odds { part: 2, of: 3 };
/// A branch begins at the rarest of up to so many random moments.
const CANDIDATES_MAX: u64 = 31;
/// A fresh run gets faults besides those of the file.
const ADDS_FAULTS: Odds = Odds { part: 7, of: 8 };
/// The length of such a run is halved up to so many times.
const HALVINGS_MAX: u64 = 3;
/// A branch keeps the faults that the earlier run had after the moment.
const KEEPS_LATER_FAULTS: Odds = Odds { part: 1, of: 2 };
/// A branch adds up to so many faults.
const BRANCH_FAULTS_MAX: u64 = 3;
/// Each of them follows the one before by fewer than so many ticks, which is about 200 ms.
const GAP_TICKS: u64 = 2047;
const TICK_MICROS: u64 = 100;
/// The next fault of a branch aims at a random node, and not at that of the fault before.
const CHANGES_NODE: Odds = Odds { part: 1, of: 2 };

/// A kind of failure.
#[derive(Clone, Debug)]
pub struct Finding {
    /// The first run that showed it.
    pub case: Case,
    /// What it showed.
    pub failure: Failure,
    /// The number of that run, from 1.
    pub run: u64,
    /// How many runs showed it.
    pub count: u64,
}

pub(super) fn note(findings: &mut Vec<Finding>, case: &Case, failures: Vec<Failure>, run: u64) {
    for failure in failures {
        match findings.iter_mut().find(|known| known.failure.is_like(&failure)) {
            Some(known) => known.count += 1,
            None => findings.push(Finding { case: case.clone(), failure, run, count: 1 }),
        }
    }
}

pub(super) fn hangs(findings: &[Finding]) -> bool {
    findings.iter().any(|it| it.failure.hangs())
}

/// The run that showed a feature earliest.
#[derive(Debug)]
struct Moment {
    case: Arc<Case>,
    at: Duration,
    node: NodeId,
    /// The number of runs that have shown the feature.
    seen: u64,
}

/// A search under way.
#[derive(Debug)]
pub struct Search {
    /// One for each violated check, in the order of their discovery.
    pub findings: Vec<Finding>,
    /// The runs so far.
    pub runs: u64,
    /// Those of them in which `linearizable` had no verdict.
    pub undecided: u64,
    /// If not, all runs are fresh ones.
    pub is_guided: bool,
    pub(super) cost: u64,
    keys: Keys,
    roles: &'static [&'static str],
    variants: Vec<Case>,
    moments: Vec<Moment>,
    /// The place of each feature among the moments.
    index: BTreeMap<u16, usize>,
}

impl Search {
    /// The same seed gives the same search.
    #[must_use]
    pub fn new(target: &Target<'_>, seed: u64) -> Self {
        let keys = Keys::from_seed(seed);
        let dice = &mut Dice::new(&keys, NodeId(1), Life(0), 0);
        let variant = |nth| {
            let varied = if nth % 2 == 0 { target.varied(&target.case, dice) } else { None };
            varied.unwrap_or_else(|| target.case.clone())
        };
        Self::among(target, (0..VARIANTS).map(variant).collect(), seed)
    }

    pub(super) fn among(target: &Target<'_>, variants: Vec<Case>, seed: u64) -> Self {
        let roles =
            target.registry.find(&target.case.scenario.protocol).map_or(&[][..], |entry| entry.roles());
        Self {
            findings: Vec::new(),
            runs: 0,
            undecided: 0,
            is_guided: true,
            cost: 0,
            keys: Keys::from_seed(seed),
            roles,
            variants,
            moments: Vec::new(),
            index: BTreeMap::new(),
        }
    }

    /// Does a few runs on rayon's threads. Returns whether there are more to do before `runs_max`.
    pub fn advance(&mut self, runs_max: u64) -> bool {
        let run = |number| {
            let case = self.draw(&mut Dice::new(&self.keys, NodeId(0), Life(0), number));
            let coverage = self.is_guided.then(|| Coverage::new(case.scenario.cluster.nodes));
            (case.listen(coverage, Encoding::AsConfigured), Arc::new(case))
        };
        let round: Vec<_> = (self.runs..runs_max.min(self.runs + ROUND))
            .collect::<Vec<_>>()
            .into_par_iter()
            .with_max_len(1)
            .map(run)
            .collect();
        for (ran, case) in round {
            self.runs += 1;
            self.cost += ran.cost;
            self.undecided += u64::from(ran.is_undecided);
            let features = ran.listener.filter(|_| ran.failures.is_empty()).unwrap_or_default().features;
            note(&mut self.findings, &case, ran.failures, self.runs);
            // Faults end when a run heals, so no branch begins later.
            for sighting in features.into_iter().filter(|sighting| sighting.at < case.duration) {
                self.remember(&case, sighting);
            }
        }
        self.runs < runs_max && !hangs(&self.findings)
    }

    /// Counts a feature, and keeps the run in which it showed earliest.
    fn remember(&mut self, case: &Arc<Case>, Sighting { feature, at, node }: Sighting) {
        let place = *self.index.entry(feature).or_insert(self.moments.len());
        match self.moments.get_mut(place) {
            None => self.moments.push(Moment { case: case.clone(), at, node, seen: 1 }),
            Some(known) if at < known.at => {
                *known = Moment { case: case.clone(), at, node, seen: known.seen + 1 }
            }
            Some(known) => known.seen += 1,
        }
    }

    /// Draws the next run.
    fn draw(&self, dice: &mut Dice<'_>) -> Case {
        if let Some(moment) = self.rare_moment(dice)
            && IS_BRANCH.draw(dice)
            && moment.case.lines.len() < LINES_MAX + moment.case.scenario.script.command.len()
        {
            return branch(dice, moment);
        }
        self.fresh(dice)
    }

    /// The rarest of some random moments. Rare ones mostly win, but each has a chance.
    fn rare_moment(&self, dice: &mut Dice<'_>) -> Option<&Moment> {
        let candidates = spread(dice, CANDIDATES_MAX);
        (0..candidates).filter_map(|_| pick(dice, &self.moments)).min_by_key(|moment| moment.seen)
    }

    /// A variant of the scenario with a new seed, mostly with random faults.
    fn fresh(&self, dice: &mut Dice<'_>) -> Case {
        let variant = &self.variants[dice.below(self.variants.len() as u64) as usize];
        let mut case = variant.only(|line| !line.is_draw()).seeded(dice.below(SEEDS));
        if ADDS_FAULTS.draw(dice) {
            // Short runs are cheaper. One that heals keeps its length, because its clients must stop before.
            if case.heal.is_zero() && case.scenario.hunt.params {
                let halvings = dice.below(HALVINGS_MAX + 1);
                case.duration = Duration::from_nanos((case.duration.as_nanos() >> halvings).max(1));
            }
            case.lines.extend(swarm::faults(dice, &case, self.roles));
        }
        case
    }
}

/// The same run up to the moment. Then other draws follow, and faults that aim at the moment's node.
fn branch(dice: &mut Dice<'_>, moment: &Moment) -> Case {
    let keeps_later_faults = KEEPS_LATER_FAULTS.draw(dice);
    let mut case = moment.case.only(|line| match line {
        _ if line.at() <= moment.at => true,
        Line::Fault(..) => keeps_later_faults,
        other => !other.is_draw(),
    });
    let mut at = moment.at + Duration::from_nanos(1);
    let mut node = moment.node.0;
    case.lines.push(Line::draw(at, dice.below(SEEDS), case.has_seeded_nodes()));
    for _ in 0..dice.below(BRANCH_FAULTS_MAX + 1) {
        at += Duration::from_micros(TICK_MICROS * (spread(dice, GAP_TICKS) - 1));
        let lasts = Duration::from_millis(spread(dice, case.duration.as_millis() / 2));
        // Messages count from the start of the run, so a rule for one would change the past.
        if let Some(&kind) = pick(dice, &case.scenario.hunt.faults)
            && kind != AddedFault::Message
            && at < case.duration
        {
            case.lines.extend(swarm::fault(dice, &case, kind, Selector::Index(node), at, lasts));
        }
        if CHANGES_NODE.draw(dice) {
            node = dice.below(case.scenario.cluster.nodes.into()) as u32;
        }
    }
    case
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::What;
    use crate::testing::Command::{Take, Write};
    use crate::testing::{CHECK, target};

    const DRAWS: u64 = 2000;
    const MOMENT: Duration = Duration::from_millis(300);

    /// The share of seeded draws for which `holds` is true, in percent.
    fn percent(mut holds: impl FnMut(&mut Dice<'_>) -> bool) -> u64 {
        let keys = Keys::from_seed(1);
        let count = (0..DRAWS).filter(|nth| holds(&mut Dice::new(&keys, NodeId(0), Life(0), *nth))).count();
        count as u64 * 100 / DRAWS
    }

    #[track_caller]
    fn assert_about(percent: u64, expected: u64) {
        assert!(percent.abs_diff(expected) <= 3, "{percent} %, but expected about {expected} %");
    }

    fn moment(case: &Case, seen: u64) -> Moment {
        Moment { case: Arc::new(case.clone()), at: MOMENT, node: NodeId(1), seen }
    }

    fn pause(at: Duration) -> Line {
        Line::Fault(What::Pause { target: Selector::Index(2).into() }.into(), at, None)
    }

    fn is_branch(case: &Case) -> bool {
        case.lines.iter().any(|line| line.is_draw() && line.at() > MOMENT)
    }

    #[test]
    fn two_of_three_runs_are_branches_once_there_is_a_moment() {
        let target = target(&[], &[], "");
        let mut search = Search::new(&target, 0);
        assert_eq!(percent(|dice| is_branch(&search.draw(dice))), 0);
        search.moments.push(moment(&target.case, 1));
        assert_about(percent(|dice| is_branch(&search.draw(dice))), 66);
    }

    #[test]
    fn a_run_with_too_many_lines_has_no_branches() {
        let target = target(&[], &[], "");
        let mut search = Search::new(&target, 0);
        search.moments.push(moment(&target.case.with(vec![pause(MOMENT); LINES_MAX]), 1));
        assert_eq!(percent(|dice| is_branch(&search.draw(dice))), 0);
    }

    #[test]
    fn a_rare_moment_mostly_wins_and_a_common_one_has_a_chance() {
        let target = target(&[], &[], "");
        let mut search = Search::new(&target, 0);
        search.moments = vec![moment(&target.case, 100), moment(&target.case, 1)];
        assert_about(percent(|dice| search.rare_moment(dice).unwrap().seen == 1), 85);
    }

    #[test]
    fn one_of_eight_fresh_runs_is_left_alone_and_the_others_are_halved_up_to_three_times() {
        let target = target(&[], &[], "");
        let search = Search::new(&target, 0);
        // The whole length: 1/8 + 7/8 * 1/4. Each other one: 7/8 * 1/4.
        for (length_ms, expected) in [(1000, 34), (500, 22), (250, 22), (125, 22)] {
            assert_about(percent(|dice| search.fresh(dice).duration.as_millis() == length_ms), expected);
        }
    }

    #[test]
    fn a_run_that_heals_keeps_its_length() {
        let search = Search::new(&target(&[], &[], "run.heal = \"1s\""), 0);
        assert_eq!(percent(|dice| search.fresh(dice).duration.as_millis() == 1000), 100);
    }

    #[test]
    fn a_branch_changes_nothing_up_to_its_moment() {
        let mut case = target(&[], &[(100, 0, Take(1))], "").seed(5);
        case.lines.push(pause(MOMENT));
        let moment = moment(&case, 1);
        let past = |case: Case| case.only(|line| line.at() <= MOMENT).lines;
        assert_eq!(percent(|dice| past(branch(dice, &moment)) == case.lines), 100);
    }

    #[test]
    fn a_branch_keeps_later_commands_drops_later_draws_and_keeps_later_faults_half_of_the_time() {
        let later = Duration::from_millis(900);
        let mut case = target(&[], &[(900, 0, Take(1))], "").case;
        case.lines.extend([Line::draw(later, 5, false), pause(later)]);
        let moment = moment(&case, 1);
        let kept = |index: usize| percent(|dice| branch(dice, &moment).lines.contains(&case.lines[index]));
        assert_eq!((kept(0), kept(1)), (100, 0));
        assert_about(kept(2), 50);
    }

    #[test]
    fn a_feature_keeps_its_earliest_moment_and_counts_all_runs() {
        let target = target(&[], &[], "");
        let mut search = Search::new(&target, 0);
        for (at_ms, node) in [(20, 0), (10, 1), (30, 2)] {
            let sighting = Sighting { feature: 7, at: Duration::from_millis(at_ms), node: NodeId(node) };
            search.remember(&Arc::new(target.case.clone()), sighting);
        }
        let [moment] = &search.moments[..] else { panic!("{:?}", search.moments) };
        assert_eq!((moment.at.as_millis(), moment.node, moment.seen), (10, NodeId(1), 3));
    }

    #[test]
    fn a_search_finds_a_failure_that_needs_a_crash_and_its_seed_repeats_it() {
        let target = target(&[1], &[(1, 0, Write(1))], "");
        assert_eq!(target.case.failure(), None);
        let found = |seed| {
            let mut search = Search::new(&target, seed);
            while search.advance(64) {}
            let [finding] = &search.findings[..] else { panic!("{:?}", search.findings) };
            assert_eq!(finding.failure.check, CHECK);
            assert_eq!(finding.case.failure().as_ref(), Some(&finding.failure));
            (finding.run, finding.count, finding.case.lines.clone())
        };
        assert_eq!(found(1), found(1));
        assert_ne!(found(1), found(2));
    }
}
