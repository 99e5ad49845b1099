//! A kind of opaque node, and its registration.

use std::sync::Arc;

use seedbed_contract::distribution::Files;
use seedbed_contract::leadership::conditions::{NO_TWO_LEASES, TERMS_NEVER_GO_BACK};
use seedbed_contract::ready::{ANSWERED, CONVERGED, PROGRESS, fingerprint};
use seedbed_contract::settings::{Node, Problem, Problems, Setting, Shape, Value};
use seedbed_contract::{Check, Declarations, Directions, FaultKind, Metric, NodeId};
use seedbed_runner::common::description::{self, Nature};
use seedbed_runner::common::program_event::{BETWEEN_CHANGES, EXITED, ProgramEvent, STARTED};
use seedbed_runner::execution::driver::Driver;
use seedbed_runner::registry::Registry;
use seedbed_runner::scenario::{ClassSpec, Scenario};

use super::node::Config;
use super::values::{Notice, add_printer};
use super::{Configured, Definition, Opaque};
use crate::library::{Command, Description, Mix};

/// A kind of opaque node.
pub struct Program(Arc<dyn Definition>);

impl std::fmt::Debug for Program {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Program").field("description", &self.0.description()).finish_non_exhaustive()
    }
}

impl Program {
    /// Any kind of opaque node. For a library, use [`of`](Self::of).
    #[must_use]
    pub fn new(definition: Arc<dyn Definition>) -> Self {
        Self(definition)
    }

    /// Adds it to a registry. With a driver, it also runs on the real engine.
    // Not inlined, so that the engines are compiled in this crate.
    #[inline(never)]
    #[must_use]
    pub fn add_to(
        self,
        registry: Registry,
        name: &'static str,
        driver: Option<Arc<dyn Driver<Opaque>>>,
    ) -> Registry {
        let Self(definition) = self;
        // The numbers are stored with the records, so they must be the same in each process. The name of a guest is a path, on
        // which no digest may depend.
        let (owner, about) =
            definition.language().map_or((name, definition.description().about), |it| (it, ""));
        let number = |part: &str| fingerprint(&(owner, about, part)) as u32;
        let printers = Printers { messages: number("messages"), records: number("records") };
        let (of_messages, of_records) = (definition.clone(), definition.clone());
        add_printer(printers.messages, Arc::new(move |bytes| of_messages.describe_message(bytes)));
        add_printer(printers.records, Arc::new(move |bytes| of_records.describe_record(bytes)));
        registry.with_described::<Opaque>(name, Arc::new(Registered { definition, printers }), driver)
    }
}

/// The numbers of a program's printers.
#[derive(Clone, Copy)]
pub(super) struct Printers {
    pub(super) messages: u32,
    pub(super) records: u32,
}

/// A program with the parameters of a scenario.
#[derive(Clone)]
pub(super) struct ConfiguredProgram {
    pub(super) description: Description,
    pub(super) printers: Printers,
    pub(super) configured: Arc<dyn Configured>,
    pub(super) is_guest: bool,
}

/// The parameters of [`Opaque`]. Only a registered program can read them, so by default there are none.
#[derive(Clone, Default)]
#[expect(missing_debug_implementations, reason = "it holds a closure")]
pub struct Parameters(pub(super) Option<ConfiguredProgram>);

pub(super) const UNREGISTERED: &str = "`Opaque` stands for many protocols: register a `Program` instead";

impl Setting for Parameters {
    fn shape() -> Shape {
        Shape::Any
    }
    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        problems.push(Problem::new(node.span, UNREGISTERED));
        None
    }
    fn write(&self) -> Option<Value> {
        self.0.as_ref()?.configured.written()
    }
    fn read_files(&mut self, files: &dyn Files, problems: &mut Problems) {
        if let Some(program) = &mut self.0
            && let Some(configured) = program.configured.with_files(files, problems)
        {
            program.configured = configured;
        }
    }
}

const READY_CONDITIONS: [Check; 3] = [CONVERGED, ANSWERED, PROGRESS];

struct Registered {
    definition: Arc<dyn Definition>,
    printers: Printers,
}

impl Registered {
    fn parameters(&self, configured: Arc<dyn Configured>) -> Parameters {
        Parameters(Some(ConfiguredProgram {
            description: self.definition.description(),
            printers: self.printers,
            configured,
            is_guest: self.definition.language().is_some(),
        }))
    }
}

impl description::Description<Opaque> for Registered {
    fn about(&self) -> &'static str {
        self.definition.description().about
    }
    fn params(&self) -> Shape {
        self.definition.params()
    }
    fn read_params(&self, params: &Node) -> Result<Parameters, Problems> {
        Ok(self.parameters(self.definition.configure(params)?))
    }
    fn read_class_params(&self, class: &ClassSpec, params: &Node) -> Result<Parameters, Problems> {
        Ok(self.parameters(self.definition.configure_class(class, params)?))
    }
    fn load(&self) -> Shape {
        self.definition.load().unwrap_or_else(Mix::shape)
    }
    fn read_load(&self, command: Option<&Node>) -> Result<Mix, Problems> {
        match self.definition.read_load(command) {
            Some(commands) => commands.map(Mix::of_guest),
            None => Mix::of(command, self.definition.description().acts),
        }
    }
    fn metrics(&self) -> Vec<Metric> {
        self.definition.metrics()
    }
    fn directions(&self) -> Directions {
        self.definition.directions()
    }
    fn declarations(&self) -> Declarations<Opaque> {
        let mut declarations = match self.definition.description().reports_following {
            true => Declarations::default().with_following(|node: &Opaque| node.shown().following),
            false => Declarations::default(),
        };
        let checks = self.definition.description().checks;
        declarations.quorums = self.definition.has_quorums().then_some(Opaque::is_quorum);
        declarations.leases = checks.contains(&NO_TWO_LEASES).then_some(Opaque::lease_end);
        declarations.has_rising_terms = checks.contains(&TERMS_NEVER_GO_BACK);
        declarations.request_kinds = self.definition.request_kinds();
        declarations.base = self.definition.base();
        if declarations.base == Some(seedbed_contract::declarations::Base::Sync) {
            declarations.retries.must_not_repeat = |command| command.kind() != "get";
            declarations.retries.is_definite_failure =
                |reply| !matches!(reply, crate::library::Reply::Unknown);
        }
        declarations.encoding = self.definition.language();
        declarations.has_own_commands = Mix::has_users_own_commands;
        declarations.keys_per_read = Mix::keys_per_read;
        // The encoding of a node is only a fingerprint.
        declarations.footprint = |_, _| None;
        declarations
    }

    fn program_event(&self, notice: &Notice) -> Option<ProgramEvent> {
        let Notice::Event { name, number } = notice else { return None };
        match name.as_str() {
            STARTED => Some(ProgramEvent::Started),
            EXITED => Some(ProgramEvent::Exited),
            BETWEEN_CHANGES => Some(ProgramEvent::BetweenChanges(*number)),
            _ => None,
        }
    }
    fn checks(&self) -> Vec<Check> {
        // A condition among the checks would count as a safety property that nothing judges.
        let checks = self.definition.description().checks.iter().copied();
        checks.filter(|check| !READY_CONDITIONS.contains(check)).collect()
    }
    fn conditions(&self) -> Vec<Check> {
        let mut conditions = self.definition.conditions();
        let is_free = |ready: &Check| conditions.iter().all(|own| own.name != ready.name);
        let ready: Vec<Check> = READY_CONDITIONS.into_iter().filter(is_free).collect();
        conditions.extend(ready);
        conditions
    }
    fn invariants(&self) -> Vec<Check> {
        self.definition.invariants()
    }
    fn roles(&self) -> &'static [&'static str] {
        self.definition.description().roles
    }
    fn bears(&self, _: &Config) -> Vec<FaultKind> {
        self.definition.description().faults.into()
    }
    fn crash_stop(&self, config: &Config, nodes: u32) -> Option<u32> {
        let of_library = config.program.description.crash_stop.map(|crashes_max| crashes_max(nodes));
        of_library.or_else(|| config.program.configured.crash_stop(nodes))
    }
    fn lies(&self) -> &'static [&'static str] {
        self.definition.lies()
    }
    fn accepts(&self, command: &Command) -> Result<(), String> {
        self.definition.language().map_or_else(|| command.check_for_library(), |_| Ok(()))
    }
    fn nature(&self, config: &Config) -> Nature {
        config.program.configured.nature()
    }
    fn of_scenario(
        &self,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
    ) -> Result<Option<Arc<dyn description::Description<Opaque>>>, Problems> {
        let special = self.definition.of_scenario(scenario, params, files)?;
        Ok(special.map(|definition| Arc::new(Self { definition, printers: self.printers }) as _))
    }
    fn client_nodes(&self) -> Vec<NodeId> {
        self.definition.client_nodes()
    }
    fn change_of_shared_state(&self) -> Option<String> {
        self.definition.change_of_shared_state()
    }
    fn around_run(&self, seed: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
        self.definition.around_run(seed, run);
    }
}
