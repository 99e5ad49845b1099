//! The search for the worker that gets a task.
//!
//! Up to `candidates` workers, the node policy compares all that can take the task. In a larger cluster, the result is still that
//! of comparing all, but most policies get it faster:
//!
//! | policy | search |
//! | :-- | :-- |
//! | `random`, `power-of-d` | draws among all workers, until it has enough that can take the task |
//! | `round-robin` | the next suitable identity |
//! | `least-loaded`, `shortest-queue` | draws among the best workers of an index by score, or takes the first suitable one |
//! | all others | compares all |
//!
//! If few workers have a tag that the task needs, a built-in policy compares only these.
//! Before version 6 of the decisions, a policy compared the first `candidates` workers of a search that began with the free ones.

use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::settings::Bytes;
use smallvec::SmallVec;

use super::worker_indexes::LoadScore;
use super::worker_queue::Binding;
use crate::hub::Transition;
use crate::hub::builtin::node::{Candidate, NodePolicy};
use crate::hub::entry::TaskId;
use crate::hub::state::Task;
use crate::hub::state::workers::{SearchOrder, Worker};
use crate::trust::Identity;

/// The number of draws in a row without a suitable worker after which the hub lists the suitable ones, and draws among these.
const FAILED_DRAWS_MAX: usize = 64;
/// The maximum number of draws among the workers with the best score, which may all be unsuitable. Then the hub lists the workers.
const TIE_DRAWS_MAX: usize = 8;
/// The number of free workers up to which comparing them all is faster than any search.
const LINEAR_SCAN_WORKERS_MAX: usize = 4;

type Candidates = SmallVec<Candidate, 4>;

pub(in crate::hub) enum SearchResult {
    Worker(Identity),
    /// No worker gets the task now.
    Nobody,
    /// No worker has capacity for any task of this task's sub-queue.
    NoCapacity,
}

struct CandidateList {
    candidates: Candidates,
    /// Whether no trusted worker has capacity for the task, not even one that has already had it.
    is_full: bool,
}

impl Transition<'_> {
    /// Finds the worker for the next copy of a task. `among` restricts the choice.
    pub(in crate::hub) fn find_worker(
        &mut self,
        id: TaskId,
        among: Option<&OrderedSet<Identity>>,
    ) -> SearchResult {
        let Some(task) = self.state.tasks.get(&id) else { return SearchResult::Nobody };
        let uses_dynamic_list = self.uses_dynamic_list(task);
        let limit = self.rules.hub.candidates as usize;
        let is_large = self.rules.considers_all_workers() && self.state.workers.len() > limit;
        let mut listed = if !is_large {
            let walk = self.search_order();
            self.list_candidates(id, among, walk, limit)
        } else if among.is_some() || uses_dynamic_list {
            self.all_candidates(id, among)
        } else if self.has_custom_node_policy() {
            self.candidates_for_custom_policy(id, limit)
        } else if let Some(tagged) = self.workers_with_rare_tag(id, limit) {
            self.all_candidates(id, Some(&tagged))
        } else if let Some(who) = self.choose_without_listing(id) {
            return SearchResult::Worker(who);
        } else {
            self.all_candidates(id, None)
        };
        self.compared_workers += listed.candidates.len();
        if self.binding != self.rules.hub.binding {
            // Late binding chooses among the workers with free capacity, as long as there are any.
            let needs = &self.state.tasks[&id].spec.needs;
            if listed.candidates.iter().any(|it| it.wait_time(needs).is_zero()) {
                listed.candidates.retain(|it| it.wait_time(needs).is_zero());
            }
        }

        let chosen = if self.has_custom_node_policy() && !uses_dynamic_list {
            self.custom_worker_choice(id, &mut listed.candidates)
        } else {
            self.built_in_choice(id, &listed.candidates, uses_dynamic_list)
        };
        match chosen {
            Some(who) => SearchResult::Worker(who),
            None if among.is_none() && listed.is_full => SearchResult::NoCapacity,
            None => SearchResult::Nobody,
        }
    }

    fn built_in_choice(&mut self, id: TaskId, candidates: &[Candidate], by_finish: bool) -> Option<Identity> {
        let needs = &self.state.tasks.get(&id)?.spec.needs;
        if by_finish {
            let end = |it: &Candidate| it.wait_time(needs) + it.transfer + it.takes;
            return candidates.iter().min_by_key(|it| (end(it), it.who)).map(|it| it.who);
        }
        let hub = &self.rules.hub;
        match hub.node {
            NodePolicy::ShortestQueue | NodePolicy::LeastLoaded | NodePolicy::PowerOfD
                if self.rules.breaks_ties_randomly() =>
            {
                hub.node.choose_with_random_ties(candidates, hub.choices, &mut self.dice)
            }
            policy => policy.choose(needs, candidates, hub.choices, self.state.workers.last, &mut self.dice),
        }
    }

    fn workers_with_rare_tag(&mut self, id: TaskId, limit: usize) -> Option<OrderedSet<Identity>> {
        let task = self.state.tasks.get(&id).filter(|_| self.rules.searches_by_tag())?;
        self.state.workers.with_rare_tag(&task.spec.needs.tags, limit)
    }

    /// Chooses a worker by a built-in policy without listing all workers. Returns `None` if all workers must be listed.
    fn choose_without_listing(&mut self, id: TaskId) -> Option<Identity> {
        if self.has_few_free_workers(id) {
            return None;
        }
        let score = match self.node_policy {
            NodePolicy::Random => return self.draw_worker(id, &[]),
            NodePolicy::PowerOfD => {
                let drawn: Option<SmallVec<Identity, 4>> =
                    (0..self.rules.hub.choices).map(|_| self.draw_worker(id, &[])).collect();
                let load = |who: &Identity| self.state.workers.worker(*who).map(|it| LoadScore::Load.of(it));
                // Among workers with equal load, the first one drawn is a random one.
                let tie_breaker = |who: &Identity| (!self.rules.breaks_ties_randomly()).then_some(*who);
                return drawn?.into_iter().min_by_key(|who| (load(who), tie_breaker(who)));
            }
            NodePolicy::RoundRobin => return self.round_robin_workers(id).next(),
            NodePolicy::LeastLoaded => LoadScore::Load,
            NodePolicy::ShortestQueue => LoadScore::Copies,
            NodePolicy::Districloud | NodePolicy::BestFit | NodePolicy::Spread | NodePolicy::Locality => {
                return None;
            }
        };
        if self.rules.breaks_ties_randomly() {
            return (0..TIE_DRAWS_MAX).find_map(|_| {
                self.state.workers.draw_best(score, &mut self.dice).filter(|who| self.can_take_task(id, *who))
            });
        }
        self.state.workers.rank_by(score);
        self.state.workers.ranked().find(|who| self.can_take_task(id, *who))
    }

    /// The candidates that a custom node policy sees in a large cluster: a sample, the next ones in turn, or all.
    fn candidates_for_custom_policy(&mut self, id: TaskId, limit: usize) -> CandidateList {
        let chosen = match self.node_policy {
            NodePolicy::Random | NodePolicy::PowerOfD => self.sample_workers(id, limit),
            NodePolicy::RoundRobin => self.round_robin_workers(id).take(limit).collect(),
            _ => Vec::new(),
        };
        // Other searches see all workers. And if a search has found nobody, only the whole list tells whether any has capacity.
        if chosen.is_empty() {
            return self.all_candidates(id, None);
        }
        let task = &self.state.tasks[&id];
        let candidate = |who| Some(self.describe_candidate(id, task, who, self.state.workers.worker(who)?));
        CandidateList { candidates: chosen.into_iter().filter_map(candidate).collect(), is_full: false }
    }

    /// Up to `size` different workers that can take a task, uniformly random and in random order.
    fn sample_workers(&mut self, id: TaskId, size: usize) -> Vec<Identity> {
        let mut sample = Vec::new();
        while sample.len() < size
            && !self.has_few_free_workers(id)
            && let Some(who) = self.draw_worker(id, &sample)
        {
            sample.push(who);
        }
        if sample.len() < size {
            sample = self.round_robin_workers(id).collect();
            for at in 0..size.min(sample.len()) {
                let other = at + self.dice.below((sample.len() - at) as u64) as usize;
                sample.swap(at, other);
            }
            sample.truncate(size);
        }
        sample
    }

    /// A uniformly random worker that can take a task, and is not among `except`. Returns `None` if the draws find none.
    fn draw_worker(&mut self, id: TaskId, except: &[Identity]) -> Option<Identity> {
        (0..FAILED_DRAWS_MAX).find_map(|_| {
            let rank = self.dice.below(self.state.workers.len() as u64);
            self.state
                .workers
                .nth(rank as usize)
                .filter(|who| self.can_take_task(id, *who) && !except.contains(who))
        })
    }

    /// The workers that can take a task, beginning after the one that was chosen last.
    fn round_robin_workers(&self, id: TaskId) -> impl Iterator<Item = Identity> {
        let workers = &self.state.workers;
        let all = workers.ids_from(workers.round_robin_start(), self.binding == Binding::Late);
        all.filter(move |who| self.can_take_task(id, *who))
    }

    fn has_few_free_workers(&self, id: TaskId) -> bool {
        self.binding == Binding::Late
            && self.state.tasks.get(&id).is_none_or(|task| {
                self.state
                    .workers
                    .with_capacity_for(&task.spec.needs, SearchOrder::Loose)
                    .nth(LINEAR_SCAN_WORKERS_MAX)
                    .is_none()
            })
    }

    fn can_take_task(&self, id: TaskId, who: Identity) -> bool {
        let Some((task, worker)) = self.state.tasks.get(&id).zip(self.state.workers.worker(who)) else {
            return false;
        };
        self.worker_accepts(worker, &task.spec.needs)
            && self.state.is_trusted(who, task.spec.trust)
            && self.is_available_for(id, task, who, worker)
    }

    /// Whether a worker is not ruled out by the task's history, bindings or refusals, nor held for an earlier task.
    fn is_available_for(&self, id: TaskId, task: &Task, who: Identity, worker: &Worker) -> bool {
        !self.state.is_excluded(who, id)
            && !task.is_promised_to(who)
            && !self.refused_pairs.contains(&(id, who))
            && self.holds_allow_start(id, task, who, worker)
    }

    fn all_candidates(&self, id: TaskId, among: Option<&OrderedSet<Identity>>) -> CandidateList {
        self.list_candidates(id, among, SearchOrder::Loose, usize::MAX)
    }

    /// Lists the first `limit` workers that can take a task: those of `among` if given, or else all in this search order.
    fn list_candidates(
        &self,
        id: TaskId,
        among: Option<&OrderedSet<Identity>>,
        walk: SearchOrder,
        limit: usize,
    ) -> CandidateList {
        let Some(task) = self.state.tasks.get(&id) else {
            return CandidateList { candidates: Candidates::new(), is_full: false };
        };
        let workers = &self.state.workers;
        let needs = &task.spec.needs;
        let named = among.into_iter().flatten().filter_map(|who| Some((*who, workers.worker(*who)?)));
        let named = named.filter(|(_, worker)| self.worker_accepts(worker, needs));
        let is_push = self.binding == Binding::Push;
        let available_workers = among.is_none().then(|| workers.with_capacity_for(needs, walk));
        let others = (among.is_none() && is_push).then(|| workers.without_capacity_for(needs, walk));
        let all = available_workers.into_iter().flatten().chain(others.into_iter().flatten());
        let mut is_full = true;
        let found = named.chain(all).filter(|(who, worker)| {
            let is_trusted = self.state.is_trusted(*who, task.spec.trust);
            is_full &= !is_trusted;
            is_trusted && self.is_available_for(id, task, *who, worker)
        });
        let candidates =
            found.take(limit).map(|(who, worker)| self.describe_candidate(id, task, who, worker)).collect();
        CandidateList { candidates, is_full }
    }

    /// The order of the search for workers. It starts where the policy's choice is likely to be.
    fn search_order(&mut self) -> SearchOrder {
        let workers = &self.state.workers;
        match self.node_policy {
            NodePolicy::Districloud | NodePolicy::BestFit => SearchOrder::Tight,
            NodePolicy::ShortestQueue
            | NodePolicy::LeastLoaded
            | NodePolicy::Spread
            | NodePolicy::Locality => SearchOrder::Loose,
            NodePolicy::Random | NodePolicy::PowerOfD => {
                let last = match self.binding {
                    Binding::Late => workers.highest_available_id(),
                    Binding::Push => workers.highest_id(),
                };
                let identities = last.map_or(0, |who| who.0.saturating_add(1));
                SearchOrder::From(Identity(self.dice.below(identities)))
            }
            NodePolicy::RoundRobin => SearchOrder::From(workers.round_robin_start()),
        }
    }

    fn describe_candidate(&self, id: TaskId, task: &Task, who: Identity, worker: &Worker) -> Candidate {
        let transfer = match self.node_policy {
            NodePolicy::Locality => worker.transfer_time(self.state.missing_bytes(id, task, who, self.rules)),
            _ if self.uses_dynamic_list(task) || self.has_custom_node_policy() => {
                worker.transfer_time(self.state.missing_bytes(id, task, who, self.rules))
            }
            _ => Duration::ZERO,
        };
        Candidate {
            who,
            cores: worker.capacity.cores,
            free_cores: u64::from(worker.idle_cores()).saturating_sub(worker.line_cores) as u32,
            taken_cores: worker.taken_cores(),
            ram: worker.capacity.ram,
            free_ram: Bytes(worker.free_ram.saturating_sub(worker.line_ram)),
            copies: (worker.copies.len() + worker.line.len()) as u32,
            trust: self.state.book.standing(who).trust,
            occupied: worker.backlog_time(),
            transfer,
            takes: worker.compute_time(self.state.work_at_unit_speed(id, who)),
        }
    }
}
