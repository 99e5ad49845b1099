//! The writes that a reply acknowledges, whichever command asked for them.

use seedbed_contract::Json;

use crate::collection::ID_FIELD;
use crate::pointer::MARK;
use crate::replica::{Command, Reply};
use crate::text::members;
use crate::{DocumentId, Name, Pointer, Stamp};

/// The write of one document.
#[derive(Clone, Copy, Debug)]
pub(super) struct Acknowledged<'a> {
    pub(super) collection: &'a Name,
    pub(super) id: DocumentId,
    /// The reply to a command for several documents does not have their stamps.
    pub(super) stamp: Option<Stamp>,
    pub(super) content: Content<'a>,
}

/// What a client has written.
#[derive(Clone, Copy, Debug)]
pub(super) enum Content<'a> {
    Whole(&'a Json),
    Patch(&'a Json),
    Deletion,
}

impl<'a> Acknowledged<'a> {
    /// All writes that `reply` acknowledges. Neither of the two may be wrapped in another.
    pub(super) fn all(command: &'a Command, reply: &Reply) -> Vec<Self> {
        match (command, reply) {
            (
                Command::PutDocument { collection, document, .. }
                | Command::AddDocument { collection, document },
                &Reply::Written { id, stamp, .. },
            ) => vec![Self { collection, id, stamp: Some(stamp), content: Content::Whole(document) }],
            (Command::UpdateDocument { collection, patch, .. }, &Reply::Written { id, stamp, .. }) => {
                vec![Self { collection, id, stamp: Some(stamp), content: Content::Patch(patch) }]
            }
            (Command::DeleteDocument { collection, id, .. }, &Reply::Deleted { stamp, .. }) => {
                vec![Self { collection, id: *id, stamp: Some(stamp), content: Content::Deletion }]
            }
            (Command::WriteDocuments { collection, documents }, Reply::WrittenEach(results)) => results
                .iter()
                .zip(documents)
                .filter_map(|(result, (_, document))| {
                    let id = *result.as_ref().ok()?;
                    Some(Self { collection, id, stamp: None, content: Content::Whole(document) })
                })
                .collect(),
            (Command::DeleteMatching { collection, .. }, Reply::Deleted { ids, .. }) => ids
                .iter()
                .filter_map(|id| id.parse().ok())
                .map(|id| Self { collection, id, stamp: None, content: Content::Deletion })
                .collect(),
            _ => Vec::new(),
        }
    }
}

impl Content<'_> {
    /// The paths that the client meant to set.
    pub(super) fn paths(self) -> Vec<Pointer> {
        let mut paths = Vec::new();
        match self {
            Self::Whole(document) => {
                paths.push(Pointer::default());
                add_leaves("", document.as_str(), &mut paths);
            }
            Self::Patch(patch) => add_leaves("", patch.as_str(), &mut paths),
            Self::Deletion => {}
        }
        paths
    }
}

fn add_leaves(above: &str, object: &str, paths: &mut Vec<Pointer>) {
    for (name, value) in members(object) {
        let path = format!("{above}{MARK}{name}");
        if value.starts_with('{') {
            add_leaves(&path, value, paths);
        } else if !above.is_empty() || name != ID_FIELD {
            paths.push(Pointer::from_path(&path));
        }
    }
}
