//! What the tracer knows of the threads and processes of a program.

use std::io;

use syscalls::Sysno;

use crate::calls::{Activity, Awaited, Timers};
use crate::clock::Clock;
use crate::system::{self, Descriptors, Id, Registers};

/// A system call at which a thread has stopped.
#[derive(Clone, Copy)]
pub(crate) struct Call {
    pub(crate) thread: Id,
    pub(crate) process: Id,
    pub(crate) name: Sysno,
    pub(crate) registers: Registers,
}

impl Call {
    /// The one at which this thread has stopped.
    pub(crate) fn of(thread: Id, process: Id) -> io::Result<Self> {
        let registers = system::registers(thread)?;
        // Runtimes try calls that are newer than this list, and do without them on an older kernel.
        let name = Sysno::new(registers.orig_rax as usize).unwrap_or(Sysno::rseq);
        Ok(Self { thread, process, name, registers })
    }

    pub(crate) const fn arguments(&self) -> [u64; 6] {
        let Registers { rdi, rsi, rdx, r10, r8, r9, .. } = self.registers;
        [rdi, rsi, rdx, r10, r8, r9]
    }

    /// Its registers for another call.
    pub(crate) const fn registers_for(
        &self,
        name: Sysno,
        [rdi, rsi, rdx, r10, r8, r9]: [u64; 6],
    ) -> Registers {
        Registers { orig_rax: name.id() as u64, rdi, rsi, rdx, r10, r8, r9, ..self.registers }
    }
}

/// How a stopped thread continues.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Resume {
    /// The kernel carries out its call, which will not wait.
    Proceed,
    /// The kernel skips its call, which has this result. An error is its negative number.
    Return(i64),
    /// It makes the same call again.
    Restart,
    /// It handles a signal. Then its call begins again or fails with `EINTR`, as `SA_RESTART` says.
    Interrupted,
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
    /// It has lost its turn before the tracer has looked at its call. With a time, it continues only then.
    Held(Option<u64>),
    Waiting(Box<Wait>),
}

pub(crate) struct Thread {
    pub(crate) id: Id,
    /// What `gettid` tells it.
    pub(crate) virtual_id: Id,
    pub(crate) process: Id,
    pub(crate) state: State,
    /// How often it has asked for something unsuccessfully, without waiting and without writing in between.
    pub(crate) vain_calls: u32,
    pub(crate) activity: Activity,
    /// Whether a signal may be pending that it has not got yet.
    pub(crate) may_have_signal: bool,
    /// Whether the tracer has let the kernel finish its present call.
    pub(crate) is_past_call: bool,
    /// The virtual number of the process that its present call has made.
    pub(crate) forked: Option<Id>,
}

impl Thread {
    pub(crate) fn new(id: Id, virtual_id: Id, process: Id) -> Self {
        Self {
            id,
            virtual_id,
            process,
            state: State::Ready,
            vain_calls: 0,
            activity: Activity::default(),
            may_have_signal: false,
            is_past_call: false,
            forked: None,
        }
    }
}

/// The numbers by which a program knows a process. No real process has them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Identity {
    pub(crate) process: Id,
    pub(crate) group: Id,
    pub(crate) session: Id,
}

/// A process that has ended, and that its parent may not have waited for yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ended {
    pub(crate) id: Id,
    pub(crate) identity: Identity,
}

pub(crate) struct Process {
    pub(crate) identity: Identity,
    /// `None` for the first one.
    pub(crate) parent: Option<Id>,
    /// The address of its [`Clock`].
    pub(crate) clock: u64,
    pub(crate) descriptors: Descriptors,
    pub(crate) timers: Timers,
    pub(crate) ended_children: Vec<Ended>,
    /// The virtual number of the last process that has sent it a signal.
    pub(crate) last_sender: Id,
    /// What `PR_GET_DUMPABLE` tells it. The real process always stays dumpable.
    pub(crate) is_dumpable: bool,
}

impl Process {
    pub(crate) fn new(id: Id, identity: Identity, parent: Option<Id>, clock: u64) -> io::Result<Self> {
        Ok(Self {
            identity,
            parent,
            clock,
            descriptors: Descriptors::of(id)?,
            timers: Timers::default(),
            ended_children: Vec::new(),
            last_sender: 0,
            is_dumpable: true,
        })
    }

    /// The address of its [room](crate::image::SCRATCH_BYTES) for the tracer.
    pub(crate) const fn scratch(&self) -> u64 {
        self.clock + Clock::BYTES
    }
}
