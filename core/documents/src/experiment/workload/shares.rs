//! The default shares of commands give way to those that a scenario names.

use seedbed_contract::settings::{Node, Probability, Value, read};

use crate::replica::Load;

/// The tolerance for rounding errors in the sum of shares.
const SLACK: f64 = 1e-9;

/// The keys of `[workload.command]`. If all shares together would exceed 1, the others divide what the named ones leave.
pub(super) fn fitted(command: &Node) -> Node {
    let mut command = command.clone();
    let Value::Table(keys) = &mut command.value else { return command };
    let Load { puts, updates, deletes, .. } = Load::default();
    let mut left = 1.0;
    let mut unnamed = Vec::new();
    for (key, default) in [("puts", puts), ("updates", updates), ("deletes", deletes)] {
        match keys.find(key) {
            // The reader of all keys reports a wrong value.
            Some(named) => left -= read(named).map_or(0.0, Probability::value),
            None => unnamed.push((key, default.value())),
        }
    }
    let wanted: f64 = unnamed.iter().map(|(_, share)| share).sum();
    if wanted > 0.0 && wanted > left + SLACK {
        for (key, share) in unnamed {
            keys.insert(key, command.span, Node::unwritten(Value::Number(share / wanted * left.max(0.0))));
        }
    }
    command
}
