//! Byzantine nodes in a run: what a scenario may say of them, and what probes see of them.

use std::collections::BTreeSet;

use seedbed_contract::settings::{Problem, Spanned};
use seedbed_contract::{ActiveFault, BlobId, BlobState, NodeCpu, NodeId, Protocol, Time, View};

use super::layout::fixed_without_map;
use crate::scenario::{Behaviour, Scenario, What};

const NO_LIES: &str = "the protocol has no lies of its own";
const HOW_TO_LIE: &str = "name them in `Protocol::LIES`, and tell them in `Protocol::lie`";

pub(super) fn check_lie(lie: &Spanned<String>, known: &[&str]) -> Result<(), Problem> {
    match known {
        [] => Err(Problem::new(lie.span, NO_LIES).help(HOW_TO_LIE)),
        _ if known.contains(&lie.as_str()) => Ok(()),
        _ => Err(Problem::unknown(lie.span, "lie", lie, known.iter().copied())),
    }
}

/// A hunt must be able to keep the number of Byzantine nodes that `[hunt]` allows.
pub(super) fn check_hunt(scenario: &Scenario, lies: &[&str]) -> Result<(), Problem> {
    let (allowed, nodes, span) = (scenario.hunt.liars, scenario.cluster.nodes, scenario.protocol.span);
    if allowed == 0 {
        return Ok(());
    }
    let of_file = of_file(scenario)?.len();
    if allowed >= nodes {
        Err(Problem::new(
            span,
            format!("`hunt.liars` is {allowed}, which leaves none of the {nodes} nodes to judge"),
        ))
    } else if of_file > allowed as usize {
        Err(Problem::new(
            span,
            format!("`hunt.liars` is {allowed}, but the faults make {of_file} nodes Byzantine"),
        ))
    } else if lies.is_empty() && scenario.hunt.behaviours.iter().all(|behaviour| *behaviour == Behaviour::Lie)
    {
        Err(Problem::new(span, format!("`hunt.behaviours` has only `lie`, but {NO_LIES}")).help(HOW_TO_LIE))
    } else {
        Ok(())
    }
}

/// The nodes that the faults of a scenario make Byzantine.
pub(crate) fn of_file(scenario: &Scenario) -> Result<BTreeSet<NodeId>, Problem> {
    let mut liars = BTreeSet::new();
    for fault in &scenario.fault {
        let What::Byzantine { target, .. } = &fault.what else { continue };
        liars.extend(fixed_without_map(scenario, target).ok_or_else(|| {
            Problem::new(
                target.span,
                "with `hunt.liars`, a hunt must know beforehand which nodes this fault marks",
            )
            .expected("an index, a range, a name or a class")
        })?);
    }
    Ok(liars)
}

/// A system in which Byzantine nodes look like nodes that have crashed and are left down.
pub(crate) struct WithoutLiars<'a, P>(pub(crate) &'a dyn View<P>);

impl<P: Protocol> View<P> for WithoutLiars<'_, P> {
    fn state(&self, node: NodeId) -> Option<&P> {
        self.0.state(node).filter(|_| !self.0.is_byzantine(node))
    }
    fn is_left_down(&self, node: NodeId) -> bool {
        self.0.is_left_down(node) || self.0.is_byzantine(node)
    }
    fn faults(&self) -> Vec<ActiveFault> {
        let hidden = (0..self.nodes()).map(NodeId).filter(|node| self.0.is_up(*node) && !self.is_up(*node));
        hidden.map(ActiveFault::Down).chain(self.0.faults()).collect()
    }
    fn now(&self) -> Time {
        self.0.now()
    }
    fn nodes(&self) -> u32 {
        self.0.nodes()
    }
    fn clock(&self, node: NodeId) -> Time {
        self.0.clock(node)
    }
    fn linked(&self, from: NodeId, to: NodeId) -> bool {
        self.0.linked(from, to)
    }
    fn delivers(&self, from: NodeId, to: NodeId) -> bool {
        self.0.delivers(from, to)
    }
    fn is_frozen(&self, node: NodeId) -> bool {
        self.0.is_frozen(node) && self.is_up(node)
    }
    fn node_cpu(&self, node: NodeId) -> Option<NodeCpu> {
        self.0.node_cpu(node)
    }
    fn is_disk_erased(&self, node: NodeId) -> bool {
        self.0.is_disk_erased(node)
    }
    fn lost_data(&self, node: NodeId) -> bool {
        self.0.lost_data(node)
    }
    fn has_old_copy(&self, node: NodeId) -> bool {
        self.0.has_old_copy(node)
    }
    fn blob(&self, node: NodeId, id: BlobId) -> Option<BlobState> {
        self.0.blob(node, id)
    }
    fn bytes(&self, node: NodeId, id: BlobId) -> Option<&[u8]> {
        self.0.bytes(node, id)
    }
    fn class(&self, node: NodeId) -> &str {
        self.0.class(node)
    }
    fn is_byzantine(&self, node: NodeId) -> bool {
        self.0.is_byzantine(node)
    }
}
