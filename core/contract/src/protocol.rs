//! The trait that a protocol implements, and the data that it exchanges.

use std::fmt::Debug;
use std::hash::Hash;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::policy::Policies;
use super::stream::Stream;
use super::{Blob, Context, Dice, Duration, InputOf, NodeId, Occasion, SystemInput, SystemOutput, Time};

/// The time after which a driver writes a [lazy](Protocol::is_lazy) record, if no other record has taken it along.
pub const LAZY_DELAY: Duration = Duration::from_millis(10);

/// Plain data that can be compared, hashed and stored. Messages, timers, commands, replies, records, notices
/// and jobs must be such data.
///
/// Every type that has the required traits implements it. It can hold no floats: they differ between machines
/// and have no total order. Use integers, for example thousandths.
pub trait Data: Clone + Debug + Eq + Hash + Serialize + DeserializeOwned + Send + Sync + 'static {}
impl<T: Clone + Debug + Eq + Hash + Serialize + DeserializeOwned + Send + Sync + 'static> Data for T {}

/// Data that nodes send to each other. An empty `impl Wire for Message {}` is enough for small messages.
pub trait Wire: Data {
    /// The lane that carries this message. Return [`Lane::Bulk`] for large messages, so that they do not
    /// delay heartbeats. By default, [`Lane::Control`].
    fn lane(&self) -> Lane {
        Lane::Control
    }

    /// The size of this message in bytes, without a blob attached. Simulated bandwidths use it.
    /// By default, the length of the message's encoding.
    fn size(&self) -> u64 {
        postcard::serialized_size(self).map_or(0, |size| size as u64)
    }

    /// All names that [`kind`](Self::kind) can return. By default, those of the variants.
    #[must_use]
    fn kinds() -> Vec<&'static str> {
        crate::variant::names::<Self>().to_vec()
    }

    /// The kind of this message in logs, traffic metrics and `[[message]]`, when `from` sends it with `blob`. By default, the name
    /// of its variant, or `None` if the type is not an enum.
    fn kind(&self, from: NodeId, blob: Option<&Blob>) -> Option<&'static str> {
        let _ = (from, blob);
        crate::variant::name_of(self)
    }

    /// The bulk data that this message stands for.
    #[doc(hidden)]
    #[inline]
    fn stream(&self) -> Option<Stream> {
        None
    }
}

/// One of the two connections between each pair of nodes. Messages keep their order only within a lane.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum Lane {
    /// For small, urgent messages, such as heartbeats and votes.
    Control,
    /// For large messages that may wait, such as chunks of files.
    Bulk,
}

/// A type without values. Use it for each associated type of [`Protocol`] that your protocol does not need,
/// for example `type Job = Never;`.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub enum Never {}
impl Wire for Never {}

/// A deterministic state machine that is one node of a distributed system.
///
/// [`boot`](Self::boot) creates the node's state, and [`step`](Self::step) handles one input at a time. The
/// type itself is the state. The simulator clones it with its world, and compares its encoding between runs.
///
/// A step must depend on nothing but the state, the input and the [`Context`]. Do not iterate or serialise a
/// `HashMap`, read a clock, or draw random numbers of your own: such runs cannot be repeated. `seedbed run`
/// repeats a part of one run to find this out.
///
/// # Example
/// A register that keeps the largest number that any client has sent:
///
/// ```
/// use std::sync::Arc;
///
/// use seedbed_contract::{Context, Input, InputOf, Never, NodeId, Protocol};
/// use serde::Serialize;
///
/// #[derive(Clone, Default, Serialize)]
/// struct Register {
///     largest: u64,
/// }
///
/// impl Protocol for Register {
///     const VERSION: u16 = 1;
///     type Config = ();
///     type Message = Never;
///     type Timer = Never;
///     type Command = u64;
///     type Reply = u64;
///     type Record = u64;
///     type Notice = Never;
///     type Job = Never;
///     type Outcome = Never;
///
///     fn boot(_: &Arc<()>, _: NodeId) -> Self {
///         Self::default()
///     }
///
///     fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
///         match input {
///             Input::Start { log } => self.largest = log.into_iter().max().unwrap_or_default(),
///             Input::Command { id, command } => {
///                 self.largest = self.largest.max(command);
///                 cx.persist(self.largest);
///                 cx.reply(id, self.largest); // leaves once the record is on disk
///             }
///             _ => {}
///         }
///     }
/// }
/// ```
pub trait Protocol: Sized + Clone + Serialize + Send + 'static {
    /// The version of the protocol: start with 1. Raise it after each change of [`Message`](Self::Message) or
    /// [`Record`](Self::Record).
    const VERSION: u16;
    /// The oldest version whose nodes can be members of the same cluster, so that it can be upgraded node by node. By
    /// default, only nodes of the same version connect.
    ///
    /// Set it to the previous version if messages and records have only gained variants at their ends since then, and if
    /// your protocol uses these only when [`Context::version`] says that all members read them.
    const OLDEST: u16 = Self::VERSION;
    /// The earliest version whose behaviour [`step`](Self::step) still has, so that its recordings replay. Set it if you raise
    /// [`OLDEST`](Self::OLDEST), but keep the code for the versions before.
    const EARLIEST: u16 = Self::OLDEST;
    /// The names of the protocol's own lies, such as `["equivocate"]`. A Byzantine fault selects one with `lie`, and
    /// [`lie`](Self::lie) tells it.
    const LIES: &'static [&'static str] = &[];
    /// The data that a node needs before it starts, such as the parameters and the number of nodes.
    /// [`Subject::config`](super::Subject::config) makes it. It never changes, and is not part of the state:
    /// keep the `Arc` that [`boot`](Self::boot) gets in a field with `#[serde(skip)]`.
    type Config: Send + Sync + 'static;
    /// The messages that nodes send to each other: usually an enum with a variant for each kind of message,
    /// such as `RequestVote { term }` and `Vote { term, granted }`.
    type Message: Wire;
    /// The names of the node's timers: an enum such as `Election` and `Heartbeat`, or `()` for a single
    /// timer. Each name stands for one timer, so setting it again replaces the earlier one.
    type Timer: Data + Copy;
    /// The commands that clients send to a node, such as `Put { key, value }` and `Get { key }`.
    type Command: Data;
    /// The replies of a node to commands, such as `Value(text)` and `Refused`.
    /// [`Subject::answer`](super::Subject::answer) tells which replies count as failures.
    type Reply: Data;
    /// The data that a node must remember after a crash, such as `Voted { term, candidate }`. The node
    /// appends records to its log with [`Context::persist`], and gets them back with
    /// [`Input::Start`](super::Input::Start) when it restarts.
    ///
    /// A real node does not start if it cannot decode its log. So that a new program can read old logs, only
    /// add variants, and add them at the end of the enum.
    type Record: Data;
    /// The events that a node reports to observers, such as `Elected { term }`. Probes, the event stream of
    /// the HTTP API and an embedding protocol see notices; other nodes do not.
    type Notice: Data;
    /// Work that takes much CPU time, such as `Hash { blob }`. The node asks for it with [`Context::run`],
    /// and a service does it outside the step: see [`Subject::perform`](super::Subject::perform).
    type Job: Data;
    /// The result of a job, such as a hash. The node gets it with [`Input::Ran`](super::Input::Ran).
    type Outcome: Data;

    /// Creates the state in which each life of the node begins. The first input,
    /// [`Input::Start`](super::Input::Start), then brings the records of earlier lives. `me` is the node's
    /// number, from 0.
    fn boot(config: &Arc<Self::Config>, me: NodeId) -> Self;

    /// Handles one input: changes the state, and asks for effects through `cx`, such as [`Context::send`].
    ///
    /// It must accept every input in every state, because a real network delivers messages in every order
    /// sooner or later. It must not panic, whatever a message or command contains.
    fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>);

    /// Gives the node its custom policies between [`boot`](Self::boot) and its first step, if there are any. Only a protocol whose
    /// configuration cannot hold them needs this: see [`Subject::set_policies`](super::Subject::set_policies).
    fn equip(&mut self, policies: &Policies) {
        let _ = policies;
    }

    /// The node's present role, such as `leader` or `worker`. Faults and clients can select nodes by
    /// role. List each role in [`Subject::roles`](super::Subject::roles). By default, the empty text: the
    /// node has no role.
    fn role(&self) -> &'static str {
        ""
    }

    /// Whether a record is *lazy*: no message or reply waits for it, and it needs no sync of its own. It goes to the disk in
    /// its order with the next other record, after [`LAZY_DELAY`], or when the node stops gracefully. A crash before
    /// that loses it. A full disk delays it, and causes no [`Input::Full`](super::Input::Full). By default, no record is lazy.
    fn is_lazy(record: &Self::Record) -> bool {
        let _ = record;
        false
    }

    /// Whether the node still needs the outcome of a job that it has asked for. A real node asks after its steps. If not, a
    /// waiting job never starts, a running one sees [`Store::is_cancelled`](super::Store::is_cancelled), and the node gets no
    /// outcome. A simulated job always runs to its end, so the node must still accept its outcome. By default, every job is
    /// needed.
    fn wants_job(&self, job: &Self::Job) -> bool {
        let _ = job;
        true
    }

    /// The time of the node's steady clock from which a job must have no effects, unless a later step extends it. A real node asks
    /// after its steps, and the job sees [`Store::permitted_until`](super::Store::permitted_until). A job that starts without such
    /// a time never gets one. The simulator does not suspend jobs.
    #[doc(hidden)]
    fn job_permitted_until(&self, job: &Self::Job) -> Option<super::Time> {
        let _ = job;
        None
    }

    /// Whether the node needs the data of a [stream](Wire::stream) to it. The simulator asks before the stream begins, and after a
    /// notice that withdraws jobs.
    #[doc(hidden)]
    fn wants_stream(&self, message: &Self::Message) -> bool {
        let _ = message;
        true
    }

    /// The record that tells a node of the circumstances of its start, such as a restore from a backup. The driver adds it at
    /// the end of the log of [`Input::Start`](super::Input::Start), and does not store it. It asks only if the circumstances
    /// are not the default ones. By default, the node does not learn of them.
    fn start_record(occasion: Occasion) -> Option<Self::Record> {
        let _ = occasion;
        None
    }

    /// The record that tells a simulated node how often its disk was replaced. It comes like a [`start_record`](Self::start_record).
    /// A node needs it if it only pretends to store the data of [streams](Wire::stream).
    #[doc(hidden)]
    fn record_of_replaced_disks(count: u32) -> Option<Self::Record> {
        let _ = count;
        None
    }

    /// Whether the node includes an operating system, which outlives the crash of its process. Only unmodified servers do.
    fn has_operating_system(&self) -> bool {
        false
    }

    /// Lets the node's operating system handle an input while the node is down. `now` is the steady clock of the node's last life.
    fn step_operating_system(
        &self,
        input: SystemInput<&Self::Message>,
        now: Time,
    ) -> SystemOutput<Self::Message> {
        let _ = (input, now);
        SystemOutput::new(Vec::new(), None)
    }

    /// The timer that fires when the wall clock of the running node has jumped. An operating system needs it to move the deadlines
    /// that its programs have set on that clock. By default, a node notices a jump only when it reads the clock.
    fn clock_jump_timer(&self) -> Option<Self::Timer> {
        None
    }

    /// The timer that fires when the node must leave gracefully. In that step, the node can say goodbye and hand over its
    /// data. By default, a node leaves without a word.
    fn leave_timer() -> Option<Self::Timer> {
        None
    }

    /// Rewrites a message that this node sends to another one while it tells one of the [`LIES`](Self::LIES). The messages that
    /// it returns leave in its place, and always in the name of this node. `self` is the state after the step.
    fn lie(&self, lie: &str, to: NodeId, message: Self::Message, dice: &mut Dice<'_>) -> Vec<Self::Message> {
        let _ = (lie, to, dice);
        vec![message]
    }

    /// Like [`lie`](Self::lie), for a reply to a client. With `None`, the client gets no reply.
    fn lie_to_client(&self, lie: &str, reply: Self::Reply, dice: &mut Dice<'_>) -> Option<Self::Reply> {
        let _ = (lie, dice);
        Some(reply)
    }
}
