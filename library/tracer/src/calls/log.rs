//! The log of system calls, such as `[4242] fsync(3</node/wal>) = 0`.
//!
//! Two runs with the same seed have the same log, so it has no addresses, and no real IDs of processes or files. Describing a call
//! only reads, so a run is the same with and without the log.

use std::ffi::{OsStr, OsString};
use std::net::SocketAddrV4;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use syscalls::Sysno;

use super::Answer;
use super::arguments::{Argument, arguments_of};
use crate::Failure;
use crate::bells::Owner;
use crate::scheduler::{Tracer, VIRTUAL_IDS_FROM};
use crate::system::Id;
use crate::threads::{Call, Resume};

/// Takes each line of the log, without its end. A line has only printable ASCII.
pub type CallLog = fn(&str);

/// It stands for an argument that cannot be read, or that would differ from run to run.
const UNKNOWN: &str = "?";
/// The results by which a call tells an error.
const ERRORS: std::ops::Range<i64> = -4095..0;

impl Tracer {
    /// The beginning of the line of a call, or `None` without a log. The handler may overwrite the arguments, or end the process.
    pub(crate) fn describe_for_log(&self, call: &Call) -> Option<String> {
        self.call_log?;
        let thread = self.thread(call.thread)?.virtual_id;
        if call.name.id() as u64 != call.registers.orig_rax {
            return Some(format!("[{thread}] syscall_{}()", call.registers.orig_rax));
        }
        let meanings = arguments_of(call.name).iter().enumerate();
        let arguments: Vec<String> =
            meanings.filter_map(|(index, meaning)| self.describe_argument(call, index, *meaning)).collect();
        Some(format!("[{thread}] {}({})", call.name, arguments.join(", ")))
    }

    /// `described` is what [`Self::describe_for_log`] has returned before the handler ran.
    pub(crate) fn log_answer(
        &self,
        call: &Call,
        described: Option<String>,
        answer: &Result<Answer, Failure>,
    ) {
        let (Some(log), Some(described)) = (self.call_log, described) else { return };
        let outcome = match answer {
            Ok(Answer::Now(resume)) => describe_end(call, *resume),
            Ok(Answer::Later { deadline: None, .. }) => "waits".into(),
            Ok(Answer::Later { deadline: Some(deadline), .. }) => {
                format!("waits at most {}s", seconds(deadline.saturating_sub(self.clock.steady)))
            }
            Ok(Answer::Never) => "does not return".into(),
            Err(_) => "ends the program".into(),
        };
        log(&format!("{described} {outcome}"));
    }

    /// A call that has waited ends.
    pub(crate) fn log_end_of_wait(&self, call: &Call, resume: Resume) {
        if let (Some(log), Some(described)) = (self.call_log, self.describe_for_log(call)) {
            log(&format!("{described} resumes: {}", describe_end(call, resume)));
        }
    }

    /// A thread has made a thread or a process. The log would else not tell where an ID comes from.
    pub(crate) fn log_clone(&self, parent: Id, child: Id) {
        if let Some(log) = self.call_log {
            log(&format!("[{}] clone() = {}", self.describe_task(parent), self.describe_task(child)));
        }
    }

    /// `None` for one that is not shown.
    fn describe_argument(&self, call: &Call, index: usize, meaning: Argument) -> Option<String> {
        let value = call.arguments()[index];
        Some(match meaning {
            Argument::Other => return None,
            Argument::Directory if value as i32 == libc::AT_FDCWD => return None,
            Argument::Path | Argument::SocketAddress if value == 0 => return None,
            Argument::Descriptor | Argument::Directory => match self.describe_file(call, value) {
                Some(file) => format!("{}<{file}>", value as i32),
                None => (value as i32).to_string(),
            },
            Argument::Path => match call.memory().text(value) {
                Ok(path) => format!("\"{}\"", self.describe_path(OsStr::from_bytes(&path).as_ref())),
                Err(_) => UNKNOWN.into(),
            },
            Argument::Bytes => value.to_string(),
            Argument::Task => self.describe_task(value as Id),
            Argument::Signal => format!("signal {}", value as i32),
            Argument::SocketAddress => self
                .describe_socket_address(call, value, call.arguments()[index + 1])
                .unwrap_or_else(|| UNKNOWN.into()),
            Argument::FutexOperation => match value as i32 & libc::FUTEX_CMD_MASK {
                libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => "wait".into(),
                libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => "wake".into(),
                libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => "requeue".into(),
                other => other.to_string(),
            },
            Argument::Request => format!("{:#x}", value as u32),
        })
    }

    /// The path or the kind of an open file.
    fn describe_file(&self, call: &Call, descriptor: u64) -> Option<String> {
        let opened = self.opened(call, descriptor).ok()?;
        if let Some(bell) = self.bells.find(&opened.metadata) {
            let (_, owner) = self.bells.owners().find(|(id, _)| *id == bell)?;
            let kind = match owner {
                Owner::Socket(socket) => match self.kernel.net.peer_address(*socket) {
                    Ok(peer) => return Some(format!("{} to {peer}", self.kernel.net.local_address(*socket))),
                    Err(_) => return Some(self.kernel.net.local_address(*socket).to_string()),
                },
                Owner::Netlink(_) => "netlink",
                Owner::Timer(_) => "timerfd",
                Owner::Signals(_) => "signalfd",
            };
            return Some(kind.into());
        }
        let link = crate::system::path_of(&opened.file).read_link().ok()?;
        // The links of pipes, sockets and files that never had a name include the real inode. See `proc_pid_fd(5)`.
        Some(match link.as_os_str().as_bytes() {
            bytes if bytes.ends_with(b" (deleted)") => "deleted".into(),
            bytes if bytes.starts_with(b"pipe:") => "pipe".into(),
            bytes if bytes.starts_with(b"socket:") => "unix".into(),
            bytes if let Some(kind) = bytes.strip_prefix(b"anon_inode:") => {
                kind.escape_ascii().to_string().trim_matches(['[', ']']).into()
            }
            _ => self.describe_path(&link),
        })
    }

    /// As the program knows it, with all bytes escaped that are not printable ASCII.
    fn describe_path(&self, path: &Path) -> String {
        let mut path = self.kernel.disk.as_ref().map_or_else(|| path.into(), |disk| disk.view.seen(path));
        if path.starts_with("/proc") {
            let parents = std::iter::once(OsStr::new("")).chain(&path);
            let virtual_part = |(parent, part): (&OsStr, &OsStr)| -> OsString {
                match part.to_str().and_then(|part| part.parse().ok()) {
                    Some(id) if parent == "proc" || parent == "task" => self.describe_task(id).into(),
                    _ => part.into(),
                }
            };
            path = parents.zip(&path).map(virtual_part).collect::<PathBuf>();
        }
        path.as_os_str().as_bytes().escape_ascii().to_string()
    }

    /// A program may also name a thread by its real ID, which the C library knows.
    fn describe_task(&self, id: Id) -> String {
        let is_virtual_or_special = id.unsigned_abs() >= VIRTUAL_IDS_FROM as u32 || (-1..=1).contains(&id);
        let of_real = || self.thread(id).map(|thread| thread.virtual_id).or_else(|| self.virtual_id(id));
        let known = if is_virtual_or_special { Some(id) } else { of_real() };
        known.map_or_else(|| UNKNOWN.into(), |id| id.to_string())
    }

    fn describe_socket_address(&self, call: &Call, address: u64, length: u64) -> Option<String> {
        let length = (length as u32 as usize).min(size_of::<libc::sockaddr_un>());
        let bytes = call.memory().vector(address, length).ok()?;
        let (family, rest) = bytes.split_first_chunk()?;
        Some(match (i32::from(u16::from_le_bytes(*family)), rest) {
            (libc::AF_INET, &[port_high, port_low, a, b, c, d, ..]) => {
                SocketAddrV4::new([a, b, c, d].into(), u16::from_be_bytes([port_high, port_low])).to_string()
            }
            // The real name of a peer, which a program may have been told, includes a real process ID.
            (libc::AF_UNIX, [] | [0, ..]) => "an abstract name".into(),
            (libc::AF_UNIX, _) => {
                let path = rest.split(|byte| *byte == 0).next()?;
                format!("\"{}\"", self.describe_path(OsStr::from_bytes(path).as_ref()))
            }
            (other, _) => format!("family {other}"),
        })
    }
}

fn describe_end(call: &Call, resume: Resume) -> String {
    match resume {
        Resume::Proceed => "passed to Linux".into(),
        Resume::Restart => "begins again".into(),
        Resume::Interrupted => "interrupted by a signal".into(),
        Resume::Return(result) if ERRORS.contains(&result) => {
            format!("= -1 {}", syscalls::Errno::new(-result as i32).name().unwrap_or(UNKNOWN))
        }
        Resume::Return(_) if matches!(call.name, Sysno::shmat | Sysno::mmap | Sysno::mremap) => {
            "= an address".into()
        }
        Resume::Return(result) => format!("= {result}"),
    }
}

fn seconds(nanos: u64) -> f64 {
    Duration::from_nanos(nanos).as_secs_f64()
}
