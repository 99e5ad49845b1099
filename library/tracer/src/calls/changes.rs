//! What all calls that change a file or a name have in common: the [pause](super::pauses) before them, and the notes after them.

use std::fs::Metadata;
use std::path::Path;

use super::pauses::{ChangeKind, Signature};
use super::target::{Place, Target};
use super::{Answer, Awaited, CallError};
use crate::Event;
use crate::disk::NameChange;
use crate::scheduler::Tracer;
use crate::threads::{Call, Resume};

impl Tracer {
    /// Must come before a call has any effect. If it returns an answer, the thread makes the same call again after a pause.
    pub(super) fn pause_before(&mut self, call: &Call, kind: ChangeKind, path: &Path) -> Option<Answer> {
        let place = self.pauses.before_change(call.thread, Signature::new(kind, path))?;
        self.kernel.report(Event::BetweenChanges(place));
        Some(Answer::Later { awaited: Awaited::Turn(Resume::Restart), deadline: None })
    }

    /// The same for a change of the content of a file.
    pub(super) fn pause_before_content(
        &mut self,
        call: &Call,
        kind: ChangeKind,
        file: &Metadata,
    ) -> Option<Answer> {
        let name = self.name_of(file);
        self.pause_before(call, kind, &name)
    }

    pub(super) fn note_content_change(&mut self, kind: ChangeKind, file: &Metadata) -> Result<(), CallError> {
        let name = self.name_of(file);
        self.pauses.note_change(Signature::new(kind, &name));
        self.kernel.report(Event::Wrote(name));
        self.check_disk_limits()
    }

    pub(super) fn note_creation(&mut self, target: &Target) -> Result<(), CallError> {
        self.kernel.disk().note_creation(&target.real, &target.seen)?;
        self.note_name_change(&NameChange::Create(target.seen.clone()));
        self.check_disk_limits()
    }

    /// Carries out a call that removes, links or renames. The first target is the file that must exist.
    pub(super) fn change_name(
        &mut self,
        call: &Call,
        change: &NameChange,
        targets: &[(Place, &Target)],
    ) -> Result<Answer, CallError> {
        let can_succeed = targets[0].1.real.symlink_metadata().is_ok();
        if can_succeed && let Some(pause) = self.pause_before(call, kind_of(change), change.path()) {
            return Ok(pause);
        }
        let arguments = self.real_arguments(call, targets)?;
        let prepared = self.kernel.disk().prepare_name_change(change.clone());
        let result = self.carry_out(call, call.name, arguments)?;
        self.kernel.disk().finish_name_change(prepared, result == 0)?;
        if result == 0 {
            self.note_name_change(change);
        }
        Ok(Answer::value(result))
    }

    fn note_name_change(&mut self, change: &NameChange) {
        self.pauses.note_change(Signature::new(kind_of(change), change.path()));
        self.kernel.report(Event::ChangedName(change.to_string()));
    }

    pub(super) fn check_disk_limits(&mut self) -> Result<(), CallError> {
        Ok(self.kernel.disk().check_limits(self.processes.keys().copied())?)
    }
}

const fn kind_of(change: &NameChange) -> ChangeKind {
    match change {
        NameChange::Create(_) => ChangeKind::Create,
        NameChange::Remove(_) => ChangeKind::Remove,
        NameChange::Link { .. } => ChangeKind::Link,
        NameChange::Rename { .. } | NameChange::Exchange { .. } => ChangeKind::Rename,
    }
}
