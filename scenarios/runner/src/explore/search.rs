//! The breadth-first search through the states of a world.

use std::any::Any;
use std::collections::VecDeque;

use rayon::prelude::*;

use super::chunk::{Chunk, Edge, Listed, StepKey, Steps, Stopped, Successors, guarded};
use super::known::{Known, SHARDS};
use super::moves::{CRASH, MoveKind, Rules, START, SYNC, first_state};
use crate::scenario::ExploreSpec;

/// The number of states that the threads take between two meetings.
const BATCH_STATES: u64 = 16_384;
/// Near the bound on states, a batch is at most this fraction of the states that are left, because each has several successors.
const BATCHES_TO_BOUND: u64 = 8;
/// Maximum count of numbers in all states of one depth: 2 GiB.
const LEVEL_MAX: usize = 1 << 29;

/// One way in which a step can end.
#[derive(Debug)]
pub struct Outcome {
    /// The next state of the node.
    pub(super) local: u32,
    pub(super) sent: Vec<u32>,
    /// The number under which the model keeps what the probe sees of the step, if it sees anything.
    pub(super) seen: Option<usize>,
}

/// Why a search cannot continue.
#[derive(Debug)]
pub enum Stop {
    /// A check, and what its probe has seen.
    Violated(String, String),
    /// The protocol does something that such a world lacks.
    Refused(String),
}

/// What can happen to a node in one of its states, besides messages, commands and crashes.
#[derive(Debug, Default)]
pub struct Enabled {
    /// The timers that count as timeouts.
    pub(super) timeouts: Vec<u32>,
    /// The timers whose sync has ended, and the sync of a write.
    pub(super) own: Vec<u32>,
}

/// Probes, whose type only the model knows.
pub(super) type ProbeList = Box<dyn Any + Send>;
/// The outcomes of a step before they have numbers. Only the model knows their type.
pub(super) type Unnumbered = Box<dyn Any + Send>;

/// A protocol with its probe, by numbers.
#[doc(hidden)]
pub trait Model: Sync {
    /// The nodes before they start, the commands, and a list with the first probe.
    fn begin(&mut self) -> (Vec<u32>, Vec<u32>, ProbeList);
    /// What can happen to a node in this state.
    fn enabled(&self, local: u32) -> &Enabled;
    /// The node that gets an input, and whether the network carries it.
    fn address(&self, input: u32) -> (usize, bool);
    /// All ways in which a node can handle an event.
    fn step(&self, local: u32, event: u32) -> Result<Unnumbered, Stop>;
    /// Gives numbers to the new states and messages of a step.
    fn number(&mut self, outcomes: Unnumbered) -> Vec<Outcome>;
    /// Shows the steps that lead to this depth to copies of these probes.
    fn observer<'a>(&'a self, probes: &'a mut ProbeList, depth: u32) -> Box<dyn Observer + 'a>;
    /// Stops judging safety properties that the probe decides when a run ends.
    fn leave_unjudged(&mut self, promises: &[&'static str]);
    /// An event in words.
    fn describe(&self, event: u32) -> String;
    /// The checks that it judges.
    fn checks(&self) -> Vec<String>;
    /// Whether the probe remembers something, and does not say what.
    fn hides_memory(&self) -> bool;
}

/// Works with one list of probes, on one thread. `nodes` are the states of all nodes after a step.
pub trait Observer {
    /// A hash of a probe's memory.
    fn memory(&self, probe: usize) -> u64;
    /// The same for a copy that has seen a step.
    fn memory_after(&mut self, probe: usize, seen: usize, nodes: &[u32]) -> Result<u64, Stop>;
    /// Keeps such a copy, and asks it about the conditions if all nodes have started.
    fn keep(
        &mut self,
        probe: usize,
        seen: Option<usize>,
        nodes: &[u32],
        has_started: bool,
    ) -> Result<(), Stop>;
    /// The copies that it has kept since the last call.
    fn take_kept(&mut self) -> ProbeList;
    /// The safety properties that a kept copy would report as broken if the run ended.
    fn decided_at_end(&self) -> &[&'static str];
}

/// The result of a search.
#[derive(Debug, Default)]
pub struct Explored {
    /// The different states in which all nodes have started.
    pub states: u64,
    /// The steps that were tried from them, also those that lead to a known state.
    pub transitions: u64,
    /// All orders of up to this number of events were tried.
    pub depth: u32,
    /// Whether no state is left.
    pub is_complete: bool,
    /// The checks that were judged.
    pub checks: Vec<String>,
    /// Whether states with different pasts were merged, although the probe may tell them apart.
    pub may_miss: bool,
    /// One of the shortest ways to violate a check.
    pub counterexample: Option<Counterexample>,
}

/// A run that violates a check.
#[derive(Debug)]
pub struct Counterexample {
    /// The check.
    pub check: String,
    /// What the probe has seen.
    pub message: String,
    /// The events after the start, in words.
    pub events: Vec<String>,
}

struct Search<'a> {
    model: &'a mut dyn Model,
    spec: &'a ExploreSpec,
    nodes: usize,
    steps: Steps,
    /// As in TLC, a hash of 64 bits stands for a state.
    known: Vec<Known>,
    /// For each state of each chunk, the move that has first led to it. The first chunk has only the first state, and none.
    parents: Vec<Vec<Edge>>,
    /// The chunks of the next depth, and the numbers in their states.
    next: VecDeque<Chunk>,
    next_words: usize,
    depth: u32,
    explored: Explored,
}

/// Tries all orders of events, until a check is violated or a bound is reached. It works on the threads of the present pool.
///
/// # Errors
/// If the protocol needs a clock, blobs or jobs.
pub fn explore(model: &mut dyn Model, spec: &ExploreSpec) -> Result<Explored, String> {
    let mut search = Search {
        model,
        spec,
        nodes: 0,
        steps: Steps::default(),
        known: (0..SHARDS).map(|_| Known::new()).collect(),
        parents: vec![Vec::new()],
        next: VecDeque::new(),
        next_words: 0,
        depth: 0,
        explored: Explored::default(),
    };
    let counterexample = match search.run() {
        Ok(()) => None,
        Err(Stopped { why: Stop::Violated(check, message), edge }) => {
            Some(Counterexample { check, message, events: search.path(edge) })
        }
        Err(Stopped { why: Stop::Refused(why), .. }) => return Err(why),
    };
    Ok(Explored {
        checks: search.model.checks(),
        may_miss: search.model.hides_memory(),
        counterexample,
        ..search.explored
    })
}

/// All results, or the first error among them. Rayon's own `collect` would return any error.
fn in_order<T>(results: Vec<Result<T, Stopped>>) -> Result<Vec<T>, Stopped> {
    results.into_iter().collect()
}

impl Search<'_> {
    fn run(&mut self) -> Result<(), Stopped> {
        let (nodes, commands, probes) = guarded(|_| Ok(self.model.begin()))?;
        self.nodes = nodes.len();
        let words = first_state(self.spec, &nodes, &commands);
        let mut level = VecDeque::from([Chunk { number: 0, ends: vec![words.len() as u32], words, probes }]);
        while !level.is_empty() {
            self.explored.depth = self.depth.saturating_sub(self.nodes as u32);
            if self.depth >= self.nodes as u32 && Some(self.explored.depth) == self.spec.depth {
                return Ok(());
            }
            self.depth += 1;
            while !level.is_empty() {
                let Some(states_left) = u64::from(self.spec.states).checked_sub(self.explored.states) else {
                    return Ok(());
                };
                if self.next_words > LEVEL_MAX {
                    return Ok(());
                }
                let (mut batch, mut states) = (Vec::new(), 0);
                while states <= BATCH_STATES.min(states_left / BATCHES_TO_BOUND)
                    && let Some(chunk) = level.pop_front()
                {
                    states += chunk.ends.len() as u64;
                    batch.push(chunk);
                }
                self.expand(batch)?;
            }
            (level, self.next_words) = (std::mem::take(&mut self.next), 0);
        }
        self.explored.is_complete = true;
        Ok(())
    }

    /// Judges all moves from these states, and keeps the successors that are new.
    fn expand(&mut self, mut batch: Vec<Chunk>) -> Result<(), Stopped> {
        let (spec, nodes, depth) = (self.spec, self.nodes, self.depth);
        let (rules, steps) = (Rules { model: self.model, spec, nodes }, &self.steps);
        let listed: Vec<Listed> =
            batch.par_iter_mut().with_max_len(1).map(|chunk| chunk.list_moves(rules, steps)).collect();
        self.take_missing_steps(&listed)?;

        let (rules, steps) = (Rules { model: self.model, spec, nodes }, &self.steps);
        let with_moves = batch.par_iter_mut().zip(listed).with_max_len(1);
        let successors: Vec<Successors> = in_order(
            with_moves.map(|(chunk, listed)| chunk.successors(listed, rules, steps, depth)).collect(),
        )?;
        self.explored.transitions += successors.iter().map(|it| it.transitions).sum::<u64>();

        // Each table takes the chunks in their order, so the first of several equal successors is always the same one.
        let tables = self.known.par_iter_mut().enumerate().with_max_len(1);
        tables.for_each(|(shard, known)| successors.iter().for_each(|it| it.add_to(known, shard)));

        let with_successors = batch.into_par_iter().zip(successors).with_max_len(1);
        for kept in in_order(
            with_successors.map(|(chunk, successors)| chunk.keep(successors, rules, steps, depth)).collect(),
        )? {
            self.explored.states += kept.states;
            self.model.leave_unjudged(&kept.decided_at_end);
            for (chunk, edges) in kept.chunks {
                self.next_words += chunk.words.len();
                self.next.push_back(Chunk { number: self.parents.len() as u32, ..chunk });
                self.parents.push(edges);
            }
        }
        Ok(())
    }

    fn take_missing_steps(&mut self, listed: &[Listed]) -> Result<(), Stopped> {
        let mut missing: Vec<(StepKey, Edge)> = Vec::new();
        for (key, edge) in listed.iter().flat_map(|listed| &listed.missing) {
            if self.steps.places.insert(*key, 0..0).is_none() {
                missing.push((*key, *edge));
            }
        }
        let model = &*self.model;
        let take = |(key, edge): &(StepKey, Edge)| {
            guarded(|trying| {
                *trying = *edge;
                model.step(key.local, key.event)
            })
        };
        for ((key, _), outcomes) in missing.iter().zip(in_order(missing.par_iter().map(take).collect())?) {
            let first = self.steps.outcomes.len() as u32;
            self.steps.outcomes.extend(self.model.number(outcomes));
            self.steps.places.insert(*key, first..self.steps.outcomes.len() as u32);
        }
        Ok(())
    }

    /// The moves up to this one, in words.
    fn path(&self, last: Edge) -> Vec<String> {
        let before = |edge: &Edge| self.parents[edge.chunk as usize].get(usize::from(edge.state)).copied();
        // The first state has only a start, so an edge from it needs no words. Nor does a panic before any move.
        let edges: Vec<Edge> =
            std::iter::successors(Some(last), before).filter(|edge| edge.chunk > 0).collect();
        let words = |Edge { by, .. }: Edge| match (by.kind, by.event) {
            (MoveKind::Own, START) => None,
            (MoveKind::Own, SYNC) => Some(format!("n{} syncs a write", by.node)),
            (MoveKind::Own, CRASH) => Some(format!("n{} crashes, and starts again", by.node)),
            (MoveKind::Loss, event) => Some(format!("n{} misses {}", by.node, self.model.describe(event))),
            (_, event) => Some(format!("n{} gets {}", by.node, self.model.describe(event))),
        };
        edges.into_iter().rev().filter_map(words).collect()
    }
}
