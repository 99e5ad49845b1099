//! A prepared run without the type of its protocol. All later modules start runs through this trait.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use seedbed_contract::declarations::Base;
use seedbed_contract::hardware::ModelRemarks;
use seedbed_contract::policy::Policies;
use seedbed_contract::{Directions, Duration, FaultKind, Metric, NodeId, Subject, UnusedKey};
use seedbed_sim::Watch;
use seedbed_sim::fault::{Generator, Kind};

use super::coarse_relay::CoarseRelay;
use super::command_sample::{CommandSample, sample_workloads};
use super::past::Past;
use super::prepared_run::{Copies, Encoding, NO_REAL_ENGINE, Options, PreparedRun, of_run};
use super::trial::{Examined, Listener, Relay, Trial};
use crate::common::description::Nature;
use crate::common::event_log::Logger;
use crate::common::monitor::Monitor;
use crate::common::run_failure::{RunFailure, RunGuarantee};
use crate::common::run_outcome::RunOutcome;
use crate::common::scratch::Scratch;
use crate::explore::{Model, TypedModel};
use crate::plan::Measurements;
use crate::scenario::{ExploreSpec, Rule};

/// A scenario at one point of its sweep, ready to run with any seed.
pub trait Ready: Send + Sync {
    /// Runs the scenario in the simulator.
    fn run(&self, seed: u64, options: Options<'_>) -> RunOutcome {
        self.run_watched(seed, options, &Arc::default())
    }
    /// Like [`run`](Self::run), while another thread may watch the progress through `monitor`.
    fn run_watched(&self, seed: u64, options: Options<'_>, monitor: &Arc<Monitor>) -> RunOutcome;
    /// Runs the scenario on real sockets, disks and clocks.
    fn run_real(&self, seed: u64, scratch: &Scratch) -> RunOutcome;
    /// See [`Description::change_of_shared_state`](crate::common::description::Description::change_of_shared_state).
    fn change_of_shared_state(&self) -> Option<String> {
        None
    }
    /// The names that the workloads give to groups of bars in a Gantt chart.
    fn names_of_bar_groups(&self) -> BTreeMap<String, String> {
        BTreeMap::new()
    }
    /// The underlying [`PreparedRun`], and the [attachment](super::driver::Driver::attachment) of its real engine.
    #[doc(hidden)]
    fn for_real_engine(&self) -> Option<(&dyn std::any::Any, &dyn std::any::Any)> {
        None
    }
    /// The setting that keeps a workload off the real engine, and why: [`Subject::unreal`] after the workload's files have been read.
    fn unreal(&self) -> Option<(&'static str, String)> {
        None
    }
    /// Whether a workload has added something to the nodes' configuration that their parameters do not show.
    fn is_configured_by_workload(&self) -> bool {
        false
    }
    /// The rules that must hold: first those that the scenario names, and then the other safety checks of the protocol.
    fn rules(&self) -> &[Rule];
    /// The number of [`rules`](Self::rules) that the scenario names.
    fn named_rules(&self) -> usize {
        self.rules().len()
    }
    /// Whether a rule is a safety check that the protocol guarantees with these settings.
    fn is_safety_check(&self, rule: &Rule) -> bool {
        matches!(rule, Rule::Promise(_))
    }
    /// Sets what its runs measure besides the usual. Call it before any run.
    fn set_measurements(&mut self, measurements: Measurements) {
        let _ = measurements;
    }
    /// What [`set_measurements`](Self::set_measurements) has set.
    fn measurements(&self) -> Measurements {
        Measurements::default()
    }
    /// The scenario's `run.step_limit`.
    fn step_limit(&self) -> Option<Duration> {
        None
    }
    /// Maximum number of nodes that crash, if the scenario or else the protocol names the fault model crash-stop.
    fn crash_stop(&self) -> Option<u32> {
        None
    }
    /// The versions that `run.upgrade` may begin with.
    #[doc(hidden)]
    fn earlier_versions(&self) -> Range<u16> {
        0..0
    }
    /// Whether the protocol may need another quorum than a majority, even all nodes.
    #[doc(hidden)]
    fn has_own_quorums(&self) -> bool {
        false
    }
    /// The protocol's effective parameters, including those left at their defaults.
    fn parameters(&self) -> &str;
    /// The settings that the protocol ignores, both with the scenario's parameters and with those of every node class.
    fn unused_keys(&self) -> Vec<UnusedKey> {
        Vec::new()
    }
    /// Remarks on where the model does not do what the scenario suggests.
    #[doc(hidden)]
    fn model_remarks(&self) -> ModelRemarks {
        ModelRemarks::default()
    }
    /// The custom policies, with all their parameters.
    fn policies(&self) -> Policies {
        Policies::default()
    }

    /// The metrics that a custom policy may replace: see [`Subject::replaceable_metrics`].
    fn replaceable_metrics(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Runs a variant of the scenario up to its first failure.
    #[doc(hidden)]
    fn examine(&self, trial: &Trial, listener: Option<&mut dyn Listener>, monitor: &Arc<Monitor>)
    -> Examined;

    /// Runs the scenario on an engine, and records the inputs of its nodes in a folder.
    ///
    /// # Errors
    /// If the run cannot be recorded.
    fn record(
        &self,
        seed: u64,
        engine: crate::common::engine::Engine,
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

    /// The kinds of faults that the protocol tolerates.
    fn bears(&self) -> Vec<FaultKind> {
        FaultKind::USUAL.into()
    }

    /// Whether the nodes are values in the simulator's process, or processes of some kind.
    fn nature(&self) -> Nature {
        Nature::default()
    }

    /// The roles that the protocol's nodes can have.
    fn roles(&self) -> &'static [&'static str] {
        &[]
    }

    /// The metrics that the protocol measures with this scenario.
    fn metrics(&self) -> Vec<Metric> {
        Vec::new()
    }

    /// Whether higher or lower values are better, for the protocol's own metrics.
    fn directions(&self) -> Directions {
        Directions::new()
    }

    /// The nodes that act as test clients of the others.
    fn client_nodes(&self) -> Vec<NodeId> {
        Vec::new()
    }

    /// Whether some clients are stateful, and so may send several commands for one operation.
    fn has_clients_with_memory(&self) -> bool {
        false
    }
    /// The names of the protocol's own Byzantine behaviours.
    fn lies(&self) -> &'static [&'static str] {
        &[]
    }

    /// The summary of the scenario's recordings, if it has a `[past]`.
    fn past(&self) -> Option<&Past> {
        None
    }

    /// A low estimate of the bytes of memory that a run needs: see `Declarations::memory_needed`.
    #[doc(hidden)]
    fn memory_needed(&self) -> u64 {
        0
    }

    /// The name of the encoding of the protocol's messages and records: see `Declarations::encoding`.
    #[doc(hidden)]
    fn encoding(&self) -> Option<&'static str> {
        None
    }

    /// A sample of the commands of each workload.
    #[doc(hidden)]
    fn command_samples(&self) -> Vec<CommandSample> {
        Vec::new()
    }

    /// The protocol as a model for the model checker, [`explore`](crate::explore::explore).
    #[doc(hidden)]
    fn model<'a>(&'a self, spec: &'a ExploreSpec) -> Box<dyn Model + 'a>;
}

impl<P: Subject> Ready for PreparedRun<P> {
    fn model_remarks(&self) -> ModelRemarks {
        self.model_remarks.clone()
    }

    fn memory_needed(&self) -> u64 {
        let commands = self.plan.clients.iter().map(|clients| {
            let runs_to_its_end = self.plan.is_open_ended && clients.is_finite;
            clients.expected_commands(if runs_to_its_end {
                crate::scenario::DURATION_MAX
            } else {
                self.plan.duration
            })
        });
        // Workloads share the limits of their protocol, so the sum could be too high.
        let needs = self
            .loads
            .iter()
            .zip(commands)
            .map(|(load, commands)| (P::declarations().memory_needed)(load, &self.config, commands));
        needs.max().unwrap_or(0)
    }

    fn encoding(&self) -> Option<&'static str> {
        self.description.declarations().encoding
    }

    fn command_samples(&self) -> Vec<CommandSample> {
        sample_workloads(self)
    }

    fn for_real_engine(&self) -> Option<(&dyn std::any::Any, &dyn std::any::Any)> {
        Some((self, self.driver.as_ref()?.attachment()))
    }

    fn is_configured_by_workload(&self) -> bool {
        self.is_configured_by_workload
    }

    fn unreal(&self) -> Option<(&'static str, String)> {
        self.generators.iter().find_map(|generator| P::unreal(&generator.load()))
    }

    fn rules(&self) -> &[Rule] {
        &self.plan.rules
    }

    fn named_rules(&self) -> usize {
        self.plan.named_rules()
    }

    fn is_safety_check(&self, rule: &Rule) -> bool {
        self.plan.safety.contains(rule)
    }

    fn set_measurements(&mut self, measurements: Measurements) {
        self.plan.measurements = measurements;
    }

    fn measurements(&self) -> Measurements {
        self.plan.measurements.clone()
    }

    fn step_limit(&self) -> Option<Duration> {
        self.plan.step_limit
    }

    fn crash_stop(&self) -> Option<u32> {
        self.plan.crash_stop.or_else(|| self.description.crash_stop(&self.config, self.plan.setup.nodes))
    }

    fn earlier_versions(&self) -> Range<u16> {
        (P::declarations().oldest_simulated_version)(&self.config)..P::VERSION
    }

    fn has_own_quorums(&self) -> bool {
        let declarations = self.description.declarations();
        declarations.base == Some(Base::Consensus) || declarations.quorums.is_some()
    }

    fn policies(&self) -> Policies {
        self.description.policies()
    }

    fn unused_keys(&self) -> Vec<UnusedKey> {
        self.unused_keys.clone()
    }

    fn replaceable_metrics(&self) -> Vec<&'static str> {
        P::replaceable_metrics()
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

    fn change_of_shared_state(&self) -> Option<String> {
        self.description.change_of_shared_state()
    }

    fn names_of_bar_groups(&self) -> BTreeMap<String, String> {
        self.loads.iter().flat_map(P::declarations().names_of_bar_groups).collect()
    }

    fn run_real(&self, seed: u64, scratch: &Scratch) -> RunOutcome {
        match &self.driver {
            Some(driver) => {
                // The first call notes the state from before all runs.
                self.change_of_shared_state();
                let outcome = driver.run(self, seed, scratch.path());
                self.change_of_shared_state().map_or(outcome, RunOutcome::invalid)
            }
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
        engine: crate::common::engine::Engine,
        folder: &std::path::Path,
    ) -> Result<RunOutcome, String> {
        if self.plan.overlay.is_some() {
            return Err(
                "a run with an `[overlay]` cannot be recorded, because a recording has no neighbours".into(),
            );
        }
        if self.plan.upgrade.is_some() {
            return Err("a run with `run.upgrade` cannot be recorded".into());
        }
        if let Some(table) = self.plan.workload.spec().kind().simulation_only_table() {
            return Err(format!("a run with `[{table}]` cannot be recorded"));
        }
        let is_unusual =
            |it: &Generator| matches!(it.kind, Kind::Join { .. } | Kind::Leave(..) | Kind::Byzantine(..));
        if !self.class_configs.is_empty() || self.plan.generators.iter().any(is_unusual) {
            return Err("a recording cannot hold classes, newcomers, leavers or Byzantine nodes".into());
        }
        if self.is_beyond_parameters {
            return Err("a recording holds only parameters, which cannot describe these unequal machines or links: set the `cores`, `speed` and `rate` of `params.worker`".into());
        }
        self.driver.as_ref().ok_or(NO_REAL_ENGINE)?.record(self, seed, engine, folder)
    }

    fn bears(&self) -> Vec<FaultKind> {
        self.description.bears(&self.config)
    }

    fn nature(&self) -> Nature {
        self.description.nature(&self.config)
    }

    fn roles(&self) -> &'static [&'static str] {
        self.description.roles()
    }

    fn metrics(&self) -> Vec<Metric> {
        [self.description.metrics(), self.election_offer.metrics.clone()].concat()
    }

    fn directions(&self) -> Directions {
        self.description.directions()
    }

    fn client_nodes(&self) -> Vec<NodeId> {
        self.description.client_nodes()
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
                faults: (!trial.uses_fault_generators).then(Vec::new),
                log: None,
            };
            self.execute(0, trial.encoding, options, Some(trial), watch, monitor)
        };
        match listener {
            Some(it) if it.is_coarse() => {
                run(Some(&mut CoarseRelay::new(it, &*self.description, self.plan.setup.nodes)))
            }
            Some(it) => run(Some(&mut Relay(it))),
            None => run(None),
        }
    }
}
