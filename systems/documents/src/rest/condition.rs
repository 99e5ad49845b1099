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
            let mut answered = self.copies.ask(self.api, command(known)?).await?;
            if known != Precondition::Anything
                && matches!(answered.reply, Reply::Refused(Refusal::NoSuchDocument))
            {
                // The answer must not depend on whether the replica still has a tombstone.
                answered.reply = Reply::Refused(Refusal::HasChanged);
            }
            return Ok((known, answered));
        }
        // This replica may only lack a write that the others have, such as the creation of the collection. So a failure is
        // judged again with their states.
        let mut readers = Copies::Named(1);
        for _ in 0..ATTEMPTS_MAX {
            let checked =
                self.check(readers).await.and_then(|unchanged| Ok((unchanged, command(unchanged)?)));
            let (unchanged, command) = match checked {
                Err(unmet) if readers != self.copies && is_verdict(&unmet) => {
                    readers = self.copies;
                    continue;
                }
                checked => checked?,
            };
            match self.copies.ask(self.api, command).await? {
                // Somebody has changed the document since the look.
                Answered { reply: Reply::Refused(Refusal::HasChanged | Refusal::DocumentExists), .. } => {}
                answered => return Ok((unchanged, answered)),
            }
        }
        Err(contended())
    }

    /// Checks the conditions against the document that these replicas have. Returns what must not change until the write.
    async fn check(&self, readers: Copies) -> Result<Precondition, Problem> {
        let current = found(self.api, readers, self.collection, self.id).await?.map(|found| found.version);
        self.conditions.check_write(current.map(Validators::of_version).as_ref())?;
        Ok(current.map_or(Precondition::Absence, Precondition::Version))
    }
}

/// Whether a problem follows from what a replica has.
pub(super) fn is_verdict(problem: &Problem) -> bool {
    matches!(problem.status, StatusCode::NOT_FOUND | StatusCode::PRECONDITION_FAILED)
}

/// A document, if there is one.
pub(super) async fn found(
    api: &ApiState<Replica>,
    readers: Copies,
    collection: &Name,
    id: DocumentId,
) -> Result<Option<DocumentView>, Problem> {
    match readers.ask(api, Command::GetDocument { collection: collection.clone(), id }).await?.reply {
        Reply::Document(found) => Ok(Some(found)),
        Reply::Refused(Refusal::NoSuchDocument) => Ok(None),
        other => Err(errors::unexpected(other)),
    }
}
