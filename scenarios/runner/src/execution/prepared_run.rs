//! A plan together with the configuration of its protocol. It builds the world of each seed, and simulates it.

use std::sync::Arc;

use seedbed_contract::hardware::ModelRemarks;
use seedbed_contract::{Subject, Time, UnusedKey};
use seedbed_sim::fault::{Schedule, Timed};
use seedbed_sim::network::Meter;
use seedbed_sim::{Digest, JobRunner, Setup, Watch, World};

use super::conditions::Conditions;
use super::driver::Driver;
use super::elections::metric_set::ElectionMetricSet;
use super::memory_savings::Retention;
use super::observer::Observer;
use super::past::Prefix;
use super::ready::Ready;
use super::request_log::RequestLog;
use super::run::Run;
use super::run_details::RunDetails;
use super::trial::{Branches, Examined, Trial};
use crate::common::description::Description;
use crate::common::event_log::EventLog;
use crate::common::monitor::Monitor;
use crate::common::panics::catch;
use crate::common::run_context::RunContext;
use crate::common::run_failure::RunFailure;
use crate::common::run_outcome::RunOutcome;
use crate::plan::Plan;
use crate::scenario::CrashSpec;
use crate::scenario::Upgrade;
use crate::workload::agenda::Agenda;
use crate::workload::generators::Generators;

pub(crate) const NO_REAL_ENGINE: &str =
    "this program can only simulate: it lacks the real engine, which also reads and writes recordings";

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

/// When the simulator encodes the messages of a run.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Encoding {
    /// Only if the scenario sets `run.wire`.
    AsConfigured,
    /// In any case. Only an encoded message tells a watch, as it arrives, which sending it comes from.
    Always,
}

/// A scenario at one point, for one protocol.
pub struct PreparedRun<P: Subject> {
    /// The configuration that all nodes share.
    pub config: Arc<P::Config>,
    /// The parameters in force, one on each line.
    pub parameters: String,
    /// How runs get to the end of their recordings, if the scenario has any.
    pub past: Option<Prefix<P>>,
    /// The commands of each workload.
    pub loads: Vec<P::Load>,
    /// All that does not depend on the protocol.
    pub plan: Plan,
    /// What the protocol says of itself.
    pub description: Arc<dyn Description<P>>,
    /// What makes commands from the `loads`.
    pub(crate) generators: Generators<P>,
    pub(crate) is_configured_by_workload: bool,
    /// Whether the machines have given the nodes a configuration that no parameters could.
    pub(crate) is_beyond_parameters: bool,
    pub(crate) model_remarks: ModelRemarks,
    pub(crate) election_offer: Arc<ElectionMetricSet>,
    /// What each node finds on a new disk.
    pub(crate) initial_log: Arc<[P::Record]>,
    /// For each class, the configuration of its nodes, if they have one of their own.
    pub(crate) class_configs: Vec<Option<Arc<P::Config>>>,
    /// The roles by which clients choose their nodes.
    pub(crate) client_roles: Vec<&'static str>,
    /// See [`Ready::unused_keys`].
    pub(crate) unused_keys: Vec<UnusedKey>,
    /// The real engine, if the program has it.
    pub(crate) driver: Option<Arc<dyn Driver<P>>>,
}

impl<P: Subject> PreparedRun<P> {
    /// What each node of a run finds on a new disk.
    pub fn initial_log(&self) -> &[P::Record] {
        &self.initial_log
    }

    /// The real engine of a run, if the program has it.
    pub fn driver(&self) -> Option<&dyn Driver<P>> {
        self.driver.as_deref()
    }
}

/// Whether a world will be copied.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum Copies {
    None,
    Some,
}

/// A configuration as the run with this seed has it.
pub(super) fn of_run<P: Subject>(config: &Arc<P::Config>, seed: u64, copies: Copies) -> Arc<P::Config> {
    let config = P::config_of_run(config, seed).map_or_else(|| config.clone(), Arc::new);
    let for_copies = if copies == Copies::Some { P::config_for_copies(&config) } else { None };
    for_copies.map_or(config, Arc::new)
}

impl<P: Subject> PreparedRun<P> {
    /// The configuration of the run with this seed.
    pub fn config_of(&self, seed: u64) -> Arc<P::Config> {
        of_run::<P>(&self.config, seed, Copies::None)
    }

    /// The world and its observer, before the first moment.
    pub fn begin<'a>(
        &'a self,
        seed: u64,
        encoding: Encoding,
        options: &mut Options<'_>,
        trial: Option<&'a Trial>,
    ) -> Run<'a, P> {
        self.begin_keeping(Retention::Everything, seed, encoding, options, trial)
    }

    fn begin_keeping<'a>(
        &'a self,
        keeping: Retention,
        seed: u64,
        encoding: Encoding,
        options: &mut Options<'_>,
        trial: Option<&'a Trial>,
    ) -> Run<'a, P> {
        let plan = &self.plan;
        let script = trial.map_or(&plan.script, |trial| &trial.script);
        let (own_seed, own_keys) = plan.first_keys(script, seed);
        let recorded = self.past.as_ref().and_then(Prefix::seed);
        let (seed, keys) = match recorded {
            Some(recorded) => plan.first_keys(&plan.script, recorded),
            None => (own_seed, own_keys.clone()),
        };
        let mut setup = Setup { seed, is_audit: options.audit, ..plan.setup.clone() };
        setup.is_wire |= encoding == Encoding::Always;
        script.message.iter().for_each(|message| setup.network.script(message.rule()));
        let graph = plan.overlay.as_ref().map(|overlay| overlay.graph(seed));
        if let Some(graph) = &graph {
            setup.network = setup.network.with_overlay(graph.overlay.clone());
        }
        // Nobody reads the metrics of a trial.
        if trial.is_none()
            && let Some(kinds) = &plan.counted_kinds
        {
            setup.network = setup.network.with_meter(Meter::new(setup.nodes, kinds));
        }
        let copies = match trial.map(|trial| &trial.branches) {
            None | Some(Branches::None) => Copies::None,
            Some(_) => Copies::Some,
        };
        let may_save = keeping == Retention::OnlyReadable && self.never_reads_disks(&keys);
        let savings = if may_save { self.description.declarations().savings } else { None };
        let of_run = |config: &Arc<P::Config>| {
            let config = of_run::<P>(config, seed, copies);
            savings.and_then(|with_savings| with_savings(&config)).map_or(config, Arc::new)
        };
        let mut world = World::new(of_run(&self.config), setup, JobRunner::registered());
        if savings.is_some() {
            world.drop_durable_records();
        }
        world
            .configure_classes(self.class_configs.iter().map(|config| config.as_ref().map(of_run)).collect());
        world.set_policies(self.description.policies());
        world.apply_job_limits();
        world.set_initial_log(self.initial_log.clone());
        if let Some(Upgrade { from, at }) = plan.upgrade {
            world.upgrade_at(from, Time::ZERO + at);
        }
        world.expect_newcomers(&plan.newcomers);
        let duration = trial.map_or(plan.duration, |trial| trial.duration);
        let mut faults = match options.faults.take() {
            Some(list) => Schedule::concrete(list),
            None => Schedule::new(
                [&plan.generators_of(&keys, duration)[..], trial.map_or(&[], |trial| &trial.faults)].concat(),
                &keys,
            ),
        };
        let (mut observer, mut agenda) = (Observer::of_run(self, world.config(), &keys), Agenda::new(script));
        observer.request_log = RequestLog::default();
        observer.is_simulated = true;
        if trial.is_some_and(Trial::adds_faults) {
            observer.workload.excuse_failures();
        }
        world.set_keys(keys);
        if let Some(past) = &self.past {
            past.apply_to_run(own_keys, &mut world, &mut observer, &mut agenda, &mut faults);
        }
        let now = world.now();
        for point in script.crash.iter().map(CrashSpec::point).filter(|point| point.from >= now) {
            world.crash_at(point);
        }
        world.set_faults(faults);
        Run {
            prepared: self,
            trial,
            duration,
            world,
            graph,
            observer,
            conditions: Conditions::with_heal_time(plan, trial.map_or(plan.heal, |trial| trial.heal)),
            agenda,
            events: 0,
            early_end: None,
            healed_at: None,
            planned_end_counters: None,
            failure: None,
            is_cut_short: false,
        }
    }

    /// Simulates one run to its end.
    pub fn execute(
        &self,
        seed: u64,
        encoding: Encoding,
        options: Options<'_>,
        trial: Option<&Trial>,
        watch: Option<&mut dyn Watch<P>>,
        monitor: &Arc<Monitor>,
    ) -> Examined {
        let context = RunContext::inherited().enter();
        let mut run = Some(|| self.simulate(seed, encoding, options, trial, watch, monitor));
        let mut examined = None;
        let seed_of_nodes = || self.plan.first_keys(trial.map_or(&self.plan.script, |it| &it.script), seed).0;
        self.description.around_run(&seed_of_nodes, &mut || examined = run.take().map(|run| run()));
        let mut examined = examined.expect("`around_run` does the run once");
        examined.details.output = context.finish();
        if let Some(reason) = examined.details.output.invalidity.take() {
            // Without its branches and copies, each of them is repeated as a whole run, which then shows the same.
            return RunOutcome::invalid(reason).into();
        }
        examined.outcome.findings.remarks.warnings.extend(examined.details.output.warnings.clone());
        examined.outcome.digest.take_if(|_| !self.nature().repeats());
        examined
    }

    fn simulate(
        &self,
        seed: u64,
        encoding: Encoding,
        mut options: Options<'_>,
        trial: Option<&Trial>,
        mut watch: Option<&mut dyn Watch<P>>,
        monitor: &Arc<Monitor>,
    ) -> Examined {
        let panicked = |at, panic| Some(RunFailure::of_panic(at, panic));
        let is_plain = trial.is_none() && watch.is_none() && options.faults.is_none();
        let keeping = if is_plain { Retention::OnlyReadable } else { Retention::Everything };
        let mut run = match catch(|| self.begin_keeping(keeping, seed, encoding, &mut options, trial)) {
            Ok(run) => run,
            Err(panic) => {
                let details = RunDetails { place: panic.place.clone(), ..RunDetails::default() };
                let outcome = RunOutcome { failure: panicked(None, panic), ..RunOutcome::default() };
                return Examined { details, ..outcome.into() };
            }
        };
        run.observer.monitor = Arc::clone(monitor);
        run.observer.contents = monitor.wants_fingerprint.then(|| Digest::new(0));
        run.observer.request_log = RequestLog::new(&self.plan, monitor.requests);
        let (mut branches, mut copies) = (Vec::new(), Vec::new());
        let played = catch(|| {
            run.start(&mut watch);
            match trial.map_or(&Branches::None, |trial| &trial.branches) {
                Branches::None => {}
                Branches::Crashes { crashes, aftermath } => {
                    return branches.extend(crashes.iter().map(|it| run.branch_at_crash(it, *aftermath)));
                }
                Branches::Copies(times) => copies.extend(times.iter().map(|at| run.clone_end_digest(*at))),
            }
            run.run_to_end(&mut watch);
        });
        let mut details = RunDetails::of(&run, played.as_ref().err().and_then(|panic| panic.place.clone()));
        if let Err(panic) = played {
            run.failure = panicked(Some(run.world.now()), panic);
        }
        monitor.rest();
        // This may be the first time that a state is encoded, which runs the user's code.
        let digest = catch(|| run.final_digest()).unwrap_or_else(|panic| {
            details.place.clone_from(&panic.place);
            run.failure = panicked(Some(run.world.now()), panic);
            run.world.history_digest()
        });
        Examined {
            events: run.events,
            is_cut_short: run.is_cut_short,
            outcome: run.into_outcome(digest),
            details,
            branches,
            copies,
        }
    }
}
