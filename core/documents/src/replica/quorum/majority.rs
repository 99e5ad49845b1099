//! The default rule for writes: they wait for a majority while one can be reached.
//!
//! So writes that follow each other take effect in their order, at whichever replicas. Without a majority, the replica takes the
//! write alone, and its reply says so. Unlike a named number of copies, the rule never makes a write fail.

use seedbed_contract::{CommandId, Context, Duration, NodeId};
use serde::Serialize;

use super::delivery::{Deliveries, Stage, TICK};
use super::repair::document_of;
use crate::Refusal;
use crate::reconcile::Method;
use crate::replica::Replica;
use crate::replica::flow::channel::{Channel, PATIENCE};
use crate::replica::messages::{Command, Reply};
use crate::store::own_id;

/// The wait for a silent member, beyond the round trip and the transfer time. With the next [`TICK`], it is at most a second.
const MAJORITY_PATIENCE: Duration = Duration::from_millis(750);

/// The replicas that a command waits for.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(transparent)]
pub(in crate::replica) struct Quorum {
    /// Their number, this one included.
    pub(in crate::replica) copies: u32,
    /// Whether the client has named the number, so that the command fails with fewer.
    #[serde(skip)]
    pub(in crate::replica) is_named: bool,
}

impl Quorum {
    /// The time for a member's answer, beyond what the bytes take at the minimum rate.
    pub(super) fn patience(self, channel: &Channel) -> Duration {
        if self.is_named { PATIENCE } else { MAJORITY_PATIENCE + channel.round_trip() }
    }

    /// The same for a read. Its request is no mark, so the channel notices the silence only from the probe a tick later.
    pub(super) fn patience_of_read(self, channel: &Channel) -> Duration {
        if self.is_named { PATIENCE } else { self.patience(channel) - TICK }
    }

    /// For how long a request is repeated to a member that answers only probes. To notice that takes two ticks.
    pub(super) fn repetition_time(self) -> Duration {
        if self.is_named { PATIENCE } else { TICK * 2 }
    }

    /// For how long a command waits in any case, because a member that was silent before it may be back in a moment.
    pub(super) const fn grace(self) -> Duration {
        if self.is_named { PATIENCE } else { MAJORITY_PATIENCE }
    }

    /// What the client of a write is told that has too few copies, or an unknown outcome.
    pub(super) fn reply_without(self, reply: Reply, have: u32) -> Reply {
        if self.is_named { Reply::FewerCopies { have, copies: self.copies } } else { unconfirmed(reply) }
    }
}

fn unconfirmed(reply: Reply) -> Reply {
    match reply {
        Reply::Refused(_) => reply,
        taken => Reply::Unconfirmed(Box::new(taken)),
    }
}

/// Whether the refusal or the effect of a command depends on the writes before it. A put replaces them, so one round trip is enough.
fn depends_on_earlier_writes(command: &Command) -> bool {
    match command {
        Command::PutDocument { expected, .. } => expected.is_some(),
        Command::AddDocument { document, .. } => own_id(document) != Ok(None),
        Command::WriteDocuments { documents, .. } => documents.is_empty(),
        _ => true,
    }
}

impl Replica {
    /// Carries out the command inside [`Command::Majority`].
    pub(in crate::replica) fn ask_majority(
        &mut self,
        id: CommandId,
        command: Command,
        cx: &mut Context<'_, Self>,
    ) {
        if command.has_copies() {
            return cx.reply_now(id, Reply::Refused(Refusal::Busy));
        }
        let replicas = self.others.len() as u32 + 1;
        let quorum = Quorum { copies: replicas / 2 + 1, is_named: false };
        // Replicas that overwrite each other do not merge, and those of a sparse overlay do not all talk to each other.
        let keeps_one_copy = replicas == 1
            || self.config.parameters.method == Method::Overwrite
            || self.peers().len() < self.others.len();
        match command {
            Command::GetDocument { .. } if !keeps_one_copy => {}
            _ if keeps_one_copy || command.is_read() => return self.command(id, command, cx),
            _ => {}
        }
        if !self.may_reach(quorum) || self.is_overloaded(&command, quorum.copies, cx.now) {
            return self.carry_out_alone(id, command, cx);
        }
        match command {
            Command::GetDocument { collection, id: document } => {
                self.fetch_for(id, (collection, document), None, quorum, cx);
            }
            write if depends_on_earlier_writes(&write) => {
                self.fetch_for(id, document_of(&write), Some(write), quorum, cx);
            }
            write => self.carry_out(id, write, quorum, false, cx),
        }
    }

    fn is_known_absent(&self, member: NodeId) -> bool {
        self.channels.get(&member).is_some_and(|channel| channel.is_absent())
    }

    /// False if the replica knows that too few members are there.
    pub(super) fn may_reach(&self, quorum: Quorum) -> bool {
        let present = self.others.iter().filter(|member| !self.is_known_absent(*member));
        quorum.is_named || present.count() + 1 >= quorum.copies as usize
    }

    /// Executes a command that gets no majority. A write spreads like one with a single copy.
    pub(super) fn carry_out_alone(&mut self, id: CommandId, command: Command, cx: &mut Context<'_, Self>) {
        let is_read = command.is_read();
        let reply = self.execute(command, cx).unwrap_or_else(Reply::Refused);
        self.reply_when_durable(id, if is_read { reply } else { unconfirmed(reply) }, cx);
        // The answer to a probe tells that a member is back.
        for member in self.others.to_vec() {
            if self.is_known_absent(member) {
                self.probe(member, cx);
            }
        }
    }

    /// Saves the next commands from waiting for the members that have not answered this one.
    pub(super) fn note_silent(&mut self, deliveries: &Deliveries) {
        for (member, delivery) in &deliveries.by_member {
            if delivery.stage != Stage::Confirmed {
                self.channel(*member).is_silent = true;
            }
        }
    }
}
