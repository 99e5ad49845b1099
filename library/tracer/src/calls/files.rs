//! Reading and writing what Linux keeps. The tracer looks at a copy of the descriptor to see whether a call would wait.

use std::fs::{File, Metadata};
use std::io::{self, ErrorKind, PipeReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt};

use syscalls::Sysno;

use super::transfer::{Transfer, flags_of};
use super::{Answer, Awaited, CallError, Opened, as_programs};
use crate::Failure;
use crate::net::timeout_in;
use crate::scheduler::Tracer;
use crate::system::{self, sockets};
use crate::threads::{Call, Resume};

/// `/dev/random` and `/dev/urandom`.
const RANDOM_DEVICES: [u64; 2] = [libc::makedev(1, 8), libc::makedev(1, 9)];
const WAIT_ALL_BYTES_MAX: usize = 64 << 10;

/// The same for all descriptors of one file, in all processes.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) struct FileId {
    device: u64,
    inode: u64,
}

impl FileId {
    pub(crate) fn of(metadata: &Metadata) -> Self {
        Self { device: metadata.dev(), inode: metadata.ino() }
    }

    pub(crate) fn of_pipe(pipe: &PipeReader) -> io::Result<Self> {
        Ok(Self::of(&File::from(OwnedFd::from(pipe.try_clone()?)).metadata()?))
    }
}

/// Whether a call waits until its file is ready.
pub(super) fn would_wait(call: &Call, file: &File) -> bool {
    flags_of(call) & libc::MSG_DONTWAIT == 0 && system::is_blocking(file)
}

/// Whether the kernel refuses a read or an `accept` at once, although its file is not ready.
fn is_misdirected(call: &Call, file: &File, is_socket: bool) -> Result<bool, CallError> {
    if !is_socket {
        return Ok(system::flags(file) & libc::O_ACCMODE == libc::O_WRONLY);
    }
    let is_listening = sockets::option(file, libc::SO_ACCEPTCONN).map_err(as_programs)? != 0;
    Ok(is_listening != matches!(call.name, Sysno::accept | Sysno::accept4))
}

/// The bytes of a write, or `None` if they are more than `bytes_max`.
fn content(call: &Call, bytes_max: usize) -> Result<Option<Vec<u8>>, CallError> {
    let transfer = Transfer::of(call)?;
    (transfer.length() <= bytes_max).then(|| transfer.gather(0, transfer.length())).transpose()
}

/// A read that waits.
pub(crate) struct Reading {
    file: File,
    /// The number of bytes for which the kernel would wait, with `MSG_WAITALL`.
    bytes_min: usize,
    /// How it ends at its deadline.
    overdue: Resume,
}

impl Reading {
    pub(super) fn end(&self, is_due: bool) -> Result<Option<Resume>, CallError> {
        let events = system::poll(&self.file, libc::POLLIN | libc::POLLRDHUP, 0);
        let is_ready = match events {
            libc::POLLIN if self.bytes_min > 1 => {
                sockets::unread_bytes(&self.file).map_err(as_programs)? >= self.bytes_min
            }
            _ => events != 0,
        };
        Ok(if is_ready { Some(Resume::Proceed) } else { is_due.then_some(self.overdue) })
    }
}

/// A write to a pipe or a socket of the program's own. The kernel would wait in the middle of it, so the tracer does it in pieces.
pub(crate) struct Writing {
    file: File,
    is_socket: bool,
    bytes: Vec<u8>,
    pub(super) written: usize,
}

impl Writing {
    pub(super) fn go_on(&mut self, is_due: bool) -> Option<Resume> {
        while self.written < self.bytes.len() {
            match self.write_piece() {
                Ok(written) => self.written += written,
                Err(error) if error.kind() == ErrorKind::WouldBlock && !is_due => return None,
                Err(_) if self.written > 0 => break,
                // The kernel tells the program that nobody reads any more, and raises its signal.
                Err(error) if error.kind() == ErrorKind::BrokenPipe => return Some(Resume::Proceed),
                Err(error) => return Some(Resume::error(error.raw_os_error().unwrap_or(libc::EIO))),
            }
        }
        Some(Resume::Return(self.written as i64))
    }

    fn write_piece(&mut self) -> io::Result<usize> {
        let rest = &self.bytes[self.written..];
        // A socket takes a packet wholly or not at all.
        if self.is_socket {
            return sockets::send(&self.file, rest);
        }
        match system::poll(&self.file, libc::POLLOUT, 0) {
            0 => Err(ErrorKind::WouldBlock.into()),
            // A pipe that can be written has room for `PIPE_BUF` bytes.
            libc::POLLOUT => self.file.write(&rest[..rest.len().min(libc::PIPE_BUF)]),
            _ => Err(ErrorKind::BrokenPipe.into()),
        }
    }
}

impl Tracer {
    /// All that the program has written since the last call, in order.
    pub(crate) fn take_ordered_output(&mut self) -> Vec<crate::Output> {
        self.earlier_output_bytes = 0;
        self.earlier_output.push(std::mem::take(&mut self.output));
        std::mem::take(&mut self.earlier_output)
    }

    pub(super) fn read(&mut self, call: &Call, opened: Opened) -> Result<Answer, CallError> {
        let [_, _, third, ..] = call.arguments();
        let kind = opened.metadata.file_type();
        if matches!(call.name, Sysno::read | Sysno::readv | Sysno::preadv2) {
            if kind.is_file() || kind.is_dir() || third == 0 {
                return Ok(Answer::PROCEED);
            }
            if kind.is_char_device() && RANDOM_DEVICES.contains(&opened.metadata.rdev()) {
                let first = Transfer::of(call)?.buffers.into_iter().find(|buffer| buffer.length > 0);
                return first.map_or(Ok(Answer::DONE), |it| self.give_random(call, it.address, it.length));
            }
        } else if !kind.is_socket() {
            return Ok(Answer::PROCEED);
        }
        let waits = would_wait(call, &opened.file);
        if call.name == Sysno::recvmmsg && waits {
            return self.try_without_waiting(call, super::unix::without_waiting(call));
        }
        let waits_for_all = waits
            && flags_of(call) & libc::MSG_WAITALL != 0
            && sockets::option(&opened.file, libc::SO_TYPE).map_err(as_programs)? == libc::SOCK_STREAM;
        let timeout = if waits { self.deadline_of_socket(&opened, libc::SO_RCVTIMEO)? } else { None };
        let reading = Reading {
            file: opened.file,
            bytes_min: if waits_for_all { Transfer::of(call)?.length() } else { 1 },
            overdue: if waits { Resume::error(libc::EAGAIN) } else { Resume::Proceed },
        };
        // A socket has no room for more bytes than this limit, so the tracer would wait for ever.
        if reading.bytes_min > WAIT_ALL_BYTES_MAX {
            return Err(super::unmodelled(call, " with `MSG_WAITALL` for more than 64 KiB of a Unix socket"));
        }
        if let Some(resume) = reading.end(false)? {
            self.note_useful_call(call);
            return Ok(Answer::Now(resume));
        }
        if is_misdirected(call, &reading.file, kind.is_socket())? {
            return Ok(Answer::PROCEED);
        }
        if waits {
            self.note_useful_call(call);
            return Ok(Answer::Later { awaited: Awaited::Readable(reading), deadline: timeout });
        }
        Ok(match self.note_vain_call(call) {
            None => Answer::PROCEED,
            deadline => Answer::Later { awaited: Awaited::Readable(reading), deadline },
        })
    }

    /// The deadline of a call that waits, by `SO_RCVTIMEO` or `SO_SNDTIMEO`.
    fn deadline_of_socket(&self, opened: &Opened, option: i32) -> Result<Option<u64>, CallError> {
        if !opened.metadata.file_type().is_socket() {
            return Ok(None);
        }
        let timeval: [u8; size_of::<libc::timeval>()] =
            sockets::option_bytes(&opened.file, option).map_err(as_programs)?;
        Ok(timeout_in(&timeval).map(|timeout| self.clock.deadline_after(timeout)))
    }

    pub(super) fn write(&mut self, call: &Call, opened: Opened) -> Result<Answer, CallError> {
        let bytes_max = self.limits.output_bytes_max;
        let file = FileId::of(&opened.metadata);
        if self.kernel.has_disk() && file == self.streams.standard && !self.output.errors.is_empty() {
            self.earlier_output_bytes += self.output.standard.len() + self.output.errors.len();
            self.earlier_output.push(std::mem::take(&mut self.output));
        }
        let stream = match file {
            id if id == self.streams.standard => Some(&mut self.output.standard),
            id if id == self.streams.errors => Some(&mut self.output.errors),
            _ => None,
        };
        if let Some(stream) = stream {
            let room = bytes_max.saturating_sub(self.earlier_output_bytes + stream.len());
            let bytes = content(call, room)?.ok_or(Failure::Floods(bytes_max))?;
            stream.extend(&bytes);
            return Ok(Answer::value(bytes.len() as i64));
        }
        let kind = opened.metadata.file_type();
        if kind.is_file() {
            return self.write_file(call, &opened);
        }
        let is_writing_end =
            kind.is_fifo() && system::flags(&opened.file) & libc::O_ACCMODE != libc::O_RDONLY;
        if !(is_writing_end || kind.is_socket()) || !would_wait(call, &opened.file) {
            return Ok(Answer::PROCEED);
        }
        let bytes = content(call, bytes_max)?.ok_or(Failure::Floods(bytes_max))?;
        if bytes.is_empty() {
            return Ok(Answer::PROCEED);
        }
        let deadline = self.deadline_of_socket(&opened, libc::SO_SNDTIMEO)?;
        let mut writing = Writing { file: opened.file, is_socket: kind.is_socket(), bytes, written: 0 };
        Ok(writing
            .go_on(false)
            .map_or(Answer::Later { awaited: Awaited::Written(writing), deadline }, Answer::Now))
    }
}
