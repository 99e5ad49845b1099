//! The checks of a CRDT, on the states that a run has really made.

use std::collections::VecDeque;
use std::sync::Arc;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Check, Findings, NodeId, Time};

use super::history::History;
use super::reads::Reads;
use crate::data_type::{DataType, ModelKind, shortened};
use crate::messages::{Object, Seen};
use crate::models::{self, Event};
use crate::replica::{Cause, Change};
use crate::sequence::{self, Insertions};

const COMMUTATIVE: Check = Check { name: "commutative", about: "merge(a, b) == merge(b, a)" };
const ASSOCIATIVE: Check =
    Check { name: "associative", about: "merge(merge(a, b), c) == merge(a, merge(b, c))" };
const IDEMPOTENT: Check = Check { name: "idempotent", about: "merge(a, a) == a" };
const INFLATIONARY: Check =
    Check { name: "inflationary", about: "merge(before, after) == after, for each update" };
pub(super) const CONVERGENT: Check =
    Check { name: "convergent", about: "replicas that have the same updates have equal states and values" };
pub(super) const NOTHING_LOST: Check = Check {
    name: "nothing-acknowledged-is-lost",
    about: "at the end, a replica that has kept its disk still has each update that it acknowledged",
};
pub(super) const MEANING: Check = Check {
    name: "meaning",
    about: "`read` returns what the model says: in the first 1,000 states of a run, in a sample of later ones, and at the end",
};

pub(crate) const CHECKS: [Check; 7] =
    [COMMUTATIVE, ASSOCIATIVE, IDEMPOTENT, INFLATIONARY, CONVERGENT, NOTHING_LOST, MEANING];

pub(super) const ORDER_HINT: &str = "\nOnly the order differs. If the lists stand for sets, declare `unordered_reads = True` in Python, or \
    `const UNORDERED_READS: bool = true` in Rust";

/// A model reads all operations of its object, so to ask it about each state of a long run would take quadratic time.
const MODELLED_IN_FULL: u64 = 1_000;
/// Later, the gap between two samples is this part of the states so far.
const SAMPLE_GAP_PART: u64 = 100;
/// The third state for associativity is one of this number of recent updates, which are the likeliest to be concurrent with a merge.
const RECENT_MAX: usize = 4;

#[derive(Clone)]
pub(super) struct Laws {
    pub(super) data_type: Arc<dyn DataType>,
    objects: OrderedMap<u64, Past>,
    pub(super) cases: OrderedMap<&'static str, u64>,
    schedule: ModelSchedule,
    pub(super) insertions: Insertions,
    /// Two replicas with equal states have read values that differ only in rounding.
    pub(super) has_unsteady_reads: bool,
}

/// Chooses the states that the model judges.
#[derive(Clone, Default)]
pub(super) struct ModelSchedule {
    states: u64,
    next_modelled: u64,
}

impl ModelSchedule {
    /// Counts a new state.
    pub(super) fn is_due(&mut self) -> bool {
        self.states += 1;
        let is_due = self.states <= MODELLED_IN_FULL || self.states >= self.next_modelled;
        if is_due {
            self.next_modelled = self.states + self.states / SAMPLE_GAP_PART;
        }
        is_due
    }
}

#[derive(Clone, Default)]
struct Past {
    history: History,
    recent: VecDeque<Object>,
}

/// A state, and what a violation calls it.
#[derive(Clone, Copy)]
struct Term<'s>(&'s str, &'s [u8]);

/// Judges the states of one object at one moment.
struct Hearing<'a> {
    data_type: &'a dyn DataType,
    history: &'a History,
    can_model: bool,
    cases: &'a mut OrderedMap<&'static str, u64>,
    findings: &'a mut Findings,
    now: Time,
    /// Completes "when ...".
    occasion: String,
    /// The updates of the states that are judged.
    seen: Arc<Seen>,
}

impl Laws {
    pub(super) fn new(data_type: Arc<dyn DataType>) -> Self {
        Self {
            data_type,
            objects: OrderedMap::new(),
            cases: OrderedMap::new(),
            schedule: ModelSchedule::default(),
            insertions: Insertions::default(),
            has_unsteady_reads: false,
        }
    }

    pub(super) fn judge(&mut self, node: NodeId, change: &Change, now: Time, findings: &mut Findings) {
        let Change { before, cause, after } = change;
        let is_modelled = after != before && self.schedule.is_due();
        let past = self.objects.entry(after.key).or_default();
        match cause {
            Cause::Update { operation, origin } => {
                if self.data_type.model() == ModelKind::Sequence {
                    self.insertions.note(after.key, operation);
                }
                let number = after.seen.of(origin.writer);
                past.history.add(
                    node,
                    Event {
                        operation: operation.clone(),
                        origin: *origin,
                        number,
                        past: models::Past::Counted(after.seen.clone()),
                    },
                );
                past.recent.truncate(RECENT_MAX - 1);
                past.recent.push_front(after.clone());
                self.hearing(after, format!("{node} updates"), now, findings).update(
                    before,
                    after,
                    is_modelled,
                );
            }
            Cause::Merge { from, received } => {
                let turn = self.cases.get(ASSOCIATIVE.name).copied().unwrap_or(0) as usize;
                let third = past.recent.get(turn % past.recent.len().max(1)).cloned();
                let mut hearing =
                    self.hearing(after, format!("{node} merges the state of {from}"), now, findings);
                hearing.merge(before, received, after, is_modelled);
                if let Some(third) = third {
                    hearing.associate(before, received, after, &third);
                }
            }
        }
    }

    /// At the end: the replica's state must have absorbed that of an update which it has acknowledged.
    pub(super) fn judge_kept(
        &mut self,
        node: NodeId,
        acknowledged: &Object,
        last: Option<&Object>,
        now: Time,
        findings: &mut Findings,
    ) {
        let mut hearing = self.hearing(acknowledged, format!("the run ends at {node}"), now, findings);
        let given = [Term("acknowledged", &acknowledged.state)];
        match last.filter(|last| last.seen.joined(&acknowledged.seen) == last.seen) {
            Some(last) => {
                let merged = hearing.merged(&last.state, &acknowledged.state);
                hearing.require_equal(
                    NOTHING_LOST,
                    Term("merge(last, acknowledged)", &merged),
                    Term("last", &last.state),
                    &given,
                );
            }
            None => hearing.violate(NOTHING_LOST, "an update is gone".into(), &given, ""),
        }
    }

    /// At the end: `twin` is the state of an earlier replica that has the same updates.
    pub(super) fn judge_last(
        &mut self,
        node: NodeId,
        object: &Object,
        twin: Option<&Object>,
        now: Time,
        findings: &mut Findings,
    ) {
        let mut hearing = self.hearing(object, format!("the run ends at {node}"), now, findings);
        let own = Term("its state", &object.state);
        if twin.is_none_or(|twin| twin.state != object.state) {
            hearing.require_meaning(own, &[]);
        }
        let Some(twin) = twin else { return };
        let other = Term("that of another replica", &twin.state);
        hearing.require_equal(CONVERGENT, own, other, &[]);
        let data_type = hearing.data_type;
        let hint = match Reads::of(data_type, &object.state, &twin.state) {
            Reads::Alike => return,
            Reads::Rounded => {
                self.has_unsteady_reads = true;
                return;
            }
            Reads::Reordered => ORDER_HINT,
            Reads::Different => "",
        };
        let [value, other_value] = [object, twin].map(|it| data_type.read(&it.state));
        let what = format!("replicas with the same updates read {value:?} and {other_value:?}");
        hearing.violate(CONVERGENT, shortened(what), &[own, other], hint);
    }

    fn hearing<'a>(
        &'a mut self,
        object: &Object,
        occasion: String,
        now: Time,
        findings: &'a mut Findings,
    ) -> Hearing<'a> {
        Hearing {
            data_type: &*self.data_type,
            history: &self.objects.entry(object.key).or_default().history,
            can_model: self.insertions.obstacle().is_none(),
            cases: &mut self.cases,
            findings,
            now,
            occasion: if object.key == 0 { occasion } else { format!("{occasion} (key {})", object.key) },
            seen: object.seen.clone(),
        }
    }
}

impl Hearing<'_> {
    fn update(&mut self, before: &Object, after: &Object, is_modelled: bool) {
        let given = [Term("before", &before.state)];
        let result = Term("after", &after.state);
        self.require_equal(
            INFLATIONARY,
            Term("merge(before, after)", &self.merged(&before.state, &after.state)),
            result,
            &given,
        );
        self.require_idempotent(&after.state);
        if is_modelled {
            self.require_meaning(result, &given);
        }
    }

    fn merge(&mut self, own: &Object, received: &Object, after: &Object, is_modelled: bool) {
        let given @ [a, b] = [Term("a", &own.state), Term("b", &received.state)];
        let result = Term("merge(a, b)", &after.state);
        self.require_equal(
            COMMUTATIVE,
            result,
            Term("merge(b, a)", &self.merged(&received.state, &own.state)),
            &given,
        );
        if after.seen == own.seen {
            self.require_equal(CONVERGENT, result, a, &[b]);
        }
        if after.seen == received.seen {
            self.require_equal(CONVERGENT, result, b, &[a]);
        }
        if after.state != own.state && after.state != received.state {
            self.require_idempotent(&after.state);
        }
        if is_modelled {
            self.require_meaning(result, &given);
        }
    }

    fn associate(mut self, own: &Object, received: &Object, after: &Object, third: &Object) {
        self.seen = self.seen.joined(&third.seen);
        let left = self.merged(&after.state, &third.state);
        let right = self.merged(&own.state, &self.merged(&received.state, &third.state));
        let given = [Term("a", &own.state), Term("b", &received.state), Term("c", &third.state)];
        self.require_equal(
            ASSOCIATIVE,
            Term("merge(merge(a, b), c)", &left),
            Term("merge(a, merge(b, c))", &right),
            &given,
        );
    }

    fn require_idempotent(&mut self, state: &[u8]) {
        self.require_equal(
            IDEMPOTENT,
            Term("merge(a, a)", &self.merged(state, state)),
            Term("a", state),
            &[],
        );
    }

    fn merged(&self, one: &[u8], other: &[u8]) -> Vec<u8> {
        self.data_type.merge(one, other).expect("the type has made this state")
    }

    fn require_equal(&mut self, check: Check, left: Term<'_>, right: Term<'_>, given: &[Term<'_>]) {
        *self.cases.entry(check.name).or_default() += 1;
        let (Term(left_name, left_state), Term(right_name, right_state)) = (left, right);
        if self.data_type.are_equal(left_state, right_state) {
            return;
        }
        let hint = match self.data_type.read(left_state) == self.data_type.read(right_state) {
            true => "\nBoth read the same. If their difference can never matter, let `==` ignore it",
            false => "",
        };
        self.violate(
            check,
            format!("{left_name} differs from {right_name}"),
            &[given, &[left, right]].concat(),
            hint,
        );
    }

    fn require_meaning(&mut self, term: Term<'_>, given: &[Term<'_>]) {
        let model = self.data_type.model();
        if model == ModelKind::None || !self.can_model {
            return;
        }
        let Some(events) = self.history.of(&self.seen) else { return };
        *self.cases.entry(MEANING.name).or_default() += 1;
        let Term(_, state) = term;
        let disagreement = match model {
            ModelKind::Sequence => sequence::compare_with_model(&self.data_type.read(state), &events),
            _ => self.data_type.compare_with_model(state, &events),
        };
        if let Some(disagreement) = disagreement {
            self.violate(MEANING, disagreement.to_string(), &[given, &[term]].concat(), "");
        }
    }

    fn violate(&mut self, check: Check, what: String, terms: &[Term<'_>], hint: &str) {
        self.findings.violation(check.name, self.now, || {
            let states: Vec<String> = terms
                .iter()
                .map(|Term(name, state)| format!("\n{name} = {}", self.data_type.describe(state)))
                .collect();
            format!(
                "{what}, when {}{}{}{hint}",
                self.occasion,
                self.history.lines(&models::Past::Counted(self.seen.clone())),
                states.concat()
            )
        });
    }
}
