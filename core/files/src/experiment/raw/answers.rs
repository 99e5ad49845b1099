//! The tables `transfers`, `contents`, `views` and `health`: what the store told its clients.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::raw::{RawTable, Rows};
use seedbed_contract::{CommandId, Request, RequestOutcome, Time};
use seedbed_core_log as replication;

use super::listing::Listing;
use super::{World, nodes};
use crate::experiment::tally::FIRST_ID_WITHOUT_CLIENT;
use crate::experiment::workload::content::Content;
use crate::{Answer, Catalogue, Command, Entry, File, FileError, Reply};

const TRANSFERS: RawTable = RawTable::new(
    "transfers",
    &["request", "kind", "file", "bytes", "grant", "began_ns", "ended_ns", "outcome"],
);
const CONTENTS: RawTable = RawTable::new("contents", &["at_ns", "file", "is_readable"]);
const VIEWS: RawTable = RawTable::new("views", &["at_ns", "share", "view"]);
const HEALTH: RawTable = RawTable::new("health", &["report", "at_ns", "copies", "chunks"]);
pub(super) const TABLES: [RawTable; 4] = [TRANSFERS, CONTENTS, VIEWS, HEALTH];

/// Shorter content could be on a disk by chance.
const RECOGNISABLE_BYTES: usize = 16;

/// The commands that wait for their replies.
#[derive(Default)]
pub(super) struct Answers {
    waiting: OrderedMap<CommandId, Waiting>,
    reports: u64,
}

struct Waiting {
    command: Command,
    since: Time,
}

impl Answers {
    pub(super) fn on_command(&mut self, id: CommandId, command: &Command, now: Time) {
        self.waiting.insert(id, Waiting { command: command.clone(), since: now });
    }

    /// Returns the name of the file, if the reply acknowledges an upload.
    pub(super) fn on_reply(
        &mut self,
        id: CommandId,
        reply: &Reply,
        listing: &Listing,
        view: World<'_>,
        rows: &mut dyn Rows,
    ) -> Option<String> {
        let Waiting { command, since } = self.waiting.remove(&id)?;
        let catalogue = listing.catalogue();
        let now = view.now();
        if id >= FIRST_ID_WITHOUT_CLIENT {
            let mut request = Request::new(id, since);
            request.ended = now;
            request.outcome = RequestOutcome::Succeeded;
            write_transfer(&request, &command, Some(reply), rows);
        }
        match (command, reply) {
            (
                Command::Upload(name, seed, size) | Command::UploadInParts { name, seed, size },
                Reply::Answer(Answer::Written(version, _)),
            ) => {
                if let Some(file) = catalogue.files.get(name.as_str()).filter(|file| file.version == *version)
                    && let Some(is_readable) =
                        is_readable(&Content::new(&listing.config, seed, size), file, catalogue, view)
                {
                    rows.write(&CONTENTS, &[now.into(), name.as_str().into(), is_readable.into()]);
                }
                return Some(name);
            }
            (Command::Log(replication::Command::Change { entry, .. }), Reply::Answer(Answer::Viewed(_))) => {
                if let Entry::View(share, number, _) = *entry {
                    rows.write(&VIEWS, &[now.into(), share.into(), number.into()]);
                }
            }
            (_, Reply::Health(health)) => {
                for (copies, &chunks) in health.census.chunks.iter().enumerate() {
                    rows.write(&HEALTH, &[self.reports.into(), now.into(), copies.into(), chunks.into()]);
                }
                self.reports += 1;
            }
            _ => {}
        }
        None
    }
}

pub(super) fn write_transfer(
    request: &Request,
    command: &Command,
    reply: Option<&Reply>,
    rows: &mut dyn Rows,
) {
    let (kind, name, bytes) = match command {
        Command::Upload(name, _, size) | Command::UploadInParts { name, size, .. } => {
            ("upload", name, Some(*size))
        }
        Command::Download(name) | Command::DownloadAs(name, _) => ("download", name, None),
        _ => return,
    };
    // The star tells a grant for all names from no grant.
    let grant = if let Command::DownloadAs(_, grant) = command {
        Some(format!("{}*", grant.names.stem()))
    } else {
        None
    };
    let is_open = request.outcome == RequestOutcome::Open;
    let outcome = match reply {
        _ if is_open => "open",
        Some(Reply::Refused(FileError::NoFile)) => "absent",
        Some(Reply::Forbidden) => "forbidden",
        _ if request.outcome.is_failure() => "failed",
        Some(Reply::Answer(Answer::Written(..)) | Reply::Downloaded(..)) => "succeeded",
        _ => "failed",
    };
    let ended = if is_open { None } else { Some(request.ended) };
    rows.write(
        &TRANSFERS,
        &[
            request.id.0.into(),
            kind.into(),
            name.as_str().into(),
            bytes.into(),
            grant.as_deref().into(),
            request.began.into(),
            ended.into(),
            outcome.into(),
        ],
    );
}

/// Whether the catalogue or a disk has the content in the clear. `None` if the content or the disks have no bytes to compare.
fn is_readable(content: &Content, file: &File, catalogue: &Catalogue, view: World<'_>) -> Option<bool> {
    let part = content.part(0);
    let start = part.bytes()?.get(..RECOGNISABLE_BYTES)?;
    nodes(view).find_map(|node| view.blob(node, part.id()))?;
    let chunks = catalogue.chunks_of(file.object).map(|(_, chunk)| chunk.id);
    let copies = chunks.flat_map(|id| nodes(view).filter_map(move |node| view.bytes(node, id)));
    Some(
        copies
            .chain([&file.inline[..]])
            .any(|stored| stored.windows(start.len()).any(|piece| piece == start)),
    )
}
