//! Clocks and sleeps.

use syscalls::Sysno;

use super::{Answer, Awaited, BUSY_PAUSE, CallError, ProgramMemory, fail};
use crate::Clocks;
use crate::clock::NANOS_PER_SECOND;
use crate::scheduler::Tracer;
use crate::threads::{Call, Resume, State, Wait};

/// What the second word of a time counts. The first one counts seconds.
#[derive(Clone, Copy)]
pub(super) enum Unit {
    Nanos = 1,
    Micros = 1000,
}

/// In nanoseconds. `None` for a null pointer.
pub(super) fn read_time(memory: ProgramMemory, address: u64, unit: Unit) -> Result<Option<u64>, CallError> {
    if address == 0 {
        return Ok(None);
    }
    let [seconds, fraction] = memory.words(address)?;
    // Only `select` takes a fraction of a second or more.
    let is_too_large = matches!(unit, Unit::Nanos) && fraction >= NANOS_PER_SECOND;
    if (seconds as i64) < 0 || (fraction as i64) < 0 || is_too_large {
        return fail(libc::EINVAL);
    }
    Ok(Some(seconds.saturating_mul(NANOS_PER_SECOND).saturating_add(fraction.saturating_mul(unit as u64))))
}

/// Does nothing for a null pointer.
pub(super) fn write_time(
    memory: ProgramMemory,
    address: u64,
    nanos: u64,
    unit: Unit,
) -> Result<(), CallError> {
    if address == 0 {
        Ok(())
    } else {
        memory.write_words(address, [nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND / unit as u64])
    }
}

/// The clock on which a wait has named its deadline, if that is absolute.
fn clock_of_deadline(Wait { call, awaited, .. }: &Wait) -> Option<i32> {
    let [first, second, ..] = call.arguments().map(|argument| argument as i32);
    match (call.name, awaited) {
        (Sysno::clock_nanosleep, Awaited::Sleep) if second & libc::TIMER_ABSTIME != 0 => Some(first),
        (Sysno::futex, Awaited::Futex(_)) if second & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT_BITSET => {
            Some(super::futex::clock_of(second))
        }
        _ => None,
    }
}

impl Tracer {
    /// Moves the clocks. As in Linux, an absolute deadline on the wall clock follows a jump of that clock, and a timeout does not.
    pub(crate) fn set_clocks(&mut self, clocks: Clocks) {
        let jump = self.clock.jump_to(clocks);
        self.clock.set(clocks);
        let Some(jump) = jump else { return };
        for thread in &mut self.threads {
            if let State::Waiting(wait) = &mut thread.state
                && clock_of_deadline(wait).is_some_and(|id| self.clock.moves_deadlines_of(id))
            {
                wait.deadline = wait.deadline.map(|deadline| deadline.saturating_sub_signed(jump));
            }
        }
        self.cancel_timer_files();
    }

    /// Whether the program has something to do at these clocks, even without input.
    pub(crate) fn is_due(&self, clocks: Clocks) -> bool {
        self.clock.jump_to(clocks).is_some()
            || self.deadline().is_some_and(|deadline| deadline <= clocks.steady)
    }

    pub(super) fn tell_time(&mut self, call: &Call) -> Result<Answer, CallError> {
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

    pub(super) fn sleep(&mut self, call: &Call) -> Result<Answer, CallError> {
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
    pub(super) fn interrupt_sleep(&self, call: &Call, deadline: u64) -> Result<(), CallError> {
        let address = match (call.name, call.arguments()) {
            (Sysno::nanosleep, [_, address, ..]) | (_, [_, 0, _, address, ..]) => address,
            _ => 0,
        };
        write_time(call.memory(), address, deadline.saturating_sub(self.clock.steady), Unit::Nanos)
    }
}
