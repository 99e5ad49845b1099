//! The part of a cluster's verdict that concerns its files.

use std::time::Duration;

use seedbed_contract::NodeId;
use seedbed_core_files::Files;
use seedbed_transport::host::Handle;
use seedbed_transport::http::verdict::{Level, Verdict, listed};
use seedbed_transport::http::{BoxFuture, HostedNode};

use super::{Condition, condition};

/// How long a verdict waits for the condition of the files.
const TIMEOUT: Duration = Duration::from_secs(4);

/// Something that is wrong with files or disks.
#[derive(Clone, Debug)]
pub struct StorageTrouble {
    /// What it is about.
    pub kind: Kind,
    /// Sentences for an operator.
    pub text: String,
}

/// The kinds of trouble.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Kind {
    /// Some files cannot be read.
    Unreadable,
    /// No file can be written.
    Unwritable,
    /// A node has no room.
    Shortage,
    /// The condition of the files is not known yet.
    Unknown,
    /// Files have fewer copies than they should.
    FewCopies,
}

impl Kind {
    /// Its severity.
    pub const fn level(self) -> Level {
        if matches!(self, Self::Unreadable | Self::Unwritable) { Level::Bad } else { Level::Warning }
    }

    /// Whether trouble with the nodes is its usual cause, so that it needs no sentence beside theirs.
    pub const fn is_symptom(self) -> bool {
        matches!(self, Self::Unknown | Self::FewCopies)
    }

    /// A sentence for a user who may not see the nodes.
    pub const fn text_for_users(self) -> &'static str {
        match self {
            Self::Unreadable => "Some files cannot be read.",
            Self::Unwritable => "Files cannot be written.",
            Self::Shortage => "The cloud is short of room.",
            Self::Unknown => "It is not known whether files can be read and written.",
            Self::FewCopies => "The cloud works, but files have too few copies.",
        }
    }
}

impl From<StorageTrouble> for Verdict {
    fn from(trouble: StorageTrouble) -> Self {
        Self { level: trouble.kind.level(), text: trouble.text }
    }
}

/// The condition of the files, or why it is unknown.
pub async fn timely_condition(files: &Handle<Files>) -> Result<Condition, String> {
    match tokio::time::timeout(TIMEOUT, condition(files)).await {
        Ok(condition) => condition.map_err(|problem| problem.detail),
        Err(_) => Err("their catalogue does not answer".into()),
    }
}

/// The trouble of a store that is a cluster of its own.
pub(crate) fn examine(service: &HostedNode) -> BoxFuture<'_, Option<Verdict>> {
    Box::pin(async {
        let trouble = match timely_condition(&service.handle()?).await {
            Ok(condition) => files_trouble(&condition, |node| node.to_string()),
            Err(reason) => Some(unknown(&reason)),
        };
        trouble.map(Verdict::from)
    })
}

/// The trouble of files whose condition is unknown for this reason.
pub fn unknown(reason: &str) -> StorageTrouble {
    let text = format!(
        "It is not known yet whether files can be read and written: {reason}. If that lasts, run `seedbed files health`."
    );
    StorageTrouble { kind: Kind::Unknown, text }
}

/// The worst trouble of the files.
pub fn files_trouble(files: &Condition, name_of: impl Fn(NodeId) -> String) -> Option<StorageTrouble> {
    let members = |nodes: &[NodeId]| nodes.iter().copied().map(&name_of).collect::<Vec<_>>();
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
            listed(&full)
        );
        return trouble(Kind::Shortage, text);
    }
    if !checking.is_empty() {
        return Some(unknown(&format!("the chunks on {} are being checked", listed(&checking))));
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
