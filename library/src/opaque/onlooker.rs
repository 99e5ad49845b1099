//! The probe of opaque nodes: it takes their measurements, and passes all events on to the guest's own probe.

use std::collections::BTreeMap;
use std::hash::Hasher;

use seedbed_contract::{Findings, Observation, Probe, Time, View, unknown_condition};
use serde::{Deserialize, Serialize};

use super::node::Config;
use super::{Notice, Opaque};

/// The probe of a guest. The methods mean what those of [`Probe`] mean.
pub trait Onlooker: Send {
    /// Handles one event.
    fn observe(&mut self, what: &Observation<'_, Opaque>, view: &dyn View<Opaque>, findings: &mut Findings);
    /// Whether a condition holds at this moment.
    fn holds(&self, condition: &str, view: &dyn View<Opaque>) -> bool;
    /// Why this run could not judge a check.
    fn not_judged(&self, check: &str, view: &dyn View<Opaque>) -> Option<String> {
        let _ = (check, view);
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
}

impl Clone for OpaqueProbe {
    fn clone(&self) -> Self {
        Self { onlooker: self.onlooker.as_deref().map(Onlooker::copy), not_judged: self.not_judged.clone() }
    }
}

impl Probe<Opaque> for OpaqueProbe {
    fn new(config: &Config, nodes: u32) -> Self {
        Self { onlooker: config.program.configured.onlooker(nodes), not_judged: BTreeMap::new() }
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
    }

    fn holds(&self, condition: &str, view: &dyn View<Opaque>) -> bool {
        self.onlooker.as_ref().map_or_else(|| unknown_condition(condition), |it| it.holds(condition, view))
    }

    fn not_judged(&self, check: &str, view: &dyn View<Opaque>) -> Option<String> {
        self.not_judged.get(check).cloned().or_else(|| self.onlooker.as_ref()?.not_judged(check, view))
    }

    fn memory(&self, hasher: &mut dyn Hasher) {
        self.onlooker.iter().for_each(|onlooker| onlooker.memory(hasher));
    }
}
