//! Any way to sync: deltas, operations or rumours. Implement [`SyncProtocol`], and register [`Node`] as a protocol.
//! `seedbed new --sync` writes two examples, and the manual is `docs/cores/sync-protocols.md`.

pub(crate) mod ids;
pub(crate) mod intake;
mod subject;

use std::fmt::{self, Debug};
use std::sync::Arc;

pub use ids::UpdateIds;
use intake::Intake;
use seedbed_contract::settings::Setting;
use seedbed_contract::{
    CommandId, Context, Data, Dice, Input, InputOf, Lane, Never, NodeId, Protocol, Turn, Wire,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::encoding::{sorted, without_ids};
use crate::messages::{Command, Json, encoded_size};
use crate::models::Event;
use crate::{Measure, Origin, sequence};

/// The state of one node, which begins each life as its default. The items mean what those of [`Protocol`] and of
/// [`Crdt`](crate::Crdt) mean.
///
/// # Example
/// Counters whose increments go to all nodes, once. A property test would show that they survive neither a loss nor a crash.
///
/// ```
/// use std::collections::BTreeMap;
///
/// use seedbed_contract::testing::Bench;
/// use seedbed_contract::{CommandId, Context, Effect, Input, InputOf, Never, NodeId, Subject};
/// use seedbed_core_crdt::custom::{Change, Config, Node, Reply, SyncProtocol, UpdateIds};
/// use seedbed_core_crdt::models::CounterOperation;
///
/// #[derive(Clone, Default, serde::Serialize)]
/// struct Counters {
///     sums: BTreeMap<u64, i64>,
///     applied: UpdateIds,
/// }
///
/// impl SyncProtocol for Counters {
///     type Params = ();
///     type Message = (u64, i64, UpdateIds);
///     type Timer = ();
///     type Record = Never;
///     type Operation = CounterOperation;
///     type Value = i64;
///
///     fn on_update(&mut self, id: CommandId, change: Change<CounterOperation>, config: &Config<()>, cx: &mut Context<'_, Node<Self>>) {
///         let CounterOperation::Increment(amount) = change.operation;
///         (0..config.nodes).for_each(|node| cx.send(NodeId(node), (change.key, amount, change.ids.clone()).into()));
///         cx.reply(id, Reply::Updated);
///     }
///
///     fn step(&mut self, input: InputOf<Node<Self>>, _: &Config<()>, _: &mut Context<'_, Node<Self>>) {
///         if let Input::Message { message, .. } = input {
///             let (key, amount, ids) = message.content;
///             *self.sums.entry(key).or_default() += amount;
///             self.applied |= &ids;
///         }
///     }
///
///     fn read(&self, key: u64) -> i64 {
///         self.sums.get(&key).copied().unwrap_or(0)
///     }
///
///     fn applied(&self) -> &UpdateIds {
///         &self.applied
///     }
/// }
///
/// let mut bench = Bench::<Node<Counters>>::new(Node::<Counters>::config(&(), 3).unwrap(), 0);
/// let command = serde_json::from_str(r#"{"Update": {"operation": {"increment": 2}}}"#).unwrap();
/// let effects = bench.step(Input::Command { id: CommandId(1), command });
/// assert_eq!(effects.iter().filter(|effect| matches!(effect, Effect::Send { .. })).count(), 3);
/// ```
pub trait SyncProtocol: Clone + Default + Serialize + Send + 'static {
    /// Raise it after each change of the messages or the records.
    const VERSION: u16 = 1;
    /// Says what [`read`](Self::read) must return for the updates of one key.
    #[expect(clippy::type_complexity, reason = "an alias would be one more public item")]
    const MODEL: Option<fn(&[Event<Self::Operation>]) -> Self::Value> = None;
    /// Whether it takes [`SequenceOperation`](crate::models::SequenceOperation), and has the model of sequences.
    const IS_SEQUENCE: bool = false;
    /// Whether the lists in what [`read`](Self::read) returns stand for sets.
    const UNORDERED_READS: bool = false;
    /// Each is summed over the nodes that are up at the end of a run.
    const METRICS: &'static [Measure<Self>] = &[];

    /// The keys of `[params]`, or `()`.
    type Params: Setting + Default + Clone + Send + Sync + 'static;
    /// What nodes send to each other, each in an [`Envelope`].
    type Message: Data;
    /// The names of the timers, or `()` for a single one.
    type Timer: Data + Copy;
    /// What a node must remember after a crash.
    type Record: Data;
    /// What clients ask for.
    type Operation: Debug + Serialize + DeserializeOwned;
    /// What clients see.
    type Value: Debug + PartialEq + Serialize;

    /// Handles any input but commands.
    fn step(
        &mut self,
        input: InputOf<Node<Self>>,
        config: &Config<Self::Params>,
        cx: &mut Context<'_, Node<Self>>,
    );

    /// Handles the update of a client. [`Reply::Updated`] acknowledges it, in this step or a later one.
    fn on_update(
        &mut self,
        id: CommandId,
        change: Change<Self::Operation>,
        config: &Config<Self::Params>,
        cx: &mut Context<'_, Node<Self>>,
    );

    /// The present value of a key.
    fn read(&self, key: u64) -> Self::Value;

    /// The updates that [`read`](Self::read) reflects. Seedbed asks after each step.
    fn applied(&self) -> &UpdateIds;

    /// Whether this node keeps a copy of the key. Convergence and the metrics of spreading count only those that do.
    fn holds_key(&self, key: u64) -> bool {
        let _ = key;
        true
    }

    /// Handles the read of a client. [`Reply::read`] answers it, in this step or a later one, such as after a quorum has answered.
    /// By default, the node answers with its own value, once all records are on the disk.
    fn on_client_read(
        &mut self,
        id: CommandId,
        key: u64,
        config: &Config<Self::Params>,
        cx: &mut Context<'_, Node<Self>>,
    ) {
        let _ = config;
        cx.reply(id, Reply::Value(Json::of(&sorted(&self.read(key)))));
    }

    /// Draws the operation of a client. By default, clients send those operations of [`models`](crate::models) that it takes.
    fn draw(turn: Turn, dice: &mut Dice<'_>) -> Option<Self::Operation> {
        let _ = (turn, dice);
        None
    }
}

/// The update of a client.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Change<Operation> {
    /// The object that it changes.
    pub key: u64,
    /// What the client asks for.
    pub operation: Operation,
    /// No other update has the same one.
    pub origin: Origin,
    /// Names this update alone.
    pub ids: UpdateIds,
}

/// A message, whose [`UpdateIds`] cost no bytes. Make it with `into`.
#[derive(Clone, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(transparent)]
#[non_exhaustive]
pub struct Envelope<Message> {
    /// The message.
    pub content: Message,
}

impl<Message> From<Message> for Envelope<Message> {
    fn from(content: Message) -> Self {
        Self { content }
    }
}

/// Logs and rules know a message by the first word of this.
impl<Message: Debug> Debug for Envelope<Message> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.content.fmt(f)
    }
}

impl<Message: Data> Wire for Envelope<Message> {
    fn lane(&self) -> Lane {
        Lane::Bulk
    }

    fn size(&self) -> u64 {
        encoded_size(&without_ids(self))
    }
}

/// What a node answers.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[non_exhaustive]
pub enum Reply {
    /// The update is acknowledged.
    Updated,
    /// The value that the node had when the read arrived.
    Value(Json),
    /// Why the command has had no effect.
    Refused(String),
    /// See [`Reply::read`].
    #[non_exhaustive]
    Read {
        /// The value.
        value: Json,
        /// The updates that it reflects.
        ids: UpdateIds,
    },
}

impl Reply {
    /// Answers a read with a value as [`SyncProtocol::read`] returns it, and the updates that it reflects.
    #[must_use]
    pub fn read(value: &impl Serialize, ids: UpdateIds) -> Self {
        Self::Read { value: Json::of(&sorted(value)), ids }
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

/// The protocol that runs a [`SyncProtocol`].
#[derive(Clone, Serialize)]
#[serde(bound = "")]
#[expect(missing_debug_implementations, reason = "a protocol needs none")]
pub struct Node<S: SyncProtocol> {
    #[serde(skip)]
    config: Arc<Config<S::Params>>,
    intake: Intake,
    state: S,
}

impl<S: SyncProtocol> Node<S> {
    fn read(&self, key: u64) -> Json {
        Json::of(&sorted(&self.state.read(key)))
    }

    fn update(
        &mut self,
        id: CommandId,
        key: u64,
        asked: &Json,
        cx: &mut Context<'_, Self>,
    ) -> Result<(), String> {
        let json = if S::IS_SEQUENCE { sequence::resolve(asked, &self.read(key))? } else { asked.clone() };
        let operation = json.parse().map_err(|why| format!("the type does not take the operation: {why}"))?;
        let Change { origin, ids, .. } = self.intake.accept(key, asked, json, cx.wall);
        self.state.on_update(id, Change { key, operation, origin, ids }, &self.config, cx);
        Ok(())
    }
}

impl<S: SyncProtocol> Protocol for Node<S> {
    const VERSION: u16 = S::VERSION;
    type Config = Config<S::Params>;
    type Message = Envelope<S::Message>;
    type Timer = S::Timer;
    type Command = Command;
    type Reply = Reply;
    type Record = S::Record;
    type Notice = Never;
    type Job = Never;
    type Outcome = Never;

    fn boot(config: &Arc<Self::Config>, _: NodeId) -> Self {
        Self { config: config.clone(), intake: Intake::default(), state: S::default() }
    }

    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
        self.intake.accepted = None;
        match &input {
            Input::Command { id, command: Command::Read { key } } => {
                return self.state.on_client_read(*id, *key, &self.config, cx);
            }
            Input::Command { id, command: Command::Update { key, operation } } => {
                return self
                    .update(*id, *key, operation, cx)
                    .unwrap_or_else(|why| cx.reply_now(*id, Reply::Refused(why)));
            }
            Input::Start { .. } => self.intake = Intake::new(cx.me, &cx.dice.secret(), cx.wall),
            // Only a deployed node hears of members.
            Input::Members(_) => self.intake.is_deployed = true,
            _ => {}
        }
        self.state.step(input, &self.config, cx);
    }

    fn role(&self) -> &'static str {
        "replica"
    }
}
