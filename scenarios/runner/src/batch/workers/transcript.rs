//! Records a run step by step, to find the first value in which its repetition in another process differs.

use std::collections::BTreeMap;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{NodeId, Time};
use serde::{Deserialize, Serialize};

use crate::execution::trial::{Happening, Listener};

const RECORDED_STEPS_MAX: usize = 200_000;
const VALUE_CHARS_MAX: usize = 150;

const ADVICE: &str = "Look for `id()`, for `hash()` of objects, for a set that holds None or objects without a `__hash__` of \
                      their own, for a library with a generator or a clock in native code, for state in globals, and for files \
                      and threads.";

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum AuditExtent {
    FirstPart,
    Whole,
}

/// One process's record of an audited run: its digest and, on request, its steps.
#[derive(Default, Deserialize, Serialize)]
pub(super) struct Transcript {
    /// The run's digest, which also covers the contents of messages.
    pub(super) digest: Option<u64>,
    /// The warnings about generators that ignore the seed, if the audit comes before its run.
    pub(super) seed_warnings: Vec<String>,
    steps: Vec<RecordedStep>,
}

#[derive(Deserialize, PartialEq, Serialize)]
struct RecordedStep {
    at: Time,
    node: NodeId,
    input: String,
    effects: Vec<String>,
    /// The values of the state that the step has set or removed, by their paths.
    changes: OrderedMap<String, Option<String>>,
}

#[derive(Default)]
pub(super) struct StepRecorder {
    steps: Vec<RecordedStep>,
    input: String,
    states: OrderedMap<NodeId, BTreeMap<String, String>>,
}

impl Listener for StepRecorder {
    fn hear(&mut self, now: Time, node: NodeId, what: Happening<'_>) {
        match what {
            _ if self.steps.len() >= RECORDED_STEPS_MAX => {}
            Happening::Step(sort, _, input) => self.input = format!("the {sort} {input:?}"),
            Happening::Stepped(after) => {
                let (new, old) = (after.leaves(), self.states.remove(&node).unwrap_or_default());
                let changed = new.keys().chain(old.keys()).filter(|path| new.get(*path) != old.get(*path));
                let changes = changed.map(|path| (path.clone(), new.get(path).cloned())).collect();
                let input = std::mem::take(&mut self.input);
                self.steps.push(RecordedStep { at: now, node, input, effects: after.effects(), changes });
                self.states.insert(node, new);
            }
            _ => {}
        }
    }
}

impl Transcript {
    pub(super) fn new(digest: Option<u64>, recorder: Option<StepRecorder>) -> Self {
        Self {
            digest,
            seed_warnings: Vec::new(),
            steps: recorder.map(|recorder| recorder.steps).unwrap_or_default(),
        }
    }

    pub(super) fn describe_divergence(&self, other: &Self) -> String {
        let Some((here, there)) = self.steps.iter().zip(&other.steps).find(|(here, there)| here != there)
        else {
            return format!("No single step shows the difference. {ADVICE}");
        };
        let RecordedStep { at, node, input, .. } = here;
        let (at, input) = (at.since(Time::ZERO), truncated(input));
        format!("At {at}, {node} gets {input}, and {}. {ADVICE}", here.describe_divergence(there))
    }
}

impl RecordedStep {
    fn describe_divergence(&self, other: &Self) -> String {
        if (self.at, self.node, &self.input) != (other.at, other.node, &other.input) {
            return format!("in the other process {} gets {}", other.node, truncated(&other.input));
        }
        let paths: OrderedSet<&String> = self.changes.keys().chain(other.changes.keys()).collect();
        if let Some(path) = paths.into_iter().find(|path| self.changes.get(*path) != other.changes.get(*path))
        {
            let [here, there] = [self, other].map(|step| match step.changes.get(path) {
                Some(Some(value)) => truncated(value),
                Some(None) => "missing".into(),
                None => "unchanged".into(),
            });
            return format!("then `{path}` is {here} in one process and {there} in the other");
        }
        let equal = self.effects.iter().zip(&other.effects).take_while(|(here, there)| here == there).count();
        let [here, there] = [self, other].map(|step| {
            step.effects
                .get(equal)
                .map_or_else(|| "nothing".into(), |effect| format!("`{}`", truncated(effect)))
        });
        format!("its effect number {} is {here} in one process and {there} in the other", equal + 1)
    }
}

fn truncated(text: &str) -> String {
    match text.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.into(),
    }
}
