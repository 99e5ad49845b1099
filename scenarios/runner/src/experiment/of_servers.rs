//! What a scenario of `servers` may leave to its sweep and its classes.

use seedbed_contract::settings::{Node, Problem, Span, Spanned, Value};

use crate::format::{self, Axis, Braces, Document, Report, refuse_unused_variables};
use crate::registry::servers::PROTOCOL;

/// The top-level keys whose texts reach the programs, and so have placeholders.
const WITH_PLACEHOLDERS: [&str; 3] = ["params", "class", "workload"];
/// The placeholders of programs, of patterns and of the HTTP load. A variable would hide the one with its name.
const PLACEHOLDERS: [&str; 11] =
    ["index", "member", "nodes", "name", "address", "folder", "peers", "term", "value", "key", "number"];

fn has_servers(document: &Document) -> bool {
    document.find("protocol").and_then(Node::text) == Some(PROTOCOL)
}

/// Whose the braces are in the value that a sweep gives to this key.
pub(super) fn braces_of(document: &Document, key: &str) -> Braces {
    let has_placeholders = WITH_PLACEHOLDERS.iter().any(|top| super::sets::is_within(key, top));
    if has_servers(document) && has_placeholders { Braces::Shared } else { Braces::Formulas }
}

/// Servers can also use a variable outside the sweep.
pub(super) fn check_variables(document: &Document, axes: &[Axis]) -> Result<(), Problem> {
    let hides_placeholder = |axis: &&Axis| axis.is_variable() && PLACEHOLDERS.contains(&axis.name());
    if let Some(axis) = axes.iter().find(hides_placeholder).filter(|_| has_servers(document)) {
        let problem = Problem::new(axis.span(), format!("`{{{}}}` is a placeholder of servers", axis.name()));
        return Err(problem.help("give this axis another name, or a `key`"));
    }
    let tops = WITH_PLACEHOLDERS.iter().filter(|_| has_servers(document));
    refuse_unused_variables(axes, &tops.filter_map(|top| document.find(top)).collect::<Vec<_>>())
}

/// Fills in the variables of a point, and the number of nodes.
pub(super) fn complete(document: &mut Document, axes: &[Axis], point: &format::Point) -> Result<(), Report> {
    if !has_servers(document) {
        return Ok(());
    }
    document.edit(|root| {
        let Value::Table(root) = &mut root.value else { return Ok(()) };
        WITH_PLACEHOLDERS
            .iter()
            .try_for_each(|top| root.find_mut(top).map_or(Ok(()), |node| point.fill_variables(axes, node)))
    })?;
    match nodes_of_classes(document) {
        Some(nodes) => {
            let key = Spanned { span: Span::default(), value: "cluster.nodes".to_owned() };
            document.set_node(&key, nodes)
        }
        None => Ok(()),
    }
}

/// The sum of the classes, if the scenario has no command for any further node.
fn nodes_of_classes(document: &Document) -> Option<Node> {
    if document.find("cluster.nodes").is_some() || document.find("params.run").is_some() {
        return None;
    }
    let Node { span, value: Value::List(classes) } = document.find("class")? else { return None };
    let sum = classes.iter().try_fold(0_i64, |sum, class| match class.table()?.find("count")?.value {
        Value::Integer(count) => sum.checked_add(count),
        _ => None,
    })?;
    Some(Node { span: *span, value: Value::Integer(sum) })
}
