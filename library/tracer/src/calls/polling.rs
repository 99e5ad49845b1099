//! `epoll_wait`, `poll` and `select`, with their variants.

use std::fs::File;
use std::io;

use libc::{POLLERR, POLLHUP, POLLIN, POLLNVAL, POLLOUT, POLLPRI};
use syscalls::Sysno;

use super::time::{Unit, read_time, write_time};
use super::{Answer, Awaited};
use crate::scheduler::Tracer;
use crate::system;
use crate::threads::{Call, Process, Resume};

const NANOS_PER_MILLISECOND: u64 = 1_000_000;
/// The most descriptors in one call.
const DESCRIPTORS_MAX: u64 = 1 << 16;
/// For each of the three sets of `select`: what it asks for, and what makes a descriptor ready.
const SETS: [(i16, i16); 3] =
    [(POLLIN, POLLIN | POLLHUP | POLLERR), (POLLOUT, POLLOUT | POLLERR), (POLLPRI, POLLPRI)];

/// A descriptor of a call.
pub(crate) struct Asked {
    descriptor: i32,
    /// `None` if it is not open.
    file: Option<File>,
    events: i16,
}

impl Asked {
    fn events_now(&self) -> i16 {
        match &self.file {
            Some(file) => system::poll(file, self.events, 0),
            // `poll` skips a negative descriptor.
            None if self.descriptor < 0 => 0,
            None => POLLNVAL,
        }
    }
}

/// The files for which a call waits.
pub(crate) enum Polling {
    /// A set of `epoll` can be read if any of its files is ready.
    Epoll(File),
    Poll(Vec<Asked>),
    Select(Box<[Vec<Asked>; 3]>),
}

impl Polling {
    fn of(call: &Call, process: &Process) -> io::Result<Self> {
        let ([first, second, ..], memory) = (call.arguments(), call.memory());
        let limited = |count: u64| {
            Some(count & u64::from(u32::MAX))
                .filter(|it| *it <= DESCRIPTORS_MAX)
                .ok_or(io::Error::from_raw_os_error(libc::EINVAL))
        };
        match call.name {
            Sysno::poll | Sysno::ppoll => {
                let entry = |index: u64| {
                    let [entry] =
                        memory.words(first.wrapping_add(index * size_of::<libc::pollfd>() as u64))?;
                    Ok(Asked {
                        descriptor: entry as i32,
                        file: match process.file(entry) {
                            Err(error) if error.raw_os_error() == Some(libc::EBADF) => None,
                            file => Some(file?),
                        },
                        events: (entry >> i32::BITS) as i16,
                    })
                };
                (0..limited(second)?).map(entry).collect::<io::Result<_>>().map(Self::Poll)
            }
            Sysno::select | Sysno::pselect6 => {
                let (count, mut sets) = (limited(first)?, <[Vec<Asked>; 3]>::default());
                for ((set, address), (events, _)) in sets.iter_mut().zip(&call.arguments()[1..]).zip(SETS) {
                    let mut bits = vec![0; if *address == 0 { 0 } else { count.div_ceil(8) as usize }];
                    memory.read(*address, &mut bits)?;
                    for descriptor in (0..count)
                        .filter(|it| bits.get(*it as usize / 8).is_some_and(|byte| byte >> (it % 8) & 1 == 1))
                    {
                        set.push(Asked {
                            descriptor: descriptor as i32,
                            file: Some(process.file(descriptor)?),
                            events,
                        });
                    }
                }
                Ok(Self::Select(sets.into()))
            }
            _ => process.file(first).map(Self::Epoll),
        }
    }

    /// How the call ends, if a file is ready or if no time is left. The kernel would write down how much real time is left, so the
    /// tracer answers `poll` and `select` itself.
    pub(super) fn end(&self, call: &Call, time_left: Option<u64>) -> io::Result<Option<Resume>> {
        let (arguments, memory, is_due) = (call.arguments(), call.memory(), time_left == Some(0));
        match self {
            Self::Epoll(set) if system::poll(set, POLLIN, 0) != 0 => Ok(Some(Resume::Proceed)),
            Self::Epoll(_) => Ok(is_due.then_some(Resume::DONE)),
            Self::Poll(all) => {
                let events: Vec<i16> = all.iter().map(Asked::events_now).collect();
                let ready = events.iter().filter(|events| **events != 0).count();
                if ready == 0 && !is_due {
                    return Ok(None);
                }
                let places = (arguments[0] + std::mem::offset_of!(libc::pollfd, revents) as u64..)
                    .step_by(size_of::<libc::pollfd>());
                places
                    .zip(events)
                    .try_for_each(|(place, events)| memory.write(place, &events.to_le_bytes()))?;
                Ok(Some(Resume::Return(ready as i64)))
            }
            Self::Select(sets) => {
                let ready_of = |(set, (_, ready)): (&Vec<Asked>, (i16, i16))| -> Vec<usize> {
                    set.iter()
                        .filter(|asked| asked.events_now() & ready != 0)
                        .map(|asked| asked.descriptor as usize)
                        .collect()
                };
                let ready: Vec<Vec<usize>> = sets.iter().zip(SETS).map(ready_of).collect();
                let count: usize = ready.iter().map(Vec::len).sum();
                if count == 0 && !is_due {
                    return Ok(None);
                }
                for (ready, address) in
                    ready.iter().zip(&arguments[1..]).filter(|(_, address)| **address != 0)
                {
                    let mut bits = vec![0; (arguments[0] as u32).div_ceil(8) as usize];
                    ready.iter().for_each(|descriptor| bits[descriptor / 8] |= 1 << (descriptor % 8));
                    memory.write(*address, &bits)?;
                }
                if let Some(left) = time_left.filter(|_| arguments[4] != 0) {
                    write_time(
                        memory,
                        arguments[4],
                        left,
                        if call.name == Sysno::select { Unit::Micros } else { Unit::Nanos },
                    )?;
                }
                Ok(Some(Resume::Return(count as i64)))
            }
        }
    }
}

/// In nanoseconds. `None` if the call may wait for ever.
fn timeout(call: &Call) -> io::Result<Option<u64>> {
    let [_, _, third, fourth, fifth, _] = call.arguments();
    let milliseconds =
        |count: u64| Ok(u64::try_from(count as i32).ok().map(|count| count * NANOS_PER_MILLISECOND));
    match call.name {
        Sysno::poll => milliseconds(third),
        Sysno::epoll_wait | Sysno::epoll_pwait => milliseconds(fourth),
        Sysno::ppoll => read_time(call.memory(), third, Unit::Nanos),
        Sysno::epoll_pwait2 => read_time(call.memory(), fourth, Unit::Nanos),
        Sysno::select => read_time(call.memory(), fifth, Unit::Micros),
        _ => read_time(call.memory(), fifth, Unit::Nanos),
    }
}

impl Tracer {
    pub(super) fn poll(&mut self, call: &Call) -> io::Result<Answer> {
        let (polling, timeout) = (Polling::of(call, &self.processes[&call.process])?, timeout(call)?);
        if timeout != Some(0) {
            self.note_useful_call(call);
        }
        // With some time left, it ends only if a file is ready.
        if let Some(resume) = polling.end(call, timeout.map(|timeout| timeout.max(1)))? {
            return Ok(Answer::Now(resume));
        }
        let pause = (timeout == Some(0)).then(|| self.note_vain_call(call)).flatten();
        let deadline = pause.or(timeout.map(|timeout| self.clock.deadline_after(timeout)));
        Ok(Answer::Later { awaited: Awaited::Polled(polling), deadline })
    }
}
