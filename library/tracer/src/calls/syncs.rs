//! The calls that change the content of a file, and all that make it durable. The [disk](crate::disk) must hear of each.

use std::fs::Metadata;
use std::io::Seek;
use std::path::PathBuf;

use syscalls::Sysno;

use super::pauses::ChangeKind;
use super::target::{Place, Target};
use super::transfer::Transfer;
use super::{Answer, Awaited, CURRENT_POSITION, CallError, Opened, as_programs, fail};
use crate::disk::FilePart;
use crate::scheduler::Tracer;
use crate::threads::Call;
use crate::{Event, system};

impl Tracer {
    /// Whether an open file is a regular one of the disk, and is open for writing.
    pub(super) fn is_writable_file(&mut self, opened: &Opened) -> bool {
        let is_own = self.kernel.disk.as_mut().is_some_and(|disk| disk.entry(&opened.metadata).is_some());
        is_own && opened.metadata.is_file() && system::flags(&opened.file) & libc::O_ACCMODE != libc::O_RDONLY
    }

    /// The same, and the disk is then ready for a change of it.
    fn prepare_change(&mut self, opened: &Opened) -> Result<bool, CallError> {
        Ok(self.is_writable_file(opened)
            && self.kernel.disk().prepare_change(&opened.metadata, &system::path_of(&opened.file))?)
    }

    pub(super) fn name_of(&mut self, metadata: &Metadata) -> PathBuf {
        self.kernel.disk().entry(metadata).map(|entry| entry.name.clone()).unwrap_or_default()
    }

    pub(super) fn write_file(&mut self, call: &Call, opened: &Opened) -> Result<Answer, CallError> {
        if !self.prepare_change(opened)? {
            return Ok(Answer::PROCEED);
        }
        if let Some(pause) = self.pause_before_content(call, ChangeKind::Write, &opened.metadata) {
            return Ok(pause);
        }
        let [_, _, _, offset, _, sixth] = call.arguments();
        let file_flags = system::flags(&opened.file);
        let call_flags = if call.name == Sysno::pwritev2 { sixth as i32 } else { 0 };
        let start = match call.name {
            // Linux appends even if the call has an offset.
            _ if file_flags & libc::O_APPEND != 0 || call_flags & libc::RWF_APPEND != 0 => {
                opened.metadata.len()
            }
            Sysno::pwrite64 | Sysno::pwritev | Sysno::pwritev2 if offset != CURRENT_POSITION => offset,
            _ => (&opened.file).stream_position()?,
        };
        let end = start.saturating_add(Transfer::of(call)?.length() as u64);
        self.kernel.disk().note_write(&opened.metadata, start..end);
        self.note_content_change(ChangeKind::Write, &opened.metadata)?;
        // `O_SYNC` includes the bit of `O_DSYNC`.
        if file_flags & libc::O_DSYNC == 0 && call_flags & (libc::RWF_SYNC | libc::RWF_DSYNC) == 0 {
            return Ok(Answer::PROCEED);
        }
        let result = self.carry_out(call, call.name, call.arguments())?;
        self.sync_file(opened, result)
    }

    pub(super) fn truncate(
        &mut self,
        call: &Call,
        targets: &[(Place, &Target)],
        metadata: &Metadata,
        length: u64,
    ) -> Result<Answer, CallError> {
        let [descriptor, ..] = call.arguments();
        let is_prepared = match targets {
            [(_, target)] => self.kernel.disk().prepare_change(metadata, &target.real)?,
            _ => self.prepare_change(&self.opened(call, descriptor)?)?,
        };
        if is_prepared && let Some(pause) = self.pause_before_content(call, ChangeKind::Resize, metadata) {
            return Ok(pause);
        }
        let result = self.carry_out_on(call, targets)?;
        if is_prepared && result == 0 {
            self.kernel.disk().note_length(metadata, length);
            self.note_content_change(ChangeKind::Resize, metadata)?;
        }
        Ok(Answer::value(result))
    }

    pub(super) fn allocate(&mut self, call: &Call) -> Result<Answer, CallError> {
        const PUNCHES_HOLE: i32 = libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE;
        let [descriptor, mode, offset, length, ..] = call.arguments();
        let opened = self.opened(call, descriptor)?;
        if !self.prepare_change(&opened)? {
            return Ok(Answer::PROCEED);
        }
        if (offset as i64) < 0 || (length as i64) <= 0 {
            return fail(libc::EINVAL);
        }
        let end = offset + length;
        let kind = match mode as i32 {
            0 if end > opened.metadata.len() => ChangeKind::Resize,
            // Reserving real blocks would only cost time.
            0 | libc::FALLOC_FL_KEEP_SIZE => return Ok(Answer::DONE),
            PUNCHES_HOLE => ChangeKind::Write,
            _ => return fail(libc::EOPNOTSUPP),
        };
        if let Some(pause) = self.pause_before_content(call, kind, &opened.metadata) {
            return Ok(pause);
        }
        let answer = if mode as i32 == PUNCHES_HOLE {
            self.kernel.disk().note_write(&opened.metadata, offset..end);
            Answer::PROCEED
        } else {
            opened.file.set_len(end).map_err(as_programs)?;
            self.kernel.disk().note_length(&opened.metadata, end);
            Answer::DONE
        };
        self.note_content_change(kind, &opened.metadata).map(|()| answer)
    }

    pub(super) fn sync(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [descriptor, ..] = call.arguments();
        match call.name {
            Sysno::sync | Sysno::syncfs => {
                let number = self.kernel.disk().begin_sync_of_all()?;
                self.await_sync(number, "/".into(), 0)
            }
            Sysno::msync => self.sync_mapping(call),
            _ => {
                let opened = self.opened(call, descriptor)?;
                match self.kernel.disk().entry(&opened.metadata) {
                    Some(_) => self.sync_file(&opened, 0),
                    None => Ok(Answer::PROCEED),
                }
            }
        }
    }

    fn sync_file(&mut self, opened: &Opened, result: i64) -> Result<Answer, CallError> {
        self.sync_parts(&[FilePart::whole(opened.metadata.clone(), system::path_of(&opened.file))], result)
    }

    /// The call has this result once the sync has ended. There is at least one part, by which the sync is named.
    pub(super) fn sync_parts(&mut self, parts: &[FilePart], result: i64) -> Result<Answer, CallError> {
        let number = self.kernel.disk().begin_sync(parts)?;
        let name = self.name_of(&parts[0].metadata);
        self.await_sync(number, name, result)
    }

    fn await_sync(&mut self, number: u64, path: PathBuf, result: i64) -> Result<Answer, CallError> {
        self.check_disk_limits()?;
        self.kernel.report(Event::Syncs { number, path });
        Ok(Answer::Later { awaited: Awaited::Synced { number, result }, deadline: None })
    }
}
