//! What the engine lends to Python code while that runs.
//!
//! `cx`, `view` and the patched modules `random` and `time` hold nothing. They reach the step or the probe that is under way on
//! their thread. So a task can keep its `cx` across steps, and the real engine can run nodes on several threads.

use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use scoped_tls_hkt::{ReborrowMut, scoped_thread_local};
use seedbed_contract::distribution::Files;
use seedbed_contract::{Blob, View};
use seedbed_core_crdt::Intake;
use seedbed_library::library::Io;
use seedbed_library::opaque::{Opaque, Oracle, Question};

use crate::dice::seconds;
use crate::probe::Note;
use crate::steady::{SteadyClock, Wait};
use crate::tasks::Tasks;
use crate::timers::TimerKeys;

/// What the methods of `cx` change during a step.
pub(crate) struct Step {
    pub(crate) io: Box<Io>,
    pub(crate) rare: Option<Box<Rare>>,
    /// The timers that it has set.
    pub(crate) waits: Vec<Wait>,
    has_read_clock: bool,
}

impl Step {
    pub(crate) const fn new(io: Box<Io>, rare: Option<Box<Rare>>) -> Self {
        Self { io, rare, waits: Vec::new(), has_read_clock: false }
    }

    /// The steady clock, in seconds.
    pub(crate) fn read_clock(&mut self) -> f64 {
        self.has_read_clock = true;
        self.rare.as_mut().map_or(seconds(self.io.now.0), |rare| rare.clock.read(self.io.now))
    }

    /// Only a step that has read the clock can have computed a deadline, before or after it has set the timer.
    pub(crate) fn cover_waits(&mut self) {
        if self.has_read_clock {
            for wait in &self.waits {
                self.rare.get_or_insert_default().clock.cover(self.io.now, *wait);
            }
        }
    }
}

/// What only some nodes need.
#[derive(Default)]
pub(crate) struct Rare {
    pub(crate) timer_keys: TimerKeys,
    clock: SteadyClock,
    /// The last result of `next_serial`.
    pub(crate) serial: u64,
    pub(crate) tasks: Option<Box<Tasks>>,
    /// The blob attached to the message of this step.
    pub(crate) blob: Option<Blob>,
    /// Only a sync protocol has one.
    pub(crate) intake: Option<Intake>,
}

impl Rare {
    /// What a probe needs of it in the copy of a node.
    pub(crate) fn for_probe(&self) -> Self {
        Self { intake: self.intake.clone(), ..Self::default() }
    }
}

/// Answers the random draws of a step, a client or a lie.
pub(crate) struct LentOracle<'a>(pub(crate) &'a mut (dyn Oracle + 'a));

impl<'a> ReborrowMut<'a> for LentOracle<'_> {
    type Result = LentOracle<'a>;

    fn reborrow_mut(&'a mut self) -> Self::Result {
        LentOracle(self.0)
    }
}

scoped_thread_local!(pub(crate) static mut STEP: Step);
scoped_thread_local!(pub(crate) static mut ORACLE: for<'a> LentOracle<'a>);
scoped_thread_local!(pub(crate) static VIEW: for<'a> &'a dyn View<Opaque>);
scoped_thread_local!(pub(crate) static mut NOTES: Vec<Note>);
scoped_thread_local!(pub(crate) static FILES: for<'a> &'a dyn Files);
// The `seedbed._source.Source` whose code runs.
scoped_thread_local!(pub(crate) static SOURCE: Py<PyAny>);

/// `act` must call no Python code, which might want the step, too.
#[inline]
pub(crate) fn with_step<T>(act: impl FnOnce(&mut Step) -> T) -> PyResult<T> {
    match STEP.is_set() {
        true => Ok(STEP.with(act)),
        false => Err(PyRuntimeError::new_err("`cx` works only while a handler or a task of its node runs")),
    }
}

/// Asks the engine.
#[inline]
pub(crate) fn ask(question: Question) -> PyResult<u64> {
    if !ORACLE.is_set() {
        return Err(PyRuntimeError::new_err(
            "only handlers, tasks, `command` and lies can draw random numbers",
        ));
    }
    let answer = ORACLE.with(|oracle| oracle.0.answer(question));
    answer.ok_or_else(|| {
        PyRuntimeError::new_err("only the nodes of a simulated run know contacts and founders")
    })
}

pub(crate) fn with_view<T>(act: impl FnOnce(&dyn View<Opaque>) -> T) -> PyResult<T> {
    match VIEW.is_set() {
        true => Ok(VIEW.with(act)),
        false => Err(PyRuntimeError::new_err("`view` works only during the call that has got it")),
    }
}
