//! A simulated machine. Its sockets and its disk outlive the program that runs on it.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::calls::CallLog;
use crate::disk::{Disk, Layout};
use crate::net::{Doubt, Network, Outgoing, Packet, Stack};
use crate::scheduler::Tracer;
use crate::{Clocks, Failure, Limits, Output, Refusal};

/// Maximum number of events that wait to be taken, besides syncs and pauses.
const EVENTS_MAX: usize = 256;

/// What a machine varies by its seed, within what Linux may do.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Variation {
    /// Threads take their turns in a random order, and may lose a turn at any system call.
    pub shuffles_threads: bool,
    /// A read from a stream may return only a part of what has arrived, and two writes may arrive as one.
    pub cuts_reads: bool,
}

/// What a machine reports besides its packets and its output.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Event {
    /// The program has changed a file, which it knows by this path.
    Wrote(PathBuf),
    /// A thread waits until [`Machine::end_sync`] gets this number.
    Syncs {
        /// Each sync of a machine has a higher one.
        number: u64,
        /// What it syncs.
        path: PathBuf,
    },
    /// A call has failed because of the model.
    Refused(Refusal),
    /// The program has used a port of 127.0.0.1 that it does not have itself, and that several other machines have.
    AmbiguousPort(u16),
    /// A thread makes calls without ever waiting, so the machine lets time pass between them.
    Restless,
    /// The program has made, linked, renamed or removed a file. The text is a noun, such as "the removal of /node/lock".
    ChangedName(String),
    /// The program stands still for a moment between two calls that change files, so that a crash can strike there. The number is
    /// the same for like calls on like paths.
    BetweenChanges(u16),
    /// A power failure has undone these changes of names, which are in their order. See [`Layout::names`].
    UndidNames(Vec<String>),
}

/// The part of a machine that is not its program. By default, that of a program which is alone.
#[derive(Default)]
pub(crate) struct Kernel {
    pub(crate) net: Stack,
    pub(crate) disk: Option<Disk>,
    pub(crate) events: Vec<Event>,
}

impl Kernel {
    pub(crate) const fn has_disk(&self) -> bool {
        self.disk.is_some()
    }

    /// Only a program with a disk is stopped at the calls that need it.
    pub(crate) const fn disk(&mut self) -> &mut Disk {
        self.disk.as_mut().expect("the machine has a disk")
    }

    pub(crate) fn report(&mut self, event: Event) {
        let must_be_kept = matches!(event, Event::Syncs { .. } | Event::BetweenChanges(_));
        // Thousands of new files must leave room for a refusal.
        let is_change = matches!(event, Event::Wrote(_) | Event::ChangedName(_));
        let room = if is_change { EVENTS_MAX / 2 } else { EVENTS_MAX };
        if must_be_kept || self.events.len() < room && !self.events.contains(&event) {
            self.events.push(event);
        }
    }

    pub(crate) fn report_doubts(&mut self) {
        for doubt in self.net.take_doubts() {
            self.report(match doubt {
                Doubt::Unreachable(address) => Event::Refused(Refusal::Address(address)),
                Doubt::AmbiguousPort(port) => Event::AmbiguousPort(port),
            });
        }
    }
}

/// A machine in a [`Network`], with a disk and at most one program. Only the thread that has started the program can let it run.
pub struct Machine {
    /// While a program runs, its tracer has the kernel.
    idle: Kernel,
    program: Option<Box<Tracer>>,
    /// What an ended program has written last.
    last_output: Vec<Output>,
    /// Whether the program has something to do, besides its timers and its sockets.
    is_stirred: bool,
}

impl Machine {
    /// The machine with this number. It keeps its files in `root`, which must not exist yet, and which the caller removes.
    ///
    /// # Errors
    /// If its folders cannot be made, or its files cannot be copied.
    pub fn new(network: &Network, number: u32, root: &Path, layout: &Layout) -> io::Result<Self> {
        let disk = Disk::new(root, layout, network.hosts(), number as usize)?;
        let idle = Kernel { net: Stack::new(network.clone(), number), disk: Some(disk), events: Vec::new() };
        Ok(Self { idle, program: None, last_output: Vec::new(), is_stirred: false })
    }

    pub(crate) fn kernel(&mut self) -> &mut Kernel {
        self.program.as_mut().map_or(&mut self.idle, |tracer| &mut tracer.kernel)
    }

    /// The real IDs of the processes of its program.
    pub(crate) fn processes(&self) -> impl Iterator<Item = crate::system::Id> {
        self.program.iter().flat_map(|tracer| tracer.processes.keys().copied())
    }

    fn net(&self) -> &Stack {
        &self.program.as_ref().map_or(&self.idle, |tracer| &tracer.kernel).net
    }

    /// Starts a program in the folder [`HOME`](crate::HOME). The command must name it by a path, and inherits no variables.
    ///
    /// # Errors
    /// If the program cannot be started, or the system forbids tracing.
    ///
    /// # Panics
    /// If a program runs already.
    pub fn start(&mut self, mut command: Command, seed: u64, variation: Variation) -> Result<(), Failure> {
        assert!(self.program.is_none());
        command.current_dir(self.idle.disk().real_home());
        let mut tracer = Tracer::start(command, seed, Limits::default(), true)?;
        tracer.kernel = std::mem::take(&mut self.idle);
        tracer.variation = variation;
        self.program = Some(tracer.into());
        self.is_stirred = true;
        Ok(())
    }

    /// Lets the running program end with its first process, as a script does. A server may start a daemon, and end.
    pub fn end_with_first_process(&mut self) {
        self.program.iter_mut().for_each(|tracer| tracer.ends_with_root = true);
    }

    /// Whether a program runs.
    #[must_use]
    pub const fn is_running(&self) -> bool {
        self.program.is_some()
    }

    /// Adds bytes to the standard input of the program.
    pub fn give(&mut self, input: &[u8]) {
        self.program.iter_mut().for_each(|tracer| tracer.input.extend(input));
        self.is_stirred = true;
    }

    /// Moves the clocks of its sockets and its disk. Call this first in each step.
    ///
    /// # Errors
    /// If the disk cannot read its files.
    pub fn advance(&mut self, clocks: Clocks) -> io::Result<()> {
        let kernel = self.kernel();
        kernel.net.advance(clocks.steady);
        kernel.disk().advance(clocks)
    }

    /// Takes in a packet of another machine.
    pub fn receive(&mut self, sender: u32, packet: Packet) {
        self.kernel().net.receive(sender, packet);
    }

    /// All syncs up to the one with this number have ended.
    pub fn end_sync(&mut self, number: u64) {
        self.kernel().disk().end_syncs(number);
        self.is_stirred = true;
    }

    /// Lets the program run until all its threads wait, if it has anything to do.
    ///
    /// # Errors
    /// Why the program has ended. The machine itself continues.
    pub fn run(&mut self, clocks: Clocks) -> Result<(), Failure> {
        let Some(tracer) = &mut self.program else { return Ok(()) };
        let is_due = tracer.is_due(clocks);
        if !(std::mem::take(&mut self.is_stirred) || is_due || tracer.kernel.net.has_changes()) {
            return Ok(());
        }
        let failure = match tracer.run(clocks) {
            Ok(()) => return Ok(()),
            Err(Failure::Exited(status)) if status.signal() == Some(libc::SIGKILL) && !tracer.has_killed => {
                io::Error::other("something outside the run has killed it, perhaps for lack of memory").into()
            }
            Err(Failure::Exited(status)) if status.signal() == Some(libc::SIGSYS) => {
                Failure::Unmodelled("of a program for 32 bits".into())
            }
            Err(failure) => failure,
        };
        self.kill();
        Err(failure)
    }

    /// Kills the program, if one runs. Its sockets are closed, and its files keep all that was written.
    pub fn kill(&mut self) {
        if let Some(mut tracer) = self.program.take() {
            self.idle = std::mem::take(&mut tracer.kernel);
            self.last_output = tracer.take_ordered_output();
            drop(tracer);
            self.idle.disk().unmap_all();
        }
        // A machine without a program may have those of a `TcpStream`.
        self.idle.net.close_all();
    }

    /// The power fails. With random bits for that, a part of what was not synced survives.
    ///
    /// # Errors
    /// If the files cannot be put back.
    pub fn lose_power(&mut self, torn: Option<u64>) -> io::Result<()> {
        self.kill();
        self.idle.net.lose_power();
        // The power may fail again before anybody has heard of the last time.
        self.idle.events.retain(|event| matches!(event, Event::UndidNames(_)));
        let undone = self.idle.disk().lose_power(torn)?;
        if !undone.is_empty() {
            self.idle.report(Event::UndidNames(undone.iter().map(ToString::to_string).collect()));
        }
        Ok(())
    }

    /// The same, and the disk is as it was at first.
    ///
    /// # Errors
    /// If its folders cannot be made anew.
    pub fn lose_disk(&mut self, layout: &Layout) -> io::Result<()> {
        self.lose_power(None)?;
        self.idle.events.clear();
        self.idle.disk().erase(layout)
    }

    /// All that it sends to other machines.
    pub fn take_packets(&mut self) -> Vec<Outgoing> {
        self.kernel().net.take_packets()
    }

    /// What its program has written since the last call, in order. Within each piece, standard output came first.
    pub fn take_output(&mut self) -> Vec<Output> {
        let last_output = std::mem::take(&mut self.last_output);
        self.program.as_mut().map_or(last_output, |tracer| tracer.take_ordered_output())
    }

    /// What has happened since the last call. Equal events count once.
    pub fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.kernel().events)
    }

    /// The time of its steady clock at which it must run again, even without input. Ask after [`take_packets`](Self::take_packets).
    #[must_use]
    pub fn deadline(&self) -> Option<u64> {
        self.program
            .as_ref()
            .and_then(|tracer| tracer.deadline())
            .into_iter()
            .chain(self.net().deadline())
            .min()
    }

    /// A line for each socket of its program.
    #[must_use]
    pub fn sockets(&self) -> Vec<String> {
        self.net().describe()
    }

    /// The power of a machine comes on. Its steady clock may show less than before. The random bits make its boot ID.
    ///
    /// # Errors
    /// If the files that tell of the boot cannot be written.
    pub fn boot(&mut self, clocks: Clocks, bits: u64) -> io::Result<()> {
        assert!(!self.is_running());
        self.advance(clocks)?;
        self.idle.disk().note_boot(bits)
    }

    /// Sets the log for the system calls of the program that runs on a machine.
    pub fn log_calls(&mut self, log: Option<CallLog>) {
        self.program.iter_mut().for_each(|tracer| tracer.call_log = log);
    }

    /// The program that runs on a machine will not stand still between two changes of files.
    pub fn omit_pauses(&mut self) {
        self.program.iter_mut().for_each(|tracer| tracer.pauses.omit());
    }
}

/// Whether a number is in the range of the process IDs that programs see, which are drawn anew for each start.
#[must_use]
pub const fn is_virtual_id(id: i32) -> bool {
    id >= crate::scheduler::VIRTUAL_IDS_FROM
}

impl std::fmt::Debug for Machine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Machine").field("number", &self.net().machine()).finish_non_exhaustive()
    }
}
