//! Writes that a client wants on the disks of several replicas before the answer.
//!
//! The replica sends the documents to all members, which confirm that they have synced them. It repeats them for a while,
//! and then tells the client how many replicas have the write. The write stays in any case.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{CommandId, Context, Duration, NodeId};
use serde::Serialize;

use super::Replica;
use super::messages::{Command, Message, Reply, Timer};
use super::pushing::PUSHED_MAX;
use crate::Refusal;
use crate::store::Change;

/// The time after which a replica repeats a write to members that have not confirmed it.
const REPEAT: Duration = Duration::from_millis(500);
/// The number of repetitions before the replica answers with what it knows.
const REPEATS: u32 = 10;
/// The maximum size of a write that is sent to the members as a whole. Larger ones reach them by pushes and sessions, which
/// confirm nothing.
const KEEP_BYTES: usize = 8 << 20;
/// The maximum number of clients that wait for other replicas.
const WAITING_MAX: usize = 1_000;

/// A write whose client waits until several replicas have it.
#[derive(Clone, Debug, Serialize)]
pub(super) struct PendingWrite {
    reply: Reply,
    changes: Vec<Change>,
    /// The number of replicas that must have the write, this one included.
    copies: u32,
    confirmed: OrderedSet<NodeId>,
    repeats: u32,
}

impl Replica {
    /// Carries out a write, and answers when `copies` replicas have it on disk.
    pub(super) fn write_copies(
        &mut self,
        id: CommandId,
        command: Command,
        copies: u32,
        cx: &mut Context<'_, Self>,
    ) {
        let replicas = self.others.len() as u32 + 1;
        let refusal = match &command {
            _ if copies > replicas => Some(Refusal::TooManyCopies { copies, replicas }),
            _ if self.pending.len() >= WAITING_MAX => Some(Refusal::Busy),
            Command::WriteCopies { .. } => Some(Refusal::Busy),
            _ => None,
        };
        let before = self.store.arrivals();
        let reply = refusal.map_or_else(|| self.execute(command, cx), Err);
        let reply = match reply {
            Err(refusal) => return cx.reply_now(id, Reply::Refused(refusal)),
            Ok(reply) => reply,
        };
        let changes = self.store.changed_since(before);
        if copies <= 1 || changes.is_empty() {
            return cx.reply(id, reply);
        }
        let size = |change: &Change| match change {
            Change::Document { state, .. } => state.as_bytes().len(),
            Change::Collection { .. } => 0,
        };
        let bytes: usize = changes.iter().map(size).sum();
        if changes.len() > PUSHED_MAX || bytes > KEEP_BYTES {
            return cx.reply(id, Reply::FewerCopies { have: 1, copies });
        }
        let write = PendingWrite { reply, changes, copies, confirmed: OrderedSet::new(), repeats: 0 };
        self.send_write(id, &write, cx);
        self.pending.insert(id, write);
    }

    fn send_write(&self, id: CommandId, write: &PendingWrite, cx: &mut Context<'_, Self>) {
        for member in self.others.iter().filter(|member| !write.confirmed.contains(member)) {
            cx.send(*member, Message::Keep { write: id, changes: write.changes.clone() });
        }
        cx.set(Timer::Copies(id), REPEAT);
    }

    /// Repeats a write, or answers with what is known.
    pub(super) fn repeat_write(&mut self, id: CommandId, cx: &mut Context<'_, Self>) {
        let Some(mut write) = self.pending.remove(&id) else { return };
        if write.repeats == REPEATS {
            let have = write.confirmed.len() as u32 + 1;
            return cx.reply(id, Reply::FewerCopies { have, copies: write.copies });
        }
        write.repeats += 1;
        self.send_write(id, &write, cx);
        self.pending.insert(id, write);
    }

    /// Takes a write of a member, and confirms it when it is on disk.
    pub(super) fn keep(
        &mut self,
        from: NodeId,
        write: CommandId,
        changes: Vec<Change>,
        cx: &mut Context<'_, Self>,
    ) {
        if self.on_push(from, changes, cx) {
            cx.send(from, Message::Kept { write });
        }
    }

    /// Records that a member has a write on disk.
    pub(super) fn kept(&mut self, from: NodeId, id: CommandId, cx: &mut Context<'_, Self>) {
        let Some(write) = self.pending.get_mut(&id) else { return };
        write.confirmed.insert(from);
        if write.confirmed.len() as u32 + 1 >= write.copies
            && let Some(write) = self.pending.remove(&id)
        {
            cx.cancel(Timer::Copies(id));
            cx.reply(id, write.reply);
        }
    }

    /// Answers the writes that wait, because the disk of this replica is full. They stay, and may be on it already.
    pub(super) fn give_up_pending(&mut self, cx: &mut Context<'_, Self>) {
        for (id, write) in std::mem::take(&mut self.pending) {
            cx.cancel(Timer::Copies(id));
            let have = write.confirmed.len() as u32;
            cx.reply_now(id, Reply::FewerCopies { have, copies: write.copies });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{A, B, Net, name, parameters};
    use super::*;
    use crate::DocumentId;
    use crate::reconcile::Method;
    use seedbed_contract::{Input, Json};

    fn put(id: u64, copies: u32) -> Command {
        let (id, document) = (DocumentId::numbered(id), Json::parse("{}").unwrap());
        let command = Command::PutDocument { collection: name(), id, document, expected: None };
        Command::WriteCopies { command: Box::new(command), copies }
    }

    #[test]
    fn a_write_is_answered_when_so_many_replicas_have_it() {
        let mut net = Net::new(3, &parameters(Method::Auto));
        net.step(A, Input::Command { id: CommandId(70), command: put(1, 3) });
        assert!(net.replies.is_empty(), "it waits for the others");
        net.deliver(&mut |_, message| Some(message));
        assert!(matches!(net.replies[..], [Reply::Written { .. }]) && net.holds(B, 1));
    }

    #[test]
    fn a_client_learns_how_many_replicas_have_its_write() {
        let mut net = Net::new(3, &parameters(Method::Auto));
        net.step(A, Input::Command { id: CommandId(70), command: put(1, 3) });
        // Only one of the others can be reached.
        let mut only_b = |from: usize, message| {
            let is_lost = from == 2 && matches!(message, Message::Kept { .. });
            (!is_lost).then_some(message)
        };
        for _ in 0..=REPEATS {
            net.deliver(&mut only_b);
            net.step(A, Input::Timer { timer: Timer::Copies(CommandId(70)) });
        }
        assert!(matches!(net.replies[..], [Reply::FewerCopies { have: 2, copies: 3 }]), "{:?}", net.replies);
        assert!(matches!(net.ask(A, put(2, 4)), Reply::Refused(Refusal::TooManyCopies { replicas: 3, .. })));
        assert!(!net.holds(A, 2));
    }
}
