//! What a hunt notes of one run of servers: when programs start and end, and where a crash could do harm.

use std::ops::Range;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::ready::fingerprint;
use seedbed_contract::{Duration, NodeId};
use serde::{Deserialize, Serialize};

use crate::common::program_event::ProgramEvent;
use crate::hunt::Case;

/// A crash that comes this long after a step precedes the node's next step.
pub(super) const AT_ONCE: Duration = Duration::from_nanos(1);
/// Maximum time for which a program counts as starting. It ends earlier when a client has an answer.
const START_MAX: Duration = Duration::from_secs(1);
/// Maximum number of kinds of places that a run notes. Further ones are left to faults at random times.
const PLACES_MAX: usize = 512;

/// What the servers were doing at a place.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub(super) enum Stage {
    /// A server was between two changes of files in its first start.
    FirstStart,
    /// The same in a later start, which recovers.
    Restart,
    /// The same at any other time.
    Running,
    /// A client has got the first answer after a write to a disk, which probably acknowledges it.
    Acknowledged,
}

/// A kind of place in the work of the servers.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub(super) struct Place {
    pub(super) stage: Stage,
    /// The fingerprint of the calls before and after it.
    pub(super) calls: u64,
}

/// When and where something has happened.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) struct Visit {
    pub(super) at: Duration,
    pub(super) node: NodeId,
}

/// How often a run has come to a kind of place, and a random one of these times.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) struct Visits {
    pub(super) count: u64,
    pub(super) sample: Visit,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
struct Program {
    is_server: bool,
    is_script: bool,
    starts: u64,
    /// It counts as starting before this time.
    starting_until: Duration,
    /// The place of its present life among [`Timeline::scripts`].
    life: Option<usize>,
    last_between_changes: Option<Duration>,
}

#[derive(Debug, Deserialize, Serialize)]
pub(in crate::hunt) struct Timeline {
    /// Decides which visits are kept.
    seed: u64,
    /// The end of the time with faults. Nothing after it can be aimed at.
    healing: Duration,
    programs: Vec<Program>,
    /// Whether a server has written to its disk since the last answer to a client.
    has_written: bool,
    has_answered: bool,
    pub(super) places: OrderedMap<Place, Visits>,
    /// The first start of each server.
    pub(super) first_starts: Vec<Visit>,
    /// The lives of the scripts, as far as they lie before the healing.
    pub(in crate::hunt) scripts: Vec<Range<Duration>>,
    pub(in crate::hunt) has_crashed_between_changes: bool,
}

impl Timeline {
    pub(in crate::hunt) fn new(case: &Case, seed: u64) -> Self {
        let mut programs = vec![Program::default(); case.scenario.cluster.nodes as usize];
        super::servers(case).into_iter().for_each(|node| programs[node.0 as usize].is_server = true);
        super::scripts(case).into_iter().for_each(|node| programs[node.0 as usize].is_script = true);
        Self {
            seed,
            healing: case.duration,
            programs,
            has_written: false,
            has_answered: false,
            places: OrderedMap::new(),
            first_starts: Vec::new(),
            scripts: Vec::new(),
            has_crashed_between_changes: false,
        }
    }

    pub(in crate::hunt) fn event(&mut self, now: Duration, node: NodeId, event: ProgramEvent) {
        match event {
            ProgramEvent::Started if now < self.healing => self.start(now, node),
            ProgramEvent::Started => {}
            ProgramEvent::Exited => self.end(now, node),
            // The fingerprint orders the places. One of the number itself would change which runs a seed gives.
            ProgramEvent::BetweenChanges(place) => {
                self.between_changes(now, node, fingerprint(place.to_string().as_str()))
            }
        }
    }

    pub(in crate::hunt) fn write(&mut self, node: NodeId) {
        self.has_written |= self.programs[node.0 as usize].is_server;
    }

    pub(in crate::hunt) fn reply(&mut self, now: Duration, node: NodeId) {
        for program in self.programs.iter_mut().filter(|program| program.starts == 1) {
            program.starting_until = Duration::ZERO;
        }
        // The writes before the first answer may be those of the start, and hold no data of a client.
        let is_first = !std::mem::replace(&mut self.has_answered, true);
        if std::mem::take(&mut self.has_written) && !is_first {
            self.visit(Place { stage: Stage::Acknowledged, calls: 0 }, Visit { at: now, node });
        }
    }

    pub(in crate::hunt) fn down(&mut self, now: Duration, node: NodeId) {
        let last = self.programs[node.0 as usize].last_between_changes;
        self.has_crashed_between_changes |= last.is_some_and(|at| now <= at + AT_ONCE);
        self.end(now, node);
    }

    fn start(&mut self, now: Duration, node: NodeId) {
        let program = &mut self.programs[node.0 as usize];
        program.starts += 1;
        program.starting_until = now + START_MAX;
        if program.is_server && program.starts == 1 {
            self.first_starts.push(Visit { at: now, node });
        }
        if program.is_script {
            program.life = Some(self.scripts.len());
            self.scripts.push(now..self.healing);
        }
    }

    fn end(&mut self, now: Duration, node: NodeId) {
        if let Some(life) = self.programs[node.0 as usize].life.take() {
            self.scripts[life].end = now.min(self.healing);
        }
    }

    fn between_changes(&mut self, now: Duration, node: NodeId, calls: u64) {
        let program = &mut self.programs[node.0 as usize];
        if !program.is_server {
            return;
        }
        program.last_between_changes = Some(now);
        let stage = match program.starts {
            _ if now >= program.starting_until => Stage::Running,
            1 => Stage::FirstStart,
            _ => Stage::Restart,
        };
        self.visit(Place { stage, calls }, Visit { at: now, node });
    }

    fn visit(&mut self, place: Place, visit: Visit) {
        let is_full = self.places.len() >= PLACES_MAX && !self.places.contains_key(&place);
        if is_full || visit.at + AT_ONCE >= self.healing {
            return;
        }
        let visits = self.places.entry(place).or_insert(Visits { count: 0, sample: visit });
        visits.count += 1;
        // Reservoir sampling: each visit so far is equally likely to be the kept one.
        if fingerprint(&(self.seed, place, visit.at.as_nanos())).is_multiple_of(visits.count) {
            visits.sample = visit;
        }
    }

    /// How often the run has come to these calls, at any stage.
    pub(super) fn frequency(&self, calls: u64) -> u64 {
        let stages = [Stage::FirstStart, Stage::Restart, Stage::Running];
        stages
            .into_iter()
            .filter_map(|stage| self.places.get(&Place { stage, calls }))
            .map(|it| it.count)
            .sum()
    }
}
