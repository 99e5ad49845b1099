//! Why tasks fail, and the condition `no-needless-failure`: whether one fails although a sound worker could run it.
//!
//! It relies on the notices and messages of the run, and not on what the hub notes of failures.

use seedbed_contract::Findings;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::WorldView;
use super::roster::Roster;
use crate::cluster::defect::Defect;
use crate::cluster::hub_node::node;
use crate::cluster::{Cluster, Notice, Worker};
use crate::hub::{Hub, LOSS_RETRIES_MAX, TaskFailure, TaskId, TaskStage};
use crate::trust::Identity;

pub(crate) const NO_NEEDLESS_FAILURE: &str = "no-needless-failure";
/// An unregistered worker is connected once the hub has answered this many of its messages. It has then had time to register.
const ANSWERS_MIN: u32 = 3;

#[derive(Clone, Debug, Default)]
pub(super) struct Failures {
    /// For each unregistered worker, how often the hub has told it so while it knew.
    ignored: OrderedMap<Identity, u32>,
    /// The open tasks that defective workers have had.
    misplaced: OrderedMap<TaskId, Misplaced>,
    /// Describes the first needless failure.
    pub(super) found: Option<String>,
    /// Whether the scenario names the condition.
    pub(super) is_asked: bool,
    /// The number of tasks that have failed for each cause.
    causes: OrderedMap<&'static str, u64>,
}

#[derive(Clone, Debug, Default)]
struct Misplaced {
    failing_workers: OrderedSet<Identity>,
    /// Whether one of them got the task again, while a sound worker could have.
    is_repeated: bool,
    /// Whether its latest worker cannot start it.
    is_unstarted: bool,
}

/// The run at the moment of a notice.
#[derive(Clone, Copy)]
pub(super) struct Scene<'a> {
    pub(super) hub: &'a Hub,
    pub(super) roster: &'a Roster,
    pub(super) view: WorldView<'a>,
}

impl Failures {
    pub(super) fn told_unknown(&mut self, who: Identity, view: WorldView<'_>) {
        if worker(who, view).is_some_and(|worker| !worker.is_welcome()) {
            *self.ignored.entry(who).or_default() += 1;
        }
    }

    pub(super) fn noticed(&mut self, notice: &Notice, scene: Scene<'_>) {
        match *notice {
            Notice::Joined { worker } | Notice::Lost { worker } => _ = self.ignored.remove(&worker),
            Notice::Assigned { task, attempt: Some(_), worker, .. } => self.assigned(task, worker, scene),
            Notice::Task { task, stage } if stage.is_final() => self.ended(task, stage, scene),
            _ => {}
        }
    }

    pub(super) fn finish(&self, findings: &mut Findings) {
        if let Some((cause, _)) = self.causes.iter().max_by_key(|(_, count)| **count) {
            findings.word("task_failure_cause", *cause);
        }
    }

    fn assigned(&mut self, task: TaskId, who: Identity, scene: Scene<'_>) {
        let defect = scene.hub.capacity(who).and_then(Defect::of);
        if defect.is_none() && !self.misplaced.contains_key(&task) {
            return;
        }
        let has_choice = self.sound_worker(task, scene).is_some();
        let misplaced = self.misplaced.entry(task).or_default();
        misplaced.is_unstarted = defect == Some(Defect::CannotStart);
        if defect == Some(Defect::Fails) {
            let is_again = !misplaced.failing_workers.insert(who);
            // A copy that was lost with its worker has not failed.
            let has_failed = scene.hub.task(task).is_some_and(|task| task.history.error.is_some());
            misplaced.is_repeated |= is_again && has_failed && has_choice;
        }
    }

    fn ended(&mut self, id: TaskId, stage: TaskStage, scene: Scene<'_>) {
        let misplaced = self.misplaced.remove(&id).unwrap_or_default();
        let TaskStage::Failed(failure) = stage else { return };
        let Some(task) = scene.hub.task(id) else { return };
        // The hub gives up a task that seems to crash its workers.
        let is_lost_too_often = task.attempts >= task.spec.retries + LOSS_RETRIES_MAX;
        let cause = match failure {
            // The task that it depends on has a cause of its own, unless a user has cancelled it.
            TaskFailure::Dependency(_) => None,
            _ if scene.hub.has_lost_input(id) => Some("an input was lost for good"),
            _ if is_lost_too_often => Some("its workers were lost more often than `retries` allows"),
            TaskFailure::Unclaimed => Some("no worker could take it within `patience`"),
            TaskFailure::Invalid(_) => Some("no answer was accepted within `retries`"),
        };
        if let Some(cause) = cause {
            *self.causes.entry(cause).or_default() += 1;
        }
        let how = match failure {
            TaskFailure::Unclaimed if !is_lost_too_often && !scene.hub.has_lost_input(id) => {
                "for lack of a worker"
            }
            TaskFailure::Invalid(_) if misplaced.is_unstarted => "by a failed start",
            TaskFailure::Invalid(_) if misplaced.is_repeated => "by spending its retries on one worker",
            _ => return,
        };
        if self.found.is_none()
            && let Some(sound) = self.sound_worker(id, scene)
        {
            self.found =
                Some(format!("task {} has failed {how}, although {} could run it", id.0, node(sound)));
        }
    }

    /// A connected worker without a defect that suits a task, and has not answered it.
    fn sound_worker(&self, id: TaskId, Scene { hub, roster, view }: Scene<'_>) -> Option<Identity> {
        let spec = hub.task(id)?.spec;
        let ignored =
            self.ignored.iter().filter(|(_, answers)| **answers >= ANSWERS_MIN).map(|(who, _)| *who);
        roster.registered().chain(ignored).find(|who| {
            let standing = hub.book().standing(*who);
            let is_trusted = !standing.blacklisted && standing.trust >= spec.trust;
            let is_sound = |worker: &Worker| {
                Defect::of(worker.capacity()).is_none()
                    && worker.capacity().fits(&spec.needs, spec.needs.cores)
            };
            is_trusted
                && !roster.saboteurs.contains(&node(*who))
                && worker(*who, view).is_some_and(is_sound)
                && !hub.has_answered(*who, id)
        })
    }
}

fn worker(who: Identity, view: WorldView<'_>) -> Option<&Worker> {
    view.state(node(who)).and_then(Cluster::worker)
}
