//! Conditional writes of documents. The entity tag of a document is its version, and a document has no time of modification.

use axum::http::StatusCode;
use seedbed_core_documents::replica::{Command, DocumentView, Replica, Reply, Version};
use seedbed_core_documents::{DocumentId, Name, Refusal};
use seedbed_transport::http::conditions::{ATTEMPTS_MAX, Conditions, Simple, Validators, contended};
use seedbed_transport::http::{ApiState, Problem};

use super::copies::{Answered, Copies};
use super::errors;

/// What a write may continue from.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Precondition {
    /// Whatever is there.
    Anything,
    /// This version, and no other.
    Version(Version),
    /// Nothing: there must be no such document.
    Absence,
}

impl Precondition {
    /// The version that a command expects which needs a document. The error is 404.
    pub(super) fn of_existing(self) -> Result<Option<Version>, Problem> {
        match self {
            Self::Anything => Ok(None),
            Self::Version(version) => Ok(Some(version)),
            Self::Absence => Err(errors::problem(&Refusal::NoSuchDocument)),
        }
    }
}

/// A write of one document, with the conditions of its request.
pub(super) struct Write<'a> {
    pub(super) api: &'a ApiState<Replica>,
    pub(super) collection: &'a Name,
    pub(super) id: DocumentId,
    pub(super) conditions: Conditions,
    pub(super) copies: Copies,
}

impl Write<'_> {
    /// Writes if the conditions hold. `command` puts its argument into the command, so that the replica checks it in the
    /// step that writes. Returns the precondition of the last command, and the reply.
    pub(super) async fn run(
        &self,
        command: impl Fn(Precondition) -> Result<Command, Problem>,
    ) -> Result<(Precondition, Answered), Problem> {
        let known = match self.conditions.simple() {
            Some(Simple::Anything) => Some(Precondition::Anything),
            Some(Simple::Version(version)) => Some(Precondition::Version(version)),
            Some(Simple::Present | Simple::Absent) | None => None,
        };
        if let Some(known) = known {
            return Ok((known, self.copies.ask(self.api, command(known)?).await?));
        }
        for attempt in 0..ATTEMPTS_MAX {
            // This replica may only lack a write that the others have, such as the creation of the collection.
            let may_be_stale = attempt == 0 && self.copies.are_several();
            let current = found(self.api, self.collection, self.id).await;
            let current = match current {
                Err(absent) if absent.status == StatusCode::NOT_FOUND && may_be_stale => {
                    self.catch_up().await?;
                    continue;
                }
                current => current?.map(|found| found.version),
            };
            let verdict = self.conditions.check_write(current.map(Validators::of_version).as_ref());
            if verdict.is_err() && may_be_stale {
                self.catch_up().await?;
                continue;
            }
            verdict?;
            let unchanged = current.map_or(Precondition::Absence, Precondition::Version);
            match self.copies.ask(self.api, command(unchanged)?).await? {
                // Somebody has changed the document since the look.
                Answered { reply: Reply::Refused(Refusal::HasChanged | Refusal::DocumentExists), .. } => {}
                answered => return Ok((unchanged, answered)),
            }
        }
        Err(contended())
    }

    /// Merges the states that the other replicas of the write have of the document.
    async fn catch_up(&self) -> Result<(), Problem> {
        let read = Command::GetDocument { collection: self.collection.clone(), id: self.id };
        self.copies.ask(self.api, read).await.map(drop)
    }
}

/// A document, if there is one.
pub(super) async fn found(
    api: &ApiState<Replica>,
    collection: &Name,
    id: DocumentId,
) -> Result<Option<DocumentView>, Problem> {
    match api.ask(Command::GetDocument { collection: collection.clone(), id }).await? {
        Reply::Document(found) => Ok(Some(found)),
        Reply::Refused(Refusal::NoSuchDocument) => Ok(None),
        other => Err(errors::unexpected(other)),
    }
}
