//! The virtual clocks of a program.
//!
//! Most system calls of a runtime would read a clock. So each process has a copy of the clocks in its own memory, which the code of
//! [`vdso`](crate::vdso) reads and advances without a stop.

use std::io;

use crate::Clocks;
use crate::system::Memory;

pub(crate) const NANOS_PER_SECOND: u64 = 1_000_000_000;
/// The nanoseconds that each reading adds, because some programs need two readings to differ.
pub(crate) const READING_NANOS: u8 = 100;
/// A thread that reads the clock so often without waiting probably waits for it.
pub(crate) const READINGS_MAX: u64 = 2000;
/// The clocks with these bits in their numbers show the time since 1970: `REALTIME`, its coarse and its alarm form, and `TAI`.
pub(crate) const WALL_CLOCKS: u32 = 1 << libc::CLOCK_REALTIME
    | 1 << libc::CLOCK_REALTIME_COARSE
    | 1 << libc::CLOCK_REALTIME_ALARM
    | 1 << libc::CLOCK_TAI;

/// A process has the first three words in this order.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct Clock {
    pub(crate) steady: u64,
    /// The wall clock minus the steady one. It wraps.
    wall_offset: u64,
    /// The code in the process counts it down, and then makes real system calls. It may be negative.
    readings_left: i64,
    /// Whether a deadline on the wall clock moves with a jump of that clock. Only a simulated machine hears of a jump when it happens.
    follows_jumps: bool,
}

impl Clock {
    /// Its size in a process, which keeps the stack aligned.
    pub(crate) const BYTES: u64 = 32;

    pub(crate) fn new(follows_jumps: bool) -> Self {
        Self { follows_jumps, ..Self::default() }
    }

    /// The nanoseconds by which these clocks would move the deadlines on the wall clock closer. `None` without a jump.
    pub(crate) fn jump_to(&self, Clocks { steady, wall }: Clocks) -> Option<i64> {
        let jump = wall.wrapping_sub(steady).wrapping_sub(self.wall_offset) as i64;
        (self.follows_jumps && jump != 0).then_some(jump)
    }

    /// Whether an absolute deadline on the clock with this number moves with a jump.
    pub(crate) fn moves_deadlines_of(&self, id: i32) -> bool {
        self.follows_jumps && is_wall(id)
    }

    pub(crate) fn set(&mut self, Clocks { steady, wall }: Clocks) {
        self.steady = self.steady.max(steady);
        self.wall_offset = wall.wrapping_sub(steady);
    }

    /// Before a thread runs that has waited.
    pub(crate) fn refill(&mut self) {
        self.readings_left = READINGS_MAX as i64;
    }

    pub(crate) const fn is_used_up(&self) -> bool {
        self.readings_left <= 0
    }

    /// Reads the clock with this number of `clock_gettime`. Clocks of CPU time show the steady one.
    pub(crate) fn read(&mut self, id: i32) -> u64 {
        self.readings_left -= 1;
        self.steady += u64::from(READING_NANOS);
        self.now(id)
    }

    /// What a clock shows, without counting as a reading.
    pub(crate) fn now(&self, id: i32) -> u64 {
        if is_wall(id) { self.steady.wrapping_add(self.wall_offset) } else { self.steady }
    }

    /// When the steady clock shows what this time is on another clock, unless that jumps before.
    pub(crate) fn deadline_at(&self, id: i32, time: u64) -> u64 {
        self.deadline_after(time.saturating_sub(self.now(id)))
    }

    pub(crate) const fn deadline_after(&self, nanos: u64) -> u64 {
        self.steady.saturating_add(nanos)
    }

    pub(crate) fn copy_to(&self, memory: Memory, address: u64) -> io::Result<()> {
        memory.write_words(address, [self.steady, self.wall_offset, self.readings_left as u64])
    }

    pub(crate) fn copy_from(&mut self, memory: Memory, address: u64) -> io::Result<()> {
        let [steady, _, readings_left] = memory.words(address)?;
        (self.steady, self.readings_left) = (self.steady.max(steady), readings_left as i64);
        Ok(())
    }
}

fn is_wall(id: i32) -> bool {
    u32::try_from(id).ok().and_then(|id| WALL_CLOCKS.checked_shr(id)).is_some_and(|bits| bits & 1 == 1)
}
