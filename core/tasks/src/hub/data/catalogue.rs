//! The workers that hold the results and the files of each open submission.
//!
//! A holder that is not registered stays in the catalogue, because it may return with its disk.

use std::sync::Arc;

use seedbed_contract::NodeId;
use seedbed_contract::ordered::{OrderedMap, OrderedSet, SharedMap};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::files::Files;
use super::sources::DataId;
use crate::cluster::hub_node::node;
use crate::hub::{State, TaskId, Transition};
use crate::trust::Identity;

#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(in crate::hub) struct DataCatalogue {
    /// The open submissions that have dependencies, input holders or files, keyed by their last task.
    pub(in crate::hub) jobs: SharedMap<TaskId, JobData>,
    pub(in crate::hub) losses: DataLosses,
}

/// The holders of the results and files of one submission.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct JobData {
    pub(super) first: TaskId,
    /// The number of the submission's tasks that have not ended.
    open: u32,
    /// The named files. Without them, data belong to the edges of the graph.
    pub(super) files: Option<Arc<Files>>,
    /// For each validated task with dependents, the workers that have computed it, the latest first. A task that the hub has
    /// computed itself has no entry.
    pub(super) producers: OrderedMap<TaskId, SmallVec<Identity, 1>>,
    /// For each file, the workers that have had it from the start or have received it. The receivers of a file that a task writes are
    /// sorted, because several may get it at the same moment.
    pub(super) receivers: OrderedMap<u32, Vec<Identity>>,
}

/// The data that are lost, and the tasks that wait for them.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct DataLosses {
    /// Whether the cluster has ever lost a worker. Until then, no task's data need to be checked.
    pub(super) has_any: bool,
    /// Whether the current event has lost a worker.
    pub(super) has_new: bool,
    erased: OrderedMap<NodeId, DiskReplacement>,
    /// The open recomputation of each lost task.
    pub(in crate::hub) recomputations: OrderedMap<TaskId, TaskId>,
    pub(super) count: u64,
    /// Pairs of a task whose result is lost, and a task that waits for that result.
    pub(super) readers: OrderedSet<(TaskId, TaskId)>,
    /// The pairs of `readers` reversed, for lookups by the waiting task.
    pub(super) awaited: OrderedSet<(TaskId, TaskId)>,
}

/// The latest replacement of a node's disk, with the number of replacements so far.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
struct DiskReplacement {
    count: u64,
    /// The first task whose input the new disk can hold.
    first_task: TaskId,
}

impl DataCatalogue {
    /// The job of a task or of its recomputation, with the job's last task.
    fn find(&self, id: TaskId) -> Option<(TaskId, &JobData)> {
        let id = id.original();
        self.jobs.range(&id).next().filter(|(_, job)| job.first <= id).map(|(last, job)| (*last, job))
    }

    #[inline]
    pub(in crate::hub) fn job_of(&self, id: TaskId) -> Option<&JobData> {
        self.jobs.first_key()?;
        Some(self.find(id)?.1)
    }

    /// The amount by which a task's queue key is lowered. Recomputations go before the other tasks of their submission, because some of
    /// these wait for them. Among themselves, they keep the order of their tasks.
    pub(in crate::hub) fn recomputation_boost(&self, id: TaskId) -> u64 {
        let last = id.is_recomputation().then(|| self.find(id)).flatten();
        last.map_or(0, |(last, _)| 1 + last.0 - id.original().0)
    }

    fn job_mut(&mut self, id: TaskId) -> Option<&mut JobData> {
        let (last, _) = self.find(id)?;
        self.jobs.get_mut(&last)
    }

    /// Counts a task as ended, and removes its submission from the catalogue after the last one.
    pub(in crate::hub) fn end_task(&mut self, id: TaskId) {
        let Some((last, _)) = self.find(id) else { return };
        let Some(job) = self.jobs.get_mut(&last) else { return };
        job.open -= 1;
        if job.open == 0 {
            self.jobs.remove(&last);
        }
    }

    /// Records that a worker has a file of the job that begins with the task `job`.
    pub(super) fn add_receiver(&mut self, job: TaskId, file: u32, who: Identity) {
        let Some(data) = self.job_mut(job) else { return };
        let is_written = data.writer_of(DataId::File { job, file }).is_some();
        let receivers = data.receivers.entry(file).or_default();
        if !receivers.contains(&who) {
            let position =
                if is_written { receivers.partition_point(|it| *it < who) } else { receivers.len() };
            receivers.insert(position, who);
        }
    }
}

impl DataLosses {
    pub(in crate::hub) const fn record_lost_worker(&mut self) {
        (self.has_any, self.has_new) = (true, true);
    }
}

impl State {
    /// Adds a new job to the catalogue. Its input holders must already be in `jobs`.
    pub(in crate::hub) fn add_to_catalogue(&mut self, first: TaskId, count: u32, files: Option<Files>) {
        let mut receivers: OrderedMap<u32, Vec<Identity>> = OrderedMap::new();
        // The nodes that store one reader's input can serve an external file to all its readers.
        for (position, id) in (first.0..).map(TaskId).take(count as usize).enumerate() {
            let read = files.iter().flat_map(|files| files.read_by(position));
            for (file, _) in read.filter(|(_, file)| file.writer.is_none()) {
                for home in self.jobs.holders_of(id).map(Identity::from) {
                    let known = receivers.entry(file).or_default();
                    known.extend((!known.contains(&home)).then_some(home));
                }
            }
        }
        let job = JobData {
            first,
            open: count,
            files: files.map(Arc::new),
            producers: OrderedMap::new(),
            receivers,
        };
        self.catalogue.jobs.insert(TaskId(first.0 + u64::from(count) - 1), job);
    }

    /// The nodes that had the input of a task from the start, and whose disks have not been erased since.
    pub(in crate::hub) fn intact_holders_of(&self, id: TaskId) -> impl Iterator<Item = NodeId> {
        let erased = &self.catalogue.losses.erased;
        self.jobs
            .holders_of(id)
            .filter(move |home| erased.get(home).is_none_or(|erasure| id.original() >= erasure.first_task))
    }

    /// Whether a task's input was stored on nodes whose disks have all been erased since.
    pub(in crate::hub) fn is_input_erased(&self, id: TaskId) -> bool {
        self.jobs.holders_of(id).next().is_some() && self.intact_holders_of(id).next().is_none()
    }
}

impl Transition<'_> {
    /// Records the workers that have the result of a task that is being validated, and the files that it has read.
    pub(in crate::hub) fn record_result_holders(&mut self, id: TaskId, accepted: Identity) {
        let state = &*self.state;
        let Some(job) = state.catalogue.job_of(id) else { return };
        let original = id.original();
        let others = state.supporters(id, self.rules).into_iter().flatten().filter(|who| *who != accepted);
        let mut producers: SmallVec<Identity, 1> = [accepted].into_iter().chain(others).collect();
        // The report of a received file may have been lost with a hub.
        let position = (original.0 - job.first.0) as usize;
        let read: Vec<u32> =
            job.files.iter().flat_map(|files| files.reads[position].iter().copied()).collect();
        let is_read = state.tasks.get(&original).is_some_and(|task| !task.dependents.is_empty());

        let catalogue = &mut self.state.catalogue;
        for file in read.into_iter().filter(|_| accepted != Identity::HUB) {
            catalogue.add_receiver(original, file, accepted);
        }
        if let Some(job) = catalogue.job_mut(id).filter(|_| is_read) {
            let earlier = job.producers.remove(&original).unwrap_or_default();
            if accepted != Identity::HUB {
                producers.extend(earlier);
                job.producers.insert(original, producers);
            }
        }
    }

    /// Forgets the data of a worker that is about to register, if `count` shows a new replacement of its disk.
    pub(super) fn replace_disk(&mut self, who: Identity, count: u64) {
        if self.state.catalogue.losses.erased.get(&node(who)).is_some_and(|known| known.count >= count) {
            return;
        }
        // The worker's previous incarnation must not get the tasks that are about to be computed again.
        self.remove_worker(who);
        let catalogue = &mut self.state.catalogue;
        catalogue.losses.record_lost_worker();
        catalogue
            .losses
            .erased
            .insert(node(who), DiskReplacement { count, first_task: TaskId(self.state.next_task) });
        for last in catalogue.jobs.iter().map(|(last, _)| *last).collect::<Vec<_>>() {
            let Some(job) = catalogue.jobs.get_mut(&last) else { continue };
            job.producers.values_mut().for_each(|producers| producers.retain(|other| *other != who));
            job.receivers.values_mut().for_each(|receivers| receivers.retain(|other| *other != who));
        }
    }
}
