//! Clocks, sleeps and timers.

use std::io;

use syscalls::Sysno;

use super::{Answer, Awaited, BUSY_PAUSE, unmodelled};
use crate::Failure;
use crate::clock::NANOS_PER_SECOND;
use crate::scheduler::Tracer;
use crate::system::{self, Id, Memory};
use crate::threads::{Call, Resume};

/// The kernel lets a timer whose time has passed fire in an interrupt, which takes far less.
const TIMER_FILE_WAIT_MS: i32 = 1000;
/// The size of a `timespec` and of a `timeval`.
const TIME_BYTES: u64 = 16;

/// What the second word of a time counts. The first one counts seconds.
#[derive(Clone, Copy)]
pub(super) enum Unit {
    Nanos = 1,
    Micros = 1000,
}

/// In nanoseconds. `None` for a null pointer.
pub(super) fn read_time(memory: Memory, address: u64, unit: Unit) -> io::Result<Option<u64>> {
    if address == 0 {
        return Ok(None);
    }
    let [seconds, fraction] = memory.words(address)?;
    if (seconds as i64) < 0 || (fraction as i64) < 0 {
        return Err(io::Error::from_raw_os_error(libc::EINVAL));
    }
    Ok(Some(seconds.saturating_mul(NANOS_PER_SECOND).saturating_add(fraction.saturating_mul(unit as u64))))
}

/// Does nothing for a null pointer.
pub(super) fn write_time(memory: Memory, address: u64, nanos: u64, unit: Unit) -> io::Result<()> {
    if address == 0 {
        Ok(())
    } else {
        memory.write_words(address, [nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND / unit as u64])
    }
}

/// What happens when a timer fires.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Alarm {
    /// The process gets `SIGALRM`.
    Signal,
    /// This descriptor from `timerfd_create` can be read.
    File(u64),
}

/// A timer of a process that is set.
#[derive(Clone, Copy)]
pub(crate) struct Timer {
    alarm: Alarm,
    pub(crate) deadline: u64,
    /// 0 if it fires only once.
    interval: u64,
}

impl Tracer {
    pub(super) fn tell_time(&mut self, call: &Call) -> io::Result<Answer> {
        let ([first, second, ..], memory) = (call.arguments(), call.memory());
        let is_busy = self.clock.is_used_up();
        let now = self.clock.read(if call.name == Sysno::clock_gettime {
            first as i32
        } else {
            libc::CLOCK_REALTIME
        });
        let resume = match call.name {
            Sysno::clock_gettime => write_time(memory, second, now, Unit::Nanos).map(|()| Resume::DONE)?,
            Sysno::gettimeofday => write_time(memory, first, now, Unit::Micros).map(|()| Resume::DONE)?,
            _ => {
                let seconds = now / NANOS_PER_SECOND;
                (first != 0).then(|| memory.write_words(first, [seconds])).transpose()?;
                Resume::Return(seconds as i64)
            }
        };
        let deadline = Some(self.clock.deadline_after(BUSY_PAUSE));
        Ok(if is_busy {
            Answer::Later { awaited: Awaited::Pause(resume), deadline }
        } else {
            Answer::Now(resume)
        })
    }

    pub(super) fn sleep(&mut self, call: &Call) -> io::Result<Answer> {
        let [first, flags, third, ..] = call.arguments();
        let is_plain = call.name == Sysno::nanosleep;
        let time =
            read_time(call.memory(), if is_plain { first } else { third }, Unit::Nanos)?.unwrap_or_default();
        let deadline = match !is_plain && flags as i32 & libc::TIMER_ABSTIME != 0 {
            true => self.clock.deadline_at(first as i32, time),
            false => self.clock.deadline_after(time),
        };
        Ok(Answer::Later { awaited: Awaited::Sleep, deadline: self.deadline_or_pause(call, Some(deadline)) })
    }

    /// The deadline of a call that waits. If that has passed, the call makes no progress, and in a busy loop it gets a later one.
    pub(super) fn deadline_or_pause(&mut self, call: &Call, deadline: Option<u64>) -> Option<u64> {
        if deadline.is_some_and(|deadline| deadline <= self.clock.steady) {
            return self.note_vain_call(call).or(deadline);
        }
        self.note_useful_call(call);
        deadline
    }

    /// Tells a sleep that a signal has ended how much of it is left.
    pub(super) fn interrupt_sleep(&self, call: &Call, deadline: u64) -> io::Result<()> {
        let address = match (call.name, call.arguments()) {
            (Sysno::nanosleep, [_, address, ..]) | (_, [_, 0, _, address, ..]) => address,
            _ => 0,
        };
        write_time(call.memory(), address, deadline.saturating_sub(self.clock.steady), Unit::Nanos)
    }

    pub(super) fn set_timer(&mut self, call: &Call) -> Result<Answer, Failure> {
        let ([first, second, third, fourth, ..], memory) = (call.arguments(), call.memory());
        // A setting is the interval, and then the time until the timer fires first.
        let setting = |address: u64, unit| -> io::Result<[u64; 2]> {
            let time = |offset| read_time(memory, if address == 0 { 0 } else { address + offset }, unit);
            Ok([time(0)?, time(TIME_BYTES)?].map(Option::unwrap_or_default))
        };
        let (alarm, [interval, time], old_at, unit) = match call.name {
            Sysno::alarm => (Alarm::Signal, [0, u64::from(first as u32) * NANOS_PER_SECOND], 0, Unit::Nanos),
            Sysno::setitimer if first as i32 != libc::ITIMER_REAL => {
                return Err(unmodelled(call, " for CPU time"));
            }
            Sysno::setitimer => (Alarm::Signal, setting(second, Unit::Micros)?, third, Unit::Micros),
            _ => (Alarm::File(first), setting(third, Unit::Nanos)?, fourth, Unit::Nanos),
        };
        let mut deadline = self.clock.deadline_after(time);
        if let Alarm::File(descriptor) = alarm {
            system::set_timer_file(&self.processes[&call.process].file(descriptor)?, false)?;
            if second as i32 & libc::TFD_TIMER_ABSTIME != 0 {
                deadline = self.clock.deadline_at(clock_of_timer_file(call.process, descriptor)?, time);
            }
        }
        let (now, timers) = (self.clock.steady, &mut self.process_mut(call.process).timers);
        let old = timers.extract_if(.., |timer| timer.alarm == alarm).next();
        timers.extend((time > 0).then_some(Timer { alarm, deadline, interval }));
        let left = old.map_or(0, |old| old.deadline.saturating_sub(now));
        if old_at != 0 {
            write_time(memory, old_at, old.map_or(0, |old| old.interval), unit)?;
            write_time(memory, old_at + TIME_BYTES, left, unit)?;
        }
        Ok(Answer::value(if call.name == Sysno::alarm { left.div_ceil(NANOS_PER_SECOND) as i64 } else { 0 }))
    }

    /// Lets all timers fire whose time has come. No thread runs in between, so their order does not matter.
    pub(crate) fn fire_timers(&mut self) -> io::Result<()> {
        let (now, mut signalled) = (self.clock.steady, Vec::new());
        for (id, process) in &mut self.processes {
            let due: Vec<Timer> = process.timers.extract_if(.., |timer| timer.deadline <= now).collect();
            for timer in due {
                match timer.alarm {
                    Alarm::Signal => signalled.push(*id),
                    Alarm::File(descriptor) => {
                        // The program may have closed it.
                        let file = process
                            .file(descriptor)
                            .and_then(|file| system::set_timer_file(&file, true).map(|()| file));
                        let Ok(file) = file else { continue };
                        system::poll(&file, libc::POLLIN, TIMER_FILE_WAIT_MS);
                    }
                }
                if let Some(missed) = (now - timer.deadline).checked_div(timer.interval) {
                    let deadline = timer.deadline.saturating_add((missed + 1).saturating_mul(timer.interval));
                    process.timers.push(Timer { deadline, ..timer });
                }
            }
        }
        for process in signalled {
            system::signal(process, libc::SIGALRM)?;
            self.note_signal(process);
        }
        Ok(())
    }
}

fn clock_of_timer_file(process: Id, descriptor: u64) -> io::Result<i32> {
    let facts = std::fs::read_to_string(format!("/proc/{process}/fdinfo/{}", descriptor as i32))?;
    let clock = facts.lines().find_map(|line| line.strip_prefix("clockid:")?.trim().parse().ok());
    Ok(clock.unwrap_or(libc::CLOCK_MONOTONIC))
}
