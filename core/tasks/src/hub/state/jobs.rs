//! Jobs: the tasks of one submission, and the nodes that store their inputs.
//!
//! Releases before 0.2.4 cannot read a checkpoint with jobs, and a hub must keep nothing that its checkpoints lack. So before version 9 of
//! the decisions, the hub keeps only the jobs of submissions with `keeps_job`.

use std::sync::Arc;

use seedbed_contract::NodeId;
use seedbed_contract::ordered::SharedMap;
use serde::{Deserialize, Serialize};

use crate::cluster::hub_node::node;
use crate::hub::{Hub, TaskId};
use crate::trust::Identity;

/// The nodes that store the inputs of a submission from the start, also called its homes. Without any, the inputs come from the hub.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(crate) struct InputHolders {
    /// The node that has offloaded the tasks. It has their inputs, and gets their outputs.
    pub(crate) origin: Option<NodeId>,
    pub(crate) is_from_hub: bool,
    /// The workers that store the inputs: the same number for each task, in the order of the tasks.
    pub(crate) holders: Arc<[NodeId]>,
}

impl InputHolders {
    /// The nodes that have the input of the task at this position in the submission.
    pub(in crate::hub) fn holders_at(&self, position: usize, tasks: usize) -> impl Iterator<Item = NodeId> {
        let each = self.holders.len() / tasks;
        self.holders[position * each..][..each].iter().copied().chain(self.origin)
    }
}

/// The jobs that have several tasks or input holders, keyed by their last task.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(in crate::hub) struct Jobs(pub(super) SharedMap<TaskId, Job>);

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(super) struct Job {
    first: TaskId,
    /// The number of the job's tasks that the hub has not forgotten.
    remembered: u32,
    homes: Option<InputHolders>,
}

impl Jobs {
    pub(in crate::hub) fn add(&mut self, first: TaskId, count: u32, homes: Option<InputHolders>) {
        if count > 1 || count == 1 && homes.is_some() {
            self.0.insert(TaskId(first.0 + u64::from(count) - 1), Job { first, remembered: count, homes });
        }
    }

    /// The job of a task, with its last task.
    fn find(&self, id: TaskId) -> Option<(TaskId, &Job)> {
        self.0.range(&id).next().filter(|(_, job)| job.first <= id).map(|(last, job)| (*last, job))
    }

    pub(in crate::hub) fn forget(&mut self, id: TaskId) {
        let Some((last, _)) = self.find(id) else { return };
        let Some(job) = self.0.get_mut(&last) else { return };
        job.remembered -= 1;
        if job.remembered == 0 {
            self.0.remove(&last);
        }
    }

    /// The number of a task's job, which is the id of the job's first task.
    pub(in crate::hub) fn job_id_of(&self, id: TaskId) -> TaskId {
        self.find(id.original()).map_or(id, |(_, job)| job.first)
    }

    pub(in crate::hub) fn origin_of(&self, id: TaskId) -> Option<NodeId> {
        self.find(id.original())?.1.homes.as_ref()?.origin
    }

    /// The origin of a task, if that is a hub and the only node with its input.
    pub(in crate::hub) fn sole_hub_origin(&self, id: TaskId) -> Option<NodeId> {
        let homes = self.find(id.original())?.1.homes.as_ref()?;
        homes.origin.filter(|_| homes.is_from_hub && homes.holders.is_empty())
    }

    pub(in crate::hub) fn holders_of(&self, id: TaskId) -> impl Iterator<Item = NodeId> {
        let id = id.original();
        let holders = self.find(id).and_then(|(last, Job { first, homes, .. })| {
            Some(homes.as_ref()?.holders_at((id.0 - first.0) as usize, (last.0 - first.0) as usize + 1))
        });
        holders.into_iter().flatten()
    }

    /// The workers of which a task needs at least one: its origin, or else the holders of its input. Empty if the origin is a hub.
    pub(in crate::hub) fn workers_needed_by(&self, id: TaskId) -> impl Iterator<Item = NodeId> {
        let homes = self
            .find(id.original())
            .and_then(|(_, job)| job.homes.as_ref())
            .filter(|homes| !homes.is_from_hub);
        homes.into_iter().flat_map(move |homes| {
            self.holders_of(id).filter(|holder| homes.origin.is_none_or(|origin| origin == *holder))
        })
    }

    pub(in crate::hub) fn tasks_needing(&self, who: Identity) -> Vec<TaskId> {
        let has_worker = |homes: &InputHolders| {
            homes.origin.map_or_else(|| homes.holders.contains(&node(who)), |it| it == node(who))
        };
        let jobs = self.0.iter().filter(|(_, job)| job.homes.as_ref().is_some_and(has_worker));
        let tasks = jobs.flat_map(|(last, job)| (job.first.0..=last.0).map(TaskId));
        tasks.filter(|id| self.workers_needed_by(*id).any(|home| home == node(who))).collect()
    }
}

impl Hub {
    /// The first task after the job that begins with this one.
    pub(crate) fn end_of_job(&self, first: TaskId) -> TaskId {
        TaskId(self.state.jobs.find(first).map_or(first, |(last, _)| last).0 + 1)
    }

    pub(crate) fn origin_of(&self, id: TaskId) -> Option<NodeId> {
        self.state.jobs.origin_of(id)
    }

    pub(crate) fn holders_of(&self, id: TaskId) -> impl Iterator<Item = NodeId> {
        self.state.jobs.holders_of(id)
    }
}
