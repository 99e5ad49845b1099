//! The probe of a Python class, and the metrics and checks that nodes and probes feed.

use std::collections::BTreeMap;
use std::hash::Hasher;
use std::sync::{Arc, OnceLock};

use pyo3::exceptions::{PyRuntimeError, PyValueError};
use pyo3::intern;
use pyo3::prelude::*;
use seedbed_contract::ready::fingerprint;
use seedbed_contract::ready::votes::{ONE_VOTE_PER_TERM, Votes};
use seedbed_contract::{Findings, NodeId, Observation, RunEvent, Time, View};
use seedbed_core_crdt::{Operations, SyncJudge, judge};
use seedbed_library::library::Reply;
use seedbed_library::opaque::{Measure, Notice, Onlooker, Opaque, Request, Timing};
use seedbed_runner::registry::guests::DebuggerStop;
use serde::Deserialize;

use crate::claims::show_key;
use crate::class::Setup;
use crate::interpreter::call;
use crate::names::interned;
use crate::node::command_in_python;
use crate::rules::vote_in;
use crate::scope::{NOTES, STEP, VIEW};
use crate::stopwatches::Stopwatches;
use crate::sync_protocol::InView;
use crate::values::{Envelope, decode, decode_data, encode_for_comparison, encode_state};

/// Where `replay --pdb` stops.
pub(crate) static DEBUGGER_STOP: OnceLock<DebuggerStop> = OnceLock::new();

const MEMORY_IS_NO_DATA: &str = "the probe's memory has parts that are not data, such as a closure, so a search would take \
                                 different states for the same and miss a violation: let its method `memory` return plain values";

/// The methods that a probe has. Other events cost nothing.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct ProbeMethods {
    on_sent: bool,
    on_notice: bool,
    on_command: bool,
    on_reply: bool,
    on_refusal: bool,
    on_up: bool,
    on_down: bool,
    on_links: bool,
    on_healed: bool,
}

impl ProbeMethods {
    #[inline]
    const fn want(self, what: &Observation<'_, Opaque>) -> bool {
        match what {
            Observation::Sent { .. } => self.on_sent,
            Observation::Notice { notice, .. } => self.on_notice && matches!(notice, Notice::Data(_)),
            Observation::Command { .. } => self.on_command,
            Observation::Reply { reply: Reply::Data(_), .. } => self.on_reply,
            Observation::Reply { .. } => self.on_refusal,
            Observation::Up { .. } => self.on_up,
            Observation::Down { .. } => self.on_down,
            Observation::Links => self.on_links,
            Observation::Healed => self.on_healed,
            Observation::End => true,
            _ => false,
        }
    }
}

/// What a probe has found during a call. The findings get it afterwards, because they may panic.
pub(crate) enum Note {
    Measure { metric: &'static str, measure: Measure },
    Violation { check: &'static str, why: String },
    Case { check: &'static str },
    Timing { metric: &'static str, timing: Timing, key: u64 },
    NotJudged { check: &'static str, reason: String },
    Span { node: NodeId, state: &'static str, from: Time, to: Time },
}

pub(crate) fn note(note: Note) -> PyResult<()> {
    if !NOTES.is_set() {
        return Err(PyRuntimeError::new_err(
            "only a handler, a task or a method of the probe can feed metrics and checks",
        ));
    }
    NOTES.with(|notes| notes.push(note));
    Ok(())
}

/// Gives a metric a value. `how` is the name of a variant of [`Measure`], in lower case.
#[pyfunction]
pub(crate) fn measure(metric: &str, how: &str, value: &Bound<'_, PyAny>) -> PyResult<()> {
    if crate::policy::measure(metric, how, value)? {
        return Ok(());
    }
    let bits = || match value.extract::<f64>()? {
        number if number.is_finite() => Ok(number.to_bits()),
        number => Err(PyValueError::new_err(format!("the metric `{metric}` cannot take {number}"))),
    };
    let measure = match how {
        "number" => Measure::Number(bits()?),
        "add" => Measure::Add(bits()?),
        "sample" => Measure::Sample(bits()?),
        "unfinished" => Measure::Unfinished(bits()?),
        "series" => Measure::Series(bits()?),
        _ => Measure::Word(value.extract()?),
    };
    let metric = interned(metric);
    if !STEP.is_set() {
        return note(Note::Measure { metric, measure });
    }
    STEP.with(|step| step.io.request(Request::Notify(Notice::Measures { metric: metric.into(), measure })));
    Ok(())
}

/// Reports a violation of a check.
#[pyfunction]
pub(crate) fn violate(check: &str, why: String) -> PyResult<()> {
    let check = interned(check);
    if !STEP.is_set() {
        return note(Note::Violation { check, why });
    }
    STEP.with(|step| step.io.request(Request::Notify(Notice::Violates { check: check.into(), why })));
    Ok(())
}

/// Counts one occasion on which a check could have failed. Outside of a step and a probe, nobody counts.
#[pyfunction]
pub(crate) fn count_case(check: &str) {
    let check = interned(check);
    if STEP.is_set() {
        STEP.with(|step| step.io.count_case(check));
    } else if NOTES.is_set() {
        NOTES.with(|notes| notes.push(Note::Case { check }));
    }
}

/// Says that this run cannot judge a check.
#[pyfunction]
pub(crate) fn not_judged(check: &str, reason: String) -> PyResult<()> {
    let check = interned(check);
    if !STEP.is_set() {
        return note(Note::NotJudged { check, reason });
    }
    STEP.with(|step| step.io.request(Request::Notify(Notice::NotJudged { check: check.into(), reason })));
    Ok(())
}

/// Begins or ends a duration. `how` is the name of a method of `seedbed.Stopwatch`.
#[pyfunction]
pub(crate) fn time(metric: &str, how: &str, key: &Bound<'_, PyAny>) -> PyResult<()> {
    let timing = match how {
        "begin" => Timing::Begin,
        "end" => Timing::End,
        "give_up" => Timing::GiveUp,
        _ => Timing::Cancel,
    };
    let metric = interned(metric);
    let node = STEP.is_set().then(|| STEP.with(|step| step.io.me.0));
    // Numbers keep their order, which is that of the censored values in the results.
    let key = match key.extract::<u64>() {
        Ok(number) => number,
        Err(_) if key.is_none() => fingerprint(&node),
        Err(_) => fingerprint(&encode_for_comparison(key)?),
    };
    if node.is_none() {
        return note(Note::Timing { metric, timing, key });
    }
    STEP.with(|step| step.io.request(Request::Notify(Notice::Times { metric: metric.into(), timing, key })));
    Ok(())
}

pub(crate) struct PythonProbe {
    setup: Arc<Setup>,
    /// A `seedbed.View`, whose attribute `probe` is the user's object.
    view: Arc<Py<PyAny>>,
    stopwatches: Stopwatches,
    /// The first reason for each check that the probe cannot judge.
    not_judged: BTreeMap<&'static str, String>,
    /// The cases that the probe has counted for each check.
    cases: BTreeMap<&'static str, u64>,
    votes: Option<Votes>,
    sync: Option<Box<SyncJudge>>,
}

impl PythonProbe {
    pub(crate) fn new(setup: Arc<Setup>, nodes: u32) -> Self {
        let view = call(
            &setup.class.source,
            || "the probe is made".into(),
            |py| Ok(setup.in_python(py)?.call_method0("view")?.unbind()),
        );
        let class = &setup.class;
        let sync = class.is_sync().then(|| {
            let operations = class.operations();
            Box::new(SyncJudge::new(
                nodes,
                class.model(),
                operations.has_unordered_reads || operations.has_model_of_sets(),
                &class.own_metrics(),
            ))
        });
        Self {
            sync,
            votes: setup.class.has_ready_check(ONE_VOTE_PER_TERM).then(Votes::default),
            setup,
            view: Arc::new(view),
            stopwatches: Stopwatches::default(),
            not_judged: BTreeMap::new(),
            cases: BTreeMap::new(),
        }
    }

    fn show(&self, what: &Observation<'_, Opaque>, py: Python<'_>) -> PyResult<()> {
        let view = self.view.bind(py);
        let probe = view.getattr(intern!(py, "probe"))?;
        match *what {
            Observation::Sent { from, to, message } => {
                let message = decode(py, Envelope::open(message.as_ref()).1)?;
                probe.call_method1(intern!(py, "on_sent"), (view, from.0, to.0, message))
            }
            Observation::Notice { node, notice: Notice::Data(notice) } => {
                probe.call_method1(intern!(py, "on_notice"), (view, node.0, decode(py, notice.as_ref())?))
            }
            Observation::Notice { .. } => return Ok(()),
            Observation::Command { node, id, command } => probe.call_method1(
                intern!(py, "on_command"),
                (view, node.0, id.0, command_in_python(py, command)?),
            ),
            Observation::Reply { node, id, reply: Reply::Data(reply) } => probe.call_method1(
                intern!(py, "on_reply"),
                (view, node.0, id.0, decode_data(py, &reply.value())?),
            ),
            Observation::Reply { node, id, .. } => probe.call_method1("on_refusal", (view, node.0, id.0)),
            Observation::Up { node, life } => probe.call_method1("on_up", (view, node.0, life.0)),
            Observation::Down { node } => probe.call_method1("on_down", (view, node.0)),
            Observation::Links => probe.call_method1("on_links", (view,)),
            Observation::Healed => probe.call_method1("on_healed", (view,)),
            Observation::End => self.setup.class.source.bind(py).call_method1("end_of_run", (view,)),
            _ => unreachable!("a class has no method for any other observation"),
        }
        .map(drop)
    }

    fn call<T>(&self, seen: &dyn View<Opaque>, what: &str, act: impl FnOnce(Python<'_>) -> PyResult<T>) -> T {
        call(&self.setup.class.source, || format!("the probe {what}"), |py| VIEW.set(seen, || act(py)))
    }

    /// Opens the debugger, unless it has been open already.
    #[cold]
    fn debug(&self, seen: &dyn View<Opaque>) {
        self.call(seen, "is in the debugger", |py| {
            py.import("seedbed._debugging")?.call_method1("stop_with_view", (self.view.bind(py),)).map(drop)
        });
    }
}

/// Completes the words "when the probe ...".
const fn occasion(what: &Observation<'_, Opaque>) -> &'static str {
    match what {
        Observation::Sent { .. } => "sees a message",
        Observation::Notice { .. } => "sees a notice",
        Observation::Command { .. } => "sees a command",
        Observation::Reply { .. } => "sees a reply",
        Observation::Up { .. } => "sees a node start",
        Observation::Down { .. } => "sees a node stop",
        Observation::Links => "sees links change",
        Observation::Healed => "sees the run heal",
        Observation::End => "sees the run end",
        _ => "observes the run",
    }
}

fn agreed_key(notice: &Notice) -> Option<u64> {
    match notice {
        Notice::Agrees { key, .. } => Some(*key),
        Notice::WithText { notice, .. } => agreed_key(notice),
        _ => None,
    }
}

impl Onlooker for PythonProbe {
    fn observe(&mut self, what: &Observation<'_, Opaque>, seen: &dyn View<Opaque>, findings: &mut Findings) {
        if let Observation::Notice { node, notice: &Notice::Times { metric, timing, key } } = *what {
            self.stopwatches.of(metric.as_str()).take(timing, key, Some(node), seen.now(), findings);
        }
        if let (Some(votes), Observation::Sent { from, to, message }) = (&mut self.votes, what) {
            let source = &self.setup.class.source;
            let occasion = || format!("`vote_in` gets the message {message:?}");
            if let Some(vote) = call(source, occasion, |py| vote_in(source.bind(py), message.as_ref())) {
                votes.note(*from, *to, vote, seen.now(), findings);
            }
        }
        if let Some(sync) = &mut self.sync {
            sync.observe(what, &InView { class: &self.setup.class, view: seen }, findings);
        }
        if self.setup.class.probe_methods.want(what) {
            let mut notes = Vec::new();
            self.call(seen, occasion(what), |py| NOTES.set(&mut notes, || self.show(what, py)));
            for note in notes {
                match note {
                    Note::Measure { metric, measure } => measure.note(metric, seen.now(), findings),
                    Note::Violation { check, why } => findings.violation(check, seen.now(), || why),
                    Note::Case { check } => *self.cases.entry(check).or_default() += 1,
                    Note::Timing { metric, timing, key } => {
                        self.stopwatches.of(metric).take(timing, key, None, seen.now(), findings);
                    }
                    Note::NotJudged { check, reason } => _ = self.not_judged.entry(check).or_insert(reason),
                    Note::Span { node, state, from, to } => findings.span(node, state, from, to),
                }
            }
        }
        // The built-in checks have just judged such a notice.
        if let Observation::Notice { notice, .. } = what
            && let Some(key) = agreed_key(notice)
            && let Some(violation) = findings.violations.last_mut()
        {
            show_key(key, &mut violation.message);
        }
        if let Some(stop) = DEBUGGER_STOP.get() {
            // The end of a warm-up looks like that of the run.
            let is_end = matches!(what, Observation::End) && stop.at.is_none_or(|at| at <= seen.now());
            if is_end || findings.violated.contains_key(stop.check.as_str()) {
                self.debug(seen);
            }
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, Opaque>, view: &dyn View<Opaque>, findings: &mut Findings) {
        let Some(sync) = &mut self.sync else { return };
        sync.on_event(&event);
        if let RunEvent::Stepped { node } = event {
            InView { class: &self.setup.class, view }.report_step(node, sync, findings);
        }
    }

    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<Opaque>,
    ) -> Option<bool> {
        let sync = self.sync.as_mut().filter(|_| condition == judge::CONVERGED.name)?;
        Some(sync.has_converged_again(stepped, &InView { class: &self.setup.class, view }))
    }

    fn warnings(&self) -> Vec<String> {
        self.sync.as_ref().map_or_else(Vec::new, |sync| sync.warnings())
    }

    fn holds(&self, condition: &str, seen: &dyn View<Opaque>) -> bool {
        if let Some(sync) = self.sync.as_ref().filter(|_| condition == judge::CONVERGED.name) {
            return sync.has_converged(&InView { class: &self.setup.class, view: seen });
        }
        let holds = self.call(seen, "judges a condition", |py| {
            let source = self.setup.class.source.bind(py);
            source.call_method1(intern!(py, "holds"), (condition, self.view.bind(py)))?.is_truthy()
        });
        let is_due =
            |stop: &DebuggerStop| stop.check == condition && stop.at.is_some_and(|at| at <= seen.now());
        if !holds && DEBUGGER_STOP.get().is_some_and(is_due) {
            self.debug(seen);
        }
        holds
    }

    fn not_judged(&self, check: &str, _: &dyn View<Opaque>) -> Option<String> {
        self.not_judged.get(check).cloned().or_else(|| self.sync.as_ref()?.not_judged(check))
    }

    fn cases(&self, check: &str) -> Option<u64> {
        if let Some(votes) = self.votes.as_ref().filter(|_| check == ONE_VOTE_PER_TERM.name) {
            return Some(votes.cases());
        }
        if let Some(cases) = self.sync.as_ref().and_then(|sync| sync.cases(check)) {
            return Some(cases);
        }
        self.cases.get(check).copied().or_else(|| self.setup.class.counts(check).then_some(0))
    }

    fn memory(&self, hasher: &mut dyn Hasher) {
        self.votes.iter().for_each(|votes| votes.memory(hasher));
        if self.setup.class.has_probe {
            let memory = call(
                &self.setup.class.source,
                || "the probe tells its memory".into(),
                |py| {
                    let memory = encode_state(&self.view.bind(py).getattr("probe")?.call_method0("memory")?)?;
                    if memory.is_whole { Ok(memory) } else { Err(PyValueError::new_err(MEMORY_IS_NO_DATA)) }
                },
            );
            hasher.write(&memory.bytes);
        }
    }

    fn copy(&self) -> Box<dyn Onlooker> {
        let view = match self.setup.class.has_probe {
            false => self.view.clone(),
            true => Arc::new(call(
                &self.setup.class.source,
                || "the probe is copied".into(),
                |py| self.view.call_method0(py, "_copy"),
            )),
        };
        Box::new(Self {
            setup: self.setup.clone(),
            view,
            stopwatches: self.stopwatches.clone(),
            not_judged: self.not_judged.clone(),
            cases: self.cases.clone(),
            votes: self.votes.clone(),
            sync: self.sync.clone(),
        })
    }
}
