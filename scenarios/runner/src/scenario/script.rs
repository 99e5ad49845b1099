//! What a scenario writes out one by one: messages, commands, crashes within steps, and seeds.

use std::sync::Arc;

use seedbed_contract::choice;
use seedbed_contract::settings;
use seedbed_contract::settings::{Node, Problem, Problems, Setting, Shape, Spanned, Value};
use seedbed_contract::{Duration, FaultKind, NodeId, Time};
use seedbed_sim::CrashPoint;
use seedbed_sim::network::MessageRule;

use super::{Behaviour, DiskLoss};

settings! {
    /// The parts of a scenario that are written out.
    pub struct Script {
        /// Single messages that are lost, late or doubled.
        pub message: Vec<MessageSpec> = Vec::new(), in 0..=10_000;
        /// Single commands.
        pub command: Vec<CommandSpec> = Vec::new(), in 0..=10_000;
        /// Crashes in the middle of a step.
        pub crash: Vec<CrashSpec> = Vec::new(), in 0..=1000;
        /// Seeds that replace that of the run.
        pub draw: Vec<DrawSpec> = Vec::new(), in 0..=1000;
    }
}

settings! {
    /// One message.
    pub struct MessageSpec {
        /// Its sender.
        pub from: Spanned<u32>;
        /// Its receiver.
        pub to: Spanned<u32>;
        /// Its kind, as `seedbed replay --log` prints it. Default: all messages count.
        pub kind: Option<String> = None, in 1..=200;
        /// Its number among those of this kind between the two nodes.
        pub nth: u64 = 1, in 1..=u64::MAX >> 1;
        /// What happens to it.
        pub fate: MessageFate;
        /// How much later it arrives, or its double.
        pub by: Duration = Duration::ZERO;
    }
    verify = MessageSpec::consistent;
}

choice! {
    /// What happens to a message.
    pub enum MessageFate {
        /// It never arrives.
        Lose,
        /// It arrives later.
        Delay,
        /// It arrives twice.
        Double,
    }
}

settings! {
    /// One command, of a client of its own that never gives up.
    pub struct CommandSpec {
        /// When it arrives.
        pub at: Duration;
        /// Its node.
        pub to: Spanned<u32>;
        /// The command: text with JSON as `seedbed ask` takes it, or the same as a value of TOML.
        pub what: Spanned<Json>;
        /// Whether it goes to the second twin of that node.
        pub twin: bool = false;
    }
}

settings! {
    /// A crash in the middle of a step.
    pub struct CrashSpec {
        /// The node.
        pub target: Spanned<u32>;
        /// Its steps count from this time on.
        pub at: Duration = Duration::ZERO;
        /// The number of the step.
        pub step: u64 = 1, in 1..=u64::MAX >> 1;
        /// This many effects of that step still happen.
        pub effects: u32;
        /// What the disk loses.
        pub disk: DiskLoss = DiskLoss::Unsynced;
        /// How long the node stays down. Default: until healing.
        pub lasts: Option<Duration> = None;
    }
}

settings! {
    /// A seed that replaces that of the run.
    pub struct DrawSpec {
        /// From this time on.
        pub at: Duration = Duration::ZERO;
        /// The seed.
        pub seed: u64;
        /// Whether it is for the nodes, too, and not just for network, faults and clients.
        pub nodes: bool = true;
    }
}

settings! {
    /// The recordings from which a run begins.
    pub struct PastSpec {
        /// Their folder, or one above it. It is relative to the working folder.
        pub recordings: Spanned<String>;
        /// The moment from which the simulator continues. All times of the scenario count from the start of the recordings.
        pub at: Spanned<Duration>;
        /// The service, if they are those of a cloud.
        pub service: Option<String> = None;
    }
}

settings! {
    /// What `seedbed hunt` may vary.
    pub struct HuntSpec {
        /// The fault kinds that it adds to those of the file.
        pub faults: Vec<FaultKind> = vec![FaultKind::Claimed];
        /// Whether it varies length, size, latencies, and the durations among the parameters that the file does not set.
        pub params: bool = true;
        /// The maximum number of Byzantine nodes of a run, including those of the file's faults.
        pub liars: u32 = 0, in 0..=64;
        /// What the Byzantine nodes that it adds may do.
        pub behaviours: Vec<Behaviour> = Behaviour::ALL.into(), in 1..=100;
        /// Names the fault model crash-stop: at most this many nodes crash, and none restarts.
        pub crash_stop: Option<u32> = None, in 0..=super::NODES_MAX;
        /// With the protocol `servers`: at most this many different servers crash in a run. They restart, and may crash again.
        pub crash_at_most: Option<u32> = None, in 0..=super::NODES_MAX;
    }
}

/// A value of JSON.
#[derive(Clone, Debug, PartialEq)]
pub struct Json(pub Arc<serde_json::Value>);

fn json(node: &Node) -> serde_json::Value {
    match &node.value {
        Value::Bool(value) => (*value).into(),
        Value::Integer(value) => (*value).into(),
        Value::Number(value) => (*value).into(),
        Value::Text(text) => text.as_str().into(),
        Value::List(nodes) => nodes.iter().map(json).collect(),
        Value::Table(table) => table.entries().iter().map(|entry| (&entry.key, json(&entry.node))).collect(),
    }
}

settings! {
    /// The bounds of `seedbed explore`.
    pub struct ExploreSpec {
        /// The maximum number of timeouts in a run, of all nodes together. Default: any number.
        pub timers: Option<u32> = None, in 0..=1_000_000;
        /// The maximum number of crashes in a run. A node loses its unsynced writes, and starts again.
        pub crashes: u32 = 0, in 0..=1000;
        /// If true, the network may lose any message. That adds states, and no violations: a message may also be late.
        pub lossy: bool = false;
        /// If true, the network may deliver each message any number of times.
        pub duplicates: bool = false;
        /// The number of random draws with which each step is tried.
        pub draws: u32 = 8, in 1..=10_000;
        /// The maximum number of events in a run. Default: any number.
        pub depth: Option<u32> = None, in 1..=100_000;
        /// The search ends after about this many states.
        pub states: u32 = 1_000_000, in 1..=2_000_000_000;
    }
}

impl Setting for Json {
    fn shape() -> Shape {
        Shape::Any
    }

    fn read(node: &Node, _: &mut Problems) -> Option<Self> {
        Some(Self(Arc::new(node.text().and_then(|text| text.parse().ok()).unwrap_or_else(|| json(node)))))
    }

    fn write(&self) -> Option<Value> {
        Some(Value::Text(self.0.to_string()))
    }
}

impl Script {
    pub(crate) fn check(&self, nodes: u32, problems: &mut Problems) {
        let ends = self.message.iter().flat_map(|it| [it.from, it.to]);
        let all =
            ends.chain(self.command.iter().map(|it| it.to)).chain(self.crash.iter().map(|it| it.target));
        for node in all.filter(|node| **node >= nodes) {
            problems.push(Problem::new(
                node.span,
                format!("there is no node {}: the cluster has {nodes}", *node),
            ));
        }
    }
}

impl MessageSpec {
    fn consistent(&self) -> Result<(), (&'static str, String)> {
        match (self.fate, self.by.is_zero()) {
            _ if self.from == self.to => Err(("to", "must differ from `from`".into())),
            (MessageFate::Delay, true) => Err(("fate", "needs `by`".into())),
            (MessageFate::Lose, false) => Err(("by", "means nothing for a message that is lost".into())),
            _ => Ok(()),
        }
    }

    /// The rule that the network applies.
    pub fn rule(&self) -> MessageRule {
        let (delay, doubles) =
            ((self.fate != MessageFate::Lose).then_some(self.by), self.fate == MessageFate::Double);
        MessageRule {
            ends: (NodeId(*self.from), NodeId(*self.to)),
            kind: self.kind.clone(),
            nth: self.nth,
            delay,
            doubles,
        }
    }
}

impl CrashSpec {
    pub(crate) fn point(&self) -> CrashPoint {
        let Self { target, at, step, effects, disk, lasts } = *self;
        CrashPoint {
            node: NodeId(*target),
            from: Time::ZERO + at,
            step,
            effects: effects as usize,
            loss: disk.loss(),
            lasts,
        }
    }
}
