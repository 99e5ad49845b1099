//! The context of a step: the clocks, the random draws, and the methods that ask for effects.

use std::collections::VecDeque;
use std::ops::Range;

use super::population::no_population;
use super::{
    Blob, BlobId, CommandId, Dice, Duration, Effect, EffectOf, Life, NodeId, Overlay, Population, Protocol,
    Tag, Time, no_overlay,
};

/// All that a step may use besides its state and its input: the clocks, the random draws, and the effects
/// that it can ask for.
///
/// Effects are carried out after the step, in the order in which the step asked for them.
///
/// # Example
/// A node stores each number that it gets. Its answer leaves only when the record is on the disk:
///
/// ```
/// use seedbed_contract::testing::Bench;
/// use seedbed_contract::{Context, Duration, Effect, Input, InputOf, Never, NodeId, Protocol};
///
/// # #[derive(Clone, Debug, Eq, Hash, PartialEq, serde::Deserialize, serde::Serialize)]
/// # struct Number(u64);
/// # impl seedbed_contract::Wire for Number {}
/// # #[derive(Clone, serde::Serialize)]
/// # struct Keeper;
/// # impl Protocol for Keeper {
/// #     const VERSION: u16 = 1;
/// #     type Config = ();
/// #     type Message = Number;
/// #     type Timer = ();
/// #     type Command = u64;
/// #     type Reply = u64;
/// #     type Record = u64;
/// #     type Notice = Never;
/// #     type Job = Never;
/// #     type Outcome = Never;
/// #     fn boot(_: &std::sync::Arc<()>, _: NodeId) -> Self {
/// #         Self
/// #     }
/// fn step(&mut self, input: InputOf<Self>, cx: &mut Context<'_, Self>) {
///     if let Input::Message { from, message, .. } = input {
///         cx.persist(message.0);
///         cx.send(from, message);
///         cx.set((), Duration::from_secs(1));
///     }
/// }
/// # }
///
/// let effects = Bench::<Keeper>::new((), 0).hear(1, Number(7));
/// assert!(matches!(effects[1], Effect::Send { to: NodeId(1), message: Number(7), durable: true, .. }));
/// ```
#[derive(Debug)]
pub struct Context<'a, P: Protocol> {
    /// The node's steady clock. Use it for intervals. Each life has a new origin, and the clock may run a
    /// little fast or slow, so never compare it with the clock of another node or life.
    pub now: Time,
    /// The node's wall clock, in nanoseconds since 1970. It may be wrong, and it may jump.
    pub wall: Time,
    /// The number of this node.
    pub me: NodeId,
    /// The random draws of this step.
    pub dice: Dice<'a>,
    /// The version of messages and records that all members read: at least [`Protocol::EARLIEST`], and [`Protocol::VERSION`]
    /// unless an upgrade is under way. Use kinds that a version has added only if this is that version or a later one.
    pub version: u16,
    /// The version of the program: [`Protocol::VERSION`], or in the replay of a recording that of the program that made it.
    #[doc(hidden)]
    pub program_version: u16,
    overlay: Option<&'a Overlay>,
    population: Option<&'a (dyn Population + Sync)>,
    effects: &'a mut VecDeque<EffectOf<P>>,
}

impl<'a, P: Protocol> Context<'a, P> {
    /// Makes the context of one step, which appends its effects to `effects`. Protocols never need this;
    /// drivers and unit tests do.
    #[inline]
    pub fn new(
        now: Time,
        wall: Time,
        me: NodeId,
        dice: Dice<'a>,
        effects: &'a mut VecDeque<EffectOf<P>>,
    ) -> Self {
        Self {
            now,
            wall,
            me,
            dice,
            version: P::VERSION,
            program_version: P::VERSION,
            overlay: None,
            population: None,
            effects,
        }
    }

    /// The number of the node's present life: 0 until it restarts for the first time.
    #[inline]
    #[must_use]
    pub const fn life(&self) -> Life {
        self.dice.life()
    }

    /// Returns true if the node has joined through a fault of the kind `join`. That stays so in all its lives.
    #[must_use]
    pub fn is_newcomer(&self) -> bool {
        self.population.is_some_and(|population| population.is_newcomer(self.me))
    }

    /// The number of nodes that are not newcomers.
    ///
    /// # Panics
    /// Outside a simulated run.
    #[must_use]
    #[track_caller]
    pub fn founders(&self) -> u32 {
        let Some(population) = self.population else { no_population() };
        population.founders()
    }

    /// Draws another node that is up and not leaving, as a bootstrap server would. `None` if there is none. A partition may
    /// separate the two, and the contact may crash before a message reaches it: ask again after a timeout.
    ///
    /// # Panics
    /// Outside a simulated run.
    #[track_caller]
    pub fn contact(&mut self) -> Option<NodeId> {
        let Some(population) = self.population else { no_population() };
        population.contact(self.me, &mut self.dice)
    }

    /// Returns true if the scenario has an `[overlay]`, so that the node may ask for its [`neighbours`](Self::neighbours).
    #[inline]
    #[must_use]
    pub const fn has_overlay(&self) -> bool {
        self.overlay.is_some()
    }

    /// The node's neighbours in the scenario's `[overlay]`, in ascending order. They stay the same during a run, whether they
    /// are up or not. The list does not borrow the context, so a loop over it can send.
    ///
    /// # Panics
    /// If there is no overlay.
    #[inline]
    #[must_use]
    #[track_caller]
    pub fn neighbours(&self) -> &'a [NodeId] {
        let Some(overlay) = self.overlay else { no_overlay() };
        overlay.neighbours(self.me)
    }

    /// Sends a message once all records that the node has written so far are on disk. Use this for promises,
    /// such as votes. If unsure, use it rather than [`send_now`](Self::send_now).
    #[inline]
    pub fn send(&mut self, to: NodeId, message: P::Message) {
        self.reserve_one().push_back(Effect::Send { to, durable: true, message, blob: None });
    }

    /// Like [`send`](Self::send), with a blob attached.
    #[inline]
    pub fn send_blob(&mut self, to: NodeId, message: P::Message, blob: Blob) {
        self.reserve_one().push_back(Effect::Send { to, durable: true, message, blob: Some(blob) });
    }

    /// Sends a message without waiting for the disk. Use this for messages that promise nothing, such as
    /// heartbeats.
    #[inline]
    pub fn send_now(&mut self, to: NodeId, message: P::Message) {
        self.reserve_one().push_back(Effect::Send { to, durable: false, message, blob: None });
    }

    /// Like [`send_now`](Self::send_now), with a blob attached.
    #[inline]
    pub fn send_blob_now(&mut self, to: NodeId, message: P::Message, blob: Blob) {
        self.reserve_one().push_back(Effect::Send { to, durable: false, message, blob: Some(blob) });
    }

    /// Appends a record to the node's log. The node gets its records back when it restarts.
    #[inline]
    pub fn persist(&mut self, record: P::Record) {
        self.reserve_one().push_back(Effect::Persist { tag: Tag(0), record });
    }

    /// Appends a record to the node's log without a sync. No message or reply waits for it, and a power failure can lose it
    /// until the node calls [`sync`](Self::sync) or writes a later record with [`persist`](Self::persist).
    #[inline]
    pub fn write(&mut self, record: P::Record) {
        self.reserve_one().push_back(Effect::Write { part: Tag(0), record });
    }

    /// Syncs all records that the node has written so far. [`send`](Self::send) and [`reply`](Self::reply) wait for that.
    #[inline]
    pub fn sync(&mut self) {
        self.reserve_one().push_back(Effect::Sync);
    }

    /// Appends a record to one part of the log. Each part has checkpoints of its own. Parts that embedded protocols use must
    /// have other tags: see [`Embeds::tag`].
    #[inline]
    pub fn persist_in(&mut self, part: Tag, record: P::Record) {
        self.reserve_one().push_back(Effect::Persist { tag: part, record });
    }

    /// Replaces one part of the log by these records. If there are none, the step must write a record afterwards: a full disk
    /// can only refuse records.
    #[inline]
    pub fn checkpoint_in(&mut self, part: Tag, records: Vec<P::Record>) {
        self.reserve_one().push_back(Effect::Checkpoint { tag: part, records });
    }

    /// Replaces the node's log by these records. Call it now and then, so that the log does not grow without
    /// limit.
    #[inline]
    pub fn checkpoint(&mut self, records: Vec<P::Record>) {
        self.reserve_one().push_back(Effect::Checkpoint { tag: Tag(0), records });
    }

    /// Replies to a command once all records that the node has written so far are on disk. Use this to
    /// acknowledge writes.
    #[inline]
    pub fn reply(&mut self, id: CommandId, reply: P::Reply) {
        self.reserve_one().push_back(Effect::Reply { id, durable: true, reply });
    }

    /// Replies to a command without waiting for the disk. Use this for replies that promise nothing, such as
    /// refusals.
    #[inline]
    pub fn reply_now(&mut self, id: CommandId, reply: P::Reply) {
        self.reserve_one().push_back(Effect::Reply { id, durable: false, reply });
    }

    /// Sets a timer, which fires after this time by the node's own clock. If the timer is set already,
    /// this replaces it.
    #[inline]
    pub fn set(&mut self, timer: P::Timer, after: Duration) {
        self.reserve_one().push_back(Effect::SetTimer { timer, after });
    }

    /// Like [`set`](Self::set), with a random time from `range`. Use this so that nodes do not act at the
    /// same moment.
    #[inline]
    pub fn set_within(&mut self, timer: P::Timer, range: Range<Duration>) {
        let after = self.dice.within(range);
        self.set(timer, after);
    }

    /// Syncs all records that the node has written so far, and sets a timer that fires when they are on disk. It never
    /// fires if a full disk refuses one of them. If the timer is set already, this replaces it.
    #[inline]
    pub fn set_after_sync(&mut self, timer: P::Timer) {
        self.sync();
        self.reserve_one().push_back(Effect::SetAfterSync { timer });
    }

    /// Ends the node's process, because the node cannot continue safely. Later effects of the step do not happen, and nothing
    /// leaves that still waits for the disk. The node stays down until a fault restarts it or the run heals.
    #[cold]
    pub fn halt(&mut self, reason: &str) {
        self.reserve_one().push_back(Effect::Halt { reason: reason.into() });
    }

    /// Cancels a timer. Does nothing if it is not set.
    #[inline]
    pub fn cancel(&mut self, timer: P::Timer) {
        self.reserve_one().push_back(Effect::CancelTimer { timer });
    }

    /// Reports an event to observers, and to an embedding protocol.
    #[inline]
    pub fn notify(&mut self, notice: P::Notice) {
        self.reserve_one().push_back(Effect::Notify { notice });
    }

    /// Stores a blob under its hash. [`BlobInput::Stored`](super::BlobInput::Stored) tells when it is on
    /// disk.
    #[inline]
    pub fn store(&mut self, blob: Blob) {
        self.reserve_one().push_back(Effect::StoreBlob { tag: Tag(0), blob });
    }

    /// Loads a blob. It comes as [`BlobInput::Loaded`](super::BlobInput::Loaded).
    #[inline]
    pub fn load(&mut self, id: BlobId) {
        self.reserve_one().push_back(Effect::LoadBlob { tag: Tag(0), id });
    }

    /// Deletes a blob. Does nothing if the node has not stored it.
    #[inline]
    pub fn drop_blob(&mut self, id: BlobId) {
        self.reserve_one().push_back(Effect::DropBlob { id });
    }

    /// Runs a job outside the step. Its outcome comes as [`Input::Ran`](super::Input::Ran).
    #[inline]
    pub fn run(&mut self, job: P::Job) {
        self.reserve_one().push_back(Effect::Run { job });
    }

    /// Runs a step of an embedded protocol: `run` gets a context for it. Its messages, timers, records, blobs
    /// and jobs become those of this node, in order. Its notices and replies are returned, for this node to
    /// handle.
    ///
    /// For example, `let lifted = cx.embed(slot, |cx| self.raft.step(input, cx));`.
    pub fn embed<C: Protocol>(&mut self, slot: P::Slot, run: impl FnOnce(&mut Context<'_, C>)) -> Lifted<C>
    where
        P: Embeds<C>,
    {
        self.embed_with(InSlot::<P::Slot>(slot), run)
    }

    /// Like [`embed`](Self::embed), for a crate whose protocol can be embedded in protocols that it does not know.
    /// Such a crate cannot implement [`Embeds`] for them, so it brings a [`Wrap`] of its own.
    pub fn embed_with<C: Protocol>(
        &mut self,
        wrap: impl Wrap<P, C>,
        run: impl FnOnce(&mut Context<'_, C>),
    ) -> Lifted<C> {
        let mut inner = VecDeque::new();
        let mut cx = Context {
            now: self.now,
            wall: self.wall,
            me: self.me,
            dice: self.dice.clone(),
            version: C::VERSION,
            program_version: C::VERSION,
            overlay: self.overlay,
            population: self.population,
            effects: &mut inner,
        };
        run(&mut cx);
        self.dice.drawn = cx.dice.drawn;
        let mut lifted = Lifted { notices: Vec::new(), replies: Vec::new() };
        for effect in inner {
            if let Some(effect) = lift::<P, C>(wrap, effect, &mut lifted) {
                self.reserve_one().push_back(effect);
            }
        }
        lifted
    }

    /// The number of effects so far, for [`messages_since`](Self::messages_since).
    pub fn effect_count(&self) -> usize {
        self.effects.len()
    }

    /// The messages among the effects after the first `count`, each with the place for a blob attached.
    pub fn messages_since(&mut self, count: usize) -> impl Iterator<Item = (&P::Message, &mut Option<Blob>)> {
        self.effects.range_mut(count..).filter_map(|effect| match effect {
            Effect::Send { message, blob, .. } => Some((&*message, blob)),
            _ => None,
        })
    }

    /// The queue of effects with space for one more, so that the effect is written in place. If the queue
    /// could still grow, the compiler would build the effect elsewhere and copy it, and processors are slow
    /// to copy what was just written.
    #[inline]
    fn reserve_one(&mut self) -> &mut VecDeque<EffectOf<P>> {
        // Not `if`: after the loop, the compiler knows.
        while self.effects.len() == self.effects.capacity() {
            self.grow();
        }
        self.effects
    }

    #[cold]
    #[inline(never)]
    fn grow(&mut self) {
        // An embedded protocol gets a new list in each step, and allocators are fastest for small blocks.
        self.effects.reserve(4);
    }

    /// Returns the context for members that read only this version of messages and records.
    #[inline]
    #[must_use]
    pub fn speaking(self, version: u16) -> Self {
        Self { version, ..self }
    }

    /// Returns the context for a node of this overlay.
    #[inline]
    #[must_use]
    pub fn in_overlay(self, overlay: Option<&'a Overlay>) -> Self {
        Self { overlay, ..self }
    }

    /// Returns the context for a node among these others.
    #[inline]
    #[must_use]
    pub fn among(self, population: &'a (dyn Population + Sync)) -> Self {
        Self { population: Some(population), ..self }
    }
}

/// The notices and replies of an embedded protocol, which the embedding protocol handles.
#[derive(Debug)]
pub struct Lifted<C: Protocol> {
    /// The notices, in order.
    pub notices: Vec<C::Notice>,
    /// The replies, in order: the command, whether the reply must wait for the disk, and the reply. Pass
    /// those that must wait to [`Context::reply`], the others to [`Context::reply_now`].
    pub replies: Vec<(CommandId, bool, C::Reply)>,
}

/// Implemented by a protocol that contains another protocol `C`, such as a store that contains Raft. It wraps
/// the data of `C` in data of its own. [`Context::embed`] uses it.
pub trait Embeds<C: Protocol>: Protocol {
    /// Distinguishes several copies of `C` in one node. Use `()` if there is only one.
    type Slot: Copy;
    /// Wraps a message of `C`, for example as `Message::Raft(message)`. When it arrives, the outer step
    /// unwraps it and gives it to `C`.
    fn message(slot: Self::Slot, message: C::Message) -> Self::Message;
    /// Wraps the name of a timer.
    fn timer(slot: Self::Slot, timer: C::Timer) -> Self::Timer;
    /// Wraps a record.
    fn record(slot: Self::Slot, record: C::Record) -> Self::Record;
    /// Wraps a job.
    fn job(slot: Self::Slot, job: C::Job) -> Self::Job;
    /// The tag of this slot's records and blobs, for a tag that `C` uses. It must not be zero, and must
    /// differ for each pair of slot and inner tag.
    fn tag(slot: Self::Slot, tag: Tag) -> Tag;
}

/// Turns the data of a protocol `C` into data of the protocol `P` around it. [`Context::embed_with`] uses it.
pub trait Wrap<P: Protocol, C: Protocol>: Copy {
    /// Wraps a message.
    fn message(self, message: C::Message) -> P::Message;
    /// Wraps the name of a timer.
    fn timer(self, timer: C::Timer) -> P::Timer;
    /// Wraps a record.
    fn record(self, record: C::Record) -> P::Record;
    /// Wraps a job.
    fn job(self, job: C::Job) -> P::Job;
    /// See [`Embeds::tag`].
    fn tag(self, tag: Tag) -> Tag;
}

/// Wraps as the outer protocol does for this slot.
#[derive(Clone, Copy)]
struct InSlot<S>(S);

impl<P: Embeds<C>, C: Protocol> Wrap<P, C> for InSlot<P::Slot> {
    fn message(self, message: C::Message) -> P::Message {
        P::message(self.0, message)
    }

    fn timer(self, timer: C::Timer) -> P::Timer {
        P::timer(self.0, timer)
    }

    fn record(self, record: C::Record) -> P::Record {
        P::record(self.0, record)
    }

    fn job(self, job: C::Job) -> P::Job {
        P::job(self.0, job)
    }

    fn tag(self, tag: Tag) -> Tag {
        P::tag(self.0, tag)
    }
}

#[inline]
fn lift<P: Protocol, C: Protocol>(
    wrap: impl Wrap<P, C>,
    effect: EffectOf<C>,
    lifted: &mut Lifted<C>,
) -> Option<EffectOf<P>> {
    Some(match effect {
        Effect::Send { to, durable, message, blob } => {
            Effect::Send { to, durable, message: wrap.message(message), blob }
        }
        Effect::SetTimer { timer, after } => Effect::SetTimer { timer: wrap.timer(timer), after },
        Effect::CancelTimer { timer } => Effect::CancelTimer { timer: wrap.timer(timer) },
        Effect::Persist { tag, record } => {
            Effect::Persist { tag: wrap.tag(tag), record: wrap.record(record) }
        }
        Effect::Checkpoint { tag, records } => Effect::Checkpoint {
            tag: wrap.tag(tag),
            records: records.into_iter().map(|record| wrap.record(record)).collect(),
        },
        Effect::Reply { id, durable, reply } => {
            lifted.replies.push((id, durable, reply));
            return None;
        }
        Effect::Notify { notice } => {
            lifted.notices.push(notice);
            return None;
        }
        Effect::StoreBlob { tag, blob } => Effect::StoreBlob { tag: wrap.tag(tag), blob },
        Effect::LoadBlob { tag, id } => Effect::LoadBlob { tag: wrap.tag(tag), id },
        Effect::DropBlob { id } => Effect::DropBlob { id },
        Effect::Run { job } => Effect::Run { job: wrap.job(job) },
        Effect::Write { part, record } => Effect::Write { part: wrap.tag(part), record: wrap.record(record) },
        Effect::Sync => Effect::Sync,
        Effect::SetAfterSync { timer } => Effect::SetAfterSync { timer: wrap.timer(timer) },
        Effect::Halt { reason } => Effect::Halt { reason },
    })
}
