//! Signals. A thread gets one when it runs next, and a signal that it does not block or ignore ends its wait.

use std::io;

use syscalls::Sysno;

use super::emulated::is_receiving;
use super::time::{Unit, read_time};
use super::transfer::Transfer;
use super::{Answer, Awaited, CallError, fail, polling, unmodelled};
use crate::bells::{BellId, Owner};
use crate::disk::stand_ins::USER;
use crate::scheduler::Tracer;
use crate::system::signals::SignalInfo;
use crate::system::{self, Id, Memory};
use crate::threads::{Call, Resume, Wait};

/// Without a handler, these do nothing. The tracer drops those that would stop a process.
const HARMLESS: [i32; 4] = [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH];
const STOPPING: [i32; 4] = [libc::SIGSTOP, libc::SIGTSTP, libc::SIGTTIN, libc::SIGTTOU];
/// The instructions that read the processor's counter of cycles. In a traced process, they cause `SIGSEGV`.
const RDTSC: [u8; 2] = [0x0F, 0x31];
const RDTSCP: [u8; 3] = [0x0F, 0x01, 0xF9];

const SIGNALS: std::ops::RangeInclusive<i32> = 1..=64;
const SIGNAL_FILE_RECORD_BYTES: usize = size_of::<libc::signalfd_siginfo>();

const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// The signals of a thread, each as a bit.
struct Masks {
    pending: u64,
    blocked: u64,
    ignored: u64,
}

impl Masks {
    fn of(process: Id, thread: Id) -> io::Result<Self> {
        let status = std::fs::read(format!("/proc/{process}/task/{thread}/status"))?;
        let status = String::from_utf8_lossy(&status);
        let mask = |name: &str| {
            status
                .lines()
                .find_map(|line| u64::from_str_radix(line.strip_prefix(name)?.trim(), 16).ok())
                .unwrap_or_default()
        };
        let harmless = HARMLESS.iter().chain(&STOPPING).fold(0, |mask, signal| mask | bit(*signal));
        Ok(Self {
            pending: mask("SigPnd:") | mask("ShdPnd:"),
            blocked: mask("SigBlk:"),
            ignored: mask("SigIgn:") | harmless & !mask("SigCgt:"),
        })
    }
}

/// That of `signalfd`. The tracer's copy of a real one would show the tracer's own signals.
pub(crate) struct SignalFile {
    process: Id,
    set: u64,
    has_pending: bool,
    is_outdated: bool,
}

impl SignalFile {
    pub(crate) const fn has_pending(&self) -> bool {
        self.has_pending
    }
}

impl Tracer {
    /// A signal has been sent to a process, or to one of its threads.
    pub(crate) fn note_signal(&mut self, process: Id) {
        self.threads
            .iter_mut()
            .filter(|thread| thread.process == process)
            .for_each(|thread| thread.may_have_signal = true);
        for (_, owner) in self.bells.owners_mut() {
            if let Owner::Signals(file) = owner {
                file.is_outdated = true;
            }
        }
    }

    /// How a signal ends a wait, if one is pending.
    pub(super) fn interruption(
        &self,
        Wait { call, awaited, deadline }: &Wait,
    ) -> Result<Option<Resume>, CallError> {
        let own_mask = match awaited {
            Awaited::Signal(mask) => *mask,
            Awaited::Polled(_) => polling::mask_of(call)?,
            _ => None,
        };
        let masks = Masks::of(call.process, call.thread)?;
        if masks.pending & !own_mask.unwrap_or(masks.blocked) & !masks.ignored == 0 {
            return Ok(None);
        }
        if let (Awaited::Sleep, Some(deadline)) = (awaited, deadline) {
            self.interrupt_sleep(call, *deadline)?;
        }
        Ok(Some(match awaited {
            _ if awaited.progress() > 0 => Resume::Return(awaited.progress() as i64),
            // The kernel sees the signal at once, and knows whether the call begins again after the handler.
            Awaited::Readable(_) | Awaited::Signal(_) => Resume::Proceed,
            // Only the kernel can deliver a signal that the thread's own mask blocks.
            Awaited::Polled(_) if own_mask.is_some() => Resume::Proceed,
            // A call with a timeout never begins again.
            Awaited::Emulated(_) | Awaited::Written(_) | Awaited::Futex(_) if deadline.is_none() => {
                Resume::Interrupted
            }
            Awaited::Child | Awaited::Retry => Resume::Interrupted,
            _ => Resume::error(libc::EINTR),
        }))
    }

    pub(super) fn suspend(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [mask_address, ..] = call.arguments();
        let [blocked] = call.memory().words(mask_address)?;
        // A signal that the thread has blocked so far may be pending.
        self.thread_mut(call.thread).may_have_signal = true;
        Ok(Answer::Later { awaited: Awaited::Signal(Some(blocked)), deadline: None })
    }

    pub(super) fn wait_for_signal(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [set_at, _, timeout_at, ..] = call.arguments();
        let [set] = call.memory().words(set_at)?;
        let deadline =
            read_time(call.memory(), timeout_at, Unit::Nanos)?.map(|it| self.clock.deadline_after(it));
        self.thread_mut(call.thread).may_have_signal = true;
        Ok(Answer::Later {
            awaited: Awaited::SignalIn(set),
            deadline: self.deadline_or_pause(call, deadline),
        })
    }

    pub(super) fn end_wait_for_signal(
        &mut self,
        call: &Call,
        set: u64,
        is_due: bool,
    ) -> Result<Option<Resume>, CallError> {
        let [_, info_at, ..] = call.arguments();
        let taken =
            if self.thread_mut(call.thread).may_have_signal { self.take_signal(call, set)? } else { None };
        let Some(info) = taken else { return Ok(is_due.then_some(Resume::error(libc::EAGAIN))) };
        if info_at != 0 {
            call.memory().write_words(info_at, info.words())?;
        }
        Ok(Some(Resume::Return(info.signal.into())))
    }

    /// Lets the caller take a pending signal of a set, without its handler.
    fn take_signal(&mut self, call: &Call, set: u64) -> Result<Option<SignalInfo>, CallError> {
        const WORD: u64 = size_of::<u64>() as u64;
        if Masks::of(call.process, call.thread)?.pending & set == 0 {
            return Ok(None);
        }
        let set_at = self.processes[&call.process].scratch();
        let no_time_at = set_at + WORD;
        let info_at = no_time_at + 2 * WORD;
        call.scratch_memory().write_words(set_at, [set, 0, 0])?;
        let result =
            self.carry_out(call, Sysno::rt_sigtimedwait, [set_at, info_at, no_time_at, WORD, 0, 0])?;
        if result < 0 {
            return Err(io::Error::other("a pending signal has vanished").into());
        }
        self.note_signal(call.process);
        Ok(Some(self.as_seen(call.process, SignalInfo::from_words(call.scratch_memory().words(info_at)?))))
    }

    pub(super) fn create_signal_file(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [descriptor, set_at, _, flags, ..] = call.arguments();
        let [set] = call.memory().words(set_at)?;
        let file = SignalFile { process: call.process, set, has_pending: false, is_outdated: true };
        if descriptor as i32 == -1 {
            let flags = if call.name == Sysno::signalfd4 { flags as i32 } else { 0 };
            return self.give_bell(call, flags, |_| Ok(Owner::Signals(file))).map(Answer::value);
        }
        match self.bells.find(&self.opened(call, descriptor)?.metadata).map(|bell| self.bells.owner(bell)) {
            Some(Owner::Signals(known)) => *known = file,
            _ => return fail(libc::EINVAL),
        }
        Ok(Answer::value(descriptor as i32))
    }

    pub(super) fn read_signal_file(&mut self, call: &Call, bell: BellId) -> Result<i64, CallError> {
        let Owner::Signals(file) = self.bells.owner(bell) else { unreachable!("the caller has looked") };
        // After a `fork`, each process reads its own signals.
        file.process = call.process;
        let set = file.set;
        if !is_receiving(call) || Transfer::of(call)?.length() < SIGNAL_FILE_RECORD_BYTES {
            return fail(libc::EINVAL);
        }
        let taken = self.take_signal(call, set)?;
        self.note_signal(call.process);
        self.update_signal_files()?;
        let Some(info) = taken else { return fail(libc::EAGAIN) };
        let low_half = info.value as i32;
        // The signal, an error, the code, the sender, its user, five fields for other sources, the status, and the value twice.
        let fields = [info.signal, 0, info.code, info.process, info.user, 0, 0, 0, 0, 0, low_half, low_half];
        let mut record = [fields.map(i32::to_le_bytes).as_flattened(), &info.value.to_le_bytes()].concat();
        record.resize(SIGNAL_FILE_RECORD_BYTES, 0);
        Transfer::of(call)?.scatter(0, &record)?;
        Ok(record.len() as i64)
    }

    pub(crate) fn update_signal_files(&mut self) -> io::Result<()> {
        let mut rung = Vec::new();
        for (bell, owner) in self.bells.owners_mut() {
            if let Owner::Signals(file) = owner
                && std::mem::take(&mut file.is_outdated)
                && self.processes.contains_key(&file.process)
            {
                file.has_pending = Masks::of(file.process, file.process)?.pending & file.set != 0;
                rung.extend(file.has_pending.then_some(bell));
            }
        }
        rung.into_iter().for_each(|bell| self.ring(bell));
        Ok(())
    }

    /// As Linux does, this prefers the first thread of the process. `sender` is a virtual number.
    pub(super) fn signal_process(&mut self, process: Id, signal: i32, sender: Id) -> io::Result<()> {
        let has_choice = signal != libc::SIGKILL
            && self.threads.iter().any(|it| it.process == process && it.id != process);
        match has_choice && Masks::of(process, process)?.blocked & bit(signal) == 0 {
            true => system::signal_thread(process, process, signal)?,
            false => system::signal(process, signal)?,
        }
        self.process_mut(process).last_sender = sender;
        self.note_signal(process);
        Ok(())
    }

    /// A signal reaches only the program's own processes.
    pub(super) fn send_signal(&mut self, call: &Call) -> Result<Answer, CallError> {
        let [first, second, third, ..] = call.arguments().map(|argument| argument as i32);
        let (thread, signal) = match call.name {
            Sysno::tgkill | Sysno::rt_tgsigqueueinfo => (Some(second), third),
            Sysno::tkill => (Some(first), second),
            _ => (None, second),
        };
        if signal != 0 && !SIGNALS.contains(&signal) {
            return fail(libc::EINVAL);
        }
        if signal == libc::SIGSTOP && self.kernel.has_disk() {
            return Err(unmodelled(call, " with `SIGSTOP`"));
        }
        let caller = self.processes[&call.process].identity;
        let Some(thread) = thread else { return self.signal_processes(call, first, signal) };
        let Some(thread) = self.real_thread(thread) else { return fail(libc::ESRCH) };
        let process = self.thread_mut(thread).process;
        system::signal_thread(process, thread, signal)?;
        self.process_mut(process).last_sender = caller.process;
        self.note_signal(process);
        self.after_signal(call, &[process], signal)
    }

    /// `whom` is the first argument of `kill`.
    fn signal_processes(&mut self, call: &Call, whom: Id, signal: i32) -> Result<Answer, CallError> {
        let [_, _, info_at, ..] = call.arguments();
        let caller = self.processes[&call.process].identity;
        let is_meant = |id: Id, identity: &crate::threads::Identity| match whom {
            -1 => id != call.process,
            0 => identity.group == caller.group,
            ..0 => Some(identity.group) == whom.checked_neg(),
            _ => whom == identity.process || whom == id,
        };
        let mut receivers: Vec<Id> =
            self.processes.iter().filter(|(id, it)| is_meant(**id, &it.identity)).map(|it| *it.0).collect();
        receivers.sort_by_key(|id| self.processes[id].identity.process);
        // A process exists until its parent has waited for it.
        let mut ended = self.processes.values().flat_map(|process| &process.ended_children);
        if receivers.is_empty()
            && !ended.any(|it| is_meant(it.id, &it.identity) && system::signal(it.id, 0).is_ok())
        {
            return fail(libc::ESRCH);
        }
        for &process in receivers.iter().filter(|_| signal != 0) {
            if call.name == Sysno::rt_sigqueueinfo {
                let mut info = SignalInfo::from_words(call.memory().words(info_at)?);
                info.signal = signal;
                info.send(process, None).map_err(super::as_programs)?;
                self.note_signal(process);
            } else {
                self.signal_process(process, signal, caller.process)?;
            }
        }
        self.after_signal(call, &receivers, signal)
    }

    fn after_signal(&mut self, call: &Call, receivers: &[Id], signal: i32) -> Result<Answer, CallError> {
        if signal == libc::SIGKILL {
            self.has_killed = true;
            receivers.iter().try_for_each(|process| self.await_end(*process))?;
        }
        Ok(if self.processes.contains_key(&call.process) { Answer::DONE } else { Answer::Never })
    }

    /// What comes with a signal, with virtual numbers and without CPU times.
    pub(super) fn as_seen(&self, receiver: Id, mut info: SignalInfo) -> SignalInfo {
        let is_of_child = info.signal == libc::SIGCHLD && info.code > 0;
        if is_of_child {
            info.clear_times();
        } else if !matches!(info.code, libc::SI_USER | libc::SI_TKILL) {
            return info;
        }
        // Unless the kernel has sent it, the tracer has.
        info.process = self.virtual_id(info.process).unwrap_or(self.processes[&receiver].last_sender);
        if self.kernel.has_disk() {
            info.user = USER as i32;
        }
        info
    }

    /// The signal with which a thread continues after it has stopped before this one, or 0 for none.
    pub(crate) fn signal_to_deliver(&mut self, thread: Id, process: Id, signal: i32) -> io::Result<i32> {
        if STOPPING.contains(&signal) && Masks::of(process, thread)?.ignored & bit(signal) != 0 {
            return Ok(0);
        }
        if signal != libc::SIGSEGV {
            return self.as_seen(process, SignalInfo::of(thread)?).give_to(thread).map(|()| signal);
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
