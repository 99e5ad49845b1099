//! Deliberate bugs in the parameters of real nodes. They are allowed, for tests, and never go unnoticed.

use seedbed_contract::settings::{Node, Value};
use seedbed_runner::registry::Registry;

use super::NodePlan;

/// The name of the parameter that plants a bug, and of the fact that tells of it in the status of a node.
pub(super) const FLAW: &str = "flaw";

impl NodePlan {
    /// A warning for each protocol or service of the node that runs with a deliberate bug.
    #[must_use]
    pub(crate) fn flaw_warnings(&self, registry: &Registry) -> Vec<String> {
        let warnings = self.file.protocols().filter_map(|run| {
            let planted = planted(&registry.params(run.protocol, run.params))?;
            Some(format!("{}: {}", run.name(), warning(&planted)))
        });
        warnings.collect()
    }
}

/// The deliberate bugs in these parameters and their tables, such as `unsynced` or `no-fence, log.unsynced`.
pub(super) fn planted(params: &Node) -> Option<String> {
    let flaws = flaws_in(params);
    (!flaws.is_empty()).then(|| flaws.join(", "))
}

/// What the operator is told of planted bugs.
pub(super) fn warning(planted: &str) -> String {
    format!(
        "the parameter `{FLAW}` plants a deliberate bug ({planted}): do not trust this cluster with real data"
    )
}

fn flaws_in(params: &Node) -> Vec<String> {
    let mut flaws = Vec::new();
    for entry in params.table().into_iter().flat_map(|table| table.entries()) {
        match &entry.node.value {
            Value::Table(_) => {
                flaws.extend(flaws_in(&entry.node).iter().map(|flaw| format!("{}.{flaw}", entry.key)));
            }
            _ if entry.key != FLAW => {}
            Value::Text(name) if name == "none" => {}
            Value::Text(name) => flaws.push(name.clone()),
            Value::Bool(false) => {}
            other => flaws.push(other.to_string()),
        }
    }
    flaws
}
