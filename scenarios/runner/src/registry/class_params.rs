//! Warns of the parameters of a class that its nodes do not read, or that other nodes decide.

use seedbed_contract::settings::{Node, Value};
use seedbed_contract::unused_key::Readers;
use seedbed_contract::{NodeId, UnusedKey};
use seedbed_sim::Classes;

use crate::scenario::Scenario;

/// The parameters of a class, or those of `[params]`, as the protocol has read them.
#[derive(Clone)]
pub(super) struct ReadParams {
    /// With all defaults.
    pub(super) values: Option<Value>,
    pub(super) unused: Vec<UnusedKey>,
}

impl ReadParams {
    fn value(&self, key: &str) -> Option<String> {
        let found = key.split('.').try_fold(self.values.as_ref()?, |value, part| match value {
            Value::Table(table) => Some(&table.find(part)?.value),
            _ => None,
        });
        found.map(Value::to_string)
    }
}

/// A value that all its readers have anyway gets no warning.
pub(super) fn warnings(
    scenario: &Scenario,
    classes: &Classes,
    shared: &ReadParams,
    by_class: &[ReadParams],
    readers_of: &dyn Fn(&str) -> Option<Readers>,
) -> Vec<String> {
    let mut warnings = Vec::new();
    for (position, class) in scenario.class.iter().enumerate() {
        for key in class.params.iter().flat_map(keys) {
            let Some(Readers { name, nodes, must_agree }) = readers_of(&key) else { continue };
            let mut reading = nodes.clone().map(|node| classes.position(NodeId(node)));
            let problem = match reading.clone().any(|other| other == Some(position)) {
                false => format!("has no effect: only the {name} read it"),
                true if must_agree => format!(
                    "may have no effect: one value applies to the whole system, and the {name} differ in it"
                ),
                true => continue,
            };
            let own = by_class[position].value(&key);
            if reading.any(|other| other.map_or(shared, |other| &by_class[other]).value(&key) != own) {
                let place = match nodes.len() {
                    1 => format!("node {}", nodes.start),
                    _ => format!("nodes {} to {}", nodes.start, nodes.end - 1),
                };
                warnings.push(format!(
                    "`params.{key}` of the class `{}` {problem}. Set it in `[params]`, or for {place}",
                    class.name.value
                ));
            }
        }
    }
    warnings
}

/// The written keys, and in place of a table such as `log` those within it.
fn keys(params: &Node) -> Vec<String> {
    let mut all = Vec::new();
    for entry in params.table().iter().flat_map(|table| table.entries()) {
        match entry.node.table() {
            Some(_) => all.extend(keys(&entry.node).iter().map(|inner| format!("{}.{inner}", entry.key))),
            None => all.push(entry.key.clone()),
        }
    }
    all
}
