//! What a kind of opaque node says of itself, before and after a scenario has set its parameters.

use std::sync::Arc;

use seedbed_contract::distribution::Files;
use seedbed_contract::raw::RawWriter;
use seedbed_contract::request_kind::RequestKind;
use seedbed_contract::settings::{Node, Problems, Shape, Value};
use seedbed_contract::{Check, Dice, Directions, Metric, NodeId, SystemInput, SystemOutput, Time, Turn};
use seedbed_runner::common::description::Nature;
use seedbed_runner::scenario::{ClassSpec, Scenario};

use super::{Instance, Onlooker, Opaque};
use crate::library::{Command, Description};

/// A kind of opaque node. The methods with a default are for guests.
pub trait Definition: Send + Sync + 'static {
    /// Its roles, its checks, and the faults that it tolerates.
    fn description(&self) -> Description;

    /// What `[params]` may hold.
    fn params(&self) -> Shape;

    /// Reads `[params]`.
    ///
    /// # Errors
    /// All that is wrong with them.
    fn configure(&self, params: &Node) -> Result<Arc<dyn Configured>, Problems>;

    /// The same for the nodes of a class. `params` already has the class's own parameters.
    ///
    /// # Errors
    /// All that is wrong with them.
    fn configure_class(&self, class: &ClassSpec, params: &Node) -> Result<Arc<dyn Configured>, Problems> {
        let _ = class;
        self.configure(params)
    }

    /// A message in words. The first word is its kind. Guests also describe their notices and jobs with it.
    fn describe_message(&self, bytes: &[u8]) -> String;

    /// The same for a record.
    fn describe_record(&self, bytes: &[u8]) -> String;

    /// The language of a guest. All its programs encode their values in the same way.
    fn language(&self) -> Option<&'static str> {
        None
    }

    /// Whether any of its instances declares quorums.
    #[doc(hidden)]
    fn has_quorums(&self) -> bool {
        false
    }

    /// The kind of algorithm that it is, if Seedbed supplies its workload and its checks.
    #[doc(hidden)]
    fn base(&self) -> Option<seedbed_contract::declarations::Base> {
        None
    }

    /// Which kinds of its commands are reads, and which are writes.
    #[doc(hidden)]
    fn request_kinds(&self) -> &'static [RequestKind] {
        &[]
    }

    /// What its nodes and its [`Onlooker`] measure.
    fn metrics(&self) -> Vec<Metric> {
        Vec::new()
    }

    /// Which values of these metrics win.
    fn directions(&self) -> Directions {
        Directions::new()
    }

    /// The conditions that its [`Onlooker`] judges.
    fn conditions(&self) -> Vec<Check> {
        Vec::new()
    }

    /// Those of them that must hold after every event.
    fn invariants(&self) -> Vec<Check> {
        Vec::new()
    }

    /// The lies that [`Instance::lie`] tells.
    fn lies(&self) -> &'static [&'static str] {
        &[]
    }

    /// What `[workload.command]` may hold, if it has commands of its own.
    fn load(&self) -> Option<Shape> {
        None
    }

    /// Reads `[workload.command]`. `None` stands for the reads and writes that libraries get.
    fn read_load(&self, command: Option<&Node>) -> Option<Result<Arc<dyn Commands>, Problems>> {
        let _ = command;
        None
    }

    /// See [`of_scenario`](seedbed_runner::common::description::Description::of_scenario).
    ///
    /// # Errors
    /// All that it has against the scenario.
    fn of_scenario(
        &self,
        scenario: &Scenario,
        params: &Node,
        files: &dyn Files,
    ) -> Result<Option<Arc<dyn Definition>>, Problems> {
        let _ = (scenario, params, files);
        Ok(None)
    }

    /// See [`client_nodes`](seedbed_runner::common::description::Description::client_nodes).
    fn client_nodes(&self) -> Vec<NodeId> {
        Vec::new()
    }

    /// See [`change_of_shared_state`](seedbed_runner::common::description::Description::change_of_shared_state).
    fn change_of_shared_state(&self) -> Option<String> {
        None
    }

    /// See [`around_run`](seedbed_runner::common::description::Description::around_run).
    fn around_run(&self, seed: &dyn Fn() -> u64, run: &mut dyn FnMut()) {
        let _ = seed;
        run();
    }
}

/// A [`Definition`] with its parameters.
pub trait Configured: Send + Sync {
    /// Makes the instance of a life.
    fn instance(&self) -> Box<dyn Instance + Send>;

    /// The parameters with their defaults.
    fn written(&self) -> Option<Value>;

    /// The same with the content of the files that the parameters name. `None` if nothing changes.
    fn with_files(&self, files: &dyn Files, problems: &mut Problems) -> Option<Arc<dyn Configured>> {
        let _ = (files, problems);
        None
    }

    /// What its nodes are.
    fn nature(&self) -> Nature {
        Nature::default()
    }

    /// Maximum number of crashes among `nodes` nodes, if a guest is made for the fault model crash-stop.
    fn crash_stop(&self, nodes: u32) -> Option<u32> {
        let _ = nodes;
        None
    }

    /// See [`Protocol::step_operating_system`](seedbed_contract::Protocol::step_operating_system). Only [`Nature::Servers`] has one.
    fn step_operating_system(
        &self,
        node: NodeId,
        input: SystemInput<&[u8]>,
        now: Time,
    ) -> SystemOutput<Vec<u8>> {
        let _ = (node, input, now);
        SystemOutput::new(Vec::new(), None)
    }

    /// Makes the probe of a run.
    fn onlooker(&self, nodes: u32) -> Option<Box<dyn Onlooker>> {
        let _ = nodes;
        None
    }

    /// See [`Subject::raw_writer`](seedbed_contract::Subject::raw_writer).
    fn raw_writer(&self, nodes: u32) -> Option<Box<dyn RawWriter<Opaque>>> {
        let _ = nodes;
        None
    }

    /// Does a job, and returns its outcome. `None` means that it has failed.
    fn perform(&self, job: &[u8]) -> Option<Vec<u8>> {
        let _ = job;
        None
    }
}

/// Makes the commands of one workload.
pub trait Commands: Send + Sync {
    /// The next command of a client. `None` means that it sends no more.
    fn command(&self, turn: Turn, nodes: u32, dice: &mut Dice<'_>) -> Option<Command>;

    /// See [`Configured::with_files`].
    fn with_files(&self, files: &dyn Files, problems: &mut Problems) -> Arc<dyn Commands>;

    /// Whether the user's code makes the commands.
    #[doc(hidden)]
    fn are_users_own(&self) -> bool {
        false
    }

    /// The number of consecutive keys that a read stands for.
    #[doc(hidden)]
    fn keys_per_read(&self) -> u32 {
        1
    }

    /// See [`Subject::serving_nodes`](seedbed_contract::Subject::serving_nodes).
    fn serving_nodes(&self) -> Option<Vec<NodeId>> {
        None
    }
}

impl std::fmt::Debug for dyn Commands {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Commands(..)")
    }
}
