//! The answers to the system calls at which the filter stops a thread.

mod arguments;
mod changes;
mod emulated;
mod error;
mod files;
mod futex;
mod identity;
mod inet;
mod interfaces;
mod ioctl;
mod locks;
mod log;
mod mappings;
mod memory;
mod paths;
mod pauses;
mod polling;
mod processes;
mod restless;
mod segments;
mod semaphores;
mod signals;
mod socket_options;
mod status;
mod syncs;
mod target;
mod time;
mod timers;
mod transfer;
mod unix;

use std::fs::File;

use error::{CallError, as_programs, as_programs_if, fail, unmodelled};
pub(crate) use files::FileId;
pub(crate) use interfaces::Netlink;
pub use log::CallLog;
pub(crate) use mappings::ReadOnlyMappings;
use memory::ProgramMemory;
pub(crate) use pauses::Pauses;
use rand_chacha::rand_core::Rng;
pub(crate) use restless::Activity;
pub(crate) use segments::Segment;
pub(crate) use semaphores::Semaphore;
pub(crate) use signals::SignalFile;
use syscalls::Sysno;
pub(crate) use timers::{TimerFile, Timers};
pub(crate) use unix::SocketNames;

use crate::net::Errno;
use crate::scheduler::Tracer;
use crate::threads::{Call, Resume, Wait};
use crate::{Event, Failure, Refusal, filter};

/// After N calls without progress, a thread is in a busy loop. A server may well look at many sockets in a row.
const VAIN_CALLS_MAX: u32 = 20;
const VAIN_CALLS_OF_SERVER_MAX: u32 = 100;
/// The pause for each further call of a busy loop, in nanoseconds. Without it, time would stand still.
const BUSY_PAUSE: u64 = 1_000_000;
/// Maximum factor by which `BUSY_PAUSE` grows with the loop in a server. Each pause costs a step of the simulator.
const BUSY_PAUSES_MAX: u32 = 20;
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
    /// Its deadline, at which the call is made again. The tracer cannot see when it would succeed.
    Retry,
    /// The kernel carries the call out once this file can be read.
    Readable(files::Reading),
    Written(files::Writing),
    Polled(polling::Polling),
    Emulated(emulated::Attempt),
    Futex(futex::Waiter),
    /// The end of a sync, after which the call has this result.
    Synced {
        number: u64,
        result: i64,
    },
    /// The end of a child.
    Child,
    /// A signal that is not in this mask. Without one, the thread's own mask applies.
    Signal(Option<u64>),
    /// A signal of this set, which the call takes without a handler.
    SignalIn(u64),
    /// The first thread of a process ends after all others, because the kernel would not report its end before.
    OtherThreads,
}

impl Awaited {
    /// It changes if a call that still waits has done a part of its work, which another thread may be waiting for.
    pub(crate) const fn progress(&self) -> usize {
        match self {
            Self::Written(writing) => writing.written,
            Self::Emulated(attempt) => attempt.done,
            _ => 0,
        }
    }
}

/// A copy of an open file of the program.
struct Opened {
    file: File,
    metadata: std::fs::Metadata,
}

impl Tracer {
    pub(crate) fn answer_to(&mut self, call: &Call) -> Result<Answer, Failure> {
        self.model(call).or_else(|error| error.into_errno().map(|Errno(number)| Answer::error(number)))
    }

    fn model(&mut self, call: &Call) -> Result<Answer, CallError> {
        use Sysno::*;
        let [first, second, _, fourth, ..] = call.arguments();
        Ok(match call.name {
            futex => self.futex(call)?,
            preadv2 if fourth != CURRENT_POSITION => Answer::PROCEED,
            pwritev2 if fourth != CURRENT_POSITION => self.write_file(call, &self.opened(call, first)?)?,
            pwrite64 | pwritev => self.write_file(call, &self.opened(call, first)?)?,
            read | readv | preadv2 | recvfrom | recvmsg | recvmmsg | accept | accept4 | write | writev
            | pwritev2 | sendto | sendmsg | sendmmsg | sendfile | connect | bind | listen | shutdown
            | getsockname | getpeername | getsockopt | setsockopt | ioctl | timerfd_settime
            | timerfd_gettime => self.on_descriptor(call)?,
            epoll_wait | epoll_pwait | epoll_pwait2 | poll | ppoll | select | pselect6 => self.poll(call)?,
            clock_gettime | gettimeofday | time => self.tell_time(call)?,
            nanosleep | clock_nanosleep => self.sleep(call)?,
            alarm | setitimer | getitimer => self.set_alarm(call)?,
            timer_create | timer_settime | timer_gettime | timer_getoverrun | timer_delete => {
                self.on_timer(call)?
            }
            timerfd_create => self.create_timer_file(call)?,
            sched_yield => match self.note_vain_call(call) {
                Some(deadline) => {
                    Answer::Later { awaited: Awaited::Pause(Resume::DONE), deadline: Some(deadline) }
                }
                None => Answer::Later { awaited: Awaited::Turn(Resume::DONE), deadline: None },
            },
            getrandom => self.give_random(call, first, second)?,
            kill | tkill | tgkill | rt_sigqueueinfo | rt_tgsigqueueinfo => self.send_signal(call)?,
            pause => Answer::Later { awaited: Awaited::Signal(None), deadline: None },
            rt_sigsuspend => self.suspend(call)?,
            rt_sigtimedwait => self.wait_for_signal(call)?,
            signalfd | signalfd4 => self.create_signal_file(call)?,
            wait4 | waitid => self.wait_for_child(call)?,
            exit => self.exit_thread(call),
            socket => self.create_socket(call)?,
            socketpair => Answer::error(libc::EOPNOTSUPP),
            // A real signal would come at a time that the tracer does not see. Servers such as nginx ask for one, and do without.
            fcntl if filter::SET_OWNER.contains(&(second as i32)) => {
                self.opened(call, first).map(|_| Answer::DONE)?
            }
            shmget | shmat | shmdt | shmctl => self.on_segment(call)?,
            flock | fcntl => self.lock(call)?,
            fsync | fdatasync | msync | sync | syncfs if self.kernel.has_disk() => self.sync(call)?,
            mmap => self.map_file(call)?,
            mremap => self.move_mapping(call)?,
            mprotect | pkey_mprotect => self.unprotect(call)?,
            // It writes no metadata, and does not empty the cache of the device. So it makes nothing durable.
            sync_file_range | sync | syncfs => Answer::DONE,
            link if !self.kernel.has_disk() => self.link(call)?,
            // Runtimes do without these. `splice` and its relatives would pass the tracer by.
            rseq | pidfd_open | copy_file_range | openat2 | fchmodat2 | futex_waitv | sched_getattr
            | cachestat | map_shadow_stack | memfd_secret | name_to_handle_at | kcmp => {
                Answer::error(libc::ENOSYS)
            }
            // The kernel of a machine seems older than these, or to be built without them.
            mseal | statmount | listmount | futex_wake | futex_wait | futex_requeue | getxattrat
            | setxattrat | listxattrat | removexattrat | lsm_get_self_attr | lsm_list_modules
            | move_pages | migrate_pages | process_madvise | pidfd_send_signal | fanotify_init => {
                Answer::error(libc::ENOSYS)
            }
            splice | tee | vmsplice => Answer::error(libc::EINVAL),
            io_uring_setup => self.refuse(Refusal::Feature { name: "io_uring", error: libc::ENOSYS }),
            io_setup | adjtimex | clock_adjtime | seccomp | landlock_create_ruleset => {
                self.refuse(Refusal::Feature { name: call.name.name(), error: libc::ENOSYS })
            }
            bpf | capset | chroot | clock_settime | keyctl | mount | perf_event_open | process_vm_readv
            | ptrace | sethostname | setns | settimeofday | syslog | unshare | userfaultfd => {
                self.refuse(Refusal::Feature { name: call.name.name(), error: libc::EPERM })
            }
            _ => {
                for model in [Self::on_path, Self::tell_of_file, Self::tell_of_process, Self::tell_of_machine]
                {
                    if let Some(answer) = model(self, call)? {
                        return Ok(answer);
                    }
                }
                return Err(unmodelled(call, ""));
            }
        })
    }

    /// A call whose first argument is a socket, or a file that may be one.
    fn on_descriptor(&mut self, call: &Call) -> Result<Answer, CallError> {
        use Sysno::*;
        let [descriptor, ..] = call.arguments();
        let opened = self.opened(call, descriptor)?;
        if let Some(bell) = self.bells.find(&opened.metadata) {
            return self.emulate(call, bell, opened.file);
        }
        match call.name {
            read | readv | preadv2 | recvfrom | recvmsg | recvmmsg | accept | accept4 => {
                self.read(call, opened)
            }
            write | writev | pwritev2 => self.write(call, opened),
            ioctl => self.control_file(call, &opened),
            sendfile | timerfd_settime | timerfd_gettime => fail(libc::EINVAL),
            _ => self.on_unix_socket(call, opened),
        }
    }

    /// A copy of the file that the program has named by a descriptor.
    fn file(&self, call: &Call, descriptor: u64) -> Result<File, CallError> {
        self.processes[&call.process].descriptors.copy(descriptor as i32).map_err(as_programs_if(libc::EBADF))
    }

    fn opened(&self, call: &Call, descriptor: u64) -> Result<Opened, CallError> {
        let file = self.file(call, descriptor)?;
        Ok(Opened { metadata: file.metadata()?, file })
    }

    fn refuse(&mut self, refusal: Refusal) -> Answer {
        let error = refusal.error();
        self.kernel.report(Event::Refused(refusal));
        Answer::error(error)
    }

    /// How the call of the thread with this index ends, if it can end now.
    pub(crate) fn end_of(&mut self, wait: &mut Wait, index: usize) -> Result<Option<Resume>, Failure> {
        self.try_to_end(wait, index)
            .or_else(|error| error.into_errno().map(|Errno(number)| Some(Resume::error(number))))
    }

    fn try_to_end(&mut self, wait: &mut Wait, index: usize) -> Result<Option<Resume>, CallError> {
        let call = &wait.call;
        let is_due = wait.deadline.is_some_and(|deadline| deadline <= self.clock.steady);
        let ended = match &mut wait.awaited {
            Awaited::Turn(resume) => Some(*resume),
            Awaited::Pause(resume) => return Ok(is_due.then_some(*resume)),
            Awaited::Sleep => is_due.then_some(Resume::DONE),
            Awaited::Retry => is_due.then_some(Resume::Restart),
            Awaited::Readable(reading) => reading.end(is_due)?,
            Awaited::Written(writing) => writing.go_on(is_due),
            Awaited::Polled(polling) => {
                polling.end(self, call, wait.deadline.map(|it| it.saturating_sub(self.clock.steady)))?
            }
            Awaited::Emulated(attempt) => self.attempt(call, attempt, is_due)?,
            Awaited::Futex(waiter) => waiter.end(call, is_due)?,
            Awaited::Synced { number, result } => {
                return Ok(self.kernel.disk().has_ended(*number).then_some(Resume::Return(*result)));
            }
            Awaited::Child => self.reap(call)?,
            Awaited::Signal(_) => None,
            Awaited::SignalIn(set) => self.end_wait_for_signal(call, *set, is_due)?,
            Awaited::OtherThreads => return Ok(self.is_alone(call).then_some(Resume::Proceed)),
        };
        match ended {
            None if std::mem::take(&mut self.threads[index].may_have_signal) => self.interruption(wait),
            ended => Ok(ended),
        }
    }

    /// Counts a call that has found nothing and does not wait. In a busy loop, returns until when it waits all the same.
    fn note_vain_call(&mut self, call: &Call) -> Option<u64> {
        let calls = self.count_vain_call(call);
        let pauses = match self.kernel.has_disk() {
            true => (calls.checked_sub(VAIN_CALLS_OF_SERVER_MAX)? / VAIN_CALLS_MAX + 1).min(BUSY_PAUSES_MAX),
            false => (calls > VAIN_CALLS_MAX).then_some(1)?,
        };
        Some(self.clock.deadline_after(BUSY_PAUSE * u64::from(pauses)))
    }

    fn count_vain_call(&mut self, call: &Call) -> u32 {
        let calls = &mut self.thread_mut(call.thread).vain_calls;
        *calls = calls.saturating_add(1);
        *calls
    }

    /// The thread waits of its own accord, or gets something done. So it is in no busy loop.
    fn note_useful_call(&mut self, call: &Call) {
        self.thread_mut(call.thread).vain_calls = 0;
    }

    /// Carries out a form of the call that does not wait. If that would have had to, the call is made again a little later.
    fn try_without_waiting(&mut self, call: &Call, arguments: [u64; 6]) -> Result<Answer, CallError> {
        let result = self.carry_out(call, call.name, arguments)?;
        if result != -i64::from(libc::EAGAIN) {
            self.note_useful_call(call);
            return Ok(Answer::value(result));
        }
        let pauses = self.count_vain_call(call).min(BUSY_PAUSES_MAX);
        let deadline = Some(self.clock.deadline_after(BUSY_PAUSE * u64::from(pauses)));
        Ok(Answer::Later { awaited: Awaited::Retry, deadline })
    }

    fn give_random(&mut self, call: &Call, address: u64, length: u64) -> Result<Answer, CallError> {
        let mut bytes = vec![0; length.min(RANDOM_BYTES_MAX) as usize];
        self.random.fill_bytes(&mut bytes);
        call.memory().write(address, &bytes).map(|()| Answer::value(bytes.len() as i64))
    }
}
