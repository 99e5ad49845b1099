//! Shared memory of System V, as far as `fork` shares it. A real segment would be seen by all machines, and would outlive the run.

use syscalls::Sysno;

use super::{Answer, CallError, fail, unmodelled};
use crate::Failure;
use crate::scheduler::Tracer;
use crate::threads::Call;

/// Maximum number of segments that one start of a program makes.
const SEGMENTS_MAX: usize = 1000;
const NO_DESCRIPTOR: u64 = u64::MAX;

/// Its number is its place in the list.
pub(crate) struct Segment {
    /// `None` once it is removed. It stays mapped until each process detaches it.
    key: Option<i32>,
    bytes: u64,
    address: Option<u64>,
}

impl Tracer {
    pub(super) fn on_segment(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [first, second, third, ..] = call.arguments();
        match call.name {
            Sysno::shmget => self.get_segment(first as i32, second, third as i32),
            Sysno::shmat => self.attach(call),
            Sysno::shmdt => match self.segments.iter().rfind(|segment| segment.address == Some(first)) {
                Some(&Segment { bytes, .. }) => {
                    Ok(Answer::value(self.carry_out(call, Sysno::munmap, [first, bytes, 0, 0, 0, 0])?))
                }
                None => fail(libc::EINVAL),
            },
            _ => {
                let segment = self.segment(first)?;
                if second as i32 != libc::IPC_RMID {
                    return Err(unmodelled(call, " for anything but a removal"));
                }
                segment.key = None;
                Ok(Answer::DONE)
            }
        }
    }

    fn segment(&mut self, number: u64) -> Result<&mut Segment, CallError> {
        let segment = self.segments.get_mut(number as u32 as usize).filter(|segment| segment.key.is_some());
        segment.map_or_else(|| fail(libc::EINVAL), Ok)
    }

    fn get_segment(&mut self, key: i32, bytes: u64, flags: i32) -> Result<Answer, CallError> {
        let is_private = key == libc::IPC_PRIVATE;
        let creates = is_private || flags & libc::IPC_CREAT != 0;
        let known = self.segments.iter().position(|segment| !is_private && segment.key == Some(key));
        match known {
            Some(_) if creates && flags & libc::IPC_EXCL != 0 => fail(libc::EEXIST),
            Some(number) if bytes <= self.segments[number].bytes => Ok(Answer::value(number as i64)),
            Some(_) => fail(libc::EINVAL),
            None if !creates => fail(libc::ENOENT),
            None if bytes == 0 => fail(libc::EINVAL),
            None if self.segments.len() == SEGMENTS_MAX => {
                Err(Failure::Limit(format!("{SEGMENTS_MAX} segments of shared memory")).into())
            }
            None => {
                self.segments.push(Segment { key: Some(key), bytes, address: None });
                Ok(Answer::value(self.segments.len() as i64 - 1))
            }
        }
    }

    /// The segment is anonymous memory, which no second call could find.
    fn attach(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [number, wanted_address, flags, ..] = call.arguments();
        let &mut Segment { bytes, address, .. } = self.segment(number)?;
        if address.is_some() || wanted_address != 0 || flags as i32 != 0 {
            return Err(unmodelled(
                call,
                " for a segment that is attached already, or with an address or flags",
            ));
        }
        let protection = (libc::PROT_READ | libc::PROT_WRITE) as u64;
        let sharing = (libc::MAP_SHARED | libc::MAP_ANONYMOUS) as u64;
        let result = self.carry_out(call, Sysno::mmap, [0, bytes, protection, sharing, NO_DESCRIPTOR, 0])?;
        self.segment(number)?.address = u64::try_from(result).ok();
        Ok(Answer::value(result))
    }
}
