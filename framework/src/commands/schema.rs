//! `seedbed schema`: the scenario format as JSON Schema, for editors.

use clap::Args;
use seedbed_contract::settings::{Field, Fields, Setting, Shape};
use seedbed_runner::format::json_schema;
use seedbed_runner::run::{Entry, Registry};
use seedbed_runner::scenario::ScenarioFile;

use super::{Done, Verdict, print};

/// Print the JSON Schema of scenario files, with the parameters of all protocols, for use in editors.
#[derive(Args, Debug)]
#[command(after_help = "Example:
  seedbed schema > scenario.schema.json")]
pub(super) struct Schema {}

impl Schema {
    pub(super) fn execute(&self, registry: &Registry) -> Done {
        let schema = json_schema("Seedbed scenario", &shape(registry));
        print(&format!("{schema:#}\n"))?;
        Ok(Verdict::Holds)
    }
}

/// The scenario's shape, with what only the protocols know.
fn shape(registry: &Registry) -> Shape {
    let mut shape = ScenarioFile::shape();
    let Shape::Table(fields) = &mut shape else { return shape };
    if let Some(field) = fields.find_mut("params") {
        field.shape = Shape::Table(params(registry));
    }
    if let Some(Field { shape: Shape::Table(workload), .. }) = fields.find_mut("workload")
        && let Some(command) = workload.find_mut("command")
    {
        command.shape = Shape::Either(registry.entries().map(|(_, entry)| entry.load()).collect());
    }
    shape
}

/// The parameters of all protocols side by side, as a sweep over protocols needs them, and each protocol's
/// own in a table of its name.
fn params(registry: &Registry) -> Fields {
    let mut fields = Fields::default();
    for (name, entry) in registry.entries() {
        if let Shape::Table(own) = entry.params() {
            own.plain.into_iter().for_each(|field| share(&mut fields.plain, field));
            fields.tagged.extend(own.tagged);
        }
        fields.plain.push(own_table(name, entry));
        if let Some(alias) = registry.alias(name) {
            // An alias may also be the name of a parameter.
            share(&mut fields.plain, own_table(alias, entry));
        }
    }
    fields
}

fn own_table(name: &str, entry: &dyn Entry) -> Field {
    Field {
        name: name.into(),
        aliases: Vec::new(),
        about: format!("parameters of {name}: {}", entry.about()),
        shape: entry.params(),
        required: false,
        default: None,
    }
}

/// Adds a key that other protocols may have, too, and mean in their own way.
fn share(fields: &mut Vec<Field>, field: Field) {
    match fields.iter_mut().find(|known| known.name == field.name) {
        None => fields.push(Field { required: false, default: None, ..field }),
        Some(known) if known.shape == field.shape => {}
        Some(known) => {
            let before = std::mem::replace(&mut known.shape, Shape::Any);
            known.shape = Shape::Either(vec![before, field.shape]);
        }
    }
}
