//! The parameters of hub and nodes, and the commands of clients.

use seedbed_contract::choice;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::settings;
use seedbed_contract::settings::Probability;
use seedbed_contract::{Dice, Duration, Keys, Life, NodeId};
use seedbed_core_tasks::trust::{self, Policy, Validation};

use super::{HUB, OVERLAP_MAX};

const SHORTEST: Duration = Duration::from_nanos(1);
const LONGEST: Duration = Duration::from_secs(86_400);
/// Not a node: the address of the dice that choose the malicious nodes.
const LIARS: NodeId = NodeId(u32::MAX - 1);

settings! {
    /// Parameters of hub and nodes. The defaults are those of the original's product. Its experiments set
    /// `sleep` and `pass_at_poll` to other values.
    pub struct Parameters {
        /// Scheduling rule: the order of tasks, and the choice of nodes for them.
        pub rule: Rule = Rule::Custom;
        /// Time between two orchestration passes.
        pub orchestration: Duration = Duration::from_secs(120), in SHORTEST..=LONGEST;
        /// If true, the hub also makes a pass before it answers a node that asks for a task, as in the
        /// original's experiments.
        pub pass_at_poll: bool = false;
        /// Time between two searches of the hub for silent nodes.
        pub health: Duration = Duration::from_secs(60), in SHORTEST..=LONGEST;
        /// A node that is silent for longer than this loses its assignments.
        pub inactive_after: Duration = Duration::from_secs(120), in SHORTEST..=LONGEST;
        /// Time between two heartbeats of a node that is not working. Each round also starts with a
        /// heartbeat.
        pub heartbeat: Duration = Duration::from_secs(30), in SHORTEST..=LONGEST;
        /// Time that a node sleeps between two rounds; 2 s in the original's experiments.
        pub sleep: Duration = Duration::from_secs(60), in SHORTEST..=LONGEST;
        /// Time that a node waits for the hub's answer when it asks for a task.
        pub patience: Duration = Duration::from_secs(10), in SHORTEST..=LONGEST;
        /// Maximum number of active tasks.
        pub active: u32 = 10, in 1..=1_000_000;
        /// Share of the trust that an answer needs to be accepted.
        pub threshold: Probability = Probability::of(0.6);
        /// Initial trust in nodes (5 in the product). If not set, it is drawn from 1 to 10, as in the
        /// original's experiments.
        pub trust: Option<f64> = None, in 1.0..=10.0;
        /// Number of malicious nodes, which each seed draws. All of them give the same wrong answer.
        pub malicious: u32 = 0, in 0..=1_000_000;
        /// Initial trust in malicious nodes. If not set, as for other nodes.
        pub malicious_trust: Option<f64> = None, in 1.0..=10.0;
        /// Probability that a malicious node gives the wrong answer.
        pub lies: Probability = Probability::ALWAYS;
        /// Flaw: if true, a node counts as having no free capacity after its first heartbeat. If false, the
        /// hub uses the real capacity.
        pub unread_capacity: bool = true;
        /// Flaw: if true, `fifo` prefers the node with the oldest heartbeat. If false, the newest.
        pub oldest_heartbeat: bool = true;
        /// Flaw: if true, a node that is too small counts as much as one that is too large by the same
        /// amount. If false, the hub prefers nodes that are large enough.
        pub blind_fit: bool = true;
        /// Flaw: if true, a task is complete when all its assignments have answers, even if these are too
        /// few. If false, it needs as many answers as it asks for.
        pub short_completion: bool = true;
    }
}

choice! {
    /// The order of tasks, and the choice of nodes for them.
    pub enum Rule {
        /// The original's main rule: tasks by age, needs and failed attempts; nodes by fit, then by higher
        /// trust.
        Custom,
        /// The original's second rule: the oldest task first, to the node with the oldest heartbeat.
        Fifo,
        /// Tasks as in `custom`; random nodes.
        Random,
        /// Not in the original: tasks as in `custom`; nodes with the fewest open assignments, then with the
        /// lowest trust, because fewer tasks can use these.
        ShortestQueue,
        /// Not in the original: like `shortest-queue`, but a node with an open assignment gets no other, and
        /// the task waits.
        LateBinding,
    }
}

settings! {
    /// The tasks that clients submit. Values that are not set are random, as in the original's experiments.
    pub struct Load {
        /// Number of tasks that each client submits, one after the other.
        pub tasks: u64 = 1, in 1..=1_000_000;
        /// Cores that a task needs. If not set, random from 1 to 6.
        pub cpu: Option<u32> = None, in 0..=1_000_000;
        /// Memory that a task needs. If not set, random from 1 to 10.
        pub ram: Option<u32> = None, in 0..=1_000_000;
        /// Number of nodes that do the task (1 in the product). If not set, random: 1 to 5, with
        /// probabilities of .10, .35, .35, .15 and .05.
        pub overlap: Option<u32> = None, in 1..=OVERLAP_MAX;
        /// Trust that a node needs for the task (5 in the product). If not set, the hub draws it from 1 to
        /// 10, such that enough nodes have half a point more.
        pub trust: Option<f64> = None, in 1.0..=10.0;
        /// Time that a task takes. If not set, random, with a mean of 1 s and a standard deviation of 0.1 s.
        pub work: Option<Duration> = None, in SHORTEST..=LONGEST;
    }
}

/// The configuration that all nodes of a system share.
#[derive(Clone, Debug)]
pub struct Config {
    /// The parameters from the scenario.
    pub parameters: Parameters,
    /// The number of nodes, including the hub.
    pub nodes: u32,
    /// The policy that decides which answers the hub accepts.
    pub(super) policy: Policy,
    /// The malicious nodes of one run. Without a seed, they are the last ones.
    liars: Option<OrderedSet<NodeId>>,
}

impl Config {
    /// The configuration of a system of `nodes` nodes, including the hub.
    #[must_use]
    pub fn new(parameters: &Parameters, nodes: u32) -> Self {
        let trust = trust::Parameters {
            validation: Validation::Districloud,
            overlap: 1,
            threshold: parameters.threshold,
            copies: OVERLAP_MAX,
            ..trust::Parameters::default()
        };
        Self { parameters: parameters.clone(), nodes, policy: Policy::new(&trust), liars: None }
    }

    /// The rules break ties by the numbers of nodes, so liars in fixed places would get too few tasks in every run.
    pub(super) fn with_drawn_liars(&self, seed: u64) -> Self {
        let mut members: Vec<NodeId> = self.members().collect();
        Dice::new(&Keys::from_seed(seed), LIARS, Life(0), 0).shuffle(&mut members);
        let liars = members.into_iter().take(self.parameters.malicious as usize).collect();
        Self { liars: Some(liars), ..self.clone() }
    }

    /// All nodes except the hub.
    pub fn members(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes).map(NodeId).filter(|&node| node != HUB)
    }

    /// Whether a node is malicious.
    #[must_use]
    pub fn is_malicious(&self, node: NodeId) -> bool {
        match &self.liars {
            Some(liars) => liars.contains(&node),
            None => node != HUB && node.0 >= self.nodes.saturating_sub(self.parameters.malicious),
        }
    }
}
