//! The search: fresh runs, and branches from the moments at which earlier runs showed something rare.

use std::collections::BTreeMap;
use std::sync::Arc;

use rayon::prelude::*;
use seedbed_contract::{Dice, Duration, Keys, Life, NodeId};
use seedbed_sim::fault::Selector;

use super::novelty::Coverage;
use super::swarm::{self, pick, spread};
use super::{Case, Failure, Line, Target};
use crate::scenario::AddedFault;

/// So many runs are drawn together, whatever the number of threads.
const ROUND: u64 = 32;
/// A run with more added lines has no branches, so that it still fits into a scenario file.
const LINES_MAX: usize = 400;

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
    index: BTreeMap<u16, usize>,
}

impl Search {
    /// The same seed gives the same search.
    #[must_use]
    pub fn new(target: &Target<'_>, seed: u64) -> Self {
        let keys = Keys::from_seed(seed);
        let dice = &mut Dice::new(&keys, NodeId(1), Life(0), 0);
        let varied = (0..32).map(|nth| (nth % 2 == 0).then(|| target.varied(&target.case, dice)).flatten());
        Self::among(target, varied.map(|case| case.unwrap_or_else(|| target.case.clone())).collect(), seed)
    }

    pub(super) fn among(target: &Target<'_>, variants: Vec<Case>, seed: u64) -> Self {
        let roles =
            target.registry.find(&target.case.scenario.protocol).map_or(&[][..], |entry| entry.roles());
        let (findings, moments, index) = Default::default();
        Self {
            findings,
            runs: 0,
            undecided: 0,
            is_guided: true,
            cost: 0,
            keys: Keys::from_seed(seed),
            roles,
            variants,
            moments,
            index,
        }
    }

    /// Does a few runs on rayon's threads. Returns whether there are more to do before `runs_max`.
    pub fn advance(&mut self, runs_max: u64) -> bool {
        let run = |number| {
            let case = self.draw(&mut Dice::new(&self.keys, NodeId(0), Life(0), number));
            (
                case.listen(self.is_guided.then(|| Coverage::new(case.scenario.cluster.nodes)), false),
                Arc::new(case),
            )
        };
        let round: Vec<_> = (self.runs..runs_max.min(self.runs + ROUND))
            .collect::<Vec<_>>()
            .into_par_iter()
            .with_max_len(1)
            .map(run)
            .collect();
        for (ran, case) in round {
            (self.runs, self.cost) = (self.runs + 1, self.cost + ran.cost);
            self.undecided += u64::from(ran.is_undecided);
            let features = ran.listener.filter(|_| ran.failures.is_empty()).unwrap_or_default().features;
            note(&mut self.findings, &case, ran.failures, self.runs);
            for (feature, (at, node)) in features.into_iter().filter(|(_, (at, _))| *at < case.duration) {
                let place = *self.index.entry(feature).or_insert(self.moments.len());
                match self.moments.get_mut(place) {
                    None => self.moments.push(Moment { case: case.clone(), at, node, seen: 1 }),
                    Some(known) if at < known.at => {
                        *known = Moment { case: case.clone(), at, node, seen: known.seen + 1 }
                    }
                    Some(known) => known.seen += 1,
                }
            }
        }
        self.runs < runs_max && !hangs(&self.findings)
    }

    fn draw(&self, dice: &mut Dice<'_>) -> Case {
        let rare = (0..spread(dice, 31)).filter_map(|_| pick(dice, &self.moments)).min_by_key(|it| it.seen);
        if let Some(moment) = rare.filter(|it| {
            dice.chance(2, 3) && it.case.lines.len() < LINES_MAX + it.case.scenario.script.command.len()
        }) {
            return branch(dice, moment);
        }
        let mut case = self.variants[dice.below(self.variants.len() as u64) as usize]
            .only(|line| !line.is_draw())
            .seeded(dice.below(1 << 32));
        if dice.chance(7, 8) {
            // Short runs are cheaper. One that heals keeps its length, because its clients must stop before.
            if case.heal.is_zero() && case.scenario.hunt.params {
                case.duration = Duration::from_nanos((case.duration.as_nanos() >> dice.below(4)).max(1));
            }
            case.lines.extend(swarm::faults(dice, &case, self.roles));
        }
        case
    }
}

/// The same run up to the moment. Then other draws follow, and faults that aim at the moment's node.
fn branch(dice: &mut Dice<'_>, Moment { case, at, node, .. }: &Moment) -> Case {
    let keeps_faults = dice.chance(1, 2);
    let mut case = case.only(|line| {
        line.at() <= *at
            || match line {
                Line::Fault(..) => keeps_faults,
                other => !other.is_draw(),
            }
    });
    let (mut at, mut node) = (*at + Duration::from_nanos(1), node.0);
    case.lines.push(Line::draw(at, dice.below(1 << 32), case.has_seeded_nodes()));
    for _ in 0..dice.below(4) {
        at += Duration::from_micros(100 * (spread(dice, 2047) - 1));
        let lasts = Duration::from_millis(spread(dice, case.duration.as_millis() / 2));
        // Messages count from the start of the run, so a rule for one would change the past.
        let kind = pick(dice, &case.scenario.hunt.faults)
            .copied()
            .filter(|kind| at < case.duration && *kind != AddedFault::Message);
        case.lines.extend(
            kind.and_then(|kind| swarm::fault(dice, &case, kind, Selector::Index(node), (at, lasts))),
        );
        if dice.chance(1, 2) {
            node = dice.below(case.scenario.cluster.nodes.into()) as u32;
        }
    }
    case
}
