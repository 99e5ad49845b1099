//! The answers to the system calls at which the filter stops a thread.

mod files;
mod futex;
mod polling;
mod processes;
mod semaphores;
mod signals;
mod sockets;
mod time;

use std::fs::File;
use std::io;

pub(crate) use files::FileId;
use rand_chacha::rand_core::Rng;
pub(crate) use semaphores::Semaphore;
use syscalls::Sysno;
pub(crate) use time::Timer;

use crate::Failure;
use crate::scheduler::Tracer;
use crate::system::{self, Id};
use crate::threads::{Call, Resume, Wait};

/// After so many calls without progress, a thread is in a busy loop.
const VAIN_CALLS_MAX: u32 = 20;
/// Each further one takes so many nanoseconds, or time would stand still.
const BUSY_PAUSE: u64 = 1_000_000;
/// `getrandom` and the random devices may return fewer bytes than a program asks for.
const RANDOM_BYTES_MAX: u64 = 1 << 20;

/// With this offset, `preadv2` is `readv`, and `pwritev2` is `writev`.
const CURRENT_POSITION: u64 = u64::MAX;

/// What becomes of a call.
pub(crate) enum Answer {
    Now(Resume),
    Later {
        awaited: Awaited,
        deadline: Option<u64>,
    },
    /// It has killed its own process.
    Never,
}

impl Answer {
    const PROCEED: Self = Self::Now(Resume::Proceed);
    const DONE: Self = Self::Now(Resume::DONE);

    const fn error(number: i32) -> Self {
        Self::Now(Resume::error(number))
    }

    fn value(result: impl Into<i64>) -> Self {
        Self::Now(Resume::Return(result.into()))
    }
}

/// What a call waits for, besides its deadline.
pub(crate) enum Awaited {
    /// Nothing: it ends so at its next turn.
    Turn(Resume),
    /// Its deadline alone. No signal ends it.
    Pause(Resume),
    /// Its deadline, or a signal.
    Sleep,
    /// The kernel carries the call out once this file can be read.
    Readable(File),
    Written(files::Writing),
    Polled(polling::Polling),
    Futex(futex::Waiter),
    /// The end of this child, or of any.
    Child(Option<Id>),
    /// A signal that is not in this mask. Without one, the thread's own mask applies.
    Signal(Option<u64>),
    /// The first thread of a process ends after all others, because the kernel would not report its end before.
    OtherThreads,
}

impl Awaited {
    /// It changes if a call that still waits has done a part of its work, which another thread may be waiting for.
    pub(crate) const fn progress(&self) -> usize {
        if let Self::Written(writing) = self { writing.written } else { 0 }
    }
}

/// A wrong address or descriptor is the program's own mistake, of which the kernel would tell it.
fn mistake(error: io::Error) -> Result<Resume, Failure> {
    match error.raw_os_error() {
        Some(number @ (libc::EFAULT | libc::EBADF | libc::EINVAL | libc::ENOTSOCK | libc::EOPNOTSUPP)) => {
            Ok(Resume::error(number))
        }
        _ => Err(error.into()),
    }
}

fn unmodelled(call: &Call, detail: &str) -> Failure {
    Failure::Unmodelled(format!("`{}`{detail}", call.name))
}

impl Tracer {
    pub(crate) fn answer_to(&mut self, call: &Call) -> Result<Answer, Failure> {
        match self.model(call) {
            Err(Failure::System(error)) => mistake(error).map(Answer::Now),
            answer => answer,
        }
    }

    fn model(&mut self, call: &Call) -> Result<Answer, Failure> {
        use Sysno::*;
        let [first, second, _, fourth, ..] = call.arguments();
        Ok(match call.name {
            futex => self.futex(call)?,
            preadv2 | pwritev2 if fourth != CURRENT_POSITION => Answer::PROCEED,
            read | readv | preadv2 | recvfrom | recvmsg | accept | accept4 => self.read(call)?,
            write | writev | pwritev2 => self.write(call)?,
            epoll_wait | epoll_pwait | epoll_pwait2 | poll | ppoll | select | pselect6 => self.poll(call)?,
            clock_gettime | gettimeofday | time => self.tell_time(call)?,
            nanosleep | clock_nanosleep => self.sleep(call)?,
            alarm | setitimer | timerfd_settime => self.set_timer(call)?,
            sched_yield => match self.note_vain_call(call) {
                Some(deadline) => {
                    Answer::Later { awaited: Awaited::Pause(Resume::DONE), deadline: Some(deadline) }
                }
                None => Answer::Later { awaited: Awaited::Turn(Resume::DONE), deadline: None },
            },
            getrandom => self.give_random(call, first, second)?,
            kill | tkill | tgkill => self.send_signal(call)?,
            pause => Answer::Later { awaited: Awaited::Signal(None), deadline: None },
            rt_sigsuspend => self.suspend(call)?,
            wait4 | waitid => self.wait_for_child(call)?,
            exit => self.exit_thread(call),
            socket => sockets::create(call),
            setsockopt => sockets::set_option(call),
            sendto | sendmsg => self.send(call)?,
            connect => self.connect(call)?,
            bind => self.bind(call)?,
            listen => self.listen(call)?,
            link => self.link(call)?,
            // Runtimes do without these. `splice` and `sendfile` would pass the standard streams by.
            io_uring_setup | rseq | pidfd_open | splice | sendfile => Answer::error(libc::ENOSYS),
            _ => self.tell_of_process(call)?.ok_or_else(|| unmodelled(call, ""))?,
        })
    }

    /// How the call of the thread with this index ends, if it can end now.
    pub(crate) fn end_of(&mut self, wait: &mut Wait, index: usize) -> Result<Option<Resume>, Failure> {
        self.try_to_end(wait, index).or_else(|error| mistake(error).map(Some))
    }

    fn try_to_end(&mut self, wait: &mut Wait, index: usize) -> io::Result<Option<Resume>> {
        let (call, is_due) =
            (&wait.call, wait.deadline.is_some_and(|deadline| deadline <= self.clock.steady));
        let ended = match &mut wait.awaited {
            Awaited::Turn(resume) => Some(*resume),
            Awaited::Pause(resume) => return Ok(is_due.then_some(*resume)),
            Awaited::Sleep => is_due.then_some(Resume::DONE),
            Awaited::Readable(file) => {
                (is_due || system::poll(file, libc::POLLIN, 0) != 0).then_some(Resume::Proceed)
            }
            Awaited::Written(writing) => return Ok(writing.go_on()),
            Awaited::Polled(polling) => {
                polling.end(call, wait.deadline.map(|it| it.saturating_sub(self.clock.steady)))?
            }
            Awaited::Futex(waiter) => waiter.end(call, is_due)?,
            Awaited::Child(child) => self.can_reap(call.process, *child).then_some(Resume::Proceed),
            Awaited::Signal(_) => None,
            Awaited::OtherThreads => return Ok(self.is_alone(call).then_some(Resume::Proceed)),
        };
        match ended {
            None if std::mem::take(&mut self.threads[index].may_have_signal) => self.interruption(wait),
            ended => Ok(ended),
        }
    }

    /// Counts a call that has found nothing and does not wait. In a busy loop, returns until when it waits all the same.
    fn note_vain_call(&mut self, call: &Call) -> Option<u64> {
        let calls = &mut self.thread_mut(call.thread).vain_calls;
        *calls = calls.saturating_add(1);
        (*calls > VAIN_CALLS_MAX).then(|| self.clock.deadline_after(BUSY_PAUSE))
    }

    /// The thread waits of its own accord, or gets something done. So it is in no busy loop.
    fn note_useful_call(&mut self, call: &Call) {
        self.thread_mut(call.thread).vain_calls = 0;
    }

    fn give_random(&mut self, call: &Call, address: u64, length: u64) -> io::Result<Answer> {
        let mut bytes = vec![0; length.min(RANDOM_BYTES_MAX) as usize];
        self.random.fill_bytes(&mut bytes);
        call.memory().write(address, &bytes).map(|()| Answer::value(bytes.len() as i64))
    }
}
