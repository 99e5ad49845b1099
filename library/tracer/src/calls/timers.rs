//! Timers that raise a signal, and those that make a descriptor readable.

use std::collections::BTreeMap;
use std::io;

use syscalls::Sysno;

use super::emulated::is_receiving;
use super::time::{Unit, read_time, write_time};
use super::transfer::Transfer;
use super::{Answer, CallError, ProgramMemory, fail, unmodelled};
use crate::Failure;
use crate::bells::Owner;
use crate::clock::{Clock, NANOS_PER_SECOND};
use crate::scheduler::Tracer;
use crate::system::Id;
use crate::system::signals::SignalInfo;
use crate::threads::Call;

/// The size of a `timespec` and of a `timeval`.
const TIME_BYTES: u64 = 16;
const TIMERS_MAX: usize = 1024;

/// When a timer fires. By default, never.
#[derive(Clone, Copy, Default)]
struct Schedule {
    deadline: Option<u64>,
    /// Whether the deadline is a time of the wall clock, so that it follows a jump. Otherwise it is one of the steady clock.
    is_by_wall_clock: bool,
    /// 0 if it fires only once.
    interval: u64,
}

impl Schedule {
    /// Reads an interval, and then the time of the first firing. With the number of a clock, that time is one of this clock.
    fn read(
        memory: ProgramMemory,
        address: u64,
        unit: Unit,
        clock: &Clock,
        absolute: Option<i32>,
    ) -> Result<Self, CallError> {
        if address == 0 {
            return Ok(Self::default());
        }
        let interval = read_time(memory, address, unit)?.unwrap_or_default();
        let first = read_time(memory, address + TIME_BYTES, unit)?.filter(|first| *first > 0);
        let is_by_wall_clock = absolute.is_some_and(|id| clock.moves_deadlines_of(id));
        let deadline = first.map(|time| match absolute {
            Some(_) if is_by_wall_clock => time,
            Some(id) => clock.deadline_at(id, time),
            None => clock.deadline_after(time),
        });
        Ok(Self { deadline, is_by_wall_clock, interval })
    }

    /// What the clock of its deadline shows.
    fn now(self, clock: &Clock) -> u64 {
        clock.now(if self.is_by_wall_clock { libc::CLOCK_REALTIME } else { libc::CLOCK_MONOTONIC })
    }

    fn steady_deadline(self, clock: &Clock) -> Option<u64> {
        let convert =
            |time| if self.is_by_wall_clock { clock.deadline_at(libc::CLOCK_REALTIME, time) } else { time };
        self.deadline.map(convert)
    }

    fn time_left(self, clock: &Clock) -> u64 {
        self.deadline.map_or(0, |deadline| deadline.saturating_sub(self.now(clock)))
    }

    /// Does nothing for a null pointer.
    fn write(self, memory: ProgramMemory, address: u64, unit: Unit, clock: &Clock) -> Result<(), CallError> {
        if address == 0 {
            return Ok(());
        }
        write_time(memory, address, self.interval, unit)?;
        write_time(memory, address + TIME_BYTES, self.time_left(clock), unit)
    }

    /// `timer_settime` and `timerfd_settime` have the same arguments.
    fn replace(&mut self, call: &Call, clock: &Clock, clock_id: i32) -> Result<(), CallError> {
        let [_, flags, new_at, old_at, ..] = call.arguments();
        let absolute = (flags as i32 & libc::TIMER_ABSTIME != 0).then_some(clock_id);
        let new = Self::read(call.memory(), new_at, Unit::Nanos, clock, absolute)?;
        std::mem::replace(self, new).write(call.memory(), old_at, Unit::Nanos, clock)
    }

    /// Returns how often it has fired by now.
    fn fire(&mut self, clock: &Clock) -> u64 {
        let now = self.now(clock);
        let Some(deadline) = self.deadline.take_if(|deadline| *deadline <= now) else { return 0 };
        let Some(missed) = (now - deadline).checked_div(self.interval) else { return 1 };
        self.deadline = Some(deadline.saturating_add((missed + 1).saturating_mul(self.interval)));
        missed + 1
    }
}

/// The timers of a process.
#[derive(Default)]
pub(crate) struct Timers {
    /// That of `alarm` and `setitimer`.
    alarm: Schedule,
    /// Those of `timer_create`, by their numbers.
    created: BTreeMap<i32, CreatedTimer>,
    next_number: i32,
}

struct CreatedTimer {
    schedule: Schedule,
    clock_id: i32,
    /// `None` if it raises no signal.
    signal: Option<SignalInfo>,
    thread: Option<Id>,
}

impl Timers {
    pub(crate) fn survive_exec(&mut self) {
        self.created.clear();
    }
}

/// That of `timerfd_create`.
pub(crate) struct TimerFile {
    schedule: Schedule,
    clock_id: i32,
    /// Since the last read.
    firings: u64,
    /// With `TFD_TIMER_CANCEL_ON_SET`.
    reports_jumps: bool,
    /// Whether the wall clock has jumped, and the program has yet to hear of that.
    is_cancelled: bool,
}

impl TimerFile {
    pub(crate) const fn has_fired(&self) -> bool {
        self.firings > 0 || self.is_cancelled
    }

    pub(super) fn answer(&mut self, call: &Call, clock: &Clock) -> Result<i64, CallError> {
        let [_, second, ..] = call.arguments();
        match call.name {
            Sysno::timerfd_settime => {
                self.schedule.replace(call, clock, self.clock_id)?;
                self.firings = 0;
                self.reports_jumps =
                    self.schedule.is_by_wall_clock && second as i32 & libc::TFD_TIMER_CANCEL_ON_SET != 0;
                // Linux sets the timer all the same. See the notes in `timerfd_create(2)`.
                let was_cancelled = std::mem::take(&mut self.is_cancelled);
                let must_tell = was_cancelled && self.reports_jumps && self.schedule.deadline.is_some();
                if must_tell { fail(libc::ECANCELED) } else { Ok(0) }
            }
            Sysno::timerfd_gettime => {
                self.schedule.write(call.memory(), second, Unit::Nanos, clock).map(|()| 0)
            }
            _ if is_receiving(call) => {
                let transfer = Transfer::of(call)?;
                self.firings += self.schedule.fire(clock);
                match self.firings {
                    _ if transfer.length() < size_of::<u64>() => return fail(libc::EINVAL),
                    _ if self.is_cancelled => {
                        self.is_cancelled = false;
                        self.firings = 0;
                        return fail(libc::ECANCELED);
                    }
                    0 => return fail(libc::EAGAIN),
                    firings => transfer.scatter(0, &firings.to_le_bytes())?,
                }
                self.firings = 0;
                Ok(size_of::<u64>() as i64)
            }
            _ => fail(libc::EINVAL),
        }
    }
}

impl Tracer {
    pub(super) fn create_timer_file(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [clock_id, flags, ..] = call.arguments().map(|argument| argument as i32);
        let timer = TimerFile {
            schedule: Schedule::default(),
            clock_id,
            firings: 0,
            reports_jumps: false,
            is_cancelled: false,
        };
        self.give_bell(call, flags, |_| Ok(Owner::Timer(timer))).map(Answer::value)
    }

    /// The wall clock has jumped.
    pub(super) fn cancel_timer_files(&mut self) {
        let mut rung = Vec::new();
        for (bell, owner) in self.bells.owners_mut() {
            if let Owner::Timer(timer) = owner
                && timer.reports_jumps
            {
                timer.is_cancelled = true;
                rung.push(bell);
            }
        }
        rung.into_iter().for_each(|bell| self.ring(bell));
    }

    pub(super) fn set_alarm(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [first, second, third, ..] = call.arguments();
        let memory = call.memory();
        let clock = self.clock;
        let alarm = &mut self.process_mut(call.process).timers.alarm;
        match call.name {
            Sysno::alarm => {
                let nanos = u64::from(first as u32) * NANOS_PER_SECOND;
                let new = Schedule {
                    deadline: (nanos > 0).then(|| clock.deadline_after(nanos)),
                    ..Schedule::default()
                };
                let left = std::mem::replace(alarm, new).time_left(&clock);
                return Ok(Answer::value(left.div_ceil(NANOS_PER_SECOND) as i64));
            }
            Sysno::getitimer if first as i32 == libc::ITIMER_REAL => {
                alarm.write(memory, second, Unit::Micros, &clock)?
            }
            Sysno::getitimer => Schedule::default().write(memory, second, Unit::Micros, &clock)?,
            _ if first as i32 != libc::ITIMER_REAL => return Err(unmodelled(call, " for CPU time")),
            _ => {
                let new = Schedule::read(memory, second, Unit::Micros, &clock, None)?;
                std::mem::replace(alarm, new).write(memory, third, Unit::Micros, &clock)?;
            }
        }
        Ok(Answer::DONE)
    }

    /// `timer_create` and the calls on its timers.
    pub(super) fn on_timer(&mut self, call: &Call) -> Result<Answer, CallError> {
        if call.name == Sysno::timer_create {
            return self.create_timer(call);
        }
        let [number, second, ..] = call.arguments();
        let clock = self.clock;
        let timers = &mut self.process_mut(call.process).timers.created;
        let Some(timer) = timers.get_mut(&(number as i32)) else { return fail(libc::EINVAL) };
        let is_of_cpu =
            matches!(timer.clock_id, ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID);
        match call.name {
            // Computing takes no time, so such a timer never fires.
            Sysno::timer_settime if is_of_cpu => {}
            Sysno::timer_settime => timer.schedule.replace(call, &clock, timer.clock_id)?,
            Sysno::timer_gettime => timer.schedule.write(call.memory(), second, Unit::Nanos, &clock)?,
            Sysno::timer_delete => _ = timers.remove(&(number as i32)),
            _ => {}
        }
        Ok(Answer::DONE)
    }

    fn create_timer(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [clock_id, event_at, number_at, ..] = call.arguments();
        let number = self.processes[&call.process].timers.next_number;
        // A `sigevent` has a value, a signal with a way to deliver it, and a thread.
        let [value, signal_and_way, thread] = match event_at {
            0 => [number as u64, libc::SIGALRM as u64, 0],
            _ => call.memory().words(event_at)?,
        };
        let way = (signal_and_way >> i32::BITS) as i32;
        let timer = CreatedTimer {
            schedule: Schedule::default(),
            clock_id: clock_id as i32,
            signal: (way != libc::SIGEV_NONE)
                .then(|| SignalInfo::new(signal_and_way as i32, libc::SI_TIMER, number, value)),
            thread: self.real_thread(thread as Id).filter(|_| way == libc::SIGEV_THREAD_ID),
        };
        call.memory().write(number_at, &number.to_le_bytes())?;
        let timers = &mut self.process_mut(call.process).timers;
        if timers.created.len() >= TIMERS_MAX {
            return Err(Failure::Limit(format!("{TIMERS_MAX} timers")).into());
        }
        timers.next_number += 1;
        timers.created.insert(number, timer);
        Ok(Answer::DONE)
    }

    pub(crate) fn deadline_of_timers(&self) -> Option<u64> {
        let of_processes = self.processes.values().flat_map(|process| {
            process.timers.created.values().map(|timer| timer.schedule).chain([process.timers.alarm])
        });
        let of_files = self.bells.owners().filter_map(|(_, owner)| match owner {
            Owner::Timer(timer) => Some(timer.schedule),
            _ => None,
        });
        of_processes.chain(of_files).filter_map(|schedule| schedule.steady_deadline(&self.clock)).min()
    }

    /// Lets all timers fire whose time has come. No thread runs in between, so their order does not matter.
    pub(crate) fn fire_timers(&mut self) -> io::Result<()> {
        let clock = self.clock;
        let mut alarmed = Vec::new();
        let mut signalled = Vec::new();
        for (&id, process) in &mut self.processes {
            if process.timers.alarm.fire(&clock) > 0 {
                alarmed.push(id);
            }
            for timer in process.timers.created.values_mut() {
                if timer.schedule.fire(&clock) > 0
                    && let Some(signal) = timer.signal
                    // Its thread may have ended.
                    && signal.send(id, timer.thread).is_ok()
                {
                    signalled.push(id);
                }
            }
        }
        alarmed.into_iter().try_for_each(|process| self.signal_process(process, libc::SIGALRM, 0))?;
        signalled.into_iter().for_each(|process| self.note_signal(process));
        let mut rung = Vec::new();
        for (bell, owner) in self.bells.owners_mut() {
            if let Owner::Timer(timer) = owner
                && let firings @ 1.. = timer.schedule.fire(&clock)
            {
                timer.firings += firings;
                rung.push(bell);
            }
        }
        rung.into_iter().for_each(|bell| self.ring(bell));
        Ok(())
    }
}
