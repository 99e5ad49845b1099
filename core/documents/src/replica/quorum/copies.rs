//! Writes that a client wants on the disks of several replicas before the answer.
//!
//! The replica sends the write to all members, in parts, as their windows allow. They confirm each part when they have synced
//! it. A part is retransmitted only when it has left the link without a confirmation. If too few members make progress, the
//! client learns that. The write stays in any case.
//!
//! A write of a majority must also take effect on top of all such writes before it: see [`repair`](super::repair).

use seedbed_contract::{CommandId, Context, Duration, NodeId, Time};
use serde::Serialize;

use super::deletions::{CopiedTombstones, Target};
use super::delivery::{Deliveries, Delivery, Stage, TICK};
use super::majority::Quorum;
use super::repair::{Attempt, document_of};
use crate::Refusal;
use crate::reconcile::Method;
use crate::replica::Replica;
use crate::replica::anti_entropy::handover::{BATCH_BYTES, BATCH_MAX};
use crate::replica::flow::channel::MarkNumber;
use crate::replica::messages::{Command, Message, Reply, Timer, WriteId};
use crate::store::Change;

/// The maximum number of clients that wait for other replicas.
pub(in crate::replica) const WAITING_MAX: usize = 1_000;
/// Deletions by content are refused while more changes than this wait for their copies.
const HELD_CHANGES_MAX: usize = 100_000;
/// New writes are refused while earlier ones have waited this long for room on the links.
const QUEUED_MAX: Duration = Duration::from_secs(10);

/// A write whose client waits until several replicas have it.
#[derive(Clone, Debug, Serialize)]
pub(in crate::replica) struct PendingWrite {
    reply: Reply,
    quorum: Quorum,
    /// The parts that have too few copies.
    parts: Vec<MarkNumber>,
    /// What is known once all parts have their copies.
    proves: Option<CopiedTombstones>,
    /// Set while a write of a majority may still need a repair.
    #[serde(skip)]
    attempt: Option<Box<Attempt>>,
}

/// The changes of a write that travel in one message.
#[derive(Clone, Debug, Serialize)]
pub(in crate::replica) struct Part {
    write: CommandId,
    changes: Vec<Change>,
    created: Time,
    deliveries: Deliveries,
}

impl Part {
    /// The number of replicas that have it, this one included.
    fn copies(&self) -> u32 {
        self.deliveries.copies()
    }
}

impl Replica {
    /// Carries out a write, and answers when `copies` replicas have it on disk. A read becomes a quorum read.
    pub(in crate::replica) fn write_copies(
        &mut self,
        id: CommandId,
        command: Command,
        copies: u32,
        cx: &mut Context<'_, Self>,
    ) {
        let replicas = self.others.len() as u32 + 1;
        let quorum = Quorum { copies, is_named: true };
        let refusal = match &command {
            _ if copies > replicas => Some(Refusal::TooManyCopies { copies, replicas }),
            nested if nested.has_copies() => Some(Refusal::Busy),
            _ if copies <= 1 => return self.command(id, command, cx),
            read if read.is_read() => return self.read_copies(id, command, quorum, cx),
            write if self.is_overloaded(write, copies, cx.now) => Some(Refusal::Busy),
            _ => None,
        };
        if let Some(refusal) = refusal {
            return cx.reply_now(id, Reply::Refused(refusal));
        }
        self.carry_out(id, command, quorum, false, cx);
    }

    /// Executes a write, and sends it to the members. `has_fetched` says that a majority was just asked for its document.
    pub(super) fn carry_out(
        &mut self,
        id: CommandId,
        command: Command,
        quorum: Quorum,
        has_fetched: bool,
        cx: &mut Context<'_, Self>,
    ) {
        let copies = quorum.copies;
        let is_majority = 2 * copies as usize > self.others.len() + 1;
        let is_repaired = is_majority && self.is_mended && self.config.parameters.method != Method::Overwrite;
        let mut attempt = is_repaired.then(|| Box::new(Attempt::of(&command, &self.store)));
        let target = Target::of(&command);
        let earlier = target.as_ref().map(|target| self.earlier_deletions(target, copies));
        self.unsent = Some(earlier.unwrap_or_default());
        let outcome = self.execute(command, cx);
        let changes = self.unsent.take().unwrap_or_default();
        let reply = match outcome {
            Ok(reply) => reply,
            // This replica may only lack a write that a majority has.
            Err(
                Refusal::NoSuchDocument
                | Refusal::NoSuchCollection
                | Refusal::HasChanged
                | Refusal::DocumentExists
                | Refusal::CollectionExists,
            ) if !has_fetched && let Some(attempt) = attempt.take() => {
                let document = document_of(&attempt.command);
                return self.fetch_for(id, document, Some(attempt.command), quorum, cx);
            }
            // These tell a client that nothing is left to delete.
            Err(gone @ (Refusal::NoSuchDocument | Refusal::NoSuchCollection | Refusal::HasChanged))
                if target.is_some() =>
            {
                Reply::Refused(gone)
            }
            Err(refusal) => return cx.reply_now(id, Reply::Refused(refusal)),
        };
        if changes.is_empty() {
            return cx.reply(id, reply);
        }
        let proves = match target {
            Some(Target::Matching(collection)) => {
                Some(CopiedTombstones { collection, copies, arrival: self.store.arrivals() })
            }
            _ => None,
        };
        let mut attempt = attempt.filter(|_| !matches!(reply, Reply::Refused(_)));
        attempt.iter_mut().for_each(|attempt| attempt.written.clone_from(&changes));
        self.replicate(id, PendingWrite { reply, quorum, parts: Vec::new(), proves, attempt }, changes, cx);
    }

    fn replicate(
        &mut self,
        id: CommandId,
        write: PendingWrite,
        changes: Vec<Change>,
        cx: &mut Context<'_, Self>,
    ) {
        let parts = split(changes).into_iter().map(|changes| self.queue_part(id, changes, cx.now)).collect();
        self.pending.insert(id, PendingWrite { parts, ..write });
        for member in self.others.to_vec() {
            self.send_parts(member, cx);
        }
        cx.set(Timer::Copies(id), TICK);
    }

    /// Whether a new write would have to wait for too long.
    pub(super) fn is_overloaded(&self, write: &Command, copies: u32, now: Time) -> bool {
        // Each of these may hold all tombstones of its collection.
        if matches!(write, Command::DeleteMatching { .. }) && self.held_changes() > HELD_CHANGES_MAX {
            return true;
        }
        let is_crowded = |member: &NodeId| {
            let Some(channel) = self.channels.get(member) else { return false };
            let oldest = channel.backlog().queue.first().and_then(|number| self.parts.get(number));
            oldest.is_some_and(|part| now.since(part.created) > QUEUED_MAX)
        };
        let free = self.others.len() - self.others.iter().filter(is_crowded).count();
        self.pending.len() >= WAITING_MAX || free + 1 < copies as usize
    }

    fn held_changes(&self) -> usize {
        self.parts.values().map(|part| part.changes.len()).sum()
    }

    fn queue_part(&mut self, write: CommandId, changes: Vec<Change>, now: Time) -> MarkNumber {
        let number = self.next_mark();
        let deliveries = Deliveries::to(self.others.as_slice());
        for member in self.others.iter() {
            self.channels.entry(member).or_default().backlog_mut().queue.insert(number);
        }
        self.parts.insert(number, Part { write, changes, created: now, deliveries });
        number
    }

    /// Sends a member as many waiting parts as its window allows.
    pub(in crate::replica) fn send_parts(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        while self.channel(member).has_room_for_copy(cx.now)
            && let Some(number) = self.channel(member).backlog_mut().queue.pop_first()
        {
            let part = self.parts.get(&number).expect("a queue holds only open parts");
            let is_attempt = self.pending.get(&part.write).is_some_and(|write| write.attempt.is_some());
            let write = WriteId { mark: number, asks_for_unseen: is_attempt };
            let end = self.transmit(member, Message::Keep { write, changes: part.changes.clone() }, cx);
            let delivery = self.delivery(number, member).expect("the part was queued for this member");
            delivery.on_sent(end, cx.now);
        }
    }

    /// Sends the open attempts over a new connection, ahead of its sessions. A member that has merged one from a session can no
    /// longer tell what that has replaced.
    pub(in crate::replica) fn resend_attempts(&mut self, member: NodeId, cx: &mut Context<'_, Self>) {
        let attempts = self.pending.values().filter(|write| write.attempt.is_some());
        let numbers: Vec<MarkNumber> = attempts.flat_map(|write| &write.parts).copied().collect();
        for number in numbers {
            if self.delivery(number, member).is_some_and(|it| it.stage != Stage::Confirmed) {
                self.channel(member).backlog_mut().queue.insert(number);
                self.send_parts(member, cx);
            }
        }
    }

    fn delivery(&mut self, part: MarkNumber, member: NodeId) -> Option<&mut Delivery> {
        self.parts.get_mut(&part)?.deliveries.by_member.get_mut(&member)
    }

    /// Retransmits what is lost, or answers with what is known.
    pub(in crate::replica) fn check_write(&mut self, id: CommandId, cx: &mut Context<'_, Self>) {
        let Some(write) = self.pending.get(&id) else { return };
        let quorum = write.quorum;
        let failed = write.parts.clone().into_iter().find(|number| !self.check_part(*number, quorum, cx.now));
        if let Some(failed) = failed {
            let Some(write) = self.pending.remove(&id) else { return };
            self.note_silent(&self.parts.get(&failed).expect("the part is open").deliveries.clone());
            let have = self.abandon(&write);
            return cx.reply(id, quorum.reply_without(write.reply, have));
        }
        for member in self.others.to_vec() {
            self.send_parts(member, cx);
            self.probe(member, cx);
        }
        cx.set(Timer::Copies(id), TICK);
    }

    /// Queues a part again for the members that have lost it. Returns whether it may still get its copies.
    fn check_part(&mut self, number: MarkNumber, quorum: Quorum, now: Time) -> bool {
        let may_reach = self.may_reach(quorum);
        let part = self.parts.get_mut(&number).expect("a pending write lists only open parts");
        let mut possible = 1;
        for (member, delivery) in part.deliveries.by_member.iter_mut() {
            let channel = self.channels.get_mut(member).expect("a delivery has a channel");
            if delivery.check(channel, quorum, now) {
                channel.backlog_mut().queue.insert(number);
            }
            possible += u32::from(delivery.may_succeed(channel, quorum.patience(channel), now));
        }
        possible >= quorum.copies || may_reach && now.since(part.created) < quorum.grace()
    }

    /// Takes a write of a member, and confirms it when it is on disk.
    pub(in crate::replica) fn on_keep(
        &mut self,
        from: NodeId,
        write: WriteId,
        changes: Vec<Change>,
        cx: &mut Context<'_, Self>,
    ) {
        // The sender gives these changes to all members itself, so nobody passes them on.
        if write.asks_for_unseen && self.is_mended {
            self.keep_attempt(from, write, changes, cx);
        } else if self.merge_changes(from, changes, cx).is_whole {
            cx.send(from, Message::Kept { write });
        }
    }

    /// Handles a confirmation that comes with states which this replica had not seen.
    pub(in crate::replica) fn on_unseen_writes(
        &mut self,
        from: NodeId,
        number: MarkNumber,
        unseen: Vec<Change>,
        cx: &mut Context<'_, Self>,
    ) {
        if let Some(id) = self.parts.get(&number).map(|part| part.write) {
            // What this replica cannot merge may be the very write that its own must exceed.
            if !self.merge_changes(from, unseen.clone(), cx).is_whole {
                return;
            }
            let attempt = self.pending.get_mut(&id).and_then(|write| write.attempt.as_mut());
            attempt.into_iter().for_each(|attempt| attempt.unseen.extend_from_slice(&unseen));
        }
        if self.channel(from).has_mark(number) || self.parts.contains_key(&number) {
            self.on_kept(from, number, cx);
        }
    }

    /// Records that a member has a part on disk.
    pub(in crate::replica) fn confirm_part(
        &mut self,
        from: NodeId,
        number: MarkNumber,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(part) = self.parts.get_mut(&number) else { return };
        if !part.deliveries.confirm(from) {
            return;
        }
        let (id, copies) = (part.write, part.copies());
        // A late confirmation saves the retransmission.
        self.channel(from).backlog_mut().queue.remove(&number);
        let write = self.pending.get_mut(&id).expect("an open part belongs to a pending write");
        if copies < write.quorum.copies {
            return;
        }
        write.parts.retain(|other| *other != number);
        let is_complete = write.parts.is_empty();
        self.close_part(number);
        if is_complete && let Some(mut write) = self.pending.remove(&id) {
            write.proves.take().into_iter().for_each(|copied| self.note_copied(copied));
            if let Some(attempt) = write.attempt.take().filter(|attempt| !attempt.unseen.is_empty()) {
                match self.repair(&attempt, &mut write.reply, cx) {
                    None => write.reply = write.quorum.reply_without(write.reply, 1),
                    Some(changes) if changes.is_empty() => {}
                    Some(changes) => return self.replicate(id, write, changes, cx),
                }
            }
            cx.cancel(Timer::Copies(id));
            cx.reply(id, write.reply);
        }
    }

    /// Forgets a part. The members that have not got it catch up by a session.
    fn close_part(&mut self, number: MarkNumber) {
        let Some(part) = self.parts.remove(&number) else { return };
        for member in part.deliveries.by_member.keys() {
            if let Some(channel) = self.channels.get_mut(member)
                && channel.backlog_mut().queue.remove(&number)
            {
                channel.fall_behind(&part.changes);
            }
        }
    }

    /// Forgets the parts of a write, and returns the number of replicas that have all of it.
    fn abandon(&mut self, write: &PendingWrite) -> u32 {
        let have = write.parts.iter().filter_map(|number| self.parts.get(number)).map(Part::copies).min();
        write.parts.iter().for_each(|number| self.close_part(*number));
        have.unwrap_or(1)
    }

    /// Stops sending to those who have left, and counting their copies.
    pub(in crate::replica) fn forget_former_members(&mut self) {
        self.channels.retain(|member, _| self.others.contains(*member));
        for part in self.parts.values_mut() {
            part.deliveries.retain(self.others.as_slice());
        }
        for read in self.reads.values_mut() {
            read.deliveries.retain(self.others.as_slice());
        }
        self.copied_tombstones.clear();
    }

    /// Answers the writes that wait, because the disk of this replica is full. They stay, but may be on no disk, so all of them fail.
    pub(in crate::replica) fn give_up_pending(&mut self, cx: &mut Context<'_, Self>) {
        for (id, write) in std::mem::take(&mut self.pending) {
            cx.cancel(Timer::Copies(id));
            let have = self.abandon(&write) - 1;
            cx.reply_now(id, Reply::FewerCopies { have, copies: write.quorum.copies });
        }
    }
}

/// Divides changes into parts of the size of a batch.
fn split(changes: Vec<Change>) -> Vec<Vec<Change>> {
    let mut parts: Vec<Vec<Change>> = Vec::new();
    let mut last_bytes = 0;
    for change in changes {
        let bytes = match &change {
            Change::Document { state, .. } => state.as_bytes().len(),
            Change::Collection { .. } => 0,
        };
        last_bytes += bytes;
        match parts.last_mut() {
            Some(last) if last.len() < BATCH_MAX && last_bytes <= BATCH_BYTES => last.push(change),
            _ => {
                parts.push(vec![change]);
                last_bytes = bytes;
            }
        }
    }
    parts
}
