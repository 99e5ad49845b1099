//! One run: a world, its clients and its observer, from the first moment to the last.

use std::sync::Arc;

use seedbed_core::contract::{Duration, Findings, Observation, Subject, Time};
use seedbed_sim::fault::{Schedule, Timed};
use seedbed_sim::{Services, Setup, Watch, World};

use super::agenda::Agenda;
use super::clients::Clients;
use super::conditions::Conditions;
use super::failure::{RunFailure, RunGuarantee, caught};
use super::log::{EventLog, Logger};
use super::monitor::Monitor;
use super::observer::Observer;
use super::prepare::Plan;
use super::trial::{Examined, Listener, Relay, Trial};
use crate::explore::{Model, TypedModel};
#[cfg(feature = "real")]
use crate::real::Scratch;
use crate::scenario::{ExploreSpec, Rule};

/// How one run differs from the usual.
#[derive(Debug, Default)]
pub struct Options<'a> {
    /// Exactly these faults, instead of what the scenario's generators come to.
    pub faults: Option<Vec<Timed>>,
    /// Every event in a line.
    pub log: Option<&'a mut EventLog>,
    /// The digest takes in the contents of messages, too.
    pub audit: bool,
}

/// What one run came to.
#[derive(Clone, Debug, Default)]
pub struct RunOutcome {
    /// The fingerprint of all that happened; none where the same cannot happen again.
    pub digest: Option<u64>,
    /// Metrics, samples, timeline and broken promises.
    pub findings: Findings,
    /// RuleViolation rules: the index of the rule, when, and what was seen.
    pub broken: Vec<RuleViolation>,
    /// The faults that struck.
    pub faults: Vec<Timed>,
    /// When everything was healed, if it was.
    pub healed: Option<Time>,
    /// When the run was over.
    pub end: Time,
    /// Why it came to no proper end, if it did not.
    pub failure: Option<RunFailure>,
}

/// A rule that did not hold.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct RuleViolation {
    /// Its index among the rules of the point.
    pub rule: usize,
    /// When it was seen; none if it concerns the whole run.
    pub at: Option<Time>,
    /// What was seen.
    pub message: String,
}

/// A scenario at one point, ready to run with any seed.
pub trait Ready: Send + Sync {
    /// Runs it in the simulator.
    fn run(&self, seed: u64, options: Options<'_>) -> RunOutcome {
        self.run_watched(seed, options, &Arc::default())
    }
    /// The same, while another thread may look on.
    fn run_watched(&self, seed: u64, options: Options<'_>, monitor: &Arc<Monitor>) -> RunOutcome;
    /// Runs it on real sockets, disks and clocks.
    #[cfg(feature = "real")]
    fn run_real(&self, seed: u64, scratch: &Scratch) -> RunOutcome;
    /// What must hold.
    fn rules(&self) -> &[Rule];
    /// The protocol's parameters as they are in force, those left to their defaults included.
    fn parameters(&self) -> &str;

    /// Runs a variant of the scenario up to its first failure.
    #[doc(hidden)]
    fn examine(&self, trial: &Trial, listener: Option<&mut dyn Listener>, monitor: &Arc<Monitor>)
    -> Examined;

    /// The protocol for [`explore`](crate::explore::explore).
    #[doc(hidden)]
    fn model<'a>(&'a self, spec: &'a ExploreSpec) -> Box<dyn Model + 'a>;
}

/// A scenario at one point, for one protocol.
pub(crate) struct PreparedRun<P: Subject> {
    pub(crate) config: Arc<P::Config>,
    parameters: String,
    /// The commands of each workload.
    pub(crate) loads: Vec<P::Load>,
    pub(crate) plan: Plan,
    /// Who does jobs, unless they are simulated.
    #[cfg(feature = "real")]
    pub(crate) services: seedbed_transport::host::Services<P>,
}

impl<P: Subject> PreparedRun<P> {
    pub(super) fn new(config: P::Config, parameters: String, loads: Vec<P::Load>, plan: Plan) -> Self {
        Self {
            config: Arc::new(config),
            parameters,
            loads,
            plan,
            #[cfg(feature = "real")]
            services: seedbed_transport::host::Services::registered(),
        }
    }

    /// Real jobs are done by these.
    #[cfg(feature = "real")]
    pub(super) fn served_by(self, services: seedbed_transport::host::Services<P>) -> Self {
        Self { services, ..self }
    }

    /// The configuration of the run with this seed.
    pub(crate) fn config_of(&self, seed: u64) -> Arc<P::Config> {
        P::config_of_run(&self.config, seed).map_or_else(|| self.config.clone(), Arc::new)
    }

    /// The world and its observer, before the first moment.
    fn begin<'a>(&'a self, seed: u64, options: &mut Options<'_>, trial: Option<&'a Trial>) -> Run<'a, P> {
        let (plan, script) = (&self.plan, trial.map_or(&self.plan.script, |trial| &trial.script));
        let (seed, keys) = plan.first_keys(script, seed);
        let mut setup = Setup { seed, is_audit: options.audit, ..plan.setup.clone() };
        setup.is_wire |= trial.is_some_and(|trial| trial.is_wire);
        script.message.iter().for_each(|message| setup.network.script(message.rule()));
        let mut world = World::new(self.config_of(seed), setup, Services::registered());
        script.crash.iter().for_each(|crash| world.crash_at(crash.point()));
        world.set_faults(match options.faults.take() {
            Some(list) => Schedule::concrete(list),
            None => Schedule::new(
                [&plan.generators[..], trial.map_or(&[], |trial| &trial.faults)].concat(),
                &keys,
            ),
        });
        let (observer, conditions, agenda) =
            (Observer::new(self, &keys), Conditions::new(plan), Agenda::new(script));
        world.set_keys(keys);
        Run {
            prepared: self,
            trial,
            world,
            observer,
            conditions,
            agenda,
            events: 0,
            healed: None,
            failure: None,
            is_cut_short: false,
        }
    }

    fn execute(
        &self,
        seed: u64,
        mut options: Options<'_>,
        trial: Option<&Trial>,
        mut watch: Option<&mut dyn Watch<P>>,
        monitor: &Arc<Monitor>,
    ) -> Examined {
        let panicked = |at, message| Some(RunFailure { owed: RunGuarantee::NoPanic, at, message });
        let mut run = match caught(|| self.begin(seed, &mut options, trial)) {
            Ok(run) => run,
            Err(message) => {
                return RunOutcome { failure: panicked(None, message), ..RunOutcome::default() }.into();
            }
        };
        run.observer.monitor = Arc::clone(monitor);
        if let Err(message) = caught(|| run.play(&mut watch)) {
            run.failure = panicked(Some(run.world.now()), message);
        }
        monitor.rest();
        Examined { events: run.events, is_cut_short: run.is_cut_short, outcome: run.outcome() }
    }
}

impl<P: Subject> Ready for PreparedRun<P> {
    fn rules(&self) -> &[Rule] {
        &self.plan.rules
    }

    fn parameters(&self) -> &str {
        &self.parameters
    }

    fn model<'a>(&'a self, spec: &'a ExploreSpec) -> Box<dyn Model + 'a> {
        Box::new(TypedModel::<P>::new(self.config_of(0), &self.plan, spec))
    }

    #[cfg(feature = "real")]
    fn run_real(&self, seed: u64, scratch: &Scratch) -> RunOutcome {
        crate::real::run(self, seed, scratch.path())
    }

    fn run_watched(&self, seed: u64, mut options: Options<'_>, monitor: &Arc<Monitor>) -> RunOutcome {
        let mut log = options.log.take().map(Logger::new);
        self.execute(seed, options, None, log.as_mut().map(|log| log as _), monitor).outcome
    }

    fn examine(
        &self,
        trial: &Trial,
        listener: Option<&mut dyn Listener>,
        monitor: &Arc<Monitor>,
    ) -> Examined {
        self.execute(
            0,
            Options::default(),
            Some(trial),
            listener.map(Relay).as_mut().map(|relay| relay as _),
            monitor,
        )
    }
}

/// A run under way.
struct Run<'a, P: Subject> {
    prepared: &'a PreparedRun<P>,
    world: World<P>,
    observer: Observer<P>,
    conditions: Conditions<'a>,
    agenda: Agenda<'a>,
    trial: Option<&'a Trial>,
    /// A trial has ended at a violation.
    is_cut_short: bool,
    /// Events, faults and acts of clients so far.
    events: u64,
    healed: Option<Time>,
    failure: Option<RunFailure>,
}

/// How often the size of a run is looked at: every so many events.
const LOOK_EVERY: u64 = 1 << 16;
/// How many events the first part of a run has: one run of an experiment repeats it, to see whether it comes
/// out the same.
const FIRST_PART: u64 = 1 << 14;
/// The most events under way, beside some for each node.
const UNDER_WAY_MAX: usize = 20_000_000;
const UNDER_WAY_PER_NODE: usize = 16;
/// The most faults that strike in a run, and the most values that it measures.
const FAULTS_MAX: usize = 5_000_000;
const VALUES_MAX: usize = 50_000_000;

impl<P: Subject> Run<'_, P> {
    fn play(&mut self, log: &mut Option<&mut dyn Watch<P>>) {
        let plan = &self.prepared.plan;
        self.world.start(&mut (&mut self.observer, &mut *log));
        let (duration, heal) =
            self.trial.map_or((plan.duration, plan.heal), |trial| (trial.duration, trial.heal));
        let healing = Time::ZERO + duration;
        // Between events nothing changes: to look at each beginning, and then after every event, is to look
        // always.
        let warmup = Time::ZERO + plan.warmup;
        let beginnings = self.conditions.beginnings();
        let (before, after): (Vec<Time>, Vec<Time>) = beginnings.into_iter().partition(|from| *from < warmup);
        for from in before {
            self.until(from + Duration::from_nanos(1), log);
            self.look();
        }
        if !plan.warmup.is_zero() {
            self.until(warmup, log);
            self.observer.warm_up(&self.world, self.world.traffic(), self.world.tally());
        }
        for from in after.into_iter().filter(|from| *from < healing) {
            self.until(from + Duration::from_nanos(1), log);
            self.look();
        }
        self.until(healing, log);
        if !heal.is_zero() && self.failure.is_none() && !self.is_cut_short {
            self.healed = Some(healing);
            self.world.heal(&mut (&mut self.observer, &mut *log));
            self.observer.observe(Observation::Healed, &self.world);
            self.conditions.heal(healing);
            self.look();
            self.until(healing + heal, log);
        }
        if !self.is_cut_short {
            self.observer.observe(Observation::End, &self.world);
        }
    }

    fn has_violation(&self) -> bool {
        let is_asked = |check: &&str| {
            self.prepared.plan.rules.iter().any(|rule| matches!(rule, Rule::Promise(name) if name == check))
        };
        self.conditions.is_broken() || self.observer.findings.violated.keys().any(is_asked)
    }

    fn look(&mut self) {
        self.conditions.look(&self.observer.probe, &self.world);
    }

    /// Goes on until `limit`, or until it gets too much.
    fn until(&mut self, limit: Time, log: &mut Option<&mut dyn Watch<P>>) {
        while self.failure.is_none() {
            if self.trial.is_some() && self.has_violation() {
                self.is_cut_short = true;
                return;
            }
            self.events += 1;
            if self.events == FIRST_PART && self.observer.monitor.first_part(|| self.world.digest()) {
                self.failure =
                    Some(RunFailure { owed: RunGuarantee::BoundedRun, at: None, message: String::new() });
                return;
            }
            if (self.events > self.prepared.plan.events_max || self.events.is_multiple_of(LOOK_EVERY))
                && let Some(message) = self.excess()
            {
                let at = Some(self.world.now());
                self.failure = Some(RunFailure { owed: RunGuarantee::BoundedRun, at, message });
                return;
            }
            let written = self.agenda.next();
            if written < limit && written <= self.world.now() {
                self.agenda.act(&mut self.world, &mut self.observer.recorder);
                continue;
            }
            let next = self.observer.clients.as_ref().map_or(Time::MAX, Clients::next);
            // Clients act before events of the same moment.
            if next < limit
                && next <= self.world.now()
                && let Some(mut clients) = self.observer.clients.take()
            {
                clients.act(&self.prepared.loads, &mut self.world, &mut self.observer.recorder);
                self.observer.clients = Some(clients);
                continue;
            }
            let stop = next.min(written).min(limit);
            let went_on = self.world.advance(stop, &mut (&mut self.observer, &mut *log));
            if went_on {
                self.look();
            } else if stop == limit {
                return self.observer.monitor.rest();
            }
        }
    }

    /// What there is too much of, if there is.
    fn excess(&self) -> Option<String> {
        let events_max = self.prepared.plan.events_max;
        if self.events > events_max {
            return Some(format!(
                "the run was ended after {events_max} events: raise `run.events_max` if it needs more"
            ));
        }
        let under_way = self.world.under_way();
        if under_way > UNDER_WAY_MAX + UNDER_WAY_PER_NODE * self.world.nodes() as usize {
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
        (values > VALUES_MAX)
            .then(|| format!("the run was ended to save memory: it had measured {values} values"))
    }

    fn outcome(self) -> RunOutcome {
        let (findings, undecided) = self.observer.finish(self.world.traffic(), self.world.tally());
        // After a panic the states of nodes may be anything.
        let is_sound = self.failure.as_ref().is_none_or(|failure| failure.owed != RunGuarantee::NoPanic);
        RunOutcome {
            digest: Some(if is_sound { self.world.digest() } else { self.world.history_digest() }),
            broken: self.conditions.finish(self.failure.is_none() && !self.is_cut_short),
            faults: self.world.fault_trace().to_vec(),
            healed: self.healed,
            end: self.world.now(),
            failure: self.failure.or(undecided),
            findings,
        }
    }
}
