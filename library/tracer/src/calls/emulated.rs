//! Calls on the descriptors that are [bells](crate::bells). The tracer tries such a call until it would not have to wait.

use std::fs::File;

use libc::{POLLERR, POLLHUP, POLLIN, POLLOUT};
use syscalls::Sysno;

use super::files::would_wait;
use super::{Answer, Awaited, CallError};
use crate::Failure;
use crate::bells::{BellId, Owner};
use crate::net::Errno;
use crate::scheduler::Tracer;
use crate::threads::{Call, Resume};

/// Each takes an open file of the tracer, and a machine has as many ephemeral ports.
const BELLS_MAX: usize = 1000;

/// A call that may wait.
pub(crate) struct Attempt {
    pub(super) bell: BellId,
    /// It keeps the bell open, as a waiting call does on Linux.
    file: File,
    pub(super) waits: bool,
    pub(super) is_repeated: bool,
    /// The bytes that it has moved so far.
    pub(super) done: usize,
}

pub(super) const fn is_sending(call: &Call) -> bool {
    use Sysno::*;
    matches!(call.name, write | writev | pwritev2 | sendto | sendmsg | sendmmsg | sendfile | connect)
}

pub(super) const fn is_receiving(call: &Call) -> bool {
    use Sysno::*;
    matches!(call.name, read | readv | preadv2 | recvfrom | recvmsg | recvmmsg)
}

impl Tracer {
    /// Gives the caller a new descriptor for an owner, which is made only if that succeeds. `flags` are those of `socket`.
    pub(super) fn give_bell(
        &mut self,
        call: &Call,
        flags: i32,
        owner: impl FnOnce(&mut Self) -> Result<Owner, CallError>,
    ) -> Result<i64, CallError> {
        self.update_bells()?;
        if self.bells.count() >= BELLS_MAX {
            return Err(Failure::Limit(format!("{BELLS_MAX} open sockets")).into());
        }
        let kind = libc::SOCK_STREAM | flags & (libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK);
        let descriptor =
            self.carry_out(call, Sysno::socket, [libc::AF_UNIX as u64, kind as u64, 0, 0, 0, 0])?;
        if descriptor >= 0 {
            let theirs = self.processes[&call.process].descriptors.copy(descriptor as i32)?;
            let owner = owner(self)?;
            let bell = self.bells.hang(&theirs, owner)?;
            self.show_state(bell, &theirs)?;
        }
        Ok(descriptor)
    }

    pub(super) fn emulate(&mut self, call: &Call, bell: BellId, file: File) -> Result<Answer, CallError> {
        // The program may have closed the peer, or another socket with the same port.
        self.update_bells()?;
        let mut attempt = Attempt { bell, waits: would_wait(call, &file), file, is_repeated: false, done: 0 };
        let Some(resume) = self.attempt(call, &mut attempt, false)? else {
            self.note_useful_call(call);
            let option = if is_sending(call) { libc::SO_SNDTIMEO } else { libc::SO_RCVTIMEO };
            let timeout = match self.bells.owner(bell) {
                Owner::Socket(socket) => self.kernel.net.options(*socket).timeout(option),
                _ => None,
            };
            let deadline = timeout.map(|timeout| self.clock.deadline_after(timeout));
            return Ok(Answer::Later { awaited: Awaited::Emulated(attempt), deadline });
        };
        let is_accepting = matches!(call.name, Sysno::accept | Sysno::accept4);
        if !(is_sending(call) || is_receiving(call) || is_accepting) {
            return Ok(Answer::Now(resume));
        }
        // A loop that meets errors or the end of a stream gets nothing done.
        let is_vain = match resume {
            Resume::Return(0) => is_receiving(call),
            Resume::Return(result) => result < 0 && result != -i64::from(libc::EINPROGRESS),
            _ => false,
        };
        if !is_vain {
            self.note_useful_call(call);
        } else if let deadline @ Some(_) = self.note_vain_call(call) {
            return Ok(Answer::Later { awaited: Awaited::Pause(resume), deadline });
        }
        Ok(Answer::Now(resume))
    }

    /// How the call ends, if it can end now.
    pub(super) fn attempt(
        &mut self,
        call: &Call,
        attempt: &mut Attempt,
        is_due: bool,
    ) -> Result<Option<Resume>, CallError> {
        let awaited_events = POLLERR | POLLHUP | if is_sending(call) { POLLOUT } else { POLLIN };
        if attempt.is_repeated && !is_due && self.events_of(attempt.bell) & awaited_events == 0 {
            return Ok(None);
        }
        let outcome = loop {
            let outcome = match self.try_once(call, attempt) {
                Ok(result) => Ok(result),
                Err(error) => Err(error.into_errno()?),
            };
            let is_first = !std::mem::replace(&mut attempt.is_repeated, true);
            self.kernel.report_doubts();
            self.ring_changed();
            self.show_state(attempt.bell, &attempt.file)?;
            // Within a machine, the answer is there at once. So a handshake is complete, or a buffer has room again.
            let has_answer = is_sending(call) && self.events_of(attempt.bell) & awaited_events != 0;
            let is_unfinished = matches!(outcome, Err(Errno(libc::EAGAIN | libc::EINPROGRESS)));
            if !(is_first && attempt.waits && is_unfinished && has_answer) {
                break outcome;
            }
        };
        Ok(match outcome {
            Ok(result) => Some(Resume::Return(result)),
            Err(Errno(libc::EAGAIN | libc::EINPROGRESS | libc::EALREADY)) if attempt.waits && !is_due => None,
            Err(_) if attempt.done > 0 => Some(Resume::Return(attempt.done as i64)),
            Err(Errno(libc::EALREADY)) if is_due => Some(Resume::error(libc::EINPROGRESS)),
            Err(Errno(number)) => Some(Resume::error(number)),
        })
    }

    fn try_once(&mut self, call: &Call, attempt: &mut Attempt) -> Result<i64, CallError> {
        if call.name == Sysno::ioctl {
            return self.control_bell(call, attempt.bell);
        }
        match self.bells.owner(attempt.bell) {
            &mut Owner::Socket(socket) => self.on_socket(call, socket, attempt),
            Owner::Netlink(netlink) => netlink.answer(call, self.kernel.net.host()),
            Owner::Timer(timer) => timer.answer(call, &self.clock),
            Owner::Signals(_) => self.read_signal_file(call, attempt.bell),
        }
    }
}
