//! Registers a protocol for both engines and for deployed nodes.

use std::any::Any;
use std::path::Path;
use std::sync::Arc;

use seedbed_contract::settings::{Node, Problem, Problems};
use seedbed_contract::{Duration, NodeId, Subject};
use seedbed_runner::common::description::configure;
use seedbed_runner::common::engine::Engine;
use seedbed_runner::common::run_outcome::RunOutcome;
use seedbed_runner::execution::driver::{Driver, Prepare};
use seedbed_runner::execution::prepared_run::PreparedRun;
use seedbed_runner::execution::ready::Ready;
use seedbed_runner::execution::trial::Listener;
use seedbed_runner::explain::RecordedRun;
use seedbed_runner::registry::registration::{self, written};
use seedbed_runner::registry::{Registry, entry};
use seedbed_runner::scenario::{PastSpec, Scenario};
use seedbed_transport::host::JobRunner;
use seedbed_transport::http::Resources;
use seedbed_transport::recording::{self, Messages, RecordingError, Recordings, ReplayReport};

use crate::deploy::programs::{JobNeeds, LocalPrograms, ProgramHooks, ProgramJobs, folder_of_runs};
use crate::deploy::{LogHook, NodePlan, NodeRunner, Operations, Plain};
use crate::machines::OnMachines;
use crate::{engine, recorded, recorder};

/// A protocol, with what it needs outside the simulator.
///
/// The compiler optimises the engines of a protocol like the crate that calls [`add_to`](Self::add_to). So a library of
/// protocols does that in a function that is not generic and has `#[inline(never)]`.
pub struct Registration<P: Subject> {
    resources: Option<Resources<P>>,
    jobs: JobRunner<P>,
    /// How a deployed node runs the programs of its `programs.toml`. Neither engine does.
    programs: Option<ProgramHooks<P>>,
    operations: &'static dyn Operations,
    /// The log of the registration of the same type that this one has replaced.
    inherited_log: Option<&'static dyn LogHook>,
    views: &'static str,
    alias: Option<&'static str>,
    attachment: Attachment,
}

impl<P: Subject> std::fmt::Debug for Registration<P> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Registration").field("resources", &self.resources).finish_non_exhaustive()
    }
}

impl<P: Subject> Default for Registration<P> {
    fn default() -> Self {
        Self {
            resources: None,
            jobs: JobRunner::registered(),
            programs: None,
            operations: &Plain,
            inherited_log: None,
            views: "",
            alias: None,
            attachment: Attachment {
                upgrade: |entry| Some(entry.downcast_ref::<registration::Registration<P>>()?),
                check_programs: check_programs_of::<P>,
                on_machines: |prepared| Some(prepared.downcast_ref::<PreparedRun<P>>()?),
            },
        }
    }
}

impl<P: Subject> Registration<P> {
    /// Gives its nodes REST resources.
    #[must_use]
    pub fn resources(self, resources: impl Into<Option<Resources<P>>>) -> Self {
        Self { resources: resources.into(), ..self }
    }

    /// Sets who does its jobs on real machines.
    #[must_use]
    pub fn jobs(self, jobs: JobRunner<P>) -> Self {
        Self { jobs, ..self }
    }

    /// Adds views to the page of a cloud: see [`HttpServer::start_extended`](seedbed_transport::http::HttpServer::start_extended).
    #[must_use]
    pub fn views(self, script: &'static str) -> Self {
        Self { views: script, ..self }
    }

    /// Tells the commands for clusters what they must know of its data.
    #[must_use]
    pub fn operations(self, operations: &'static dyn Operations) -> Self {
        Self { operations, ..self }
    }

    /// Lets its deployed nodes run the programs of their `programs.toml`.
    #[doc(hidden)]
    #[must_use]
    pub fn programs(self, hooks: ProgramHooks<P>) -> Self {
        Self { programs: Some(hooks), ..self }
    }

    /// Gives it a second name: see [`Registry::with_alias`].
    #[must_use]
    pub fn alias(self, alias: &'static str) -> Self {
        Self { alias: Some(alias), ..self }
    }

    /// Adds the protocol to a registry. A name given before means this one from now on.
    #[must_use]
    pub fn add_to(self, mut registry: Registry, name: &'static str) -> Registry {
        // A program may register a built-in protocol again, to give it other jobs. Its data must stay in the backups.
        let replaced =
            find(&registry, name).filter(|entry| (*entry as &dyn Any).is::<registration::Registration<P>>());
        let inherited_log = replaced.and_then(Entry::log);
        if let Some(alias) = self.alias {
            registry = registry.with_alias(name, alias);
        }
        let alias = registry.alias(name);
        registry.with_driver(name, Arc::new(Self { inherited_log, alias, ..self }))
    }
}

/// What is known of a protocol without its type, in a program with the real engine.
pub trait Entry: entry::Entry {
    /// Lives the recorded lives of a node again. `messages` notes what the node has sent and received.
    ///
    /// # Errors
    /// If there is no recording of it, or none that can be used.
    fn replay(
        &self,
        dir: &Path,
        node: NodeId,
        messages: Option<&mut Messages>,
    ) -> Result<Vec<ReplayReport>, RecordingError>;
    /// The first and the third quartile of the delays of recorded messages, if there are any.
    ///
    /// # Errors
    /// If the recordings cannot be used.
    fn delays(&self, recordings: &Recordings) -> Result<Option<(Duration, Duration)>, String>;
    /// Replays recordings in one order, for a listener.
    #[doc(hidden)]
    fn listen(&self, recordings: &Recordings, listener: &mut dyn Listener) -> Result<(), String>;
    /// Makes one node ready to run as a process of its own.
    ///
    /// # Errors
    /// What is wrong with its parameters.
    fn host(&self, params: &Node, nodes: u32, plan: &NodePlan) -> Result<NodeRunner, Problems>;
    /// What the commands for clusters must know of its data.
    fn operations(&self) -> &'static dyn Operations;
    /// Its replicated log, if it has registered one.
    fn log(&self) -> Option<&'static dyn LogHook> {
        self.operations().log()
    }
    /// The script that adds its views to the page of a cloud.
    fn views(&self) -> &'static str;
    /// Its [`Protocol::VERSION`](seedbed_contract::Protocol::VERSION).
    fn version(&self) -> u16;
}

/// The protocol with this stored name, unless it is registered for the simulator alone.
#[must_use]
pub fn find<'a>(registry: &'a Registry, name: &str) -> Option<&'a dyn Entry> {
    // Recordings and backups hold stored names. One that is an alias here belongs to another program's own protocol.
    if registry.stored_name(name) != name {
        return None;
    }
    with_real_engine(registry.find(name)?)
}

/// What [`Registry::bind`] has made of a protocol that [`find`] has returned.
pub(crate) fn with_policies(bound: &dyn entry::Entry) -> &dyn Entry {
    with_real_engine(bound).expect("a protocol keeps its driver when it gets policies")
}

fn with_real_engine(entry: &dyn entry::Entry) -> Option<&dyn Entry> {
    let Attachment { upgrade, .. } = entry.attachment()?.downcast_ref()?;
    upgrade(entry)
}

/// Whether a node with these parameters could offer these programs; none if its protocol runs no programs.
pub(crate) fn check_programs(entry: &dyn entry::Entry, params: &Node, programs: &LocalPrograms) -> Checked {
    let Attachment { check_programs, .. } = entry.attachment()?.downcast_ref()?;
    check_programs(entry, params, programs)
}

type Checked = Option<Result<(), Problems>>;

fn check_programs_of<P: Subject>(entry: &dyn Any, params: &Node, programs: &LocalPrograms) -> Checked {
    let entry = entry.downcast_ref::<registration::Registration<P>>()?;
    let offer = registered(entry).programs.as_ref()?.offer;
    let settings = entry.description.read_params(params);
    Some(settings.and_then(|mut settings| offer(&mut settings, programs.clone()).map(drop)))
}

/// The recordings of a cluster, with the protocol that replays them.
pub struct RecordedCluster<'a> {
    /// The protocol.
    pub protocol: &'a dyn Entry,
    /// The recordings.
    pub recordings: Recordings,
}

impl std::fmt::Debug for RecordedCluster<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RecordedCluster").field("recordings", &self.recordings).finish_non_exhaustive()
    }
}

impl RecordedRun for RecordedCluster<'_> {
    fn nodes(&self) -> u32 {
        self.recordings.nodes()
    }

    fn replay(&self, listener: &mut dyn Listener) -> Result<(), String> {
        self.protocol.listen(&self.recordings, listener)
    }
}

/// The registry cannot name this crate's [`Entry`], so it keeps a function that recovers it from the registry's own entry.
struct Attachment {
    upgrade: fn(&dyn Any) -> Option<&dyn Entry>,
    check_programs: fn(&dyn Any, &Node, &LocalPrograms) -> Checked,
    on_machines: fn(&dyn Any) -> Option<&dyn OnMachines>,
}

/// A point of a scenario, for a run on machines.
pub(crate) fn on_machines(ready: &dyn Ready) -> &dyn OnMachines {
    let typed = ready
        .for_real_engine()
        .and_then(|(prepared, attachment)| (attachment.downcast_ref::<Attachment>()?.on_machines)(prepared));
    typed.expect("an experiment for the real engine has only protocols that were registered for it")
}

/// Who does the jobs of a run's real nodes.
pub(crate) fn jobs_of<P: Subject>(prepared: &PreparedRun<P>) -> JobRunner<P> {
    let driver = prepared.driver().map(|driver| driver as &dyn Any);
    let registration = driver.and_then(<dyn Any>::downcast_ref::<Registration<P>>);
    registration.expect("`on_machines` returns only runs with a driver of this crate").jobs.clone()
}

impl<P: Subject> Driver<P> for Registration<P> {
    fn run(&self, prepared: &PreparedRun<P>, seed: u64, scratch: &Path) -> RunOutcome {
        engine::run(prepared, &self.jobs, seed, scratch, None)
    }

    fn record(
        &self,
        prepared: &PreparedRun<P>,
        seed: u64,
        engine: Engine,
        folder: &Path,
    ) -> Result<RunOutcome, String> {
        recorder::record(prepared, &self.jobs, seed, engine, folder)
    }

    fn prepare_past(
        &self,
        past: &PastSpec,
        scenario: &Scenario,
        changes: &Node,
        prepare: Prepare<'_, P>,
    ) -> Result<PreparedRun<P>, Problems> {
        let wrong = |message| Problem::new(past.recordings.span, message);
        let recordings = recorded::find(past, scenario, self.alias)?;
        let parameters = recorded::parameters(&recordings.about, Some(changes)).map_err(wrong)?;
        Ok(recorded::with_past(prepare(&parameters)?, &recordings, *past.at, changes).map_err(wrong)?)
    }

    fn attachment(&self) -> &dyn Any {
        &self.attachment
    }
}

/// What [`Registration::add_to`] has put into an entry.
fn registered<P: Subject>(entry: &registration::Registration<P>) -> &Registration<P> {
    let driver = entry.driver.as_deref().map(|driver| driver as &dyn Any);
    driver.and_then(<dyn Any>::downcast_ref).expect("`find` returns only entries with a driver of this crate")
}

impl<P: Subject> Entry for registration::Registration<P> {
    fn replay(
        &self,
        dir: &Path,
        node: NodeId,
        messages: Option<&mut Messages>,
    ) -> Result<Vec<ReplayReport>, RecordingError> {
        recording::replay::<P>(
            dir,
            node,
            |about| Ok(recorded::configured(&*self.description, about, None)?.0),
            &self.description.policies(),
            messages,
        )
    }

    fn delays(&self, recordings: &Recordings) -> Result<Option<(Duration, Duration)>, String> {
        Ok(recorded::open::<P>(recordings)?.delays)
    }

    fn listen(&self, recordings: &Recordings, listener: &mut dyn Listener) -> Result<(), String> {
        recorded::listen(&*self.description, recordings, listener)
    }

    fn host(&self, params: &Node, nodes: u32, plan: &NodePlan) -> Result<NodeRunner, Problems> {
        seedbed_library::opaque::check_deployment().map_err(|why| Problem::new(params.span, why))?;
        let mut settings = self.description.read_params(params)?;
        P::adapt(&mut settings, &plan.place());
        let Registration { resources, jobs, programs: hooks, operations, .. } = registered(self);
        // Before the settings are recorded, because a replay needs the worker's tags and cores.
        let ProgramJobs { jobs, needs } = match hooks.as_ref().zip(plan.programs.clone()) {
            Some((hooks, programs)) => (hooks.offer)(&mut settings, programs)?,
            None => ProgramJobs { jobs: jobs.clone(), needs: JobNeeds::default() },
        };
        if let Some(hooks) = hooks {
            (hooks.recall)(&mut settings, &folder_of_runs(plan));
        }
        let policies = self.description.policies().deployed();
        let config = configure::<P>(&settings, nodes, &policies)
            .map_err(|message| Problem::new(params.span, message))?;
        let about = recording::About {
            protocol: plan.file.protocol.value.clone(),
            nodes,
            params: recorded::policies::after_params(written(&settings), &policies),
        };
        Ok(NodeRunner::new::<P>(config.into(), policies, about, *resources, jobs, *operations, plan)
            .with_programs(needs, hooks.as_ref().map(|hooks| hooks.life)))
    }

    fn operations(&self) -> &'static dyn Operations {
        registered(self).operations
    }

    fn log(&self) -> Option<&'static dyn LogHook> {
        let registration = registered(self);
        registration.operations.log().or(registration.inherited_log)
    }

    fn version(&self) -> u16 {
        P::VERSION
    }

    fn views(&self) -> &'static str {
        registered(self).views
    }
}

/// Enough for the tests in this crate, for which all that depends on a protocol is compiled once more.
#[cfg(test)]
pub(crate) fn with_raft() -> Registry {
    Registration::<seedbed_core_elections::raft::Raft>::default().add_to(Registry::default(), "raft")
}
