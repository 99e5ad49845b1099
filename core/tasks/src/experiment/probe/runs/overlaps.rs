//! The condition `one-run-at-a-time`: finds runs of a native program that could damage each other's files.
//!
//! A run acts from its start to its end, except while it has no permit.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{NodeId, Time};

use crate::cluster::{AssignedCopy, Cluster, How};
use crate::experiment::probe::WorldView;
use crate::hub::{CopyId, Hub, TaskId, TaskStage};
use crate::trust::Validation;

pub(crate) const ONE_RUN_AT_A_TIME: &str = "one-run-at-a-time";

#[derive(Clone, Debug, Default)]
pub(in crate::experiment::probe) struct Overlaps {
    /// The runs that are sent or running, and those that have succeeded while their tasks are open.
    runs: OrderedMap<CopyId, Run>,
    pub(in crate::experiment::probe) begun: u64,
    /// Describes the first fault.
    pub(in crate::experiment::probe) found: Option<String>,
    /// Whether an excused run had a part in a fault, which leaves the condition unjudged.
    pub(in crate::experiment::probe) has_excused_fault: bool,
    /// Whether the scenario names the condition.
    pub(in crate::experiment::probe) is_asked: bool,
}

#[derive(Clone, Copy, Debug)]
struct Run {
    task: TaskId,
    node: NodeId,
    state: RunState,
    /// The end of its latest permit, by its worker's clock.
    permitted_until: Option<Time>,
    /// Whether it has begun under a version without permits.
    is_excused: bool,
}

impl Run {
    /// Whether no other run of its task may act. A success counts for as long as its permit, because the hub may never hear of it.
    fn holds_task(&self, view: WorldView<'_>) -> bool {
        self.state != RunState::Sent && self.permitted_until.is_none_or(|end| view.clock(self.node) < end)
    }
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum RunState {
    Sent,
    Running,
    Succeeded,
}

impl Overlaps {
    pub(in crate::experiment::probe) fn sent(&mut self, to: NodeId, assigned: &AssignedCopy, hub: &Hub) {
        if !hub.work(assigned.copy).is_some_and(|work| work.call.is_program())
            || self.runs.contains_key(&assigned.copy)
        {
            return;
        }
        let Some((task, _)) = hub.task_of(assigned.copy) else { return };
        let is_single = hub.task(task).is_some_and(|it| {
            it.spec.validation == Some(Validation::None)
                && hub
                    .capacity(to.into())
                    .is_some_and(|capacity| !capacity.is_idempotent(it.spec.needs.program()))
        });
        if is_single {
            let run = Run { task, node: to, state: RunState::Sent, permitted_until: None, is_excused: false };
            self.runs.insert(assigned.copy, run);
        }
    }

    pub(in crate::experiment::probe) fn is_empty(&self) -> bool {
        self.runs.is_empty()
    }

    pub(in crate::experiment::probe) fn began(&mut self, copy: CopyId, view: WorldView<'_>) {
        let Some(run) = self.runs.get_mut(&copy) else { return };
        self.begun += 1;
        run.state = RunState::Running;
        let node = run.node;
        self.stepped(node, view);
    }

    /// A run begins to act only in a step of its worker: when it starts, or gets a permit.
    pub(in crate::experiment::probe) fn stepped(&mut self, node: NodeId, view: WorldView<'_>) {
        let Some(worker) = view.state(node).and_then(Cluster::worker) else { return };
        let is_running_here = |run: &Run| run.node == node && run.state == RunState::Running;
        for (copy, run) in self.runs.iter_mut().filter(|(_, run)| is_running_here(run)) {
            run.permitted_until = worker.permitted_until(*copy).or(run.permitted_until);
        }
        for (copy, run) in self.runs.iter().filter(|(_, run)| is_running_here(run) && run.holds_task(view)) {
            let others = self.runs.iter().filter(|(other, it)| *other != copy && it.task == run.task);
            for (_, twin) in others.filter(|(_, it)| it.holds_task(view)) {
                if run.is_excused || twin.is_excused {
                    self.has_excused_fault = true;
                    continue;
                }
                let (task, first) = (run.task.0, twin.node);
                self.found.get_or_insert_with(|| {
                    format!("{node} runs task {task}, which {first} runs or has completed")
                });
            }
        }
    }

    pub(in crate::experiment::probe) fn ended(
        &mut self,
        copy: CopyId,
        how: How,
        hub: Option<&Hub>,
        view: WorldView<'_>,
    ) {
        let Some(run) = self.runs.remove(&copy) else { return };
        let stage = hub.and_then(|hub| hub.stage(run.task));
        match (how, stage) {
            (How::Stopped, Some(stage)) if stage != TaskStage::Cancelled && run.holds_task(view) => {
                if run.is_excused {
                    self.has_excused_fault = true;
                    return;
                }
                let task = run.task.0;
                let node = run.node;
                self.found
                    .get_or_insert_with(|| format!("{node} stops task {task}, which nobody has cancelled"));
            }
            (How::Answered, _) if !stage.is_some_and(TaskStage::is_final) => {
                self.runs.insert(copy, Run { state: RunState::Succeeded, ..run });
            }
            _ => {}
        }
    }

    pub(in crate::experiment::probe) fn excuse(&mut self, copy: CopyId) {
        if let Some(run) = self.runs.get_mut(&copy) {
            run.is_excused = true;
        }
    }

    pub(in crate::experiment::probe) fn task_ended(&mut self, task: TaskId) {
        self.runs.retain(|_, run| run.task != task || run.state == RunState::Running);
    }

    /// Its programs end with it, and its results are lost.
    pub(in crate::experiment::probe) fn worker_stopped(&mut self, node: NodeId) {
        self.runs.retain(|_, run| run.node != node);
    }

    /// A hub that has lost its log may use the numbers from this one on again.
    pub(in crate::experiment::probe) fn forget_tasks(&mut self, from: TaskId) {
        self.runs.retain(|_, run| run.task < from);
    }
}
