//! A scenario at one point that is ready to run, and what its runs come to.

use std::sync::Arc;

use seedbed_contract::{FaultKind, Findings, Subject, Time};
use seedbed_sim::fault::{Generator, Kind, Schedule, Timed};
use seedbed_sim::network::Meter;
use seedbed_sim::{JobRunner, Setup, Watch, World};

use super::coarse_relay::CoarseRelay;
use super::conditions::Conditions;
use super::details::Details;
use super::driver::Driver;
use super::observer::Observer;
use super::past::{Past, Prefix};
use super::run::Run;
use super::trial::{Branches, Examined, Listener, Relay, Trial};
use crate::common::description::{Description, Nature};
use crate::common::event_log::{EventLog, Logger};
use crate::common::monitor::Monitor;
use crate::common::panics::catch;
use crate::common::run_failure::{RunFailure, RunGuarantee};
use crate::common::scratch::Scratch;
use crate::explore::{Model, TypedModel};
use crate::plan::prepare::Plan;
use crate::scenario::{Additions, CrashSpec, ExploreSpec, Rule};
use crate::workload::agenda::Agenda;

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

/// What one run came to.
#[derive(Clone, Debug, Default)]
pub struct RunOutcome {
    /// The fingerprint of all that happened; none where the same cannot happen again.
    pub digest: Option<u64>,
    /// Metrics, samples, timeline and broken promises.
    pub findings: Findings,
    /// Broken rules: the index of the rule, when, and what was seen.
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
    fn run_real(&self, seed: u64, scratch: &Scratch) -> RunOutcome;
    /// What must hold: the rules that the scenario names, and then the other safety checks of the protocol.
    fn rules(&self) -> &[Rule];
    /// How many of its rules the scenario names.
    fn named_rules(&self) -> usize {
        self.rules().len()
    }
    /// Whether a rule is a safety check that the protocol promises with these settings.
    fn is_safety_check(&self, rule: &Rule) -> bool {
        matches!(rule, Rule::Promise(_))
    }
    /// Applies the keys that a [`Scenario`](crate::scenario::Scenario) does not have. Call it once, before any run.
    fn amend(&mut self, additions: &Additions) {
        let _ = additions;
    }
    /// What it has been amended with.
    fn additions(&self) -> Additions {
        Additions::default()
    }
    /// The most nodes that crash, if the scenario or else the protocol names the fault model crash-stop.
    fn crash_stop(&self) -> Option<u32> {
        None
    }
    /// The protocol's parameters as they are in force, those left to their defaults included.
    fn parameters(&self) -> &str;

    /// Runs a variant of the scenario up to its first failure.
    #[doc(hidden)]
    fn examine(&self, trial: &Trial, listener: Option<&mut dyn Listener>, monitor: &Arc<Monitor>)
    -> Examined;

    /// Runs it on an engine, and records the inputs of its nodes in a folder.
    ///
    /// # Errors
    /// If the run cannot be recorded.
    fn record(
        &self,
        seed: u64,
        engine: crate::experiment::Engine,
        folder: &std::path::Path,
    ) -> Result<RunOutcome, String> {
        let _ = (seed, engine, folder);
        Err("this run cannot be recorded".into())
    }

    /// The overlay of the run with this seed, if the scenario has one.
    fn overlay(&self, seed: u64) -> Option<Arc<seedbed_contract::Overlay>> {
        let _ = seed;
        None
    }

    /// The faults that its protocol claims to bear.
    fn bears(&self) -> Vec<FaultKind> {
        FaultKind::USUAL.into()
    }

    /// What its nodes are.
    fn nature(&self) -> Nature {
        Nature::default()
    }

    /// Whether some of its clients may send several commands for one operation.
    fn has_clients_with_memory(&self) -> bool {
        false
    }
    /// The names of its protocol's own lies.
    fn lies(&self) -> &'static [&'static str] {
        &[]
    }

    /// What its recordings have come to, if it has a `[past]`.
    fn past(&self) -> Option<&Past> {
        None
    }

    /// The protocol for [`explore`](crate::explore::explore).
    #[doc(hidden)]
    fn model<'a>(&'a self, spec: &'a ExploreSpec) -> Box<dyn Model + 'a>;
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
    /// For each class, the configuration of its nodes, if they have one of their own.
    pub(crate) class_configs: Vec<Option<Arc<P::Config>>>,
    /// The real engine, if the program has it.
    pub(crate) driver: Option<Arc<dyn Driver<P>>>,
}

/// Whether a world will be copied.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Copies {
    None,
    Some,
}

/// A configuration as the run with this seed has it.
fn of_run<P: Subject>(config: &Arc<P::Config>, seed: u64, copies: Copies) -> Arc<P::Config> {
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
        let (plan, script) = (&self.plan, trial.map_or(&self.plan.script, |trial| &trial.script));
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
        if let Some(kinds) = plan.counted_kinds.filter(|_| trial.is_none()) {
            setup.network = setup.network.with_meter(Meter::new(setup.nodes, kinds));
        }
        let copies = match trial.map(|trial| &trial.branches) {
            None | Some(Branches::None) => Copies::None,
            Some(_) => Copies::Some,
        };
        let of_run = |config: &Arc<P::Config>| of_run::<P>(config, seed, copies);
        let mut world = World::new(of_run(&self.config), setup, JobRunner::registered());
        world
            .configure_classes(self.class_configs.iter().map(|config| config.as_ref().map(of_run)).collect());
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
        if let Some(test) = observer.maelstrom.as_mut().filter(|_| trial.is_some_and(Trial::adds_faults)) {
            test.excuse_failures();
        }
        world.set_keys(keys);
        if let Some(past) = &self.past {
            past.enter(own_keys, &mut world, &mut observer, &mut agenda, &mut faults);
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
            conditions: Conditions::healing_for(plan, trial.map_or(plan.heal, |trial| trial.heal)),
            agenda,
            events: 0,
            healed: None,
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
        let mut run = Some(|| self.simulate(seed, encoding, options, trial, watch, monitor));
        let mut examined = None;
        let seed_of_nodes = || self.plan.first_keys(trial.map_or(&self.plan.script, |it| &it.script), seed).0;
        self.description.around_run(&seed_of_nodes, &mut || examined = run.take().map(|run| run()));
        let mut examined = examined.expect("`around_run` does the run once");
        crate::common::remarks::collect_warnings(&mut examined.outcome.findings);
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
        let mut run = match catch(|| self.begin(seed, encoding, &mut options, trial)) {
            Ok(run) => run,
            Err(panic) => {
                let details = Details { place: panic.place.clone(), ..Details::default() };
                let outcome = RunOutcome { failure: panicked(None, panic), ..RunOutcome::default() };
                return Examined { details, ..outcome.into() };
            }
        };
        run.observer.monitor = Arc::clone(monitor);
        let (mut branches, mut copies) = (Vec::new(), Vec::new());
        let played = catch(|| {
            run.start(&mut watch);
            match trial.map_or(&Branches::None, |trial| &trial.branches) {
                Branches::None => {}
                Branches::Crashes { crashes, length } => {
                    return branches.extend(crashes.iter().map(|it| run.branch(it, *length)));
                }
                Branches::Copies(times) => copies.extend(times.iter().map(|at| run.digest_of_copy(*at))),
            }
            run.play(&mut watch);
        });
        let details = Details::of(&run, played.as_ref().err().and_then(|panic| panic.place.clone()));
        if let Err(panic) = played {
            run.failure = panicked(Some(run.world.now()), panic);
        }
        monitor.rest();
        Examined {
            events: run.events,
            is_cut_short: run.is_cut_short,
            outcome: run.outcome(),
            details: details.with_anomalies(),
            branches,
            copies,
        }
    }
}

impl<P: Subject> Ready for PreparedRun<P> {
    fn rules(&self) -> &[Rule] {
        &self.plan.rules
    }

    fn named_rules(&self) -> usize {
        self.plan.named_rules()
    }

    fn is_safety_check(&self, rule: &Rule) -> bool {
        self.plan.safety.contains(rule)
    }

    fn amend(&mut self, additions: &Additions) {
        self.plan.amend(additions);
    }

    fn additions(&self) -> Additions {
        self.plan.additions.clone()
    }

    fn crash_stop(&self) -> Option<u32> {
        self.plan
            .additions
            .crash_stop
            .or_else(|| self.description.crash_stop(&self.config, self.plan.setup.nodes))
    }

    fn parameters(&self) -> &str {
        &self.parameters
    }

    fn overlay(&self, seed: u64) -> Option<Arc<seedbed_contract::Overlay>> {
        let (seed, _) = self.plan.first_keys(&self.plan.script, seed);
        self.plan.overlay.as_ref().map(|overlay| overlay.of_seed(seed))
    }

    fn model<'a>(&'a self, spec: &'a ExploreSpec) -> Box<dyn Model + 'a> {
        Box::new(TypedModel::new(
            of_run::<P>(&self.config, 0, Copies::Some),
            &*self.description,
            &self.plan,
            spec,
        ))
    }

    fn run_real(&self, seed: u64, scratch: &Scratch) -> RunOutcome {
        match &self.driver {
            Some(driver) => driver.run(self, seed, scratch.path()),
            None => {
                let failure =
                    RunFailure { owed: RunGuarantee::BoundedRun, at: None, message: NO_REAL_ENGINE.into() };
                RunOutcome { failure: Some(failure), ..RunOutcome::default() }
            }
        }
    }

    fn record(
        &self,
        seed: u64,
        engine: crate::experiment::Engine,
        folder: &std::path::Path,
    ) -> Result<RunOutcome, String> {
        if self.plan.overlay.is_some() {
            return Err(
                "a run with an `[overlay]` cannot be recorded, because a recording has no neighbours".into(),
            );
        }
        if self.plan.maelstrom.is_some() {
            return Err("a run with `[maelstrom]` cannot be recorded".into());
        }
        let is_unusual =
            |it: &Generator| matches!(it.kind, Kind::Join { .. } | Kind::Leave(..) | Kind::Byzantine(..));
        if !self.class_configs.is_empty() || self.plan.generators.iter().any(is_unusual) {
            return Err("a recording cannot hold classes, newcomers, leavers or Byzantine nodes".into());
        }
        self.driver.as_ref().ok_or(NO_REAL_ENGINE)?.record(self, seed, engine, folder)
    }

    fn bears(&self) -> Vec<FaultKind> {
        self.description.bears(&self.config)
    }

    fn nature(&self) -> Nature {
        self.description.nature(&self.config)
    }

    fn has_clients_with_memory(&self) -> bool {
        self.plan.clients.iter().any(|plan| plan.persistence.needs_memory())
            || self.loads.iter().any(|load| P::client(load).is_some())
    }

    fn lies(&self) -> &'static [&'static str] {
        self.description.lies()
    }

    fn past(&self) -> Option<&Past> {
        self.past.as_ref().map(|prefix| &prefix.told)
    }

    fn run_watched(&self, seed: u64, mut options: Options<'_>, monitor: &Arc<Monitor>) -> RunOutcome {
        let mut log = options.log.take().map(Logger::new);
        self.execute(seed, Encoding::AsConfigured, options, None, log.as_mut().map(|log| log as _), monitor)
            .outcome
    }

    fn examine(
        &self,
        trial: &Trial,
        listener: Option<&mut dyn Listener>,
        monitor: &Arc<Monitor>,
    ) -> Examined {
        let run = |watch: Option<&mut dyn Watch<P>>| {
            let options = Options {
                audit: trial.is_audit,
                faults: (!trial.has_faults_of_file).then(Vec::new),
                log: None,
            };
            self.execute(0, trial.encoding, options, Some(trial), watch, monitor)
        };
        match listener {
            Some(it) if it.is_coarse() => run(Some(&mut CoarseRelay::new(it, self.plan.setup.nodes))),
            Some(it) => run(Some(&mut Relay(it))),
            None => run(None),
        }
    }
}
