//! Counts uploads and downloads as their clients see them. All stores of files use this, so that a scenario can compare them.

use seedbed_contract::RequestOutcome::{Failed, Open, Succeeded};
use seedbed_contract::{CommandId, Findings, Metric, Request, Time};

use crate::shared_metrics::{FORBIDDEN_DOWNLOADS, READABLE_FILES};

/// Successful uploads.
pub const UPLOADS: Metric = Metric::total("uploads", "", "files stored");
/// Failed uploads.
pub const UPLOAD_FAILED: Metric = Metric::total("upload_failed", "", "uploads that failed or timed out");
/// Successful downloads.
pub const DOWNLOADS: Metric = Metric::total("downloads", "", "files downloaded");
/// Failed downloads.
pub const DOWNLOAD_FAILED: Metric = Metric::total(
    "download_failed",
    "",
    "downloads that failed or timed out; those of absent or forbidden files count only in `failed`",
);

/// The runner numbers the commands of `[[command]]` and of recordings from here on. No request ends for them.
pub(crate) const FIRST_ID_WITHOUT_CLIENT: CommandId = CommandId(1 << 52);

/// What a client has asked for.
#[derive(Clone, Copy, Debug)]
pub enum Transfer {
    /// To store a file.
    Upload,
    /// A file, as the administrator.
    Download,
    /// A file, as a user.
    DownloadAs {
        /// Whether the user's grant covers the file.
        is_allowed: bool,
    },
}

/// How a transfer has ended.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum TransferEnd {
    /// The file is stored, or has arrived.
    Done,
    /// The store has answered that the file is absent or forbidden.
    Declined,
    /// Anything else.
    Failed,
}

/// Fills in the counts of uploads and downloads.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tally {
    /// The end of the warm-up. `None` if the probe gets no events of the run.
    measured_from: Option<Time>,
}

impl Tally {
    /// The run has begun, and will tell how each request ends.
    pub const fn begin(&mut self, measured_from: Time) {
        self.measured_from = Some(measured_from);
    }

    /// Whether this moment is after the warm-up.
    #[must_use]
    pub fn is_measured(&self, at: Time) -> bool {
        self.measured_from.is_none_or(|from| from <= at)
    }

    /// Whether a command counts when its node replies, because no request will end for it.
    #[must_use]
    pub fn counts_reply(&self, id: CommandId, asked: Time) -> bool {
        (self.measured_from.is_none() || id >= FIRST_ID_WITHOUT_CLIENT) && self.is_measured(asked)
    }

    /// Counts a request once, however many attempts it took. `replied` is what its last reply said.
    pub fn count_request(
        transfer: Transfer,
        request: &Request,
        replied: Option<TransferEnd>,
        findings: &mut Findings,
    ) {
        let end = match (request.outcome, replied) {
            (Open, _) => return,
            (Succeeded, Some(end)) | (Failed, Some(end @ TransferEnd::Declined)) => end,
            _ => TransferEnd::Failed,
        };
        if request.is_measured {
            Self::count(transfer, end, findings);
        }
    }

    /// Counts a transfer that has ended.
    pub fn count(transfer: Transfer, end: TransferEnd, findings: &mut Findings) {
        if let Transfer::DownloadAs { is_allowed } = transfer
            && end != TransferEnd::Failed
        {
            findings.add(FORBIDDEN_DOWNLOADS.name, (end == TransferEnd::Done && !is_allowed).into());
        }
        let metric = match (transfer, end) {
            (Transfer::Upload, TransferEnd::Done) => UPLOADS,
            (Transfer::Upload, _) => UPLOAD_FAILED,
            (_, TransferEnd::Done) => DOWNLOADS,
            (_, TransferEnd::Declined) => return,
            (_, TransferEnd::Failed) => DOWNLOAD_FAILED,
        };
        findings.add(metric.name, 1.0);
    }

    /// The probe has searched the disks for the content of an upload.
    pub fn count_search(&self, is_readable: bool, now: Time, findings: &mut Findings) {
        if self.is_measured(now) {
            findings.add(READABLE_FILES.name, is_readable.into());
        }
    }

    /// Completes the two counts of uploads, or those of downloads.
    pub fn finish(&self, done: Metric, failed: Metric, findings: &mut Findings) {
        findings.add(done.name, 0.0);
        if self.measured_from.is_some() {
            findings.add(failed.name, 0.0);
        } else if let Some(&refused) = findings.numbers.get(failed.name) {
            // Replies do not show timeouts, so they give only a lower bound.
            findings.unfinished(failed.name, refused);
        }
    }
}
