//! What a process learns of itself and of its children.

use std::io;

use syscalls::Sysno;

use super::{Answer, Awaited};
use crate::scheduler::Tracer;
use crate::system::{self, Id};
use crate::threads::{Call, Resume};

/// The parent of the first process, as the program sees it.
const INIT: Id = 1;
/// `times` counts in hundredths of a second.
const NANOS_PER_TICK: u64 = 10_000_000;

impl Tracer {
    /// `None` for any other call.
    pub(super) fn tell_of_process(&mut self, call: &Call) -> io::Result<Option<Answer>> {
        let ([first, second, third, ..], memory) = (call.arguments(), call.memory());
        let process = &self.processes[&call.process];
        let clear = |address: u64, bytes: usize| {
            if address == 0 { Ok(()) } else { memory.write(address, &vec![0; bytes]) }
        };
        Ok(Some(match call.name {
            Sysno::getpid => Answer::value(process.virtual_id),
            Sysno::getppid => Answer::value(
                process.parent.and_then(|id| self.processes.get(&id)).map_or(INIT, |it| it.virtual_id),
            ),
            // All processes stay in one group, by which the tracer waits for them and kills them.
            Sysno::getpgrp | Sysno::getpgid | Sysno::getsid | Sysno::setsid => {
                Answer::value(self.processes[&self.root].virtual_id)
            }
            Sysno::setpgid | Sysno::sched_setaffinity => Answer::DONE,
            // The machine has one core. Runtimes then start fewer threads, and do not spin.
            Sysno::sched_getaffinity if (second as u32 as usize) < size_of::<u64>() => {
                Answer::error(libc::EINVAL)
            }
            Sysno::sched_getaffinity => {
                memory.write_words(third, [1]).map(|()| Answer::value(size_of::<u64>() as i64))?
            }
            Sysno::getcpu => {
                clear(first, size_of::<u32>()).and(clear(second, size_of::<u32>())).map(|()| Answer::DONE)?
            }
            // Computing takes no time.
            Sysno::getrusage => clear(second, size_of::<libc::rusage>()).map(|()| Answer::DONE)?,
            Sysno::times => clear(first, size_of::<libc::tms>())
                .map(|()| Answer::value((self.clock.steady / NANOS_PER_TICK) as i64))?,
            _ => return Ok(None),
        }))
    }

    /// A program knows itself by a virtual number, and its children by their real ones.
    pub(super) fn real_id(&self, known: Id) -> Option<Id> {
        self.processes
            .iter()
            .find(|(id, process)| known == **id || known == process.virtual_id)
            .map(|(id, _)| *id)
    }

    pub(super) fn wait_for_child(&mut self, call: &Call) -> io::Result<Answer> {
        let [first, second, third, fourth] = [0, 1, 2, 3].map(|index| call.arguments()[index] as i32);
        let (child, options) = match call.name {
            Sysno::wait4 => ((first > 0).then_some(first), third),
            _ => ((first as u32 == libc::P_PID).then_some(second), fourth),
        };
        if self.can_reap(call.process, child) {
            return Ok(Answer::PROCEED);
        }
        Ok(match (options & libc::WNOHANG != 0).then(|| self.note_vain_call(call)) {
            None => Answer::Later { awaited: Awaited::Child(child), deadline: None },
            Some(None) => Answer::PROCEED,
            Some(deadline) => Answer::Later { awaited: Awaited::Pause(Resume::Proceed), deadline },
        })
    }

    /// Whether the kernel would answer at once: such a child has ended, or there is none.
    pub(super) fn can_reap(&mut self, parent: Id, child: Option<Id>) -> bool {
        let is_meant = |id: &Id| child.is_none_or(|child| child == *id);
        let is_any_alive =
            self.processes.iter().any(|(id, process)| process.parent == Some(parent) && is_meant(id));
        let ended = &mut self.process_mut(parent).ended_children;
        // A child exists until its parent has waited for it.
        ended.retain(|id| system::signal(*id, 0).is_ok());
        ended.iter().any(is_meant) || !is_any_alive
    }

    pub(super) fn exit_thread(&self, call: &Call) -> Answer {
        match call.thread == call.process {
            true => Answer::Later { awaited: Awaited::OtherThreads, deadline: None },
            false => Answer::PROCEED,
        }
    }

    /// Whether the thread of a call is the only one of its process.
    pub(super) fn is_alone(&self, call: &Call) -> bool {
        self.threads.iter().all(|thread| thread.process != call.process || thread.id == call.thread)
    }
}
