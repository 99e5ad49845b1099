//! Reads of a document that a client wants from several replicas.
//!
//! The replica that gets the command is the coordinator. It fetches the document from all members, and merges each answer into its
//! own store. Once enough have answered, it reads from that store. Comparing versions would not do: each of two replicas may lack
//! another field. Later answers are dropped, and no other replica is repaired.

use seedbed_contract::{CommandId, Context, NodeId, Time, Wire};
use serde::Serialize;

use super::copies::WAITING_MAX;
use super::delivery::{Deliveries, Delivery, Stage, TICK};
use super::majority::Quorum;
use super::matching::Matches;
use crate::reconcile::Method;
use crate::replica::flow::channel::LONG;
use crate::replica::messages::{Command, Message, QuorumRequest, Reply, SessionId, Timer};
use crate::replica::{MAJORITIES_SINCE, Replica, commands, fingerprint};
use crate::store::{Change, Store};
use crate::{DocumentId, DocumentState, Name, Refusal, Stamp};

/// A read whose client waits until several replicas have answered.
#[derive(Clone, Debug, Serialize)]
pub(in crate::replica) struct PendingRead {
    command: CommandId,
    collection: Name,
    document: DocumentId,
    quorum: Quorum,
    began: Time,
    pub(super) deliveries: Deliveries,
    /// The write that is carried out in the place of the read.
    #[serde(skip)]
    write: Option<Box<Command>>,
    /// Set if the write deletes by content. These documents are then asked for.
    #[serde(skip)]
    matches: Option<Matches>,
    /// While the disk is full, the answers are merged into this copy of the document.
    #[serde(skip)]
    excerpt: Option<Box<Store>>,
}

impl PendingRead {
    /// The number of replicas that have answered, this one included.
    fn answers(&self) -> u32 {
        self.deliveries.copies()
    }

    /// What the client has asked for.
    fn into_command(self) -> Command {
        self.write
            .map_or(Command::GetDocument { collection: self.collection, id: self.document }, |write| *write)
    }
}

impl Replica {
    /// Begins a read that needs the answers of a named number of replicas.
    pub(in crate::replica) fn read_copies(
        &mut self,
        id: CommandId,
        command: Command,
        quorum: Quorum,
        cx: &mut Context<'_, Self>,
    ) {
        debug_assert!(quorum.copies > 1, "one replica needs no quorum");
        // This is the only refusal that carries its own reason.
        let unsupported = |reason: &str| Reply::Refused(Refusal::BadJson(reason.into()));
        let Command::GetDocument { collection, id: document } = command else {
            return cx.reply_now(id, unsupported("only a single document can be read from several replicas"));
        };
        if self.config.parameters.method == Method::Overwrite {
            let reason = "replicas with `method = \"overwrite\"` do not merge, so they have no quorum reads";
            return cx.reply_now(id, unsupported(reason));
        }
        self.fetch_for(id, (collection, document), None, quorum, cx);
    }

    /// Asks the members for a document. Then it reads that, or carries out the write.
    pub(super) fn fetch_for(
        &mut self,
        id: CommandId,
        (collection, document): (Name, DocumentId),
        write: Option<Command>,
        quorum: Quorum,
        cx: &mut Context<'_, Self>,
    ) {
        let finds_matches = !quorum.is_named && cx.version >= MAJORITIES_SINCE;
        let matches = write.as_ref().filter(|_| finds_matches).and_then(|write| self.matches_of(write));
        let (began, deliveries) = (cx.now, Deliveries::to(self.others.as_slice()));
        let write = write.map(Box::new);
        let kept = self.readable_store().ok().filter(|_| self.is_full);
        let excerpt = kept.map(|kept| Box::new(kept.excerpt(&collection, document)));
        self.begin_read(
            PendingRead {
                command: id,
                collection,
                document,
                quorum,
                began,
                deliveries,
                write,
                matches,
                excerpt,
            },
            cx,
        );
    }

    fn begin_read(&mut self, pending: PendingRead, cx: &mut Context<'_, Self>) {
        if self.reads.len() >= WAITING_MAX || pending.matches.as_ref().is_some_and(Matches::are_too_many) {
            return match pending.quorum.is_named {
                true => cx.reply_now(pending.command, Reply::Refused(Refusal::Busy)),
                false => self.carry_out_alone(pending.command, pending.into_command(), cx),
            };
        }
        // No other life has this number, so each answer to it was sent after the read began.
        let read = SessionId { opener: self.me, number: self.next_mark() };
        self.reads.insert(read, pending);
        self.fetch(read, &self.others.to_vec(), cx);
        cx.set(Timer::Answer(read), TICK);
    }

    fn fetch(&mut self, read: SessionId, members: &[NodeId], cx: &mut Context<'_, Self>) {
        let request = self.read_request(read);
        let bytes = request.size();
        for &member in members {
            let end = if bytes >= LONG {
                self.transmit(member, request.clone(), cx)
            } else {
                // The request promises nothing, so it need not wait for the disk.
                cx.send_now(member, request.clone());
                self.channel(member).note_sent(bytes)
            };
            self.read_delivery(read, member).expect("the read has asked this member").on_sent(end, cx.now);
        }
    }

    fn read_request(&self, read: SessionId) -> Message {
        let PendingRead { collection, document, matches, excerpt, .. } =
            self.reads.get(&read).expect("the read is pending");
        if let Some(matches) = matches {
            return Message::MatchingRead { read, request: self.matching_request(collection, matches) };
        }
        let (store, catalogue) =
            excerpt.as_deref().map_or((&self.store, self.catalogue), |it| (it, fingerprint(it)));
        let known = store.state(collection.as_str(), *document).map(DocumentState::hash);
        let epoch = store.collection_state(collection).map_or(Stamp::ZERO, |state| state.epoch);
        let collection = collection.clone();
        let request = QuorumRequest { collection, epoch, catalogue, document: *document, known };
        Message::QuorumRead { read, request }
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
        self.answer_read(from, read, (&collection, catalogue), [(document, known)], cx);
    }

    /// Sends the states of these documents, unless they have the hash that the coordinator knows.
    pub(super) fn answer_read(
        &mut self,
        from: NodeId,
        read: SessionId,
        (collection, catalogue): (&Name, u64),
        documents: impl IntoIterator<Item = (DocumentId, Option<[u8; 32]>)>,
        cx: &mut Context<'_, Self>,
    ) {
        let Ok((store, own_catalogue)) = self.readable() else { return };
        let mut changes = Vec::new();
        if let Some(state) = store.collection_state(collection) {
            // The creation or deletion of the collection is a write that the coordinator may lack, too.
            if catalogue != own_catalogue {
                changes.push(Change::Collection { name: collection.clone(), state: state.clone() });
            }
            changes.extend(documents.into_iter().filter_map(|(id, known)| {
                let own = store.state(collection.as_str(), id).filter(|own| Some(own.hash()) != known)?;
                Some(Change::Document {
                    collection: collection.clone(),
                    epoch: state.epoch,
                    id,
                    state: own.clone(),
                })
            }));
        }
        let has_many = changes.len() > 2;
        let answer = Message::QuorumAnswer { read, changes };
        let bytes = answer.size();
        // A link takes no longer message. Without an answer, the deletion by content stays unconfirmed.
        if has_many && bytes > self.store.limits().merged_state_bytes.into() {
            return;
        }
        let is_long = bytes >= LONG;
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
        if !self.merge_answer(from, read, changes, cx) {
            return self.on_fetch_refused(from, read);
        }
        self.reads.get_mut(&read).expect("merging ends no read").deliveries.confirm(from);
        if self.reads.get(&read).is_some_and(|pending| pending.answers() >= pending.quorum.copies)
            && let Some(pending) = self.reads.remove(&read)
        {
            cx.cancel(Timer::Answer(read));
            self.finish_read(pending, cx);
        }
    }

    /// Returns whether all changes are merged.
    fn merge_answer(
        &mut self,
        from: NodeId,
        read: SessionId,
        mut changes: Vec<Change>,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        if !self.is_full {
            return self.merge_changes(from, changes, cx).is_whole;
        }
        changes.retain(|change| {
            !matches!(change, Change::Document { collection, id, state, .. } if self.has_returned(collection, *id, state))
        });
        let wall = self.accepting_clock(cx);
        let excerpt = self.reads.get_mut(&read).and_then(|pending| pending.excerpt.as_mut());
        excerpt.is_some_and(|excerpt| changes.iter().all(|change| excerpt.apply(change, wall).is_ok()))
    }

    fn finish_read(&mut self, mut pending: PendingRead, cx: &mut Context<'_, Self>) {
        if let (Some(asked), Some(write)) = (&pending.matches, &pending.write)
            && !asked.is_second_round
            && let Some(mut matches) = self.matches_of(write).filter(|matches| !asked.include(matches))
        {
            matches.is_second_round = true;
            let (matches, deliveries) = (Some(matches), Deliveries::to(self.others.as_slice()));
            return self.begin_read(PendingRead { began: cx.now, deliveries, matches, ..pending }, cx);
        }
        let (id, quorum, excerpt) = (pending.command, pending.quorum, pending.excerpt.take());
        if self.is_current && !self.is_full && pending.write.is_none() {
            self.disk.last_read = Some(Box::new(pending.clone()));
        }
        match pending.into_command() {
            // Also "no such document" waits for the disk: it may rest on a tombstone that has just arrived.
            get if get.is_read() => {
                let reply = commands::read(excerpt.as_deref().unwrap_or(&self.store), get);
                self.reply_when_durable(id, reply.unwrap_or_else(Reply::Refused), cx);
            }
            write => self.carry_out(id, write, quorum, true, cx),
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
        let quorum = self.reads.get(&read).expect("the read is pending").quorum;
        let may_reach = self.may_reach(quorum);
        let pending = self.reads.get_mut(&read).expect("the read is pending");
        let mut possible = 1;
        let (mut lost, mut silent) = (Vec::new(), Vec::new());
        for (&member, delivery) in pending.deliveries.by_member.iter_mut() {
            let channel = self.channels.get(&member).expect("a delivery has a channel");
            if delivery.check(channel, quorum, cx.now) {
                lost.push(member);
            }
            if !matches!(delivery.stage, Stage::Confirmed | Stage::Refused) {
                silent.push(member);
            }
            possible += u32::from(delivery.may_succeed(channel, quorum.patience_of_read(channel), cx.now));
        }
        let is_hopeless = silent.is_empty() || !may_reach || cx.now.since(pending.began) >= quorum.grace();
        if possible < quorum.copies && is_hopeless {
            let Some(pending) = self.reads.remove(&read) else { return };
            self.note_silent(&pending.deliveries);
            if !quorum.is_named {
                return self.carry_out_alone(pending.command, pending.into_command(), cx);
            }
            let (have, copies) = (pending.answers(), quorum.copies);
            let PendingRead { command, write, .. } = pending;
            return match write.map(|write| *write) {
                // The members answer, but not to this: they may run a release without quorum reads.
                Some(write) if silent.is_empty() => self.carry_out(command, write, quorum, true, cx),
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

    /// Begins the reads that wait again, because the disk has become full or has room again. That changes where their answers go.
    pub(in crate::replica) fn restart_reads(&mut self, cx: &mut Context<'_, Self>) {
        let dropped = self.disk.last_read.take().map(|pending| *pending);
        let waiting =
            std::mem::take(&mut self.reads).into_iter().map(|(read, pending)| (Some(read), pending));
        for (read, pending) in waiting.chain(dropped.map(|pending| (None, pending))) {
            read.into_iter().for_each(|read| cx.cancel(Timer::Answer(read)));
            if pending.write.is_some() || self.readable_store().is_err() {
                cx.reply_now(pending.command, Reply::Refused(Refusal::NoRoom));
            } else {
                self.fetch_for(
                    pending.command,
                    (pending.collection, pending.document),
                    None,
                    pending.quorum,
                    cx,
                );
            }
        }
    }
}
