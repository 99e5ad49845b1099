//! The kinds of conflicts in a history. A property that never draws one of them says nothing about it.

use seedbed_core_documents::Deletes;

use super::fields::{Effect, Fact, Value};
use super::{History, Kind, Write};
use crate::operations::is_within;
use crate::situations::Situations;

const TWO_CREATIONS: &str = "two replicas create the same name";
const PUT_AND_PATCH: &str = "a put and a patch are concurrent";
const DELETION_WINS: &str = "a deletion wins over a concurrent update";
const DELETION_YIELDS: &str = "a deletion yields to a concurrent update";
const TWO_VALUES: &str = "two replicas write the same register";
const VALUE_AND_REMOVAL: &str = "one replica writes a register, and another one removes it";
const OBJECT_AND_MEMBER: &str = "one replica replaces an object, and another one writes into it";
const TWO_COUNTS: &str = "two replicas change the same counter";
const COUNT_AND_RESET: &str = "one replica changes a counter, and another one overwrites it";
const ADDITION_AND_REMOVAL: &str = "one replica adds an element, and another one removes it";
const TWO_SIBLINGS: &str = "two replicas write the same multi-value field";

pub(crate) const CONFLICTS: [&str; 11] = [
    TWO_CREATIONS,
    PUT_AND_PATCH,
    DELETION_WINS,
    DELETION_YIELDS,
    TWO_VALUES,
    VALUE_AND_REMOVAL,
    OBJECT_AND_MEMBER,
    TWO_COUNTS,
    COUNT_AND_RESET,
    ADDITION_AND_REMOVAL,
    TWO_SIBLINGS,
];

impl History {
    pub(crate) fn conflicts(&self) -> Situations {
        let mut conflicts = Situations::new();
        for (one, other) in self.concurrent_writes() {
            conflicts.extend(self.conflict_of_writes(one, other));
            if one.life == other.life {
                for fact in one.facts() {
                    conflicts.extend(other.facts().filter_map(|other| conflict_of_effects(fact, other)));
                }
            }
        }
        conflicts
    }

    /// Whether only the numbers of their replicas order two writes.
    pub(crate) fn has_tie(&self) -> bool {
        self.concurrent_writes().any(|(one, other)| one.stamp.time == other.stamp.time)
    }

    /// Each pair in both orders.
    fn concurrent_writes(&self) -> impl Iterator<Item = (&Write, &Write)> {
        self.writes.iter().flat_map(|(id, one)| {
            let is_concurrent = move |(other_id, other): &(_, &Write)| {
                id != *other_id && !one.past.contains(*other_id) && !other.past.contains(id)
            };
            self.writes.iter().filter(is_concurrent).map(move |(_, other)| (one, other))
        })
    }

    fn conflict_of_writes(&self, one: &Write, other: &Write) -> Option<&'static str> {
        match (one.kind, other.kind, self.deletes) {
            (Kind::Creation, Kind::Creation, _) => Some(TWO_CREATIONS),
            (Kind::Replacement, Kind::Patch, _) => Some(PUT_AND_PATCH),
            (Kind::Deletion, Kind::Patch, Deletes::Win) => Some(DELETION_WINS),
            (Kind::Deletion, Kind::Patch, Deletes::YieldToUpdates) => Some(DELETION_YIELDS),
            _ => None,
        }
    }
}

fn conflict_of_effects(one: Fact<'_>, other: Fact<'_>) -> Option<&'static str> {
    use Effect::{AddElement, AddSibling, Count, Overwrite, RemoveElement};
    if !is_within(other.path, one.path) {
        return None;
    }
    match (one.effect, other.effect) {
        (Overwrite(Value::Counter { .. }), Overwrite(Value::Counter { .. })) => Some(TWO_COUNTS),
        (Overwrite(_), Count { .. }) => Some(COUNT_AND_RESET),
        (Overwrite(Value::Json(_)), _) if one.path != other.path => Some(OBJECT_AND_MEMBER),
        (Overwrite(Value::Json(_)), Overwrite(Value::Json(_))) => Some(TWO_VALUES),
        (Overwrite(Value::Json(_)), Overwrite(Value::Absent)) => Some(VALUE_AND_REMOVAL),
        (Count { .. }, Count { .. }) => Some(TWO_COUNTS),
        (AddElement(added), RemoveElement(removed)) if added == removed => Some(ADDITION_AND_REMOVAL),
        (AddSibling(_), AddSibling(_)) => Some(TWO_SIBLINGS),
        _ => None,
    }
}
