//! Adapts submissions to the workers of a cluster, and warns of what does not suit them.

use seedbed_contract::distribution::Files;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::settings::Bytes;

use super::{Load, Workflow, times_reading};
use crate::cluster::{Config, WorkerSpec};
use crate::hub::Binding;
use crate::import::jobs::{Job, JobName};
use crate::policy::NEVER_SPAN;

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
        self.cores = OrderedMap::new();
        // With push binding, a task waits for one worker.
        if self.additions.spans && hub.parameters.hub.binding == Binding::Late {
            workers.iter().for_each(|kind| *self.cores.entry(kind.ram).or_default() += u64::from(kind.cores));
        }
    }

    /// Whether a job may take its cores on several workers. One that is too large for all together must not keep them from others.
    pub(super) fn may_span(&self, cores: u32, ram: Bytes) -> bool {
        u64::from(cores) <= self.cores.range(ram..).map(|(_, cores)| cores).sum()
    }

    /// Warns if the workers do not take the columns of the run times equally often.
    fn note_spare_columns(&self, workers: usize, files: &dyn Files) {
        let Some(Workflow::File { times: Some(file), .. }) = &self.submissions.workflow else { return };
        let columns = self.times.first().map_or(1, Vec::len);
        if !workers.is_multiple_of(columns) {
            let effect =
                if workers < columns { "the last columns are not used" } else { "the first columns repeat" };
            let mut reading = times_reading(&self.times);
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
        let is_too_large = |job: &&Job| {
            let cores = job.cores.unwrap_or(self.submissions.cores).max(1);
            let ram = job.ram.unwrap_or(self.submissions.ram);
            let fits_one =
                kinds.iter().any(|(most_cores, most_ram)| *most_cores >= cores && *most_ram >= ram);
            !fits_one && (never_spans || !self.may_span(cores, ram))
        };
        let mut too_large = self.jobs.list.iter().filter(is_too_large);
        let first = match too_large.next().map(|job| job.name) {
            Some(JobName::Line(line)) => format!("in line {line}"),
            Some(JobName::Number(number)) => format!("job {number}"),
            None => return,
        };
        let mut reading = reading.clone();
        reading.doubts.push(format!(
            "jobs that need more cores or memory than they can get, and never start: {}, the first {first}. Their wait counts \
             into the makespan: check `params.worker`{}",
            1 + too_large.count(),
            if never_spans { ", or choose a policy under which jobs span workers" } else { "" },
        ));
        files.note(file, reading);
    }
}
