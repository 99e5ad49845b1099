//! What a scenario says of its machines and their links, for the cores whose own parameters default to that.

use std::fmt;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

use crate::settings::{Bytes, Node, Rate, Value};
use crate::{Duration, NodeId, Protocol, UnusedKey};

/// The machines of a scenario.
#[derive(Debug)]
pub struct Hardware<'a> {
    /// The machine of each node, by its number.
    pub machines: Vec<NodeHardware<'a>>,
    /// Whether `[cpu]` has cores or speeds. It then describes all CPUs, also with the keys that it leaves out.
    pub has_cpu_table: bool,
    /// Whether the discipline is `processor-sharing`.
    pub is_time_shared: bool,
    /// The rates between the nodes. `None` if nothing limits a link or a node.
    pub bandwidths: Option<Bandwidths>,
    /// The latencies between the nodes.
    pub latencies: Latencies,
    /// Whether a node may receive faster from some nodes than from others.
    pub have_senders_unequal_rates: bool,
    /// The size of each disk.
    pub disk_capacity: Option<Bytes>,
    /// The throughput of each disk.
    pub disk_throughput: Option<Rate>,
    /// Whether the network has a map.
    pub has_regions: bool,
    /// Whether the run continues a recording, whose nodes keep the parameters that they had.
    pub has_past: bool,
    /// Whether the scenario has any fault.
    pub has_faults: bool,
    /// Whether some commands do not come from the protocol's own workload.
    pub has_other_commands: bool,
}

/// One machine. `None` means that the scenario does not say.
#[derive(Debug)]
pub struct NodeHardware<'a> {
    /// The number of cores, from the node's class, `[[cpu.node]]` or `[cpu]`.
    pub cores: Option<u32>,
    /// The speed of the cores, from the node's class, `[[cpu.node]]` or `[cpu]`.
    pub speed: Option<f64>,
    /// The node's class.
    pub class: Option<NodeClass<'a>>,
    /// `[params]` as it is written.
    pub shared_params: &'a Node,
}

/// A `[[class]]`.
#[derive(Clone, Copy, Debug)]
pub struct NodeClass<'a> {
    /// The name of the class.
    pub name: &'a str,
    /// The nodes of the class, in ascending order.
    pub members: &'a [NodeId],
    /// The class's own parameters as they are written.
    pub params: Option<&'a Node>,
}

impl NodeClass<'_> {
    /// A parameter, if the class itself sets it.
    #[must_use]
    pub fn written(&self, parameter: &str) -> Option<&Node> {
        self.params?.table()?.find(parameter)
    }
}

impl NodeHardware<'_> {
    /// A parameter of this node as it is written. Typed parameters cannot tell a default from the same value in the file.
    #[must_use]
    pub fn written(&self, parameter: &str) -> Option<&Node> {
        let of_class = self.class.as_ref().and_then(|class| class.written(parameter));
        of_class.or_else(|| self.shared_params.table()?.find(parameter))
    }
}

/// A property of the path from each node to each other.
#[derive(Clone)]
pub struct Paths<T>(Arc<dyn Fn(NodeId, NodeId) -> T + Send + Sync + RefUnwindSafe>);

/// The rate of a transfer that has its path to itself. `None` without a limit.
pub type Bandwidths = Paths<Option<Rate>>;
/// The mean time of a short message, one way.
pub type Latencies = Paths<Duration>;

impl<T> Paths<T> {
    /// Wraps a function that takes the sender and the receiver.
    pub fn new(between: impl Fn(NodeId, NodeId) -> T + Send + Sync + RefUnwindSafe + 'static) -> Self {
        Self(Arc::new(between))
    }

    /// The value from one node to another.
    #[must_use]
    pub fn between(&self, from: NodeId, to: NodeId) -> T {
        self.0(from, to)
    }
}

impl<T> fmt::Debug for Paths<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Paths").finish_non_exhaustive()
    }
}

/// Adapts a core to its machines. It gets the configuration of each node, and the `Vec` of the `Subject::Load` of all workloads.
pub type FitToHardware<P> =
    fn(&Hardware<'_>, &[&<P as Protocol>::Config], &dyn std::any::Any) -> Fitting<<P as Protocol>::Config>;

/// Changes the configuration of all nodes, or that of a class.
pub type Reconfigure<Config> = Box<dyn Fn(&mut Config) -> Result<(), String>>;

/// How a core adapts to its machines.
#[expect(missing_debug_implementations, reason = "its main part is a closure")]
pub struct Fitting<Config> {
    /// The change of the configuration. `None` if the parameters already say all.
    pub change: Option<Reconfigure<Config>>,
    /// The parameters that mean the same for all nodes, each with its value. `None` if there are none. A recording needs them.
    pub parameters: Option<Vec<(&'static str, Value)>>,
    /// What the user should know.
    pub remarks: ModelRemarks,
}

/// Where the model does not do what a scenario suggests.
#[derive(Clone, Debug, Default)]
pub struct ModelRemarks {
    /// Probable mistakes.
    pub warnings: Vec<String>,
    /// Limits of the model that bear on the figures.
    pub notes: Vec<&'static str>,
    /// See `Declarations::whole_run_metrics`.
    pub whole_run_metrics: &'static [&'static str],
    /// By class: the keys that have no effect with its parameters.
    pub unused_by_class: Vec<Vec<UnusedKey>>,
    /// The checks of features that the scenario lacks. Runs still judge them, but a summary names only a violation.
    pub inapplicable_checks: Vec<&'static str>,
}

impl ModelRemarks {
    /// Adds a warning, unless another node has given it.
    pub fn warn(&mut self, text: &str) {
        if self.warnings.iter().all(|known| known != text) {
            self.warnings.push(text.into());
        }
    }
}

/// What a simulated CPU must know of jobs that compete for it.
#[derive(Debug)]
pub struct JobDemands<P: Protocol> {
    /// The cores that a job keeps busy.
    pub cores: fn(&P, &P::Job) -> u32,
    /// Whether a notice says that the node no longer [wants](Protocol::wants_job) some job.
    pub is_withdrawal: fn(&P::Notice) -> bool,
}

impl<P: Protocol> Clone for JobDemands<P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Protocol> Copy for JobDemands<P> {}
