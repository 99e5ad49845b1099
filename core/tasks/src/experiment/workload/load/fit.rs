//! Adapts submissions to the workers of a cluster, and warns of what does not suit them.

use seedbed_contract::distribution::Files;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::Bytes;

use super::{Load, Workflow};
use crate::cluster::{Config, WorkerSpec};
use crate::hub::Binding;
use crate::import::jobs::{Job, JobName, Ram, RamScope};
use crate::policy::NEVER_SPAN;

/// The 512 tasks on 16 machines of Braun et al., whose original files state no dimensions.
const BENCHMARK_VALUES: usize = 512 * 16;

impl Load {
    /// Adapts the tasks to a cluster whose nodes share this configuration.
    pub(crate) fn fit(&mut self, config: &Config) {
        self.fit_to(config, &config.workers().collect::<Vec<_>>());
    }

    /// The same with the configuration of each node.
    pub(crate) fn fit_to_nodes(&mut self, configs: &[&Config], files: &dyn Files) {
        let Some(hub) = configs.first() else { return };
        let workers: Vec<&WorkerSpec> =
            hub.worker_nodes().filter_map(|node| Some(configs.get(node.0 as usize)?.worker(node))).collect();
        self.fit_to(hub, &workers);
        self.note_spare_columns(workers.len(), files);
        self.note_large_jobs(hub, &workers, files);
    }

    fn fit_to(&mut self, hub: &Config, workers: &[&WorkerSpec]) {
        let size = |kind: &WorkerSpec| (kind.cores, kind.ram);
        let mut kinds: OrderedSet<(u32, Bytes)> = workers.iter().copied().map(size).collect();
        if kinds.is_empty() {
            // The workers join later.
            kinds.extend(hub.parameters.worker.iter().map(size));
        }
        self.kinds = kinds.into_iter().collect();
        self.first_worker = hub.worker_nodes().next().map_or(hub.parameters.replicas, |node| node.0);
        self.workers = workers.len() as u32;
        self.cores = OrderedMap::new();
        // With push binding, a task waits for one worker.
        if self.submissions.spans && hub.parameters.hub.binding == Binding::Late {
            workers.iter().for_each(|kind| *self.cores.entry(kind.ram).or_default() += u64::from(kind.cores));
        }
    }

    /// Whether a job may take its cores on several workers. One that is too large for all together must not keep them from others.
    pub(super) fn may_span(&self, cores: u32, ram: Bytes) -> bool {
        u64::from(cores) <= self.cores_to_span(ram)
    }

    /// The cores that a job may span if it needs `ram` of memory on each worker.
    fn cores_to_span(&self, ram: Bytes) -> u64 {
        self.cores.range(ram..).map(|(_, cores)| cores).sum()
    }

    /// The hub reserves the same memory on each worker of a job. A job that would then fit nowhere gets that of one of its nodes.
    pub(super) fn ram_on_each_worker(&self, ram: Ram, cores: u32) -> Bytes {
        let share = self.share_of_ram(ram, cores, 1);
        if self.kinds.iter().any(|(_, own)| *own >= share) {
            share
        } else {
            self.share_of_ram(ram, cores, ram.nodes.unwrap_or(1))
        }
    }

    /// Divides a total by the minimum number of workers that have the job's cores, or by `workers_min`.
    fn share_of_ram(&self, ram: Ram, cores: u32, workers_min: u32) -> Bytes {
        let total = match ram.scope {
            RamScope::Worker => return ram.size,
            RamScope::Core => ram.size.0.saturating_mul(cores.into()),
            RamScope::Job => ram.size.0,
        };
        let fewest = self.kinds.iter().map(|(own, _)| cores.div_ceil(1.max(*own))).min().unwrap_or(1);
        let workers = if self.submissions.spans { fewest.max(workers_min).max(1) } else { 1 };
        Bytes(total.div_ceil(workers.into()))
    }

    /// Warns if the workers do not take the columns of the run times equally often.
    fn note_spare_columns(&self, workers: usize, files: &dyn Files) {
        let Some(Workflow::File { times: Some(file), .. }) = &self.submissions.workflow else { return };
        let columns = self.times.first().map_or(1, Vec::len);
        if columns == 1 && self.times.len() == BENCHMARK_VALUES && self.submissions.matrix.is_none() {
            let mut reading = self.times_reading.clone();
            reading.doubts.push("each number counts as a task: say `matrix.workers = 16` if this is a matrix of Braun et al., or else \
                 `matrix.format = \"table\"`".into());
            files.note(file, reading);
        }
        if !workers.is_multiple_of(columns) {
            let effect =
                if workers < columns { "the last columns are not used" } else { "the first columns repeat" };
            let mut reading = self.times_reading.clone();
            reading.doubts.push(format!(
                "the table has {columns} columns and the cluster {workers} workers, so {effect}: check `cluster.nodes`"
            ));
            files.note(file, reading);
        }
    }

    /// Warns of jobs that can never start, because their wait would count into the makespan.
    fn note_large_jobs(&self, hub: &Config, workers: &[&WorkerSpec], files: &dyn Files) {
        let Some((file, reading)) = self.submissions.jobs.as_ref().zip(self.jobs_reading.as_ref()) else {
            return;
        };
        let largest =
            |kind: &&WorkerSpec| (kind.cores_to.unwrap_or(kind.cores), kind.ram_to.unwrap_or(kind.ram));
        let kinds: OrderedSet<(u32, Bytes)> = workers.iter().map(largest).collect();
        let never_spans =
            hub.rules.custom_policies().any(|policy| NEVER_SPAN.contains(&policy.name.as_str()));
        let reserves_too_little = |job: &&Job| {
            let cores = job.cores.unwrap_or(self.submissions.cores).max(1);
            job.ram.is_some_and(|ram| self.ram_on_each_worker(ram, cores) < self.share_of_ram(ram, cores, 1))
        };
        let mut reading = reading.clone();
        if let count @ 1.. = self.jobs.list.iter().filter(reserves_too_little).count() {
            reading.doubts.push(format!("jobs that may take fewer workers than `NNodes`, and then reserve only part of their memory: {count}"));
            files.note(file, reading.clone());
        }
        let mut too_large = self
            .jobs
            .list
            .iter()
            .filter_map(|job| Some((job.name, self.shortage(job, &kinds, never_spans)?)));
        let Some((name, shortage)) = too_large.next() else { return };
        let first = match name {
            JobName::Line(line) => format!("in line {line}"),
            JobName::Number(number) => format!("job {number}"),
        };
        reading.doubts.push(format!(
            "jobs that are too large, and never start: {}, the first {first}. {shortage}. Their wait counts into the makespan",
            1 + too_large.count(),
        ));
        files.note(file, reading);
    }

    /// What a job lacks on workers with these cores and this memory, and what would help. `None` if it fits.
    fn shortage(&self, job: &Job, kinds: &OrderedSet<(u32, Bytes)>, never_spans: bool) -> Option<String> {
        let cores = job.cores.unwrap_or(self.submissions.cores).max(1);
        let ram = job.ram.map_or(self.submissions.ram, |ram| self.ram_on_each_worker(ram, cores));
        let cores_with = |ram: Bytes| {
            let on_one = kinds.iter().filter(|(_, own)| *own >= ram).map(|(own, _)| u64::from(*own)).max();
            on_one.unwrap_or(0).max(if never_spans { 0 } else { self.cores_to_span(ram) })
        };
        let offer = cores_with(ram);
        if u64::from(cores) <= offer {
            return None;
        }
        let need = cores_in_words(cores);
        let ram_max = kinds.iter().map(|(_, own)| *own).max().unwrap_or(ram);
        let is_for_ram = offer < cores_with(Bytes(0));
        let mut text = if ram > ram_max {
            format!("It needs {ram} of memory on a worker, and the largest has {ram_max}")
        } else if is_for_ram {
            format!("It needs {need}, and can get {offer} on workers with its {ram} of memory")
        } else {
            format!("It needs {need}, and can get {offer}")
        };
        text += ": check `params.worker`";
        if is_for_ram {
            text += if job.ram.is_some() { ", or write `columns.ram = false`" } else { " and `command.ram`" };
        }
        if never_spans && ram <= ram_max {
            text += ", or choose a policy under which jobs span workers";
        }
        Some(text)
    }
}

pub(super) fn cores_in_words(count: u32) -> String {
    format!("{count} {}", if count == 1 { "core" } else { "cores" })
}
