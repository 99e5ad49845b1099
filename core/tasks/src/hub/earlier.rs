//! What only earlier versions of the decisions, and the step to later ones, need. Old logs must give the decisions that they gave then.

use seedbed_contract::Time;
use seedbed_contract::ordered::OrderedSet;
use serde::{Deserialize, Serialize};

use super::dispatch::overrides::Override;
use super::encoding::Carried;
use super::lifecycle::health::{Health, failure_deadline, next_check_at};
use super::planning::workers::{Requirements, link_to};
use super::state::history::{Submission, SubmissionKey, TaskHistory};
use super::state::profile::ProfileState;
use super::state::timing::Timing;
use super::state::workers::Worker;
use super::state::{Alarm, State};
use super::{Capacity, CopyId, Event, Output, Rules, TaskId, Transition};
use crate::dag::{Agenda, Demands, Host, Resources, TaskGraph};
use crate::trust::Identity;

/// The maximum number of tasks in a planned workflow, before version 6 of the decisions. Since then, the tasks and edges times the workers
/// may be up to [`TABLE_MAX`](crate::dag::TABLE_MAX).
pub(super) const PLANNED_TASKS_MAX: usize = 2_000;
/// The maximum number of edges in a planned workflow, before version 6 of the decisions.
const PLANNED_EDGES_MAX: usize = 20_000;
/// The maximum number of cores in a plan, before version 6 of the decisions. The plan takes those of the fastest workers.
const PLANNED_CORES_MAX: usize = 64;

impl State {
    /// Adapts the state to later decisions, which begin at this time.
    pub(super) fn convert(&mut self, from: &Rules, to: &Rules, at: Time) {
        if to.tracks_incidents() && !from.tracks_incidents() {
            self.drop_old_inputs();
        }
        if to.tracks_orphaned_runs() && !from.tracks_orphaned_runs() {
            self.now = self.now.max(at);
            self.strays.since = self.wall_clock();
        }
        if from.replicas_may_hold_different_jobs() && !to.replicas_may_hold_different_jobs() {
            self.jobs = Default::default();
        }
    }

    /// Frees the inputs of tasks that ended before version 7 of the decisions. It keeps no fingerprints, which would take too long.
    fn drop_old_inputs(&mut self) {
        let ended = self.tasks.iter().filter(|(_, task)| task.load().has_droppable_input()).map(|(id, _)| id);
        for id in ended.collect::<Vec<_>>() {
            self.clear_input(id);
        }
    }
}

impl Transition<'_> {
    /// Applies an event that the present decisions do not know. A hub of their time saw only its carrier.
    pub(super) fn on_event_of_later_decisions(&mut self, event: &Event) {
        match event.to_carrier() {
            Some(Event::Heartbeat { worker, running }) => self.on_heartbeat(worker, &running),
            Some(Event::Dropped { worker, copies }) => self.on_copies_dropped(worker, &copies),
            _ => {}
        }
    }

    /// The workers of a plan before version 6 of the decisions: of the `candidates` with most free cores, those that suit all tasks.
    pub(super) fn first_workers_suiting_all(&self, kinds: &[Requirements<'_>]) -> Vec<(Identity, &Worker)> {
        let (all, limit) = (&self.state.workers, self.rules.hub.candidates as usize);
        let suits_all = |it: &(Identity, &Worker)| kinds.iter().all(|kind| self.worker_suits(*it, *kind));
        let workers: Vec<_> = all.by_most_free_cores().take(limit).filter(suits_all).collect();
        if workers.is_empty() { all.iter().take(limit).filter(suits_all).collect() } else { workers }
    }
}

/// The hosts and demands before version 6 of the decisions: the first cores of these workers, all idle, and one core for each task.
pub(super) fn idle_platform(
    workers: &[(Identity, &Worker)],
    graph: &TaskGraph,
) -> Result<(Vec<Host>, Demands), Override> {
    if graph.len() > PLANNED_TASKS_MAX || graph.edges().count() > PLANNED_EDGES_MAX {
        return Err(Override::TooLarge);
    }
    let mut left = PLANNED_CORES_MAX;
    let hosts = workers.iter().map_while(|(_, worker)| {
        let cores = left.min(worker.capacity.cores as usize);
        left -= cores;
        (cores > 0).then(|| Host { agenda: Agenda::new(cores, None), link: link_to(worker) })
    });
    let hosts: Vec<Host> = hosts.collect();
    let mut demands = Demands::default();
    let kind = demands.add_kind(Resources::default(), vec![true; hosts.len()]);
    (0..graph.len()).for_each(|_| demands.add_task(kind));
    Ok((hosts, demands))
}

/// Failure detection from logged heartbeats. Logs of earlier versions hold every heartbeat, and the hub applies them as it did then.
impl Transition<'_> {
    pub(super) fn on_worker_joined(&mut self, who: Identity, capacity: &Capacity) {
        self.register_worker(who, capacity);
        self.set_silence_timeout(who);
    }

    pub(super) fn on_heartbeat(&mut self, who: Identity, running: &[CopyId]) {
        if !self.state.workers.record_contact(who, self.state.now) {
            return self.outputs.push(Output::Unknown { worker: who });
        }
        self.record_heartbeat(who);
        let running: OrderedSet<CopyId> = running.iter().copied().collect();
        for copy in self.state.dropped_copies(who, &running) {
            self.record_lost_copy(copy);
            self.remove_copy(copy);
        }
    }

    fn record_heartbeat(&mut self, who: Identity) {
        let hub = &self.rules.hub;
        if hub.health == Health::Fixed {
            return;
        }
        self.state.workers.record_heartbeat(who, self.state.now, hub.window);
        // If a worker sends heartbeats faster than before, its silence is detected earlier, too.
        let Some(worker) = self.state.workers.worker(who) else { return };
        if self.next_check_at(worker) < worker.listen_at {
            self.set_silence_timeout(who);
        }
    }

    fn next_check_at(&self, worker: &Worker) -> Time {
        next_check_at(worker.heard, &worker.rhythm, &self.rules.hub)
    }

    fn set_silence_timeout(&mut self, who: Identity) {
        let Some(worker) = self.state.workers.worker(who) else { return };
        let (before, at) = (worker.listen_at, self.next_check_at(worker));
        self.state.alarms.remove(&(before, Alarm::Silence(who)));
        self.state.alarms.insert((at, Alarm::Silence(who)));
        self.state.workers.set_silence_check(who, at);
    }

    pub(super) fn on_silence_timeout(&mut self, who: Identity, due: Time) {
        let Some(worker) = self.state.workers.worker(who).filter(|it| it.listen_at == due) else { return };
        if failure_deadline(worker.heard, &worker.rhythm, &self.rules.hub) > self.state.now {
            self.set_silence_timeout(who);
        } else {
            self.remove_worker(who);
        }
    }
}

/// The clock offset, task histories and submission keys, which a checkpoint stores after the main state.
#[derive(Default, Deserialize, Serialize)]
struct CheckpointTrailer {
    epoch: Time,
    tasks: Vec<(TaskId, TaskHistory)>,
    submissions: Vec<(SubmissionKey, Submission)>,
}

impl State {
    /// Writes such a checkpoint. It lacks all that the state has gained since version 7 of the decisions.
    #[cfg(test)]
    pub(crate) fn encode(&self) -> Result<Vec<u8>, seedbed_contract::encoded::EncodeError> {
        let trailer = CheckpointTrailer {
            epoch: self.epoch,
            tasks: self.tasks.iter().map(|(id, task)| (id, task.load().history.clone())).collect(),
            submissions: self.submissions.iter_from(0).map(|(key, it)| (key.clone(), *it)).collect(),
        };
        let bytes = postcard::serialize_with_flavor(
            &self.extras,
            postcard::serialize_with_flavor(&trailer, postcard::to_vec(self)?)?,
        )?;
        if self.incidents != Default::default() || !self.trails.is_empty() {
            let trails: Vec<_> = self.trails.iter().collect();
            postcard::serialize_with_flavor(&(&self.timing, &self.incidents, trails), bytes)
        } else if self.timing == Timing::default() {
            Ok(bytes)
        } else {
            postcard::serialize_with_flavor(&self.timing, bytes)
        }
    }

    /// Reads a checkpoint in one piece, as a hub wrote it before it had a replicated log.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, seedbed_contract::encoded::DecodeError> {
        let (mut state, rest): (Self, _) = postcard::take_from_bytes(bytes)?;
        let (trailer, rest): (CheckpointTrailer, _) =
            if rest.is_empty() { Default::default() } else { postcard::take_from_bytes(rest)? };
        let (extras, rest): (ProfileState, _) =
            if rest.is_empty() { Default::default() } else { postcard::take_from_bytes(rest)? };
        state.restore_profiles(extras);
        let (timing, rest): (Timing, _) =
            if rest.is_empty() { Default::default() } else { postcard::take_from_bytes(rest)? };
        state.timing = timing;
        if !rest.is_empty() {
            let (incidents, trails): (_, Vec<_>) = postcard::from_bytes(rest)?;
            state.restore_incidents(incidents);
            for (id, trail) in trails {
                state.trails.insert(id, trail);
            }
        }
        state.epoch = trailer.epoch;
        for (id, history) in trailer.tasks {
            if let Some(task) = state.tasks.get_mut(&id) {
                task.history = history;
            }
        }
        trailer.submissions.into_iter().for_each(|(key, it)| state.submissions.insert(key, it));
        Ok(state)
    }
}
