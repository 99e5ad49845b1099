//! The plan that a workflow policy builds.

use seedbed_contract::Duration;
use seedbed_contract::ordered::OrderedSet;

use super::Workflow;
use crate::dag::{Agenda, Booking, HORIZON_MAX, Request};

/// A plan in the making. It computes all times itself, so it is always feasible. Clone it to try alternatives.
#[derive(Clone, Debug)]
pub struct Plan {
    workflow: Workflow,
    /// By the position of the task.
    slots: Vec<Option<Slot>>,
    /// For each task, the number of its predecessors without a slot.
    missing: Vec<usize>,
    ready: OrderedSet<usize>,
    /// By the position of the worker.
    agendas: Vec<Agenda>,
    /// The tasks in the order in which they got their slots.
    placed: Vec<usize>,
}

/// Where and when a task runs. Times count from the start of the workflow.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct Slot {
    /// The position of the core.
    pub core: usize,
    /// When the task starts.
    pub start: Duration,
    /// When it ends.
    pub finish: Duration,
}

/// Why a task cannot be placed, or a plan cannot be used.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[non_exhaustive]
pub enum PlanError {
    /// There is no task at this position.
    #[error("the workflow has no task {0}")]
    NoTask(usize),
    /// There is no core at this position.
    #[error("the workflow has no core {0}")]
    NoCore(usize),
    /// The task has a slot.
    #[error("task {0} is already placed")]
    Placed(usize),
    /// A predecessor of the task has no slot.
    #[error("task {0} is not ready: place its predecessors first")]
    NotReady(usize),
    /// The plan is not finished.
    #[error("the plan does not place task {0}")]
    Unplaced(usize),
    /// The plan was made for another workflow.
    #[error("the plan belongs to another workflow")]
    OtherWorkflow,
}

impl Plan {
    /// An empty plan. The workers are busy only with their running copies, and with the tasks of earlier plans.
    #[must_use]
    pub fn new(workflow: &Workflow) -> Self {
        let tasks = workflow.tasks().len();
        let missing: Vec<usize> = (0..tasks).map(|task| workflow.predecessors(task).len()).collect();
        Self {
            workflow: workflow.clone(),
            slots: vec![None; tasks],
            ready: (0..tasks).filter(|task| missing[*task] == 0).collect(),
            missing,
            agendas: workflow.platform().agendas(),
            placed: Vec::with_capacity(tasks),
        }
    }

    /// The unplaced tasks whose predecessors are all placed, in ascending order. The plan is finished when there are none.
    #[must_use]
    pub fn ready(&self) -> Vec<usize> {
        self.ready.iter().copied().collect()
    }

    /// The earliest slot of a ready task on a core: its data have arrived, and the core is idle for long enough, if need be
    /// between two other tasks. Its worker then has room for all cores and the memory of the task. If the task does not
    /// [fit](Workflow::fits) that worker, the slot is centuries away.
    ///
    /// # Panics
    /// If [`check`](Self::check) fails.
    #[must_use]
    #[track_caller]
    pub fn earliest(&self, task: usize, core: usize) -> Slot {
        if let Err(error) = self.check(task, core) {
            panic!("{error}");
        }
        let request = self.request(task, core);
        if !self.workflow.fits(task, core) {
            return Slot { core, start: HORIZON_MAX, finish: HORIZON_MAX + request.cost };
        }
        let booking = self.agendas[request.worker].earliest_on(self.workflow.seat(core).core, request);
        Slot { core, start: booking.start, finish: booking.finish }
    }

    fn request(&self, task: usize, core: usize) -> Request {
        let arrivals = self.workflow.predecessors(task).iter().filter_map(|&predecessor| {
            let slot = self.slots[predecessor]?;
            Some(slot.finish + self.workflow.transfer(predecessor, task, slot.core, core))
        });
        Request {
            worker: self.workflow.seat(core).worker,
            supplied: arrivals.max().unwrap_or_default(),
            cost: self.workflow.cost(task, core),
            demand: self.workflow.platform().demands().of(task),
        }
    }

    /// Gives a ready task its [`earliest`](Self::earliest) slot on a core. If the task does not [fit](Workflow::fits) there, it
    /// reserves nothing: the node policy will place it, and the run warns.
    ///
    /// # Panics
    /// If [`check`](Self::check) fails.
    #[track_caller]
    pub fn place(&mut self, task: usize, core: usize) -> Slot {
        let mut slot = self.earliest(task, core);
        if self.workflow.fits(task, core) {
            let booking = self.booking(slot);
            self.agendas[booking.worker].occupy(booking, self.workflow.platform().demands().of(task));
        } else {
            let Request { supplied, cost, .. } = self.request(task, core);
            slot = Slot { core, start: supplied, finish: supplied + cost };
        }
        self.slots[task] = Some(slot);
        self.placed.push(task);
        self.ready.remove(&task);
        for &successor in self.workflow.successors(task) {
            self.missing[successor] -= 1;
            if self.missing[successor] == 0 {
                self.ready.insert(successor);
            }
        }
        slot
    }

    /// The slot of a task, if it is placed.
    #[must_use]
    pub fn slot(&self, task: usize) -> Option<Slot> {
        *self.slots.get(task)?
    }

    /// When the last of the placed tasks ends.
    #[must_use]
    pub fn makespan(&self) -> Duration {
        self.slots.iter().flatten().map(|slot| slot.finish).max().unwrap_or_default()
    }

    /// Checks that a task can be placed on a core now.
    ///
    /// # Errors
    /// One of them does not exist, or the task is not ready.
    pub fn check(&self, task: usize, core: usize) -> Result<(), PlanError> {
        match self.slots.get(task) {
            None => Err(PlanError::NoTask(task)),
            Some(Some(_)) => Err(PlanError::Placed(task)),
            Some(None) if self.missing[task] > 0 => Err(PlanError::NotReady(task)),
            Some(None) if core >= self.workflow.cores().len() => Err(PlanError::NoCore(core)),
            Some(None) => Ok(()),
        }
    }

    fn booking(&self, slot: Slot) -> Booking {
        let seat = self.workflow.seat(slot.core);
        Booking { worker: seat.worker, core: seat.core, start: slot.start, finish: slot.finish }
    }

    /// The places of all tasks of this workflow, if the plan is finished.
    pub(crate) fn bookings(&self, workflow: &Workflow) -> Result<Vec<Booking>, PlanError> {
        if !self.workflow.is(workflow) {
            return Err(PlanError::OtherWorkflow);
        }
        if let Some(task) = self.ready.first() {
            return Err(PlanError::Unplaced(*task));
        }
        Ok(self.slots.iter().flatten().map(|slot| self.booking(*slot)).collect())
    }

    /// The number of steps in which a built-in planner would make this plan, with `budget` tasks and edges in each.
    pub(crate) fn steps(&self, budget: usize) -> usize {
        let mut steps = 0;
        let mut left = 0;
        for &task in &self.placed {
            if left == 0 {
                steps += 1;
                left = budget;
            }
            left = left.saturating_sub(1 + self.workflow.predecessors(task).len());
        }
        steps
    }
}
