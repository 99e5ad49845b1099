//! What the runner and the protocol `servers` know of each other. The protocol itself is in `seedbed-maelstrom`.

use seedbed_contract::NodeId;
use seedbed_contract::settings::{self, Node, Problem, Span, Table, Value};

use super::registration::overlaid;
use crate::common::description::{Nature, SERVERS_PROTOCOL};
use crate::execution::ready::Ready;
use crate::plan::RequestNodes;
use crate::scenario::{Check, Rule, Scenario, members};

/// The name of the protocol.
pub const PROTOCOL: &str = SERVERS_PROTOCOL;
/// The key of `[params]` with the folder of the user's files. A shrunk scenario sets it, because it is saved elsewhere.
pub const FOLDER_KEY: &str = "folder";
/// The keys of `[params]` that a hunt sets to true in some runs, unless the file sets them.
pub(crate) const VARIED_KEYS: [&str; 2] = ["shuffle_threads", "cut_reads"];
/// The metric with the time at which the servers have first shown that they work. A hunt adds its faults after that.
pub const READY_METRIC: &str = "ready_ms";

/// The check that `params.never` asks for.
pub const NEVER_PRINTED: &str = "never-printed";
/// The check that `params.script` asks for.
pub const SCRIPTS_PASS: &str = "scripts-pass";

/// Whoever writes `never` or `script` has asked for its check, as if by `[[check]]`. Returns whether this has added one.
pub(crate) fn name_asked_checks(
    scenario: &mut Scenario,
    ready: &dyn Ready,
    is_left_out: impl Fn(&str) -> bool,
) -> bool {
    if ready.nature() != Nature::Servers {
        return false;
    }
    let unnamed = &ready.rules()[ready.named_rules()..];
    let is_unnamed = |name: &&str| unnamed.contains(&Rule::Promise((*name).into())) && !is_left_out(name);
    let before = scenario.check.len();
    scenario
        .check
        .extend([NEVER_PRINTED, SCRIPTS_PASS].into_iter().filter(is_unnamed).map(Check::of_promise));
    scenario.check.len() > before
}

/// Servers with roles get a timeline, unless the scenario chooses its charts.
pub(crate) fn add_timeline(scenario: &mut Scenario, ready: &dyn Ready) {
    if ready.nature() != Nature::Servers || ready.roles().is_empty() || !scenario.chart.is_empty() {
        return;
    }
    let mut chart = Table::default();
    for (key, text) in [("name", "timeline"), ("kind", "timeline"), ("title", "The roles in the first run")] {
        chart.insert(key, Span::default(), Node::unwritten(Value::Text(text.into())));
    }
    scenario
        .chart
        .push(settings::read(&Node::unwritten(Value::Table(chart))).expect("this is a valid chart"));
}

/// What a scenario says of one node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct NodeSpec {
    /// Its number.
    pub node: NodeId,
    /// Its name in `cluster.names`, or else `n0`, `n1`, and so on.
    pub name: String,
    /// The name of its class. Empty if it has none.
    pub class: String,
    /// Its place among the nodes of its class, from 0.
    pub member: usize,
    /// `[params]`, with those of its class in their place.
    pub params: Node,
    /// Where the scenario describes it.
    pub span: Span,
    /// Whether it gets the requests of `[maelstrom]`.
    pub takes_requests: bool,
    /// The number of the clients of `[maelstrom]` that send their requests to it.
    pub clients: u64,
    /// Whether each node gets the requests, and so is a server and a client in one.
    pub do_all_take_requests: bool,
}

/// The nodes of a scenario. `params` is its `[params]` for this protocol.
///
/// # Errors
/// If its classes or `maelstrom.to` do not fit its cluster.
pub fn nodes_of(scenario: &Scenario, params: &Node) -> Result<Vec<NodeSpec>, Problem> {
    let members = members(&scenario.class, scenario.cluster.nodes)?;
    let request_nodes = scenario.maelstrom.as_ref().map(|_| RequestNodes::of(scenario)).transpose()?;
    let of_node = |node: NodeId| NodeSpec {
        node,
        name: scenario.cluster.name(node),
        class: String::new(),
        member: node.0 as usize,
        params: params.clone(),
        span: scenario.protocol.span,
        takes_requests: request_nodes.as_ref().is_some_and(|nodes| nodes.contains(node)),
        clients: request_nodes
            .as_ref()
            .zip(scenario.maelstrom.as_ref())
            .map_or(0, |(nodes, spec)| nodes.clients_of(node, spec)),
        do_all_take_requests: request_nodes
            .as_ref()
            .is_some_and(|nodes| nodes.count() == scenario.cluster.nodes),
    };
    let mut specs: Vec<NodeSpec> = (0..scenario.cluster.nodes).map(NodeId).map(of_node).collect();
    for (class, nodes) in scenario.class.iter().zip(members) {
        for (member, node) in nodes.into_iter().enumerate() {
            let spec = &mut specs[node.0 as usize];
            spec.class.clone_from(&class.name.value);
            spec.member = member;
            spec.span = class.name.span;
            if let Some(own) = &class.params {
                spec.params = overlaid(params, own);
            }
        }
    }
    Ok(specs)
}
