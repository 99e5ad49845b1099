//! The event log: one line per event, in fixed columns.
//!
//! ```text
//! seconds.nanoseconds  node  event     peer  detail
//! ```

use std::cell::RefCell;
use std::collections::VecDeque;
use std::fmt::Write as _;
use std::io::Write;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use seedbed_contract::{CommandId, EffectOf, InputOf, Life, NodeId, Subject, Time};
use seedbed_sim::fault::Action;
use seedbed_sim::network::{Labelled, label_of};
use seedbed_sim::{Down, Watch, World};

use super::run_context::{ContextGuard, RunContext, Unlogged};

/// Where lines go. The first error is kept, and nothing is written after it.
pub struct EventLog {
    out: Box<dyn Write>,
    error: Option<std::io::Error>,
    lines: u64,
    syscalls: Option<SyscallLog>,
}

/// Asks for the system calls of traced programs in the event log. Its clones share what has come of that.
#[derive(Clone, Debug, Default)]
pub struct SyscallLog {
    has_calls: Arc<AtomicBool>,
}

impl SyscallLog {
    /// Whether the run has logged any.
    #[must_use]
    pub fn has_calls(&self) -> bool {
        self.has_calls.load(Ordering::Relaxed)
    }
}

impl std::fmt::Debug for EventLog {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EventLog").field("lines", &self.lines).finish_non_exhaustive()
    }
}

/// Details longer than this are cut: a log of one line per event must stay readable.
const DETAIL_MAX: usize = 200;
/// The event of a system call. Its detail is never cut, because the result comes last.
const SYSCALL: &str = "syscall";

impl EventLog {
    /// Writes to `out`, which should be buffered.
    #[must_use]
    pub fn new(out: Box<dyn Write>) -> Self {
        Self { out, error: None, lines: 0, syscalls: None }
    }

    pub(crate) fn with_syscalls(self, syscalls: Option<SyscallLog>) -> Self {
        Self { syscalls, ..self }
    }

    /// Writes what is left.
    ///
    /// # Errors
    /// The first that there was.
    pub fn finish(mut self) -> std::io::Result<u64> {
        match self.error.take() {
            Some(error) => Err(error),
            None => self.out.flush().map(|()| self.lines),
        }
    }

    fn line(&mut self, line: &str) {
        if self.error.is_none() {
            self.lines += 1;
            self.error = self.out.write_all(line.as_bytes()).err();
        }
    }
}

/// Writes the events of a run to a log.
pub(crate) struct Logger<'a> {
    log: &'a mut EventLog,
    text: String,
    /// The time and the node of the last step.
    last_step: (Time, Option<NodeId>),
    /// That of the next message.
    label: Option<&'static str>,
    unlogged: Rc<RefCell<Unlogged>>,
    _context: ContextGuard,
}

/// A step that panics has printed what matters most.
impl Drop for Logger<'_> {
    fn drop(&mut self) {
        self.write_printed();
    }
}

impl<'a> Logger<'a> {
    pub(crate) fn new(log: &'a mut EventLog) -> Self {
        log.line(&format!("{:>20} {:>8} {:<9} {:>8} detail\n", "time", "node", "event", "peer"));
        let syscalls = log.syscalls.as_ref().map(|_| Vec::new());
        let unlogged = Rc::new(RefCell::new(Unlogged { printed: String::new(), syscalls }));
        let context = RunContext { log: Some(Rc::clone(&unlogged)), ..RunContext::inherited() }.enter();
        Self {
            log,
            text: String::new(),
            last_step: (Time::ZERO, None),
            label: None,
            unlogged,
            _context: context,
        }
    }

    fn write_syscalls(&mut self) {
        let Some(syscalls) = &self.log.syscalls else { return };
        let lines = self.unlogged.borrow_mut().syscalls.as_mut().map(std::mem::take).unwrap_or_default();
        syscalls.has_calls.fetch_or(!lines.is_empty(), Ordering::Relaxed);
        let (now, node) = self.last_step;
        for line in lines {
            self.write(now, node, SYSCALL, None, format_args!("{line}"));
        }
    }

    /// The system calls of a step come first, since they do the printing.
    fn write_printed(&mut self) {
        self.write_syscalls();
        let printed = std::mem::take(&mut self.unlogged.borrow_mut().printed);
        let (now, node) = self.last_step;
        for line in printed.lines() {
            self.write(now, node, "print", None, format_args!("{}", line.replace(char::is_control, " ")));
        }
    }

    fn write(
        &mut self,
        now: Time,
        node: Option<NodeId>,
        event: &str,
        peer: Option<NodeId>,
        detail: std::fmt::Arguments<'_>,
    ) {
        let name = |node: Option<NodeId>| node.map_or_else(|| "-".to_owned(), |node| node.to_string());
        self.text.clear();
        // Writing to a string cannot fail.
        let _ = write!(self.text, "{:>20} {:>8} {event:<9} {:>8} ", now.to_string(), name(node), name(peer));
        let start = self.text.len();
        let _ = write!(self.text, "{detail}");
        if self.text.len() - start > DETAIL_MAX && event != SYSCALL {
            let end = self.text.floor_char_boundary(start + DETAIL_MAX);
            self.text.truncate(end);
            self.text.push_str("..");
        }
        self.text.push('\n');
        self.log.line(&self.text);
    }
}

impl<P: Subject> Watch<P> for Logger<'_> {
    fn step(&mut self, world: &World<P>, node: NodeId, _: &InputOf<P>) {
        // Between steps, only a probe can print.
        self.last_step.1 = None;
        self.write_printed();
        self.last_step = (world.now(), Some(node));
    }
    fn stepped(&mut self, _: &World<P>, _: NodeId, _: &VecDeque<EffectOf<P>>) {
        self.write_printed();
    }
    fn next_message(&mut self, message: &P::Message, from: NodeId, blob: Option<&seedbed_contract::Blob>) {
        self.label = label_of(message, from, blob);
    }
    fn sent(&mut self, world: &World<P>, from: NodeId, to: NodeId, ordinal: u64, message: &P::Message) {
        let message = Labelled(self.label.take(), message);
        let (step, nth) = (ordinal >> 24, ordinal & 0xff_ffff);
        self.write(world.now(), Some(from), "send", Some(to), format_args!("{message:?} #{step}.{nth}"));
    }
    fn delivered(&mut self, world: &World<P>, from: NodeId, to: NodeId, message: &P::Message) {
        let message = Labelled(self.label.take(), message);
        self.write(world.now(), Some(to), "receive", Some(from), format_args!("{message:?}"));
    }
    fn dropped(&mut self, world: &World<P>, from: NodeId, to: NodeId, why: seedbed_sim::Drop) {
        self.write(world.now(), Some(to), "drop", Some(from), format_args!("{why:?}"));
    }
    fn timer(&mut self, world: &World<P>, node: NodeId, timer: &P::Timer) {
        self.write(world.now(), Some(node), "timer", None, format_args!("{timer:?}"));
    }
    fn command(&mut self, world: &World<P>, node: NodeId, id: CommandId, command: &P::Command) {
        self.write(world.now(), Some(node), "command", None, format_args!("#{} {command:?}", id.0));
    }
    fn notice(&mut self, world: &World<P>, node: NodeId, notice: &P::Notice) {
        self.write(world.now(), Some(node), "notice", None, format_args!("{notice:?}"));
    }
    fn reply(&mut self, world: &World<P>, node: NodeId, id: CommandId, reply: &P::Reply) {
        self.write(world.now(), Some(node), "reply", None, format_args!("#{} {reply:?}", id.0));
    }
    fn refused(&mut self, world: &World<P>, node: NodeId, id: CommandId) {
        self.write(world.now(), Some(node), "refuse", None, format_args!("#{}", id.0));
    }
    fn up(&mut self, world: &World<P>, node: NodeId, life: Life) {
        self.write(world.now(), Some(node), "up", None, format_args!("life {}", life.0));
    }
    fn halts(&mut self, world: &World<P>, node: NodeId, reason: &str) {
        self.write(world.now(), Some(node), "halt", None, format_args!("{}", reason.escape_debug()));
    }
    fn departs(&mut self, world: &World<P>, node: NodeId) {
        self.write(world.now(), Some(node), "depart", None, format_args!(""));
    }

    fn down(&mut self, world: &World<P>, node: NodeId, why: Down) {
        self.write(world.now(), Some(node), "down", None, format_args!("{why:?}"));
    }
    fn heals(&mut self, world: &World<P>) {
        self.write(world.now(), None, "heal", None, format_args!("the faults end"));
    }
    fn fault(&mut self, world: &World<P>, action: &Action) {
        self.write(world.now(), action.node(), "fault", None, format_args!("{action}"));
    }
}
