//! A consensus protocol of your own. Implement [`Consensus`], and register [`Node`] as a protocol. `seedbed new --consensus` writes a Raft.
//!
//! It gets the workload of `kv`, the metrics of clients and of elections, and the checks `linearizable`, `same-entries`,
//! `stored-by-majority` and `one-leader-per-term`.

use std::hash::Hash;
use std::sync::Arc;

use seedbed_contract::declarations::Base;
use seedbed_contract::history::{Action, Operation, Outcome};
use seedbed_contract::ready::{
    Claim, LINEARIZABLE, ONE_LEADER_PER_TERM, PROGRESS, SAME_ENTRIES, STORED_BY_MAJORITY, fingerprint,
};
use seedbed_contract::settings::{Probability, Setting};
use seedbed_contract::{
    Answer, Check, Context, Data, Declarations, Dice, FaultKind, Following, InputOf, Never, NodeId, Protocol,
    Subject, Turn, Wire, settings,
};
use serde::{Deserialize, Serialize};

const LEADER: &str = "leader";

/// The state of one node, which begins each life as its default. The types mean what those of [`Protocol`] mean.
///
/// # Example
/// Node 0 alone keeps the values, and the others redirect their clients to it:
///
/// ```
/// use std::collections::BTreeMap;
///
/// use seedbed_contract::testing::Bench;
/// use seedbed_contract::{CommandId, Context, Effect, Input, InputOf, Never, NodeId, Subject};
/// use seedbed_core_kv::custom::{Command, Config, Consensus, Node, Reply};
///
/// #[derive(Clone, Default, serde::Serialize)]
/// struct Primary(BTreeMap<String, String>);
///
/// impl Consensus for Primary {
///     type Params = ();
///     type Message = Never;
///     type Timer = ();
///     type Record = (String, String);
///
///     fn step(&mut self, input: InputOf<Node<Self>>, _: &Config<()>, cx: &mut Context<'_, Node<Self>>) {
///         match input {
///             Input::Start { log } => {
///                 self.0.extend(log);
///                 cx.sync();
///             }
///             Input::Command { id, .. } if cx.me != NodeId(0) => cx.reply(id, Reply::Refused(Some(NodeId(0)))),
///             Input::Command { id, command: Command::Read { key } } => cx.reply(id, Reply::Value(self.0.get(&key).cloned())),
///             Input::Command { id, command: Command::Write { key, value } } => {
///                 cx.persist((key.clone(), value.clone()));
///                 self.0.insert(key, value);
///                 cx.reply(id, Reply::Written);
///             }
///             _ => {}
///         }
///     }
/// }
///
/// let mut bench = Bench::<Node<Primary>>::new(Node::<Primary>::config(&(), 3).unwrap(), 2);
/// let effects = bench.step(Input::Command { id: CommandId(1), command: Command::Read { key: "tea".into() } });
/// assert!(matches!(effects[..], [Effect::Reply { reply: Reply::Refused(Some(NodeId(0))), .. }]));
/// ```
pub trait Consensus: Clone + Default + Serialize + Send + 'static {
    /// Raise it after each change of the messages or the records.
    const VERSION: u16 = 1;
    /// The keys of `[params]`, or `()`.
    type Params: Setting + Default + Clone + Send + Sync + 'static;
    /// What nodes send to each other.
    type Message: Wire;
    /// The names of the timers, or `()` for a single one.
    type Timer: Data + Copy;
    /// What a node must remember after a crash.
    type Record: Data;

    /// Handles any input. Call [`stored`] and [`committed`] for each entry of the log.
    fn step(
        &mut self,
        input: InputOf<Node<Self>>,
        config: &Config<Self::Params>,
        cx: &mut Context<'_, Node<Self>>,
    );

    /// `leader`, `candidate` or `follower`. A protocol without a leader has only followers.
    fn role(&self) -> &'static str {
        "follower"
    }

    /// The leader that this node knows.
    fn leader(&self) -> Option<NodeId> {
        None
    }

    /// The node's term or ballot, from 1, in which at most one node may lead. By default, 0: the protocol has none.
    fn term(&self) -> u64 {
        0
    }

    /// Its quorums, and further checks: of votes, terms, leases and single steps.
    fn declarations() -> Declarations<Node<Self>> {
        Declarations::default()
    }
}

/// States that the record just persisted has this entry of the log.
pub fn stored<C: Consensus>(cx: &mut Context<'_, Node<C>>, position: u64, entry: &impl Hash) {
    cx.notify(Notice::Stored { position, value: fingerprint(entry) });
}

/// States that the node regards this entry as committed.
pub fn committed<C: Consensus>(
    cx: &mut Context<'_, Node<C>>,
    config: &Config<C::Params>,
    position: u64,
    entry: &impl Hash,
) {
    let value = fingerprint(entry);
    cx.notify(Notice::Committed { position, value, voters: config.nodes });
    cx.notify(Notice::Decided { position, value });
}

/// What a client asks.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[non_exhaustive]
pub enum Command {
    /// The answer is [`Reply::Value`].
    Read {
        /// The key.
        key: String,
    },
    /// The answer is [`Reply::Written`].
    Write {
        /// The key.
        key: String,
        /// No two writes of a workload have the same one.
        value: String,
    },
}

/// What a node answers.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[non_exhaustive]
pub enum Reply {
    /// The key has this value, or none.
    Value(Option<String>),
    /// The write is committed.
    Written,
    /// The command has had no effect, and will have none. A client with `attempts` asks the given node next.
    Refused(Option<NodeId>),
    /// The command may have had its effect, or may still have it.
    Unknown,
}

/// What a node reports for the checks and for the story of a run.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the fields are those of the claims")]
pub enum Notice {
    /// It has become the leader.
    Leading { term: u64 },
    /// It has another term or another leader, and does not lead.
    Following { leader: Option<NodeId>, term: u64 },
    /// See [`stored`].
    Stored { position: u64, value: u64 },
    /// See [`committed`].
    Committed { position: u64, value: u64, voters: u32 },
    /// Follows each `Committed`.
    Decided { position: u64, value: u64 },
}

settings! {
    /// Reads and writes of single keys, as for `kv`.
    #[non_exhaustive]
    pub struct Load {
        /// Number of keys.
        keys: u32 = 10, in 1..=10_000_000;
        /// Size of each value in bytes, eight at least.
        value: u32 = 16, in 8..=61_440;
        /// Share of the commands that read.
        reads: Probability = Probability::of(0.5);
    }
}

/// What all nodes share.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config<Params> {
    /// The values of `[params]`.
    pub params: Params,
    /// The number of nodes.
    pub nodes: u32,
}

/// The protocol that runs a [`Consensus`].
#[derive(Clone, Serialize)]
#[serde(bound = "")]
#[non_exhaustive]
#[expect(missing_debug_implementations, reason = "a protocol needs none")]
pub struct Node<C: Consensus> {
    #[serde(skip)]
    config: Arc<Config<C::Params>>,
    #[serde(skip)]
    me: NodeId,
    /// The state of the algorithm.
    pub consensus: C,
}

impl<C: Consensus> Node<C> {
    /// The parameters and the number of nodes, for the functions of [`Consensus::declarations`].
    #[must_use]
    pub fn configuration(&self) -> &Config<C::Params> {
        &self.config
    }

    fn leader(&self) -> Option<NodeId> {
        if self.role() == LEADER { Some(self.me) } else { self.consensus.leader() }
    }

    /// The notice that describes the present state.
    fn standing(&self) -> Notice {
        let term = self.consensus.term();
        if self.role() == LEADER {
            Notice::Leading { term }
        } else {
            Notice::Following { leader: self.leader(), term }
        }
    }
}

impl<C: Consensus> Protocol for Node<C> {
    const VERSION: u16 = C::VERSION;
    type Config = Config<C::Params>;
    type Message = C::Message;
    type Timer = C::Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = C::Record;
    type Notice = Notice;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Self::Config>, me: NodeId) -> Self {
        Self { config: config.clone(), me, consensus: C::default() }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        let before = self.standing();
        self.consensus.step(input, &self.config, cx);
        let after = self.standing();
        if before != after {
            cx.notify(after);
        }
    }

    fn role(&self) -> &'static str {
        self.consensus.role()
    }
}

impl<C: Consensus> Subject for Node<C> {
    type Settings = C::Params;
    type Load = Load;
    type Probe = ();
    const ABOUT: &'static str = "a custom consensus protocol";

    fn config(params: &C::Params, nodes: u32) -> Result<Self::Config, String> {
        Ok(Config { params: params.clone(), nodes })
    }

    fn declarations() -> Declarations<Self> {
        let mut declarations = C::declarations()
            .with_following(|node| Some(Following::new(node.leader(), node.consensus.term())));
        declarations.base = Some(Base::Consensus);
        declarations
    }

    fn checks() -> Vec<Check> {
        vec![ONE_LEADER_PER_TERM, LINEARIZABLE, SAME_ENTRIES, STORED_BY_MAJORITY]
    }

    fn conditions() -> Vec<Check> {
        vec![PROGRESS]
    }

    fn claim(notice: &Notice) -> Option<Claim> {
        match *notice {
            Notice::Leading { term } => (term > 0).then_some(Claim::Leader { term }),
            Notice::Following { .. } => None,
            Notice::Stored { position, value } => Some(Claim::Stored { position, value }),
            Notice::Committed { position, value, voters } => {
                Some(Claim::Committed { position, value, voters })
            }
            Notice::Decided { position, value } => Some(Claim::Entry { position, value }),
        }
    }

    fn is_routine(notice: &Notice) -> bool {
        matches!(notice, Notice::Stored { .. } | Notice::Committed { .. } | Notice::Decided { .. })
    }

    /// A full disk would refuse a record that the algorithm already counts on. A scenario can still ask for that fault.
    fn bears(_: &Self::Config) -> Vec<FaultKind> {
        let mut kinds = FaultKind::usual_and(&[FaultKind::MinorityDown]);
        kinds.retain(|kind| *kind != FaultKind::DiskFull);
        kinds
    }

    fn roles() -> &'static [&'static str] {
        &[LEADER, "candidate", "follower"]
    }

    fn facts(&self) -> Vec<(&'static str, String)> {
        let leader = self.leader().map_or_else(|| "none".into(), |leader| leader.to_string());
        vec![("leader", leader), ("term", self.consensus.term().to_string())]
    }

    /// Makes the same draws as the workload of `kv`, so both get the same commands.
    fn command(load: &Load, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        let key = format!("k{}", dice.below(load.keys.into()));
        Some(match load.reads.happens(dice.below(u64::MAX)) {
            true => Command::Read { key },
            false => {
                Command::Write { key, value: format!("{:0width$}", turn.number, width = load.value as usize) }
            }
        })
    }

    fn command_kind(command: &Command) -> Option<&'static str> {
        Some(match command {
            Command::Read { .. } => "read",
            Command::Write { .. } => "write",
        })
    }

    fn may_repeat(command: &Command) -> bool {
        matches!(command, Command::Read { .. })
    }

    fn redirect(reply: &Reply) -> Option<NodeId> {
        if let Reply::Refused(leader) = reply { *leader } else { None }
    }

    fn answer(reply: &Reply) -> Answer {
        match reply {
            Reply::Value(_) | Reply::Written => Answer::Done,
            Reply::Refused(_) | Reply::Unknown => Answer::Failed,
        }
    }

    fn failure_reason(reply: &Reply) -> Option<String> {
        match reply {
            Reply::Value(_) | Reply::Written => None,
            Reply::Refused(_) => Some("refused".into()),
            Reply::Unknown => Some("the outcome is unknown".into()),
        }
    }

    fn operation(command: &Command, reply: Option<&Reply>) -> Option<Operation> {
        let (key, action) = match command {
            Command::Read { key } => (key, Action::Read),
            Command::Write { key, value } => (key, Action::Write(value.as_str().into())),
        };
        let outcome = match (command, reply) {
            (_, None | Some(Reply::Unknown)) => Outcome::Unknown,
            (_, Some(Reply::Refused(_))) => Outcome::Failed,
            (Command::Read { .. }, Some(Reply::Value(value))) => Outcome::value(value.as_deref()),
            (Command::Write { .. }, Some(Reply::Written)) => Outcome::DONE,
            (_, Some(reply)) => panic!("the reply {reply:?} does not fit the command {command:?}"),
        };
        Some(Operation::new(key.as_str(), action).with(outcome))
    }
}
