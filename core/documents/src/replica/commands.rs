//! Handles the commands of clients.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{CommandId, Context, Json};

use super::messages::{Command, DocumentView, Reply, Version};
use super::{Flaw, Replica};
use crate::reconcile::Method;
use crate::store::{self, Change, Record, Store, WriteResult};
use crate::{DocumentId, DocumentState, Name, Pointer, Refusal, Stamp};

/// From this version of the protocol on, members read atomic fields.
const ATOMIC_SINCE: u16 = 4;
const NOT_UPGRADED: &str = "atomic fields need Seedbed 0.2.3 or later on all members, and this replica has not seen that yet: upgrade \
    and start the other members, or revoke those that are gone";

impl Replica {
    pub(super) fn command(&mut self, id: CommandId, command: Command, cx: &mut Context<'_, Self>) {
        let command = match command {
            Command::WriteCopies { command, copies } => return self.write_copies(id, *command, copies, cx),
            Command::Majority(command) => return self.ask_majority(id, *command, cx),
            local => local,
        };
        let answers_early = self.config.parameters.flaw == Flaw::AnswerEarly;
        let is_deletion = command.is_deletion();
        match self.execute(command, cx) {
            Ok(reply) if answers_early => cx.reply_now(id, reply),
            // The reply to a read also waits until everything that it has read is on disk.
            Ok(reply) => self.reply_when_durable(id, reply, cx),
            // A client takes "there is nothing to delete" for success, so an earlier deletion must be on disk.
            Err(refusal) if is_deletion => cx.reply(id, Reply::Refused(refusal)),
            Err(refusal) => cx.reply_now(id, Reply::Refused(refusal)),
        }
    }

    pub(super) fn execute(&mut self, command: Command, cx: &mut Context<'_, Self>) -> Result<Reply, Refusal> {
        if !command.is_read() {
            self.reviews.check_accepted()?;
            self.accept_write(cx)?;
            if !command.is_deletion() {
                self.check_memory()?;
            }
        }
        let wall = self.stamping_clock(cx);
        match command {
            Command::CreateCollection { collection, schema } => {
                if cx.version < ATOMIC_SINCE && schema.atomic_fields().next().is_some() {
                    return Err(Refusal::BadJson(NOT_UPGRADED.into()));
                }
                let record = self.create_collection(&collection, schema, wall)?;
                self.commit(record, cx);
                Ok(Reply::Done)
            }
            Command::DeleteCollection { collection } => {
                let record = self.store.delete_collection(collection.as_str(), wall)?;
                self.commit(record, cx);
                Ok(Reply::Done)
            }
            Command::AddDocument { collection, document } => {
                let fresh = DocumentId::new(wall, &mut cx.dice);
                let written = self.store.add(collection.as_str(), fresh, &document, wall)?;
                Ok(self.written(written, cx))
            }
            Command::WriteDocuments { collection, documents } => self.write_each(&collection, &documents, cx),
            Command::UpdateDocument { collection, id, patch, expected } => {
                let expected = expected.as_ref().map(|version| &version.0);
                let settled = self.settled(&collection, cx);
                let replaced = self.conflicts.replaced_schema(&collection);
                let written = self.store.collect_and_update(
                    (settled, replaced),
                    collection.as_str(),
                    id,
                    &patch,
                    expected,
                    wall,
                );
                let reply = written.map(|written| self.written(written, cx));
                // Also after a refusal, so that the next attempt finds room.
                self.hurry_if_crowded(&collection, id, cx);
                reply
            }
            Command::PutDocument { collection, id, document, expected } => {
                let expected = expected.as_ref().map(|version| &version.0);
                let written = self.store.put(collection.as_str(), id, &document, expected, wall)?;
                Ok(self.written(written, cx))
            }
            Command::DeleteDocument { collection, id, expected } => {
                let expected = expected.as_ref().map(|version| &version.0);
                let deleted = self.store.delete(collection.as_str(), id, expected, wall)?;
                Ok(self.deleted(vec![deleted], cx))
            }
            Command::DeleteMatching { collection, document } => {
                let deleted = self.store.delete_matching(collection.as_str(), &document, wall)?;
                Ok(self.deleted(deleted, cx))
            }
            other => read(self.readable_store()?, other),
        }
    }

    fn write_each(
        &mut self,
        collection: &Name,
        documents: &[(Option<DocumentId>, Json)],
        cx: &mut Context<'_, Self>,
    ) -> Result<Reply, Refusal> {
        if !self.store.collections().any(|(name, _)| name == collection) {
            return Err(Refusal::NoSuchCollection);
        }
        let wall = self.stamping_clock(cx);
        let mut write = |(id, document): &(Option<DocumentId>, Json)| {
            let written = match id {
                Some(id) => self.store.put(collection.as_str(), *id, document, None, wall)?,
                None => {
                    let fresh = DocumentId::new(wall, &mut cx.dice);
                    self.store.add(collection.as_str(), fresh, document, wall)?
                }
            };
            self.log(written.record, cx);
            Ok(written.id)
        };
        let outcomes = documents.iter().map(&mut write).collect();
        self.compact(cx);
        Ok(Reply::WrittenEach(outcomes))
    }

    fn written(&mut self, written: WriteResult, cx: &mut Context<'_, Self>) -> Reply {
        let version = match &written.record {
            Record::Changed { change: Change::Document { state, .. }, .. } => {
                Version(self.store.version_of(state))
            }
            _ => Version([0; 32]),
        };
        self.commit(written.record, cx);
        Reply::Written { id: written.id, version, stamp: written.stamp, is_new: written.is_new }
    }

    fn deleted(&mut self, deleted: Vec<WriteResult>, cx: &mut Context<'_, Self>) -> Reply {
        let stamp = deleted.last().map(|deleted| deleted.stamp).unwrap_or_default();
        let key = |deleted: &WriteResult| match &deleted.record {
            Record::Changed { change: Change::Document { id, state, .. }, .. } => state.name(*id),
            _ => None,
        };
        let ids = deleted.iter().map(|it| key(it).unwrap_or_else(|| it.id.to_string())).collect();
        deleted.into_iter().for_each(|deleted| self.commit(deleted.record, cx));
        Reply::Deleted { ids, stamp }
    }

    pub(super) fn commit(&mut self, record: Record, cx: &mut Context<'_, Self>) {
        self.log(record, cx);
        self.compact(cx);
    }

    /// Logs a client's write, and sends it to other replicas.
    pub(super) fn log(&mut self, record: Record, cx: &mut Context<'_, Self>) {
        self.index(&record);
        self.drop_outdated_sessions(&record, cx);
        self.db_version += 1;
        self.holds_off_until = cx.now + self.config.parameters.hold_off;
        let change = if let Record::Changed { change, .. } = &record { Some(change.clone()) } else { None };
        if let Some(Change::Document { collection, state, .. }) = &change {
            let writer = self.store.writer();
            self.claim(collection, Stamp { time: state.seen().time(writer), writer });
        }
        self.persist(record, cx);
        if self.config.parameters.method == Method::Overwrite {
            self.write(super::Record::Version(self.db_version), cx);
        }
        let Some(change) = change else { return };
        if let Change::Collection { name, state } = &change {
            self.compare_schemas(name, state);
            self.catalogue = self.fingerprint();
        }
        // Sent after the disk, so that this replica cannot forget what others have received.
        match (&mut self.unsent, change) {
            (Some(unsent), change) => unsent.push(change),
            (None, Change::Document { collection, id, .. }) => self.push_soon((None, collection, id), cx),
            (None, change) => self.push(vec![change], None, cx),
        }
    }
}

/// Answers a command that only reads.
pub(super) fn read(store: &Store, command: Command) -> Result<Reply, Refusal> {
    match command {
        Command::GetDocument { collection, id } => {
            let found = store.get(collection.as_str(), id)?;
            Ok(Reply::Document(view(store, &collection, &found)))
        }
        Command::ReadCollection { collection, query } => {
            let page = store.find(collection.as_str(), &query)?;
            let documents = page.documents.iter().map(|found| view(store, &collection, found)).collect();
            Ok(Reply::Documents { documents, next: page.next, changes: page.changes })
        }
        Command::ReadChanges { collection, after, limit } => {
            let feed = store.changes(collection.as_str(), after.as_deref(), limit)?;
            let told = |change: &store::FeedItem| DocumentView {
                id: change.id,
                name: change.name.clone(),
                version: Version(change.state.as_ref().map_or(change.hash, |state| store.version_of(state))),
                stamp: change.stamp,
                document: change.state.as_ref().and_then(|state| state.body(change.id)),
                siblings: siblings(store, &collection, change.state.as_ref()),
            };
            Ok(Reply::Changes { documents: feed.changes.iter().map(told).collect(), next: feed.next })
        }
        Command::ReadSchema { collection } => {
            let schema = store.collections().find(|(name, _)| **name == collection);
            schema.map(|(_, schema)| Reply::Schema(schema.clone())).ok_or(Refusal::NoSuchCollection)
        }
        _ => Ok(Reply::Collections(store.collections().map(|(name, _)| name.clone()).collect())),
    }
}

/// An existing document, as clients see it.
fn view(store: &Store, collection: &Name, found: &store::StoredDocument) -> DocumentView {
    let state = &found.state;
    DocumentView {
        id: found.id,
        name: state.name(found.id),
        version: Version(store.version_of(state)),
        stamp: state.version(),
        document: Some(found.body()),
        siblings: siblings(store, collection, Some(state)),
    }
}

/// The fields with several concurrent values. Searched only if the schema allows any.
fn siblings(
    store: &Store,
    collection: &Name,
    state: Option<&DocumentState>,
) -> OrderedMap<Pointer, Vec<Json>> {
    let state = state.filter(|_| store.keeps_siblings(collection.as_str()));
    state.map(DocumentState::siblings).unwrap_or_default().into_iter().collect()
}
