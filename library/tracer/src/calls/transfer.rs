//! The buffers, flags and addresses of the many calls that read or write.

use std::mem::offset_of;

use libc::{mmsghdr, msghdr};
use syscalls::Sysno;

use super::{CallError, ProgramMemory, fail};
use crate::threads::Call;

/// A part of the memory of a process.
#[derive(Clone, Copy)]
pub(super) struct Buffer {
    pub(super) address: u64,
    pub(super) length: u64,
}

/// One message of a call.
pub(super) struct Transfer {
    memory: ProgramMemory,
    pub(super) buffers: Vec<Buffer>,
    /// Such as `MSG_DONTWAIT`.
    pub(super) flags: i32,
    /// The destination of a call that sends, or the room for the sender's address. Null if it has none.
    pub(super) name: Buffer,
    /// Where a call that receives tells the length of that address.
    name_length_at: u64,
    /// The address of its `msghdr`, if it has one.
    pub(super) header: Option<u64>,
    /// Its control messages, or the room for them.
    pub(super) control: Buffer,
}

/// The flags of a call, as those of `send` and `recv`.
pub(super) fn flags_of(call: &Call) -> i32 {
    let [_, _, third, fourth, _, sixth] = call.arguments().map(|argument| argument as i32);
    match call.name {
        Sysno::recvfrom | Sysno::sendto | Sysno::recvmmsg | Sysno::sendmmsg => fourth,
        Sysno::recvmsg | Sysno::sendmsg => third,
        Sysno::preadv2 | Sysno::pwritev2 if sixth & libc::RWF_NOWAIT != 0 => libc::MSG_DONTWAIT,
        _ => 0,
    }
}

fn list_of_buffers(memory: ProgramMemory, address: u64, count: u64) -> Result<Vec<Buffer>, CallError> {
    if count > libc::UIO_MAXIOV as u64 {
        return fail(libc::EINVAL);
    }
    let bytes = memory.vector(address, count as usize * size_of::<libc::iovec>())?;
    let words: Vec<u64> = bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect();
    Ok(words.as_chunks().0.iter().map(|&[address, length]| Buffer { address, length }).collect())
}

impl Transfer {
    pub(super) fn of(call: &Call) -> Result<Self, CallError> {
        Self::nth_of(call, 0)
    }

    /// Only `sendmmsg` and `recvmmsg` have more than one.
    pub(super) fn nth_of(call: &Call, nth: u64) -> Result<Self, CallError> {
        use Sysno::*;
        let [_, address, count, _, fifth, sixth] = call.arguments();
        let memory = call.memory();
        let plain = Self {
            memory,
            buffers: vec![Buffer { address, length: count }],
            flags: flags_of(call),
            name: Buffer { address: 0, length: 0 },
            name_length_at: 0,
            header: None,
            control: Buffer { address: 0, length: 0 },
        };
        Ok(match call.name {
            read | write | pwrite64 => plain,
            sendto => Self { name: Buffer { address: fifth, length: u64::from(sixth as u32) }, ..plain },
            recvfrom => Self { name: Buffer { address: fifth, length: 0 }, name_length_at: sixth, ..plain },
            sendmsg | recvmsg | sendmmsg | recvmmsg => {
                let header = address.wrapping_add(nth * size_of::<mmsghdr>() as u64);
                let [name, name_length, list, buffers, control, control_length] = memory.words(header)?;
                Self {
                    buffers: list_of_buffers(memory, list, buffers)?,
                    name: Buffer { address: name, length: u64::from(name_length as u32) },
                    name_length_at: header + offset_of!(msghdr, msg_namelen) as u64,
                    header: Some(header),
                    control: Buffer { address: control, length: control_length },
                    ..plain
                }
            }
            _ => Self { buffers: list_of_buffers(memory, address, count)?, ..plain },
        })
    }

    pub(super) const fn has_flag(&self, flag: i32) -> bool {
        self.flags & flag != 0
    }

    pub(super) const fn has_destination(&self) -> bool {
        self.name.address != 0 && self.name.length != 0
    }

    /// The bytes of all its buffers. Linux moves at most 2 GiB in one call.
    pub(super) fn length(&self) -> usize {
        self.buffers.iter().map(|buffer| buffer.length).fold(0, u64::saturating_add).min(i32::MAX as u64)
            as usize
    }

    /// The places of `count` bytes after the first `skipped`.
    fn pieces(&self, skipped: usize, count: usize) -> impl Iterator<Item = Buffer> {
        let mut to_skip = skipped as u64;
        let mut left = count as u64;
        let piece = move |buffer: &Buffer| {
            let offset = to_skip.min(buffer.length);
            let length = left.min(buffer.length - offset);
            to_skip -= offset;
            left -= length;
            Buffer { address: buffer.address.wrapping_add(offset), length }
        };
        self.buffers.iter().map(piece).filter(|piece| piece.length > 0)
    }

    pub(super) fn gather(&self, skipped: usize, count: usize) -> Result<Vec<u8>, CallError> {
        let mut bytes = vec![0; count];
        let mut rest = &mut bytes[..];
        for piece in self.pieces(skipped, count) {
            self.memory.read(
                piece.address,
                rest.split_off_mut(..piece.length as usize).expect("the pieces add up"),
            )?;
        }
        Ok(bytes)
    }

    pub(super) fn scatter(&self, skipped: usize, mut bytes: &[u8]) -> Result<(), CallError> {
        for piece in self.pieces(skipped, bytes.len()) {
            self.memory
                .write(piece.address, bytes.split_off(..piece.length as usize).expect("the pieces add up"))?;
        }
        Ok(())
    }

    /// Writes what comes with the bytes of a message.
    pub(super) fn tell_sender(&self, sender: &[u8], is_cut: bool) -> Result<(), CallError> {
        write_address(self.memory, self.name.address, self.name_length_at, sender)?;
        let Some(header) = self.header else { return Ok(()) };
        self.memory.write_words(header + offset_of!(msghdr, msg_controllen) as u64, [0])?;
        let flags = if is_cut { libc::MSG_TRUNC } else { 0 };
        self.memory.write(header + offset_of!(msghdr, msg_flags) as u64, &flags.to_le_bytes())
    }

    /// Adds a control message after [`tell_sender`](Self::tell_sender), or says that it does not fit.
    pub(super) fn tell_control(&self, message: &[u8]) -> Result<(), CallError> {
        let Some(header) = self.header else { return Ok(()) };
        if self.control.length < message.len() as u64 {
            let flags_at = header + offset_of!(msghdr, msg_flags) as u64;
            let flags = self.memory.integer(flags_at)? | libc::MSG_CTRUNC;
            return self.memory.write(flags_at, &flags.to_le_bytes());
        }
        self.memory.write(self.control.address, message)?;
        let padded = message.len().next_multiple_of(size_of::<usize>()) as u64;
        self.memory.write_words(
            header + offset_of!(msghdr, msg_controllen) as u64,
            [padded.min(self.control.length)],
        )
    }

    /// `sendmmsg` and `recvmmsg` tell the length of each message beside its header.
    pub(super) fn tell_length(&self, length: usize) -> Result<(), CallError> {
        let header = self.header.expect("each of several messages has a header");
        self.memory.write(header + offset_of!(mmsghdr, msg_len) as u64, &(length as u32).to_le_bytes())
    }
}

/// Writes as much of an address as fits, and its whole length. Does nothing for a null pointer.
pub(super) fn write_address(
    memory: ProgramMemory,
    at: u64,
    length_at: u64,
    address: &[u8],
) -> Result<(), CallError> {
    if at == 0 {
        return Ok(());
    }
    let room = memory.integer(length_at)? as u32 as usize;
    memory.write(at, &address[..room.min(address.len())])?;
    memory.write(length_at, &(address.len() as u32).to_le_bytes())
}
