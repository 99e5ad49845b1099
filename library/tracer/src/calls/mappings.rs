//! Shared mappings of the disk's files. A program writes through them unseen, so each sync must read all that they could have changed.
//!
//! Databases often map a large file only to read it, and write with `pwrite`. Such a mapping costs nothing until `mprotect` makes it
//! writable. Allocators and compilers make that call thousands of times, so only a process with such a mapping is stopped at it.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::mem::offset_of;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::{fs, io};

use libc::{sock_filter, sock_fprog};
use syscalls::Sysno;

use super::{Answer, CallError, fail};
use crate::disk::{FilePart, PAGE_BYTES};
use crate::filter;
use crate::scheduler::Tracer;
use crate::system::{self, Id};
use crate::threads::{Call, Resume};

/// The mappings that are only for reading, although their files are open for writing.
#[derive(Default)]
pub(crate) struct ReadOnlyMappings {
    /// The virtual IDs of the processes that stop at [`filter::of_mappings`]. Their children do so, too.
    watched: BTreeSet<Id>,
    /// Where any process has ever had one. This only saves looking at the real mappings.
    places: BTreeSet<Addresses>,
}

#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
struct Addresses {
    start: u64,
    end: u64,
}

impl Addresses {
    /// The kernel takes whole pages.
    const fn new(start: u64, length: u64) -> Self {
        Self { start, end: start.saturating_add(length.div_ceil(PAGE_BYTES).saturating_mul(PAGE_BYTES)) }
    }

    fn overlap(self, other: Self) -> Option<Self> {
        let both = Self { start: self.start.max(other.start), end: self.end.min(other.end) };
        (both.start < both.end).then_some(both)
    }
}

impl ReadOnlyMappings {
    fn may_be_at(&self, addresses: Addresses) -> bool {
        self.places.iter().any(|place| place.overlap(addresses).is_some())
    }
}

impl Tracer {
    pub(super) fn map_file(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [_, length, protection, _, descriptor, _] = call.arguments();
        let opened = self.opened(call, descriptor)?;
        if !self.is_writable_file(&opened) {
            return Ok(Answer::PROCEED);
        }
        if protection as i32 & libc::PROT_WRITE != 0 {
            self.note_writable_mapping(&opened.metadata, &system::path_of(&opened.file))?;
            return Ok(Answer::PROCEED);
        }
        if self.read_only_mappings.watched.insert(self.processes[&call.process].identity.process) {
            self.add_filter(call, &filter::of_mappings())?;
            return Ok(Answer::Now(Resume::Restart));
        }
        self.map_read_only(call, length)
    }

    /// `mremap`.
    pub(super) fn move_mapping(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [address, _, new_length, ..] = call.arguments();
        match self.read_only_mappings.may_be_at(Addresses::new(address, 1)) {
            true => self.map_read_only(call, new_length),
            false => Ok(Answer::PROCEED),
        }
    }

    /// `mprotect` with `PROT_WRITE`.
    pub(super) fn unprotect(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [address, length, ..] = call.arguments();
        let addresses = Addresses::new(address, length);
        if self.read_only_mappings.may_be_at(addresses) {
            for FilePart { metadata, path, .. } in self.mapped_parts(call, addresses)? {
                self.note_writable_mapping(&metadata, &path)?;
            }
        }
        Ok(Answer::PROCEED)
    }

    /// `msync`.
    pub(super) fn sync_mapping(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [address, length, flags, ..] = call.arguments();
        if flags as i32 & libc::MS_SYNC == 0 {
            return Ok(Answer::PROCEED);
        }
        if flags as i32 & libc::MS_ASYNC != 0 {
            return fail(libc::EINVAL);
        }
        // Without its flag, the real call only checks the arguments. A range with a gap fails, but is synced all the same.
        let result =
            self.carry_out(call, call.name, [address, length, flags & !(libc::MS_SYNC as u64), 0, 0, 0])?;
        if result != 0 && result != -i64::from(libc::ENOMEM) {
            return Ok(Answer::value(result));
        }
        let parts = self.mapped_parts(call, Addresses::new(address, length))?;
        if parts.is_empty() { Ok(Answer::value(result)) } else { self.sync_parts(&parts, result) }
    }

    fn note_writable_mapping(&mut self, metadata: &fs::Metadata, real: &Path) -> io::Result<()> {
        let disk = self.kernel.disk();
        if disk.prepare_change(metadata, real)? {
            disk.note_mapping(metadata);
        }
        Ok(())
    }

    /// Carries out a call that returns the address of a mapping of this length.
    fn map_read_only(&mut self, call: &Call, length: u64) -> Result<Answer, CallError> {
        let result = self.carry_out(call, call.name, call.arguments())?;
        if let Ok(address) = u64::try_from(result) {
            self.read_only_mappings.places.insert(Addresses::new(address, length));
        }
        Ok(Answer::value(result))
    }

    /// Gives all threads of a process a further filter, in the place of the present call.
    fn add_filter(&mut self, call: &Call, filter: &[sock_filter]) -> Result<(), CallError> {
        let program_at = self.processes[&call.process].scratch();
        let filter_at = program_at + size_of::<sock_fprog>() as u64;
        let encoded =
            |it: &sock_filter| [&it.code.to_le_bytes()[..], &[it.jt, it.jf], &it.k.to_le_bytes()].concat();
        let scratch = call.scratch_memory();
        scratch.write_words(program_at + offset_of!(sock_fprog, len) as u64, [filter.len() as u64])?;
        scratch.write_words(program_at + offset_of!(sock_fprog, filter) as u64, [filter_at])?;
        scratch.write(filter_at, &filter.iter().flat_map(encoded).collect::<Vec<u8>>())?;
        let flags = libc::SECCOMP_FILTER_FLAG_TSYNC | libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW;
        let arguments = [libc::SECCOMP_SET_MODE_FILTER.into(), flags, program_at, 0, 0, 0];
        match self.carry_out(call, Sysno::seccomp, arguments)? {
            0 => Ok(()),
            _ => Err(io::Error::other("the system refuses it a second filter of system calls").into()),
        }
    }

    /// The parts of the disk's files that have a shared mapping at these addresses.
    fn mapped_parts(&mut self, call: &Call, addresses: Addresses) -> io::Result<Vec<FilePart>> {
        let maps = fs::read(format!("/proc/{}/maps", call.thread))?;
        let disk = self.kernel.disk();
        let mut parts = Vec::new();
        for mapping in maps.split(|byte| *byte == b'\n').filter_map(SharedMapping::parse) {
            let Some(pages) = mapping.pages_at(addresses).filter(|_| disk.view.has(mapping.path)) else {
                continue;
            };
            // The kernel marks a name that has been removed, and escapes line feeds. The file may have another name.
            let path =
                if mapping.path.exists() { Some(mapping.path.into()) } else { disk.find(mapping.inode)? };
            if let Some(path) = path {
                parts.push(FilePart { metadata: path.metadata()?, path, pages });
            }
        }
        Ok(parts)
    }
}

/// A line of `proc_pid_maps(5)`.
struct SharedMapping<'a> {
    addresses: Addresses,
    /// Within the file.
    offset: u64,
    /// The real one, as the path is.
    inode: u64,
    path: &'a Path,
}

impl<'a> SharedMapping<'a> {
    /// `None` for a private mapping, and for one without a file.
    fn parse(line: &'a [u8]) -> Option<Self> {
        let (head, path) = line.split_at(line.iter().position(|byte| *byte == b'/')?);
        let fields: Vec<&str> = str::from_utf8(head).ok()?.split_whitespace().collect();
        let [range, rights, offset, _device, inode] = fields[..] else { return None };
        if !rights.ends_with('s') {
            return None;
        }
        let hexadecimal = |digits| u64::from_str_radix(digits, 16).ok();
        let (start, end) = range.split_once('-')?;
        Some(Self {
            addresses: Addresses { start: hexadecimal(start)?, end: hexadecimal(end)? },
            offset: hexadecimal(offset)?,
            inode: inode.parse().ok()?,
            path: OsStr::from_bytes(path).as_ref(),
        })
    }

    /// The numbers of the file's pages that it has at these addresses.
    fn pages_at(&self, addresses: Addresses) -> Option<Range<u64>> {
        let Addresses { start, end } = self.addresses.overlap(addresses)?;
        let in_file = |address: u64| self.offset + (address - self.addresses.start);
        Some(in_file(start) / PAGE_BYTES..in_file(end).div_ceil(PAGE_BYTES))
    }
}
