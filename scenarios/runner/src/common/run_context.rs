//! What code inside a run can reach without an argument. A step gets only what the contract gives every protocol, so the context
//! belongs to the thread.
//!
//! Contexts nest: an inner one has the settings of the outer one, and its own output. The nodes of the real engine have threads
//! of their own, and so no context.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use seedbed_contract::history::Violation;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::raw_folder::RawFolder;

/// Maximum number of warnings that one run keeps.
pub(super) const WARNINGS_MAX: usize = 20;

thread_local! {
    static CONTEXT: RefCell<Option<RunContext>> = const { RefCell::new(None) };
}

#[derive(Default)]
pub(crate) struct RunContext {
    /// The scenario's `run.step_limit`, if it sets one.
    pub(crate) step_limit: Option<Duration>,
    /// Set if the run writes raw tables.
    pub(crate) raw: Option<RawFolder>,
    /// Set if it writes an event log.
    pub(crate) log: Option<Rc<RefCell<Unlogged>>>,
    /// Set if somebody wants its history.
    pub(crate) history: Option<Rc<RefCell<String>>>,
    pub(crate) output: RunOutput,
}

/// What the event log does not have yet.
pub(crate) struct Unlogged {
    /// What guests have printed.
    pub(super) printed: String,
    /// `None` unless the log shows system calls.
    pub(super) syscalls: Option<Vec<String>>,
}

/// What a run leaves in its context.
#[derive(Debug, Default)]
pub(crate) struct RunOutput {
    pub(crate) warnings: OrderedSet<String>,
    /// Why the run is invalid, if it is.
    pub(crate) invalidity: Option<String>,
    /// What a program has printed before its failure has ended the run. Such a step leaves no state from which to read it.
    pub(crate) last_output: Vec<String>,
    /// For each violated check of a history, what is wrong, without the operations that show it.
    pub(crate) anomalies: OrderedMap<&'static str, String>,
    /// For each violated check of a log, the position of its first violation.
    pub(crate) positions: OrderedMap<&'static str, u64>,
}

impl RunContext {
    /// A context with the settings of the present one, and no output.
    pub(crate) fn inherited() -> Self {
        let inherit = |outer: &mut Self| Self {
            step_limit: outer.step_limit,
            raw: outer.raw.clone(),
            log: outer.log.clone(),
            history: outer.history.clone(),
            output: RunOutput::default(),
        };
        with(inherit).unwrap_or_default()
    }

    pub(crate) fn enter(self) -> ContextGuard {
        ContextGuard { outer: CONTEXT.replace(Some(self)) }
    }
}

/// Restores the outer context, also after a panic. That one gets the output, unless [`finish`](Self::finish) has taken it.
#[must_use]
pub(crate) struct ContextGuard {
    outer: Option<RunContext>,
}

impl ContextGuard {
    pub(crate) fn finish(self) -> RunOutput {
        with(|context| std::mem::take(&mut context.output)).expect("a guard has a context")
    }
}

impl Drop for ContextGuard {
    fn drop(&mut self) {
        let Some(RunContext { output, .. }) = CONTEXT.replace(self.outer.take()) else { return };
        output.warnings.into_iter().for_each(warn);
        output.invalidity.into_iter().for_each(invalidate);
        with(|outer| {
            outer.output.last_output.extend(output.last_output);
            outer.output.anomalies.extend(output.anomalies);
        });
    }
}

fn with<T>(act: impl FnOnce(&mut RunContext) -> T) -> Option<T> {
    CONTEXT.with_borrow_mut(|context| context.as_mut().map(act))
}

fn with_log<T>(act: impl FnOnce(&mut Unlogged) -> T) -> Option<T> {
    with(|context| Some(act(&mut context.log.as_ref()?.borrow_mut())))?
}

/// The `run.step_limit` of the scenario that this thread runs or prepares, if it sets one.
#[must_use]
pub fn step_limit() -> Option<Duration> {
    with(|context| context.step_limit)?
}

/// Only the first observer of a run gets the folder.
pub(crate) fn take_raw_folder() -> Option<RawFolder> {
    with(|context| context.raw.take())?
}

/// Adds a warning to the results of the simulated run on this thread. Equal warnings count once.
pub fn warn(text: impl Into<String>) {
    let text = text.into();
    with(|context| {
        if context.output.warnings.len() < WARNINGS_MAX {
            context.output.warnings.insert(text);
        }
    });
}

/// Takes the verdict and the figures from the simulated run on this thread. The first reason counts.
pub fn invalidate(reason: String) {
    with(|context| _ = context.output.invalidity.get_or_insert(reason));
}

/// Keeps the output of a program. Call this just before its step ends the run.
pub fn leave_last_output(lines: Vec<String>) {
    with(|context| context.output.last_output = lines);
}

/// The history of the run violates a check.
pub(crate) fn note_anomaly(check: &'static str, violation: &Violation) {
    with(|context| _ = context.output.anomalies.entry(check).or_insert_with(|| violation.why.clone()));
}

pub(crate) fn note_position(check: &'static str, position: u64) {
    with(|context| _ = context.output.positions.entry(check).or_insert(position));
}

/// Whether the log of the run on this thread shows system calls.
#[must_use]
pub fn logs_syscalls() -> bool {
    with_log(|log| log.syscalls.is_some()).unwrap_or(false)
}

/// Adds a system call of the present step to that log. The line must not have control characters.
pub fn log_syscall(line: String) {
    with_log(|log| log.syscalls.as_mut().map(|lines| lines.push(line)));
}

/// Adds what a guest prints to the log of the run on this thread. Returns false if there is none.
pub fn print_to_log(text: &str) -> bool {
    with_log(|log| log.printed.push_str(text)).is_some()
}

/// Does a run on this thread. Returns the calls and answers of the clients of `[maelstrom]`, as lines of JSON.
pub fn with_history(run: &mut dyn FnMut()) -> String {
    let history = Rc::default();
    let _context = RunContext { history: Some(Rc::clone(&history)), ..RunContext::inherited() }.enter();
    run();
    history.take()
}

/// A run has ended. Its history is written only on demand.
pub(crate) fn offer_history(history: impl FnOnce() -> String) {
    if let Some(wanted) = with(|context| context.history.clone()).flatten() {
        wanted.replace(history());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_branch_has_the_settings_of_its_run_and_only_its_own_warnings() {
        let run = RunContext { step_limit: Some(Duration::from_secs(3)), ..RunContext::default() }.enter();
        warn("of the run");
        for name in ["first", "second"] {
            let branch = RunContext::inherited().enter();
            assert_eq!(step_limit(), Some(Duration::from_secs(3)));
            with_history(&mut || warn(name));
            assert_eq!(Vec::from_iter(branch.finish().warnings), [name]);
        }
        assert_eq!(Vec::from_iter(run.finish().warnings), ["of the run"]);
    }

    #[test]
    fn a_panic_leaves_nothing_to_the_next_run() {
        let failed = std::panic::catch_unwind(|| {
            let _run = RunContext { step_limit: Some(Duration::ZERO), ..RunContext::default() }.enter();
            warn("stale");
            panic!("a step fails");
        });
        assert!(failed.is_err());
        assert_eq!(step_limit(), None);
        assert!(RunContext::inherited().enter().finish().warnings.is_empty());
    }
}
