//! `epoll_wait`, `poll` and `select`, with their variants.

use std::fs::File;
use std::io;

use libc::{POLLERR, POLLHUP, POLLIN, POLLNVAL, POLLOUT, POLLPRI, POLLRDNORM, POLLWRNORM};
use syscalls::Sysno;

use super::time::{Unit, read_time, write_time};
use super::{Answer, Awaited, CallError, as_programs};
use crate::bells::BellId;
use crate::net::Errno;
use crate::scheduler::Tracer;
use crate::system::{self, events};
use crate::threads::{Call, Resume};

const NANOS_PER_MILLISECOND: u64 = 1_000_000;
/// Maximum number of descriptors in one call.
const DESCRIPTORS_MAX: u64 = 1 << 16;
/// For each of the three sets of `select`: what it asks for, and what makes a descriptor ready.
const SETS: [(i16, i16); 3] =
    [(POLLIN, POLLIN | POLLHUP | POLLERR), (POLLOUT, POLLOUT | POLLERR), (POLLPRI, POLLPRI)];

/// A descriptor of a call.
pub(crate) struct Asked {
    descriptor: i32,
    /// `None` if it is not open.
    file: Option<File>,
    bell: Option<BellId>,
    events: i16,
}

impl Asked {
    fn new(tracer: &Tracer, descriptor: i32, file: Option<File>, events: i16) -> io::Result<Self> {
        let metadata = file.as_ref().filter(|_| tracer.bells.count() > 0).map(File::metadata).transpose()?;
        Ok(Self { descriptor, file, bell: metadata.and_then(|it| tracer.bells.find(&it)), events })
    }

    fn events_now(&self, tracer: &Tracer) -> i16 {
        match (&self.file, self.bell) {
            (_, Some(bell)) => {
                let events = tracer.events_of(bell);
                let synonym = |event: i16, synonym: i16| if events & event != 0 { synonym } else { 0 };
                (events | synonym(POLLIN, POLLRDNORM) | synonym(POLLOUT, POLLWRNORM))
                    & (self.events | POLLERR | POLLHUP)
            }
            (Some(file), _) => system::poll(file, self.events, 0),
            // `poll` skips a negative descriptor.
            _ if self.descriptor < 0 => 0,
            _ => POLLNVAL,
        }
    }
}

/// The files for which a call waits.
pub(crate) enum Polling {
    Epoll(File),
    Poll(Vec<Asked>),
    Select(Box<[Vec<Asked>; 3]>),
}

impl Polling {
    fn of(call: &Call, tracer: &Tracer) -> Result<Self, CallError> {
        let [first, second, ..] = call.arguments();
        let memory = call.memory();
        let limited = |count: u64| {
            Some(count & u64::from(u32::MAX)).filter(|it| *it <= DESCRIPTORS_MAX).ok_or(Errno(libc::EINVAL))
        };
        match call.name {
            Sysno::poll | Sysno::ppoll => {
                let entries = memory.vector(first, limited(second)? as usize * size_of::<libc::pollfd>())?;
                let asked = |entry: u64| {
                    let file = match tracer.file(call, entry) {
                        Err(CallError::Errno(_)) => None,
                        file => Some(file?),
                    };
                    Ok(Asked::new(tracer, entry as i32, file, (entry >> i32::BITS) as i16)?)
                };
                let entries = entries.as_chunks().0.iter().copied().map(u64::from_le_bytes);
                entries.map(asked).collect::<Result<_, CallError>>().map(Self::Poll)
            }
            Sysno::select | Sysno::pselect6 => {
                let (count, mut sets) = (limited(first)?, <[Vec<Asked>; 3]>::default());
                for ((set, address), (events, _)) in sets.iter_mut().zip(&call.arguments()[1..]).zip(SETS) {
                    let mut bits = vec![0; if *address == 0 { 0 } else { count.div_ceil(8) as usize }];
                    memory.read(*address, &mut bits)?;
                    for descriptor in (0..count)
                        .filter(|it| bits.get(*it as usize / 8).is_some_and(|byte| byte >> (it % 8) & 1 == 1))
                    {
                        set.push(Asked::new(
                            tracer,
                            descriptor as i32,
                            Some(tracer.file(call, descriptor)?),
                            events,
                        )?);
                    }
                }
                Ok(Self::Select(sets.into()))
            }
            _ => tracer.file(call, first).map(Self::Epoll),
        }
    }

    /// How the call ends, if a file is ready or if no time is left. The kernel would write down how much real time is left, and
    /// does not know all events of bells. So the tracer answers itself.
    pub(super) fn end(
        &self,
        tracer: &Tracer,
        call: &Call,
        time_left: Option<u64>,
    ) -> Result<Option<Resume>, CallError> {
        let (arguments, memory, is_due) = (call.arguments(), call.memory(), time_left == Some(0));
        match self {
            Self::Epoll(set) => {
                let [_, events_at, count_max, ..] = arguments;
                let mut ready = events::take(set, count_max as i32).map_err(as_programs)?;
                if ready.is_empty() {
                    return Ok(is_due.then_some(Resume::DONE));
                }
                tracer.bells.complete(set, &mut ready)?;
                let packed =
                    |it: &events::Ready| [&it.events.to_le_bytes()[..], &it.token.to_le_bytes()].concat();
                memory.write(events_at, &ready.iter().flat_map(packed).collect::<Vec<u8>>())?;
                Ok(Some(Resume::Return(ready.len() as i64)))
            }
            Self::Poll(all) => {
                let events: Vec<i16> = all.iter().map(|asked| asked.events_now(tracer)).collect();
                let ready = events.iter().filter(|events| **events != 0).count();
                if ready == 0 && !is_due {
                    return Ok(None);
                }
                let entry = |(asked, events): (&Asked, i16)| {
                    [&asked.descriptor.to_le_bytes()[..], &asked.events.to_le_bytes(), &events.to_le_bytes()]
                        .concat()
                };
                memory.write(arguments[0], &all.iter().zip(events).flat_map(entry).collect::<Vec<u8>>())?;
                Ok(Some(Resume::Return(ready as i64)))
            }
            Self::Select(sets) => {
                let ready_of = |(set, (_, ready)): (&Vec<Asked>, (i16, i16))| -> Vec<usize> {
                    set.iter()
                        .filter(|asked| asked.events_now(tracer) & ready != 0)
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
fn timeout(call: &Call) -> Result<Option<u64>, CallError> {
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

/// The signals that are blocked during the call, if it has a mask of its own.
pub(super) fn mask_of(call: &Call) -> Result<Option<u64>, CallError> {
    let [_, _, _, fourth, fifth, sixth] = call.arguments();
    let address = match call.name {
        Sysno::ppoll => fourth,
        Sysno::epoll_pwait | Sysno::epoll_pwait2 => fifth,
        Sysno::pselect6 if sixth != 0 => call.memory().words::<1>(sixth)?[0],
        _ => 0,
    };
    (address != 0).then(|| call.memory().words(address).map(|[mask]| mask)).transpose()
}

impl Tracer {
    pub(super) fn poll(&mut self, call: &Call) -> Result<Answer, CallError> {
        self.update_bells()?;
        let polling = Polling::of(call, self)?;
        let timeout = timeout(call)?;
        if timeout != Some(0) {
            self.note_useful_call(call);
        }
        // With some time left, it ends only if a file is ready.
        if let Some(resume) = polling.end(self, call, timeout.map(|timeout| timeout.max(1)))? {
            return Ok(Answer::Now(resume));
        }
        // A signal that the thread has blocked so far may be pending.
        self.thread_mut(call.thread).may_have_signal |= mask_of(call)?.is_some();
        let pause = (timeout == Some(0)).then(|| self.note_vain_call(call)).flatten();
        let deadline = pause.or(timeout.map(|timeout| self.clock.deadline_after(timeout)));
        Ok(Answer::Later { awaited: Awaited::Polled(polling), deadline })
    }
}
