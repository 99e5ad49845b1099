//! The event loop of a simulated run, which drives a world, its clients and its observer from start to end.

use std::sync::Arc;

use seedbed_contract::{Duration, Observation, Subject, Time};
use seedbed_sim::fault::Action;
use seedbed_sim::{Loss, MeasuredDigest, Watch, World};

use super::conditions::Conditions;
use super::no_effect::Evidence;
use super::observer::Observer;
use super::overtime::WorldCounters;
use super::prepared_run::PreparedRun;
use super::ready::Ready;
use super::trial::Trial;
use crate::common::description::Nature;
use crate::common::monitor::Fingerprint;
use crate::common::run_failure::{RunFailure, RunGuarantee};
use crate::common::run_outcome::RunOutcome;
use crate::plan::{left_down, network_metrics};
use crate::scenario::{Graph, Rule};
use crate::workload::agenda::Agenda;
use crate::workload::clients::Clients;

/// A simulated run in progress.
#[derive(Clone)]
pub struct Run<'a, P: Subject> {
    pub(crate) prepared: &'a PreparedRun<P>,
    /// The simulated system.
    pub world: World<P>,
    pub(crate) graph: Option<Arc<Graph>>,
    /// The observer, which passes the world's events to the probes and the workload.
    pub observer: Observer<P>,
    pub(crate) conditions: Conditions<'a>,
    /// The time before healing.
    pub(crate) duration: Duration,
    pub(crate) agenda: Agenda<'a>,
    pub(crate) trial: Option<&'a Trial>,
    /// Whether a trial has stopped early at a violation.
    pub(super) is_cut_short: bool,
    /// The number of events, faults and client actions processed so far.
    pub(crate) events: u64,
    /// When `run.end_when` has ended the time before healing.
    pub(super) early_end: Option<Time>,
    pub(crate) healed_at: Option<Time>,
    /// The world's counters at the planned end. `None` unless the run is in overtime.
    pub(super) planned_end_counters: Option<WorldCounters>,
    pub(crate) failure: Option<RunFailure>,
}

/// The number of events between two checks of a run's memory limits.
const LIMIT_CHECK_INTERVAL: u64 = 1 << 16;
/// The number of events in a run's first part, which an experiment repeats for one run as a determinism check.
const DETERMINISM_CHECK_EVENTS: u64 = 1 << 14;
/// The determinism check hashes no further node states after this number of bytes. The other nodes' events are still hashed.
const DETERMINISM_CHECK_STATE_BYTES: u64 = 16 << 20;
/// Maximum number of pending events, in addition to [`PENDING_EVENTS_PER_NODE`] for each node.
const PENDING_EVENTS_MAX: usize = 20_000_000;
const PENDING_EVENTS_PER_NODE: usize = 16;
const FAULTS_MAX: usize = 5_000_000;
const MEASURED_VALUES_MAX: usize = 50_000_000;

impl<P: Subject> Run<'_, P> {
    /// Starts the nodes. In a world that was built from recordings, it only restarts those that changed parameters affect.
    pub fn start(&mut self, log: &mut Option<&mut dyn Watch<P>>) {
        // If all nodes start late, the first event would come too late for a probe's stopwatch.
        self.observer.ensure_begun(&self.world);
        let watch = &mut (&mut self.observer, &mut *log);
        let Some(past) = self.prepared.past.as_ref().filter(|past| past.seed().is_none()) else {
            return self.world.start(watch);
        };
        for &node in &past.told.restarted {
            self.world.act(Action::Crash { node, loss: Loss::Nothing }, watch);
            self.world.act(Action::Restart { node }, watch);
        }
    }

    /// Runs all remaining phases: the warm-up, the time before healing, the healing and the overtime.
    pub(super) fn run_to_end(&mut self, log: &mut Option<&mut dyn Watch<P>>) {
        let plan = &self.prepared.plan;
        let (healing, heal) = (Time::ZERO + self.duration, self.trial.map_or(plan.heal, |trial| trial.heal));
        self.world.plan_healing(if self.is_open_ended() { Time::MAX } else { healing });
        // Nothing changes between events, so it is enough to evaluate each condition when it begins to apply, and after every event.
        let warmup = Time::ZERO + plan.warmup;
        let beginnings = self.conditions.beginnings();
        let (before, after): (Vec<Time>, Vec<Time>) = beginnings.into_iter().partition(|from| *from < warmup);
        for from in before {
            self.until(from + Duration::from_nanos(1), log);
            self.evaluate_conditions();
        }
        if !plan.warmup.is_zero() {
            self.until(warmup, log);
            self.observer.warm_up(&self.world, self.world.traffic(), self.world.tally());
            self.world.reset_meter();
        }
        for &from in after.iter().filter(|from| **from < healing) {
            self.until(from + Duration::from_nanos(1), log);
            self.evaluate_conditions();
        }
        self.until(healing, log);
        if self.is_open_ended() {
            self.extend(log);
        }
        if self.failure.is_none() && !self.is_cut_short {
            self.warn_of_missed_early_end();
        }
        let healing = self.early_end.unwrap_or(Time::ZERO + self.duration);
        if !heal.is_zero() && self.failure.is_none() && !self.is_cut_short {
            self.healed_at = Some(healing);
            let nodes = self.trial.map_or(&plan.leave_down, |trial| &trial.leave_down);
            let down = left_down(nodes.as_ref(), &self.world, self.world.keys());
            self.world.heal_except(&down, &mut (&mut self.observer, &mut *log));
            self.observer.observe(Observation::Healed, &self.world);
            self.conditions.heal(healing);
            self.evaluate_conditions();
            for &from in after.iter().filter(|from| (healing..healing + heal).contains(from)) {
                self.sample_sizes_until(from + Duration::from_nanos(1), heal, log);
                self.evaluate_conditions();
            }
            self.sample_sizes_until(healing + heal, heal, log);
        }
        self.run_overtime(log);
        if !self.is_cut_short {
            if self.failure.is_none() && self.trial.is_none() {
                self.observer.end_policies(&self.world);
            }
            if !self.is_in_overtime() {
                self.conditions.end(&self.observer.probe, &self.world, &mut self.observer.findings);
            }
            self.observer.observe(Observation::End, &self.world);
        }
        if self.prepared.nature() == Nature::Servers {
            self.conditions.drop_unjudged(&self.prepared.plan, &self.observer.probe, &self.world);
        }
    }

    #[inline]
    fn has_violation(&self) -> bool {
        let findings = &self.observer.findings;
        if !self.conditions.is_broken() && findings.violated.is_empty() {
            return false;
        }
        let plan = &self.prepared.plan;
        let ignores_unnamed = self.trial.is_some_and(|trial| trial.ignores_unnamed);
        let rules = if ignores_unnamed { plan.named_rules() } else { plan.rules.len() };
        self.conditions.has_violation_in_first_rules(rules) || plan.has_safety_violation(rules, findings)
    }

    fn evaluate_conditions(&mut self) {
        if self.conditions.are_open() && !self.is_in_overtime() {
            self.conditions
                .evaluate_with(self.world.now(), |name| self.observer.probe.holds_cached(name, &self.world));
            self.conditions.explain_stays_violations(&self.observer.probe, &self.world);
        }
    }

    /// Processes events until the time `limit`, or until the run fails, exceeds a limit or ends early.
    #[inline(never)] // See `event_loop.rs`.
    pub fn until(&mut self, limit: Time, log: &mut Option<&mut dyn Watch<P>>) {
        while self.failure.is_none() {
            if self.trial.is_some() && self.has_violation() {
                self.is_cut_short = true;
                return;
            }
            if !self.is_in_overtime() && self.check_early_end() {
                return self.observer.monitor.rest();
            }
            self.events += 1;
            if self.events == DETERMINISM_CHECK_EVENTS
                && Arc::clone(&self.observer.monitor)
                    .first_part(|| self.digest(DETERMINISM_CHECK_STATE_BYTES))
            {
                let message = "the run was ended after its first part".into();
                self.failure = Some(RunFailure { owed: RunGuarantee::BoundedRun, at: None, message });
                return;
            }
            if (self.events > self.prepared.plan.events_max
                || self.events.is_multiple_of(LIMIT_CHECK_INTERVAL))
                && let Some(message) = self.exceeded_limit()
            {
                let at = Some(self.world.now());
                self.failure = Some(RunFailure { owed: RunGuarantee::BoundedRun, at, message });
                return;
            }
            let next_scripted = self.agenda.next();
            if next_scripted < limit
                && next_scripted <= self.world.now()
                && !self.observer.workload.must_set_up(self.world.now())
            {
                let sent = self.agenda.act(&mut self.world, &mut self.observer.recorder);
                self.observer.awaited.extend(sent);
                continue;
            }
            let next = self.observer.next_of_clients();
            // Clients act before events of the same moment.
            if next < limit && next <= self.world.now() {
                self.prepared.client_roles.iter().for_each(|role| self.world.index_role(role));
                self.observer.let_clients_act(&self.prepared.loads, &mut self.world);
                self.observer.drain_ended_requests(Some(&self.world));
                continue;
            }
            if (self.healed_at.is_some() || self.is_in_overtime()) && self.is_workload_done() {
                return self.observer.monitor.rest();
            }
            let stop = next.min(next_scripted).min(limit);
            let has_advanced = self.world.advance(stop, &mut (&mut self.observer, &mut *log));
            if has_advanced {
                self.evaluate_conditions();
            } else if stop == limit {
                return self.observer.monitor.rest();
            }
        }
    }

    /// Whether the run may end with the workload's last reply, because no condition or `[[command]]` needs the rest of the time.
    fn is_workload_done(&self) -> bool {
        let needs_time = |rule: &Rule| matches!(rule, Rule::Eventually(..));
        self.observer.workload.is_over()
            && self.agenda.next() == Time::MAX
            && (self.is_in_overtime() || !self.prepared.plan.rules.iter().any(needs_time))
    }

    /// Returns the failure message if the run has exceeded its limit on events, pending events, faults or measured values.
    fn exceeded_limit(&self) -> Option<String> {
        let events_max = self.prepared.plan.events_max;
        if self.events > events_max {
            return Some(format!(
                "the run was ended after {events_max} events: raise `run.events_max` if it needs more"
            ));
        }
        let under_way = self.world.under_way();
        if under_way > PENDING_EVENTS_MAX + PENDING_EVENTS_PER_NODE * self.world.nodes() as usize {
            return Some(format!("the run was ended to save memory: {under_way} events were pending"));
        }
        let faults = self.world.fault_trace().len();
        if faults > FAULTS_MAX {
            return Some(format!("the run was ended to save memory: {faults} faults had occurred"));
        }
        let findings = &self.observer.findings;
        let latencies = self.observer.clients.as_ref().map_or(0, Clients::measured);
        let values =
            findings.samples.values().map(Vec::len).sum::<usize>() + findings.spans.len() + latencies;
        (values > MEASURED_VALUES_MAX)
            .then(|| format!("the run was ended to save memory: it had measured {values} values"))
    }

    /// The digest of the world. The first call also gives the monitor its fingerprint.
    #[cold]
    fn digest(&mut self, state_bytes_max: u64) -> u64 {
        let MeasuredDigest { digest, state_bytes } = self.world.measured_digest(state_bytes_max);
        if let Some(contents) = self.observer.contents.take() {
            let _ = self.observer.monitor.fingerprint.set(Fingerprint {
                digest,
                contents: contents.value(),
                state_bytes,
            });
        }
        digest
    }

    /// The digest of a finished run. It omits node states after a panic, a hang, a machine failure or a stop after the first part.
    pub(super) fn final_digest(&mut self) -> u64 {
        let ends_after_first_part = self.observer.monitor.has_ended_after_first_part();
        // After a panic, node states may be anything. A run that ends after its first part has reported their digest already.
        let has_panicked = |it: &RunFailure| {
            matches!(it.owed, RunGuarantee::NoPanic | RunGuarantee::NoHang | RunGuarantee::Machine)
        };
        let is_sound = !self.failure.as_ref().is_some_and(has_panicked) && !ends_after_first_part;
        if is_sound { self.digest(u64::MAX) } else { self.world.history_digest() }
    }

    pub(crate) fn into_outcome(self, digest: u64) -> RunOutcome {
        let evidence = Evidence {
            generators: self.world.faults().impacts(),
            messages: self.world.network().applied_rules(),
            sent: self.world.traffic().sent,
            usage: Some(self.world.usage()),
        };
        // A trial has a script and faults of its own.
        let unused = match self.trial {
            None => self.prepared.plan.unused(&evidence, &self.observer),
            Some(_) => Vec::new(),
        };
        let counts = self.planned_end_counters.unwrap_or_else(|| WorldCounters::of(&self.world));
        let idle_timers = self.observer.idle.slowness_note(counts.tally.steps, self.world.nodes());
        let RunOutcome { mut findings, requests, failure: undecided, .. } =
            self.observer.finish(counts.end, counts.traffic, counts.tally);
        findings.remarks.idle_timers = idle_timers;
        for unused in unused {
            unused.note(&mut findings);
        }
        let PreparedRun { plan, description, .. } = self.prepared;
        if plan.counts_turnover {
            let from = Time::ZERO + plan.warmup;
            network_metrics::note_turnover(
                &self.world.fault_trace()[..counts.fault_count],
                from,
                &description.metrics(),
                &mut findings,
            );
        }
        if let Some(meter) = &counts.meter {
            network_metrics::note_traffic(meter, &mut findings);
        }
        if let Some(graph) = self.graph.filter(|_| self.trial.is_none()) {
            network_metrics::note_overlay(&graph, &mut findings);
        }
        let mut broken = self.conditions.finish(self.failure.is_none() && !self.is_cut_short);
        // If the model could not follow a server, it may also have caused what looks like a violation.
        let has_given_up = self.failure.as_ref().is_some_and(|failure| failure.owed == RunGuarantee::Machine);
        if has_given_up && self.prepared.nature() == Nature::Servers {
            broken.clear();
            findings.violated.clear();
            findings.violations.clear();
        }
        RunOutcome {
            digest: Some(digest),
            broken,
            faults: self.world.fault_trace().to_vec(),
            healed: self.healed_at,
            end: counts.end,
            failure: self.failure.or(undecided),
            findings,
            requests,
        }
    }
}
