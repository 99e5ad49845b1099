//! `seedbed schema`: the scenario format as JSON Schema, for editors.

use clap::Args;
use seedbed_contract::settings::{Choice, Field, Fields, Setting, Shape};
use seedbed_runner::format::json_schema;
use seedbed_runner::registry::Registry;
use seedbed_runner::registry::entry::Entry;
use seedbed_runner::scenario::{PolicySpec, Scenario};

use super::{Done, Verdict, print};

/// Print the JSON Schema of scenario files, for editors.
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
    let mut shape = Scenario::shape();
    let Shape::Table(fields) = &mut shape else { return shape };
    if let Some(field) = fields.find_mut("params") {
        field.shape = Shape::Table(params(registry));
    }
    if let Some(field) = fields.find_mut(PolicySpec::KEY) {
        field.shape = Shape::Table(policies(registry));
    }
    if let Some(field) = fields.find_mut("workload") {
        // The keys of a Python class are unknown here, so editors must accept others, too.
        let loads = registry.entries().map(|(_, entry)| entry.load()).chain([Shape::Any]);
        set_command(&mut field.shape, &Shape::Either(loads.collect()));
    }
    shape
}

/// Gives `command` this shape in both forms of a workload: one table, and a list of them.
fn set_command(workload: &mut Shape, command: &Shape) {
    match workload {
        Shape::Either(forms) => forms.iter_mut().for_each(|form| set_command(form, command)),
        Shape::List { of, .. } => set_command(of, command),
        Shape::Table(fields) => {
            if let Some(field) = fields.find_mut("command") {
                field.shape = command.clone();
            }
        }
        _ => {}
    }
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

/// The decisions of all protocols side by side.
fn policies(registry: &Registry) -> Fields {
    let mut fields = Fields::default();
    let mut params = Fields::default();
    for decision in registry.entries().flat_map(|(_, entry)| entry.decisions()) {
        let built_in =
            decision.built_in.iter().map(|it| Choice { name: it.name.clone(), about: it.about.clone() });
        let custom = registry
            .policies_for(&decision)
            .map(|it| Choice { name: it.name.clone(), about: it.about.clone() });
        // A class in Python may have any name, and any parameters.
        let known = Shape::Choice(built_in.chain(custom).collect());
        let names = if decision.is_closed { known } else { Shape::Either(vec![known, String::shape()]) };
        share(&mut fields.plain, optional(decision.kind, decision.about.into(), names));
        let about = format!("parameters of the {} policy", decision.kind);
        share(&mut params.plain, optional(decision.kind, about, Shape::Map(Box::new(Shape::Any))));
    }
    fields.plain.push(optional("params", "parameters of custom policies".into(), Shape::Table(params)));
    fields
}

fn own_table(name: &str, entry: &dyn Entry) -> Field {
    optional(name, format!("parameters of {name}: {}", entry.about()), entry.params())
}

fn optional(name: &str, about: String, shape: Shape) -> Field {
    Field { name: name.into(), about, shape, required: false, default: None }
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
