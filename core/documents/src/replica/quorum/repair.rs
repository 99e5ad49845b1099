//! Lets a write of a majority take effect, although its coordinator has missed an earlier one.
//!
//! The coordinator writes at once: that is the *attempt*. A member that has writes which the attempt had not seen confirms it with
//! its own state. Any two majorities share a replica, so the coordinator then has all that majorities had acknowledged before.
//!
//! If the attempt has had its effect on top of that, the write is done after one round trip. Otherwise, the coordinator writes
//! again, with a later stamp, and sends that to a majority. It asks nothing in this second round: what it still lacks is concurrent.
//!
//! An attempt cannot be taken back. So the coordinator refuses only one that the merge has dropped.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Context, Json, NodeId, Wire};

use crate::replica::messages::{Command, Message, Reply, SessionId};
use crate::replica::{Replica, WriteId};
use crate::store::{Change, Store, own_id};
use crate::{DocumentId, DocumentState, Name, Refusal, Stamp};

/// The first round of a write.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    pub(super) command: Command,
    /// The state that a patch has changed.
    before: Option<DocumentState>,
    pub(super) written: Vec<Change>,
    /// The states that members had before the attempt, if it does not cover them.
    pub(super) unseen: Vec<Change>,
}

/// The attempt to write one document.
struct DocumentAttempt<'a> {
    collection: &'a Name,
    id: DocumentId,
    /// The epoch of the collection.
    epoch: Stamp,
    stamp: Stamp,
    before: Option<&'a DocumentState>,
    after: &'a DocumentState,
    unseen: &'a [&'a DocumentState],
}

/// What is left to do for a document.
enum Repair {
    Nothing,
    /// A concurrent write has replaced the attempt. A majority must have that one.
    Spread,
    Write(Command),
    Refuse(Refusal),
    /// A later write has dropped the attempt, and may or may not have built on it.
    Unknown,
}

impl Attempt {
    pub(super) fn of(command: &Command, store: &Store) -> Self {
        let before = match command {
            Command::UpdateDocument { collection, id, .. } => store.state(collection.as_str(), *id).cloned(),
            _ => None,
        };
        Self { command: command.clone(), before, written: Vec::new(), unseen: Vec::new() }
    }

    /// A command for each document that the reply names.
    fn commands(&self, reply: &Reply) -> OrderedMap<DocumentId, Command> {
        match (&self.command, reply) {
            (Command::WriteDocuments { collection, documents }, Reply::WrittenEach(ids)) => {
                let put = |(id, (_, body)): (&Result<DocumentId, Refusal>, &(_, Json))| {
                    let id = *id.as_ref().ok()?;
                    Some((id, put(collection, id, body)))
                };
                ids.iter().zip(documents).filter_map(put).collect()
            }
            (Command::DeleteMatching { .. }, Reply::Deleted { ids, .. }) => {
                ids.iter().filter_map(|id| Some((id.parse().ok()?, self.command.clone()))).collect()
            }
            (command, Reply::Written { id, .. }) => [(*id, command.clone())].into_iter().collect(),
            (command, _) => [(document_of(command).1, command.clone())].into_iter().collect(),
        }
    }
}

/// The document that a write is about. For other writes, it is any of their collection.
pub(super) fn document_of(command: &Command) -> (Name, DocumentId) {
    match command {
        Command::PutDocument { collection, id, .. }
        | Command::UpdateDocument { collection, id, .. }
        | Command::DeleteDocument { collection, id, .. } => (collection.clone(), *id),
        Command::AddDocument { collection, document } => {
            (collection.clone(), own_id(document).ok().flatten().unwrap_or_default())
        }
        Command::CreateCollection { collection, .. }
        | Command::DeleteCollection { collection }
        | Command::WriteDocuments { collection, .. }
        | Command::DeleteMatching { collection, .. } => (collection.clone(), DocumentId::default()),
        other => unreachable!("{other:?} is no write"),
    }
}

fn put(collection: &Name, id: DocumentId, body: &Json) -> Command {
    Command::PutDocument { collection: collection.clone(), id, document: body.clone(), expected: None }
}

impl Replica {
    /// Takes the attempt of a member, and confirms it with the states that it does not cover.
    pub(super) fn keep_attempt(
        &mut self,
        from: NodeId,
        write: WriteId,
        changes: Vec<Change>,
        cx: &mut Context<'_, Self>,
    ) {
        let own = |change: &Change| match change {
            Change::Document { collection, id, .. } => self.document_change(collection, *id),
            Change::Collection { .. } => None,
        };
        let before: Vec<Option<Change>> = changes.iter().map(own).collect();
        if !self.merge_changes(from, changes.clone(), cx).is_whole {
            return;
        }
        let mut unseen = Vec::new();
        for (change, before) in changes.iter().zip(before) {
            let (Change::Document { collection: name, .. } | Change::Collection { name, .. }) = change;
            let present = self.store.collection_state(name);
            let (is_collection_news, document) = match change {
                Change::Collection { state, .. } => {
                    // A second deletion must be later than each document that has outlived the first.
                    let left = self.store.entries(name.as_str()).filter(|(_, it)| it.is_alive());
                    let latest =
                        state.created.is_none().then(|| left.max_by_key(|(_, it)| it.version())).flatten();
                    (present != Some(state), latest.and_then(|(id, _)| self.document_change(name, id)))
                }
                Change::Document { epoch, .. } if present.is_some_and(|it| it.epoch > *epoch) => {
                    (true, before)
                }
                Change::Document { id, state, .. } => match self.store.state(name.as_str(), *id) {
                    Some(merged) if merged == state => continue,
                    // This life was deleted everywhere, so the coordinator has an old disk. A session will tell it.
                    None if state.is_alive() => return,
                    _ => (false, before),
                },
            };
            if is_collection_news && !matches!(unseen.first(), Some(Change::Collection { .. })) {
                unseen.splice(..0, self.collection_change(name));
            }
            unseen.extend(document);
        }
        if unseen.is_empty() {
            return cx.send(from, Message::Kept { write });
        }
        let is_short = unseen.len() <= 2;
        let answer =
            Message::QuorumAnswer { read: SessionId { opener: from, number: write.mark }, changes: unseen };
        // A link takes no longer message. Without a confirmation, the client learns that the outcome is unknown.
        if is_short || answer.size() <= self.store.limits().merged_state_bytes.into() {
            self.transmit(from, answer, cx);
        }
    }

    /// Repairs an attempt whose unseen writes are merged, and adjusts its reply. Returns the changes that a majority must have before
    /// that reply; none if the outcome is unknown.
    pub(super) fn repair(
        &mut self,
        attempt: &Attempt,
        reply: &mut Reply,
        cx: &mut Context<'_, Self>,
    ) -> Option<Vec<Change>> {
        let name = document_of(&attempt.command).0;
        let last = attempt.written.last()?;
        // The second round sends the states as they are at the end, so nothing needs a push.
        self.unsent = Some(Vec::new());
        let documents = match last {
            Change::Collection { state, .. } => {
                self.repair_collection(&name, attempt, state.version(), reply, cx)
            }
            Change::Document { .. } => self.repair_documents(&name, attempt, reply, cx),
        };
        self.unsent = None;
        let Some(documents) = documents? else { return Some(Vec::new()) };
        let documents = documents.into_iter().filter_map(|id| self.document_change(&name, id));
        Some(self.collection_change(&name).into_iter().chain(documents).collect())
    }

    /// Returns as [`repair_documents`](Self::repair_documents) does.
    fn repair_collection(
        &mut self,
        name: &Name,
        attempt: &Attempt,
        stamp: Stamp,
        reply: &mut Reply,
        cx: &mut Context<'_, Self>,
    ) -> Option<Option<Vec<DocumentId>>> {
        let created = self.store.collection_state(name)?.created.as_ref().map(|(stamp, _)| *stamp);
        if !attempt.command.is_deletion() {
            if created == Some(stamp) {
                return Some(None);
            }
            *reply = self.execute(attempt.command.clone(), cx).unwrap_or_else(Reply::Refused);
        } else if created.is_some() || self.count_documents(name) > 0 {
            self.accept_write(cx).ok()?;
            let record = self.store.begin_epoch(name.clone(), self.stamping_clock(cx));
            self.commit(record, cx);
        }
        Some(Some(Vec::new()))
    }

    /// Returns the documents for a second round, if one is needed. The outer `None` is an unknown outcome.
    fn repair_documents(
        &mut self,
        name: &Name,
        attempt: &Attempt,
        reply: &mut Reply,
        cx: &mut Context<'_, Self>,
    ) -> Option<Option<Vec<DocumentId>>> {
        let present = self.store.collection_state(name)?.epoch;
        let mut unseen: OrderedMap<DocumentId, Vec<&DocumentState>> = OrderedMap::new();
        for change in &attempt.unseen {
            if let Change::Document { epoch, id, state, .. } = change
                && *epoch == present
            {
                unseen.entry(*id).or_default().push(state);
            }
        }
        let mut commands = attempt.commands(reply);
        let mut repaired = Vec::new();
        // From the end, because only the last write of a document counts.
        for change in attempt.written.iter().rev() {
            let Change::Document { epoch, id, state: after, .. } = change else { continue };
            let Some(command) = commands.remove(id) else { continue };
            let writer = self.store.writer();
            let document = DocumentAttempt {
                collection: name,
                id: *id,
                epoch: *epoch,
                stamp: Stamp { time: after.seen().time(writer), writer },
                before: attempt.before.as_ref(),
                after,
                unseen: unseen.get(id).map_or(&[], Vec::as_slice),
            };
            match self.judge(&document, command, cx) {
                Repair::Nothing => continue,
                Repair::Unknown => return None,
                Repair::Spread => {}
                Repair::Refuse(refusal) => refuse(reply, &attempt.command, *id, refusal),
                Repair::Write(command) => match self.execute(command, cx) {
                    Ok(second) => {
                        adopt(reply, second, self.store.state(name.as_str(), *id)?.epoch() == after.epoch())
                    }
                    Err(refusal) if self.is_discarded(&document) => {
                        refuse(reply, &attempt.command, *id, refusal)
                    }
                    Err(_) => return None,
                },
            }
            repaired.push(*id);
        }
        Some((!repaired.is_empty()).then_some(repaired))
    }

    /// Whether a deletion of the collection has made the attempt void.
    fn is_discarded(&self, attempt: &DocumentAttempt<'_>) -> bool {
        let DocumentAttempt { collection, epoch, after, .. } = *attempt;
        self.store.collection_state(collection).is_some_and(|present| present.epoch != epoch)
            && self.store.in_present_epoch(collection, epoch, after).is_none_or(|left| !left.is_alive())
    }

    fn judge(
        &mut self,
        attempt: &DocumentAttempt<'_>,
        command: Command,
        cx: &mut Context<'_, Self>,
    ) -> Repair {
        let DocumentAttempt { collection, id, stamp, after, unseen, .. } = *attempt;
        if self.is_discarded(attempt) {
            return match command {
                Command::AddDocument { document, .. } if own_id(&document) == Ok(None) => {
                    Repair::Write(put(collection, id, &document))
                }
                Command::DeleteMatching { .. } => Repair::Refuse(Refusal::NoSuchDocument),
                command => Repair::Write(command),
            };
        }
        let is_deleted = self.store.collection_state(collection).is_some_and(|state| state.created.is_none());
        let left_of = |state| self.store.in_present_epoch(collection, attempt.epoch, state);
        let is_first = attempt.before.and_then(left_of).is_none_or(|before| !before.is_alive());
        if is_deleted || attempt.before.is_some() && is_first {
            // The attempt has outlived its collection. Its document may go if it exists only through the attempt.
            let left = left_of(after);
            let current = self.store.state(collection.as_str(), id);
            let is_own = is_first && current == left.as_ref()
                || current.is_some_and(|it| it.epoch() == stamp && it.version() == stamp);
            let wall = self.stamping_clock(cx);
            let Some(record) = is_own.then(|| self.store.delete_leftover(collection, id, wall)).flatten()
            else {
                return Repair::Unknown;
            };
            self.commit(record, cx);
            return Repair::Refuse(if is_deleted {
                Refusal::NoSuchCollection
            } else {
                Refusal::NoSuchDocument
            });
        }
        let merged = join(after, unseen.iter().copied());
        let seen = after.seen();
        // If the attempt has begun the present life, the other writes in that life have built on it.
        let is_first = merged.epoch() == stamp;
        if is_first || merged.seen().iter().all(|write| write.writer == stamp.writer || seen.covers(write)) {
            return Repair::Nothing;
        }
        let life = |state: &DocumentState| (state.epoch(), state.put_at(), state.is_alive());
        let current =
            self.store.state(collection.as_str(), id).filter(|current| life(current) == life(&merged));
        let Some(current) = current else { return Repair::Spread };
        let is_deletion = !after.is_alive();
        let is_dropped = match is_deletion {
            true => merged.is_alive(),
            false => merged.epoch() != after.epoch() || merged.put_at() > stamp || !merged.is_alive(),
        };
        let refuse = |refusal| match attempt.may_have_led_to(merged.epoch().max(merged.put_at())) {
            true => Repair::Unknown,
            false => Repair::Refuse(refusal),
        };
        // If updates win, even a put that loses brings a deleted document back. That is an effect, so it cannot be refused.
        let may_have_revived = !is_deletion
            && merged.epoch() == Stamp::ZERO
            && unseen.split_first().is_some_and(|(first, others)| {
                let known = join(first, others.iter().copied());
                !known.is_alive() || known.seen().covers(stamp)
            });
        let is_void = is_dropped && !may_have_revived;
        match command {
            _ if is_deletion && !is_dropped => Repair::Nothing,
            Command::DeleteMatching { .. }
            | Command::DeleteDocument { expected: Some(_), .. }
            | Command::PutDocument { expected: Some(_), .. }
            | Command::UpdateDocument { expected: Some(_), .. }
                if is_void =>
            {
                refuse(Refusal::HasChanged)
            }
            Command::AddDocument { .. } if is_void && merged.is_alive() => refuse(Refusal::DocumentExists),
            // A second put would undo a deletion that may have been meant for the first.
            Command::PutDocument { .. } | Command::AddDocument { .. }
                if !merged.is_alive() && attempt.may_have_led_to(merged.version()) =>
            {
                Repair::Unknown
            }
            Command::PutDocument { document, .. } | Command::AddDocument { document, .. } => {
                let is_intact =
                    !is_dropped && merged.body(id) == after.body(id) && merged.siblings().is_empty();
                if is_intact { Repair::Nothing } else { Repair::Write(put(collection, id, &document)) }
            }
            // If updates win, only a deletion that has seen the patch can have ended the document.
            Command::UpdateDocument { .. } if !merged.is_alive() && merged.epoch() == Stamp::ZERO => {
                Repair::Spread
            }
            Command::UpdateDocument { .. } if !merged.is_alive() => refuse(Refusal::NoSuchDocument),
            Command::UpdateDocument { patch, .. } => {
                self.correct(attempt, current, &patch).unwrap_or(Repair::Unknown)
            }
            deletion => Repair::Write(deletion),
        }
    }

    /// Compares the effect of a patch with the one that it would have had on the unseen states.
    fn correct(
        &self,
        attempt: &DocumentAttempt<'_>,
        current: &DocumentState,
        patch: &Json,
    ) -> Option<Repair> {
        let DocumentAttempt { collection, id, stamp, before, after, unseen, .. } = *attempt;
        let before = before?;
        let unpatched: Vec<_> =
            unseen.iter().map(|state| state.without_patch(stamp, before, after)).collect();
        let base = join(&before.without_patch(stamp, before, after), &unpatched);
        let wanted =
            self.store.try_patch((collection, id), &base, patch, self.conflicts.replaced_schema(collection));
        let Some(correction) = current.correction(&join(after, [&base]), &wanted.ok()?) else {
            return Some(Repair::Nothing);
        };
        Some(match correction.patch {
            _ if attempt.may_have_led_to(correction.latest_reset) => Repair::Unknown,
            patch if patch.as_str() == "{}" => Repair::Spread,
            patch => Repair::Write(Command::UpdateDocument {
                collection: collection.clone(),
                id,
                patch,
                expected: None,
            }),
        })
    }

    fn collection_change(&self, name: &Name) -> Option<Change> {
        Some(Change::Collection { name: name.clone(), state: self.store.collection_state(name)?.clone() })
    }

    fn document_change(&self, name: &Name, id: DocumentId) -> Option<Change> {
        let state = self.store.state(name.as_str(), id)?.clone();
        Some(Change::Document {
            collection: name.clone(),
            epoch: self.store.collection_state(name)?.epoch,
            id,
            state,
        })
    }
}

impl DocumentAttempt<'_> {
    /// Whether the writer of this stamp may have read the attempt. That takes a member that had the attempt before it answered.
    fn may_have_led_to(&self, write: Stamp) -> bool {
        let without_attempt =
            |state: &&DocumentState| state.seen().covers(write) && !state.seen().covers(self.stamp);
        write > self.stamp && !self.unseen.iter().any(without_attempt)
    }
}

fn join<'a>(first: &DocumentState, others: impl IntoIterator<Item = &'a DocumentState>) -> DocumentState {
    let mut joined = first.clone();
    others.into_iter().for_each(|other| _ = joined.join(other));
    joined
}

/// Changes a reply, because the write of one document is refused after all.
fn refuse(reply: &mut Reply, command: &Command, id: DocumentId, refusal: Refusal) {
    match reply {
        Reply::WrittenEach(results) => {
            results.iter_mut().filter(|it| **it == Ok(id)).for_each(|it| *it = Err(refusal.clone()));
        }
        Reply::Deleted { ids, .. } if matches!(command, Command::DeleteMatching { .. }) => {
            ids.retain(|name| name.parse() != Ok(id))
        }
        _ => *reply = Reply::Refused(refusal),
    }
}

/// Gives a reply the version and the stamp of the second write. `is_same_life` says that the attempt's epoch has stayed.
fn adopt(reply: &mut Reply, second: Reply, is_same_life: bool) {
    *reply = match (&*reply, second) {
        (Reply::WrittenEach(_), _) => return,
        (&Reply::Written { is_new: was_new, .. }, Reply::Written { id, version, stamp, is_new }) => {
            Reply::Written { id, version, stamp, is_new: is_new || was_new && is_same_life }
        }
        (_, second) => second,
    };
}
