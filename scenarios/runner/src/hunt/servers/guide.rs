//! Decides what each run of a hunt on servers tries, from what the earlier runs have shown.

use std::ops::Range;
use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::ready::fingerprint;
use seedbed_contract::{Dice, Duration, FaultKind};

use super::timeline::{Place, Stage, Timeline, Visit};
use super::{Aim, FAULTS_OF_BRANCH_MAX, Harm, added_faults, has_timed_kinds};
use crate::hunt::Case;
use crate::hunt::swarm::{EVEN, Odds, Role, pick, spread};

/// What a run tries first. If the programs offer nothing to aim at, it gets faults at random times.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(in crate::hunt) enum Tactic {
    /// Faults at random times.
    Random,
    /// A fault at a rare change of roles, or at a message that has left before a sync.
    Branch,
    /// A crash at a random moment of the first start.
    EarlyCrash,
    /// A power failure of most servers, just after a write has been acknowledged.
    AfterWrite,
    /// A crash between two calls that change files.
    BetweenChanges(ChangeStage),
}

/// A [`Stage`] at which programs change files.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(in crate::hunt) struct ChangeStage(Stage);

const FIRST_START: Tactic = Tactic::BetweenChanges(ChangeStage(Stage::FirstStart));
const RESTART: Tactic = Tactic::BetweenChanges(ChangeStage(Stage::Restart));
const RUNNING: Tactic = Tactic::BetweenChanges(ChangeStage(Stage::Running));

/// The tactics take turns. With random choices, a hunt of twenty runs would often leave one out.
const TURNS: [Tactic; 20] = [
    Tactic::AfterWrite,
    RUNNING,
    FIRST_START,
    Tactic::Random,
    RUNNING,
    Tactic::Random,
    Tactic::AfterWrite,
    FIRST_START,
    Tactic::Random,
    RUNNING,
    Tactic::Branch,
    Tactic::Random,
    Tactic::EarlyCrash,
    RUNNING,
    Tactic::Random,
    Tactic::AfterWrite,
    RESTART,
    Tactic::Random,
    FIRST_START,
    Tactic::Branch,
];

/// Among the places that were tried equally often, the rarest one comes first. The other runs keep many rare ones from crowding out
/// the common ones.
const PREFERS_RARE: Odds = Odds { part: 3, of: 4 };
/// The first crashes after writes strike all servers, which shows a missing sync most surely. One in N strikes a majority.
const SPARES_MINORITY_ONE_IN: u64 = 4;
/// Maximum number of kinds of places that a hunt remembers.
const PLACES_MAX: usize = 4096;
/// A crash in the first start comes a whole number of ticks after the start of the program. All orders of magnitude are equally likely.
const TICK: Duration = Duration::from_micros(100);
/// Servers may still change files after they have shown that they work.
const START_MIN: Duration = Duration::from_millis(100);
/// The starts of programs vary by some milliseconds with the seed.
const SHORT_SCRIPT: Duration = Duration::from_millis(200);

impl Tactic {
    /// That of a run after the first one.
    pub(in crate::hunt) fn of(number: u64, file: &Case) -> Self {
        let has_all_turns =
            has_timed_kinds(file) || !file.scenario.hunt.faults.contains(&FaultKind::CrashInStep);
        let turns = TURNS.iter().filter(|tactic| has_all_turns || matches!(tactic, Self::BetweenChanges(_)));
        let turns: Vec<Self> = turns.copied().collect();
        turns[(number.saturating_sub(1) % turns.len() as u64) as usize]
    }
}

/// A run that has come to a kind of place.
#[derive(Debug)]
struct Known {
    case: Arc<Case>,
    visit: Visit,
    /// How often it has come to these calls.
    frequency: u64,
    /// The runs that have aimed at this kind.
    tried: u64,
}

/// The first run that has a verdict.
#[derive(Debug)]
struct FirstRun {
    case: Arc<Case>,
    starts: Vec<Visit>,
    scripts: Vec<Range<Duration>>,
}

/// What a search knows of the servers.
#[derive(Debug, Default)]
pub(in crate::hunt) struct Guide {
    /// When they have first shown that they work, in the first run in which they have.
    ready_at: Option<Duration>,
    first: Option<FirstRun>,
    places: OrderedMap<Place, Known>,
    /// The runs with [`Tactic::AfterWrite`] so far.
    crashes_after_writes: u64,
}

impl Guide {
    /// Notes the times of any run that has a verdict.
    pub(in crate::hunt) fn note_times(
        &mut self,
        case: &Arc<Case>,
        ready_at: Option<Duration>,
        timeline: Option<&Timeline>,
    ) {
        self.ready_at = self.ready_at.or(ready_at);
        if let Some(timeline) = timeline.filter(|_| self.first.is_none()) {
            let scripts = timeline.scripts.iter().filter(|life| !life.is_empty()).cloned().collect();
            self.first =
                Some(FirstRun { case: case.clone(), starts: timeline.first_starts.clone(), scripts });
        }
    }

    /// Notes the places of a run that has passed.
    pub(in crate::hunt) fn learn(&mut self, case: &Arc<Case>, timeline: &Timeline, dice: &mut Dice<'_>) {
        for (place, visits) in &timeline.places {
            if added_faults(&case.up_to(visits.sample.at, false)) >= FAULTS_OF_BRANCH_MAX {
                continue;
            }
            let frequency = timeline.frequency(place.calls);
            let new = Known { case: case.clone(), visit: visits.sample, frequency, tried: 0 };
            let has_room = self.places.len() < PLACES_MAX;
            match self.places.get_mut(place) {
                // The new run has another past, so the same calls may work on other data.
                Some(known) if EVEN.draw(dice) => *known = Known { tried: known.tried, ..new },
                None if has_room => drop(self.places.insert(*place, new)),
                _ => {}
            }
        }
    }

    pub(in crate::hunt) fn aim<'a>(&'a self, roles: &'a [Role]) -> Aim<'a> {
        Aim {
            ready_at: self.ready_at,
            scripts: self.first.as_ref().map_or(&[], |first| &first.scripts),
            roles,
        }
    }

    /// The first run, if it has a script so short that faults could miss it with another seed or other latencies.
    pub(in crate::hunt) fn run_of_scripts(&self) -> Option<Case> {
        let first = self.first.as_ref()?;
        let is_short = first.scripts.iter().any(|life| life.end - life.start < SHORT_SCRIPT);
        (is_short && has_timed_kinds(&first.case)).then(|| first.case.up_to(Duration::ZERO, false))
    }

    /// An earlier run up to a place between two changes of files, and a crash there.
    pub(in crate::hunt) fn crash_between_changes(
        &mut self,
        dice: &mut Dice<'_>,
        ChangeStage(stage): ChangeStage,
        roles: &[Role],
    ) -> Option<Case> {
        // A program may change its files only while it starts, or only later.
        let stages = [stage, Stage::Running, Stage::FirstStart];
        let is_known = |stage: &Stage| self.places.keys().any(|place| place.stage == *stage);
        let has_other_tactics = has_timed_kinds(&self.first.as_ref()?.case);
        let stage = if has_other_tactics { stage } else { stages.into_iter().find(is_known)? };
        let known = self.choose(dice, stage)?;
        let (mut case, visit) = (known.case.up_to(known.visit.at, false), known.visit);
        if !case.scenario.hunt.faults.contains(&FaultKind::CrashInStep) {
            return None;
        }
        // A kill leaves exactly the changes before the place, so it comes first.
        let harm = if known.tried % 2 == 1 { Harm::Kill } else { Harm::PowerFailure };
        self.aim(roles).crash_node(dice, &mut case, visit, harm)?;
        Some(case)
    }

    /// The first run with a crash while a server starts.
    pub(in crate::hunt) fn crash_early(&self, dice: &mut Dice<'_>, roles: &[Role]) -> Option<Case> {
        let first = self.first.as_ref()?;
        let start = pick(dice, &first.starts)?;
        let length = self.ready_at.unwrap_or_default().saturating_sub(start.at).max(START_MIN);
        let at = start.at + TICK * spread(dice, length.as_nanos() / TICK.as_nanos());
        let mut case = first.case.up_to(at, false);
        self.aim(roles).crash_node(dice, &mut case, Visit { at, node: start.node }, Harm::PowerFailure)?;
        Some(case)
    }

    /// An earlier run up to an acknowledged write, and a crash of most servers. Scripts and stores in memory show no such moment, so
    /// for them it is a random one of `fresh`.
    pub(in crate::hunt) fn crash_after_write(
        &mut self,
        dice: &mut Dice<'_>,
        fresh: &Case,
        roles: &[Role],
    ) -> Option<Case> {
        let (mut case, at) = match self.choose(dice, Stage::Acknowledged) {
            Some(known) => (known.case.up_to(known.visit.at, false), known.visit.at),
            None => (fresh.clone(), self.aim(roles).random_time(dice, fresh)),
        };
        self.crashes_after_writes += 1;
        let spares_minority = self.crashes_after_writes.is_multiple_of(SPARES_MINORITY_ONE_IN);
        self.aim(roles).crash_most(dice, &mut case, at, spares_minority)?;
        Some(case)
    }

    /// One of the kinds of places that were tried least often. This counts as a try.
    fn choose(&mut self, dice: &mut Dice<'_>, stage: Stage) -> Option<&Known> {
        let (prefers_rare, salt) = (PREFERS_RARE.draw(dice), dice.below(u64::MAX));
        let candidates = self.places.iter_mut().filter(|(place, _)| place.stage == stage);
        let (_, known) = candidates.min_by_key(|(place, known)| {
            // Frequencies of one order of magnitude are alike, as runs differ in their lengths and faults.
            let frequency = if prefers_rare { known.frequency.max(1).ilog2() } else { 0 };
            (known.tried, frequency, fingerprint(&(salt, place)))
        })?;
        known.tried += 1;
        Some(known)
    }
}
