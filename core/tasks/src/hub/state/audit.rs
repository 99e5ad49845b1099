//! The invariants of a hub, which must hold after each entry of any log.

use seedbed_contract::ordered::OrderedSet;

use super::workers::Worker;
use super::{CopyState, Task};
use crate::hub::builtin::queue::Key;
use crate::hub::entry::{CopyId, TaskId};
use crate::hub::lifecycle::stage::TaskStage;
use crate::hub::{Hub, QueuePolicy};
use crate::trust::Identity;

/// A violated invariant of a hub.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Breach {
    /// The copies of a worker do not add up to its capacity minus what is free.
    #[error("the reservations of worker {} are wrong", .0.0)]
    Reservation(Identity),
    /// A copy occupies a worker that does not list it, or the other way round.
    #[error("copy {} is in the wrong place", .0.0)]
    Copy(CopyId),
    /// The index of workers by their free capacity is wrong.
    #[error("the index of workers is wrong")]
    Workers,
    /// A worker has more than one copy of the same attempt.
    #[error("worker {} has task {} twice", .0.0, .1.0)]
    Twice(Identity, TaskId),
    /// A task is ready although one of its dependencies is not validated, or waits without a reason.
    #[error("task {} is in a stage that its dependencies do not allow", .0.0)]
    Dependency(TaskId),
    /// A task is running but no worker has it, or the other way round.
    #[error("task {} is in a stage that its copies do not allow", .0.0)]
    Stage(TaskId),
    /// A task needs workers but is not in the queue, or the other way round.
    #[error("task {} is missing in the queue, or should not be in it", .0.0)]
    Queue(TaskId),
    /// A task waits for a worker that does not list it, or the other way round, or it waits for more workers than it needs.
    #[error("task {} waits for the wrong workers", .0.0)]
    Line(TaskId),
    /// A task is planned for a worker that does not list it, or is still planned after its end.
    #[error("the plan for task {} is wrong", .0.0)]
    Plan(TaskId),
    /// The count of unfinished tasks is wrong.
    #[error("the count of open tasks is wrong")]
    Open,
    /// The trust in a worker is out of its range.
    #[error("the trust in worker {} is out of its range", .0.0)]
    Trust(Identity),
}

impl Hub {
    /// Checks the whole state. For tests and checkers, because the time grows with the size of the state.
    ///
    /// # Errors
    /// The first violated invariant.
    pub fn audit(&self) -> Result<(), Breach> {
        self.audit_workers()?;
        self.audit_copies()?;
        let queued: OrderedSet<TaskId> = self.state.queue.tasks().collect();
        let mut open = 0;
        for (id, task) in self.state.tasks.iter() {
            let task = task.load();
            self.audit_task(id, &task, queued.contains(&id))?;
            open += usize::from(!task.stage.is_final());
        }
        let by_user: u32 = self.state.users.values().sum();
        if open != self.state.open as usize || by_user != self.state.open {
            return Err(Breach::Open);
        }
        let (lowest, highest) = self.rules.trust;
        let mut standings = self.state.book.standings();
        match standings.find(|(_, standing)| standing.trust < lowest || standing.trust > highest) {
            Some((who, _)) => Err(Breach::Trust(who)),
            None => Ok(()),
        }
    }

    fn audit_workers(&self) -> Result<(), Breach> {
        for (who, worker) in self.state.workers.iter() {
            self.audit_worker(who, worker)?;
        }
        if self.state.workers.are_indexes_consistent() { Ok(()) } else { Err(Breach::Workers) }
    }

    pub(in crate::hub) fn audit_worker(&self, who: Identity, worker: &Worker) -> Result<(), Breach> {
        for (_, id) in &worker.line {
            if !self.state.tasks.get(id).is_some_and(|task| task.is_bound_to(who)) {
                return Err(Breach::Line(*id));
            }
        }
        let share = |copy: &CopyId| {
            let assignment = self.state.copies.get(copy)?;
            Some((u64::from(self.state.cores_on(*copy, who)?), assignment.needs.ram.0))
        };
        let shares = worker.copies.iter().filter_map(share);
        let (cores, ram) = shares.fold((0, 0), |sum, share| (sum.0 + share.0, sum.1 + share.1));
        let all = (u64::from(worker.capacity.core_slots()), worker.capacity.ram.0);
        if (cores + u64::from(worker.free_cores), ram + worker.free_ram) != all {
            return Err(Breach::Reservation(who));
        }
        Ok(())
    }

    fn audit_copies(&self) -> Result<(), Breach> {
        let mut had = OrderedSet::new();
        for (copy, assignment) in &self.state.copies {
            let holds = |who| self.state.workers.worker(who).is_some_and(|it| it.copies.contains(copy));
            let mut further = self.state.extras.parts.get(copy).into_iter().flatten();
            if holds(assignment.worker) == (assignment.slot == CopyState::Gone)
                || !further.all(|(who, _)| holds(*who))
            {
                return Err(Breach::Copy(*copy));
            }
            if assignment.right.is_none()
                && !had.insert((assignment.task, assignment.attempt, assignment.worker))
            {
                return Err(Breach::Twice(assignment.worker, assignment.task));
            }
        }
        Ok(())
    }

    pub(in crate::hub) fn audit_task(&self, id: TaskId, task: &Task, is_queued: bool) -> Result<(), Breach> {
        let is_begun =
            task.stage.is_ready() || matches!(task.stage, TaskStage::Resting | TaskStage::Validated(_));
        let is_waiting = task.stage == TaskStage::Waiting;
        let is_open = |dependency: &TaskId| {
            let dependency = self.state.tasks.get(dependency);
            dependency.is_some_and(|dependency| !matches!(dependency.stage, TaskStage::Validated(_)))
        };
        let is_supplied = !task.dependencies.iter().any(|(dependency, _)| is_open(dependency));
        if is_begun && (task.pending_dependencies > 0 || !is_supplied)
            || is_waiting && task.pending_dependencies == 0
        {
            return Err(Breach::Dependency(id));
        }
        let live = |copy: &&CopyId| {
            self.state.copies.get(copy).is_some_and(|assignment| assignment.slot == CopyState::Live)
        };
        let live = task.copies.iter().filter(live).count();
        if live != task.live as usize || (live > 0) != (task.stage == TaskStage::Running) {
            return Err(Breach::Stage(id));
        }
        let is_windowed = self.rules.hub.queue == QueuePolicy::Districloud;
        let wants = task.unfilled_copy_count() > 0;
        if is_queued && !wants || !is_windowed && wants != is_queued || wants != task.needs_workers {
            return Err(Breach::Queue(id));
        }
        let lines_up = |(who, key): &(Identity, Key)| {
            self.state.workers.worker(*who).is_some_and(|worker| worker.line.contains(&(*key, id)))
        };
        if task.bound.len() > task.wanted as usize || !task.bound.iter().all(lines_up) {
            return Err(Breach::Line(id));
        }
        let place = task.place.as_ref().filter(|_| !task.stage.is_final());
        let is_planned = |who| self.state.planned.get(who).is_some_and(|tasks| tasks.contains(&id));
        if task.place.is_some() && !place.is_some_and(|place| is_planned(&place.worker)) {
            return Err(Breach::Plan(id));
        }
        let has_turn_at = self.state.timing.turns.worker_of(id);
        if has_turn_at.is_some() && has_turn_at != place.map(|place| place.worker) {
            return Err(Breach::Plan(id));
        }
        Ok(())
    }
}
