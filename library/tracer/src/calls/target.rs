//! Finds the real file that a path in a call means, and carries the call out on that.

use std::ffi::OsStr;
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};

use super::{Answer, CallError, as_programs, as_programs_if, fail};
use crate::disk::{Realm, create_folder, normalised, stand_ins, way, write_text};
use crate::image::SCRATCH_BYTES;
use crate::scheduler::Tracer;
use crate::system::Id;
use crate::threads::Call;
use crate::{Event, Refusal};

/// Where a call has a path, and the descriptor of the folder in which that begins.
#[derive(Clone, Copy)]
pub(super) struct Place {
    pub(super) path: usize,
    folder: Option<usize>,
}

impl Place {
    pub(super) const fn plain(path: usize) -> Self {
        Self { path, folder: None }
    }

    /// As in `openat`.
    pub(super) const fn after_folder(path: usize) -> Self {
        Self { path, folder: Some(path - 1) }
    }
}

/// The file that a path means.
pub(super) struct Target {
    /// Absolute, as the program knows it.
    pub(super) seen: PathBuf,
    /// It means the same to the tracer and to the program.
    pub(super) real: PathBuf,
    pub(super) realm: Realm,
    /// The path that the program has written, if that leads the kernel to the real file.
    written: Option<PathBuf>,
}

impl Target {
    /// A path that goes to the kernel as it is.
    pub(super) fn text(real: PathBuf) -> Self {
        Self { seen: real.clone(), real, realm: Realm::Outside, written: None }
    }

    pub(super) const fn is_as_written(&self) -> bool {
        self.written.is_some()
    }

    /// Whether it is in the real `/proc`, as the open files of a process are.
    pub(super) fn is_of_process(&self) -> bool {
        self.realm == Realm::Outside && self.real.starts_with("/proc")
    }
}

impl Tracer {
    /// `None` if the path is empty or missing, so that the call means the descriptor of the folder itself.
    pub(super) fn target(&mut self, call: &Call, place: Place) -> Result<Option<Target>, CallError> {
        let arguments = call.arguments();
        let text = if arguments[place.path] == 0 {
            Vec::new()
        } else {
            call.memory().text(arguments[place.path])?
        };
        let folder = place.folder.map_or(libc::AT_FDCWD, |index| arguments[index] as i32);
        (!text.is_empty()).then(|| self.resolve(call, folder, OsStr::from_bytes(&text).as_ref())).transpose()
    }

    pub(super) fn resolve(&mut self, call: &Call, folder: i32, path: &Path) -> Result<Target, CallError> {
        let Some(disk) = &self.kernel.disk else { return Ok(self.with_real_numbers(path)) };
        let base = match folder {
            _ if path.is_absolute() => PathBuf::new(),
            libc::AT_FDCWD => working_folder(call)?,
            _ => match std::fs::read_link(format!("/proc/{}/fd/{folder}", call.thread)) {
                Ok(base) => base,
                Err(_) => return fail(libc::EBADF),
            },
        };
        let natural = base.join(path);
        let goes_up = path.components().any(|component| component == Component::ParentDir);
        let seen = disk.view.seen(&natural);
        let seen =
            if goes_up { disk.view.without_dots(&seen).map_err(as_programs)? } else { normalised(&seen) };
        let realm = disk.view.realm(&seen);
        let begins_inside = disk.view.has(&natural);
        // A slash or a dot at the end demands a folder.
        let with_slash = |real: PathBuf| match path.as_os_str().as_bytes() {
            [.., b'/'] => real.join(""),
            [.., b'/', b'.'] => real.join("."),
            _ => real,
        };
        let (real, is_natural) = match realm {
            Realm::Outside if begins_inside => (with_slash(seen.clone()), false),
            Realm::Outside => (natural, true),
            Realm::Own | Realm::StandIn => (with_slash(disk.view.real(&seen)), begins_inside && !goes_up),
        };
        let target = Target { seen, real, realm, written: is_natural.then(|| path.into()) };
        let target = self.of_process(call, target)?;
        self.kernel.disk().renew_stand_in(&target.seen)?;
        if target.realm == Realm::StandIn && !target.real.exists() {
            self.kernel.report(Event::Refused(Refusal::Hidden(target.seen.clone())));
        }
        Ok(target)
    }

    /// For a program with the real files, only the numbers in `/proc` change.
    fn with_real_numbers(&self, path: &Path) -> Target {
        let real_part =
            |part: &OsStr| match part.to_str().and_then(|part| self.real_thread(part.parse().ok()?)) {
                Some(real) => real.to_string().into(),
                None => part.to_owned(),
            };
        let real: PathBuf =
            if path.starts_with("/proc") { path.iter().map(real_part).collect() } else { path.into() };
        Target { written: (real == path).then(|| path.into()), ..Target::text(real) }
    }

    /// Replaces a target that tells of a process of the program.
    fn of_process(&mut self, call: &Call, target: Target) -> io::Result<Target> {
        const STREAMS: [&str; 3] = ["stdin", "stdout", "stderr"];
        if !target.seen.starts_with("/proc") && !target.seen.starts_with("/dev") {
            return Ok(target);
        }
        let Some(parts) = target.seen.iter().skip(1).map(OsStr::to_str).collect::<Option<Vec<&str>>>() else {
            return Ok(target);
        };
        let (process, rest) = match parts[..] {
            ["dev", name] if let Some(number) = STREAMS.iter().position(|stream| *stream == name) => {
                (call.process, format!("fd/{number}"))
            }
            ["dev", "fd", ..] => (call.process, parts[1..].join("/")),
            ["proc", "self" | "thread-self", ref rest @ ..] => (call.process, rest.join("/")),
            ["proc", number, ref rest @ ..]
                if let Some(process) = number.parse().ok().and_then(|it| self.real_process(it)) =>
            {
                (process, rest.join("/"))
            }
            _ => return Ok(target),
        };
        if stand_ins::REAL_OF_PROCESS.contains(&rest.split('/').next().unwrap_or_default()) {
            let real = self.with_real_numbers(format!("/proc/{process}/{rest}").as_ref()).real;
            return Ok(Target { seen: target.seen, ..Target::text(real) });
        }
        let real = self.write_stand_in(process, &rest)?;
        Ok(Target { real, written: None, ..target })
    }

    /// Makes an entry of a process in `/proc`, if there is such a one. Returns its real path.
    fn write_stand_in(&mut self, process: Id, entry: &str) -> io::Result<PathBuf> {
        let known = self.processes[&process].identity.process;
        let threads = self.threads.iter().filter(|thread| thread.process == process).count();
        let text = stand_ins::of_process(entry, known, self.parent_of(process), threads);
        let disk = self.kernel.disk();
        let folder = disk.view.real(format!("/proc/{known}").as_ref());
        let file = folder.join(entry);
        if !folder.exists() {
            create_folder(&folder)?;
            disk.adopt(&folder.metadata()?, disk.view.seen(&folder));
        }
        if let Some(text) = text {
            write_text(&file, &text)?;
            disk.adopt(&file.metadata()?, disk.view.seen(&file));
        }
        Ok(file)
    }

    /// A path for the kernel that is short, and the same in each run. A program gets to see it in a few places.
    pub(super) fn short_path(&mut self, call: &Call, target: &Target) -> Result<PathBuf, CallError> {
        if let Some(written) = &target.written {
            return Ok(written.clone());
        }
        let here = working_folder(call)?;
        let view = &self.kernel.disk().view;
        Ok(if view.has(&here) && view.has(&target.real) {
            way(&here, &target.real)
        } else {
            target.real.clone()
        })
    }

    /// Whether the program may make, remove or rename it. A link among its folders may lead outside, or to the stand-ins.
    pub(super) fn may_change(&mut self, target: &Target) -> bool {
        let Some((parent, name)) = target.real.parent().zip(target.real.file_name()) else { return false };
        if target.realm != Realm::Own {
            return false;
        }
        // Without its folder, the call fails as on Linux.
        let Ok(metadata) = parent.metadata() else { return true };
        let disk = self.kernel.disk();
        disk.entry(&metadata).is_some()
            && parent.canonicalize().is_ok_and(|parent| disk.view.is_changeable(&parent.join(name)))
    }

    /// The arguments of a call with the real paths of at most two targets.
    pub(super) fn real_arguments(
        &self,
        call: &Call,
        targets: &[(Place, &Target)],
    ) -> Result<[u64; 6], CallError> {
        const ROOM: u64 = SCRATCH_BYTES / 2;
        let mut arguments = call.arguments();
        let scratch = self.processes[&call.process].scratch();
        for ((place, target), address) in targets.iter().zip([scratch, scratch + ROOM]) {
            if target.written.is_none() {
                let bytes = [target.real.as_os_str().as_bytes(), &[0]].concat();
                if bytes.len() as u64 > ROOM {
                    return fail(libc::ENAMETOOLONG);
                }
                call.scratch_memory().write(address, &bytes)?;
                arguments[place.path] = address;
            }
        }
        Ok(arguments)
    }

    /// Carries a call out on the real files, and returns its result.
    pub(super) fn carry_out_on(
        &mut self,
        call: &Call,
        targets: &[(Place, &Target)],
    ) -> Result<i64, CallError> {
        let arguments = self.real_arguments(call, targets)?;
        Ok(self.carry_out(call, call.name, arguments)?)
    }

    /// The same for a call whose result the tracer does not need. That saves a stop if the path can stay.
    pub(super) fn pass(&mut self, call: &Call, place: Place, target: &Target) -> Result<Answer, CallError> {
        match target.written {
            Some(_) => Ok(Answer::PROCEED),
            None => self.carry_out_on(call, &[(place, target)]).map(Answer::value),
        }
    }
}

/// The real one.
pub(super) fn working_folder(call: &Call) -> Result<PathBuf, CallError> {
    std::fs::read_link(format!("/proc/{}/cwd", call.thread)).map_err(as_programs_if(libc::ENAMETOOLONG))
}
