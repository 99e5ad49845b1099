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

/// The hash of the latest state with each tag. The tables name states by their hashes, which also differ in what they have seen.
#[derive(Clone, Debug, Default)]
pub(super) struct Hashes(OrderedMap<Version, Version>);

impl Hashes {
    pub(super) fn note(&mut self, state: &DocumentState) {
        self.0.insert(Version(state.tag()), Version(state.hash()));
    }

    fn of(&self, found: &DocumentView) -> String {
        self.0.get(&found.version).unwrap_or(&found.version).to_string()
    }
}

/// Writes what a reply shows.
pub(super) fn write_reads(
    now: Moment,
    node: NodeId,
    number: CommandId,
    open: &OpenCommand,
    reply: &Reply,
    hashes: &Hashes,
    rows: &mut dyn Rows,
) {
    let mut write = |collection: &Name, id: DocumentId, found: Option<&DocumentView>| {
        let is_single = matches!(open.command, Command::GetDocument { .. });
        let stamp = found.map(|found| stamp_text(found.stamp));
        let version = found.map(|found| hashes.of(found));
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
    hashes: &Hashes,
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
            write(collection, id, "read", Some(found.stamp), Some(hashes.of(found)));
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
