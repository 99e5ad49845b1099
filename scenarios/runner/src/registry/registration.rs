//! One registered protocol: what the registry knows of it while its type is still at hand.

use std::any::Any;
use std::sync::Arc;

use seedbed_contract::hardware::{Fitting, ModelRemarks};
use seedbed_contract::policy::{Decision, Policies};
use seedbed_contract::ready::LINEARIZABLE;
use seedbed_contract::request_kind::RequestKind;
use seedbed_contract::settings::{Node, Problem, Problems, Setting, Shape, Span, Table, Value, with_files};
use seedbed_contract::split::Splittable;
use seedbed_contract::workload_keys::{read_generator, workload_setup};
use seedbed_contract::{Check, Directions, Metric, NodeId, Subject, Wire};
use seedbed_sim::Classes;
use seedbed_sim::distribution::Files;

use super::class_params::{self, ReadParams};
use super::entry::{Entry, declarations};
use super::guests::{GuestName, Loader};
use super::hardware::{self, apply_cpus_of_classes, cpus, set_tariffs};
use super::with_policies::WithPolicies;
use crate::common::description::{Description, configure};
use crate::execution::driver::Driver;
use crate::execution::elections::metric_set::ElectionMetricSet;
use crate::execution::prepared_run::{NO_REAL_ENGINE, PreparedRun};
use crate::execution::ready::Ready;
use crate::plan::preload_plan::PreloadPlan;
use crate::plan::prepare::prepare;
use crate::scenario::class::members;
use crate::scenario::{ClassSpec, Scenario, Workload};
use crate::workload::generators::Generators;
use crate::workload::recorder;

/// The [`Entry`] of a protocol.
pub struct Registration<P: Subject> {
    /// The real engine, if the program has it.
    pub driver: Option<Arc<dyn Driver<P>>>,
    /// What the protocol says of itself.
    pub description: Arc<dyn Description<P>>,
}

impl<P: Subject> Registration<P> {
    fn config(&self, settings: &P::Settings, nodes: u32) -> Result<P::Config, String> {
        configure::<P>(settings, nodes, &self.description.policies())
    }

    fn prepared(
        &self,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
    ) -> Result<PreparedRun<P>, Problems> {
        let settings = with_files(self.description.read_params(params)?, files)?;
        let mut loads = Vec::new();
        for workload in scenario.workload.iter() {
            loads.push(load(&*self.description, workload, &settings, params, files)?);
        }
        let mut config = self
            .config(&settings, scenario.cluster.nodes)
            .map_err(|message| Problem::new(params.span, message))?;
        set_tariffs::<P>(&mut config, scenario)?;
        loads.iter_mut().for_each(|load| P::fit(load, &config));
        let mut initial_log = Vec::new();
        let PreparedGenerators { generators, is_configured } =
            generators::<P>(scenario, &mut config, params, files, &mut initial_log)?;
        let declared = declarations(self);
        let mut plan =
            prepare(scenario, &declared, files, &|workload, file| P::arrivals(&loads[workload], file))?;
        plan.workload.fits::<P>(self.description.nature(&config), scenario.protocol.span)?;
        for ((clients, load), workload) in plan.clients.iter_mut().zip(&loads).zip(scenario.workload.iter()) {
            if workload.to.is_none()
                && let Some(serving) = P::serving_nodes(&config, load, scenario.cluster.nodes)
            {
                clients.send_to_any_of(&serving, scenario.cluster.nodes);
            }
        }
        for spec in &scenario.script.command {
            let accepted = self.description.accepts(&crate::workload::agenda::command::<P>(spec)?);
            accepted.map_err(|why| crate::workload::agenda::unknown_command(spec, &why))?;
        }
        let has_commands = !scenario.script.command.is_empty() || scenario.past.is_some();
        // Without `[[check]]`, a scenario gets all checks of its protocol, also if it has no clients.
        let is_asked = plan.is_recorded(&self.checks()) && !scenario.check.is_empty();
        if is_asked && !has_commands && !recorder::is_named::<P>(&loads, &generators) {
            return Err(unnamed(scenario).into());
        }
        let promises = |load: &P::Load| P::promises_linearizability(&config, load);
        let is_promised = self.checks().contains(&LINEARIZABLE)
            || if loads.is_empty() { promises(&P::Load::default()) } else { loads.iter().all(promises) };
        let is_linearizable = is_promised && recorder::has_operations::<P>(scenario, &loads, &generators);
        plan.add_safety_checks(scenario, &declared, is_linearizable);
        if let Some(workload) = scenario.workload.iter().zip(&loads).find_map(|(workload, load)| {
            ((workload.attempts > 1 || workload.quorum > 1) && P::client(load).is_some()).then_some(workload)
        }) {
            let message = "the protocol has clients of its own, which follow neither `attempts` nor `quorum`";
            return Err(Problem::new(workload.target().span, message).help("remove these keys").into());
        }
        let shared = read_params::<P>(&settings, scenario);
        let mut by_class = vec![shared.clone(); scenario.class.len()];
        let of_class =
            |(class, read)| self.config_of_class(class, scenario, params, files, &generators, read);
        let mut class_configs: Vec<_> =
            scenario.class.iter().zip(&mut by_class).map(of_class).collect::<Result<_, _>>()?;
        let mut unused_keys = shared.unused.clone();
        unused_keys
            .retain(|key| by_class.iter().all(|class| class.unused.iter().any(|own| own.path == key.path)));
        let classes = plan.setup.network.classes();
        let nodes = scenario.cluster.nodes;
        let mut parameters = shared.values.clone();
        let mut model_remarks = ModelRemarks::default();
        let mut is_beyond_parameters = false;
        let of_protocol = P::declarations();
        if let Some(fit) = of_protocol.fit_to_hardware {
            let members = members(&scenario.class, nodes)?;
            let hardware = hardware::describe(scenario, params, &members, &plan.setup.network);
            let Fitting { change, parameters: fitted, remarks } =
                fit(&hardware, &by_node(&config, &class_configs, classes, nodes), &loads);
            if let Some(change) = change {
                let mut all = class_configs.iter_mut().flatten().chain([&mut config]);
                all.try_for_each(change).map_err(|message| Problem::new(params.span, message))?;
                is_beyond_parameters = fitted.is_none();
                // The parameters of classes stay apart, in reports, too.
                if let Some(fitted) = fitted
                    && let Some(Value::Table(all)) = &mut parameters
                    && scenario.class.is_empty()
                {
                    for (name, value) in fitted {
                        all.insert(name, params.span, Node::unwritten(value));
                    }
                }
            }
            model_remarks = remarks;
        }
        for (clients, generator) in plan.clients.iter_mut().zip(generators.iter()) {
            clients.preloading =
                generator.preloading(&config).map(|it| PreloadPlan::new(it, &plan.setup.disk));
        }
        // With a `count` alone, clients send all their commands, however late they start.
        let may_be_shortened = |workload: &crate::scenario::Workload| {
            !scenario.is_open_ended() || workload.stop.is_some() || !workload.is_finite()
        };
        if plan.clients.iter().any(|clients| clients.preloading.is_some())
            && scenario.workload.iter().any(may_be_shortened)
        {
            model_remarks.notes.push("Clients start once the data of `stored` are stored. A `workload.start` before that shortens the load.");
        }
        let configs = by_node(&config, &class_configs, classes, nodes);
        let readers = |key: &str| (of_protocol.readers)(configs[0], key);
        model_remarks
            .warnings
            .extend(class_params::warnings(scenario, classes, &shared, &by_class, &readers));
        model_remarks.unused_by_class = by_class.into_iter().map(|class| class.unused).collect();
        model_remarks.whole_run_metrics = of_protocol.whole_run_metrics;
        loads.iter_mut().for_each(|load| P::fit_to_nodes(load, &configs, files));
        if let Some(cpus) = cpus(&|node| P::cores(configs[node.0 as usize], node), scenario) {
            plan.setup.cpus = cpus;
        }
        apply_cpus_of_classes(&mut plan.setup.cpus, classes, scenario);
        let is_target = |role: &&str| plan.clients.iter().any(|clients| clients.to.roles().contains(role));
        let client_roles = self.description.roles().iter().copied().filter(is_target).collect();
        Ok(PreparedRun {
            client_roles,
            election_offer: ElectionMetricSet::of(&*self.description).into(),
            config: Arc::new(config),
            parameters: parameters.map_or_else(String::new, in_lines),
            model_remarks,
            is_beyond_parameters,
            past: None,
            loads,
            generators,
            is_configured_by_workload: is_configured,
            initial_log: initial_log.into(),
            plan,
            description: self.description.clone(),
            driver: self.driver.clone(),
            class_configs: class_configs.into_iter().map(|config| config.map(Arc::new)).collect(),
            unused_keys,
        })
    }

    /// The configuration of the nodes of a class, if it has parameters or a protocol of its own. They then replace `read`.
    fn config_of_class(
        &self,
        class: &ClassSpec,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
        generators: &Generators<P>,
        read: &mut ReadParams,
    ) -> Result<Option<P::Config>, Problems> {
        let own = match (&class.params, &class.protocol) {
            (Some(own), _) => own,
            (None, Some(protocol)) => &Node { span: protocol.span, value: Value::Table(Table::default()) },
            (None, None) => return Ok(None),
        };
        let settings = with_files(self.description.read_class_params(class, &overlaid(params, own))?, files)?;
        let mut config = self
            .config(&settings, scenario.cluster.nodes)
            .map_err(|message| Problem::new(own.span, message))?;
        set_tariffs::<P>(&mut config, scenario)?;
        generators.iter().for_each(|generator| _ = generator.configure(&mut config));
        *read = read_params::<P>(&settings, scenario);
        Ok(Some(config))
    }
}

impl<P: Subject> Entry for Registration<P> {
    fn about(&self) -> &'static str {
        self.description.about()
    }
    fn params(&self) -> Shape {
        self.description.params()
    }
    fn secret(&self) -> Option<&'static str> {
        P::SECRET
    }
    fn load(&self) -> Shape {
        self.description.load()
    }
    fn decisions(&self) -> Vec<Decision> {
        P::decisions()
    }
    fn with_policies(&self, policies: Policies, loader: Option<Arc<dyn Loader>>) -> Option<Box<dyn Entry>> {
        let description = Arc::new(WithPolicies { protocol: self.description.clone(), policies, loader });
        Some(Box::new(Self { driver: self.driver.clone(), description }))
    }
    fn policies(&self) -> Policies {
        self.description.policies()
    }
    fn metrics(&self) -> Vec<Metric> {
        [self.description.metrics(), self.metrics_of_role()].concat()
    }

    fn metrics_of_role(&self) -> Vec<Metric> {
        ElectionMetricSet::of(&*self.description).metrics
    }
    fn request_kinds(&self) -> &'static [RequestKind] {
        P::declarations().request_kinds
    }
    fn needs_retransmissions(&self) -> bool {
        P::declarations().needs_retransmissions
    }
    fn splittable(&self) -> Vec<Splittable> {
        (P::declarations().splittable)()
    }
    fn directions(&self) -> Directions {
        self.description.directions()
    }
    fn checks(&self) -> Vec<Check> {
        self.description.checks()
    }
    fn conditions(&self) -> Vec<Check> {
        [self.description.conditions(), ElectionMetricSet::of(&*self.description).conditions].concat()
    }
    fn caveats(&self) -> &'static [&'static str] {
        P::caveats()
    }
    fn roles(&self) -> &'static [&'static str] {
        self.description.roles()
    }
    fn lies(&self) -> &'static [&'static str] {
        self.description.lies()
    }
    fn invariants(&self) -> Vec<Check> {
        self.description.invariants()
    }
    fn names_operations(&self) -> bool {
        let is_named = |load| {
            crate::common::panics::caught(|| recorder::is_named::<P>(&[load], &Arc::default()))
                .unwrap_or(false)
        };
        self.description.read_load(None).is_ok_and(is_named)
    }
    fn message_kinds(&self) -> Vec<&'static str> {
        P::Message::kinds()
    }
    fn unreal(&self, scenario: &Scenario) -> Option<(&'static str, String)> {
        // What cannot be read is told elsewhere.
        let of = |workload: &Workload| self.description.read_load(workload.command.as_ref()).ok();
        scenario.workload.iter().filter_map(of).find_map(|load| P::unreal(&load))
    }
    fn prepare(
        &self,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
    ) -> Result<Box<dyn Ready>, Problems> {
        if let Some(description) = self.description.of_scenario(scenario, params, files)? {
            let special = Self { driver: self.driver.clone(), description };
            return Ok(Box::new(special.prepared(scenario, params, files)?));
        }
        let Some(past) = &scenario.past else { return Ok(Box::new(self.prepared(scenario, params, files)?)) };
        if scenario.has_population()
            || scenario.has_turnover()
            || scenario.has_liars()
            || scenario.counts_traffic()
        {
            let message = "recordings have no overlay, classes, newcomers, leavers, Byzantine nodes, uplinks, downlinks or counts of traffic";
            return Err(Problem::new(past.recordings.span, message).help("remove these keys").into());
        }
        let driver =
            self.driver.as_ref().ok_or_else(|| Problem::new(past.recordings.span, NO_REAL_ENGINE))?;
        let prepare = |all: &Node| self.prepared(scenario, all, files);
        Ok(Box::new(driver.prepare_past(past, scenario, params, &prepare)?))
    }
    fn accepts(&self, params: &Node, nodes: u32) -> Result<(), Problems> {
        let no_files = |_: &str| Err("only a scenario can name a file of samples".to_owned());
        let settings = with_files(self.description.read_params(params)?, &no_files)?;
        let config = configure::<P>(&settings, nodes, &self.description.policies().deployed());
        config.map(drop).map_err(|message| Problem::new(params.span, message).into())
    }
    fn attachment(&self) -> Option<&dyn Any> {
        self.driver.as_ref().map(|driver| driver.attachment())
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
    Problem::new(span, message).help(match GuestName::parse(&scenario.protocol) {
        Some(_) => "a command is an operation if its `type` is `read`, `write`, `cas` or `append`",
        None => "the protocol names them in `Subject::operation`",
    })
}

/// The commands of a workload, with the files that they name.
fn load<P: Subject>(
    description: &dyn Description<P>,
    workload: &Workload,
    settings: &P::Settings,
    params: &Node,
    files: &dyn Files,
) -> Result<P::Load, Problems> {
    let command = workload.command.as_ref();
    let mut load = with_files(description.read_load(command)?, files)?;
    let written = |key| span_of_key(key, command, params);
    P::supply_shared(&mut load, files).map_err(|(key, message)| {
        Problem::new(written(key), message).expected("a file, relative to the scenario's folder")
    })?;
    if P::workload_keys().is_some() {
        // The generator knows further keys, so its `prepare` compares them all with the parameters.
        return Ok(load);
    }
    match P::mismatch(settings, &load) {
        Some((key, problem)) => Err(Problem { span: written(key), ..problem }.into()),
        None => Ok(load),
    }
}

struct PreparedGenerators<P: Subject> {
    generators: Generators<P>,
    /// Whether one of them has changed the configuration.
    is_configured: bool,
}

/// The generators of all workloads, ready for the runs.
fn generators<P: Subject>(
    scenario: &Scenario,
    config: &mut P::Config,
    params: &Node,
    files: &dyn Files,
    initial_log: &mut Vec<P::Record>,
) -> Result<PreparedGenerators<P>, Problems> {
    let Some(keys) = P::workload_keys() else {
        return Ok(PreparedGenerators { generators: Arc::default(), is_configured: false });
    };
    let mut generators = Vec::new();
    let mut is_configured = false;
    for workload in scenario.workload.iter() {
        let command = workload.command.as_ref();
        let mut generator = read_generator(&keys, command, Some(files))?;
        let setup = workload_setup(config, files, scenario.overlay.is_some(), initial_log);
        if let Err((key, problem)) = generator.prepare(setup) {
            return Err(Problem { span: span_of_key(key, command, params), ..*problem }.into());
        }
        is_configured |= generator.configure(config);
        generators.push(generator);
    }
    Ok(PreparedGenerators { generators: generators.into(), is_configured })
}

/// The place of a key of `[workload.command]`, or the nearest one if the file leaves the key out.
fn span_of_key(key: &str, command: Option<&Node>, params: &Node) -> Span {
    let key = command.and_then(|command| command.table()?.find(key));
    key.or(command).unwrap_or(params).span
}

/// The configuration of each node.
fn by_node<'a, C>(shared: &'a C, of_classes: &'a [Option<C>], classes: &Classes, nodes: u32) -> Vec<&'a C> {
    let of_class = |node| of_classes[classes.position(NodeId(node))?].as_ref();
    (0..nodes).map(|node| of_class(node).unwrap_or(shared)).collect()
}

fn read_params<P: Subject>(settings: &P::Settings, scenario: &Scenario) -> ReadParams {
    ReadParams { values: settings.write(), unused: P::unused_keys(settings, scenario.cluster.nodes) }
}

/// The parameters of all nodes, with those of a class in their place.
pub(super) fn overlaid(shared: &Node, own: &Node) -> Node {
    let (Some(shared), Some(entries)) = (shared.table(), own.table()) else { return own.clone() };
    let mut all = shared.clone();
    entries.entries().iter().for_each(|entry| all.insert(&entry.key, entry.span, entry.node.clone()));
    Node { span: own.span, value: Value::Table(all) }
}

/// Settings as a scenario would write them, one per line.
pub fn written<S: Setting>(settings: &S) -> String {
    settings.write().map_or_else(String::new, in_lines)
}

fn in_lines(settings: Value) -> String {
    let Value::Table(table) = settings else { return settings.to_string() };
    let pairs = table.entries().iter().map(|entry| format!("{} = {}", entry.key, entry.node.value));
    pairs.collect::<Vec<_>>().join("\n")
}
