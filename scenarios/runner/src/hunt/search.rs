//! The search: fresh runs, and branches from the moments at which earlier runs showed something rare or dangerous.

use std::sync::Arc;

use rayon::prelude::*;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Dice, Duration, FaultKind, Keys, Life, NodeId};

use super::branch::branch;
use super::case::Ran;
use super::novelty::{Coverage, Sighting};
use super::remote::{SearchRun, run_round};
use super::sends::crash_between;
use super::servers::{Guide, Tactic};
use super::swarm::{self, EVEN, Odds, Role, spread};
use super::vet::{must_end, note, repeat, take_machine_failure};
use super::{Case, Failure, Finding, Tally, Target, lasting};
use crate::batch::workers::executor::Remote;
use crate::execution::trial::RiskKind;

/// The number of runs that are drawn together, whatever the number of threads. The first rounds are small, so that their results guide the
/// search early. Later ones are a share of the runs so far.
const ROUND: std::ops::RangeInclusive<u64> = 4..=64;
const RUNS_PER_RUN_OF_ROUND: u64 = 8;
/// A run with more added lines has no branches, so that it still fits into a scenario file.
const LINES_MAX: usize = 600;
/// The number of variants of the scenario among which fresh runs choose. Most of them are the scenario itself.
const VARIANTS: u32 = 48;
/// One variant in N begins with an earlier version of the protocol.
const ONE_UPGRADE_IN: u32 = 4;
/// The seeds of runs are below this bound.
pub(super) const SEEDS: u64 = 1 << 32;

/// Among the first N runs, every other one has a steady mixture of faults, because many bugs show under any such mixture.
const OPENING_RUNS: u64 = 256;

/// A run is a branch of an earlier one, as soon as there is a moment to branch from.
const IS_BRANCH: Odds = Odds { part: 3, of: 4 };
/// A branch aims at a danger, and not at a rare moment. A protocol has few kinds of dangers, so they pay most in the early runs.
const AIMS_AT_DANGER_EARLY: Odds = Odds { part: 5, of: 8 };
const AIMS_AT_DANGER_LATER: Odds = Odds { part: 1, of: 4 };
const EARLY_RUNS: u64 = 1024;
/// A danger between two writes gets N tries for each one that another danger gets.
const TRIES_BETWEEN_WRITES: u64 = 3;
/// After N branches, the next run that shows a feature takes the place of the known one. It has another past.
const TRIES_PER_RUN: u64 = 2;
/// A branch begins at the rarest of up to N random moments.
const CANDIDATES_MAX: u64 = 31;
/// A fresh run gets faults besides those of the file.
const ADDS_FAULTS: Odds = Odds { part: 15, of: 16 };
/// The length of a fresh run is halved, up to `HALVINGS_MAX` times.
const IS_SHORTENED: Odds = Odds { part: 1, of: 4 };
const HALVINGS_MAX: u64 = 3;

/// After N other runs, one crashes a node between two sends. A protocol without a disk has no other dangers, so it gets more.
const RUNS_PER_CRASH_IN_SENDS: u64 = 12;
const RUNS_PER_CRASH_IN_SENDS_WITHOUT_DISK: u64 = 3;

/// After N other runs, one has a crash that lasts to the end: among the opening runs, and later.
const RUNS_PER_LASTING_CRASH_EARLY: u64 = 2;
const RUNS_PER_LASTING_CRASH_LATER: u64 = 12;
/// Such a crash follows a rare moment of an earlier run. Otherwise, its run has no further faults.
const LASTS_FROM_MOMENT: Odds = Odds { part: 1, of: 3 };

/// If none of the first N runs of servers has a verdict, the model cannot run their programs at all.
const TRIES_FOR_VERDICT: u64 = 3;

/// A run that is still to be done.
struct Drawn {
    case: Case,
    /// Its number among the runs of its sort, from 0.
    number: u64,
    sort: Sort,
}

/// The main runs do not depend on the others, which come in addition.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Sort {
    Main,
    CrashInSends,
    LastingCrash,
}

/// A run that has shown a feature, and when.
#[derive(Debug)]
struct Moment {
    case: Arc<Case>,
    sighting: Sighting,
    /// The number of runs that have shown the feature.
    seen: u64,
    /// The number of branches from it.
    tried: u64,
    /// Those of them that have begun in other runs than this one.
    tried_before: u64,
}

impl Moment {
    /// How used up it is as a danger. A crash between two writes of one step is worth more tries than any other.
    fn wear(&self) -> u64 {
        let is_between_writes = self.sighting.danger.is_some_and(|it| it.kind == RiskKind::FurtherWrite);
        (self.tried + 1) * if is_between_writes { 1 } else { TRIES_BETWEEN_WRITES }
    }
}

/// One moment for each feature.
#[derive(Debug, Default)]
struct Moments {
    all: Vec<Moment>,
    places: OrderedMap<u16, usize>,
}

impl Moments {
    /// Counts a feature. `replaces` decides from the known moment whether the new one takes its place.
    fn remember(&mut self, case: &Arc<Case>, sighting: Sighting, replaces: impl FnOnce(&Moment) -> bool) {
        let place = *self.places.entry(sighting.feature).or_insert(self.all.len());
        let Some(known) = self.all.get_mut(place) else {
            return self.all.push(Moment {
                case: case.clone(),
                sighting,
                seen: 1,
                tried: 0,
                tried_before: 0,
            });
        };
        known.seen += 1;
        if replaces(known) {
            (known.case, known.sighting, known.tried_before) = (case.clone(), sighting, known.tried);
        }
    }

    /// The best of some random moments, for a branch. Good ones mostly win, but each has a chance.
    fn choose(&mut self, dice: &mut Dice<'_>, badness: impl Fn(&Moment) -> u64) -> Option<&Moment> {
        let (candidates, count) = (spread(dice, CANDIDATES_MAX), self.all.len() as u64);
        let places = (0..candidates).map(|_| dice.below(count) as usize).filter(|_| count > 0);
        let place = places.min_by_key(|place| badness(&self.all[*place]))?;
        self.all[place].tried += 1;
        Some(&self.all[place])
    }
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
    roles: Vec<Role>,
    /// The run of the file as it is. A search in worlds of somebody else's choice has none.
    file: Option<Case>,
    variants: Vec<Case>,
    /// With `run.end_when`: when the first run has ended that did so by its condition.
    early_end: Option<Duration>,
    /// For each feature of roles and notices, a run that has shown it early.
    rare: Moments,
    /// For each kind of danger, a recent run that has shown it.
    dangers: Moments,
    /// The same for the places between two sends. Nearly every step has some, so they would crowd out the other dangers.
    sends: Moments,
    /// The runs that have crashed a node at such a place.
    crashes_in_sends: u64,
    /// The runs with a crash that lasts to the end.
    lasting_crashes: u64,
    may_need_any_node: bool,
    servers: Guide,
    tally: Tally,
    machine_failure: Option<String>,
    doubtful: Option<Finding>,
}

impl Search {
    /// The first run of a search in which the model could not follow a server.
    #[must_use]
    pub const fn doubtful_run(&self) -> Option<&Finding> {
        self.doubtful.as_ref()
    }

    /// The same seed gives the same search.
    #[must_use]
    pub fn new(target: &Target<'_>, seed: u64) -> Self {
        let keys = Keys::from_seed(seed);
        let dice = &mut Dice::new(&keys, NodeId(1), Life(0), 0);
        let file = target.searched();
        let variant = |nth: u32| {
            let one_in = file.strategy.one_varied_in;
            let varied = if nth.is_multiple_of(one_in) { target.varied(&file, dice) } else { None };
            let case = varied.unwrap_or_else(|| file.clone());
            let dice = &mut Dice::new(&keys, NodeId(7), Life(0), nth.into());
            let upgraded = if nth % ONE_UPGRADE_IN == 1 { target.with_upgrade(&case, dice) } else { None };
            upgraded.unwrap_or(case)
        };
        let search = Self::among(target, (0..VARIANTS).map(variant).collect(), seed);
        Self { file: Some(file), ..search }
    }

    pub(super) fn among(target: &Target<'_>, variants: Vec<Case>, seed: u64) -> Self {
        let roles = match target.case.strategy.has_roles_of_scenario {
            true => target.case.ready.roles(),
            false => target.registry.entry_of(&target.case.scenario).map_or(&[][..], |entry| entry.roles()),
        };
        Self {
            findings: Vec::new(),
            runs: 0,
            undecided: 0,
            is_guided: true,
            cost: 0,
            keys: Keys::from_seed(seed),
            roles: roles.iter().map(|name| Role { name, weight: 1 }).collect(),
            file: None,
            early_end: None,
            variants,
            rare: Moments::default(),
            dangers: Moments::default(),
            sends: Moments::default(),
            crashes_in_sends: 0,
            lasting_crashes: 0,
            may_need_any_node: lasting::may_need_any_node(&target.case),
            servers: Guide::default(),
            tally: Tally::default(),
            machine_failure: None,
            doubtful: None,
        }
    }

    /// Does a few runs on rayon's threads. Returns whether there are more to do before `runs_max`.
    pub fn advance(&mut self, runs_max: u64) -> bool {
        let round = self.draw_round(runs_max.saturating_sub(self.runs));
        let results = self.runs_of(&round).par_iter().with_max_len(1).map(SearchRun::run_here).collect();
        self.take_in(round, results, runs_max)
    }

    /// The same on an executor, with the same findings. This machine still confirms each new failure.
    ///
    /// # Errors
    /// If the executor has failed.
    pub fn advance_on(&mut self, remote: &Remote<'_>, runs_max: u64) -> Result<bool, String> {
        let round = self.draw_round(runs_max.saturating_sub(self.runs));
        let results = run_round(remote, &self.runs_of(&round))?;
        Ok(self.take_in(round, results, runs_max))
    }

    fn runs_of<'a>(&self, round: &'a [Drawn]) -> Vec<SearchRun<'a>> {
        round
            .iter()
            .map(|drawn| SearchRun {
                case: &drawn.case,
                coverage_seed: self.is_guided.then_some(drawn.number),
            })
            .collect()
    }

    /// Learns from the results of a round. Returns whether the search continues.
    fn take_in(&mut self, round: Vec<Drawn>, results: Vec<Ran<Coverage>>, runs_max: u64) -> bool {
        let keys = self.keys.clone();
        for (mut ran, Drawn { case, number, sort }) in results.into_iter().zip(round) {
            let case = Arc::new(case);
            self.runs += 1;
            self.crashes_in_sends += u64::from(sort == Sort::CrashInSends);
            self.lasting_crashes += u64::from(sort == Sort::LastingCrash);
            self.cost += ran.cost;
            self.early_end = self.early_end.or(ran.early_end);
            self.undecided += u64::from(ran.is_undecided);
            let unjudged: Option<Failure> = ran.failures.extract_if(.., |it| case.is_unjudged_by(it)).last();
            let has_passed = ran.failures.is_empty() && unjudged.is_none();
            // In any sort of run, the nodes that the hunt leaves down may split an overlay.
            let may_be_split =
                case.scenario.overlay.is_some() && self.file.as_ref().is_some_and(lasting::is_useful);
            let may_be_needed = sort == Sort::LastingCrash || may_be_split || self.may_need_any_node;
            if may_be_needed && lasting::excuse(&case, &mut ran) {
                self.tally.needed_nodes += 1;
            }
            if self.runs_with_verdict() == 1 && has_passed {
                repeat(&mut self.findings, &case, self.runs);
            }
            if unjudged.is_none() {
                let timeline = ran.listener.as_ref().and_then(|coverage| coverage.timeline.as_ref());
                self.servers.note_times(&case, ran.reach.ready_at, timeline);
            }
            // The violation of an unnamed check is often the first step towards that of a named one.
            if unjudged.is_none()
                && sort != Sort::LastingCrash
                && ran.failures.iter().all(|failure| failure.is_unnamed)
                && let Some(coverage) = &ran.listener
            {
                self.learn_sends(
                    &case,
                    coverage,
                    &mut Dice::new(&keys, NodeId(4), Life(0), self.runs - self.lasting_crashes),
                );
                if sort == Sort::Main {
                    self.learn(&case, coverage, &mut Dice::new(&keys, NodeId(2), Life(0), number + 1));
                }
            }
            let file = self.file.as_ref().unwrap_or(&case);
            self.tally.add(file, &case, &ran.reach, has_passed);
            self.tally.note_violations(&ran.failures);
            if let Some(failure) = unjudged {
                self.tally.note_no_verdict(&failure.line());
                let first = || Finding { case: (*case).clone(), failure, run: self.runs, count: 0 };
                self.doubtful.get_or_insert_with(first).count += 1;
            }
            note(&mut self.findings, file, &case, ran.failures, self.runs);
        }
        if let Some(message) = take_machine_failure(&mut self.findings) {
            self.machine_failure = Some(message);
        }
        let may_try_again = self.runs_with_verdict() > 0 || self.runs < TRIES_FOR_VERDICT;
        self.runs < runs_max && may_try_again && !must_end(&self.findings) && self.machine_failure.is_none()
    }

    fn runs_with_verdict(&self) -> u64 {
        self.runs - self.doubtful.as_ref().map_or(0, |first| first.count)
    }

    /// The faults that have struck so far, and the checks that were not judged.
    #[must_use]
    pub const fn tally(&self) -> &Tally {
        &self.tally
    }

    /// Whether the runs so far give a verdict.
    ///
    /// # Errors
    /// The machine has failed a run, or the model could follow the servers in no run. That is not a finding, but it ends the search.
    pub fn ensure_verdict(&self) -> Result<(), String> {
        if let Some(first) = self.doubtful.as_ref().filter(|_| self.runs_with_verdict() == 0) {
            return first.failure.ensure_verdict();
        }
        self.machine_failure.clone().map_or(Ok(()), Err)
    }

    /// Draws the runs of the next round, but at most `left`.
    fn draw_round(&mut self, left: u64) -> Vec<Drawn> {
        if self.variants[0].strategy.follows_timelines {
            return self.draw_round_of_servers(left);
        }
        let keys = self.keys.clone();
        let first = self.runs - self.crashes_in_sends - self.lasting_crashes;
        let size = (first / RUNS_PER_RUN_OF_ROUND).clamp(*ROUND.start(), *ROUND.end());
        let mut round = Vec::new();
        for number in first..first + size.min(left) {
            let dice = &mut Dice::new(&keys, NodeId(0), Life(0), number);
            let case =
                if number < OPENING_RUNS && number % 2 == 1 { self.mixture(dice) } else { self.draw(dice) };
            round.push(Drawn { case, number, sort: Sort::Main });
        }
        let has_disk = !self.dangers.all.is_empty();
        let spacing = if has_disk { RUNS_PER_CRASH_IN_SENDS } else { RUNS_PER_CRASH_IN_SENDS_WITHOUT_DISK };
        let due = self.crashes_in_sends..(first + size) / spacing;
        for number in due.take(size.min(left.saturating_sub(size)) as usize) {
            let dice = &mut Dice::new(&keys, NodeId(3), Life(0), number);
            let Some(moment) = self.sends.choose(dice, |it| it.tried) else { break };
            let case = crash_between(dice, &moment.case, &moment.sighting);
            round.push(Drawn { case, number, sort: Sort::CrashInSends });
        }
        let room = left.saturating_sub(round.len() as u64);
        round.extend(self.draw_lasting_crashes(first + size).take(room as usize));
        round
    }

    /// Draws the runs with a lasting crash that are due after `main_runs` main ones.
    fn draw_lasting_crashes(&self, main_runs: u64) -> impl Iterator<Item = Drawn> {
        let early = main_runs.min(OPENING_RUNS);
        let due = early / RUNS_PER_LASTING_CRASH_EARLY + (main_runs - early) / RUNS_PER_LASTING_CRASH_LATER;
        let file = self.file.as_ref().filter(|file| lasting::is_useful(file));
        (self.lasting_crashes..due).map_while(move |number| {
            let dice = &mut Dice::new(&self.keys, NodeId(5), Life(0), number);
            let mut fresh = file?.only(|line| !line.is_draw()).seeded(dice.below(SEEDS));
            let moment = swarm::pick(dice, &self.rare.all).filter(|_| LASTS_FROM_MOMENT.draw(dice));
            let case = moment
                .and_then(|it| lasting::crash_after(dice, &it.case, &it.sighting))
                .unwrap_or_else(|| {
                    self.within_horizon(&mut fresh, |case| lasting::add_crashes(dice, case));
                    fresh
                });
            Some(Drawn { case, number, sort: Sort::LastingCrash })
        })
    }

    /// A run of servers takes seconds, so its rounds grow slowly. The first run is that of the file, and shows when they are ready.
    /// If it has no verdict, it is tried with other seeds.
    fn draw_round_of_servers(&mut self, left: u64) -> Vec<Drawn> {
        let keys = self.keys.clone();
        let size = match self.runs {
            _ if self.runs_with_verdict() == 0 => 1,
            runs => (runs / RUNS_PER_RUN_OF_ROUND).clamp(*ROUND.start(), *ROUND.end()),
        };
        let numbers = self.runs..self.runs + size.min(left);
        let drawn = |number| {
            let dice = &mut Dice::new(&keys, NodeId(0), Life(0), number);
            Drawn { case: self.draw_for_servers(dice, number), number, sort: Sort::Main }
        };
        numbers.map(drawn).collect()
    }

    fn draw_for_servers(&mut self, dice: &mut Dice<'_>, number: u64) -> Case {
        let seeded =
            |case: &Case, dice: &mut Dice<'_>| case.only(|line| !line.is_draw()).seeded(dice.below(SEEDS));
        if let Some(file) = self.file.as_ref().filter(|_| self.runs_with_verdict() == 0) {
            return seeded(file, dice);
        }
        let variant = &self.variants[dice.below(self.variants.len() as u64) as usize];
        let of_scripts = self.servers.run_of_scripts().filter(|_| EVEN.draw(dice));
        let mut fresh = of_scripts.unwrap_or_else(|| seeded(variant, dice));
        let Self { servers, roles, dangers, rare, .. } = self;
        let aimed = match Tactic::of(number, &fresh) {
            Tactic::Random => None,
            Tactic::Branch => {
                let is_danger = EVEN.draw(dice);
                let moment = if is_danger {
                    dangers.choose(dice, Moment::wear)
                } else {
                    rare.choose(dice, |it| it.seen)
                };
                moment.and_then(|moment| servers.aim(roles).branch(dice, &moment.case, &moment.sighting))
            }
            Tactic::EarlyCrash => servers.crash_early(dice, roles),
            Tactic::AfterWrite => servers.crash_after_write(dice, &fresh, roles),
            Tactic::BetweenChanges(stage) => servers.crash_between_changes(dice, stage, roles),
        };
        aimed.unwrap_or_else(|| {
            servers.aim(roles).add_faults(dice, &mut fresh);
            fresh
        })
    }

    fn learn_sends(&mut self, case: &Arc<Case>, coverage: &Coverage, dice: &mut Dice<'_>) {
        if !case.strategy.crashes_between_sends
            || !case.scenario.hunt.faults.contains(&FaultKind::CrashInStep)
        {
            return;
        }
        for sighting in coverage.dangers().filter(Sighting::is_between_sends) {
            if can_branch(case, &sighting) && case.crashes_left(sighting.at) > 0 {
                self.sends.remember(case, sighting, |_| EVEN.draw(dice));
            }
        }
    }

    fn learn(&mut self, case: &Arc<Case>, coverage: &Coverage, dice: &mut Dice<'_>) {
        for role in &mut self.roles {
            role.weight += u64::from(coverage.has_role(role.name));
        }
        if let Some(timeline) = &coverage.timeline {
            self.servers.learn(case, timeline, dice);
        }
        let can_branch = |sighting: &Sighting| can_branch(case, sighting);
        for sighting in coverage.features.iter().copied().filter(can_branch) {
            let replaces = |known: &Moment| {
                sighting.at < known.sighting.at || known.tried >= known.tried_before + TRIES_PER_RUN
            };
            self.rare.remember(case, sighting, replaces);
        }
        for sighting in coverage.dangers().filter(|it| can_branch(it) && !it.is_between_sends()) {
            self.dangers.remember(case, sighting, |_| EVEN.draw(dice));
        }
    }

    /// Draws the next run.
    fn draw(&mut self, dice: &mut Dice<'_>) -> Case {
        let aims_at_danger = if self.runs - self.lasting_crashes < EARLY_RUNS {
            AIMS_AT_DANGER_EARLY
        } else {
            AIMS_AT_DANGER_LATER
        };
        let moment = match IS_BRANCH.draw(dice) {
            true if !self.dangers.all.is_empty() && aims_at_danger.draw(dice) => {
                self.dangers.choose(dice, Moment::wear)
            }
            true => self.rare.choose(dice, |it| it.seen),
            false => None,
        };
        match moment {
            Some(moment) => branch(dice, &moment.case, &moment.sighting, &self.roles),
            None => self.fresh(dice),
        }
    }

    /// With `run.end_when`, the duration is only a bound, and may be far beyond the end. Faults must come while the run lasts.
    fn within_horizon(&self, case: &mut Case, add_faults: impl FnOnce(&mut Case)) {
        /// Faults make a run longer.
        const STRETCH: u64 = 2;
        let duration = case.duration;
        if let Some(end) = self.early_end {
            case.duration = duration.min(Duration::from_nanos(end.as_nanos().max(1) * STRETCH));
        }
        add_faults(case);
        case.duration = duration;
    }

    /// The scenario with a new seed and faults of all kinds.
    fn mixture(&self, dice: &mut Dice<'_>) -> Case {
        let Some(file) = &self.file else { return self.fresh(dice) };
        let mut case = file.only(|line| !line.is_draw()).seeded(dice.below(SEEDS));
        let known = case.lines.len();
        self.within_horizon(&mut case, |case| swarm::add_mixture(dice, case));
        case.confine_crashes(dice, known);
        case
    }

    /// A variant of the scenario with a new seed, mostly with random faults.
    fn fresh(&self, dice: &mut Dice<'_>) -> Case {
        let variant = &self.variants[dice.below(self.variants.len() as u64) as usize];
        let mut case = variant.only(|line| !line.is_draw()).seeded(dice.below(SEEDS));
        let known = case.lines.len();
        if ADDS_FAULTS.draw(dice) {
            // Short runs are cheaper. One that heals keeps its length, because its clients must stop before.
            if case.heal.is_zero() && case.scenario.hunt.params && IS_SHORTENED.draw(dice) {
                let halvings = 1 + dice.below(HALVINGS_MAX);
                case.duration = Duration::from_nanos((case.duration.as_nanos() >> halvings).max(1));
            }
            self.within_horizon(&mut case, |case| swarm::add_faults(dice, case, &self.roles, Duration::ZERO));
        }
        case.confine_crashes(dice, known);
        case
    }
}

/// Faults end when a run heals, so no branch begins later.
fn can_branch(case: &Case, sighting: &Sighting) -> bool {
    case.lines.len() < LINES_MAX + case.scenario.script.command.len() && sighting.at < case.duration
}

#[cfg(test)]
mod tests;
