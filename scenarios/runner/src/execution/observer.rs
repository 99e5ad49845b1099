//! Observes a running world, and passes its events to the probes and the workload.

pub(crate) mod events;
mod planned_end;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use seedbed_contract::declarations::Base;
use seedbed_contract::leadership::roles_table::RolesTable;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::split::MetricPart;
use seedbed_contract::{
    BlobId, CommandId, Declared, EffectOf, Findings, InputOf, Keys, Life, Metric, NodeId, Observation, Probe,
    RunEvent, Subject, Time, View, expect_role,
};
use seedbed_sim::fault::Action;
use seedbed_sim::network::Traffic;
use seedbed_sim::{Digest, Down, Tally, Watch, World};

use super::idle_timers::IdleTimers;
use super::policy_meters::PolicyMeters;
use super::prepared_run::PreparedRun;
use super::probes::Probes;
use super::raw_tables::run_tables::RunTables;
use super::raw_tables::{NoneOnClone, ProtocolTables};
use super::ready::Ready;
use super::request_log::RequestLog;
use super::state_growth::GrowthChecker;
use crate::common::monitor::{Monitor, RequestDetail};
use crate::common::remarks::{add_warning, remove_withheld_metrics, warn_of_results};
use crate::common::run_context::take_raw_folder;
use crate::common::run_outcome::RunOutcome;
use crate::plan::checks::BOUNDED_STATE;
use crate::plan::metrics::{EVERY_RUN, THROUGHPUT, open_commands};
use crate::workload::agenda::FIRST_ID;
use crate::workload::client_target::ClientTarget;
use crate::workload::clients::Clients;
use crate::workload::generators::{Generators, OwnLoads};
use crate::workload::later_commands::LaterCommands;
use crate::workload::recorder::Recorder;
use crate::workload::{Context, Workload};

/// Observes one run.
#[derive(Clone)]
pub struct Observer<P: Subject> {
    /// The protocol's own observer, and the built-in checks.
    pub probe: Probes<P>,
    roles: &'static [&'static str],
    checks_and_conditions: Arc<[&'static str]>,
    /// What has been measured and violated so far.
    pub findings: Findings,
    /// The clients, if the scenario has a workload.
    pub clients: Option<Clients>,
    /// Generates the requests, and hears what becomes of them.
    pub(crate) workload: Workload<P>,
    /// The loads of this run, if they differ from those that all runs share.
    own_loads: Option<OwnLoads<P::Load>>,
    generators: Generators<P>,
    /// What clients saw, if the scenario asks whether it is linearizable.
    pub recorder: Option<Recorder<P>>,
    /// What was measured in the warm-up, which is left out.
    warm_up: Option<WarmUp>,
    /// In the overtime: the findings of the planned end.
    figures: Option<Box<Findings>>,
    /// Tells another thread that the run makes progress.
    pub(crate) monitor: Arc<Monitor>,
    /// Commands from recordings that have no reply yet.
    pub recorded: BTreeSet<(NodeId, CommandId)>,
    /// The recorded commands that a future gets again.
    pub later: Option<Box<LaterCommands<P>>>,
    /// Whether all commands come from recordings.
    pub is_in_past: bool,
    /// The commands of `[[command]]` that have reached their nodes.
    pub(crate) delivered: OrderedSet<CommandId>,
    /// Those that have been sent and may still get a reply, each with its node.
    pub(super) awaited: OrderedMap<CommandId, NodeId>,
    policies: Option<Box<PolicyMeters>>,
    /// A real run keeps all its requests, and a simulated one what its monitor asks for.
    pub(super) request_log: RequestLog,
    /// A digest of the delivered messages, until the monitor has the fingerprint that it wants.
    pub(super) contents: Option<Digest>,
    pub(super) idle: IdleTimers,
    raw: NoneOnClone<RunTables>,
    /// The nodes of whose pause the probe has heard.
    paused: BTreeSet<NodeId>,
    /// The end of the warm-up.
    measured_from: Time,
    /// The parts of metrics that the scenario names, until the probe is told of them.
    parts: Vec<MetricPart>,
    has_begun: bool,
    pub(super) is_simulated: bool,
    has_ended: bool,
    has_messages_to_oneself: bool,
}

/// What was known when the warm-up ended.
#[derive(Clone)]
struct WarmUp {
    /// Every number, as if the run had ended then.
    numbers: BTreeMap<&'static str, f64>,
    /// Both parts of each ratio.
    ratios: BTreeMap<&'static str, (f64, f64)>,
    /// How many values each metric had.
    samples: BTreeMap<&'static str, usize>,
    /// How many censored values each metric had.
    unfinished: BTreeMap<&'static str, usize>,
}

impl<P: Subject> Observer<P> {
    /// Before the first moment of a run that has the configuration of its point.
    pub fn new(prepared: &PreparedRun<P>, keys: &Keys) -> Self {
        Self::of_run(prepared, &prepared.config, keys)
    }

    /// Before the first moment of a run with this configuration.
    pub fn of_run(prepared: &PreparedRun<P>, config: &P::Config, keys: &Keys) -> Self {
        let description = &*prepared.description;
        let mut checks = prepared.plan.workload.spec().checks(description.checks());
        let conditions = [description.conditions(), prepared.election_offer.conditions.clone()].concat();
        let nodes = prepared.plan.setup.nodes;
        let mut probe = Probes::new(config, nodes, description, &prepared.election_offer);
        probe
            .elections
            .iter_mut()
            .for_each(|elections| elections.has_clients = !prepared.plan.clients.is_empty());
        if prepared.plan.measures_growth(&checks) {
            checks.push(BOUNDED_STATE);
            probe.growth = Some(GrowthChecker::new(!prepared.plan.clients.is_empty()).into());
        }
        let declarations = description.declarations();
        let mut raw = NoneOnClone(None);
        if let Some(folder) = take_raw_folder() {
            raw.0 = Some(RunTables::new(&prepared.plan, folder.clone()).into());
            let mut writer = P::raw_writer(config, nodes);
            if let Some(writer) = &mut writer {
                writer.set_loads(&prepared.loads);
            }
            let has_roles = writer
                .iter()
                .flat_map(|writer| writer.tables())
                .any(|table| table.name == RolesTable::TABLE.name);
            if let Some(elections) = &mut probe.elections
                && !has_roles
            {
                elections.write_roles_to(folder.clone(), nodes);
            }
            probe.raw.0 = writer.map(|writer| ProtocolTables::new(writer, folder).into());
        }
        let mut workload =
            Workload::new(&prepared.plan.workload, keys, description.nature(config), declarations.retries);
        probe.sees_requests |= declarations.base == Some(Base::Sync);
        if probe.sees_requests || probe.raw.0.is_some() {
            workload.keep_exchanges();
        }
        let (mut metrics, mut parts) = (prepared.metrics(), Vec::new());
        for split in &prepared.plan.measurements.splits {
            let splittable = (P::declarations().splittable)();
            metrics.push(*split.column(&splittable).metric());
            parts.push(split.for_probe(&splittable, &prepared.plan));
        }
        let mut findings = Findings::of(Declared { metrics, checks: checks.clone() });
        let policies = PolicyMeters::of::<P>(description.policies(), &mut findings);
        Self {
            probe,
            own_loads: OwnLoads::new::<P>(&prepared.loads, keys),
            generators: prepared.generators.clone(),
            checks_and_conditions: checks.iter().chain(&conditions).map(|check| check.name).collect(),
            roles: description.roles(),
            recorder: prepared.plan.is_recorded(&checks).then(|| Recorder::new(&prepared.plan, &checks)),
            findings,
            workload,
            clients: Some(&prepared.plan.clients).filter(|plans| !plans.is_empty()).map(|plans| {
                let mut clients = Clients::new(plans, keys)
                    .measuring(&prepared.plan.measurements.latencies, Time::ZERO + prepared.plan.warmup);
                clients.keys_per_read =
                    prepared.loads.iter().map(|load| (declarations.keys_per_read)(load)).collect();
                clients
            }),
            contents: None,
            idle: IdleTimers::default(),
            warm_up: None,
            figures: None,
            request_log: RequestLog::new(&prepared.plan, RequestDetail::Charts),
            monitor: Arc::default(),
            recorded: BTreeSet::new(),
            later: None,
            is_in_past: false,
            delivered: OrderedSet::new(),
            awaited: OrderedMap::new(),
            policies,
            raw,
            paused: BTreeSet::new(),
            measured_from: Time::ZERO + prepared.plan.warmup,
            parts,
            has_begun: false,
            is_simulated: false,
            has_ended: false,
            has_messages_to_oneself: false,
        }
    }

    /// The warm-up is over: what was measured so far is left out.
    pub fn warm_up(&mut self, view: &dyn View<P>, traffic: Traffic, tally: Tally) {
        self.ensure_begun(view);
        let counts = |all: &BTreeMap<&'static str, Vec<f64>>| -> BTreeMap<&'static str, usize> {
            all.iter().map(|(name, values)| (*name, values.len())).collect()
        };
        let (mut samples, unfinished) = (counts(&self.findings.samples), counts(&self.findings.unfinished));
        let mut findings = self.findings.clone();
        self.probe.clone().observe(Observation::End, view, &mut findings);
        if let Some(policies) = &self.policies {
            samples.extend(policies.replacement_samples().map(counts).unwrap_or_default());
            policies.replace_metrics(&mut findings);
        }
        findings.declared = None;
        count(&mut findings, traffic, tally);
        self.warm_up =
            Some(WarmUp { numbers: findings.numbers, ratios: findings.ratios, samples, unfinished });
        self.probe.elections.iter_mut().for_each(|elections| elections.end_warm_up());
        self.workload.warm_up(self.clients.as_mut(), view.now());
        self.request_log.end_warm_up();
    }

    /// The part of the outcome that it has seen. Its `failure` says what could not be found out.
    pub fn finish(mut self, end: Time, traffic: Traffic, tally: Tally) -> RunOutcome {
        self.discard_overtime_metrics();
        self.close_requests(end, None);
        let Self {
            mut findings,
            mut clients,
            mut recorder,
            mut probe,
            workload,
            warm_up,
            later,
            policies,
            request_log,
            ..
        } = self;
        let requests = request_log.finish(workload.end_of_load(end));
        // With a custom policy, the probe also warns of mistakes in the user's code.
        let warn = if policies.is_some() { add_warning } else { warn_of_results };
        if let Some(policies) = policies {
            policies.finish(&mut findings);
        }
        probe.own_probe.warnings().into_iter().for_each(|warning| warn(&mut findings, warning));
        findings.censor_open_durations(end);
        // What every run counts is declared by no protocol.
        let declared = findings.declared.take();
        let metrics = declared.as_ref().map_or(&[][..], |declared| &declared.metrics);
        count(&mut findings, traffic, tally);
        if let Some(warm_up) = warm_up {
            warm_up
                .leave_out(&mut findings, metrics.iter().chain(&EVERY_RUN).filter(|metric| metric.is_total));
        }
        if metrics.contains(&THROUGHPUT)
            && let Some(throughput) = clients.as_ref().and_then(|clients| clients.throughput(end))
        {
            findings.number(THROUGHPUT.name, throughput);
        }
        findings.remarks.has_messages_to_oneself = self.has_messages_to_oneself;
        if let Some(later) = later {
            later.finish(end, &mut findings);
        }
        let cx = Context {
            generators: &self.generators,
            clients: &mut clients,
            recorder: &mut recorder,
            built_in_checks: &mut probe.built_in,
            findings: &mut findings,
        };
        let failure = workload.finish(end, open_commands(metrics), cx);
        remove_withheld_metrics(&mut findings, &[metrics, &EVERY_RUN].concat());
        RunOutcome { findings, requests, end, failure, ..RunOutcome::default() }
    }

    /// When a client does something next.
    #[inline]
    pub fn next_of_clients(&self) -> Time {
        match self.workload.next(self.clients.as_ref()) {
            Some(next) => next,
            None => self.later.as_ref().map_or(Time::MAX, |later| later.next()),
        }
    }

    /// Lets the clients do what is due by now. Each group has its own kind of commands among the `loads`.
    pub fn let_clients_act(&mut self, loads: &[P::Load], system: &mut dyn ClientTarget<P>) {
        if let Some(later) = &mut self.later {
            later.act(system);
        }
        let own_loads = self.own_loads.as_mut().map(|own| own.current::<P>(loads, system.keys()));
        let (workload, cx) = self.workload_with_context();
        workload.act(own_loads.as_deref().unwrap_or(loads), system, cx);
    }

    /// Whether a stateful client waits for the replies to this command. It takes any number of them.
    pub fn is_of_client_with_memory(&self, id: CommandId) -> bool {
        self.workload.takes_all_replies(id)
    }

    /// A node answered a command.
    pub fn replied(&mut self, keys: &Keys, id: CommandId, reply: &P::Reply, now: Time) {
        let (workload, cx) = self.workload_with_context();
        workload.replied(keys, id, reply, now, cx);
    }

    /// A command found no node.
    pub fn refused(&mut self, keys: &Keys, id: CommandId, now: Time) {
        let (workload, cx) = self.workload_with_context();
        workload.refused(keys, id, now, cx);
    }

    #[inline]
    fn workload_with_context(&mut self) -> (&mut Workload<P>, Context<'_, P>) {
        let Self { workload, generators, clients, recorder, probe, findings, .. } = self;
        (workload, Context { generators, clients, recorder, built_in_checks: &mut probe.built_in, findings })
    }

    /// A command of a client is about to be observed.
    pub fn tell_sender(&mut self, keys: &Keys, id: CommandId, command: &P::Command, view: &dyn View<P>) {
        let Some(clients) = &self.clients else { return };
        if let Some(sender) = clients.sender(keys, id, self.workload.request_of(id), view.now()) {
            self.probe.on_event(RunEvent::CommandArrived { command, sender }, view, &mut self.findings);
        }
    }

    /// A node has made a step, in which its custom policies may have measured something.
    #[inline]
    pub fn read_meters(&mut self, node: NodeId, view: &dyn View<P>) {
        if let Some(policies) = &mut self.policies {
            policies.on_step(node, view, &mut self.findings);
        }
        self.probe.on_event(RunEvent::Stepped { node }, view, &mut self.findings);
    }

    /// The run has reached its end: calls the end hooks of its custom policies, unless it only repeats another run.
    pub(super) fn end_policies(&mut self, world: &World<P>) {
        let Some(policies) = &mut self.policies else { return };
        // The hooks count as a step, so that the watchdog sees one that hangs, and a repetition can name it.
        self.monitor.step(|| (world.now(), "`on_end` of a policy".into()));
        if !self.monitor.is_repetition {
            policies.on_end(world, world.keys(), &mut self.findings);
        }
        self.monitor.rest();
    }

    /// Shows an event to the probe.
    pub fn observe(&mut self, what: Observation<'_, P>, view: &dyn View<P>) {
        self.ensure_begun(view);
        if matches!(what, Observation::Healed | Observation::End) {
            let states = (0..view.nodes()).filter_map(|node| view.state(NodeId(node)));
            states.for_each(|state| expect_role(state.role(), self.roles));
        }
        if let Observation::Down { node } = what {
            self.paused.remove(&node);
            self.awaited.retain(|_, asked| *asked != node);
            if let Some(policies) = &mut self.policies {
                policies.reader.end_life(node);
            }
        }
        self.has_messages_to_oneself |= matches!(what, Observation::Sent { from, to, .. } if from == to);
        self.workload.observe(&what, view);
        let is_end = matches!(what, Observation::End);
        if is_end {
            self.close_requests(view.now(), Some(view));
        }
        if let Some(raw) = &mut self.raw.0 {
            raw.observe(&what, view);
        }
        self.probe.observe(what, view, &mut self.findings);
        if is_end {
            self.discard_overtime_metrics();
            self.probe.record_gaps(&self.checks_and_conditions, view, &mut self.findings);
            if let Some(recorder) = self.recorder.as_mut().filter(|_| P::declarations().may_excuse_history) {
                recorder.excuse = self.probe.unjudged_reason(LINEARIZABLE.name, view);
            }
            if let Some(raw) = &self.raw.0 {
                raw.record_end(view.now());
            }
            if let Some(policies) = &self.policies {
                policies.warn_of_unused_policies(&mut self.findings);
            }
        }
    }

    /// Notes the kind of the next message that is sent, if a raw table needs it.
    #[inline]
    pub fn set_next_kind(&mut self, kind: impl FnOnce() -> Option<&'static str>) {
        if let Some(raw) = &mut self.raw.0 {
            raw.next_kind = kind();
        }
    }
}

/// Each real node numbers its commands by itself, and probes need one number for each command.
const fn unique(node: NodeId, id: CommandId) -> CommandId {
    CommandId(1 << 63 | (node.0 as u64) << 53 ^ id.0)
}

/// Adds what every run counts.
fn count(findings: &mut Findings, traffic: Traffic, tally: Tally) {
    findings.number("sent", traffic.sent as f64);
    findings.number("delivered", traffic.delivered as f64);
    let dropped = traffic.lost + traffic.cut + traffic.overflowed + traffic.damaged + traffic.unheard;
    findings.number("dropped", dropped as f64);
    findings.number("crashes", tally.crashes as f64);
    findings.number("halts", tally.halts as f64);
    findings.number("records_lost", tally.records_lost as f64);
}

/// The relative error that a sum over the events of a long run may have.
const ROUNDING: f64 = 1e-10;

impl WarmUp {
    fn leave_out<'m>(&self, findings: &mut Findings, totals: impl Iterator<Item = &'m Metric>) {
        // A protocol may declare a total that each run has anyway, and the warm-up must be subtracted only once.
        let totals: OrderedSet<&str> = totals.map(|total| total.name).collect();
        for total in totals {
            if let (Some(number), Some(before)) = (findings.numbers.get_mut(total), self.numbers.get(total)) {
                *number -= before;
                findings.unfinished.get_mut(total).into_iter().flatten().for_each(|least| *least = *number);
            }
        }
        for (metric, (part, whole)) in &findings.ratios {
            let (before, all_before) = self.ratios.get(metric).copied().unwrap_or_default();
            let slack = ROUNDING * whole;
            let (mut part, whole) = (part - before, whole - all_before);
            // The rounding of both sums must not push a share below 0 or above 1.
            if (-slack..=whole + slack).contains(&part) {
                part = part.min(whole).max(0.0);
            }
            match whole > 0.0 {
                true => drop(findings.numbers.insert(metric, part / whole)),
                false => drop(findings.numbers.remove(metric)),
            }
        }
        for (all, counts) in
            [(&mut findings.samples, &self.samples), (&mut findings.unfinished, &self.unfinished)]
        {
            for (metric, values) in all {
                values.drain(..counts.get(metric).copied().unwrap_or(0).min(values.len()));
            }
        }
    }
}

impl<P: Subject> Watch<P> for Observer<P> {
    fn step(&mut self, world: &World<P>, node: NodeId, input: &InputOf<P>) {
        self.monitor.step(|| (world.now(), format!("{node} with the input {input:?}")));
        // A node that resumes handles its waiting inputs before the world reports the action.
        if !self.paused.is_empty() {
            self.update_pause_state(node, world);
        }
        self.probe.begin_step(node, input, world);
    }
    fn loses_effects(&mut self, node: NodeId, effects: &VecDeque<EffectOf<P>>, first_lost: usize) {
        self.probe.on_effects_lost(node, effects, first_lost);
    }
    fn cuts_step(&mut self) {
        self.probe.on_step_interrupted();
    }
    #[inline]
    fn stepped(&mut self, world: &World<P>, node: NodeId, effects: &VecDeque<EffectOf<P>>) {
        self.probe.end_step(node, effects, world, &mut self.findings);
        self.read_meters(node, world);
    }
    #[inline]
    fn next_message(&mut self, message: &P::Message, from: NodeId, blob: Option<&seedbed_contract::Blob>) {
        self.set_next_kind(|| seedbed_contract::Wire::kind(message, from, blob));
    }
    #[inline]
    fn delivered(&mut self, _: &World<P>, _: NodeId, _: NodeId, message: &P::Message) {
        if let Some(contents) = &mut self.contents {
            contents.encode(message);
        }
    }
    fn sent(&mut self, world: &World<P>, from: NodeId, to: NodeId, _: u64, message: &P::Message) {
        self.observe(Observation::Sent { from, to, message }, world);
    }
    #[inline]
    fn timer(&mut self, _: &World<P>, _: NodeId, timer: &P::Timer) {
        self.idle.on_timer(timer);
    }
    fn command(&mut self, world: &World<P>, node: NodeId, mut id: CommandId, command: &P::Command) {
        if self.is_in_past || self.recorded.contains(&(node, id)) {
            self.recorded.insert((node, id));
            id = unique(node, id);
            if let Some(it) = &mut self.recorder {
                it.sent(format!("r{:x}", id.0), id, world.now(), command);
            }
        } else if id.0 >= FIRST_ID {
            self.delivered.insert(id);
        } else {
            self.tell_sender(world.keys(), id, command, world);
        }
        self.idle.activities += 1;
        self.observe(Observation::Command { node, id, command }, world);
    }
    fn notice(&mut self, world: &World<P>, node: NodeId, notice: &P::Notice) {
        self.idle.activities += u64::from(!P::is_routine(notice));
        self.observe(Observation::Notice { node, notice }, world);
    }
    fn reply(&mut self, world: &World<P>, node: NodeId, id: CommandId, reply: &P::Reply) {
        if let Some(later) = &mut self.later {
            later.ended(node, id, Some(reply));
        }
        self.awaited.remove(&id);
        let id = if self.recorded.remove(&(node, id)) { unique(node, id) } else { id };
        self.observe(Observation::Reply { node, id, reply }, world);
        if world.is_byzantine(node) {
            let (workload, cx) = self.workload_with_context();
            workload.distrust(id, cx);
        }
        self.replied(world.keys(), id, reply, world.now());
        self.drain_ended_requests(Some(world));
    }
    fn refused(&mut self, world: &World<P>, node: NodeId, id: CommandId) {
        if let Some(later) = &mut self.later {
            later.ended(node, id, None);
        }
        self.awaited.remove(&id);
        Self::refused(self, world.keys(), id, world.now());
        self.drain_ended_requests(Some(world));
    }
    fn up(&mut self, world: &World<P>, node: NodeId, life: Life) {
        self.observe(Observation::Up { node, life }, world);
    }
    fn blob_changed(&mut self, world: &World<P>, _: NodeId, id: BlobId) {
        self.emit_event(RunEvent::BlobChanged { id }, world);
    }
    fn stopping(&mut self, world: &World<P>, node: NodeId) {
        self.emit_event(RunEvent::Stopping { node }, world);
    }
    fn down(&mut self, world: &World<P>, node: NodeId, _: Down) {
        self.observe(Observation::Down { node }, world);
    }
    fn fault(&mut self, world: &World<P>, action: &Action) {
        self.idle.activities += 1;
        self.on_fault(action, world);
        self.workload.note_action(action, world.now());
        match *action {
            Action::Disturb { .. } | Action::Calm { .. } => self.observe(Observation::Links, world),
            Action::Byzantine { node } => self.probe.on_byzantine(node, world, &mut self.findings),
            Action::Pause { node } => self.workload.set_paused(node, true),
            Action::Resume { node } => self.workload.set_paused(node, false),
            _ => {}
        }
    }
}
