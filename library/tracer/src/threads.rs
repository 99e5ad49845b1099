//! What the tracer knows of the threads and processes of a program.

use std::fs::File;
use std::io;

use syscalls::Sysno;

use crate::calls::{Awaited, Timer};
use crate::system::{Descriptors, Id, Memory, Registers};

/// A system call at which a thread has stopped.
#[derive(Clone, Copy)]
pub(crate) struct Call {
    pub(crate) thread: Id,
    pub(crate) process: Id,
    pub(crate) name: Sysno,
    pub(crate) registers: Registers,
}

impl Call {
    pub(crate) const fn arguments(&self) -> [u64; 6] {
        let Registers { rdi, rsi, rdx, r10, r8, r9, .. } = self.registers;
        [rdi, rsi, rdx, r10, r8, r9]
    }

    pub(crate) const fn memory(&self) -> Memory {
        Memory(self.thread)
    }
}

/// How a stopped thread continues.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Resume {
    /// The kernel carries out its call, which will not wait.
    Proceed,
    /// The kernel skips its call, which has this result. An error is its negative number.
    Return(i64),
}

impl Resume {
    pub(crate) const DONE: Self = Self::Return(0);

    pub(crate) const fn error(number: i32) -> Self {
        Self::Return(-(number as i64))
    }
}

/// A call that cannot end yet.
pub(crate) struct Wait {
    pub(crate) call: Call,
    pub(crate) awaited: Awaited,
    /// By the steady clock.
    pub(crate) deadline: Option<u64>,
}

pub(crate) enum State {
    /// It runs, or can run on as it is.
    Ready,
    /// It has made this process with `vfork`, and must not run until that loads a program or ends.
    Lending(Id),
    Waiting(Box<Wait>),
}

pub(crate) struct Thread {
    pub(crate) id: Id,
    pub(crate) process: Id,
    pub(crate) state: State,
    /// How often it has asked for something unsuccessfully, without waiting and without writing in between.
    pub(crate) vain_calls: u32,
    /// Whether a signal may be pending that it has not got yet.
    pub(crate) may_have_signal: bool,
}

impl Thread {
    pub(crate) const fn new(id: Id, process: Id) -> Self {
        Self { id, process, state: State::Ready, vain_calls: 0, may_have_signal: false }
    }
}

pub(crate) struct Process {
    /// What `getpid` tells it. No real process has this number.
    pub(crate) virtual_id: Id,
    /// `None` for the first one.
    pub(crate) parent: Option<Id>,
    /// The address of its [`Clock`](crate::clock::Clock).
    pub(crate) clock: u64,
    pub(crate) descriptors: Descriptors,
    pub(crate) timers: Vec<Timer>,
    /// Its children that have ended, and that it may not have waited for yet.
    pub(crate) ended_children: Vec<Id>,
}

impl Process {
    pub(crate) fn new(id: Id, virtual_id: Id, parent: Option<Id>, clock: u64) -> io::Result<Self> {
        Ok(Self {
            virtual_id,
            parent,
            clock,
            descriptors: Descriptors::of(id)?,
            timers: Vec::new(),
            ended_children: Vec::new(),
        })
    }

    /// The error for a descriptor that is not open is `EBADF`.
    pub(crate) fn file(&self, descriptor: u64) -> io::Result<File> {
        self.descriptors.copy(descriptor as i32)
    }
}
