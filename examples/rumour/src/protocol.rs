//! The latest rumour spreads by push-pull gossip.
//!
//! After Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", 1987.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed::contract::*;
use serde::{Deserialize, Serialize};

seedbed::settings! {
    /// Parameters that a scenario can set in `[params]`.
    pub struct Parameters {
        /// Time between two messages that a node sends to random nodes.
        pause: Duration = Duration::from_millis(100), in Duration::from_millis(1)..=Duration::from_secs(60);
        /// If true, a node answers an older rumour with the latest one that it knows.
        pull: bool = true;
    }
}

/// The number of a rumour. Newer rumours have higher numbers.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Rumour(pub u64);
impl Wire for Rumour {}

/// The state of a node: the latest rumour that it knows.
#[derive(Clone, Serialize)]
pub struct Gossip {
    #[serde(skip)]
    config: Arc<(Parameters, u32)>,
    pub latest: Rumour,
}

impl Protocol for Gossip {
    const VERSION: u16 = 1;
    type Config = (Parameters, u32);
    type Message = Rumour;
    type Timer = ();
    type Command = Rumour;
    type Reply = Rumour;
    type Record = Rumour;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Self::Config>, _: NodeId) -> Self {
        Self { config: config.clone(), latest: Rumour::default() }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let (Parameters { pause, pull }, nodes) = *self.config;
        match input {
            Input::Start { log } => {
                self.latest = log.into_iter().max().unwrap_or_default();
                cx.set_within((), Duration::ZERO..pause);
            }
            Input::Timer { .. } => {
                let anyone = NodeId(cx.dice.below(nodes.into()) as u32);
                cx.send_now(anyone, self.latest);
                cx.set((), pause);
            }
            Input::Message { from, message, .. } if message < self.latest && pull => {
                cx.send_now(from, self.latest)
            }
            Input::Message { message, .. } => self.latest = message.max(self.latest),
            Input::Command { id, command } => {
                self.latest = command.max(self.latest);
                cx.persist(self.latest);
                cx.reply(id, self.latest); // sent once the record is on disk
            }
            // The node already knows a rumour that its disk has refused, and must not continue as if it were stored.
            Input::Full { .. } => cx.halt("the disk is full"),
            Input::Members(_) | Input::Link { .. } | Input::Blob(_) => {}
        }
    }
}

/// The commands of clients, the metrics and the checks.
impl Subject for Gossip {
    type Settings = Parameters;
    type Load = ();
    type Probe = Watcher;
    const ABOUT: &'static str = "the latest rumour spreads by push-pull gossip";

    fn config(parameters: &Parameters, nodes: u32) -> Result<Self::Config, String> {
        Ok((parameters.clone(), nodes))
    }
    fn metrics() -> Vec<Metric> {
        vec![Metric::samples("spread_ms", "ms", "from a command until all live nodes know its rumour")]
    }
    fn declarations() -> Declarations<Self> {
        Declarations::default().with_directions(Directions::new().lower(&["spread_ms"]))
    }
    fn checks() -> Vec<Check> {
        vec![Check { name: "word-is-kept", about: "no node sends a rumour older than its last reply" }]
    }
    fn command(_: &(), turn: Turn, _: &mut Dice<'_>) -> Option<Rumour> {
        Some(Rumour(turn.number + 1))
    }
}

/// Observes all nodes: the rumours that are still spreading, and the last reply of each node.
#[derive(Clone)]
pub struct Watcher {
    /// What is still open at the end of the run becomes a censored value.
    spreading: Stopwatch<Rumour>,
    answered: BTreeMap<NodeId, Rumour>,
    sent_after_reply: u64,
}

impl Probe<Gossip> for Watcher {
    fn new(_: &(Parameters, u32), _: u32) -> Self {
        Self { spreading: Stopwatch::new("spread_ms"), answered: BTreeMap::new(), sent_after_reply: 0 }
    }

    fn observe(&mut self, what: Observation<'_, Gossip>, view: &dyn View<Gossip>, findings: &mut Findings) {
        match what {
            Observation::Command { command, .. } => self.spreading.begin(*command, view.now(), findings),
            Observation::Reply { node, reply, .. } => _ = self.answered.insert(node, *reply),
            Observation::Sent { from, message, .. } => {
                self.sent_after_reply += u64::from(self.answered.contains_key(&from));
                if self.answered.get(&from) > Some(message) {
                    findings
                        .violation("word-is-kept", view.now(), || format!("{from} sends {message:?} again"));
                }
                let known = (0..view.nodes()).filter_map(|node| Some(view.state(NodeId(node))?.latest));
                let everywhere = known.min().unwrap_or_default();
                let spread = self.spreading.open().copied().take_while(|rumour| *rumour <= everywhere);
                for rumour in spread.collect::<Vec<_>>() {
                    self.spreading.end(&rumour, view.now(), findings);
                }
            }
            _ => {}
        }
    }

    fn cases(&self, check: &str) -> Option<u64> {
        (check == "word-is-kept").then_some(self.sent_after_reply)
    }
}
