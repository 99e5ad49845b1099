//! A gateway whose links have a long queue refuses new transfers, so that those under way can end.
//!
//! Only the first chunk of a file is ever refused, and only before it has used a link.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{BlobId, Duration};
use seedbed_core_log::Refusal;
use serde::Serialize;

use super::transfers::Direction;
use crate::{Cx, FileError, Files};

/// A transfer is refused if its first chunk would wait longer. Common clients give up after 30 or 60 s.
const WAIT_MAX: Duration = Duration::from_secs(20);
pub(crate) const BUSY: FileError = FileError::Log(Refusal::Busy);

/// How long a new transfer would wait for the links, as of the last heartbeat.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Backlog {
    upload: Duration,
    download: Duration,
}

impl Files {
    /// Measures the backlog, and refuses the uploads that have come in excess since the last heartbeat.
    pub(crate) fn shed_load(&mut self, cx: &mut Cx<'_>) {
        let mut backlog = Backlog::default();
        let mut refused = Vec::new();
        for channel in self.backed_up(Direction::Store, cx.now) {
            let mut uploads = OrderedSet::new();
            let mut ahead = 0;
            for id in channel.chunks() {
                let Some(write) = self.writes.get(&id) else { continue };
                if write.may_be_refused(cx.me) && channel.time_for(ahead, cx.now) > WAIT_MAX {
                    refused.push(id);
                } else if write.upload().is_none_or(|upload| uploads.insert(upload)) {
                    // Each upload counts with one chunk, so that a long one does not shut out all others.
                    ahead += write.length;
                }
            }
            backlog.upload = backlog.upload.max(channel.time_for(ahead, cx.now));
        }
        for channel in self.backed_up(Direction::Fetch, cx.now) {
            backlog.download = backlog.download.max(channel.time_for(channel.queued_bytes(), cx.now));
        }
        self.backlog = backlog;
        for id in refused {
            match self.writes.get(&id).and_then(|write| write.upload()) {
                Some(upload) => self.fail_upload(upload, &BUSY, cx),
                None => self.fail_write(id, BUSY, cx),
            }
        }
    }

    /// Whether a node has the bandwidth for a further upload.
    #[must_use]
    #[doc(hidden)]
    pub fn admits_upload(&self) -> bool {
        self.backlog.upload <= WAIT_MAX
    }

    /// Whether a node has the bandwidth for a further download, which begins with this chunk.
    #[must_use]
    #[doc(hidden)]
    pub fn admits_download(&self, first: BlobId) -> bool {
        self.backlog.download <= WAIT_MAX || self.inventory.has(first)
    }
}
