//! The probe of opaque nodes: it takes their measurements, and passes all events on to the guest's own probe.

use std::collections::BTreeMap;
use std::hash::Hasher;

use seedbed_contract::leadership::conditions::{NO_TWO_LEASES, TERMS_NEVER_GO_BACK};
use seedbed_contract::ready::{
    AGREEMENT, LINEARIZABLE, NO_GAPS, ONE_LEADER_PER_TERM, SAME_ENTRIES, STORED_BY_MAJORITY,
};
use seedbed_contract::{
    Check, Findings, NodeId, Observation, Probe, RunEvent, Time, View, unknown_condition,
};
use seedbed_runner::common::remarks::note_uncounted;
use serde::{Deserialize, Serialize};

use super::node::Config;
use super::{Notice, Opaque};

/// The runner counts the cases of these checks.
pub const READY_CHECKS: [Check; 8] = [
    ONE_LEADER_PER_TERM,
    SAME_ENTRIES,
    AGREEMENT,
    NO_GAPS,
    LINEARIZABLE,
    STORED_BY_MAJORITY,
    TERMS_NEVER_GO_BACK,
    NO_TWO_LEASES,
];

/// The probe of a guest. The methods mean what those of [`Probe`] mean.
pub trait Onlooker: Send {
    /// Handles one event.
    fn observe(&mut self, what: &Observation<'_, Opaque>, view: &dyn View<Opaque>, findings: &mut Findings);
    /// Handles steps and pauses.
    fn on_event(&mut self, event: RunEvent<'_, Opaque>, view: &dyn View<Opaque>, findings: &mut Findings) {
        let _ = (event, view, findings);
    }
    /// Whether a condition holds at this moment.
    fn holds(&self, condition: &str, view: &dyn View<Opaque>) -> bool;
    /// The same, from what has changed.
    #[doc(hidden)]
    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<Opaque>,
    ) -> Option<bool> {
        let _ = (condition, stepped, view);
        None
    }
    /// What a reader of the results should know.
    #[doc(hidden)]
    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }
    /// Why this run could not judge a check.
    fn not_judged(&self, check: &str, view: &dyn View<Opaque>) -> Option<String> {
        let _ = (check, view);
        None
    }
    /// How often a check could have failed, besides the cases that the nodes have counted.
    fn cases(&self, check: &str) -> Option<u64> {
        let _ = check;
        None
    }
    /// Hashes what later verdicts depend on.
    fn memory(&self, hasher: &mut dyn Hasher);
    /// A copy, for a copy of the world.
    fn copy(&self) -> Box<dyn Onlooker>;
}

/// A value for a metric. Each variant stands for the method of [`Findings`] with its name. Numbers are the bits of an `f64`.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[expect(missing_docs, reason = "`Findings` describes each")]
pub enum Measure {
    Number(u64),
    Add(u64),
    Sample(u64),
    Unfinished(u64),
    Series(u64),
    Word(String),
}

impl Measure {
    /// Puts the value into the findings of a run.
    pub fn note(&self, metric: &'static str, now: Time, findings: &mut Findings) {
        match *self {
            Self::Number(bits) => findings.number(metric, f64::from_bits(bits)),
            Self::Add(bits) => findings.add(metric, f64::from_bits(bits)),
            Self::Sample(bits) => findings.sample(metric, f64::from_bits(bits)),
            Self::Unfinished(bits) => findings.unfinished(metric, f64::from_bits(bits)),
            Self::Series(bits) => findings.series(metric, now, f64::from_bits(bits)),
            Self::Word(ref word) => findings.word(metric, word),
        }
    }
}

impl std::fmt::Display for Measure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match *self {
            Self::Number(bits) | Self::Sample(bits) | Self::Series(bits) => {
                write!(f, "is {}", f64::from_bits(bits))
            }
            Self::Add(bits) => write!(f, "grows by {}", f64::from_bits(bits)),
            Self::Unfinished(bits) => write!(f, "is at least {}", f64::from_bits(bits)),
            Self::Word(ref word) => write!(f, "is {word:?}"),
        }
    }
}

/// The [`Probe`] of [`Opaque`]. A library has no onlooker.
#[expect(missing_debug_implementations, reason = "it holds the probe of a guest")]
pub struct OpaqueProbe {
    onlooker: Option<Box<dyn Onlooker>>,
    /// The first reason for each check that a node could not judge.
    not_judged: BTreeMap<&'static str, String>,
    /// The cases that the nodes have counted, for each check that is not built in.
    cases: BTreeMap<&'static str, u64>,
    /// False in `seedbed explore`, where the cases of the nodes stay unknown.
    sees_steps: bool,
}

impl Clone for OpaqueProbe {
    fn clone(&self) -> Self {
        Self {
            onlooker: self.onlooker.as_deref().map(Onlooker::copy),
            not_judged: self.not_judged.clone(),
            cases: self.cases.clone(),
            sees_steps: self.sees_steps,
        }
    }
}

impl Probe<Opaque> for OpaqueProbe {
    fn new(config: &Config, nodes: u32) -> Self {
        let own_checks =
            config.program.description.checks.iter().filter(|check| !READY_CHECKS.contains(check));
        Self {
            onlooker: config.program.configured.onlooker(nodes),
            not_judged: BTreeMap::new(),
            cases: own_checks.map(|check| (check.name, 0)).collect(),
            sees_steps: false,
        }
    }

    fn is_measurement(notice: &Notice) -> bool {
        matches!(notice, Notice::Measures { .. } | Notice::Times { .. })
    }

    #[inline]
    fn observe(&mut self, what: Observation<'_, Opaque>, view: &dyn View<Opaque>, findings: &mut Findings) {
        if let Observation::Notice { notice: Notice::Measures { metric, measure }, .. } = what {
            measure.note(metric.0, view.now(), findings);
        } else if let Observation::Notice { notice: Notice::NotJudged { check, reason }, .. } = what {
            self.not_judged.entry(check.0).or_insert_with(|| reason.clone());
        } else if let Some(onlooker) = &mut self.onlooker {
            onlooker.observe(&what, view, findings);
        }
        if matches!(what, Observation::End) && self.sees_steps {
            let uncounted = self.cases.keys().copied().filter(|check| self.cases(check).is_none());
            note_uncounted(findings, &uncounted.collect::<Vec<_>>());
        }
    }

    #[inline]
    fn on_event(&mut self, event: RunEvent<'_, Opaque>, view: &dyn View<Opaque>, findings: &mut Findings) {
        if let Some(onlooker) = &mut self.onlooker {
            onlooker.on_event(event, view, findings);
        }
        match event {
            RunEvent::Began { .. } => self.sees_steps = true,
            RunEvent::Stepped { node } if !self.cases.is_empty() => {
                for (check, count) in view.state(node).iter().flat_map(|state| &state.shown().cases) {
                    self.cases.entry(check).and_modify(|sum| *sum += count);
                }
            }
            _ => {}
        }
    }

    /// Code that reports only violations counts nothing, so 0 cases are certain only if the onlooker says so.
    fn cases(&self, check: &str) -> Option<u64> {
        let of_onlooker = self.onlooker.as_ref().and_then(|onlooker| onlooker.cases(check));
        match self.cases.get(check) {
            Some(_) if !self.sees_steps => None,
            None | Some(0) => of_onlooker,
            Some(of_nodes) => Some(of_nodes + of_onlooker.unwrap_or(0)),
        }
    }

    fn holds(&self, condition: &str, view: &dyn View<Opaque>) -> bool {
        self.onlooker.as_ref().map_or_else(|| unknown_condition(condition), |it| it.holds(condition, view))
    }

    fn holds_again(
        &mut self,
        condition: &str,
        stepped: Option<&[NodeId]>,
        view: &dyn View<Opaque>,
    ) -> Option<bool> {
        self.onlooker.as_mut()?.holds_again(condition, stepped, view)
    }

    fn warnings(&self) -> Vec<String> {
        self.onlooker.as_ref().map_or_else(Vec::new, |onlooker| onlooker.warnings())
    }

    fn not_judged(&self, check: &str, view: &dyn View<Opaque>) -> Option<String> {
        self.not_judged.get(check).cloned().or_else(|| self.onlooker.as_ref()?.not_judged(check, view))
    }

    fn memory(&self, hasher: &mut dyn Hasher) {
        self.onlooker.iter().for_each(|onlooker| onlooker.memory(hasher));
    }
}
