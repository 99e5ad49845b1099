//! Indexes for the search among many workers. They are derived from the workers, so they are neither stored nor compared: the first search
//! that needs one builds it.

use seedbed_contract::Dice;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::tie_index::TieIndex;
use crate::hub::builtin::node::share_in_use;
use crate::hub::state::workers::{Worker, WorkerMap};
use crate::trust::Identity;

/// The number of tags at which the index of tags is cleared. Users choose the tags of their tasks, so it needs a limit.
const INDEXED_TAGS_MAX: usize = 1_024;

/// The number by which a node policy compares workers. The lowest is best.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(in crate::hub) enum LoadScore {
    /// The share of cores that running and queued tasks need, for `least-loaded`.
    Load,
    /// The number of running and waiting copies, for `shortest-queue`.
    Copies,
}

impl LoadScore {
    pub(in crate::hub) fn of(self, worker: &Worker) -> u128 {
        match self {
            Self::Load => share_in_use(worker.taken_cores(), worker.capacity.cores),
            Self::Copies => (worker.copies.len() + worker.line.len()) as u128,
        }
    }

    fn new_tie_index(self, all: &WorkerMap) -> TieIndex {
        let mut ties = TieIndex::new();
        for (who, worker) in all.iter().filter(|(_, worker)| !worker.is_barred) {
            ties.set_score(*who, Some(self.of(worker)));
        }
        ties
    }
}

#[derive(Clone, Debug, Default)]
pub(in crate::hub) struct WorkerIndexes {
    /// All workers in the order of their identities; empty until a draw needs them.
    identities: Vec<Identity>,
    scores: Option<ScoreIndex>,
    /// The index of the workers with the lowest score, among those that are not blacklisted.
    ties: Option<(LoadScore, TieIndex)>,
    /// The workers whose queues hold more tasks than they have cores for.
    overloaded: Option<OrderedSet<Identity>>,
    /// The workers with each tag that a search has asked for.
    tagged: OrderedMap<String, OrderedSet<Identity>>,
}

#[derive(Clone, Debug)]
struct ScoreIndex {
    score: LoadScore,
    by_worker: OrderedMap<Identity, u128>,
    ranked: OrderedSet<(u128, Identity)>,
}

impl PartialEq for WorkerIndexes {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for WorkerIndexes {}

impl WorkerIndexes {
    pub(in crate::hub) fn update_load(&mut self, who: Identity, worker: Option<&Worker>) {
        if let Some(overloaded) = &mut self.overloaded {
            _ = if worker.is_some_and(Worker::is_overloaded) {
                overloaded.insert(who)
            } else {
                overloaded.remove(&who)
            };
        }
        if let Some((score, ties)) = &mut self.ties {
            ties.set_score(who, worker.filter(|worker| !worker.is_barred).map(|worker| score.of(worker)));
        }
        let Some(scores) = &mut self.scores else { return };
        let now = worker.map(|worker| scores.score.of(worker));
        let before = match now {
            Some(score) => scores.by_worker.insert(who, score),
            None => scores.by_worker.remove(&who),
        };
        if let Some(before) = before {
            scores.ranked.remove(&(before, who));
        }
        scores.ranked.extend(now.map(|score| (score, who)));
    }

    pub(in crate::hub) fn update_membership(&mut self, who: Identity, worker: Option<&Worker>) {
        if !self.identities.is_empty() {
            match (self.identities.binary_search(&who), worker) {
                (Ok(at), None) => _ = self.identities.remove(at),
                (Err(at), Some(_)) => self.identities.insert(at, who),
                _ => {}
            }
        }
        for (tag, workers) in self.tagged.iter_mut() {
            match worker.is_some_and(|worker| worker.capacity.tags.contains(tag)) {
                true => workers.insert(who),
                false => workers.remove(&who),
            };
        }
        self.update_load(who, worker);
    }

    pub(in crate::hub) fn overloaded_workers(&mut self, all: &WorkerMap) -> &OrderedSet<Identity> {
        let find = || all.iter().filter(|(_, worker)| worker.is_overloaded()).map(|(who, _)| *who).collect();
        self.overloaded.get_or_insert_with(find)
    }

    pub(in crate::hub) fn workers_with_tag(&mut self, tag: &str, all: &WorkerMap) -> &OrderedSet<Identity> {
        if !self.tagged.contains_key(tag) {
            if self.tagged.len() >= INDEXED_TAGS_MAX {
                self.tagged.clear();
            }
            let tagged = all.iter().filter(|(_, worker)| worker.capacity.tags.iter().any(|own| own == tag));
            self.tagged.insert(tag.into(), tagged.map(|(who, _)| *who).collect());
        }
        &self.tagged[tag]
    }

    pub(in crate::hub) fn draw_best_worker(
        &mut self,
        score: LoadScore,
        all: &WorkerMap,
        dice: &mut Dice<'_>,
    ) -> Option<Identity> {
        self.ties.take_if(|(indexed, _)| *indexed != score);
        let (_, ties) = self.ties.get_or_insert_with(|| (score, score.new_tie_index(all)));
        (ties.lowest_score_count() > 0).then(|| ties.nth(dice.below(ties.lowest_score_count().into()) as u32))
    }

    pub(in crate::hub) fn nth_worker(&mut self, rank: usize, all: &WorkerMap) -> Option<Identity> {
        if self.identities.is_empty() {
            self.identities.extend(all.keys());
        }
        self.identities.get(rank).copied()
    }

    pub(in crate::hub) fn rank_by(&mut self, score: LoadScore, all: &WorkerMap) {
        if self.scores.as_ref().is_none_or(|scores| scores.score != score) {
            self.scores = Some(ScoreIndex::build(score, all));
        }
    }

    /// The workers by the score of [`rank_by`](Self::rank_by), then by their identities.
    pub(in crate::hub) fn ranked_workers(&self) -> impl Iterator<Item = Identity> {
        self.scores.iter().flat_map(|scores| scores.ranked.iter().map(|(_, who)| *who))
    }

    pub(in crate::hub) fn is_consistent(&self, all: &WorkerMap) -> bool {
        (self.identities.is_empty() || self.identities.iter().eq(all.keys()))
            && self.ties.as_ref().is_none_or(|(score, ties)| {
                ties.lowest_score_count() == score.new_tie_index(all).lowest_score_count()
            })
            && self
                .scores
                .as_ref()
                .is_none_or(|scores| scores.ranked == ScoreIndex::build(scores.score, all).ranked)
    }
}

impl ScoreIndex {
    fn build(score: LoadScore, all: &WorkerMap) -> Self {
        let by_worker: OrderedMap<Identity, u128> =
            all.iter().map(|(who, worker)| (*who, score.of(worker))).collect();
        Self { score, ranked: by_worker.iter().map(|(who, score)| (*score, *who)).collect(), by_worker }
    }
}
