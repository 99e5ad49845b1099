//! Lets the threads of a program run in turn, each until it waits.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind, PipeReader, PipeWriter, Write};
use std::net::SocketAddr;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::PathBuf;
use std::process::{Command, ExitStatus};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use syscalls::Sysno;

use crate::bells::Bells;
use crate::calls::{Answer, CallLog, FileId, Pauses, ReadOnlyMappings, Segment, Semaphore, SocketNames};
use crate::clock::Clock;
use crate::machine::{Kernel, Variation};
use crate::system::{self, Change, Id, Memory, Registers, Setting};
use crate::threads::{Call, Ended, Identity, Process, Resume, State, Thread, Wait};
use crate::watchdog::Watch;
use crate::{Clocks, Failure, Limits, Output, filter, image};

/// Linux gives no process a number from here on.
pub(crate) const VIRTUAL_IDS_FROM: Id = 1 << 22;
const VIRTUAL_IDS: u32 = 1 << 24;
/// The numbers of further threads begin so far above that of the first process.
const THREADS_ABOVE: Id = 1 << 25;
/// If the order of threads is shuffled, a thread loses its turn at one in N calls.
const CALLS_PER_SWITCH: u32 = 10;
/// The result of a call that a signal has interrupted, within the kernel.
const ERESTARTSYS: i64 = 512;
/// The length of the instruction `syscall`.
const CALL_BYTES: u64 = 2;

/// The pipes of the standard streams.
pub(crate) struct Streams {
    input: PipeWriter,
    pub(crate) standard: FileId,
    pub(crate) errors: FileId,
    /// The tracer takes what a program writes at its system call, so these stay empty. They keep the pipes open.
    _readers: [PipeReader; 2],
}

pub(crate) struct Tracer {
    /// The first process. All processes are in its group.
    pub(crate) root: Id,
    pub(crate) limits: Limits,
    /// In the order of their starts, in which they take turns.
    pub(crate) threads: Vec<Thread>,
    /// The order of their real numbers must decide nothing.
    pub(crate) processes: BTreeMap<Id, Process>,
    pub(crate) clock: Clock,
    pub(crate) random: ChaCha8Rng,
    pub(crate) streams: Streams,
    /// What has not fitted into the pipe yet.
    pub(crate) input: VecDeque<u8>,
    pub(crate) output: Output,
    /// What a simulated machine has written before that. Within each piece, standard output came first.
    pub(crate) earlier_output: Vec<Output>,
    pub(crate) earlier_output_bytes: usize,
    /// Whether the program ends with its first process, or else with its last one.
    pub(crate) ends_with_root: bool,
    /// That of the last thread that has begun to wait at a futex.
    pub(crate) last_ticket: u64,
    /// The working folder that its command names, without links.
    pub(crate) folder: Option<PathBuf>,
    pub(crate) first_lost_datagram: Option<SocketAddr>,
    pub(crate) semaphores: Vec<Semaphore>,
    pub(crate) segments: Vec<Segment>,
    pub(crate) socket_names: SocketNames,
    pub(crate) read_only_mappings: ReadOnlyMappings,
    pub(crate) pauses: Pauses,
    /// What outlives the program, if that is on a simulated machine.
    pub(crate) kernel: Kernel,
    pub(crate) bells: Bells,
    pub(crate) variation: Variation,
    /// It decides the variations, so that the program gets the same random bytes with and without them.
    pub(crate) chance: ChaCha8Rng,
    /// The virtual numbers of processes that have ended, by their real ones. The signal of an end may come after the wait for it.
    pub(crate) former_ids: BTreeMap<Id, Id>,
    /// Whether the program itself has sent `SIGKILL`.
    pub(crate) has_killed: bool,
    pub(crate) call_log: Option<CallLog>,
    /// New threads that have stopped before their parents have reported them.
    newborn: Vec<Id>,
    last_virtual_id: Id,
    last_virtual_thread: Id,
    has_failed: bool,
    watch: Watch,
}

impl Tracer {
    /// With `has_disk`, the caller must give it a [`Kernel`] with a disk before it runs.
    pub(crate) fn start(
        mut command: Command,
        seed: u64,
        limits: Limits,
        has_disk: bool,
    ) -> Result<Self, Failure> {
        let ((input_reader, input), (standard, standard_writer)) = (io::pipe()?, io::pipe()?);
        let (errors, errors_writer) = io::pipe()?;
        system::set_nonblocking(&input)?;
        let streams = Streams {
            input,
            standard: FileId::of_pipe(&standard)?,
            errors: FileId::of_pipe(&errors)?,
            _readers: [standard, errors],
        };
        // In a group of its own, it gets no Ctrl-C from the terminal.
        command.stdin(input_reader).stdout(standard_writer).stderr(errors_writer).process_group(0);
        let folder = command.get_current_dir().and_then(|folder| folder.canonicalize().ok());
        let started = match has_disk {
            true => system::start_traced(command, &filter::WITH_DISK, Setting::SimulatedMachine),
            false => system::start_traced(command, &filter::WITHOUT_DISK, Setting::RealMachine),
        };
        let (root, first_change) = started.map_err(|error| {
            // The child can report only the number of its error.
            let call =
                if system::allows_fixed_addresses() { "`ptrace` or `seccomp`" } else { "`personality`" };
            Failure::at_start(call, error)
        })?;
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let virtual_id = VIRTUAL_IDS_FROM + (random.next_u32() % VIRTUAL_IDS) as Id;
        let mut tracer = Self {
            root,
            limits,
            threads: vec![Thread::new(root, virtual_id, root)],
            processes: BTreeMap::new(),
            clock: Clock::new(has_disk),
            random,
            streams,
            input: VecDeque::new(),
            output: Output::default(),
            last_ticket: 0,
            folder,
            first_lost_datagram: None,
            earlier_output: Vec::new(),
            earlier_output_bytes: 0,
            ends_with_root: !has_disk,
            segments: Vec::new(),
            semaphores: Vec::new(),
            socket_names: SocketNames::default(),
            read_only_mappings: ReadOnlyMappings::default(),
            pauses: Pauses::default(),
            kernel: Kernel::default(),
            bells: Bells::default(),
            variation: Variation::default(),
            chance: ChaCha8Rng::seed_from_u64(!seed),
            former_ids: BTreeMap::new(),
            has_killed: false,
            call_log: None,
            newborn: Vec::new(),
            last_virtual_id: virtual_id,
            last_virtual_thread: virtual_id + THREADS_ABOVE,
            has_failed: false,
            watch: Watch::new(root, limits.run_time_max),
        };
        if let Some(Change::Ended(status)) = first_change {
            return Err(Failure::Exited(status));
        }
        system::follow(root)?;
        let identity = Identity { process: virtual_id, group: virtual_id, session: virtual_id };
        let process = Process::new(root, identity, None, 0)
            .map_err(|error| Failure::at_start("`pidfd_open`", error))?;
        process
            .descriptors
            .copy(libc::STDIN_FILENO)
            .map_err(|error| Failure::at_start("`pidfd_getfd`", error))?;
        tracer.processes.insert(root, process);
        tracer.loaded(root).map_err(|error| Failure::at_start("`process_vm_readv`", error))?;
        Ok(tracer)
    }

    pub(crate) fn run(&mut self, clocks: Clocks) -> Result<(), Failure> {
        if self.has_failed {
            return Err(io::Error::other("it has failed before").into());
        }
        if self.pauses.until().is_some_and(|until| clocks.steady < until) {
            return Ok(());
        }
        let paused = self.pauses.begin_run(clocks.steady);
        let first = self.threads.iter().position(|thread| Some(thread.id) == paused).unwrap_or(0);
        self.set_clocks(clocks);
        self.kernel.net.advance(clocks.steady);
        self.watch.beat();
        let done = self.run_all(first);
        self.watch.beat();
        let done = self.watch.take_failure().map_or(done, Err);
        self.has_failed = done.is_err();
        done
    }

    pub(crate) fn deadline(&self) -> Option<u64> {
        if let Some(until) = self.pauses.until() {
            return Some(until);
        }
        let of_threads = self.threads.iter().filter_map(|thread| match &thread.state {
            State::Waiting(wait) => wait.deadline,
            State::Held(until) => *until,
            _ => None,
        });
        of_threads.chain(self.deadline_of_timers()).min()
    }

    /// Gives the threads their turns, from this index on, until none of them can run or a pause begins.
    fn run_all(&mut self, first: usize) -> Result<(), Failure> {
        system::await_starts();
        let (mut next, mut passed_over) = (first, 0);
        while passed_over < self.threads.len() {
            if passed_over == 0 {
                self.feed()?;
                self.fire_timers()?;
                self.update_bells()?;
                if self.variation.shuffles_threads {
                    next = self.chance.next_u32() as usize;
                }
            }
            let index = next % self.threads.len();
            passed_over = if self.take_turn(index)? { 0 } else { passed_over + 1 };
            if self.pauses.until().is_some() {
                return Ok(());
            }
            next = index + 1;
        }
        self.note_rest();
        Ok(())
    }

    fn feed(&mut self) -> io::Result<()> {
        while !self.input.is_empty() {
            match self.streams.input.write(self.input.as_slices().0) {
                Ok(written) => drop(self.input.drain(..written)),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::BrokenPipe => self.input.clear(),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Returns whether anything has happened.
    fn take_turn(&mut self, index: usize) -> Result<bool, Failure> {
        let Thread { id, process, .. } = self.threads[index];
        match std::mem::replace(&mut self.threads[index].state, State::Ready) {
            State::Ready => {}
            lending @ State::Lending(_) => {
                self.threads[index].state = lending;
                return Ok(false);
            }
            held @ State::Held(Some(until)) if until > self.clock.steady => {
                self.threads[index].state = held;
                return Ok(false);
            }
            State::Held(_) => {
                if !self.take_call(id, process)? {
                    return Ok(true);
                }
            }
            State::Waiting(mut wait) => {
                let progress = wait.awaited.progress();
                let Some(resume) = self.end_of(&mut wait, index)? else {
                    let has_progress = wait.awaited.progress() != progress;
                    self.threads[index].state = State::Waiting(wait);
                    return Ok(has_progress);
                };
                self.log_end_of_wait(&wait.call, resume);
                self.answer(&wait.call, resume)?;
            }
        }
        self.clock.refill();
        self.run_thread(id, process).map(|()| true)
    }

    /// Lets a stopped thread run until it waits or ends.
    fn run_thread(&mut self, mut thread: Id, process: Id) -> Result<(), Failure> {
        let mut signal = 0;
        // What the process's copy of the clock shows, if that is known. Few handlers move the clock, so most stops need no write.
        let mut copied = None;
        loop {
            self.prepare_resume(thread)?;
            let clock = self.processes[&process].clock;
            if copied.take() != Some(self.clock) {
                self.clock.copy_to(Memory(thread), clock)?;
            }
            system::resume(thread, std::mem::take(&mut signal))?;
            match self.next_stop(thread, process)? {
                Change::Ended(_) => return Ok(()),
                Change::Event(libc::PTRACE_EVENT_EXEC) => {
                    thread = process;
                    self.loaded(process)?;
                }
                Change::Event(event) => {
                    self.clock.copy_from(Memory(thread), clock)?;
                    copied = Some(self.clock);
                    let goes_on = match event {
                        libc::PTRACE_EVENT_SECCOMP => {
                            !self.hold_back(thread, process)? && self.take_call(thread, process)?
                        }
                        _ => self.adopt(thread, process, event)?,
                    };
                    if !goes_on {
                        return Ok(());
                    }
                }
                Change::Signal(number) => {
                    self.clock.copy_from(Memory(thread), clock)?;
                    signal = self.signal_to_deliver(thread, process, number)?;
                }
            }
        }
    }

    fn prepare_resume(&mut self, id: Id) -> io::Result<()> {
        let thread = self.thread_mut(id);
        thread.is_past_call = false;
        // The kernel would return the real number of the new process.
        if let Some(child) = thread.forked.take() {
            system::finish_call(id)?;
            system::set_registers(id, &Registers { rax: child as u64, ..system::registers(id)? })?;
        }
        Ok(())
    }

    /// Decides whether a thread loses its turn at a call. Only a program on a simulated machine ever does.
    fn hold_back(&mut self, thread: Id, process: Id) -> io::Result<bool> {
        if !self.kernel.has_disk() {
            return Ok(false);
        }
        let switches =
            self.variation.shuffles_threads && self.chance.next_u32().is_multiple_of(CALLS_PER_SWITCH);
        let until = self.count_call(thread, process)?;
        let is_held = switches || until.is_some();
        if is_held {
            self.thread_mut(thread).state = State::Held(until);
        }
        Ok(is_held)
    }

    /// Waits until the thread that runs has stopped or ended. If its whole process has ended, it waits for all of that.
    fn next_stop(&mut self, thread: Id, process: Id) -> Result<Change, Failure> {
        loop {
            let (id, change) = self.next_change()?;
            match change {
                // The thread that loads a program gets the number of its process.
                Change::Event(libc::PTRACE_EVENT_EXEC) if id == process => return Ok(change),
                Change::Ended(_) if id == thread => {
                    if self.is_ending(process) {
                        self.await_end(process)?;
                    }
                    return Ok(change);
                }
                _ if id == thread => return Ok(change),
                _ => {}
            }
        }
    }

    /// Whether a process that has lost a thread is losing all of them. Those that stay are stopped, and ptrace can reach them.
    fn is_ending(&self, process: Id) -> bool {
        self.processes.contains_key(&process) && system::registers(process).is_err()
    }

    /// Waits for a process that is dying. Nobody else may run in the meantime, or they might see only a part of that.
    pub(crate) fn await_end(&mut self, process: Id) -> Result<(), Failure> {
        while self.processes.contains_key(&process) {
            self.next_change()?;
        }
        Ok(())
    }

    /// The next change of any thread. It takes note of those that have ended, and of those that are new.
    fn next_change(&mut self) -> Result<(Id, Change), Failure> {
        let (id, change) =
            system::next_change(self.root)?.ok_or_else(|| io::Error::other("its processes are gone"))?;
        system::await_starts();
        match change {
            Change::Ended(status) => self.ended(id, status)?,
            _ if self.thread(id).is_none() => self.newborn.push(id),
            _ => {}
        }
        Ok((id, change))
    }

    fn ended(&mut self, id: Id, status: ExitStatus) -> Result<(), Failure> {
        self.threads.retain(|thread| thread.id != id);
        self.let_joiners_look();
        // The kernel reports the first thread of a process after all others.
        let Some(process) = self.processes.remove(&id) else { return Ok(()) };
        self.watch.remove(id);
        // On a simulated machine, a script may start a server in the background, and end.
        if id == self.root && (self.ends_with_root || !status.success()) {
            return Err(Failure::Exited(status));
        }
        if self.processes.is_empty() {
            // The first process has succeeded. Only the program itself sends these signals, to stop its helpers.
            let was_stopped = match status.signal() {
                Some(libc::SIGKILL) => self.has_killed,
                signal => matches!(signal, Some(libc::SIGTERM | libc::SIGINT | libc::SIGHUP | libc::SIGPIPE)),
            };
            return Err(Failure::Exited(if was_stopped { ExitStatus::default() } else { status }));
        }
        self.end_loan(id);
        self.former_ids.insert(id, process.identity.process);
        if let Some(parent) = process.parent {
            let ended = Ended { id, identity: process.identity };
            self.processes.get_mut(&parent).into_iter().for_each(|parent| parent.ended_children.push(ended));
            self.note_signal(parent);
        }
        // Its children may have asked for a signal at the end of their parent.
        let children = self.processes.iter().filter(|(_, child)| child.parent == Some(id));
        for orphan in children.map(|(orphan, _)| *orphan).collect::<Vec<_>>() {
            self.process_mut(orphan).parent = None;
            self.note_signal(orphan);
        }
        Ok(())
    }

    /// A process has loaded a program, and lost all its other threads.
    fn loaded(&mut self, id: Id) -> io::Result<()> {
        self.threads.retain(|thread| thread.process != id);
        self.threads.push(Thread::new(id, self.processes[&id].identity.process, id));
        self.end_loan(id);
        let mut random = [0; 16];
        self.random.fill_bytes(&mut random);
        let process = self.process_mut(id);
        process.clock = image::prepare(id, random)?;
        process.timers.survive_exec();
        process.is_dumpable = true;
        Ok(())
    }

    fn end_loan(&mut self, borrower: Id) {
        let lenders = self
            .threads
            .iter_mut()
            .filter(|thread| matches!(thread.state, State::Lending(id) if id == borrower));
        lenders.for_each(|lender| lender.state = State::Ready);
    }

    /// Takes in the thread or the process that a thread has made. Returns whether that thread continues.
    fn adopt(&mut self, parent: Id, process: Id, event: i32) -> Result<bool, Failure> {
        let child = system::new_child(parent)?;
        while !self.newborn.contains(&child) {
            self.next_change()?;
        }
        self.newborn.retain(|id| *id != child);
        let is_thread = system::signal_thread(process, child, 0).is_ok();
        if is_thread {
            self.last_virtual_thread += 1;
            self.threads.push(Thread::new(child, self.last_virtual_thread, process));
        } else {
            self.watch.add(child);
            self.last_virtual_id += 1;
            let Process { clock, identity, is_dumpable, .. } = self.processes[&process];
            let identity = Identity { process: self.last_virtual_id, ..identity };
            let forked = Process { is_dumpable, ..Process::new(child, identity, Some(process), clock)? };
            self.processes.insert(child, forked);
            self.threads.push(Thread::new(child, identity.process, child));
            self.thread_mut(parent).forked = Some(identity.process);
        }
        self.log_clone(parent, child);
        if self.threads.len() > self.limits.threads_max {
            return Err(Failure::TooManyThreads(self.limits.threads_max));
        }
        if event == libc::PTRACE_EVENT_VFORK {
            self.thread_mut(parent).state = State::Lending(child);
        }
        Ok(event != libc::PTRACE_EVENT_VFORK)
    }

    /// Handles the system call at which a thread has stopped. Returns whether the thread continues.
    fn take_call(&mut self, thread: Id, process: Id) -> Result<bool, Failure> {
        let call = Call::of(thread, process)?;
        let described = self.describe_for_log(&call);
        let answer = self.answer_to(&call);
        self.log_answer(&call, described, &answer);
        match answer? {
            Answer::Now(resume) => self.answer(&call, resume).map(|()| true).map_err(Failure::from),
            Answer::Later { awaited, deadline } => {
                self.thread_mut(thread).state = State::Waiting(Box::new(Wait { call, awaited, deadline }));
                Ok(false)
            }
            Answer::Never => Ok(false),
        }
    }

    /// Lets the kernel carry out another call in the place of the present one, and returns its result. It must not wait. The thread
    /// stays stopped, and can no longer [proceed](Resume::Proceed).
    pub(crate) fn carry_out(&mut self, call: &Call, name: Sysno, arguments: [u64; 6]) -> io::Result<i64> {
        assert!(!std::mem::replace(&mut self.thread_mut(call.thread).is_past_call, true));
        system::set_registers(call.thread, &call.registers_for(name, arguments))?;
        system::finish_call(call.thread)
    }

    fn answer(&mut self, call: &Call, resume: Resume) -> io::Result<()> {
        /// The kernel skips a call without a valid number.
        const NO_CALL: u64 = u64::MAX;
        let is_past_call = self.thread_mut(call.thread).is_past_call;
        let own = call.registers;
        let registers = match resume {
            Resume::Proceed => {
                assert!(!is_past_call);
                return Ok(());
            }
            Resume::Return(result) => Registers { orig_rax: NO_CALL, rax: result as u64, ..own },
            Resume::Restart => {
                Registers { orig_rax: NO_CALL, rax: own.orig_rax, rip: own.rip - CALL_BYTES, ..own }
            }
            Resume::Interrupted => {
                // The kernel looks at this result only at the end of a call that it has carried out.
                if !is_past_call {
                    self.carry_out(call, Sysno::getpid, call.arguments())?;
                }
                Registers { rax: -ERESTARTSYS as u64, ..own }
            }
        };
        system::set_registers(call.thread, &registers)
    }

    pub(crate) fn thread(&self, id: Id) -> Option<&Thread> {
        self.threads.iter().find(|thread| thread.id == id)
    }

    pub(crate) fn thread_mut(&mut self, id: Id) -> &mut Thread {
        self.threads.iter_mut().find(|thread| thread.id == id).expect("a thread that has stopped is known")
    }

    pub(crate) fn process_mut(&mut self, id: Id) -> &mut Process {
        self.processes.get_mut(&id).expect("the process of a thread is known")
    }
}

impl Drop for Tracer {
    fn drop(&mut self) {
        // Once all its processes are gone, the number of the group may be somebody else's.
        if !self.threads.is_empty() && system::signal(-self.root, libc::SIGKILL).is_ok() {
            while let Ok(Some(_)) = system::next_change(self.root) {}
        }
    }
}
