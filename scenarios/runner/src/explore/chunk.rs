//! Some states of one depth, and what one thread does with them: it lists their moves, hashes their successors, and keeps the
//! successors that have turned out to be new.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use foldhash::fast::FixedState;

use super::known::{Known, SHARDS, shard_of};
use super::moves::{Move, MoveKind, Rules, hash};
use super::search::{Outcome, ProbeList, Stop};
use crate::common::panics::caught;

/// Maximum number of states in a chunk.
pub(super) const STATES_MAX: usize = 256;

pub(super) struct Chunk {
    /// Its place among all chunks of the search.
    pub(super) number: u32,
    /// The states, one after the other.
    pub(super) words: Vec<u32>,
    pub(super) ends: Vec<u32>,
    /// One for each state.
    pub(super) probes: ProbeList,
}

/// A move from a state.
#[derive(Clone, Copy, Default)]
pub(super) struct Edge {
    /// The chunk of that state, and its place there.
    pub(super) chunk: u32,
    pub(super) state: u16,
    pub(super) by: Move,
}

/// Why the search ends, and the move that has shown it.
pub(super) struct Stopped {
    pub(super) why: Stop,
    pub(super) edge: Edge,
}

/// An event at a node in one of its states.
#[derive(Clone, Copy, Eq, Hash, PartialEq)]
pub(super) struct StepKey {
    pub(super) local: u32,
    pub(super) event: u32,
}

/// The outcomes of all steps that the model has taken.
#[derive(Default)]
pub(super) struct Steps {
    pub(super) places: HashMap<StepKey, Range<u32>, FixedState>,
    pub(super) outcomes: Vec<Outcome>,
}

/// The moves from the states of a chunk.
#[derive(Default)]
pub(super) struct Listed {
    /// Each with the places of its outcomes, if those are known.
    moves: Vec<(Edge, Option<Range<u32>>)>,
    /// The steps that the model has yet to take.
    pub(super) missing: Vec<(StepKey, Edge)>,
}

/// The successors of the states of a chunk.
pub(super) struct Successors {
    candidates: Vec<Candidate>,
    /// Their hashes, sorted by their shards. In each shard, they keep their order.
    hashes: Vec<u64>,
    shard_starts: [usize; SHARDS + 1],
    /// For each of those hashes, whether it is the first of its value.
    is_new: Vec<AtomicBool>,
    pub(super) transitions: u64,
}

/// A successor that may be new.
struct Candidate {
    edge: Edge,
    /// The place of the move's outcome. A loss has none.
    outcome: Option<u32>,
    /// The place of its hash.
    sorted: u32,
}

/// The new successors of a chunk.
#[derive(Default)]
pub(super) struct Kept {
    /// Each with the edge that leads to each of its states. They have no numbers yet.
    pub(super) chunks: Vec<(Chunk, Vec<Edge>)>,
    /// The new states in which all nodes have started.
    pub(super) states: u64,
    /// The safety properties that the probe would report as broken if the run ended in one of these states.
    pub(super) decided_at_end: Vec<&'static str>,
}

/// Does work that runs the protocol's code. The work notes each move before it tries it.
pub(super) fn guarded<T>(work: impl FnOnce(&mut Edge) -> Result<T, Stop>) -> Result<T, Stopped> {
    let mut edge = Edge::default();
    let done =
        caught(|| work(&mut edge)).unwrap_or_else(|words| Err(Stop::Violated("no-panic".into(), words)));
    done.map_err(|why| Stopped { why, edge })
}

fn state_at<'w>(words: &'w [u32], ends: &[u32], place: u16) -> &'w [u32] {
    let start = place.checked_sub(1).map_or(0, |before| ends[usize::from(before)]);
    &words[start as usize..ends[usize::from(place)] as usize]
}

fn step_key(rules: Rules<'_>, state: &[u32], by: Move) -> StepKey {
    StepKey { local: rules.locals(state)[usize::from(by.node)], event: by.event }
}

impl Chunk {
    pub(super) fn list_moves(&self, rules: Rules<'_>, steps: &Steps) -> Listed {
        let mut listed = Listed::default();
        for place in 0..self.ends.len() as u16 {
            let state = state_at(&self.words, &self.ends, place);
            rules.each_move(state, |by| {
                let (edge, key) = (Edge { chunk: self.number, state: place, by }, step_key(rules, state, by));
                let outcomes =
                    if by.kind == MoveKind::Loss { Some(0..0) } else { steps.places.get(&key).cloned() };
                if outcomes.is_none() {
                    listed.missing.push((key, edge));
                }
                listed.moves.push((edge, outcomes));
            });
        }
        listed
    }

    /// Shows each move to a copy of its probe. The model must have taken the missing steps.
    pub(super) fn successors(
        &mut self,
        listed: Listed,
        rules: Rules<'_>,
        steps: &Steps,
        depth: u32,
    ) -> Result<Successors, Stopped> {
        let (mut candidates, mut hashes) =
            (Vec::with_capacity(listed.moves.len()), Vec::with_capacity(listed.moves.len()));
        let (mut transitions, mut successor) = (0, Vec::new());
        guarded(|trying| {
            let mut observer = rules.model.observer(&mut self.probes, depth);
            for of_state in listed.moves.chunk_by(|(one, _), (other, _)| one.state == other.state) {
                let probe = of_state[0].0.state;
                let (state, own_memory) =
                    (state_at(&self.words, &self.ends, probe), observer.memory(probe.into()));
                for (edge, outcomes) in of_state {
                    *trying = *edge;
                    let places =
                        outcomes.as_ref().unwrap_or_else(|| &steps.places[&step_key(rules, state, edge.by)]);
                    for place in
                        places.clone().map(Some).chain((edge.by.kind == MoveKind::Loss).then_some(None))
                    {
                        transitions += u64::from(rules.has_started(state));
                        let outcome = place.map(|place| &steps.outcomes[place as usize]);
                        rules.follow(state, edge.by, outcome, &mut successor);
                        let memory = match outcome.and_then(|outcome| outcome.seen) {
                            None if successor == state => continue,
                            None => own_memory,
                            Some(seen) => {
                                observer.memory_after(probe.into(), seen, rules.locals(&successor))?
                            }
                        };
                        candidates.push(Candidate { edge: *edge, outcome: place, sorted: 0 });
                        hashes.push(hash(&successor, memory));
                    }
                }
            }
            Ok(())
        })?;
        Ok(Successors::sorted(candidates, &hashes, transitions))
    }

    /// Makes the new successors, each with its probe, and judges the conditions in them.
    pub(super) fn keep(
        mut self,
        successors: Successors,
        rules: Rules<'_>,
        steps: &Steps,
        depth: u32,
    ) -> Result<Kept, Stopped> {
        let is_new =
            |candidate: &&Candidate| successors.is_new[candidate.sorted as usize].load(Ordering::Relaxed);
        let new: Vec<&Candidate> = successors.candidates.iter().filter(is_new).collect();
        // Parts of equal size keep the chunks of later depths from becoming small.
        let size = new.len().div_ceil(new.len().div_ceil(STATES_MAX).max(1)).max(1);
        let (mut kept, mut successor) = (Kept::default(), Vec::new());
        guarded(|trying| {
            let mut observer = rules.model.observer(&mut self.probes, depth);
            for part in new.chunks(size) {
                let (mut words, mut ends) = (Vec::new(), Vec::with_capacity(part.len()));
                for Candidate { edge, outcome, .. } in part {
                    *trying = *edge;
                    let outcome = outcome.map(|place| &steps.outcomes[place as usize]);
                    rules.follow(
                        state_at(&self.words, &self.ends, edge.state),
                        edge.by,
                        outcome,
                        &mut successor,
                    );
                    let (seen, has_started) =
                        (outcome.and_then(|outcome| outcome.seen), rules.has_started(&successor));
                    observer.keep(edge.state.into(), seen, rules.locals(&successor), has_started)?;
                    kept.states += u64::from(has_started);
                    words.extend_from_slice(&successor);
                    ends.push(words.len() as u32);
                }
                let chunk = Chunk { number: 0, words, ends, probes: observer.take_kept() };
                kept.chunks.push((chunk, part.iter().map(|candidate| candidate.edge).collect()));
            }
            kept.decided_at_end = observer.decided_at_end().into();
            Ok(kept)
        })
    }
}

impl Successors {
    /// A counting sort.
    fn sorted(mut candidates: Vec<Candidate>, unsorted: &[u64], transitions: u64) -> Self {
        let mut shard_starts = [0; SHARDS + 1];
        unsorted.iter().for_each(|hash| shard_starts[shard_of(*hash) + 1] += 1);
        (0..SHARDS).for_each(|shard| shard_starts[shard + 1] += shard_starts[shard]);
        let (mut hashes, mut next) = (vec![0; unsorted.len()], shard_starts);
        for (candidate, hash) in candidates.iter_mut().zip(unsorted) {
            let place = &mut next[shard_of(*hash)];
            (hashes[*place], candidate.sorted) = (*hash, *place as u32);
            *place += 1;
        }
        let is_new = unsorted.iter().map(|_| AtomicBool::new(false)).collect();
        Self { candidates, hashes, shard_starts, is_new, transitions }
    }

    /// Adds the hashes of one shard to its table, and marks those that are new.
    pub(super) fn add_to(&self, known: &mut Known, shard: usize) {
        let places = self.shard_starts[shard]..self.shard_starts[shard + 1];
        // These reads wait for memory together, and the insertions then find their places in the cache.
        std::hint::black_box(
            self.hashes[places.clone()].iter().filter(|hash| known.has_at_once(**hash)).count(),
        );
        for place in places.filter(|place| known.insert(self.hashes[*place])) {
            self.is_new[place].store(true, Ordering::Relaxed);
        }
    }
}
