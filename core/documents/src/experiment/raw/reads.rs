//! The raw tables of what clients get: documents as they leave a replica, and results as they reach a client.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::raw::{Cell, RawTable, Rows};
use seedbed_contract::{CommandId, NodeId, Request, RequestOutcome};

use super::{Moment, OpenCommand, stamp_text, table, write_row};
use crate::replica::{Command, DocumentView, Reply, Version};
use crate::{DocumentId, DocumentState, Name, Refusal, Stamp};

pub(super) const READS: RawTable =
    table!("reads": "collection" "document" "write" "version" "command" "began_ns");
pub(super) const ANSWERS: RawTable =
    table!("answers": "request" "collection" "document" "kind" "write" "version");

/// Finds the hashes by which the tables name states. A reply has only a tag, which states share if they differ only in what they have seen.
#[derive(Clone, Debug, Default)]
pub(super) struct Hashes {
    /// For each node and tag, the hash of the latest state.
    stored: OrderedMap<(NodeId, Version), Version>,
    /// The same for the latest reply.
    shown: OrderedMap<(NodeId, Version), Version>,
    /// For each tag, the hash in the latest reply of any node.
    shown_anywhere: OrderedMap<Version, Version>,
    /// The tag and the hash in the reply to each read of one document, until its request ends.
    replies: OrderedMap<CommandId, (Version, Version)>,
}

impl Hashes {
    pub(super) fn note(&mut self, node: NodeId, state: &DocumentState) {
        self.stored.insert((node, Version(state.tag())), Version(state.hash()));
    }

    fn of_reply(&mut self, node: NodeId, number: CommandId, open: &OpenCommand, tag: Version) -> Version {
        let read =
            open.read.as_ref().filter(|state| state.has_version(&tag.0)).map(|state| Version(state.hash()));
        let hash = read.or_else(|| self.stored.get(&(node, tag)).copied()).unwrap_or(tag);
        if matches!(open.command, Command::GetDocument { .. }) {
            self.shown.insert((node, tag), hash);
            self.shown_anywhere.insert(tag, hash);
            self.replies.insert(number, (tag, hash));
        }
        hash
    }

    /// If the client has retried, the reply went to another command than the request's.
    fn of_answer(&mut self, request: &Request, tag: Version) -> Version {
        let own = self.replies.remove(&request.id).filter(|(other, _)| *other == tag).map(|(_, hash)| hash);
        let of_its_node = request.node.and_then(|node| self.shown.get(&(node, tag)));
        own.or_else(|| of_its_node.or_else(|| self.shown_anywhere.get(&tag)).copied()).unwrap_or(tag)
    }
}

/// Writes what a reply shows.
pub(super) fn write_reads(
    now: Moment,
    node: NodeId,
    number: CommandId,
    open: &OpenCommand,
    reply: &Reply,
    hashes: &mut Hashes,
    rows: &mut dyn Rows,
) {
    let mut write = |collection: &Name, id: DocumentId, found: Option<&DocumentView>| {
        let is_single = matches!(open.command, Command::GetDocument { .. });
        let stamp = found.map(|found| stamp_text(found.stamp));
        let version = found.map(|found| hashes.of_reply(node, number, open, found.version).to_string());
        let id = id.to_string();
        let cells = [
            collection.as_str().into(),
            Cell::Text(&id),
            stamp.as_deref().into(),
            version.as_deref().into(),
            number.0.into(),
            is_single.then_some(open.began).into(),
        ];
        now.row(&READS, node, &cells, rows);
    };
    match (&open.command, reply) {
        (Command::GetDocument { collection, id }, Reply::Document(found)) => {
            write(collection, *id, Some(found))
        }
        (Command::GetDocument { collection, id }, Reply::Refused(Refusal::NoSuchDocument)) => {
            write(collection, *id, None)
        }
        (
            Command::ReadCollection { collection, .. } | Command::ReadChanges { collection, .. },
            Reply::Documents { documents, .. } | Reply::Changes { documents, .. },
        ) => documents.iter().for_each(|found| write(collection, found.id, Some(found))),
        _ => {}
    }
}

/// Writes the result of a request that has read or written one document.
pub(super) fn write_answer(
    now: Moment,
    request: &Request,
    command: &Command,
    reply: &Reply,
    hashes: &mut Hashes,
    rows: &mut dyn Rows,
) {
    if request.outcome != RequestOutcome::Succeeded {
        return;
    }
    let mut write =
        |collection: &Name, id: &DocumentId, kind: &str, stamp: Option<Stamp>, version: Option<String>| {
            let (id, stamp) = (id.to_string(), stamp.map(stamp_text));
            let cells = [
                request.id.0.into(),
                collection.as_str().into(),
                Cell::Text(&id),
                kind.into(),
                stamp.as_deref().into(),
                version.as_deref().into(),
            ];
            write_row(&ANSWERS, Some(now), request.node, &cells, rows);
        };
    match (command, reply) {
        (Command::GetDocument { collection, id }, Reply::Document(found)) => {
            write(
                collection,
                id,
                "read",
                Some(found.stamp),
                Some(hashes.of_answer(request, found.version).to_string()),
            );
        }
        (Command::GetDocument { collection, id }, Reply::Refused(Refusal::NoSuchDocument)) => {
            write(collection, id, "read", None, None);
        }
        (
            Command::PutDocument { collection, id, .. }
            | Command::UpdateDocument { collection, id, .. }
            | Command::DeleteDocument { collection, id, .. },
            Reply::Written { stamp, .. } | Reply::Deleted { stamp, .. },
        ) => write(collection, id, "write", Some(*stamp), None),
        _ => {}
    }
}
