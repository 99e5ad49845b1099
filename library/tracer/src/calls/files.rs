//! Reading and writing. The tracer looks at a copy of the descriptor to see whether a call would wait.

use std::fs::{File, Metadata};
use std::io::{self, PipeReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt};

use syscalls::Sysno;

use super::{Answer, Awaited};
use crate::Failure;
use crate::scheduler::Tracer;
use crate::system;
use crate::threads::{Call, Resume};

/// `/dev/random` and `/dev/urandom`.
const RANDOM_DEVICES: [u64; 2] = [libc::makedev(1, 8), libc::makedev(1, 9)];

/// The same for all descriptors of one file, in all processes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct FileId {
    device: u64,
    inode: u64,
}

impl FileId {
    pub(super) fn of(metadata: &Metadata) -> Self {
        Self { device: metadata.dev(), inode: metadata.ino() }
    }

    pub(crate) fn of_pipe(pipe: &PipeReader) -> io::Result<Self> {
        Ok(Self::of(&File::from(OwnedFd::from(pipe.try_clone()?)).metadata()?))
    }
}

/// A part of the memory of a process.
struct Buffer {
    address: u64,
    length: u64,
}

/// The buffers of a call that has one, or a list of them.
fn buffers(call: &Call) -> io::Result<Vec<Buffer>> {
    let [_, mut address, mut length, ..] = call.arguments();
    if call.name == Sysno::sendmsg {
        [address, length] =
            call.memory().words(address.wrapping_add(std::mem::offset_of!(libc::msghdr, msg_iov) as u64))?;
    }
    if matches!(call.name, Sysno::read | Sysno::write | Sysno::sendto) {
        return Ok(vec![Buffer { address, length }]);
    }
    if length > libc::UIO_MAXIOV as u64 {
        return Err(io::Error::from_raw_os_error(libc::EINVAL));
    }
    let entries = (0..length)
        .map(|index| call.memory().words(address.wrapping_add(index * size_of::<libc::iovec>() as u64)));
    entries.map(|entry| entry.map(|[address, length]| Buffer { address, length })).collect()
}

/// The number of bytes in the buffers of a call.
pub(super) fn length(call: &Call) -> io::Result<u64> {
    Ok(buffers(call)?.iter().map(|buffer| buffer.length).fold(0, u64::saturating_add))
}

/// Whether a call waits until its file is ready.
fn would_wait(call: &Call, file: &File) -> bool {
    let [_, _, third, fourth, _, sixth] = call.arguments();
    let refusal = match call.name {
        Sysno::recvfrom => fourth as i32 & libc::MSG_DONTWAIT,
        Sysno::recvmsg => third as i32 & libc::MSG_DONTWAIT,
        Sysno::preadv2 | Sysno::pwritev2 => sixth as i32 & libc::RWF_NOWAIT,
        _ => 0,
    };
    refusal == 0 && system::is_blocking(file)
}

/// The bytes of a write, or `None` if they are more than so many.
fn content(call: &Call, bytes_max: usize) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    for Buffer { address, length } in buffers(call)? {
        let start = bytes.len();
        if length > (bytes_max - start) as u64 {
            return Ok(None);
        }
        bytes.resize(start + length as usize, 0);
        call.memory().read(address, &mut bytes[start..])?;
    }
    Ok(Some(bytes))
}

/// A write to a pipe or a socket of the program's own. The kernel would wait in the middle of it, so the tracer does it in pieces.
pub(crate) struct Writing {
    file: File,
    bytes: Vec<u8>,
    pub(super) written: usize,
}

impl Writing {
    pub(super) fn go_on(&mut self) -> Option<Resume> {
        while self.written < self.bytes.len() {
            let events = system::poll(&self.file, libc::POLLOUT, 0);
            if events == 0 {
                return None;
            }
            // A file that can be written has room for so many bytes.
            let piece = &self.bytes[self.written..self.bytes.len().min(self.written + libc::PIPE_BUF)];
            match (events == libc::POLLOUT).then(|| self.file.write(piece)) {
                Some(Ok(written)) => self.written += written,
                // The kernel tells the program that nobody reads any more.
                _ if self.written == 0 => return Some(Resume::Proceed),
                _ => break,
            }
        }
        Some(Resume::Return(self.written as i64))
    }
}

impl Tracer {
    pub(super) fn read(&mut self, call: &Call) -> io::Result<Answer> {
        let [descriptor, _, third, ..] = call.arguments();
        let file = self.processes[&call.process].file(descriptor)?;
        if matches!(call.name, Sysno::read | Sysno::readv | Sysno::preadv2) {
            let metadata = file.metadata()?;
            if metadata.is_file() || metadata.is_dir() || third == 0 {
                return Ok(Answer::PROCEED);
            }
            if metadata.file_type().is_char_device() && RANDOM_DEVICES.contains(&metadata.rdev()) {
                let first = buffers(call)?.into_iter().find(|buffer| buffer.length > 0);
                return first.map_or(Ok(Answer::DONE), |it| self.give_random(call, it.address, it.length));
            }
        }
        let is_ready = system::poll(&file, libc::POLLIN, 0) != 0;
        if is_ready || would_wait(call, &file) {
            self.note_useful_call(call);
            return Ok(if is_ready {
                Answer::PROCEED
            } else {
                Answer::Later { awaited: Awaited::Readable(file), deadline: None }
            });
        }
        let deadline = self.note_vain_call(call);
        Ok(if deadline.is_none() {
            Answer::PROCEED
        } else {
            Answer::Later { awaited: Awaited::Readable(file), deadline }
        })
    }

    pub(super) fn write(&mut self, call: &Call) -> Result<Answer, Failure> {
        let [descriptor, ..] = call.arguments();
        let file = self.processes[&call.process].file(descriptor)?;
        let (metadata, bytes_max) = (file.metadata()?, self.limits.output_bytes_max);
        let stream = match FileId::of(&metadata) {
            id if id == self.streams.standard => Some(&mut self.output.standard),
            id if id == self.streams.errors => Some(&mut self.output.errors),
            _ => None,
        };
        if let Some(stream) = stream {
            let bytes = content(call, bytes_max - stream.len())?.ok_or(Failure::Floods(bytes_max))?;
            stream.extend(&bytes);
            return Ok(Answer::value(bytes.len() as i64));
        }
        let kind = metadata.file_type();
        if !(kind.is_fifo() || kind.is_socket()) || !would_wait(call, &file) {
            return Ok(Answer::PROCEED);
        }
        let mut writing =
            Writing { file, bytes: content(call, bytes_max)?.ok_or(Failure::Floods(bytes_max))?, written: 0 };
        Ok(writing
            .go_on()
            .map_or(Answer::Later { awaited: Awaited::Written(writing), deadline: None }, Answer::Now))
    }
}
