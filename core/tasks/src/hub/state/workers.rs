//! The registered workers, and their free capacity.

use std::ops::Bound;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Dice, Duration, Time};
use serde::{Deserialize, Serialize};

use crate::hub::builtin::queue::Key;
use crate::hub::dispatch::worker_indexes::{LoadScore, WorkerIndexes};
use crate::hub::entry::{Capacity, CopyId, Needs, Spec, TaskId};
use crate::hub::lifecycle::health::HeartbeatStats;
use crate::trust::Identity;

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct Worker {
    pub(in crate::hub) capacity: Capacity,
    /// The number of unreserved [core slots](Capacity::core_slots).
    pub(in crate::hub) free_cores: u32,
    pub(in crate::hub) free_ram: u64,
    /// The time of the worker's latest message.
    pub(in crate::hub) heard: Time,
    pub(in crate::hub) rhythm: HeartbeatStats,
    /// The time of the next check for the worker's silence.
    pub(in crate::hub) listen_at: Time,
    pub(in crate::hub) copies: OrderedSet<CopyId>,
    /// The total work of the worker's copies, at speed 1.
    pub(in crate::hub) backlog: Duration,
    /// Whether the worker is blacklisted, so that it gets no work.
    pub(in crate::hub) is_barred: bool,
    /// The worker's queue: the tasks that are bound to it and wait for free capacity.
    pub(in crate::hub) line: OrderedSet<(Key, TaskId)>,
    /// The cores that the tasks in the worker's queue need in total. The next two fields sum their memory and work.
    pub(in crate::hub) line_cores: u64,
    pub(in crate::hub) line_ram: u64,
    pub(in crate::hub) line_work: Duration,
    /// The [programs](Needs::program) for which the worker is quarantined, derived from the hub's incidents.
    #[serde(skip)]
    pub(in crate::hub) rests: Vec<String>,
}

impl Worker {
    pub(in crate::hub) fn new(capacity: Capacity, heard: Time, is_barred: bool) -> Self {
        let (free_cores, free_ram) = (capacity.core_slots(), capacity.ram.0);
        Self {
            capacity,
            free_cores,
            free_ram,
            heard,
            rhythm: HeartbeatStats::new(heard),
            listen_at: heard,
            copies: OrderedSet::new(),
            backlog: Duration::ZERO,
            is_barred,
            line: OrderedSet::new(),
            line_cores: 0,
            line_ram: 0,
            line_work: Duration::ZERO,
            rests: Vec::new(),
        }
    }

    /// Whether the worker could take a task with these needs if it were idle.
    pub(in crate::hub) fn could_take(&self, needs: &Needs) -> bool {
        self.could_provide_cores(needs, needs.cores)
    }

    /// Whether the worker, if it were idle, could give `cores` cores to a task with these needs.
    pub(in crate::hub) fn could_provide_cores(&self, needs: &Needs, cores: u32) -> bool {
        !self.is_barred && self.capacity.fits(needs, cores) && !self.is_quarantined_for(needs)
    }

    pub(in crate::hub) fn is_quarantined_for(&self, needs: &Needs) -> bool {
        self.rests.iter().any(|program| program == needs.program())
    }

    pub(in crate::hub) fn has_capacity_for(&self, needs: &Needs) -> bool {
        self.free_cores >= needs.cores && self.free_ram >= needs.ram.0 && self.could_take(needs)
    }

    pub(in crate::hub) fn idle_cores(&self) -> u32 {
        self.free_cores.saturating_sub(self.capacity.core_slots() - self.capacity.cores)
    }

    /// The number of cores that the worker's copies and queued tasks need.
    pub(in crate::hub) fn taken_cores(&self) -> u64 {
        u64::from(self.capacity.core_slots().saturating_sub(self.free_cores)) + self.line_cores
    }

    /// Whether the worker's copies and queued tasks need more cores than it offers, so that the last queued task must wait.
    pub(in crate::hub) fn is_overloaded(&self) -> bool {
        !self.line.is_empty() && self.taken_cores() > self.capacity.core_slots().into()
    }

    pub(in crate::hub) fn compute_time(&self, work: Duration) -> Duration {
        self.capacity.takes(work)
    }

    pub(in crate::hub) fn transfer_time(&self, bytes: u64) -> Duration {
        self.capacity.receives(bytes)
    }

    /// The time until the worker's running and queued work is done, if spread evenly over its cores.
    pub(in crate::hub) fn backlog_time(&self) -> Duration {
        Duration::from_nanos(
            self.compute_time(self.backlog + self.line_work).as_nanos()
                / u64::from(self.capacity.cores.max(1)),
        )
    }
}

/// The workers by identity. They are boxed, so that the keys lie close together and a search among many has few cache misses.
pub(in crate::hub) type WorkerMap = OrderedMap<Identity, Box<Worker>>;

/// All registered workers, by their identities and by their free capacity.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct Workers {
    all: WorkerMap,
    /// The workers that have a free core and are not blacklisted, by their free cores. `with_room` has them by identity.
    by_room: OrderedSet<(u32, Identity)>,
    with_room: OrderedSet<Identity>,
    /// The worker that the node policy chose last.
    pub(in crate::hub) last: Option<Identity>,
    #[serde(skip)]
    ranking: WorkerIndexes,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(in crate::hub) enum SearchOrder {
    /// In ascending order of free cores.
    Tight,
    /// In descending order of free cores.
    Loose,
    /// In the order of identities, starting with this worker and wrapping around.
    From(Identity),
}

impl Workers {
    pub(in crate::hub) fn len(&self) -> usize {
        self.all.len()
    }

    /// The number of workers that have a free core and are not blacklisted.
    pub(in crate::hub) fn available_count(&self) -> usize {
        self.with_room.len()
    }

    pub(in crate::hub) fn worker(&self, who: Identity) -> Option<&Worker> {
        self.all.get(&who).map(Box::as_ref)
    }

    pub(in crate::hub) fn iter(&self) -> impl Iterator<Item = (Identity, &Worker)> {
        self.all.iter().map(|(who, worker)| (*who, &**worker))
    }

    pub(in crate::hub) fn insert(&mut self, who: Identity, worker: Worker) {
        self.update_indexes(who, worker.free_cores, !worker.is_barred);
        self.ranking.update_membership(who, Some(&worker));
        self.all.insert(who, Box::new(worker));
    }

    pub(in crate::hub) fn remove(&mut self, who: Identity) -> Option<Worker> {
        let worker = *self.all.remove(&who)?;
        self.update_indexes(who, worker.free_cores, false);
        self.ranking.update_membership(who, None);
        Some(worker)
    }

    fn update_indexes(&mut self, who: Identity, free_cores: u32, is_in: bool) {
        if is_in && free_cores > 0 {
            self.by_room.insert((free_cores, who));
            self.with_room.insert(who);
        } else {
            self.by_room.remove(&(free_cores, who));
            self.with_room.remove(&who);
        }
    }

    /// Updates the indexes after a worker's number of free cores has changed from `before`.
    fn reindex_free_cores(&mut self, who: Identity, before: u32) {
        let Some(worker) = self.all.get(&who).filter(|worker| !worker.is_barred) else { return };
        let after = worker.free_cores;
        if before == after {
            return;
        }
        self.by_room.remove(&(before, who));
        if after > 0 {
            self.by_room.insert((after, who));
        }
        match (before, after) {
            (0, _) => _ = self.with_room.insert(who),
            (_, 0) => _ = self.with_room.remove(&who),
            _ => {}
        }
    }

    /// Records a sign of life of a worker. Returns false if it is not registered.
    pub(in crate::hub) fn record_contact(&mut self, who: Identity, at: Time) -> bool {
        self.all.get_mut(&who).map(|worker| worker.heard = at).is_some()
    }

    pub(in crate::hub) fn record_heartbeat(&mut self, who: Identity, at: Time, window: u32) {
        if let Some(worker) = self.all.get_mut(&who) {
            worker.rhythm.record_heartbeat(at, window);
        }
    }

    pub(in crate::hub) fn set_silence_check(&mut self, who: Identity, at: Time) {
        if let Some(worker) = self.all.get_mut(&who) {
            worker.listen_at = at;
        }
    }

    pub(super) fn set_quarantines(&mut self, who: Identity, programs: Vec<String>) {
        if let Some(worker) = self.all.get_mut(&who) {
            worker.rests = programs;
        }
    }

    pub(in crate::hub) fn blacklist(&mut self, who: Identity) {
        if let Some(worker) = self.all.get_mut(&who) {
            worker.is_barred = true;
            let free_cores = worker.free_cores;
            self.ranking.update_load(who, Some(worker));
            self.update_indexes(who, free_cores, false);
        }
    }

    /// Reserves capacity for a copy. Returns false, and changes nothing, if there is not enough.
    pub(in crate::hub) fn reserve(
        &mut self,
        who: Identity,
        copy: CopyId,
        needs: &Needs,
        work: Duration,
    ) -> bool {
        let Some(worker) = self.all.get_mut(&who).filter(|worker| worker.has_capacity_for(needs)) else {
            return false;
        };
        let before = worker.free_cores;
        worker.free_cores -= needs.cores;
        worker.free_ram -= needs.ram.0;
        worker.backlog += work;
        worker.copies.insert(copy);
        self.ranking.update_load(who, Some(worker));
        self.reindex_free_cores(who, before);
        true
    }

    /// Frees the capacity of a copy. Returns false, and changes nothing, if the copy had none.
    pub(in crate::hub) fn release(
        &mut self,
        who: Identity,
        copy: CopyId,
        needs: &Needs,
        work: Duration,
    ) -> bool {
        let had_it = self.all.get_mut(&who).is_some_and(|worker| worker.copies.remove(&copy));
        if had_it {
            self.release_capacity(who, needs, work);
        }
        had_it
    }

    /// Frees the capacity of a copy that stays with its worker.
    pub(in crate::hub) fn release_capacity(&mut self, who: Identity, needs: &Needs, work: Duration) {
        let Some(worker) = self.all.get_mut(&who) else { return };
        let before = worker.free_cores;
        worker.free_cores = worker.free_cores.saturating_add(needs.cores).min(worker.capacity.core_slots());
        worker.free_ram = worker.free_ram.saturating_add(needs.ram.0).min(worker.capacity.ram.0);
        worker.backlog = worker.backlog.saturating_sub(work);
        self.ranking.update_load(who, Some(worker));
        self.reindex_free_cores(who, before);
    }

    /// Adds a task to a worker's queue. Returns false, and changes nothing, if the worker is not registered.
    pub(in crate::hub) fn enqueue_at(&mut self, who: Identity, place: (Key, TaskId), spec: &Spec) -> bool {
        let Some(worker) = self.all.get_mut(&who) else { return false };
        worker.line.insert(place);
        worker.line_cores += u64::from(spec.needs.cores);
        worker.line_ram = worker.line_ram.saturating_add(spec.needs.ram.0);
        worker.line_work += spec.work;
        self.ranking.update_load(who, Some(worker));
        true
    }

    pub(in crate::hub) fn dequeue_at(&mut self, who: Identity, place: (Key, TaskId), spec: &Spec) {
        let Some(worker) = self.all.get_mut(&who).filter(|worker| worker.line.contains(&place)) else {
            return;
        };
        worker.line.remove(&place);
        worker.line_cores = worker.line_cores.saturating_sub(spec.needs.cores.into());
        worker.line_ram = worker.line_ram.saturating_sub(spec.needs.ram.0);
        worker.line_work = worker.line_work.saturating_sub(spec.work);
        self.ranking.update_load(who, Some(worker));
    }

    /// The workers that have a free core and are not blacklisted, in descending order of their free cores.
    pub(in crate::hub) fn by_most_free_cores(&self) -> impl Iterator<Item = (Identity, &Worker)> {
        self.by_room.iter().rev().filter_map(|(_, who)| Some((*who, self.worker(*who)?)))
    }

    pub(in crate::hub) fn with_capacity_for(
        &self,
        needs: &Needs,
        walk: SearchOrder,
    ) -> impl Iterator<Item = (Identity, &Worker)> {
        let enough = (needs.cores.max(1), Identity(0));
        let (tight, loose, around) = match walk {
            SearchOrder::Tight => (Some(self.by_room.range(enough..)), None, None),
            SearchOrder::Loose => (None, Some(self.by_room.range(enough..).rev()), None),
            SearchOrder::From(first) => {
                let after = self.with_room.range(first..);
                let before = self.with_room.range((Bound::Unbounded, Bound::Excluded(first)));
                (None, None, Some(after.chain(before)))
            }
        };
        let by_room = tight.into_iter().flatten().chain(loose.into_iter().flatten()).map(|(_, who)| who);
        let all = by_room.chain(around.into_iter().flatten());
        let found = all.filter_map(|who| Some((*who, self.worker(*who)?)));
        found.filter(|(_, worker)| worker.has_capacity_for(needs))
    }

    /// The workers that could take a task with these needs, but lack the free capacity, in the order of their identities, wrapping around.
    pub(in crate::hub) fn without_capacity_for(
        &self,
        needs: &Needs,
        walk: SearchOrder,
    ) -> impl Iterator<Item = (Identity, &Worker)> {
        let first = match walk {
            SearchOrder::From(first) => first,
            SearchOrder::Tight | SearchOrder::Loose => self.round_robin_start(),
        };
        let all = self.all.range(first..).chain(self.all.range(..first));
        let found = all.filter(|(_, worker)| worker.could_take(needs) && !worker.has_capacity_for(needs));
        found.map(|(who, worker)| (*who, &**worker))
    }

    /// The first identity after the worker that was chosen last.
    pub(in crate::hub) fn round_robin_start(&self) -> Identity {
        Identity(self.last.map_or(0, |last| last.0.saturating_add(1)))
    }

    /// All workers, or those with a free core, in the order of their identities from `first` on, wrapping around.
    pub(in crate::hub) fn ids_from(
        &self,
        first: Identity,
        needs_free_core: bool,
    ) -> impl Iterator<Item = Identity> {
        let with_room =
            needs_free_core.then(|| self.with_room.range(first..).chain(self.with_room.range(..first)));
        let all = (!needs_free_core).then(|| self.all.range(first..).chain(self.all.range(..first)));
        with_room.into_iter().flatten().chain(all.into_iter().flatten().map(|(who, _)| who)).copied()
    }

    pub(in crate::hub) fn nth(&mut self, rank: usize) -> Option<Identity> {
        self.ranking.nth_worker(rank, &self.all)
    }

    /// Sets the score by which [`ranked`](Self::ranked) orders the workers.
    pub(in crate::hub) fn rank_by(&mut self, score: LoadScore) {
        self.ranking.rank_by(score, &self.all);
    }

    pub(in crate::hub) fn overloaded(&mut self) -> Vec<Identity> {
        self.ranking.overloaded_workers(&self.all).iter().copied().collect()
    }

    pub(in crate::hub) fn draw_best(&mut self, score: LoadScore, dice: &mut Dice<'_>) -> Option<Identity> {
        self.ranking.draw_best_worker(score, &self.all, dice)
    }

    /// The workers with a rare tag: the first of `tags` that at most `limit` workers have. `None` if no tag is that rare.
    pub(in crate::hub) fn with_rare_tag(
        &mut self,
        tags: &[String],
        limit: usize,
    ) -> Option<OrderedSet<Identity>> {
        tags.iter().find_map(|tag| {
            Some(self.ranking.workers_with_tag(tag, &self.all)).filter(|all| all.len() <= limit).cloned()
        })
    }

    pub(in crate::hub) fn ranked(&self) -> impl Iterator<Item = Identity> {
        self.ranking.ranked_workers()
    }

    /// The highest identity of a worker with a free core, as a bound for a random start.
    pub(in crate::hub) fn highest_available_id(&self) -> Option<Identity> {
        self.with_room.last().copied()
    }

    pub(in crate::hub) fn highest_id(&self) -> Option<Identity> {
        self.all.keys().next_back().copied()
    }

    pub(in crate::hub) fn are_indexes_consistent(&self) -> bool {
        let open = || self.all.iter().filter(|(_, worker)| !worker.is_barred && worker.free_cores > 0);
        open().map(|(who, worker)| (worker.free_cores, *who)).collect::<OrderedSet<_>>() == self.by_room
            && open().map(|(who, _)| who).eq(&self.with_room)
            && self.ranking.is_consistent(&self.all)
    }
}
