//! Reads of a document that a client wants from several replicas.
//!
//! The replica that gets the command is the coordinator. It fetches the document from all members, and merges each answer into its
//! own store. Once enough have answered, it reads from that store. Comparing versions would not do: each of two replicas may lack
//! another field. Later answers are dropped, and no other replica is repaired.

use seedbed_contract::{CommandId, Context, NodeId, Time, Wire};
use serde::Serialize;

use super::copies::WAITING_MAX;
use super::delivery::{Deliveries, Delivery, Stage, TICK};
use crate::reconcile::Method;
use crate::replica::Replica;
use crate::replica::flow::channel::{LONG, PATIENCE};
use crate::replica::messages::{Command, Message, QuorumRequest, Reply, SessionId, Timer};
use crate::store::Change;
use crate::{DocumentId, DocumentState, Name, Refusal, Stamp};

/// A read whose client waits until several replicas have answered.
#[derive(Clone, Debug, Serialize)]
pub(in crate::replica) struct PendingRead {
    command: CommandId,
    collection: Name,
    document: DocumentId,
    /// The number of replicas that must answer, this one included.
    copies: u32,
    began: Time,
    pub(super) deliveries: Deliveries,
    /// The write that is tried again in the place of the read.
    #[serde(skip)]
    write: Option<Box<Command>>,
}

impl PendingRead {
    /// The number of replicas that have answered, this one included.
    fn answers(&self) -> u32 {
        self.deliveries.copies()
    }
}

impl Replica {
    /// Begins a read that needs the answers of `copies` replicas.
    pub(in crate::replica) fn read_copies(
        &mut self,
        id: CommandId,
        command: Command,
        copies: u32,
        cx: &mut Context<'_, Self>,
    ) {
        debug_assert!(copies > 1, "one replica needs no quorum");
        // This is the only refusal that carries its own reason.
        let unsupported = |reason: &str| Reply::Refused(Refusal::BadJson(reason.into()));
        let Command::GetDocument { collection, id: document } = command else {
            return cx.reply_now(id, unsupported("only a single document can be read from several replicas"));
        };
        if self.config.parameters.method == Method::Overwrite {
            let reason = "replicas with `method = \"overwrite\"` do not merge, so they have no quorum reads";
            return cx.reply_now(id, unsupported(reason));
        }
        self.fetch_for(id, (collection, document), None, copies, cx);
    }

    /// Asks the members for a document. Then it reads that, or tries a refused write again.
    pub(super) fn fetch_for(
        &mut self,
        id: CommandId,
        (collection, document): (Name, DocumentId),
        write: Option<Command>,
        copies: u32,
        cx: &mut Context<'_, Self>,
    ) {
        if self.reads.len() >= WAITING_MAX {
            return cx.reply_now(id, Reply::Refused(Refusal::Busy));
        }
        // No other life has this number, so each answer to it was sent after the read began.
        let read = SessionId { opener: self.me, number: self.next_mark() };
        let members = self.others.to_vec();
        let deliveries = Deliveries::to(&members);
        self.reads.insert(
            read,
            PendingRead {
                command: id,
                collection,
                document,
                copies,
                began: cx.now,
                deliveries,
                write: write.map(Box::new),
            },
        );
        self.fetch(read, &members, cx);
        cx.set(Timer::Answer(read), TICK);
    }

    fn fetch(&mut self, read: SessionId, members: &[NodeId], cx: &mut Context<'_, Self>) {
        let PendingRead { collection, document, .. } = self.reads.get(&read).expect("the read is pending");
        let known = self.store.state(collection.as_str(), *document).map(DocumentState::hash);
        let epoch = self.indexes.get(collection).map_or(Stamp::ZERO, |index| index.epoch);
        let (collection, catalogue) = (collection.clone(), self.catalogue);
        let request = QuorumRequest { collection, epoch, catalogue, document: *document, known };
        let request = Message::QuorumRead { read, request };
        let bytes = request.size();
        for &member in members {
            let end = self.channel(member).note_sent(bytes);
            // The request promises nothing, so it need not wait for the disk.
            cx.send_now(member, request.clone());
            self.read_delivery(read, member).expect("the read has asked this member").on_sent(end, cx.now);
        }
    }

    fn read_delivery(&mut self, read: SessionId, member: NodeId) -> Option<&mut Delivery> {
        self.reads.get_mut(&read)?.deliveries.by_member.get_mut(&member)
    }

    /// Sends a coordinator what this replica has of a document: its state, its tombstone, or nothing.
    pub(in crate::replica) fn on_quorum_read(
        &mut self,
        from: NodeId,
        read: SessionId,
        request: QuorumRequest,
        cx: &mut Context<'_, Self>,
    ) {
        let QuorumRequest { collection, catalogue, document, known, .. } = request;
        let mut changes = Vec::new();
        if let Some((_, state)) = self.store.collection_states().find(|(name, _)| **name == collection) {
            // The creation or deletion of the collection is a write that the coordinator may lack, too.
            if catalogue != self.catalogue {
                changes.push(Change::Collection { name: collection.clone(), state: state.clone() });
            }
            let own = self.store.state(collection.as_str(), document).filter(|own| Some(own.hash()) != known);
            let epoch = state.epoch;
            changes.extend(own.map(|own| Change::Document {
                collection: collection.clone(),
                epoch,
                id: document,
                state: own.clone(),
            }));
        }
        let answer = Message::QuorumAnswer { read, changes };
        let is_long = answer.size() >= LONG;
        if is_long && !self.channel(from).has_room_for_answer(cx.now) {
            // The coordinator asks again. By then, an earlier answer may have given it the same state.
            return self.probe(from, cx);
        }
        let end = self.transmit(from, answer, cx);
        if is_long {
            self.channel(from).long_answer_end = end;
        }
    }

    /// Merges the answer of a member, and reads once there are enough.
    pub(in crate::replica) fn on_quorum_answer(
        &mut self,
        from: NodeId,
        read: SessionId,
        changes: Vec<Change>,
        cx: &mut Context<'_, Self>,
    ) {
        if self.read_delivery(read, from).is_none() {
            return;
        }
        // What this replica cannot merge may be the very write that the client must see.
        if !self.merge_changes(from, changes, cx).is_whole {
            return self.on_fetch_refused(from, read);
        }
        self.reads.get_mut(&read).expect("merging ends no read").deliveries.confirm(from);
        if self.reads.get(&read).is_some_and(|pending| pending.answers() >= pending.copies)
            && let Some(PendingRead { command, collection, document, copies, write, .. }) =
                self.reads.remove(&read)
        {
            cx.cancel(Timer::Answer(read));
            if let Some(write) = write {
                return self.carry_out(command, *write, copies, true, cx);
            }
            let found = self.read(Command::GetDocument { collection, id: document });
            // Also "no such document" waits for the disk: it may rest on a tombstone that has just arrived.
            cx.reply(command, found.unwrap_or_else(Reply::Refused));
        }
    }

    /// Stops asking a member that cannot serve this read. It does nothing if the number is that of a session.
    pub(in crate::replica) fn on_fetch_refused(&mut self, from: NodeId, read: SessionId) {
        if let Some(delivery) = self.read_delivery(read, from).filter(|it| it.stage != Stage::Confirmed) {
            delivery.stage = Stage::Refused;
        }
    }

    /// Retransmits the requests that are lost, or gives up.
    pub(in crate::replica) fn check_read(&mut self, read: SessionId, cx: &mut Context<'_, Self>) {
        let pending = self.reads.get_mut(&read).expect("the read is pending");
        let mut possible = 1;
        let (mut lost, mut silent) = (Vec::new(), Vec::new());
        for (&member, delivery) in pending.deliveries.by_member.iter_mut() {
            let channel = self.channels.get(&member).expect("a delivery has a channel");
            if delivery.check(channel, cx.now) {
                lost.push(member);
            }
            if !matches!(delivery.stage, Stage::Confirmed | Stage::Refused) {
                silent.push(member);
            }
            possible += u32::from(delivery.may_succeed(channel, cx.now));
        }
        // A member that was silent before the read may be back in a moment.
        let is_hopeless = silent.is_empty() || cx.now.since(pending.began) >= PATIENCE;
        if possible < pending.copies && is_hopeless {
            let have = pending.answers();
            let Some(PendingRead { command, copies, write, .. }) = self.reads.remove(&read) else { return };
            return match write.map(|write| *write) {
                // The members answer, but not to this: they may run a release without quorum reads.
                Some(write) if silent.is_empty() => self.carry_out(command, write, copies, true, cx),
                // Nothing is written, and the refusal may be wrong. A deletion may repeat one that this replica has.
                Some(write) if !write.is_deletion() => {
                    cx.reply_now(command, Reply::FewerCopies { have: 0, copies })
                }
                _ => cx.reply_now(command, Reply::FewerCopies { have, copies }),
            };
        }
        if !lost.is_empty() {
            self.fetch(read, &lost, cx);
        }
        silent.into_iter().for_each(|member| self.probe(member, cx));
        cx.set(Timer::Answer(read), TICK);
    }

    /// Refuses the reads that wait, because the disk of this replica is full. It could not keep what they merge.
    pub(in crate::replica) fn give_up_reads(&mut self, cx: &mut Context<'_, Self>) {
        for (read, pending) in std::mem::take(&mut self.reads) {
            cx.cancel(Timer::Answer(read));
            cx.reply_now(pending.command, Reply::Refused(Refusal::NoRoom));
        }
    }
}
