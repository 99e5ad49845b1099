//! Hub and workers as a subject of experiments.

use std::sync::Arc;

use seedbed_contract::distribution::Files;
use seedbed_contract::hardware::JobDemands;
use seedbed_contract::policy::{Decision, EndHooks, Meter, Policies, Scope};
use seedbed_contract::raw::RawWriter;
use seedbed_contract::{
    Answer, Check, Declarations, Dice, Duration, FaultKind, Gauge, Metric, NodeId, NodeTariff, Protocol,
    Store, Subject, Turn, UnusedKey, View,
};
use seedbed_core_log as replication;

use crate::call::stand_in;
use crate::cluster::{
    Cluster, ClusterProbe, Command, Config, HUB, How, Job, JobOutcome, Load, Notice, Parameters, Refusal,
    Reply,
};
use crate::experiment::raw::ClusterWriter;
use crate::experiment::workload::recorded;
use crate::hub::time_sharing::core_slots;

impl Subject for Cluster {
    type Settings = Parameters;
    type Load = Load;
    type Probe = ClusterProbe;
    const ABOUT: &'static str =
        "a hub that assigns tasks to workers, and decides which of their answers to accept";
    const TELLS_RECORDS: bool = false;

    fn config(parameters: &Parameters, nodes: u32) -> Result<Config, String> {
        Config::new(parameters, nodes)
    }

    fn config_of_run(config: &Config, seed: u64) -> Option<Config> {
        config.of_run(seed)
    }

    fn unused_keys(parameters: &Parameters, _: u32) -> Vec<UnusedKey> {
        crate::experiment::unused::keys(parameters)
    }

    fn decisions() -> Vec<Decision> {
        crate::cluster::policies::decisions()
    }

    fn set_policies(config: &mut Config, policies: &Policies) -> Result<(), String> {
        config.set_policies(policies)
    }

    fn visit_meters(&self, visit: &mut dyn FnMut(Scope, &Meter)) {
        let Self::Hub(hub_node) = self else { return };
        // A hub without a disk begins a new log in each life.
        let scope = if hub_node.config.parameters.durable { Scope::Log } else { Scope::Life };
        hub_node.hub().meters().for_each(|meter| visit(scope, meter));
    }

    fn end_policies(view: &dyn View<Self>, hooks: &mut EndHooks<'_>) {
        let hubs = (0..view.nodes()).filter_map(|node| view.state(NodeId(node))?.hub());
        if let Some(most_advanced) = hubs.max_by_key(|hub_node| (hub_node.log().applied(), hub_node.leads()))
        {
            most_advanced.hub().end_policies(hooks);
        }
    }

    fn set_tariffs(config: &mut Config, tariffs: &[NodeTariff]) -> Result<(), String> {
        config.set_tariffs(tariffs)
    }

    fn metrics() -> Vec<Metric> {
        crate::experiment::probe::metrics()
    }

    fn declarations() -> Declarations<Self> {
        let mut declarations =
            Declarations::default().with_directions(crate::experiment::probe::directions());
        declarations.fit_to_hardware = Some(crate::experiment::offers::fit);
        declarations.whole_run_metrics = &["makespan_s", "open"];
        declarations.needs_retransmissions = true;
        declarations.savings = Some(Config::with_savings);
        // The hub takes no key for a submission that waits, or that has profiles.
        declarations.retries.with_key = |command, key| match command {
            Command::Submit { user, tasks, edges, wait: false } => {
                Command::SubmitOnce { user, key: format!("{key:016x}"), tasks, edges }
            }
            other => other,
        };
        declarations.retries.is_definite_failure = |reply| match reply {
            Reply::Refused(Refusal::Log(refusal)) => refusal.is_certain(),
            other => matches!(other, Reply::Refused(_)),
        };
        declarations.splittable = crate::experiment::probe::splittable;
        declarations.names_of_bar_groups = |load: &Load| {
            let names = load.user_names().into_iter();
            names
                .map(|(user, name)| (crate::experiment::probe::bar_group(user), format!("user {name}")))
                .collect()
        };
        // No deployed cluster has simulated transfers, and earlier versions know none.
        declarations.oldest_simulated_version =
            |config: &Config| if config.is_networked(HUB) { Self::VERSION } else { Self::EARLIEST };
        declarations.readers = |config, key| Some(crate::experiment::unused::readers(config, key));
        declarations.job_demands = Some(JobDemands {
            cores: |node: &Self, job| node.worker().and_then(|worker| worker.cores_of(job.copy)).unwrap_or(1),
            is_withdrawal: |notice| matches!(notice, Notice::Ended { how: How::Stopped, .. }),
        });
        declarations.footprint = |node, whole| Some(crate::experiment::footprint::adjust(node, whole));
        declarations.memory_needed = |load, config, commands| load.memory_needed(config, commands).0;
        declarations
    }

    fn replaceable_metrics() -> Vec<&'static str> {
        crate::experiment::probe::replaceable_metrics().iter().map(|metric| metric.name).collect()
    }

    fn raw_writer(config: &Config, _: u32) -> Option<Box<dyn RawWriter<Self>>> {
        Some(Box::new(ClusterWriter::new(config)))
    }

    fn checks() -> Vec<Check> {
        [crate::experiment::probe::checks().as_slice(), replication::PROMISES].concat()
    }

    fn conditions() -> Vec<Check> {
        let own = [
            Check { name: "all-done", about: "every accepted task has ended" },
            Check { name: "all-validated", about: "every accepted task is validated" },
            Check {
                name: crate::experiment::probe::NO_NEEDLESS_FAILURE,
                about: "while a sound worker could run it, no task has failed for lack of a worker, by a failed start, or by \
                        spending its retries on one worker",
            },
            Check {
                name: crate::experiment::probe::ONE_RUN_AT_A_TIME,
                about: "no two runs of a native program have acted at the same time, and none was stopped unless it was cancelled or \
                        suspended",
            },
        ];
        [own.as_slice(), replication::CONDITIONS].concat()
    }

    fn roles() -> &'static [&'static str] {
        &["hub", "standby", "worker", "saboteur", "halted"]
    }

    fn bears(config: &Config) -> Vec<FaultKind> {
        config.tolerated_faults()
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        if let Some(hub_node) = self.hub() {
            let hub = hub_node.hub();
            let log = if hub_node.is_replicated() { hub_node.log().group_facts() } else { Vec::new() };
            let facts = [
                ("workers", hub.worker_count().to_string()),
                ("tasks open", hub.open().to_string()),
                ("tasks validated", hub.ended().validated.to_string()),
                ("tasks failed", hub.ended().failed.to_string()),
                ("decisions", hub.rules().decisions_version().to_string()),
            ];
            return log.into_iter().chain(facts).chain(hub.operator_warnings()).collect();
        }
        let Some(worker) = self.worker() else { return Vec::new() };
        vec![
            ("cores", worker.capacity().cores.to_string()),
            ("working at", worker.running().to_string()),
            ("welcome", worker.is_welcome().to_string()),
        ]
    }

    fn unready(&self) -> Option<String> {
        let hub_node = self.hub()?;
        // The log says best why it has halted.
        let refusal = hub_node.unavailable().filter(|refusal| !matches!(refusal, Refusal::Log(_)));
        refusal.map(|refusal| refusal.to_string()).or_else(|| hub_node.log().unready())
    }

    fn is_routine(notice: &Notice) -> bool {
        matches!(notice, Notice::Log(replication::Notice::Checkpoint { .. }))
    }

    fn gauges(&self) -> Vec<Gauge> {
        let Some(hub_node) = self.hub() else {
            let running = self.worker().map_or(0, |worker| worker.running() as u64);
            return vec![Gauge::number("seedbed_copies", "Copies of tasks that the worker has.", running)];
        };
        let hub = hub_node.hub();
        let ended = hub.ended();
        let mut gauges = vec![
            Gauge::number("seedbed_tasks_open", "Unfinished tasks.", hub.open().into()),
            Gauge::number("seedbed_tasks_validated_total", "Tasks with an accepted answer.", ended.validated),
            Gauge::number("seedbed_tasks_failed_total", "Failed tasks.", ended.failed),
            Gauge::number("seedbed_tasks_cancelled_total", "Cancelled tasks.", ended.cancelled),
            Gauge::number("seedbed_workers", "Registered workers.", hub.worker_count() as u64),
            Gauge::number(
                "seedbed_workers_rested",
                "Workers whose failed tasks succeed elsewhere.",
                hub.describe_quarantined().count() as u64,
            ),
        ];
        gauges.extend(hub_node.log().group_gauges());
        gauges
    }

    fn caveats() -> &'static [&'static str] {
        &[
            "While no majority of the hubs is up, nothing is accepted, assigned or validated; workers continue with \
             their copies.",
            "If the reply to a submission is lost, the hub may have accepted it: a client that repeats it \
             without a key has its tasks twice.",
            "In a simulation, every service is a stand-in: it takes the task's work in time, and its right \
             answer follows from its argument.",
        ]
    }

    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        load.command(turn, dice)
    }

    fn fit_to_members(
        load: &Load,
        command: &mut Command,
        is_member: &dyn Fn(NodeId) -> bool,
        dice: &mut Dice<'_>,
    ) {
        load.fit_to_members(command, is_member, dice);
    }

    fn may_repeat(command: &Command) -> bool {
        !matches!(command, Command::Submit { .. } | Command::SubmitProfiled { .. })
    }

    fn serving_nodes(config: &Config, _: &Load, _: u32) -> Option<Vec<NodeId>> {
        Some(config.hubs().collect())
    }

    fn command_kind(command: &Command) -> Option<&'static str> {
        Some(match command {
            Command::Submit { .. }
            | Command::SubmitOnce { .. }
            | Command::SubmitProfiled { .. }
            | Command::Rerun { .. } => "submit",
            Command::Cancel { .. } => "cancel",
            Command::Await { .. } => "await",
            Command::Status { .. } | Command::List { .. } | Command::Workers | Command::Summary => "query",
            Command::Store { .. } => "store",
            Command::Log(_) | Command::Drain => "log",
        })
    }

    fn supply_shared(load: &mut Load, files: &dyn Files) -> Result<(), (&'static str, String)> {
        load.supply_shared(files)
    }

    fn fit(load: &mut Load, config: &Config) {
        load.fit(config);
    }

    fn fit_to_nodes(load: &mut Load, configs: &[&Config], files: &dyn Files) {
        load.fit_to_nodes(configs, files);
    }

    fn arrivals(load: &Load, file: &str) -> Option<Result<Arc<[Duration]>, String>> {
        load.arrivals(file)
    }

    fn answer(reply: &Reply) -> Answer {
        match reply {
            Reply::Refused(_) => Answer::Failed,
            _ => Answer::Done,
        }
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        let Reply::Refused(refusal) = reply else { return None };
        Some(match refusal {
            Refusal::NotTheHub => "the node is a worker, not a hub".into(),
            Refusal::Submission(_) => "the submission is invalid".into(),
            Refusal::NoTask(_) => "there is no such task".into(),
            Refusal::NotYours(_) => "the task has ended, or is another user's".into(),
            Refusal::Busy(_) => "the hub has too many tasks".into(),
            Refusal::Full => "the hub's disk is full".into(),
            Refusal::Log(replication::Refusal::NoLeader) => "no hub leads".into(),
            Refusal::Log(replication::Refusal::Unknown) => "no majority of the hubs has answered".into(),
            other => other.to_string(),
        })
    }

    fn cores(config: &Config, node: NodeId) -> Option<(u32, f64)> {
        let spec = config.worker(node);
        (!config.is_hub(node) || config.parameters.hubs_compute)
            .then(|| (spec.cores_to.unwrap_or(spec.cores), spec.speed))
    }

    fn jobs_max(config: &Config, node: NodeId) -> Option<u32> {
        // A worker starts a copy only if it has a free slot, and a revoked copy frees its slots at once.
        Self::cores(config, node).map(|(cores, _)| core_slots(cores, &config.worker(node).tags))
    }

    fn issued_numbers(reply: &Reply) -> Vec<u64> {
        recorded::issued_numbers(reply)
    }

    fn visit_numbers(command: &mut Command, visit: &mut dyn FnMut(&mut u64)) {
        recorded::visit_numbers(command, visit);
    }

    fn is_same_result(recorded: &Reply, reply: &Reply) -> bool {
        recorded::is_same_result(recorded, reply)
    }

    fn recall_job(config: &mut Config, job: &Job, outcome: &JobOutcome, took: Duration) {
        config.recorded_jobs.add(job, outcome, took);
    }

    fn cost(config: &Config, job: &Job) -> Duration {
        config.recorded_jobs.find(job).map_or(job.work, |recorded| recorded.took)
    }

    fn perform(config: &Config, job: &Job, _: &dyn Store) -> Option<JobOutcome> {
        Some(match config.recorded_jobs.find(job) {
            Some(recorded) => recorded.outcome.clone(),
            None => JobOutcome::Answered(stand_in(&job.call.argument()).into()),
        })
    }
}
