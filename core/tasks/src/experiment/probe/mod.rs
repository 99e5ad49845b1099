//! The probe of hub and workers: it measures and checks a run from outside, where it sees all nodes at once.

mod bills;
mod cases;
mod expected;
mod failures;
mod heartbeat_waits;
mod jobs;
mod machines;
mod overrides;
mod policies;
mod queues;
mod roster;
mod round_trips;
mod runs;
mod series;
mod tables;
mod tasks;
mod utilisation;
mod warnings;
mod workflows;

use std::sync::Arc;

use seedbed_contract::cached_condition::{CachedCondition, Scan, Summary};
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Duration, Findings, NodeId, Observation, Probe, RunEvent, Time, View};
use seedbed_core_elections as election;
use seedbed_core_log::{self as replication, LogProbe};

use crate::cluster::hub_node::node;
use crate::cluster::{
    AssignedCopy, Cluster, Config, How, HubNode, Message, Notice, ReplicatedHub, Reply, Worker,
};
use crate::hub::{CopyId, Hub, TaskId, TaskStage};
use crate::trust::Identity;
use bills::Bills;
use failures::{Failures, Scene};
use heartbeat_waits::HeartbeatWaits;
use machines::Machines;
use policies::PolicyProbe;
use roster::Roster;
use round_trips::RoundTrips;
use runs::overlaps::Overlaps;
use runs::starts::Starts;
use tasks::Tasks;
use workflows::Workflows;

pub(crate) use bills::Watts;
pub(crate) use failures::NO_NEEDLESS_FAILURE;
pub(crate) use machines::bar_group;
pub(crate) use runs::overlaps::ONE_RUN_AT_A_TIME;
pub(crate) use tables::{checks, directions, metrics, replaceable_metrics, splittable};

/// Measures and checks a hub and its workers.
#[derive(Clone, Debug)]
pub struct ClusterProbe {
    config: Arc<Config>,
    tasks: Tasks,
    machines: Machines,
    workflows: Workflows,
    /// The final stages that clients were told of. They must not change.
    told: OrderedMap<TaskId, TaskStage>,
    /// The final stages that hubs have reported, if there are several hubs.
    ended: OrderedMap<TaskId, TaskStage>,
    /// The ends that each hub has reported in its present life, if there are several hubs.
    reported: OrderedSet<(NodeId, TaskId)>,
    /// The term in which each hub was last elected.
    elected: OrderedMap<NodeId, u64>,
    /// The hubs that have had a successor since their election. After a pause, such a hub still acts as the leader for a moment,
    /// and rightly lacks what its successor has decided.
    deposed: OrderedSet<NodeId>,
    /// The highest task number that was confirmed to a client.
    acknowledged: Option<TaskId>,
    acknowledged_count: u64,
    /// The current assignments: task, attempt and worker.
    assigned: OrderedSet<(TaskId, u32, Identity)>,
    /// The assignments of tasks that depend on others.
    dependent_assignments: u64,
    roster: Roster,
    failures: Failures,
    overlaps: Overlaps,
    starts: Starts,
    judges_earlier_versions: bool,
    round_trips: RoundTrips,
    heartbeat_waits: HeartbeatWaits,
    /// The copies that join the line of their worker, each with its task and the time at which it was first sent.
    lined_up: OrderedMap<(NodeId, CopyId), (TaskId, Time)>,
    model_warnings: OrderedSet<&'static str>,
    /// The checks that could not be judged, each with the reason.
    unjudged: OrderedMap<&'static str, &'static str>,
    messages: u64,
    has_healed: bool,
    all_done: CachedCondition,
    all_validated: CachedCondition,
    log: LogProbe<ReplicatedHub>,
    policies: PolicyProbe,
}

type WorldView<'a> = &'a dyn View<Cluster>;

/// The state of the hub that leads, if it knows everything that was decided.
fn hub<'v>(config: &Config, view: WorldView<'v>) -> Option<&'v Hub> {
    leading(config, view).map(HubNode::hub)
}

fn leading<'v>(config: &Config, view: WorldView<'v>) -> Option<&'v HubNode> {
    let hubs = config.possible_hubs().filter_map(|node| view.state(node).and_then(Cluster::hub));
    let current = hubs.filter(|hub_node| hub_node.leads());
    current.max_by_key(|hub_node| hub_node.log().term())
}

impl Probe<Cluster> for ClusterProbe {
    fn new(config: &Config, _: u32) -> Self {
        Self {
            config: Arc::new(config.clone()),
            tasks: Tasks::new(),
            machines: Machines::new(Bills::new(config.tariffs.clone())),
            workflows: Workflows::new(),
            told: OrderedMap::new(),
            ended: OrderedMap::new(),
            reported: OrderedSet::new(),
            elected: OrderedMap::new(),
            deposed: OrderedSet::new(),
            acknowledged: None,
            acknowledged_count: 0,
            assigned: OrderedSet::new(),
            dependent_assignments: 0,
            roster: Roster::new(
                config.worker_nodes().filter(|node| config.saboteur(*node).is_some()).collect(),
            ),
            failures: Failures::default(),
            overlaps: Overlaps::default(),
            starts: Starts::default(),
            judges_earlier_versions: false,
            round_trips: RoundTrips::default(),
            heartbeat_waits: HeartbeatWaits::default(),
            lined_up: OrderedMap::new(),
            model_warnings: OrderedSet::new(),
            unjudged: OrderedMap::new(),
            messages: 0,
            has_healed: false,
            all_done: CachedCondition::default(),
            all_validated: CachedCondition::default(),
            log: LogProbe::default(),
            policies: PolicyProbe::of(config),
        }
    }

    fn observe(&mut self, what: Observation<'_, Cluster>, view: WorldView<'_>, findings: &mut Findings) {
        // If a custom policy has made the hubs diverge, this violation has the better advice, so it comes first.
        self.policies.observe(&what, &self.config, view, findings);
        self.log.observe(&what, view, findings);
        match what {
            Observation::Sent { from, to, message } => self.sent(from, to, message, view, findings),
            Observation::Notice { node, notice: &Notice::Began { copy } } => {
                self.check_start(node, copy, view, findings);
                self.round_trips.began(node, copy, view.now());
                if let Some((task, sent)) = self.lined_up.remove(&(node, copy)) {
                    let in_line =
                        view.state(node).and_then(Cluster::worker).and_then(|worker| worker.wait_of(copy));
                    self.tasks.end_wait(task, sent, in_line.unwrap_or_default(), view.now(), findings);
                    self.note_line(node, view);
                    self.heartbeat_waits.left_line(copy, in_line.unwrap_or_default());
                }
                self.machines.began(node, copy, hub(&self.config, view), view, findings);
            }
            Observation::Notice { node, notice: &Notice::Ended { copy, how } } => {
                self.round_trips.ended(node, view.now());
                if !self.overlaps.is_empty() {
                    // A worker that stops in order ends its runs, whatever the hub thinks of their tasks.
                    let is_draining =
                        view.state(node).and_then(Cluster::worker).is_some_and(Worker::is_draining);
                    self.overlaps.ended(copy, how, hub(&self.config, view).filter(|_| !is_draining), view);
                }
                if how == How::Stopped
                    && !self.config.offers.is_time_shared
                    && let Some(worker) = view.state(node).and_then(Cluster::worker)
                    && let Some(cpu) = view.node_cpu(node)
                    && let Some(warning) = warnings::of_revoked_copy(worker.spec(), cpu)
                {
                    self.model_warnings.insert(warning);
                    warnings::withhold_times(findings);
                }
                if let Some(copy) = self.machines.ended(node, copy, Some(how), view.now(), findings) {
                    self.tasks.spent(copy);
                }
            }
            Observation::Notice { node, notice } => self.noticed(node, notice, view, findings),
            Observation::Reply { reply, .. } => self.replied(reply, view.now(), findings),
            // The parameters of a class may name further saboteurs.
            Observation::Up { node, .. } if matches!(view.state(node), Some(Cluster::Byzantine(_))) => {
                self.roster.saboteurs.insert(node);
            }
            Observation::Down { node } => {
                if self.config.may_be_hub(node) {
                    self.reported.retain(|(hub, _)| *hub != node);
                }
                self.stop_worker(node, view.now(), findings);
            }
            Observation::Healed => self.has_healed = true,
            Observation::End => self.finish(view, findings),
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Cluster>, view: WorldView<'_>, findings: &mut Findings) {
        let utilisation = &mut self.machines.utilisation;
        match event {
            RunEvent::Began { measured_from } => {
                utilisation.is_measured = true;
                utilisation.bills.measured_from = measured_from;
                self.tasks.measured_from = measured_from;
                self.workflows.measured_from = measured_from;
            }
            RunEvent::Simulated => self.tasks.submissions.is_simulated = true,
            RunEvent::PartsAsked { parts } => {
                utilisation.split(parts);
                self.tasks.submissions.parts = parts.to_vec();
            }
            RunEvent::CommandArrived { command, sender } => {
                self.tasks.submissions.senders.note(command, sender, view.now())
            }
            RunEvent::Stepped { node } => self.stepped(node, view, findings),
            RunEvent::DiskReplaced { node } => self.starts.disk_replaced(node, &self.config),
            RunEvent::Paused { node } => self.machines.paused(node, view.now(), findings),
            RunEvent::Resumed { node } => {
                utilisation.change(node, view.now(), findings, |cores| cores.resume(view.now()))
            }
            _ => {}
        }
    }

    fn not_judged(&self, check: &str, _: WorldView<'_>) -> Option<String> {
        let lacking = self.own_cases(check).filter(|cases| cases.count == 0).map(|cases| cases.if_none);
        let of_log = if matches!(check, "all-done" | "all-validated") { "has-leader" } else { check };
        let excused = (check == ONE_RUN_AT_A_TIME && self.overlaps.has_excused_fault)
            .then_some("a run from before the upgrade has overlapped another, or was stopped");
        let reason = self.unjudged.get(check).copied().or(excused).or(lacking);
        self.log.not_judged(of_log).or_else(|| reason.map(String::from))
    }

    fn cases(&self, check: &str) -> Option<u64> {
        self.own_cases(check).map(|cases| cases.count).or_else(|| self.log.cases(check))
    }

    fn warnings(&self) -> Vec<String> {
        let mut warnings = self.policies.warnings(&self.config);
        warnings.extend(self.model_warnings.iter().copied().map(String::from));
        // Waits for heartbeats fill the hub's queue, and only that makes the round trips count.
        let round_trips = || self.round_trips.warning(self.machines.utilisation.all.busy_core_seconds);
        warnings.extend(self.heartbeat_waits.warning().or_else(round_trips).map(String::from));
        warnings.extend(self.tasks.submissions.warnings().map(String::from));
        warnings.extend(self.machines.warnings.iter().cloned());
        warnings.extend(self.machines.utilisation.bills.warnings().map(String::from));
        warnings.extend(warnings::of_users(&self.config, &self.tasks).map(String::from));
        if self.failures.is_asked {
            // A condition has no message of its own.
            warnings.extend(self.failures.found.clone());
        }
        if self.overlaps.is_asked {
            warnings.extend(self.overlaps.found.clone());
        }
        warnings.extend(warnings::of_saboteurs(&self.config));
        warnings
    }

    fn holds(&self, condition: &str, view: WorldView<'_>) -> bool {
        match condition {
            // No task ends while the faults leave the hubs unable to elect a leader. Before healing, that must not end the run.
            "all-done" | "all-validated"
                if self.has_healed && self.log.not_judged("has-leader").is_some() =>
            {
                true
            }
            "all-done" => hub(&self.config, view).is_some_and(|hub| hub.open() == 0),
            "all-validated" => {
                hub(&self.config, view).is_some_and(|hub| hub.ended().validated == hub.submitted())
            }
            NO_NEEDLESS_FAILURE => self.failures.found.is_none(),
            ONE_RUN_AT_A_TIME => self.overlaps.found.is_none(),
            other => self.log.holds(other, view),
        }
    }

    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: WorldView<'_>,
    ) -> Option<bool> {
        let is_met: fn(&Hub) -> bool = match condition {
            "all-done" => |hub| hub.open() == 0,
            "all-validated" => |hub| hub.ended().validated == hub.submitted(),
            NO_NEEDLESS_FAILURE => {
                self.failures.is_asked = true;
                return Some(self.holds(condition, view));
            }
            ONE_RUN_AT_A_TIME => {
                self.overlaps.is_asked = true;
                return Some(self.holds(condition, view));
            }
            other => return Some(self.log.holds_again(other, stepped, view)),
        };
        let cached = if condition == "all-done" { &mut self.all_done } else { &mut self.all_validated };
        // With `any_hub`, the search for the leading hub looks at all nodes.
        let summary = |node| {
            let leader = view.state(node)?.hub().filter(|hub_node| hub_node.leads())?;
            Some(Summary { leads: true, values: [leader.log().term(), is_met(leader.hub()).into(), 0] })
        };
        let scan = |_| if hub(&self.config, view).is_some_and(is_met) { Scan::Holds } else { Scan::Fails };
        Some(
            cached.holds(view.nodes(), stepped, summary, scan)
                || self.has_healed && self.log.not_judged("has-leader").is_some(),
        )
    }
}

impl ClusterProbe {
    /// Also judges what workers do before version 10, to show that the checks can fail.
    #[doc(hidden)]
    pub const fn judge_earlier_versions(&mut self) {
        self.judges_earlier_versions = true;
    }

    /// Checks a copy that a worker begins against its earlier starts, and against the other runs of its task.
    fn check_start(&mut self, node: NodeId, copy: CopyId, view: WorldView<'_>, findings: &mut Findings) {
        // A hunt simulates upgrades, and must not report the known faults of earlier releases.
        let worker = view.state(node).and_then(Cluster::worker);
        let upgraded = worker.filter(|it| it.has_worked_before_upgrade && !self.judges_earlier_versions);
        if upgraded.is_some_and(|it| it.permitted_until(copy).is_none()) {
            self.overlaps.excuse(copy);
        }
        self.overlaps.began(copy, view);

        let is_second_start = self.starts.note(node, copy);
        if !is_second_start {
            return;
        }
        if upgraded.is_some() {
            let reason = "a copy has begun twice on a worker that had worked before the upgrade";
            self.unjudged.insert("no-double-assignment", reason);
        } else if self.starts.may_hubs_have_forgotten(&self.config) {
            let reason = "a copy has begun twice after the hubs may have lost their log";
            self.unjudged.insert("no-double-assignment", reason);
        } else {
            findings.violation("no-double-assignment", view.now(), || {
                format!("{node} begins copy {}, which it has begun or reported before", copy.0)
            });
        }
    }

    /// A worker draws its cores in its first step, and a hub may begin or cease to compute in any step.
    fn stepped(&mut self, node: NodeId, view: WorldView<'_>, findings: &mut Findings) {
        if !self.overlaps.is_empty() {
            self.overlaps.stepped(node, view);
        }
        let is_counted = self.machines.utilisation.of(node).offered > 0;
        if is_counted && !self.config.has_pairs() {
            return;
        }
        match view.state(node).and_then(Cluster::worker) {
            Some(worker) if !is_counted => {
                let offer = (worker.capacity().cores, worker.capacity().ram.0);
                self.machines
                    .utilisation
                    .change(node, view.now(), findings, |cores| (cores.offered, cores.ram) = offer);
            }
            None if is_counted => self.stop_worker(node, view.now(), findings),
            _ => {}
        }
    }

    /// A line is longest just before a copy leaves it, or at the end of the run.
    fn note_line(&mut self, node: NodeId, view: WorldView<'_>) {
        let Some(worker) = view.state(node).and_then(Cluster::worker) else { return };
        if view.now() >= self.tasks.measured_from {
            let unsent = hub(&self.config, view).map_or(0, |hub| hub.unsent_queue_len(worker.identity()));
            self.tasks.queues.note_line(worker.line_length() + unsent);
        }
    }

    /// The run is over. The tasks in lines have not waited while they, or their inputs, were on their way there.
    fn cut_off_lines(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        let mut seen = OrderedSet::new();
        for node in (0..view.nodes()).map(NodeId) {
            self.note_line(node, view);
            let Some(worker) = view.state(node).and_then(Cluster::worker) else { continue };
            for (copy, in_line) in worker.times_in_line(view.clock(node)) {
                if let Some(&(task, sent)) =
                    self.lined_up.get(&(node, copy)).filter(|(task, _)| seen.insert(*task))
                {
                    self.tasks.shorten_wait(task, view.now().since(sent + in_line), findings);
                }
            }
        }
    }

    fn stop_worker(&mut self, node: NodeId, now: Time, findings: &mut Findings) {
        self.overlaps.worker_stopped(node);
        self.starts.worker_stopped(node);
        for copy in self.machines.down(node, now, findings) {
            self.tasks.lost(copy, now, findings);
        }
    }

    fn sent(
        &mut self,
        from: NodeId,
        to: NodeId,
        message: &Message,
        view: WorldView<'_>,
        findings: &mut Findings,
    ) {
        // What a hub sends itself tells it what its disk has.
        self.messages += u64::from(from != to);
        let now = view.now();
        match message {
            Message::Unknown { worker } => self.failures.told_unknown(*worker, view),
            Message::Taken { .. } => self.round_trips.result_confirmed(to, now),
            Message::Revoke { copies } => {
                for copy in copies {
                    self.lined_up.remove(&(to, *copy));
                    self.heartbeat_waits.ended(*copy, now);
                }
            }
            Message::Assign { assignments, .. } => {
                let Some(sender) = view.state(from).and_then(Cluster::hub) else { return };
                let loss = view.chance_of_drop(from, to);
                for assignment in assignments {
                    self.sent_copy(to, assignment, sender.hub(), now, findings);
                    if self.heartbeat_waits.assignment_sent(assignment.copy, loss, now) {
                        self.round_trips.forget(assignment.copy);
                    }
                }
            }
            Message::Results { results, .. } => {
                let loss = view.chance_of_drop(from, to);
                for (copy, _) in results {
                    self.heartbeat_waits.result_sent(*copy, loss, now);
                    self.starts.note(from, *copy);
                }
            }
            Message::Returned { task, .. } => self.tasks.submissions.returned(*task, to, now),
            _ => {}
        }
    }

    fn sent_copy(
        &mut self,
        to: NodeId,
        assignment: &AssignedCopy,
        hub: &Hub,
        now: Time,
        findings: &mut Findings,
    ) {
        let copy = assignment.copy;
        self.overlaps.sent(to, assignment, hub);
        let Some(task) = self.machines.sent(to, copy, hub) else { return };
        // A hub that stops may have assigned a task without reporting it. The next one sends the copy.
        if self.tasks.is_unassigned(task) && !hub.is_sent_ahead(copy) {
            self.tasks.assigned(task, to, hub, now, findings);
        }
        if assignment.terms.as_ref().is_some_and(|terms| terms.joins_line()) {
            self.lined_up.entry((to, copy)).or_insert_with(|| (task, now));
            return;
        }
        if let Some(ready) = self.tasks.ready_since(task) {
            self.round_trips.sent(to, copy, assignment.cores, ready, now);
        }
        if !self.lined_up.contains_key(&(to, copy)) {
            self.tasks.end_wait(task, now, Duration::ZERO, now, findings);
        }
    }

    /// All hubs report what has happened. Only what the leading one says counts for the metrics.
    fn noticed(&mut self, node_id: NodeId, notice: &Notice, view: WorldView<'_>, findings: &mut Findings) {
        let Some(hub_node) = view.state(node_id).and_then(Cluster::hub) else { return };
        if let Notice::Task { task, stage } = notice
            && self.config.is_replicated()
            && stage.is_final()
            && !self.reported.insert((node_id, *task))
        {
            findings.violation("accepted-once", view.now(), || {
                format!("{node_id} reports the end of task {} twice in one life", task.0)
            });
        }
        if self.config.is_replicated() && !hub_node.log().leads() {
            return;
        }
        let (hub, now) = (hub_node.hub(), view.now());
        self.tasks.arrive(hub, now, findings);
        self.failures.noticed(notice, Scene { hub, roster: &self.roster, view });
        match notice {
            Notice::Log(replication::Notice::Election(election::Notice::Leading { term })) => {
                self.elected.insert(node_id, *term);
                self.deposed.remove(&node_id);
                self.deposed
                    .extend(self.elected.iter().filter(|(_, earlier)| *earlier < term).map(|(hub, _)| *hub));
            }
            Notice::Resumed { .. } if self.deposed.contains(&node_id) => {}
            Notice::Resumed { .. } => self.resumed(hub, view, findings),
            Notice::Accepted { first, count } => {
                if let Some(warning) = warnings::of_job(hub, *first, *count) {
                    self.model_warnings.insert(warning);
                    findings.withhold("job_response_s");
                }
                self.workflows.arrive(*first, *count, hub, &self.tasks, now, findings);
            }
            Notice::Task { task, stage } => self.moved(*task, *stage, hub, now, findings),
            Notice::Assigned { attempt: None, .. } => findings.add("spot_checks", 1.0),
            Notice::Assigned { task, attempt: Some(attempt), copy, worker } => {
                self.assign(*task, *attempt, *worker, hub, now, findings);
                // The others wait on in the line of their worker.
                if !self.lined_up.contains_key(&(node(*worker), *copy)) && hub.origin_of(*task).is_none() {
                    self.tasks.end_wait(*task, now, Duration::ZERO, now, findings);
                }
            }
            Notice::Returned { worker, copy, .. } => {
                self.round_trips.result_received(node(*worker), now);
                self.heartbeat_waits.ended(*copy, now);
            }
            Notice::Joined { worker } => self.roster.joined(*worker, hub, view, findings),
            Notice::Lost { worker } => {
                for part in self.machines.removed(node(*worker), now, findings) {
                    self.tasks.spent(part);
                }
                self.roster.lost(*worker, now, findings);
            }
            Notice::Blacklisted { worker } => self.roster.blacklisted(*worker, now, findings),
            _ => {}
        }
    }

    /// A hub begins to lead. The one before it may have decided something without reporting it.
    fn resumed(&mut self, hub: &Hub, view: WorldView<'_>, findings: &mut Findings) {
        let now = view.now();
        self.compare(hub, now, findings);
        if self.config.parameters.durable && self.acknowledged.is_some_and(|task| !hub.has_accepted(task)) {
            self.policies.note_lost_log(&self.config, findings);
        }
        // A hub reports only what is committed. So only one that keeps nothing on disk may take an end back.
        if let Some(task) = self.tasks.reopened(hub) {
            if self.config.parameters.durable {
                findings.violation("accepted-once", now, || {
                    format!("task {} had ended, and the hub that begins to lead does not know that", task.0)
                });
            } else {
                self.unjudged
                    .insert("accepted-once", "a hub without a disk has forgotten which tasks had ended");
            }
        }
        self.start_again(hub, now, findings);
        self.roster.start_again(hub, view, findings);
        self.workflows.arrive_unreported(hub, &self.tasks, now, findings);
        for (task, stage) in self.tasks.unreported(hub) {
            self.moved(task, stage, hub, now, findings);
        }
        self.workflows.start_again(hub, &self.roster, now, findings);
    }

    fn moved(&mut self, task: TaskId, stage: TaskStage, hub: &Hub, now: Time, findings: &mut Findings) {
        if self.tasks.has_ended(task) && stage.is_final() {
            // The next leader reports again what the last one has reported just before it stopped.
            if self.config.is_replicated() && self.ended.get(&task) == Some(&stage) {
                return;
            }
            findings.violation("accepted-once", now, || format!("task {} ends twice: {stage:?}", task.0));
        }
        if self.config.is_replicated() && stage.is_final() {
            self.ended.insert(task, stage);
        }
        let ended_at = self.tasks.moved(task, stage, hub, now, findings);
        if stage.is_final() {
            // A task that has ended is not assigned again.
            let mine = (task, 0, Identity(0))..=(task, u32::MAX, Identity(u64::MAX));
            while let Some(assigned) = self.assigned.range(mine.clone()).next().copied() {
                self.assigned.remove(&assigned);
            }
            self.overlaps.task_ended(task);
            self.workflows.ended(task, stage, ended_at, &self.roster, now, findings);
        }
        if self.tasks.is_wrong(task) && self.roster.saboteurs.is_empty() {
            findings.violation("accepted-answers-are-right", now, || {
                format!("the accepted answer of task {} is wrong, although no worker lies", task.0)
            });
        }
    }

    fn assign(
        &mut self,
        task: TaskId,
        attempt: u32,
        worker: Identity,
        hub: &Hub,
        now: Time,
        findings: &mut Findings,
    ) {
        self.tasks.assigned(task.original(), node(worker), hub, now, findings);
        if !self.assigned.insert((task, attempt, worker)) {
            findings.violation("no-double-assignment", now, || {
                format!("worker {} gets task {} twice in one attempt", worker.0, task.0)
            });
        }
        self.dependent_assignments += u64::from(hub.dependencies(task).next().is_some());
        let is_open = |(dependency, _): &(TaskId, _)| {
            hub.stage(*dependency).is_some_and(|stage| !matches!(stage, TaskStage::Validated(_)))
        };
        if let Some((dependency, _)) = hub.dependencies(task).find(is_open) {
            findings.violation("dependencies-are-respected", now, || {
                format!(
                    "the hub assigned task {} before task {}, which it depends on, was validated",
                    task.0, dependency.0
                )
            });
        }
    }

    fn replied(&mut self, reply: &Reply, now: Time, findings: &mut Findings) {
        let mut tell = |task: TaskId, stage: TaskStage| {
            if stage.is_final()
                && let Some(before) = self.told.insert(task, stage).filter(|before| *before != stage)
            {
                findings.violation("nothing-acknowledged-is-lost", now, || {
                    format!("clients were told two ends of task {}: {before:?} and {stage:?}", task.0)
                });
            }
        };
        match reply {
            Reply::Submitted { first, count } => {
                self.acknowledged_count += u64::from(*count);
                self.acknowledged =
                    self.acknowledged.max((first.0..first.0 + u64::from(*count)).next_back().map(TaskId));
            }
            Reply::Task(task) => tell(task.task, task.stage),
            Reply::Tasks { tasks, .. } => tasks.iter().for_each(|task| tell(task.task, task.stage)),
            _ => {}
        }
    }

    /// Compares the hub's state with the replies that clients received.
    fn compare(&mut self, hub: &Hub, now: Time, findings: &mut Findings) {
        if let Some(task) = self.acknowledged.filter(|task| !hub.has_accepted(*task)) {
            findings.violation("nothing-acknowledged-is-lost", now, || {
                format!("clients were told of task {}, which the hub lacks", task.0)
            });
        }
        let differs =
            |(task, stage): &(&TaskId, &TaskStage)| hub.stage(**task).is_some_and(|now| now != **stage);
        if let Some((&task, &stage)) = self.told.iter().find(differs) {
            findings.violation("nothing-acknowledged-is-lost", now, || {
                format!("a client was told that task {} is {}, but it is not", task.0, stage.name())
            });
        }
    }

    /// Drops what the hub does not know any more, so that each loss is reported once.
    fn start_again(&mut self, hub: &Hub, now: Time, findings: &mut Findings) {
        let first_lost = self.tasks.start_again(hub, now, findings);
        self.lined_up.retain(|_, (task, _)| *task < first_lost);
        self.machines.forget_tasks(first_lost);
        self.overlaps.forget_tasks(first_lost);
        self.assigned.retain(|(task, attempts, worker)| {
            hub.task(*task).is_some_and(|it| it.attempts == *attempts) && hub.is_asked(*worker, *task)
        });
    }

    fn finish(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        let now = view.now();
        // The runner also asks at the end of the warm-up. A copy that runs then counts as a whole, once it has ended.
        if now > self.tasks.measured_from {
            self.machines.running_costs(now).for_each(|copy| self.tasks.still_spending(copy));
        }
        self.machines.finish(now, findings);
        self.cut_off_lines(view, findings);
        self.tasks.cut_off(now, findings);
        self.roster.finish(now, findings);
        self.failures.finish(findings);
        if self.tasks.has_unverified() {
            self.unjudged
                .insert("accepted-answers-are-right", "only the right answers of `stand-in` are known");
        }
        // During an election, the hub that has applied most knows best.
        let hubs = self.config.possible_hubs().filter_map(|node| view.state(node)?.hub());
        let latest = hubs.max_by_key(|hub_node| hub_node.log().applied());
        let best = leading(&self.config, view).or(latest);
        self.workflows.finish(&self.roster, now, findings);
        self.tasks.finish(best.map(HubNode::hub), self.messages, now, findings);
        // The formulas take `[params]`, and do not apply if a class has its own validation or saboteurs.
        let has_other_class = best
            .is_some_and(|hub_node| hub_node.config.parameters.trust != self.config.parameters.trust)
            || self.roster.saboteurs.iter().any(|node| self.config.saboteur(*node).is_none());
        if !self.tasks.has_own_validation && !has_other_class {
            expected::figures(&self.config, findings);
        }
        let Some(hub_node) = best else {
            let checks = ["nothing-acknowledged-is-lost", "the-hub-is-sound", "no-stuck-task"];
            return self.unjudged.extend(checks.map(|check| (check, "no hub is up at the end")));
        };
        if hub_node.leads() && !self.deposed.contains(&hub_node.me) {
            self.compare(hub_node.hub(), now, findings);
        } else {
            // What this hub lacks may be in entries that it has not applied yet.
            let mut lacking = Findings::default();
            self.compare(hub_node.hub(), now, &mut lacking);
            if !lacking.violations.is_empty() {
                self.unjudged.insert("nothing-acknowledged-is-lost", "no hub leads at the end");
            }
        }
        // The invariants hold between entries.
        let (hub, is_applying) = (hub_node.hub(), hub_node.log().is_applying());
        if is_applying {
            let reason = "the hub is in the middle of an entry at the end";
            self.unjudged.extend(["the-hub-is-sound", "no-stuck-task"].map(|check| (check, reason)));
        }
        if !is_applying && let Err(breach) = hub.audit() {
            findings.violation("the-hub-is-sound", now, || breach.to_string());
        }
        if !is_applying && let Some(task) = hub.stuck().next() {
            findings.violation("no-stuck-task", now, || {
                format!("task {} is not assigned, and does not wait for a worker", task.0)
            });
        }
    }
}
