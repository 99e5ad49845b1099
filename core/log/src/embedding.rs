//! A log as a part of another protocol: the one way to embed a [`Group`].
//!
//! The protocol has a field of the type [`Embedded`], and implements [`EmbedsLog`] to say how its own messages, timers, records
//! and notices wrap those of the log. Its probe has a field of the type [`LogProbe`](super::LogProbe).
//!
//! # Steps
//!
//! `cache`, `services`, `files` and `tasks` embed a log. `core/functions/src/node.rs` is the shortest example.
//!
//! 1. Give the node a field `Embedded<Mine, Waiter>`. A waiter is a value of yours that says what to do with an answer.
//! 2. Implement `EmbedsLog`.
//! 3. Pass the start, the members, and the log's messages, timers and refused records to `Embedded::step`, each message with
//!    its blob. Send commands with `ask`. Both return the machine's outputs, and the answers with their waiters. If a full disk
//!    refuses a record of your own, call `on_other_record_refused`.
//! 4. In `Protocol`, let `is_lazy` ask `Record::is_note`, and let `start_record` wrap `Record::of_occasion`. The log needs both
//!    to survive lost disks.
//! 5. In `Subject`, add `PROMISES` to the checks, `CONDITIONS` to the conditions, `group_facts` to the facts and `group_gauges`
//!    to the gauges. Return the log's `unready` before reasons of your own.
//! 6. Give the probe a field `LogProbe<Mine>`, and pass it every observation. It reports the violations of Raft's checks, and
//!    answers `cases` and `not_judged` for them.
//! 7. For a cloud, implement `seedbed::voters::Replicated`, which wraps the membership commands. Then register the protocol
//!    with `protocol_with_log("mine", seedbed::LogAccess::embedded(unwrap), resources, jobs)`, where `unwrap` is the inverse of
//!    `wrap_record`.

use std::ops::Deref;
use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{
    CommandId, Context, Gauge, Input, InputOf, Lifted, Machine, Never, NodeId, Protocol, Tag, Wrap,
};
use seedbed_core_elections::raft;
use serde::Serialize;

use super::group::{Group, NO_MAJORITY_REASON, Origin};
use super::messages::{Command, Message, Notice, Outcome, Record, Timer};
use super::parameters::Config;

/// A replica inside another protocol, with a waiter for each open request.
///
/// A waiter of the type `W` tells the protocol what to do with an answer: for example, to give it to a client.
///
/// All methods of [`Group`] that only read are available, such as [`machine`](Group::machine),
/// [`group_facts`](Group::group_facts) and [`unready`](Group::unready). Once [`halted`](Group::halted) returns a reason, the
/// protocol must serve nothing and delete nothing.
#[derive(Clone, Debug, Serialize)]
#[serde(bound = "W: Serialize")]
pub struct Embedded<M: Machine, W> {
    group: Group<M>,
    /// The waiters, by the numbers of their requests.
    waiters: OrderedMap<u64, W>,
    /// The highest index that an answer has named since the node's start. No step reads it.
    #[serde(skip)]
    answered: u64,
}

/// The outputs and answers of one step of the log, which the embedding protocol must handle.
#[derive(Debug)]
#[must_use = "nobody else gets these outputs and answers"]
pub struct Stepped<M: Machine, W> {
    /// The outputs of the machine, in order.
    pub outputs: Vec<(Origin, M::Output)>,
    /// The waiters of the requests that have ended, each with its outcome, in order.
    pub answers: Vec<(W, Outcome<M::Answer>)>,
    /// Whether the leader's snapshot has replaced this node's state. The entries in between yield no outputs here.
    pub is_installed: bool,
}

/// A message of the log of a machine.
pub type MessageOf<M> = Message<<M as Machine>::Entry, <M as Machine>::Query, <M as Machine>::Answer>;

/// A command for the log of a machine.
pub type CommandOf<M> = Command<<M as Machine>::Entry, <M as Machine>::Query>;

/// A protocol that contains an [`Embedded`] log.
///
/// It must also pass [`Protocol::is_lazy`] on to [`Record::is_note`], and [`Protocol::start_record`] to [`Record::of_occasion`].
pub trait EmbedsLog: Protocol {
    /// The machine that the log replicates.
    type Machine: Machine;
    /// The last tag of the protocol's own records. The log uses those after it.
    const LAST_TAG: Tag = Tag(0);

    /// The log of this node, unless the node has none.
    fn embedded_log(&self) -> Option<&Embedded<Self::Machine, impl Sized>>;

    /// Wraps a message of the log. When it arrives, the step unwraps it for [`Embedded::step`].
    fn wrap_message(message: MessageOf<Self::Machine>) -> Self::Message;

    /// Wraps a timer of the log.
    fn wrap_timer(timer: Timer) -> Self::Timer;

    /// Wraps a record of the log.
    fn wrap_record(record: Record<<Self::Machine as Machine>::Entry>) -> Self::Record;

    /// Wraps a notice of the log.
    fn wrap_notice(notice: Notice) -> Self::Notice;

    /// The message of the log that this one wraps, if any.
    fn log_message(message: &Self::Message) -> Option<&MessageOf<Self::Machine>>;

    /// The notice of the log that this one wraps, if any.
    fn log_notice(notice: &Self::Notice) -> Option<&Notice>;
}

impl<M: Machine, W> Embedded<M, W> {
    /// The replica of a node that has not started yet.
    #[must_use]
    pub fn boot(config: &Arc<Config<M::Rules>>, me: NodeId) -> Self {
        Self { group: Group::boot(config, me), waiters: OrderedMap::new(), answered: 0 }
    }

    /// Gives the log an input: the start with its records, one of its messages or timers, the members, or one of its records
    /// that a full disk has refused. Commands go through [`ask`](Self::ask).
    pub fn step<P: EmbedsLog<Machine = M>>(
        &mut self,
        input: InputOf<Group<M>>,
        cx: &mut Context<'_, P>,
    ) -> Stepped<M, W> {
        self.run(|group, cx| group.step(input, cx), cx)
    }

    /// Gives the log a command. The waiter comes back with the outcome, from this step or a later one. No other open request
    /// may have the same number.
    pub fn ask<P: EmbedsLog<Machine = M>>(
        &mut self,
        number: u64,
        waiter: W,
        command: CommandOf<M>,
        cx: &mut Context<'_, P>,
    ) -> Stepped<M, W> {
        self.waiters.insert(number, waiter);
        self.step(Input::Command { id: CommandId(number), command }, cx)
    }

    /// Tells the log that a full disk has refused a record of the protocol itself. The disk has then dropped all that the same
    /// step wrote or promised afterwards, so the log must write and promise that again.
    pub fn on_other_record_refused<P: EmbedsLog<Machine = M>>(
        &mut self,
        cx: &mut Context<'_, P>,
    ) -> Stepped<M, W> {
        self.run(Group::on_other_record_refused, cx)
    }

    /// Calls a method of the group, such as [`Group::change`]. The notices of the log become those of the node.
    pub fn run<P: EmbedsLog<Machine = M>>(
        &mut self,
        call: impl FnOnce(&mut Group<M>, &mut Context<'_, Group<M>>),
        cx: &mut Context<'_, P>,
    ) -> Stepped<M, W> {
        self.group.embedder_version = Some(cx.version);
        let Lifted { notices, replies } =
            cx.embed_with::<Group<M>>(LogWrapper, |cx| call(&mut self.group, cx));
        let is_installed = notices.iter().any(|notice| matches!(notice, Notice::Installed { .. }));
        for notice in notices {
            cx.notify(P::wrap_notice(notice));
        }
        let mut answers = Vec::new();
        // The log answers only what a majority has on disk, so no answer waits for this node's disk.
        for (id, _, outcome) in replies {
            if let Outcome::Done { index, .. } = outcome {
                self.answered = self.answered.max(index);
            }
            if let Some(waiter) = self.waiters.remove(&id.0) {
                answers.push((waiter, outcome));
            }
        }
        Stepped { outputs: self.group.take_outputs(), answers, is_installed }
    }

    /// Forgets the waiters for which `keep` returns false. Their requests continue, and the outcomes are dropped.
    pub fn retain_waiters(&mut self, keep: impl Fn(&W) -> bool) {
        self.waiters.retain(|_, waiter| keep(waiter));
    }

    /// The replica itself.
    #[must_use]
    pub const fn group(&self) -> &Group<M> {
        &self.group
    }

    /// Lets the replicas compare checkpoints only of states that pass `is_compared`: those that no released version has made differ.
    #[doc(hidden)]
    pub fn compare_checkpoints_only_if(&mut self, is_compared: fn(&M) -> bool) {
        self.group.is_compared = is_compared;
    }

    /// The highest index that an answer has named since the node's start. The node may not have applied it yet.
    #[must_use]
    #[doc(hidden)]
    pub const fn last_answered_index(&self) -> u64 {
        self.answered
    }
}

impl<M: Machine, W> Deref for Embedded<M, W> {
    type Target = Group<M>;

    fn deref(&self) -> &Group<M> {
        &self.group
    }
}

impl<M: Machine> Group<M> {
    /// The metrics of the log of a node.
    #[must_use]
    pub fn group_gauges(&self) -> Vec<Gauge> {
        let mut gauges = vec![
            Gauge::number("seedbed_log_committed", "The last committed entry of the log.", self.committed()),
            Gauge::number(
                "seedbed_log_applied",
                "The last entry that this node has applied.",
                self.applied(),
            ),
            Gauge::number(
                "seedbed_log_leaderless",
                "1 if the node is not ready only because it knows no leader, otherwise 0.",
                (self.unready().as_deref() == Some(NO_MAJORITY_REASON)).into(),
            ),
        ];
        gauges.extend(self.leader_gauges());
        gauges
    }

    fn on_other_record_refused(&mut self, cx: &mut Context<'_, Self>) {
        // A refused vote means the same to the log: it tells nothing of which entries are missing, and its content is not read.
        self.step(Input::Full { record: Record::Vote(raft::Record::default()) }, cx);
    }
}

/// Wraps the messages, timers, records and tags of a log into those of the embedding protocol.
#[derive(Clone, Copy)]
struct LogWrapper;

impl<M: Machine, P: EmbedsLog<Machine = M>> Wrap<P, Group<M>> for LogWrapper {
    fn message(self, message: MessageOf<M>) -> P::Message {
        P::wrap_message(message)
    }

    fn timer(self, timer: Timer) -> P::Timer {
        P::wrap_timer(timer)
    }

    fn record(self, record: Record<M::Entry>) -> P::Record {
        P::wrap_record(record)
    }

    fn job(self, job: Never) -> P::Job {
        match job {}
    }

    fn tag(self, tag: Tag) -> Tag {
        debug_assert!(tag != Tag(0), "the log's tags begin at 1, because the protocol may use `LAST_TAG`");
        Tag(P::LAST_TAG.0 + tag.0)
    }
}
