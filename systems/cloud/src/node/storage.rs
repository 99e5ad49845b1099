//! The part of the verdict that concerns files and disks.

use std::sync::Arc;
use std::time::Duration;

use seedbed_contract::NodeId;
use seedbed_core_files::{Files, NAME};
use seedbed_runtime::host::Handle;
use seedbed_system_files::health::{Condition, condition};

use super::CloudNode;
use super::overview::Overview;
use super::verdict::{Level, names};

/// How long a status waits for the condition of the files.
const TIMEOUT: Duration = Duration::from_secs(4);
/// The time between two attempts of a node that has just started.
const RETRY: Duration = Duration::from_secs(1);

/// What a node has found out about the files.
#[derive(Clone, Debug, Default)]
pub(crate) enum FilesState {
    /// The cloud has no files, or the overview is not for a verdict.
    #[default]
    NotChecked,
    /// With the reason.
    Unknown(String),
    Known(Condition),
}

/// Something that is wrong with files or disks.
pub(super) struct StorageTrouble {
    pub(super) kind: Kind,
    pub(super) text: String,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Kind {
    Unreadable,
    Unwritable,
    Shortage,
    Unknown,
    FewCopies,
}

impl Kind {
    pub(super) const fn level(self) -> Level {
        if matches!(self, Self::Unreadable | Self::Unwritable) { Level::Bad } else { Level::Warning }
    }

    /// Whether trouble with the nodes is its usual cause, so that it needs no sentence beside theirs.
    pub(super) const fn is_symptom(self) -> bool {
        matches!(self, Self::Unknown | Self::FewCopies)
    }

    pub(super) const fn text_for_users(self) -> &'static str {
        match self {
            Self::Unreadable => "Some files cannot be read.",
            Self::Unwritable => "Files cannot be written.",
            Self::Shortage => "The cloud is short of room.",
            Self::Unknown => "It is not known whether files can be read and written.",
            Self::FewCopies => "The cloud works, but files have too few copies.",
        }
    }
}

impl CloudNode {
    fn files_handle(&self) -> Option<Handle<Files>> {
        self.site.service_with(NAME)?.1.handle()
    }

    pub(super) async fn files_state(&self, overview: &Overview) -> FilesState {
        let Some(files) = self.files_handle() else { return FilesState::NotChecked };
        // The request would only run into its timeout.
        if overview.services.iter().any(|service| service.protocol == NAME && service.spare_voters() < 0) {
            return FilesState::Unknown("their catalogue has no majority".into());
        }
        if !overview.hung_nodes().is_empty() {
            return FilesState::Unknown("a disk hangs".into());
        }
        match tokio::time::timeout(TIMEOUT, condition(&files)).await {
            Ok(Ok(condition)) => FilesState::Known(condition),
            Ok(Err(problem)) => FilesState::Unknown(problem.detail),
            Err(_) => FilesState::Unknown("their catalogue does not answer".into()),
        }
    }
}

/// Checks the keys of all files after a start, so that the first status of a large store knows the result.
pub(super) async fn check_files_at_start(node: Arc<CloudNode>) {
    let Some(files) = node.files_handle() else { return };
    while !condition(&files).await.is_ok_and(|found| found.undecryptable_files.is_some()) {
        tokio::time::sleep(RETRY).await;
    }
}

/// The worst trouble of the files, and the first shortage of a node.
pub(super) fn troubles(overview: &Overview) -> Vec<StorageTrouble> {
    let of_files = match &overview.files {
        FilesState::NotChecked => None,
        FilesState::Unknown(reason) => Some(unknown(reason)),
        FilesState::Known(condition) => files_trouble(overview, condition),
    };
    let shortage = overview.nodes.iter().find_map(|node| {
        Some(StorageTrouble {
            kind: Kind::Shortage,
            text: format!("{} {}", node.name, node.shortage.as_ref()?),
        })
    });
    // A shortage says more than the warnings about files that it causes.
    let of_files = of_files.filter(|trouble| shortage.is_none() || trouble.kind.level() == Level::Bad);
    of_files.into_iter().chain(shortage).collect()
}

fn unknown(reason: &str) -> StorageTrouble {
    let text = format!(
        "It is not known yet whether files can be read and written: {reason}. If that lasts, run `seedbed files health`."
    );
    StorageTrouble { kind: Kind::Unknown, text }
}

fn files_trouble(overview: &Overview, files: &Condition) -> Option<StorageTrouble> {
    let members =
        |nodes: &[NodeId]| overview.nodes.iter().filter(|it| nodes.contains(&it.node)).collect::<Vec<_>>();
    let trouble = |kind, text| Some(StorageTrouble { kind, text });
    let checking = members(&files.checking);
    let full = members(&files.full_nodes);
    let unreadable = |reason: String| {
        trouble(
            Kind::Unreadable,
            format!("Some files cannot be read: {reason}. `seedbed files health --damaged` lists them."),
        )
    };
    // The copies on a node do not count while it checks its disk.
    if files.unavailable_chunks > 0 && checking.is_empty() {
        return unreadable(format!(
            "no running node has a copy of {} of the chunks",
            files.unavailable_chunks
        ));
    }
    if let Some(count @ 1..) = files.undecryptable_files {
        return unreadable(format!("no cluster key of this node decrypts {count} of the files"));
    }
    if let Some(problem) = files.write_problem() {
        return trouble(
            Kind::Unwritable,
            format!("Files cannot be written: {problem}. See `seedbed files health`."),
        );
    }
    if !full.is_empty() {
        let text = format!(
            "There is no room for more files on {}. Make room on the disk, or add a machine. `seedbed files health` shows the limits.",
            names(&full)
        );
        return trouble(Kind::Shortage, text);
    }
    if !checking.is_empty() {
        return Some(unknown(&format!("the chunks on {} are being checked", names(&checking))));
    }
    if files.undecryptable_files.is_none() {
        return Some(unknown("their keys are being checked"));
    }
    if files.nodes_with_room < files.copies {
        let text = format!(
            "New files get only {} of {} copies, because too few nodes take chunks. See `seedbed files health`, or add a machine.",
            files.nodes_with_room, files.copies
        );
        return trouble(Kind::FewCopies, text);
    }
    if files.missing_bytes > 0 {
        return trouble(
            Kind::FewCopies,
            "Some files have too few copies. `seedbed files health` shows the progress of repair.".into(),
        );
    }
    None
}
