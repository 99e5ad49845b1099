//! How often each check of the store could have failed.

/// Counts what the checks had to judge.
#[derive(Clone, Debug, Default)]
pub(super) struct Cases {
    /// All acknowledged uploads, also of files that the catalogue itself holds.
    pub(super) acknowledged: u64,
    /// Those with chunks, whose copies the probe has counted.
    pub(super) with_chunks: u64,
    /// Those for whose content it has searched the disks.
    pub(super) searched: u64,
    /// The files with chunks at the end.
    pub(super) files: u64,
    pub(super) stored_copies: u64,
    pub(super) deleted_copies: u64,
    pub(super) views: u64,
    pub(super) downloads: u64,
    /// A real gateway reads a file by several commands, of which none tells that the download is complete.
    pub(super) real_reads: u64,
    /// The reports on health that the probe has compared with the disks.
    pub(super) reports: u64,
    /// Whether the engine does not show what disks hold.
    pub(super) is_blind: bool,
}

/// The cases of one check.
pub(super) struct Counted {
    pub(super) cases: u64,
    /// What was missing, if there are none.
    pub(super) missing: &'static str,
}

impl Cases {
    /// `None` for the checks of the log.
    pub(super) fn of(&self, check: &str) -> Option<Counted> {
        const NO_CHUNKS: &str = "no file with chunks was stored";
        let (cases, missing) = match check {
            "acknowledged-is-stored" | "no-file-lost" | "encrypted-at-rest" | "health-is-true"
                if self.is_blind =>
            {
                (0, "only the simulator shows what disks hold")
            }
            "acknowledged-is-stored" | "encrypted-at-rest" if self.acknowledged == 0 => {
                (0, "no upload was acknowledged")
            }
            "acknowledged-is-stored" => (self.with_chunks, NO_CHUNKS),
            "encrypted-at-rest" => (self.searched, "no simulated file of 16 B to 16 KiB was stored"),
            "no-file-lost" | "all-files-whole" | "repaired" => (self.files.max(self.with_chunks), NO_CHUNKS),
            "no-orphans" => (self.stored_copies, "no chunk was stored"),
            "deletes-only-spare" => (self.deleted_copies, "no node deleted a copy"),
            "views-are-limited" => (self.views, "no view was granted"),
            "downloads-are-right" => (self.downloads + self.real_reads, "no file was downloaded"),
            "health-is-true" => {
                (self.reports, "no report on the health of chunks could be compared with the disks")
            }
            _ => return None,
        };
        Some(Counted { cases, missing })
    }
}
