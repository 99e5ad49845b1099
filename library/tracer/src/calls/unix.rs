//! Unix sockets. Linux keeps them, and the tracer sees to it that they reach only the program's own.
//!
//! Its own are the abstract names that it has bound, and the sockets in its folders. Any other socket refuses.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::mem::offset_of;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};

use syscalls::Sysno;

use super::files::would_wait;
use super::transfer::{Buffer, Transfer, write_address};
use super::{Answer, CallError, Opened, fail, unmodelled};
use crate::disk::Realm;
use crate::disk::stand_ins::USER;
use crate::net::Errno;
use crate::scheduler::Tracer;
use crate::system::sockets::{self, ADDRESS_BYTES_MAX};
use crate::threads::Call;
use crate::{Event, Refusal};

const FAMILY: [u8; 2] = (libc::AF_UNIX as u16).to_le_bytes();

/// For each address that the tracer has bound in the place of another, the one that the program has named.
#[derive(Default)]
pub(crate) struct SocketNames(BTreeMap<Vec<u8>, Vec<u8>>);

enum Address {
    Path(PathBuf),
    /// It begins with a zero.
    Abstract(Vec<u8>),
    /// It has no name, or another family. The kernel reaches nobody by it.
    Other,
}

impl Address {
    fn parse(bytes: &[u8]) -> Self {
        let Some(name) = bytes.strip_prefix(&FAMILY).filter(|name| !name.is_empty()) else {
            return Self::Other;
        };
        match name.split(|byte| *byte == 0).next().unwrap_or_default() {
            [] => Self::Abstract(name.into()),
            path => Self::Path(OsStr::from_bytes(path).into()),
        }
    }
}

fn address_of_path(path: &Path) -> Vec<u8> {
    [&FAMILY, path.as_os_str().as_bytes(), &[0]].concat()
}

/// The arguments of a call that sends or receives, with `MSG_DONTWAIT`.
pub(super) fn without_waiting(call: &Call) -> [u64; 6] {
    let mut arguments = call.arguments();
    arguments[if call.name == Sysno::sendmsg { 2 } else { 3 }] |= libc::MSG_DONTWAIT as u64;
    arguments
}

impl Tracer {
    pub(super) fn on_unix_socket(&mut self, call: &Call, opened: Opened) -> Result<Answer, CallError> {
        let [_, second, third, ..] = call.arguments();
        if !opened.metadata.file_type().is_socket() {
            return fail(libc::ENOTSOCK);
        }
        match call.name {
            Sysno::sendto | Sysno::sendmsg | Sysno::sendmmsg => self.send_to_unix_socket(call, opened),
            Sysno::bind | Sysno::connect => self.bind_or_connect(call),
            // With a short queue, `connect` would wait in the kernel, where no other thread gets a turn.
            Sysno::listen => sockets::listen(&opened.file).map(|()| Answer::DONE).map_err(super::as_programs),
            Sysno::getsockname | Sysno::getpeername if !self.socket_names.0.is_empty() => {
                self.tell_name(call)
            }
            Sysno::getsockopt if (second as i32, third as i32) == (libc::SOL_SOCKET, libc::SO_PEERCRED) => {
                self.tell_peer(call)
            }
            _ => Ok(Answer::PROCEED),
        }
    }

    fn bind_or_connect(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [descriptor, address, length, ..] = call.arguments();
        let mut named = read_address(call, Buffer { address, length })?;
        // It asks for any free abstract name. That of the kernel would differ from run to run.
        if call.name == Sysno::bind && named == FAMILY {
            named.extend(format!("\0{:05x}", self.socket_names.0.len()).bytes());
        }
        let real = self.real_address(call, &named)?;
        let scratch = self.processes[&call.process].scratch();
        call.scratch_memory().write(scratch, &real)?;
        let result = self.carry_out(call, call.name, [descriptor, scratch, real.len() as u64, 0, 0, 0])?;
        if call.name == Sysno::bind && result == 0 {
            let named = match Address::parse(&named) {
                Address::Path(path) if self.kernel.has_disk() => {
                    let target = self.resolve(call, libc::AT_FDCWD, &path)?;
                    self.note_creation(&target)?;
                    address_of_path(&path)
                }
                Address::Path(path) => address_of_path(&path),
                _ => named,
            };
            self.socket_names.0.insert(real, named);
        }
        Ok(Answer::value(result))
    }

    /// The address for the kernel, if the program may use it.
    fn real_address(&mut self, call: &Call, named: &[u8]) -> Result<Vec<u8>, CallError> {
        let real = match Address::parse(named) {
            Address::Other => return Ok(named.into()),
            // `recvfrom` and `accept` tell the real name of a peer.
            Address::Abstract(_) if self.socket_names.0.contains_key(named) => named.into(),
            // The real number of its first process sets a program apart from all others.
            Address::Abstract(name) => {
                [&FAMILY, format!("\0seedbed{:07}", self.root).as_bytes(), &name].concat()
            }
            Address::Path(path) if self.kernel.has_disk() => {
                address_of_path(&self.socket_on_disk(call, &path)?)
            }
            Address::Path(path) => match call.name {
                Sysno::bind if path.parent().is_some_and(|it| self.is_in_folder(call, it)) => {
                    address_of_path(&path)
                }
                Sysno::bind => return Err(unmodelled(call, " outside its folder")),
                _ if self.is_in_folder(call, &path) => address_of_path(&path),
                // No server outside the program lives in virtual time. The C library asks one for names, and does without it.
                _ => return fail(libc::ECONNREFUSED),
            },
        };
        match real.len() <= size_of::<libc::sockaddr_un>() {
            true => Ok(real),
            false => Err(unmodelled(call, " with so long a name")),
        }
    }

    fn socket_on_disk(&mut self, call: &Call, path: &Path) -> Result<PathBuf, CallError> {
        let target = self.resolve(call, libc::AT_FDCWD, path)?;
        let is_own = match call.name {
            Sysno::bind => self.may_change(&target),
            // A link may lead outside.
            _ => {
                target.realm == Realm::Own
                    && target.real.metadata().ok().is_none_or(|it| self.kernel.disk().entry(&it).is_some())
            }
        };
        if is_own {
            return self.short_path(call, &target);
        }
        let refusal = if call.name == Sysno::bind {
            Refusal::Write(target.seen)
        } else {
            Refusal::ForeignSocket(target.seen)
        };
        let error = Errno(refusal.error());
        self.kernel.report(Event::Refused(refusal));
        Err(error.into())
    }

    /// Whether a path of the caller exists in the program's folder, after all its links.
    fn is_in_folder(&self, call: &Call, path: &Path) -> bool {
        let Some(folder) = &self.folder else { return false };
        Path::new(&format!("/proc/{}/cwd", call.thread))
            .join(path)
            .canonicalize()
            .is_ok_and(|path| path.starts_with(folder))
    }

    fn send_to_unix_socket(&mut self, call: &Call, opened: Opened) -> Result<Answer, CallError> {
        let [_, _, count, ..] = call.arguments();
        let transfer = Transfer::of(call)?;
        let waits = would_wait(call, &opened.file);
        let mut arguments = without_waiting(call);
        if call.name == Sysno::sendmmsg {
            for nth in 0..u64::from(count as u32).min(libc::UIO_MAXIOV as u64) {
                if Transfer::nth_of(call, nth)?.has_destination() {
                    return Err(unmodelled(call, " with the addresses of Unix sockets"));
                }
            }
        } else if transfer.has_destination() {
            let real = self.real_address(call, &read_address(call, transfer.name)?)?;
            self.replace_destination(call, &transfer, &real, &mut arguments)?;
        } else if transfer.control.length == 0 {
            return self.write(call, opened);
        }
        Ok(match waits {
            true => self.try_without_waiting(call, arguments)?,
            false => Answer::value(self.carry_out(call, call.name, arguments)?),
        })
    }

    fn replace_destination(
        &self,
        call: &Call,
        transfer: &Transfer,
        real: &[u8],
        arguments: &mut [u64; 6],
    ) -> Result<(), CallError> {
        let scratch = call.scratch_memory();
        let address = self.processes[&call.process].scratch();
        scratch.write(address, real)?;
        let Some(header) = transfer.header else {
            arguments[4..].copy_from_slice(&[address, real.len() as u64]);
            return Ok(());
        };
        let copy = address + ADDRESS_BYTES_MAX as u64;
        scratch.write(copy, &call.memory().vector(header, size_of::<libc::msghdr>())?)?;
        scratch
            .write_words(copy + offset_of!(libc::msghdr, msg_name) as u64, [address, real.len() as u64])?;
        arguments[1] = copy;
        Ok(())
    }

    fn tell_name(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [descriptor, address_at, length_at, ..] = call.arguments();
        let scratch = call.scratch_memory();
        let real_at = self.processes[&call.process].scratch();
        let real_length_at = real_at + ADDRESS_BYTES_MAX as u64;
        scratch.write_words(real_length_at, [ADDRESS_BYTES_MAX as u64])?;
        let result = self.carry_out(call, call.name, [descriptor, real_at, real_length_at, 0, 0, 0])?;
        if result == 0 {
            let mut real = vec![0; u32::from_le_bytes(scratch.bytes(real_length_at)?) as usize];
            scratch.read(real_at, &mut real)?;
            write_address(
                call.memory(),
                address_at,
                length_at,
                self.socket_names.0.get(&real).unwrap_or(&real),
            )?;
        }
        Ok(Answer::value(result))
    }

    /// `SO_PEERCRED` has a process, a user and a group.
    fn tell_peer(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [_, _, _, value_at, length_at, _] = call.arguments();
        let memory = call.memory();
        let result = self.carry_out(call, call.name, call.arguments())?;
        if result == 0 && memory.integer(length_at)? as usize == size_of::<libc::ucred>() {
            // The tracer itself has let the socket listen.
            let process = self
                .virtual_id(memory.integer(value_at)?)
                .unwrap_or(self.processes[&call.process].identity.session);
            memory.write(value_at, &process.to_le_bytes())?;
            if self.kernel.has_disk() {
                memory.write(
                    value_at + offset_of!(libc::ucred, uid) as u64,
                    [USER.to_le_bytes(); 2].as_flattened(),
                )?;
            }
        }
        Ok(Answer::value(result))
    }
}

fn read_address(call: &Call, name: Buffer) -> Result<Vec<u8>, CallError> {
    match name.length as u32 as usize {
        length @ ..=ADDRESS_BYTES_MAX => call.memory().vector(name.address, length),
        _ => fail(libc::EINVAL),
    }
}
