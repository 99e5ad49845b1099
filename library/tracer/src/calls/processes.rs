//! What a process learns of itself and of its children. It knows all processes and threads by virtual numbers.

use syscalls::Sysno;

use super::{Answer, Awaited, CallError, fail};
use crate::scheduler::Tracer;
use crate::system::signals::SignalInfo;
use crate::system::{self, Id};
use crate::threads::{Call, Identity, Resume};

/// The parent of the first process, as the program sees it.
const INIT: Id = 1;
/// `times` counts in hundredths of a second.
const NANOS_PER_TICK: u64 = 10_000_000;
/// What `getpriority` returns for the usual one.
const USUAL_PRIORITY: i32 = 20;

/// The children for which a call waits.
#[derive(Clone, Copy)]
enum Children {
    Any,
    Process(Id),
    Group(Id),
}

impl Children {
    const fn include(self, child: Identity) -> bool {
        match self {
            Self::Any => true,
            Self::Process(process) => process == child.process,
            Self::Group(group) => group == child.group,
        }
    }
}

impl Tracer {
    /// `None` for any other call.
    pub(super) fn tell_of_process(&mut self, call: &Call) -> Result<Option<Answer>, CallError> {
        let [first, second, third, ..] = call.arguments();
        let memory = call.memory();
        let identity = self.processes[&call.process].identity;
        let clear = |address: u64, bytes: usize| {
            if address == 0 { Ok(()) } else { memory.write(address, &vec![0; bytes]) }
        };
        Ok(Some(match call.name {
            Sysno::getpid => Answer::value(identity.process),
            Sysno::gettid => Answer::value(self.thread_mut(call.thread).virtual_id),
            Sysno::getppid => Answer::value(self.parent_of(call.process)),
            // All real processes stay in one group, by which the tracer waits for them and kills them.
            Sysno::getpgrp => Answer::value(identity.group),
            Sysno::getpgid => Answer::value(self.named_identity(call)?.group),
            Sysno::getsid => Answer::value(self.named_identity(call)?.session),
            // The first process leads its group only because it has no parent, so it may do what a child of a script may.
            Sysno::setsid if identity.group == identity.process && call.process != self.root => {
                Answer::error(libc::EPERM)
            }
            Sysno::setsid => {
                let own = identity.process;
                self.process_mut(call.process).identity = Identity { process: own, group: own, session: own };
                Answer::value(own)
            }
            Sysno::setpgid => {
                let named = self.named_process(call)?;
                let is_first = named == self.root;
                let identity = &mut self.process_mut(named).identity;
                if identity.session == identity.process && !is_first {
                    return fail(libc::EPERM);
                }
                identity.group = if second as Id == 0 { identity.process } else { second as Id };
                Answer::DONE
            }
            Sysno::prlimit64 => {
                let mut arguments = call.arguments();
                arguments[0] = self.named_process(call)? as u64;
                Answer::value(self.carry_out(call, call.name, arguments)?)
            }
            // The filter stops only at the two options for this flag.
            Sysno::prctl => {
                let is_dumpable = &mut self.process_mut(call.process).is_dumpable;
                match (first as i32, second) {
                    (libc::PR_GET_DUMPABLE, _) => Answer::value(*is_dumpable),
                    (_, 0 | 1) => {
                        *is_dumpable = second == 1;
                        Answer::DONE
                    }
                    _ => Answer::error(libc::EINVAL),
                }
            }
            // Only the tracer decides which thread runs.
            Sysno::sched_setaffinity
            | Sysno::sched_setscheduler
            | Sysno::sched_getscheduler
            | Sysno::sched_setparam
            | Sysno::sched_setattr
            | Sysno::setpriority
            | Sysno::ioprio_set
            | Sysno::ioprio_get => Answer::DONE,
            Sysno::getpriority => Answer::value(USUAL_PRIORITY),
            Sysno::sched_getparam => clear(second, size_of::<libc::sched_param>()).map(|()| Answer::DONE)?,
            Sysno::sched_rr_get_interval => {
                clear(second, size_of::<libc::timespec>()).map(|()| Answer::DONE)?
            }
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

    /// The virtual number of the parent of a process.
    pub(super) fn parent_of(&self, process: Id) -> Id {
        self.processes[&process].parent.map_or(INIT, |parent| self.processes[&parent].identity.process)
    }

    /// The process that the first argument names, where 0 stands for the caller.
    fn named_process(&self, call: &Call) -> Result<Id, CallError> {
        match call.arguments()[0] as Id {
            0 => Ok(call.process),
            known => self.real_process(known).map_or_else(|| fail(libc::ESRCH), Ok),
        }
    }

    /// The same, and it may have ended, as long as its parent has not waited for it.
    fn named_identity(&self, call: &Call) -> Result<Identity, CallError> {
        let [known, ..] = call.arguments();
        let mut ended = self.processes.values().flat_map(|process| &process.ended_children);
        match ended.find(|it| it.identity.process == known as Id && system::signal(it.id, 0).is_ok()) {
            Some(ended) => Ok(ended.identity),
            None => Ok(self.processes[&self.named_process(call)?].identity),
        }
    }

    pub(super) fn real_process(&self, known: Id) -> Option<Id> {
        self.processes
            .iter()
            .find(|(id, process)| known == **id || known == process.identity.process)
            .map(|(id, _)| *id)
    }

    /// The C library knows the real number of each thread, because the kernel writes it into memory.
    pub(super) fn real_thread(&self, known: Id) -> Option<Id> {
        self.threads
            .iter()
            .find(|thread| known == thread.id || known == thread.virtual_id)
            .map(|thread| thread.id)
    }

    /// That of a process of the program, also after its end.
    pub(super) fn virtual_id(&self, real: Id) -> Option<Id> {
        self.processes
            .get(&real)
            .map(|process| process.identity.process)
            .or(self.former_ids.get(&real).copied())
    }

    pub(super) fn wait_for_child(&mut self, call: &Call) -> Result<Answer, CallError> {
        if let Some(resume) = self.reap(call)? {
            return Ok(Answer::Now(resume));
        }
        if options_of(call) & libc::WNOHANG == 0 {
            return Ok(Answer::Later { awaited: Awaited::Child, deadline: None });
        }
        let [_, _, info_at, ..] = call.arguments();
        if call.name == Sysno::waitid && info_at != 0 {
            call.memory().write_words(info_at, SignalInfo::default().words())?;
        }
        Ok(match self.note_vain_call(call) {
            None => Answer::DONE,
            deadline => Answer::Later { awaited: Awaited::Pause(Resume::DONE), deadline },
        })
    }

    /// Lets the caller wait for the first of its children that has ended. `None` if they all still run.
    pub(super) fn reap(&mut self, call: &Call) -> Result<Option<Resume>, CallError> {
        let children = self.children_of(call)?;
        let is_any_alive = self
            .processes
            .values()
            .any(|process| process.parent == Some(call.process) && children.include(process.identity));
        let ended = &mut self.process_mut(call.process).ended_children;
        // A child is gone once its parent has waited for it, and at once if that ignores `SIGCHLD`.
        ended.retain(|child| system::signal(child.id, 0).is_ok());
        let Some(child) = ended.iter().find(|child| children.include(child.identity)).copied() else {
            return if is_any_alive { Ok(None) } else { fail(libc::ECHILD) };
        };
        let [_, status_at, info_at, wait4_usage_at, waitid_usage_at, _] = call.arguments();
        let memory = call.memory();
        let options = (options_of(call) | libc::WNOHANG) as u64;
        let (result, usage_at) = if call.name == Sysno::wait4 {
            let result = self.carry_out(call, call.name, [child.id as u64, status_at, options, 0, 0, 0])?;
            (if result > 0 { child.identity.process.into() } else { result }, wait4_usage_at)
        } else {
            let result = self.carry_out(
                call,
                call.name,
                [libc::P_PID.into(), child.id as u64, info_at, options, 0, 0],
            )?;
            if result == 0 && info_at != 0 {
                let info = SignalInfo::from_words(memory.words(info_at)?);
                memory.write_words(info_at, self.as_seen(call.process, info).words())?;
            }
            (result, waitid_usage_at)
        };
        if usage_at != 0 {
            memory.write(usage_at, &[0; size_of::<libc::rusage>()])?;
        }
        self.note_useful_call(call);
        Ok(Some(Resume::Return(result)))
    }

    fn children_of(&self, call: &Call) -> Result<Children, CallError> {
        let [first, second, ..] = call.arguments().map(|argument| argument as Id);
        let own_group = Children::Group(self.processes[&call.process].identity.group);
        let process = |known| Children::Process(self.virtual_id(known).unwrap_or(known));
        Ok(match (call.name, first) {
            (Sysno::wait4, -1) => Children::Any,
            (Sysno::wait4, 0) => own_group,
            (Sysno::wait4, ..0) => Children::Group(first.wrapping_neg()),
            (Sysno::wait4, _) => process(first),
            _ => match first as u32 {
                libc::P_ALL => Children::Any,
                libc::P_PID => process(second),
                libc::P_PGID if second == 0 => own_group,
                libc::P_PGID => Children::Group(second),
                _ => return fail(libc::EINVAL),
            },
        })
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

/// Those of `wait4` or `waitid`.
fn options_of(call: &Call) -> i32 {
    let [_, _, third, fourth, ..] = call.arguments();
    (if call.name == Sysno::wait4 { third } else { fourth }) as i32
}
