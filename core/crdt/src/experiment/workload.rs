//! The commands of clients: those of `documents`, or else the type's own operations.

use std::sync::Arc;

use seedbed_contract::settings::{Node, Problem, Problems, Setting, Shape, Span, Value};
use seedbed_contract::{Dice, Turn, settings};
use seedbed_core_documents::{FieldChange, FieldCommand, FieldWorkload};

use crate::data_type::{ModelKind, Operations};
use crate::messages::{Command, Json};
use crate::sequence;

/// With few elements, concurrent operations often meet.
const ELEMENTS: [&str; 3] = ["a", "b", "c"];
const INCREMENT_MAX: u64 = 3;
const ONE_READ_IN: u64 = 10;

settings! {
    /// The operations of the type itself.
    struct OwnWorkload {
        /// Without the other keys: the number of objects on which clients carry out the type's own operations.
        keys: u64 = 1, in 1..=10_000_000;
    }
}

/// The keys of `[workload.command]`.
#[derive(Clone, Default)]
#[expect(missing_debug_implementations, reason = "it holds the user's type")]
pub struct Load {
    of_documents: Option<FieldWorkload>,
    own: Option<OwnWorkload>,
    /// `None` until the load is fitted to a configuration.
    data_type: Option<Arc<dyn Operations>>,
    nodes: u32,
}

impl Setting for Load {
    fn shape() -> Shape {
        let mut shape = FieldWorkload::shape();
        if let (Shape::Table(all), Shape::Table(own)) = (&mut shape, OwnWorkload::shape()) {
            all.plain.extend(own.plain);
        }
        shape
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        if node.table().is_some_and(|table| table.entries().is_empty()) {
            return Some(Self::default());
        }
        if let Some(table) = node.table()
            && let Some(keys) = table.find("keys")
        {
            if table.entries().len() > 1 {
                let problem =
                    Problem::new(keys.span, "`keys` cannot be combined with the workload of `documents`");
                problems.push(problem.help("with `field`, write `documents` instead"));
                return None;
            }
            return Some(Self { own: Some(OwnWorkload::read(node, problems)?), ..Self::default() });
        }
        Some(Self { of_documents: Some(FieldWorkload::read(node, problems)?), ..Self::default() })
    }

    fn write(&self) -> Option<Value> {
        match &self.own {
            Some(own) => own.write(),
            None => self.of_documents.as_ref()?.write(),
        }
    }
}

impl Load {
    /// Says so if the type does not take the operations of the workload.
    pub fn mismatch(&self, data_type: &dyn Operations) -> Option<Problem> {
        let foreign =
            self.of_documents.as_ref()?.examples().iter().map(Json::of).find(|it| !data_type.takes(it))?;
        let problem =
            Problem::new(Span::default(), format!("the type does not take operations such as {foreign:?}"));
        Some(
            problem
                .help("choose the `field` of the type, or declare its operations: see docs/cores/crdts.md"),
        )
    }

    /// Whether the type decides on the operations, and not the workload of `documents`.
    #[must_use]
    pub const fn is_of_type(&self) -> bool {
        self.of_documents.is_none()
    }

    /// A read of `documents` has all fields of its document, and each of these is an object here.
    #[must_use]
    pub fn keys_per_read(&self) -> u32 {
        self.of_documents.as_ref().map_or(1, FieldWorkload::fields)
    }

    pub(crate) fn fit(&mut self, data_type: Arc<dyn Operations>, nodes: u32) {
        (self.data_type, self.nodes) = (Some(data_type), nodes);
    }

    pub(crate) fn command(&self, turn: Turn, dice: &mut Dice<'_>) -> Option<Command> {
        Some(self.command_of(self.data_type.as_deref()?, self.nodes, turn, dice))
    }

    /// The next command of a client of this type.
    pub fn command_of(
        &self,
        data_type: &dyn Operations,
        nodes: u32,
        turn: Turn,
        dice: &mut Dice<'_>,
    ) -> Command {
        if let Some(workload) = &self.of_documents {
            let FieldCommand { key, change } = workload.draw(dice);
            return change.map_or(Command::Read { key }, |change| Command::Update {
                key,
                operation: Json::of(&change),
            });
        }
        // A single key needs no draw.
        let key = self.own.as_ref().filter(|own| own.keys > 1).map_or(0, |own| dice.below(own.keys));
        if dice.chance(1, ONE_READ_IN) {
            return Command::Read { key };
        }
        let operation =
            data_type.draw(turn, nodes, dice).unwrap_or_else(|| usual_operation(data_type, turn, dice));
        Command::Update { key, operation }
    }
}

fn usual_operation(data_type: &dyn Operations, turn: Turn, dice: &mut Dice<'_>) -> Json {
    if data_type.model() == ModelKind::Sequence {
        return sequence::draw(turn, dice);
    }
    let element = ELEMENTS[dice.below(ELEMENTS.len() as u64) as usize];
    let all = [
        FieldChange::Add(element.into()),
        FieldChange::Remove(element.into()),
        FieldChange::Increment(1 + dice.below(INCREMENT_MAX)),
        FieldChange::Write(format!("v{}", turn.number)),
    ];
    let mut taken: Vec<Json> =
        all.iter().map(Json::of).filter(|operation| data_type.takes(operation)).collect();
    assert!(
        !taken.is_empty(),
        "the CRDT takes no operation of a counter, a set or a register, and its `draw` gives none"
    );
    taken.swap_remove(dice.below(taken.len() as u64) as usize)
}
