//! A state-based CRDT. The manual is `docs/cores/crdts.md`.

use std::collections::BTreeSet;

use seedbed::contract::Time;
use seedbed_core_crdt::models::{Model, SetOperation, add_wins_set};
use seedbed_core_crdt::{Crdt, Origin};
use serde::{Deserialize, Serialize};

/// An observed-remove set: a removal cancels the additions that it has seen.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub(crate) struct MyAlgorithm {
    added: BTreeSet<Addition>,
    removed: BTreeSet<Addition>,
}

#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
struct Addition {
    element: String,
    writer: u64,
    time: Time,
}

impl Crdt for MyAlgorithm {
    const MODEL: Option<Model<Self>> = Some(add_wins_set);
    type Operation = SetOperation;
    type Value = BTreeSet<String>;

    fn update(&mut self, operation: SetOperation, origin: Origin) {
        match operation {
            SetOperation::Add(element) => {
                self.added.insert(Addition { element, writer: origin.writer, time: origin.time });
            }
            SetOperation::Remove(element) => {
                self.removed
                    .extend(self.added.iter().filter(|addition| addition.element == element).cloned());
            }
        }
    }

    fn merge(&mut self, other: Self) {
        self.added.extend(other.added);
        self.removed.extend(other.removed);
    }

    fn read(&self) -> BTreeSet<String> {
        self.added.difference(&self.removed).map(|addition| addition.element.clone()).collect()
    }
}
