//! Signals. A thread gets one when it runs next, and a signal that it does not block or ignore ends its wait.

use std::io;

use syscalls::Sysno;

use super::{Answer, Awaited};
use crate::Failure;
use crate::scheduler::Tracer;
use crate::system::{self, Id, Memory};
use crate::threads::{Call, Resume, Wait};

/// Without a handler, these do nothing. The tracer drops those that would stop a process.
const HARMLESS: [i32; 4] = [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH];
const STOPPING: [i32; 4] = [libc::SIGSTOP, libc::SIGTSTP, libc::SIGTTIN, libc::SIGTTOU];
/// The instructions that read the processor's counter of cycles. In a traced process, they cause `SIGSEGV`.
const RDTSC: [u8; 2] = [0x0F, 0x31];
const RDTSCP: [u8; 3] = [0x0F, 0x01, 0xF9];

/// Whether a signal is pending that would end a wait of this thread. `blocked` takes the place of its own mask.
fn has_signal(call: &Call, blocked: Option<u64>) -> io::Result<bool> {
    let status = std::fs::read_to_string(format!("/proc/{}/task/{}/status", call.process, call.thread))?;
    let mask = |name: &str| {
        status
            .lines()
            .find_map(|line| u64::from_str_radix(line.strip_prefix(name)?.trim(), 16).ok())
            .unwrap_or_default()
    };
    let harmless = HARMLESS.iter().chain(&STOPPING).fold(0, |mask, signal| mask | 1 << (signal - 1));
    let ignored = mask("SigIgn:") | harmless & !mask("SigCgt:");
    Ok((mask("SigPnd:") | mask("ShdPnd:")) & !blocked.unwrap_or_else(|| mask("SigBlk:")) & !ignored != 0)
}

impl Tracer {
    /// A signal has been sent to a process, or to one of its threads.
    pub(crate) fn note_signal(&mut self, process: Id) {
        self.threads
            .iter_mut()
            .filter(|thread| thread.process == process)
            .for_each(|thread| thread.may_have_signal = true);
    }

    /// How a signal ends a wait, if one is pending.
    pub(super) fn interruption(&self, Wait { call, awaited, deadline }: &Wait) -> io::Result<Option<Resume>> {
        if !has_signal(call, if let Awaited::Signal(mask) = awaited { *mask } else { None })? {
            return Ok(None);
        }
        if let (Awaited::Sleep, Some(deadline)) = (awaited, deadline) {
            self.interrupt_sleep(call, *deadline)?;
        }
        Ok(Some(match awaited {
            // The kernel sees the signal at once, and knows whether the call begins again after the handler.
            Awaited::Readable(_) | Awaited::Child(_) | Awaited::Signal(_) => Resume::Proceed,
            _ => Resume::error(libc::EINTR),
        }))
    }

    pub(super) fn suspend(&mut self, call: &Call) -> io::Result<Answer> {
        let [mask_address, ..] = call.arguments();
        let [blocked] = call.memory().words(mask_address)?;
        // A signal that the thread has blocked so far may be pending.
        self.thread_mut(call.thread).may_have_signal = true;
        Ok(Answer::Later { awaited: Awaited::Signal(Some(blocked)), deadline: None })
    }

    /// A signal reaches only the program's own processes.
    pub(super) fn send_signal(&mut self, call: &Call) -> Result<Answer, Failure> {
        let [first, second, third] = [0, 1, 2].map(|index| call.arguments()[index] as i32);
        let (thread, signal) = match call.name {
            Sysno::tgkill => (Some(second), third),
            Sysno::tkill => (Some(first), second),
            _ => (None, second),
        };
        let receivers: Vec<Id> = match thread {
            Some(thread) => self.thread(thread).map(|thread| thread.process).into_iter().collect(),
            None if first <= 0 => self.processes.keys().copied().collect(),
            None => self.real_id(first).into_iter().collect(),
        };
        for process in &receivers {
            thread.map_or_else(
                || system::signal(*process, signal),
                |thread| system::signal_thread(*process, thread, signal),
            )?;
            self.note_signal(*process);
        }
        if signal == libc::SIGKILL {
            receivers.iter().try_for_each(|process| self.await_end(*process))?;
        }
        let has_ended =
            self.processes.get(&call.process).map(|caller| caller.ended_children.contains(&first));
        Ok(match has_ended {
            None => Answer::Never,
            Some(false) if receivers.is_empty() => Answer::error(libc::ESRCH),
            Some(_) => Answer::DONE,
        })
    }

    /// The signal with which a thread continues after it has stopped before this one, or 0 for none.
    pub(crate) fn signal_to_deliver(&mut self, thread: Id, signal: i32) -> io::Result<i32> {
        if signal != libc::SIGSEGV {
            return Ok(if STOPPING.contains(&signal) { 0 } else { signal });
        }
        let mut registers = system::registers(thread)?;
        let memory = Memory(thread);
        if memory.bytes(registers.rip).is_ok_and(|code| code == RDTSC) {
            registers.rip += RDTSC.len() as u64;
        } else if memory.bytes(registers.rip).is_ok_and(|code| code == RDTSCP) {
            // It also tells the number of the core.
            (registers.rip, registers.rcx) = (registers.rip + RDTSCP.len() as u64, 0);
        } else {
            return Ok(signal);
        }
        let cycles = self.clock.read(libc::CLOCK_MONOTONIC);
        (registers.rdx, registers.rax) = (cycles >> u32::BITS, cycles & u64::from(u32::MAX));
        system::set_registers(thread, &registers).map(|()| 0)
    }
}
