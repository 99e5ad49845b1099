//! The calls that open, make, remove and rename files. A program may change only those in the folders of its machine.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};

use syscalls::Sysno;

use super::pauses::ChangeKind;
use super::target::{Place, Target, working_folder};
use super::{Answer, CallError, as_programs, fail, unmodelled};
use crate::Refusal;
use crate::disk::{NameChange, Realm, normalised};
use crate::scheduler::Tracer;
use crate::system;
use crate::threads::Call;

const WRITABLE_DEVICES: [&str; 5] = ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom"];
/// The kernel follows no longer chain.
const LINKS_MAX: usize = 40;

/// What a call does with its first path.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Purpose {
    Look,
    Access,
    Open,
    ReadLink,
    Execute,
    Make,
    Remove,
    /// With the place of the new name.
    Rename(usize),
    Link(usize),
    Symlink,
}

fn purpose_of(name: Sysno) -> Option<(Purpose, Place)> {
    use Sysno::*;
    let first = Place::plain(0);
    let second = Place::after_folder(1);
    Some(match name {
        chdir => (Purpose::Look, first),
        inotify_add_watch => (Purpose::Look, Place::plain(1)),
        access => (Purpose::Access, first),
        faccessat | faccessat2 => (Purpose::Access, second),
        open | creat => (Purpose::Open, first),
        openat => (Purpose::Open, second),
        readlink => (Purpose::ReadLink, first),
        readlinkat => (Purpose::ReadLink, second),
        execve => (Purpose::Execute, first),
        mkdir | mknod => (Purpose::Make, first),
        mkdirat | mknodat => (Purpose::Make, second),
        unlink | rmdir => (Purpose::Remove, first),
        unlinkat => (Purpose::Remove, second),
        rename => (Purpose::Rename(1), first),
        renameat | renameat2 => (Purpose::Rename(3), second),
        link => (Purpose::Link(1), first),
        linkat => (Purpose::Link(3), second),
        symlink => (Purpose::Symlink, Place::plain(1)),
        symlinkat => (Purpose::Symlink, Place::after_folder(2)),
        _ => return None,
    })
}

impl Tracer {
    /// `None` for any other call.
    pub(super) fn on_path(&mut self, call: &Call) -> Result<Option<Answer>, CallError> {
        if call.name == Sysno::getcwd {
            return self.tell_working_folder(call).map(Some);
        }
        let Some((purpose, place)) = purpose_of(call.name) else { return Ok(None) };
        let Some(target) = self.target(call, place)? else {
            // Only this one could change something by a descriptor alone.
            return Ok(Some(if call.name == Sysno::linkat {
                Answer::error(libc::ENOENT)
            } else {
                Answer::PROCEED
            }));
        };
        if !self.kernel.has_disk() {
            return self.pass(call, place, &target).map(Some);
        }
        let after_path = call.arguments()[place.path + 1];
        let answer = match purpose {
            Purpose::Access if after_path as i32 & libc::W_OK != 0 && is_protected(&target) => {
                fail(libc::EROFS)
            }
            Purpose::Look | Purpose::Access => self.pass(call, place, &target),
            Purpose::Open => self.open(call, place, &target),
            Purpose::ReadLink => self.read_link(call, place, &target),
            Purpose::Execute => self.execute(call, place, &target),
            Purpose::Make => self.make(call, place, &target, None),
            Purpose::Symlink => {
                let content = self.content_of_link(call)?;
                self.make(call, place, &target, Some(&content))
            }
            Purpose::Remove => self.remove(call, place, &target),
            Purpose::Rename(other) | Purpose::Link(other) => {
                let other = if other == 1 { Place::plain(other) } else { Place::after_folder(other) };
                self.give_name(call, (place, &target), other, matches!(purpose, Purpose::Link(_)))
            }
        };
        answer.map(Some)
    }

    fn tell_working_folder(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [buffer, room, ..] = call.arguments();
        let real = working_folder(call)?;
        if real.as_os_str().as_bytes().ends_with(b" (deleted)") && !real.exists() {
            return fail(libc::ENOENT);
        }
        let seen = self.kernel.disk().view.seen(&real);
        let bytes = [seen.as_os_str().as_bytes(), &[0]].concat();
        if bytes.len() as u64 > room {
            return fail(libc::ERANGE);
        }
        call.memory().write(buffer, &bytes)?;
        Ok(Answer::value(bytes.len() as i64))
    }

    pub(super) fn refuse_write(&mut self, target: &Target) -> Answer {
        self.refuse(Refusal::Write(target.seen.clone()))
    }

    fn open(&mut self, call: &Call, place: Place, target: &Target) -> Result<Answer, CallError> {
        let flags = match call.name {
            Sysno::creat => libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC,
            _ => call.arguments()[place.path + 1] as i32,
        };
        let has = |flag: i32| flags & flag == flag;
        let writes = flags & libc::O_ACCMODE != libc::O_RDONLY || has(libc::O_TRUNC);
        if target.seen == Path::new("/dev/tty") {
            return fail(libc::ENXIO);
        }
        if has(libc::O_TMPFILE) {
            return Ok(self.refuse(Refusal::Feature { name: "O_TMPFILE", error: libc::EOPNOTSUPP }));
        }
        if target.realm != Realm::Own && !writes && !has(libc::O_CREAT) {
            return self.pass(call, place, target);
        }
        let Ok(existing) = target.real.metadata() else {
            return if has(libc::O_CREAT) {
                self.create(call, place, target)
            } else {
                self.pass(call, place, target)
            };
        };
        let kind = existing.file_type();
        let waits_for_peer =
            !has(libc::O_NONBLOCK) && !has(libc::O_PATH) && flags & libc::O_ACCMODE != libc::O_RDWR;
        if kind.is_fifo() && waits_for_peer && !target.is_of_process() {
            return Err(unmodelled(call, " that waits for the other end of a named pipe"));
        }
        let is_own = target.realm != Realm::StandIn && self.kernel.disk().entry(&existing).is_some();
        let is_device = kind.is_char_device()
            && target
                .real
                .canonicalize()
                .is_ok_and(|real| WRITABLE_DEVICES.iter().any(|it| real == Path::new(it)));
        let is_harmless =
            is_device || target.is_of_process() && (!kind.is_file() || target.real.ends_with("comm"));
        if writes && !is_own && !is_harmless && !kind.is_dir() {
            return Ok(self.refuse_write(target));
        }
        let truncates = has(libc::O_TRUNC) && self.kernel.disk().prepare_change(&existing, &target.real)?;
        if !truncates && !has(libc::O_DIRECT) {
            return self.pass(call, place, target);
        }
        if truncates && let Some(pause) = self.pause_before_content(call, ChangeKind::Resize, &existing) {
            return Ok(pause);
        }
        let result = self.open_real(call, place, target)?;
        if truncates && result >= 0 {
            self.kernel.disk().note_length(&existing, 0);
            self.note_content_change(ChangeKind::Resize, &existing)?;
        }
        Ok(Answer::value(result))
    }

    fn create(&mut self, call: &Call, place: Place, target: &Target) -> Result<Answer, CallError> {
        // Through a link without a file, the call would make one wherever that leads.
        let follow = |link: &PathBuf| {
            let file = link.with_file_name(link.read_link().ok()?);
            let folder = file.parent()?.canonicalize();
            Some(
                folder
                    .ok()
                    .zip(file.file_name())
                    .map_or_else(|| normalised(&file), |(folder, name)| folder.join(name)),
            )
        };
        let behind_link = std::iter::successors(follow(&target.real), follow).take(LINKS_MAX).last();
        if !self.may_change(target)
            || behind_link.as_ref().is_some_and(|real| !self.kernel.disk().view.is_changeable(real))
        {
            return Ok(self.refuse_write(target));
        }
        if let Some(pause) = self.pause_before(call, ChangeKind::Create, &target.seen) {
            return Ok(pause);
        }
        let result = self.open_real(call, place, target)?;
        if result >= 0 {
            let real = behind_link.unwrap_or_else(|| target.real.clone());
            let mut made = Target::text(real);
            made.seen.clone_from(&target.seen);
            self.note_creation(&made)?;
        }
        Ok(Answer::value(result))
    }

    fn open_real(&mut self, call: &Call, place: Place, target: &Target) -> Result<i64, CallError> {
        let mut arguments = self.real_arguments(call, &[(place, target)])?;
        // It makes nothing durable, and not every real file system has it.
        if call.name != Sysno::creat {
            arguments[place.path + 1] &= !(libc::O_DIRECT as u64);
        }
        Ok(self.carry_out(call, call.name, arguments)?)
    }

    fn read_link(&mut self, call: &Call, place: Place, target: &Target) -> Result<Answer, CallError> {
        if target.realm == Realm::Outside && !target.is_of_process() {
            return self.pass(call, place, target);
        }
        let arguments = call.arguments();
        let buffer = arguments[place.path + 1];
        let room = arguments[place.path + 2] as u32 as usize;
        let content = match target.seen == Path::new("/proc/self") {
            true => self.processes[&call.process].identity.process.to_string().into(),
            false => self.kernel.disk().view.seen(&target.real.read_link().map_err(as_programs)?),
        };
        let bytes = content.as_os_str().as_bytes();
        let bytes = &bytes[..room.min(bytes.len())];
        call.memory().write(buffer, bytes)?;
        Ok(Answer::value(bytes.len() as i64))
    }

    /// The call does not return, so the tracer cannot carry it out. The new path stays in the registers if it fails after all.
    fn execute(&mut self, call: &Call, place: Place, target: &Target) -> Result<Answer, CallError> {
        if target.is_as_written() {
            return Ok(Answer::PROCEED);
        }
        target.real.metadata().map_err(as_programs)?;
        let short = Target::text(self.short_path(call, target)?);
        let arguments = self.real_arguments(call, &[(place, &short)])?;
        system::set_registers(call.thread, &call.registers_for(call.name, arguments))?;
        Ok(Answer::PROCEED)
    }

    /// The kernel follows a link without the tracer, so an absolute one must have the real path.
    fn content_of_link(&mut self, call: &Call) -> Result<Target, CallError> {
        let [content_at, ..] = call.arguments();
        let content = PathBuf::from(OsStr::from_bytes(&call.memory().text(content_at)?));
        let view = &self.kernel.disk().view;
        let is_inside = content.is_absolute() && view.realm(&normalised(&content)) == Realm::Own;
        Ok(Target::text(if is_inside { view.real(&content) } else { content }))
    }

    /// A folder, a named pipe, or a link with this content.
    fn make(
        &mut self,
        call: &Call,
        place: Place,
        target: &Target,
        content: Option<&Target>,
    ) -> Result<Answer, CallError> {
        let kind = call.arguments()[place.path + 1] as u32 & libc::S_IFMT;
        if matches!(call.name, Sysno::mknod | Sysno::mknodat) && matches!(kind, libc::S_IFCHR | libc::S_IFBLK)
        {
            return fail(libc::EPERM);
        }
        if !self.may_change(target) {
            return if target.real.exists() { fail(libc::EEXIST) } else { Ok(self.refuse_write(target)) };
        }
        // Programs make their folders again and again, to be sure of them.
        if !target.real.exists()
            && let Some(pause) = self.pause_before(call, ChangeKind::Create, &target.seen)
        {
            return Ok(pause);
        }
        let targets: Vec<_> =
            content.map(|content| (Place::plain(0), content)).into_iter().chain([(place, target)]).collect();
        let result = self.carry_out_on(call, &targets)?;
        if result == 0 {
            self.note_creation(target)?;
        }
        Ok(Answer::value(result))
    }

    fn remove(&mut self, call: &Call, place: Place, target: &Target) -> Result<Answer, CallError> {
        if !self.may_change(target) {
            target.real.symlink_metadata().map_err(as_programs)?;
            return Ok(self.refuse_write(target));
        }
        self.change_name(call, &NameChange::Remove(target.seen.clone()), &[(place, target)])
    }

    /// `rename` and `link`.
    fn give_name(
        &mut self,
        call: &Call,
        (place, old): (Place, &Target),
        new_place: Place,
        is_link: bool,
    ) -> Result<Answer, CallError> {
        let Some(new) = self.target(call, new_place)? else { return fail(libc::ENOENT) };
        if !self.may_change(old) {
            old.real.symlink_metadata().map_err(as_programs)?;
            return if is_link { fail(libc::EXDEV) } else { Ok(self.refuse_write(old)) };
        }
        if !self.may_change(&new) {
            return Ok(self.refuse_write(&new));
        }
        let targets = [(place, old), (new_place, &new)];
        let [.., flags, _] = call.arguments();
        let exchanges = call.name == Sysno::renameat2 && flags as u32 & libc::RENAME_EXCHANGE != 0;
        let old = old.seen.clone();
        let new = new.seen.clone();
        let change = if is_link {
            NameChange::Link { old, new }
        } else if exchanges {
            NameChange::Exchange { old, new }
        } else {
            NameChange::Rename { old, new }
        };
        self.change_name(call, &change, &targets)
    }
}

/// Whether it exists, and the program may not write to it.
fn is_protected(target: &Target) -> bool {
    target.realm != Realm::Own && !target.seen.starts_with("/dev") && target.real.exists()
}
