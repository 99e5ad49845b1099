//! The protocols that scenarios can name.

use std::collections::BTreeMap;
use std::marker::PhantomData;

#[cfg(feature = "real")]
use seedbed_core::contract::Duration;
use seedbed_core::contract::{Check, Metric, NodeId, Subject};
use seedbed_core::settings::{Node, Problem, Problems, Setting, Shape, Table, Value};
use seedbed_core::{cache, objects, services};
use seedbed_sim::CpuModel;
use seedbed_sim::distribution::Files;
#[cfg(feature = "real")]
use seedbed_transport::{host::Services, http::Resources, recording};

use super::execute::{PreparedRun, Ready};
use super::prepare::prepare;
use super::recorder::{self, LINEARIZABLE};
#[cfg(feature = "real")]
use super::{recorded, trial::Listener};
#[cfg(feature = "real")]
use crate::deploy::{NodePlan, NodeRunner};
use crate::scenario::{Scenario, Workload, speed_of};

/// The protocols that scenarios can name. One registration makes a protocol known to every driver.
#[derive(Default)]
pub struct Registry {
    entries: BTreeMap<&'static str, Box<dyn Entry>>,
}

impl std::fmt::Debug for Registry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.entries.keys()).finish()
    }
}

impl Registry {
    /// Our own protocols.
    #[must_use]
    pub fn ours() -> Self {
        Self::default()
            .with::<seedbed_core::election::raft::Raft>("raft")
            .with::<seedbed_core::election::bully::Bully>("bully")
            .with::<seedbed_core::election::ring::Ring>("ring")
            .with::<seedbed_core::swim::Swim>("swim")
            .with::<seedbed_core::chunks::Chunks>("chunks")
            .with::<seedbed_core::distri::Distri>("distri")
            .with::<seedbed_core::districloud::DistriCloud>("districloud")
            .with::<seedbed_core::edges::Edges>("edges")
            .with_cloud()
    }

    /// Enough for tests in this crate, for which all that depends on a protocol is compiled once more.
    #[cfg(test)]
    pub(crate) fn small() -> Self {
        Self::default().with::<seedbed_core::election::raft::Raft>("raft")
    }

    /// The services of a cloud, with their REST resources.
    #[cfg(feature = "real")]
    fn with_cloud(self) -> Self {
        use seedbed_transport as real;
        self.with_resources("documents", real::documents::resources())
            .with_resources("kv", real::kv::resources())
            .with_resources(objects::NAME, real::objects::resources())
            .with_resources(cache::NAME, real::cache::resources())
            .with_resources(seedbed_core::access::NAME, real::access::resources())
            .with_services("scheduler", real::tasks::resources(), real::tasks::services())
            .with_functions(Default::default())
    }

    #[cfg(not(feature = "real"))]
    fn with_cloud(self) -> Self {
        self.with::<seedbed_core::sync::replica::Replica>("documents")
            .with::<seedbed_core::kv::Kv>("kv")
            .with::<objects::Files>(objects::NAME)
            .with::<cache::Cache>(cache::NAME)
            .with::<seedbed_core::scheduler::cluster::Cluster>("scheduler")
            .with::<services::Services>(services::NAME)
    }

    /// Sets the functions that the protocol `services` has built in.
    #[cfg(feature = "real")]
    #[must_use]
    #[inline(never)] // Otherwise, each crate that calls this compiles the protocol's engines.
    pub fn with_functions(self, functions: seedbed_transport::services::Functions) -> Self {
        self.with_services(services::NAME, seedbed_transport::services::resources(), functions.jobs())
    }

    /// Knows one more; a name given before means this one from now on.
    #[must_use]
    pub fn with<P: Subject>(mut self, name: &'static str) -> Self {
        self.entries.insert(name, Box::new(Registration::<P>::default()));
        self
    }

    /// Knows one more, which has REST resources of its own.
    #[cfg(feature = "real")]
    #[must_use]
    pub fn with_resources<P: Subject>(self, name: &'static str, resources: Resources<P>) -> Self {
        self.with_services(name, resources, Services::registered())
    }

    /// Knows one more, whose jobs are done by these services where they are real: in deployed nodes, and by
    /// the engine `real`. It may have REST resources of its own.
    #[cfg(feature = "real")]
    #[must_use]
    pub fn with_services<P: Subject>(
        mut self,
        name: &'static str,
        resources: impl Into<Option<Resources<P>>>,
        services: Services<P>,
    ) -> Self {
        let resources = resources.into();
        self.entries.insert(name, Box::new(Registration { resources, services, protocol: PhantomData }));
        self
    }

    /// All names, in alphabetical order.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + Clone {
        self.entries.keys().copied()
    }

    /// All protocols with their names.
    pub fn entries(&self) -> impl Iterator<Item = (&'static str, &dyn Entry)> {
        self.entries.iter().map(|(name, entry)| (*name, &**entry))
    }

    /// The protocol of this name.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<&dyn Entry> {
        self.entries.get(name).map(|entry| &**entry)
    }

    /// The part of `[params]` that is for this protocol: its own table, laid over what is for all.
    #[must_use]
    pub fn params(&self, name: &str, params: Option<&Node>) -> Node {
        let Some(Node { span, value: Value::Table(table) }) = params else {
            return params.cloned().unwrap_or_else(|| Node::unwritten(Value::Table(Table::default())));
        };
        let own = table.find(name).and_then(Node::table);
        // A key of a protocol's name that holds no table is wrong, and is found to be so when it is read.
        let all = table.entries().iter();
        let shared = all.filter(|entry| self.find(&entry.key).is_none() || entry.node.table().is_none());
        let mut merged = Table::default();
        for entry in shared.chain(own.into_iter().flat_map(Table::entries)) {
            merged.remove(&entry.key);
            merged.insert(&entry.key, entry.span, entry.node.clone());
        }
        Node { span: *span, value: Value::Table(merged) }
    }
}

/// What is known of a protocol without its type.
pub trait Entry: Send + Sync {
    /// One line.
    fn about(&self) -> &'static str;
    /// What `[params]` may hold.
    fn params(&self) -> Shape;
    /// Which of them is a secret of the members, if one is.
    fn secret(&self) -> Option<&'static str>;
    /// What `[workload.command]` may hold.
    fn load(&self) -> Shape;
    /// What it measures.
    fn metrics(&self) -> Vec<Metric>;
    /// What it promises.
    fn checks(&self) -> Vec<Check>;
    /// What can be asked to hold.
    fn conditions(&self) -> Vec<Check>;
    /// What it cannot keep.
    fn caveats(&self) -> &'static [&'static str];
    /// What its nodes can be.
    fn roles(&self) -> &'static [&'static str];
    /// What of its commands needs a simulation: the key that asks for it, and why.
    fn unreal(&self, scenario: &Scenario) -> Option<(&'static str, String)>;
    /// Makes a scenario ready to run with any seed.
    ///
    /// # Errors
    /// What is wrong with its parameters, or with what it asks of the protocol.
    fn prepare(
        &self,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
    ) -> Result<Box<dyn Ready>, Problems>;
    /// Lives the recorded lives of a node again.
    ///
    /// # Errors
    /// If there is no recording of it, or none that can be used.
    #[cfg(feature = "real")]
    fn replay(
        &self,
        dir: &std::path::Path,
        node: seedbed_core::contract::NodeId,
    ) -> Result<Vec<recording::ReplayReport>, recording::RecordingError> {
        self.replay_with(dir, node, None)
    }
    /// The same, and notes what the node has sent and received.
    ///
    /// # Errors
    /// The same as for [`replay`](Self::replay).
    #[cfg(feature = "real")]
    fn replay_with(
        &self,
        dir: &std::path::Path,
        node: seedbed_core::contract::NodeId,
        messages: Option<&mut recording::Messages>,
    ) -> Result<Vec<recording::ReplayReport>, recording::RecordingError>;
    /// The first and the third quartile of the delays of recorded messages, if there are any.
    ///
    /// # Errors
    /// If the recordings cannot be used.
    #[cfg(feature = "real")]
    fn delays(&self, recordings: &recording::Recordings) -> Result<Option<(Duration, Duration)>, String>;
    /// Replays recordings in one order, for a listener.
    #[cfg(feature = "real")]
    #[doc(hidden)]
    fn listen(&self, recordings: &recording::Recordings, listener: &mut dyn Listener) -> Result<(), String>;
    /// Whether it can run with these parameters among so many nodes.
    ///
    /// # Errors
    /// What is wrong with them.
    fn accepts(&self, params: &Node, nodes: u32) -> Result<(), Problems>;
    /// Makes one node ready to run as a process of its own.
    ///
    /// # Errors
    /// What is wrong with its parameters.
    #[cfg(feature = "real")]
    fn host(&self, params: &Node, nodes: u32, plan: &NodePlan) -> Result<NodeRunner, Problems>;
}

struct Registration<P: Subject> {
    /// Its REST resources.
    #[cfg(feature = "real")]
    resources: Option<Resources<P>>,
    /// Who does its jobs, unless they are simulated.
    #[cfg(feature = "real")]
    services: Services<P>,
    protocol: PhantomData<fn() -> P>,
}

/// Derived, it would ask the protocol for it.
impl<P: Subject> Default for Registration<P> {
    fn default() -> Self {
        Self {
            #[cfg(feature = "real")]
            resources: None,
            #[cfg(feature = "real")]
            services: Services::registered(),
            protocol: PhantomData,
        }
    }
}

impl<P: Subject> Registration<P> {
    fn prepared(
        &self,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
    ) -> Result<PreparedRun<P>, Problems> {
        let mut problems = Problems::default();
        let settings = P::Settings::read(params, &mut problems);
        let Some(settings) = settings.filter(|_| problems.is_empty()) else { return Err(problems) };
        let mut loads = Vec::new();
        for workload in scenario.workload.iter() {
            loads.push(load::<P>(workload, &settings, params, files)?);
        }
        let config = P::config(&settings, scenario.cluster.nodes)
            .map_err(|message| Problem::new(params.span, message))?;
        loads.iter_mut().for_each(|load| P::fit(load, &config));
        let mut plan = prepare(scenario, self, files)?;
        scenario.script.command.iter().try_for_each(|spec| super::agenda::command::<P>(spec).map(drop))?;
        let has_commands = !scenario.script.command.is_empty() || scenario.past.is_some();
        if plan.is_recorded::<P>() && !has_commands && !recorder::is_named::<P>(&loads) {
            return Err(unnamed(scenario).into());
        }
        if let Some(cpus) = cpus::<P>(&config, scenario) {
            plan.setup.cpus = cpus;
        }
        let prepared = PreparedRun::<P>::new(config, written(&settings), loads, plan);
        #[cfg(feature = "real")]
        let prepared = prepared.served_by(self.services.clone());
        Ok(prepared)
    }
}

impl<P: Subject> Entry for Registration<P> {
    fn about(&self) -> &'static str {
        P::ABOUT
    }
    fn params(&self) -> Shape {
        P::Settings::shape()
    }
    fn secret(&self) -> Option<&'static str> {
        P::SECRET
    }
    fn load(&self) -> Shape {
        P::Load::shape()
    }
    fn metrics(&self) -> Vec<Metric> {
        P::metrics()
    }
    fn checks(&self) -> Vec<Check> {
        P::checks()
    }
    fn conditions(&self) -> Vec<Check> {
        P::conditions()
    }
    fn caveats(&self) -> &'static [&'static str] {
        P::caveats()
    }
    fn roles(&self) -> &'static [&'static str] {
        P::roles()
    }
    fn unreal(&self, scenario: &Scenario) -> Option<(&'static str, String)> {
        // What cannot be read is told elsewhere.
        let read = |node: &Node| P::Load::read(node, &mut Problems::default());
        let of = |workload: &Workload| match &workload.command {
            Some(command) => read(command),
            None => Some(P::Load::default()),
        };
        scenario.workload.iter().filter_map(of).find_map(|load| P::unreal(&load))
    }
    fn prepare(
        &self,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
    ) -> Result<Box<dyn Ready>, Problems> {
        let Some(past) = &scenario.past else { return Ok(Box::new(self.prepared(scenario, params, files)?)) };
        #[cfg(not(feature = "real"))]
        return Err(Problem::new(
            past.recordings.span,
            "this build cannot read recordings: it lacks the feature `real`",
        )
        .into());
        #[cfg(feature = "real")]
        {
            let (recordings, wrong) =
                (recorded::find(past, scenario)?, |what| Problem::new(past.recordings.span, what));
            let all = recorded::parameters(&recordings.about, Some(params)).map_err(wrong)?;
            Ok(Box::new(
                self.prepared(scenario, &all, files)?
                    .with_past(&recordings, *past.at, params)
                    .map_err(wrong)?,
            ))
        }
    }
    #[cfg(feature = "real")]
    fn delays(&self, recordings: &recording::Recordings) -> Result<Option<(Duration, Duration)>, String> {
        Ok(recorded::open::<P>(recordings)?.delays)
    }
    #[cfg(feature = "real")]
    fn listen(&self, recordings: &recording::Recordings, listener: &mut dyn Listener) -> Result<(), String> {
        recorded::listen::<P>(recordings, listener)
    }
    #[cfg(feature = "real")]
    fn replay_with(
        &self,
        dir: &std::path::Path,
        node: seedbed_core::contract::NodeId,
        messages: Option<&mut recording::Messages>,
    ) -> Result<Vec<recording::ReplayReport>, recording::RecordingError> {
        recording::replay_with::<P>(
            dir,
            node,
            |about| Ok(recorded::configured::<P>(about, None)?.0),
            messages,
        )
    }
    fn accepts(&self, params: &Node, nodes: u32) -> Result<(), Problems> {
        let settings: P::Settings = seedbed_core::settings::read(params)?;
        P::config(&settings, nodes).map(drop).map_err(|message| Problem::new(params.span, message).into())
    }
    #[cfg(feature = "real")]
    fn host(&self, params: &Node, nodes: u32, plan: &NodePlan) -> Result<NodeRunner, Problems> {
        let mut settings: P::Settings = seedbed_core::settings::read(params)?;
        P::adapt(&mut settings, &plan.place());
        let config = P::config(&settings, nodes).map_err(|message| Problem::new(params.span, message))?;
        let about = recording::About {
            protocol: plan.file.protocol.value.clone(),
            nodes,
            params: written(&settings),
        };
        Ok(NodeRunner::new::<P>(config, about, self.resources, self.services.clone(), plan))
    }
}

/// The check `linearizable` cannot judge these commands.
fn unnamed(scenario: &Scenario) -> Problem {
    let names = scenario.check.iter().filter_map(|check| check.check.as_ref());
    let span = names
        .clone()
        .find(|name| name.value == LINEARIZABLE.name)
        .map_or(scenario.protocol.span, |name| name.span);
    if scenario.workload.is_empty() {
        return Problem::new(span, "there are no clients whose operations could be judged")
            .help("add a `[workload]`");
    }
    let message =
        format!("`{}` does not name the operations that these commands are", scenario.protocol.value);
    Problem::new(span, message).help("the protocol names them in `Subject::operation`")
}

/// The commands of a workload, with the files that they name.
fn load<P: Subject>(
    workload: &Workload,
    settings: &P::Settings,
    params: &Node,
    files: &dyn Files,
) -> Result<P::Load, Problems> {
    let command = workload.command.as_ref();
    let mut load = match command {
        None => P::Load::default(),
        Some(node) => seedbed_core::settings::read(node)?,
    };
    let written = |key: &str| {
        let key = command.and_then(|command| command.table()?.find(key));
        key.or(command).unwrap_or(params).span
    };
    P::supply_shared(&mut load, files).map_err(|(key, message)| {
        Problem::new(written(key), message).expected("a file, relative to the scenario's folder")
    })?;
    match P::mismatch(settings, &load) {
        Some((key, problem)) => Err(Problem { span: written(key), ..problem }.into()),
        None => Ok(load),
    }
}

/// The CPUs of nodes that the protocol knows, where the scenario says nothing of them.
fn cpus<P: Subject>(config: &P::Config, scenario: &Scenario) -> Option<Vec<CpuModel>> {
    let discipline = scenario.cpu.discipline;
    let nodes = scenario.cluster.nodes;
    let known = |node| {
        P::cores(config, NodeId(node)).map(|(cores, speed)| CpuModel {
            cores,
            speed: speed_of(speed),
            discipline,
        })
    };
    // Who knows of any knows of the last.
    known(nodes.checked_sub(1)?).filter(|_| scenario.cpu.is_unsaid())?;
    Some(
        (0..nodes)
            .map(|node| known(node).unwrap_or(CpuModel { discipline, ..CpuModel::default() }))
            .collect(),
    )
}

/// Settings as a scenario would write them, one per line.
pub(super) fn written<S: Setting>(settings: &S) -> String {
    match settings.write() {
        Some(Value::Table(table)) => {
            let pairs = table.entries().iter().map(|entry| format!("{} = {}", entry.key, entry.node.value));
            pairs.collect::<Vec<_>>().join("\n")
        }
        other => other.map_or_else(String::new, |value| value.to_string()),
    }
}
