//! The status of files, and the listings of folders. Real times, numbers of inodes and orders would differ from run to run.

use std::fs::Metadata;
use std::io::{Seek, SeekFrom};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;

use syscalls::Sysno;

use super::target::{Place, Target};
use super::time::{Unit, read_time};
use super::{Answer, CallError, FileId, as_programs, fail};
use crate::clock::NANOS_PER_SECOND;
use crate::disk::stand_ins::USER;
use crate::disk::{Listed, Realm};
use crate::scheduler::Tracer;
use crate::threads::Call;
use crate::{Refusal, system};

const BLOCK_BYTES: u64 = 4096;
/// The unit of `st_blocks`.
const SECTOR_BYTES: u64 = 512;
/// The major and minor numbers of the disk, and of the terminal.
const DISK: [u32; 2] = [8, 1];
const TERMINAL: [u32; 2] = [136, 0];

/// What the program learns of a file of its machine.
struct Status {
    mode: u32,
    links: u32,
    inode: u64,
    size: u64,
    modified: u64,
    /// That of a device.
    numbers: [u32; 2],
}

const fn joined(low: u32, high: u32) -> u64 {
    (high as u64) << u32::BITS | low as u64
}

impl Status {
    const OF_TERMINAL: Self =
        Self { mode: libc::S_IFCHR | 0o620, links: 1, inode: 1, size: 0, modified: 0, numbers: TERMINAL };

    const fn time(&self) -> [u64; 2] {
        [self.modified / NANOS_PER_SECOND, self.modified % NANOS_PER_SECOND]
    }

    const fn sectors(&self) -> u64 {
        self.size.next_multiple_of(BLOCK_BYTES) / SECTOR_BYTES
    }

    fn as_stat(&self) -> Vec<u64> {
        let device = |[major, minor]: [u32; 2]| libc::makedev(major, minor);
        let identity = [
            device(DISK),
            self.inode,
            self.links.into(),
            joined(self.mode, USER),
            USER.into(),
            device(self.numbers),
        ];
        [&identity[..], &[self.size, BLOCK_BYTES, self.sectors()], [self.time(); 3].as_flattened(), &[0; 3]]
            .concat()
    }

    fn as_statx(&self) -> Vec<u64> {
        let fields = joined(libc::STATX_BASIC_STATS | libc::STATX_BTIME, BLOCK_BYTES as u32);
        let identity = [fields, 0, joined(self.links, USER), joined(USER, self.mode), self.inode];
        let devices = [self.numbers, DISK].map(|[major, minor]| joined(major, minor));
        let mut words =
            [&identity[..], &[self.size, self.sectors(), 0], [self.time(); 4].as_flattened(), &devices]
                .concat();
        words.resize(size_of::<libc::statx>() / size_of::<u64>(), 0);
        words
    }
}

fn write_words(call: &Call, address: u64, words: &[u64]) -> Result<Answer, CallError> {
    call.memory().write(address, &words.iter().copied().flat_map(u64::to_le_bytes).collect::<Vec<u8>>())?;
    Ok(Answer::DONE)
}

/// The file of a call that takes a path or a descriptor.
struct Subject {
    /// With the place of the path.
    named: Option<(Place, Target)>,
    metadata: Metadata,
}

impl Tracer {
    /// `None` for any other call.
    pub(super) fn tell_of_file(&mut self, call: &Call) -> Result<Option<Answer>, CallError> {
        use Sysno::*;
        let [_, second, ..] = call.arguments();
        let first_path = Some(Place::plain(0));
        let second_path = Some(Place::after_folder(1));
        let answer = match call.name {
            stat | lstat => self.tell_status(call, first_path),
            newfstatat | statx => self.tell_status(call, second_path),
            fstat => self.tell_status(call, None),
            _ if !self.kernel.has_disk() => return Ok(None),
            chmod | chown | lchown | utime | utimes | truncate => self.change_status(call, first_path),
            fchmodat | fchownat | utimensat | futimesat => self.change_status(call, second_path),
            fchmod | fchown | ftruncate => self.change_status(call, None),
            fallocate => self.allocate(call),
            getdents | getdents64 => self.list(call),
            statfs | fstatfs => {
                const FREE_BLOCKS: u64 = 1 << 24;
                const NAME_BYTES_MAX: u64 = 255;
                self.subject(call, first_path.filter(|_| call.name == statfs))?;
                let kind = [libc::EXT4_SUPER_MAGIC as u64, BLOCK_BYTES];
                // All blocks, the free ones twice, all inodes, and the free ones.
                let space = [2 * FREE_BLOCKS, FREE_BLOCKS, FREE_BLOCKS, 2 * FREE_BLOCKS, FREE_BLOCKS];
                write_words(
                    call,
                    second,
                    &[&kind[..], &space, &[0, NAME_BYTES_MAX, BLOCK_BYTES], &[0; 5]].concat(),
                )
            }
            getxattr | lgetxattr | fgetxattr | listxattr | llistxattr | flistxattr => fail(libc::EOPNOTSUPP),
            setxattr | lsetxattr | fsetxattr | removexattr | lremovexattr | fremovexattr => {
                Ok(self.refuse(Refusal::Feature { name: "xattr", error: libc::EOPNOTSUPP }))
            }
            _ => return Ok(None),
        };
        answer.map(Some)
    }

    fn subject(&mut self, call: &Call, place: Option<Place>) -> Result<Subject, CallError> {
        let target = place.map(|place| self.target(call, place)).transpose()?.flatten();
        self.subject_of(call, place, target)
    }

    fn subject_of(
        &self,
        call: &Call,
        place: Option<Place>,
        target: Option<Target>,
    ) -> Result<Subject, CallError> {
        let arguments = call.arguments();
        let flags = match call.name {
            Sysno::lstat | Sysno::lchown => libc::AT_SYMLINK_NOFOLLOW,
            Sysno::statx => arguments[2] as i32,
            Sysno::newfstatat | Sysno::utimensat => arguments[3] as i32,
            Sysno::fchownat => arguments[4] as i32,
            _ => 0,
        };
        let means_descriptor =
            place.is_none_or(|place| flags & libc::AT_EMPTY_PATH != 0 || arguments[place.path] == 0);
        let metadata = match &target {
            Some(target) if flags & libc::AT_SYMLINK_NOFOLLOW != 0 => {
                target.real.symlink_metadata().map_err(as_programs)?
            }
            Some(target) => target.real.metadata().map_err(as_programs)?,
            None if !means_descriptor => return fail(libc::ENOENT),
            None if arguments[0] as i32 == libc::AT_FDCWD => {
                super::target::working_folder(call)?.metadata().map_err(as_programs)?
            }
            None => self.opened(call, arguments[0])?.metadata,
        };
        Ok(Subject { named: place.zip(target), metadata })
    }

    fn tell_status(&mut self, call: &Call, place: Option<Place>) -> Result<Answer, CallError> {
        let target = place.map(|place| self.target(call, place)).transpose()?.flatten();
        match place.zip(target.as_ref()) {
            Some((place, target)) if target.realm == Realm::Outside => return self.pass(call, place, target),
            _ if !self.kernel.has_disk() => return Ok(Answer::PROCEED),
            _ => {}
        }
        let Subject { named, metadata } = self.subject_of(call, place, target)?;
        let Some(mut status) = self.status_of(&metadata) else {
            return named.map_or(Ok(Answer::PROCEED), |(place, target)| self.pass(call, place, &target));
        };
        // An absolute link has the real path, whose length differs from run to run.
        if let Some((_, target)) = named.filter(|_| metadata.is_symlink()) {
            status.size = self.kernel.disk().view.seen(&target.real.read_link()?).as_os_str().len() as u64;
        }
        let [_, second, third, _, fifth, _] = call.arguments();
        match call.name {
            Sysno::statx => write_words(call, fifth, &status.as_statx()),
            Sysno::newfstatat => write_words(call, third, &status.as_stat()),
            _ => write_words(call, second, &status.as_stat()),
        }
    }

    /// `None` for a file of the real machine.
    fn status_of(&mut self, metadata: &Metadata) -> Option<Status> {
        if self.is_terminal(FileId::of(metadata)) {
            return Some(Status::OF_TERMINAL);
        }
        let entry = self.kernel.disk().entry(metadata)?;
        let links = metadata.nlink() - entry.links_in_attic;
        Some(Status {
            mode: metadata.mode(),
            // With 1 for a folder, no program draws conclusions about the folders in it.
            links: if metadata.is_dir() { links.min(1) } else { links } as u32,
            inode: entry.inode,
            size: if metadata.is_dir() { BLOCK_BYTES } else { metadata.len() },
            modified: entry.modified,
            numbers: [0; 2],
        })
    }

    /// The mode, the owner, the times or the length.
    fn change_status(&mut self, call: &Call, place: Option<Place>) -> Result<Answer, CallError> {
        use Sysno::*;
        let Subject { named, metadata } = self.subject(call, place)?;
        let is_own = named.as_ref().is_none_or(|(_, target)| target.realm != Realm::StandIn)
            && self.kernel.disk().entry(&metadata).is_some();
        match &named {
            Some((_, target)) if !is_own => return Ok(self.refuse_write(target)),
            // The program cannot have opened a file of the real machine for writing, but it may have one in memory.
            None if !is_own => {
                return if call.name == ftruncate { Ok(Answer::PROCEED) } else { fail(libc::EROFS) };
            }
            _ => {}
        }
        let arguments = call.arguments();
        let after_file = &arguments[place.map_or(0, |place| place.path) + 1..];
        let targets = Vec::from_iter(named.as_ref().map(|(place, target)| (*place, target)));
        match call.name {
            chmod | fchmod | fchmodat => self.carry_out_on(call, &targets).map(Answer::value),
            truncate | ftruncate => self.truncate(call, &targets, &metadata, after_file[0]),
            chown | lchown | fchown | fchownat => {
                match after_file[..2].iter().all(|id| [USER, u32::MAX].contains(&(*id as u32))) {
                    true => Ok(Answer::DONE),
                    false => fail(libc::EPERM),
                }
            }
            _ => self.set_time(call, &metadata, after_file[0]),
        }
    }

    /// Of the two times at this address, only the second counts: that of the last change.
    fn set_time(&mut self, call: &Call, metadata: &Metadata, times_at: u64) -> Result<Answer, CallError> {
        let memory = call.memory();
        let second_at = times_at.wrapping_add(size_of::<libc::timespec>() as u64);
        let disk = self.kernel.disk();
        let time = match call.name {
            _ if times_at == 0 => None,
            Sysno::utime => Some(memory.words::<2>(times_at)?[1].saturating_mul(NANOS_PER_SECOND)),
            Sysno::utimensat => match memory.words::<2>(second_at)?[1] as i64 {
                libc::UTIME_OMIT => return Ok(Answer::DONE),
                libc::UTIME_NOW => None,
                _ => read_time(memory, second_at, Unit::Nanos)?,
            },
            _ => read_time(memory, second_at, Unit::Micros)?,
        };
        let time = time.unwrap_or(disk.wall_clock());
        disk.entry(metadata).into_iter().for_each(|entry| entry.modified = time);
        Ok(Answer::DONE)
    }

    /// The position of the descriptor is the last inode so far, so it stays valid while the program removes files.
    fn list(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [descriptor, buffer, room, ..] = call.arguments();
        let mut opened = self.opened(call, descriptor)?;
        let disk = self.kernel.disk();
        if !opened.metadata.is_dir() || disk.entry(&opened.metadata).is_none() {
            return Ok(Answer::PROCEED);
        }
        let position = opened.file.stream_position().map_err(as_programs)?;
        let mut last_inode = position;
        let mut bytes = Vec::new();
        let mut is_full = false;
        // The names of one file go together, because they have one position.
        let take = |names: &[&Listed]| {
            let records: Vec<u8> = names.iter().flat_map(|listed| record(call, listed)).collect();
            is_full = bytes.len() + records.len() > room as u32 as usize;
            if !is_full {
                bytes.extend(records);
                last_inode = names[0].inode;
            }
            !is_full
        };
        disk.list(&system::path_of(&opened.file), &opened.metadata, position, take).map_err(as_programs)?;
        if bytes.is_empty() && is_full {
            return fail(libc::EINVAL);
        }
        call.memory().write(buffer, &bytes)?;
        opened.file.seek(SeekFrom::Start(last_inode))?;
        Ok(Answer::value(bytes.len() as i64))
    }
}

/// One entry of a listing. `getdents64` has the type before the name, and `getdents` in the last byte.
fn record(call: &Call, Listed { inode, kind, name }: &Listed) -> Vec<u8> {
    /// An inode, a position, a length, a type, and the zero after the name.
    const FIXED_BYTES: usize = 8 + 8 + 2 + 1 + 1;
    let length = (FIXED_BYTES + name.len()).next_multiple_of(size_of::<u64>());
    let early_kind = if call.name == Sysno::getdents64 { &[*kind][..] } else { &[] };
    let mut record = [
        &inode.to_le_bytes()[..],
        &inode.to_le_bytes(),
        &(length as u16).to_le_bytes(),
        early_kind,
        name.as_bytes(),
    ]
    .concat();
    record.resize(length, 0);
    if early_kind.is_empty() {
        record[length - 1] = *kind;
    }
    record
}
