//! The breadth-first search through the states of a world.

use std::collections::HashMap;
use std::ops::Range;

use foldhash::fast::FixedState;
use seedbed_sim::Digest;

use super::known::Known;
use crate::run::caught;
use crate::scenario::ExploreSpec;

/// What can happen to a node, besides the inputs that a model has numbered.
pub(super) const START: u32 = u32::MAX;
pub(super) const SYNC: u32 = u32::MAX - 1;
pub(super) const CRASH: u32 = u32::MAX - 2;

/// A state begins with the nodes that have started, and the timeouts and crashes that are left. The nodes follow, and then the
/// messages and commands under way, in ascending order.
const STARTED: usize = 0;
const TIMERS: usize = 1;
const CRASHES: usize = 2;
const NODES: usize = 3;
const UNLIMITED: u32 = u32::MAX;
/// The most numbers in all states of one depth: 2 GiB.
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

/// Why a search cannot go on.
#[derive(Debug)]
pub enum Stop {
    /// A check, and what its probe has seen.
    Violated(String, String),
    /// The protocol does something that such a world lacks.
    Refused(String),
}

/// A protocol with its probe, by numbers. Each state of the present depth has a probe.
#[doc(hidden)]
pub trait Model {
    /// The nodes before they start, and the commands.
    fn begin(&mut self) -> (Vec<u32>, Vec<u32>);
    /// The timers that a node has set, and whether it has a write to sync.
    fn enabled(&self, local: u32) -> (&[u32], bool);
    /// The node that gets an input, and whether the network carries it.
    fn address(&self, input: u32) -> (usize, bool);
    /// All ways in which a node can handle an event.
    fn step(&mut self, local: u32, event: u32) -> Result<Vec<Outcome>, Stop>;
    /// Shows a step to a copy of a probe. Returns a hash of the copy's memory.
    fn observe(&mut self, probe: usize, seen: Option<usize>, nodes: &[u32], depth: u32) -> Result<u64, Stop>;
    /// Asks that copy about the conditions, if all nodes have started, and keeps it for the next depth.
    fn keep(&mut self, nodes: &[u32], depth: u32, has_started: bool) -> Result<(), Stop>;
    /// Goes on with the probes that were kept.
    fn descend(&mut self);
    /// An event in words.
    fn describe(&self, event: u32) -> String;
    /// The checks that it judges.
    fn checks(&self) -> Vec<String>;
    /// Whether the probe remembers something, and does not say what.
    fn hides_memory(&self) -> bool;
}

/// The result of a search.
#[derive(Debug, Default)]
pub struct Explored {
    /// The different states in which all nodes have started.
    pub states: u64,
    /// The steps that were tried from them, also those that lead to a known state.
    pub transitions: u64,
    /// All orders of up to so many events were tried.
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

#[derive(Clone, Copy)]
struct Move {
    node: u32,
    event: u32,
    /// The network loses the message.
    is_loss: bool,
}

/// A move from a state.
#[derive(Clone, Copy)]
struct Edge {
    /// The number of that state. The first state has 0.
    from: u32,
    by: Move,
}

/// A successor that may be new.
struct Candidate {
    by: Move,
    /// The number of the move's outcome. A loss has none.
    outcome: Option<usize>,
    hash: u64,
}

/// The states of one depth, one after the other.
#[derive(Default)]
struct Level {
    words: Vec<u32>,
    ends: Vec<usize>,
}

struct Search<'a> {
    model: &'a mut dyn Model,
    spec: &'a ExploreSpec,
    nodes: usize,
    /// The outcomes of each state of a node and event.
    steps: HashMap<u64, Range<usize>, FixedState>,
    outcomes: Vec<Outcome>,
    /// As in TLC, a hash of 64 bits stands for a state.
    known: Known,
    /// For each state, the one before it and the move from there.
    parents: Vec<Edge>,
    next: Level,
    /// The successors of one state. The list is kept only for its memory.
    candidates: Vec<Candidate>,
    successor: Vec<u32>,
    depth: u32,
    /// The move that is being tried.
    trying: Edge,
    explored: Explored,
}

/// Tries all orders of events, until a check is violated or a bound is reached.
///
/// # Errors
/// If the protocol needs a clock, blobs or jobs.
pub fn explore(model: &mut dyn Model, spec: &ExploreSpec) -> Result<Explored, String> {
    let trying = Edge { from: 0, by: Move { node: 0, event: START, is_loss: false } };
    let mut search = Search {
        model,
        spec,
        nodes: 0,
        steps: HashMap::default(),
        outcomes: Vec::new(),
        known: Known::new(),
        candidates: Vec::new(),
        parents: vec![trying],
        next: Level::default(),
        successor: Vec::new(),
        depth: 0,
        trying,
        explored: Explored::default(),
    };
    let ended =
        caught(|| search.run()).unwrap_or_else(|message| Err(Stop::Violated("no-panic".into(), message)));
    let counterexample = match ended {
        Ok(()) => None,
        Err(Stop::Violated(check, message)) => Some(Counterexample { check, message, events: search.path() }),
        Err(Stop::Refused(why)) => return Err(why),
    };
    Ok(Explored {
        checks: search.model.checks(),
        may_miss: search.model.hides_memory(),
        counterexample,
        ..search.explored
    })
}

fn hash(state: &[u32], memory: u64) -> u64 {
    let (mut digest, (fours, rest)) = (Digest::new(memory), state.as_chunks::<4>());
    let mut last = [u32::MAX; 4];
    last[..rest.len()].copy_from_slice(rest);
    for [a, b, c, d] in fours.iter().chain([&last]).map(|four| four.map(u64::from)) {
        digest.fold(a << 32 | b, c << 32 | d);
    }
    digest.value()
}

impl Search<'_> {
    fn run(&mut self) -> Result<(), Stop> {
        let (nodes, commands) = self.model.begin();
        self.nodes = nodes.len();
        let words =
            [&[0, self.spec.timers.unwrap_or(UNLIMITED), self.spec.crashes][..], &nodes, &commands].concat();
        let (mut level, mut first, mut moves) = (Level { ends: vec![words.len()], words }, 0, Vec::new());
        while !level.ends.is_empty() {
            self.explored.depth = self.depth.saturating_sub(self.nodes as u32);
            if self.depth >= self.nodes as u32 && Some(self.explored.depth) == self.spec.depth {
                return Ok(());
            }
            self.depth += 1;
            let mut start = 0;
            for (probe, &end) in level.ends.iter().enumerate() {
                if self.parents.len() > self.spec.states as usize || self.next.words.len() > LEVEL_MAX {
                    return Ok(());
                }
                let state = &level.words[std::mem::replace(&mut start, end)..end];
                self.list_moves(state, &mut moves);
                self.trying.from = (first + probe) as u32;
                self.expand(state, probe, &moves)?;
            }
            first += level.ends.len();
            level = std::mem::take(&mut self.next);
            self.model.descend();
        }
        self.explored.is_complete = true;
        Ok(())
    }

    fn list_moves(&self, state: &[u32], moves: &mut Vec<Move>) {
        moves.clear();
        let mut add = |node: usize, event, is_loss| moves.push(Move { node: node as u32, event, is_loss });
        // Messages wait, so the order of the starts makes no difference.
        if (state[STARTED] as usize) < self.nodes {
            return add(state[STARTED] as usize, START, false);
        }
        let (nodes, under_way) = state[NODES..].split_at(self.nodes);
        for equal in under_way.chunk_by(u32::eq) {
            let (node, is_message) = self.model.address(equal[0]);
            add(node, equal[0], false);
            if is_message && self.spec.lossy {
                add(node, equal[0], true);
            }
        }
        for (node, local) in nodes.iter().enumerate() {
            let (timers, has_unsynced) = self.model.enabled(*local);
            if state[TIMERS] > 0 {
                for timer in timers {
                    add(node, *timer, false);
                }
            }
            if has_unsynced {
                add(node, SYNC, false);
            }
            if state[CRASHES] > 0 {
                add(node, CRASH, false);
            }
        }
    }

    /// Judges all moves from a state, and keeps the successors that are new.
    fn expand(&mut self, state: &[u32], probe: usize, moves: &[Move]) -> Result<(), Stop> {
        let memory = self.model.observe(probe, None, &[], self.depth)?;
        let mut candidates = std::mem::take(&mut self.candidates);
        for &next in moves {
            self.trying.by = next;
            // A loss is no step: it has one successor, and no outcome.
            let outcomes = if next.is_loss { 0..0 } else { self.outcomes_of(state, next)? };
            for outcome in outcomes.map(Some).chain(next.is_loss.then_some(None)) {
                self.explored.transitions += u64::from(state[STARTED] as usize == self.nodes);
                let memory = match self.follow(state, next, outcome) {
                    None if self.successor == state => continue,
                    None => memory,
                    seen => {
                        self.model.observe(probe, seen, &self.successor[NODES..][..self.nodes], self.depth)?
                    }
                };
                candidates.push(Candidate { by: next, outcome, hash: hash(&self.successor, memory) });
            }
        }
        candidates.retain(|candidate| !self.known.has_at_once(candidate.hash));
        for Candidate { by: next, outcome, hash } in candidates.drain(..) {
            if self.known.insert(hash) {
                self.trying.by = next;
                let seen = self.follow(state, next, outcome);
                self.keep(probe, seen)?;
            }
        }
        self.candidates = candidates;
        Ok(())
    }

    fn outcomes_of(&mut self, state: &[u32], next: Move) -> Result<Range<usize>, Stop> {
        let (local, first) = (state[NODES + next.node as usize], self.outcomes.len());
        let key = u64::from(local) << 32 | u64::from(next.event);
        if let Some(known) = self.steps.get(&key) {
            return Ok(known.clone());
        }
        self.outcomes.extend(self.model.step(local, next.event)?);
        Ok(self.steps.entry(key).or_insert(first..self.outcomes.len()).clone())
    }

    /// Makes the successor of a state. Returns what the probe sees of the move.
    fn follow(&mut self, state: &[u32], next: Move, outcome: Option<usize>) -> Option<usize> {
        self.consume(state, next);
        let (Outcome { local, sent, seen }, messages) = (&self.outcomes[outcome?], NODES + self.nodes);
        self.successor[NODES + next.node as usize] = *local;
        for message in sent {
            match self.successor[messages..].binary_search(message) {
                Ok(_) if self.spec.duplicates => {}
                Ok(at) | Err(at) => self.successor.insert(messages + at, *message),
            }
        }
        *seen
    }

    /// Begins the successor of a state: without what the move uses up.
    fn consume(&mut self, state: &[u32], next: Move) {
        self.successor.clear();
        self.successor.extend_from_slice(state);
        let messages = NODES + self.nodes;
        match (next.event, state[messages..].binary_search(&next.event)) {
            (START, _) => self.successor[STARTED] += 1,
            (CRASH, _) => self.successor[CRASHES] -= 1,
            (SYNC, _) => {}
            (event, Ok(_)) if self.spec.duplicates && !next.is_loss && self.model.address(event).1 => {}
            (_, Ok(at)) => _ = self.successor.remove(messages + at),
            (_, Err(_)) => self.successor[TIMERS] -= u32::from(state[TIMERS] != UNLIMITED),
        }
    }

    /// Keeps the successor, with its probe.
    fn keep(&mut self, probe: usize, seen: Option<usize>) -> Result<(), Stop> {
        let nodes = &self.successor[NODES..][..self.nodes];
        self.model.observe(probe, seen, nodes, self.depth)?;
        let has_started = self.successor[STARTED] as usize == self.nodes;
        self.explored.states += u64::from(has_started);
        self.model.keep(nodes, self.depth, has_started)?;
        self.parents.push(self.trying);
        self.next.words.extend_from_slice(&self.successor);
        self.next.ends.push(self.next.words.len());
        Ok(())
    }

    /// The moves up to the one that is being tried.
    fn path(&self) -> Vec<String> {
        let before = |edge: &Edge| (edge.from > 0).then(|| self.parents[edge.from as usize]);
        let moves: Vec<_> = std::iter::successors(Some(self.trying), before).collect();
        let words = |Move { node, event, is_loss }| match event {
            START => None,
            SYNC => Some(format!("n{node} syncs a write")),
            CRASH => Some(format!("n{node} crashes, and starts again")),
            _ => Some(format!(
                "n{node} {} {}",
                if is_loss { "misses" } else { "gets" },
                self.model.describe(event)
            )),
        };
        moves.into_iter().rev().map(|edge| edge.by).filter_map(words).collect()
    }
}
