//! The same workload for a custom CRDT, which has one object for each field of each document. Equal seeds give equal updates.

use seedbed_contract::Dice;
use seedbed_contract::popularity::Popularity;
use seedbed_contract::settings::{Node, Probability, Problem, Problems, Setting, Shape, Value};

use super::copies::WriteCopies;
use super::field::{Field, FieldChange};
use super::{draw_ask, draw_document};
use crate::replica::{Ask, Load};

/// The keys of `[workload.command]`, as far as they have a meaning for single fields.
#[derive(Clone, Debug)]
pub struct FieldWorkload {
    load: Load,
    field: Field,
    popularity: Option<Popularity>,
}

/// A command of a client.
#[derive(Debug)]
pub struct FieldCommand {
    /// Numbers the fields of all documents.
    pub key: u64,
    /// `None` for a read.
    pub change: Option<FieldChange>,
}

impl Setting for FieldWorkload {
    fn shape() -> Shape {
        Load::shape()
    }

    fn read(node: &Node, problems: &mut Problems) -> Option<Self> {
        let load = Load::read(&super::shares::fitted(node), problems)?;
        let Some(field) = load.field else {
            let problem = Problem::new(
                node.span,
                "these keys are those of `documents`, and a CRDT takes them only with `field`",
            );
            problems.push(problem.help(
                "set `field` to \"counter\", \"set\", \"register\" or \"multi-value\", or remove `command`",
            ));
            return None;
        };
        let unsupported = [
            ("puts", load.puts != Probability::NEVER, "write `puts = 0.0`"),
            ("deletes", load.deletes != Probability::NEVER, "remove the key"),
            ("script", !load.script.is_empty(), "remove the key"),
            ("write_copies", load.write_copies != WriteCopies::Named(1), "remove the key"),
            ("read_copies", load.read_copies > 1, "remove the key"),
        ];
        if let Some((key, _, help)) = unsupported.into_iter().find(|(_, is_used, _)| *is_used) {
            let span = node.table().and_then(|table| table.find(key)).unwrap_or(node).span;
            problems.push(
                Problem::new(
                    span,
                    format!(
                        "a CRDT takes only updates and reads at one replica, so it cannot follow `{key}`"
                    ),
                )
                .help(help),
            );
            return None;
        }
        let popularity = (load.zipf > 0.0).then(|| Popularity::new(load.documents, load.zipf));
        Some(Self { load, field, popularity })
    }

    fn write(&self) -> Option<Value> {
        self.load.write()
    }
}

impl FieldWorkload {
    /// The number of fields of a document.
    #[must_use]
    pub const fn fields(&self) -> u32 {
        self.load.fields
    }

    /// One change of each form that it draws.
    #[must_use]
    pub fn examples(&self) -> Vec<FieldChange> {
        match self.field {
            Field::Register | Field::MultiValue => vec![FieldChange::Write("text".into())],
            Field::Counter => vec![FieldChange::Increment(1)],
            Field::Set => vec![FieldChange::Add("text".into()), FieldChange::Remove("text".into())],
        }
    }

    /// The next command, with the same draws as for `documents`. A read is of the first field.
    pub fn draw(&self, dice: &mut Dice<'_>) -> FieldCommand {
        let load = &self.load;
        let first = draw_document(load, self.popularity.as_ref(), dice) * u64::from(load.fields);
        if draw_ask(load, dice) != Ask::Update {
            return FieldCommand { key: first, change: None };
        }
        FieldCommand {
            key: first + dice.below(load.fields.into()),
            change: Some(self.field.change(load.bytes, dice)),
        }
    }
}
