//! What a protocol says of itself. Most say it through their type. One type that stands for many protocols, such as the
//! adapter for libraries, says it through a value.

use std::sync::Arc;

use seedbed_contract::declarations::all_checks;
use seedbed_contract::distribution::Files;
use seedbed_contract::policy::Policies;
use seedbed_contract::settings::{self, Node, Problems, Setting, Shape};
use seedbed_contract::workload_keys::{read_generator, workload_shape};
use seedbed_contract::{Check, Declarations, Directions, FaultKind, Metric, NodeId, Subject};

use crate::common::program_event::ProgramEvent;
use crate::scenario::{ClassSpec, Scenario};

/// The part of [`Subject`] that has no argument by which two protocols of one type could differ. By default, each method asks
/// the type.
pub trait Description<P: Subject>: Send + Sync {
    /// See [`Subject::ABOUT`].
    fn about(&self) -> &'static str {
        P::ABOUT
    }
    /// What `[params]` may hold.
    fn params(&self) -> Shape {
        P::Settings::shape()
    }
    /// Reads `[params]`.
    ///
    /// # Errors
    /// All that is wrong with them.
    fn read_params(&self, params: &Node) -> Result<P::Settings, Problems> {
        settings::read(params)
    }
    /// The same for the nodes of a class. `params` already has the class's own parameters.
    ///
    /// # Errors
    /// All that is wrong with them.
    fn read_class_params(&self, class: &ClassSpec, params: &Node) -> Result<P::Settings, Problems> {
        let _ = class;
        self.read_params(params)
    }
    /// What `[workload.command]` may hold.
    fn load(&self) -> Shape {
        workload_shape::<P>()
    }
    /// Reads `[workload.command]`, which a scenario may leave out.
    ///
    /// # Errors
    /// All that is wrong with it.
    fn read_load(&self, command: Option<&Node>) -> Result<P::Load, Problems> {
        match P::workload_keys() {
            Some(keys) => Ok(read_generator(&keys, command, None)?.load()),
            None => command.map_or_else(|| Ok(P::Load::default()), settings::read),
        }
    }
    /// The custom policies that a file has chosen for it.
    fn policies(&self) -> Policies {
        Policies::default()
    }
    /// See [`Subject::metrics`].
    fn metrics(&self) -> Vec<Metric> {
        P::metrics()
    }
    /// Which values of these metrics win.
    fn directions(&self) -> Directions {
        P::declarations().directions
    }
    /// See [`Subject::declarations`].
    #[doc(hidden)]
    fn declarations(&self) -> Declarations<P> {
        P::declarations()
    }

    /// See [`Subject::checks`].
    fn checks(&self) -> Vec<Check> {
        all_checks::<P>()
    }
    /// See [`Subject::conditions`].
    fn conditions(&self) -> Vec<Check> {
        P::conditions()
    }
    /// See [`Subject::roles`].
    fn roles(&self) -> &'static [&'static str] {
        P::roles()
    }
    /// See [`Subject::bears`].
    fn bears(&self, config: &P::Config) -> Vec<FaultKind> {
        P::bears(config)
    }
    /// See [`Subject::crash_stop`].
    fn crash_stop(&self, config: &P::Config, nodes: u32) -> Option<u32> {
        P::crash_stop(config, nodes)
    }
    /// See [`Protocol::LIES`](seedbed_contract::Protocol::LIES).
    fn lies(&self) -> &'static [&'static str] {
        P::LIES
    }
    /// The [`conditions`](Self::conditions) that the protocol promises to keep after every event.
    fn invariants(&self) -> Vec<Check> {
        Vec::new()
    }
    /// Whether a `[[command]]` that has the right type is one of this protocol's.
    ///
    /// # Errors
    /// What is wrong with it.
    fn accepts(&self, command: &P::Command) -> Result<(), String> {
        let _ = command;
        Ok(())
    }
    /// What its runs can and cannot do.
    fn nature(&self, config: &P::Config) -> Nature {
        let _ = config;
        Nature::default()
    }
    /// The description for one scenario, if roles and checks depend on that. `params` is its `[params]` for this protocol.
    ///
    /// # Errors
    /// All that the protocol has against the scenario.
    fn of_scenario(
        &self,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
    ) -> Result<Option<Arc<dyn Description<P>>>, Problems> {
        let _ = (scenario, params, files);
        Ok(None)
    }
    /// What a notice tells of a node's program.
    #[doc(hidden)]
    fn program_event(&self, notice: &P::Notice) -> Option<ProgramEvent> {
        let _ = notice;
        None
    }
    /// The nodes that test the others. A hunt does not crash or pause them.
    fn client_nodes(&self) -> Vec<NodeId> {
        Vec::new()
    }
    /// Why runs are invalid, if the state that all nodes share has changed since the first call. This serves the real engine and
    /// `explore`, which do not call [`around_run`](Self::around_run).
    fn change_of_shared_state(&self) -> Option<String> {
        None
    }
    /// Must call `run` once, on this thread. That is one simulated run, from the making of its world to its end. `seed` returns
    /// the seed of its nodes.
    fn around_run(&self, seed: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
        let _ = seed;
        run();
    }
}

/// Makes the configuration of a protocol with its custom policies.
///
/// # Errors
/// What the protocol has against the parameters or the policies.
pub fn configure<P: Subject>(
    settings: &P::Settings,
    nodes: u32,
    policies: &Policies,
) -> Result<P::Config, String> {
    let mut config = P::config(settings, nodes)?;
    if !policies.is_empty() {
        P::set_policies(&mut config, policies)?;
    }
    (P::declarations().verify_config)(&config, policies)?;
    Ok(config)
}

/// What the nodes of a protocol are. Only programs differ from the default.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
#[non_exhaustive]
pub enum Nature {
    /// They are values in the simulator's own process.
    #[default]
    Values,
    /// They are processes in virtual time. Their steps are slow, nobody can copy them, and they need `[maelstrom]`.
    Processes,
    /// The same in real time, so no run repeats.
    RealTimeProcesses,
    /// They are processes with sockets and files, in virtual time. A run takes seconds, and needs no workload.
    Servers,
}

impl Nature {
    /// Whether the same scenario and seed give the same run.
    #[must_use]
    pub const fn repeats(self) -> bool {
        !matches!(self, Self::RealTimeProcesses)
    }
}

/// The description of a protocol that has a type of its own.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OfType;

impl<P: Subject> Description<P> for OfType {}

/// The name of the one protocol of [`Nature::Servers`].
pub(crate) const SERVERS_PROTOCOL: &str = "servers";
