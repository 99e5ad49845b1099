//! All that the command has seen and done in a run. The clients are pure, so this is enough to let them act again.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use seedbed_contract::{ActiveFault, CommandId, Life, NodeId, Time};
use seedbed_runner::common::run_failure::RunFailure;
use seedbed_runner::plan::Plan;
use seedbed_sim::fault::{Action, Impact, Lasting, Scene, Starts};
use serde_json::Value;

use super::clocks::Offset;

pub(super) struct Journal {
    /// The time zero.
    pub(super) began: Instant,
    pub(super) entries: Vec<(Time, Entry)>,
    pub(super) end: Time,
    /// How many commands the clients have made.
    pub(super) commands: u64,
    /// What each generator of faults has done.
    pub(super) impacts: Vec<Impact>,
    /// For each node, its wall clock at each of its signals.
    pub(super) signalled: Vec<Vec<u64>>,
    /// For each node, a CPU time and the steps that it has taken in that time.
    pub(super) work: Vec<(Duration, u64)>,
    /// Whether any node has used its disk.
    pub(super) has_written: bool,
    /// The lives that the protocol has halted.
    pub(super) halted: BTreeSet<(NodeId, Life)>,
    pub(super) failure: Option<RunFailure>,
    /// The warning, if the command or a node has not kept up.
    pub(super) overload: Option<&'static str>,
}

pub(super) enum Entry {
    /// The clients do what is due.
    ClientsAct,
    Reply(CommandId, Value),
    Refused(CommandId),
    /// The command's view of a node changes. None means that it is down.
    Role(NodeId, Option<&'static str>),
    /// The time for the first start of a node has come, but a crash covers it.
    KeptDown(NodeId),
    /// With the signal that has carried it out, if it has taken one.
    Fault(Action, Option<SentSignal>),
    /// The healing begins, and leaves these nodes down. Its actions follow.
    Healing(Vec<NodeId>),
    Healed,
    WarmedUp,
    /// A condition must hold from now on.
    Look,
}

#[derive(Clone, Copy)]
pub(super) struct SentSignal {
    pub(super) node: NodeId,
    pub(super) life: Life,
    /// Its place among the signals of its node.
    pub(super) number: usize,
}

impl Journal {
    /// Moves each signal to the moment at which its agent has sent it, and sorts the entries.
    pub(super) fn in_order(mut self, offsets: &[Offset]) -> Self {
        let mut last_fault = Time::ZERO;
        for (at, entry) in &mut self.entries {
            if let Entry::Fault(_, Some(SentSignal { node, number, .. })) = *entry
                && let Some(wall) = self.signalled[node.0 as usize].get(number)
            {
                *at = Time((i128::from(*wall) - offsets[node.0 as usize].likely).max(at.0.into()) as u64);
            }
            // Faults keep their order.
            if matches!(entry, Entry::Fault(..) | Entry::Healing(_) | Entry::Healed) {
                last_fault = last_fault.max(*at);
                *at = last_fault;
            }
        }
        self.entries.sort_by_key(|(at, _)| *at);
        self
    }
}

/// The nodes as the command knows them. Clients and faults choose by this.
pub(super) struct Known<'a> {
    pub(super) plan: &'a Plan,
    /// None for a node that is down.
    pub(super) roles: Vec<Option<&'static str>>,
    /// Only for faults: the first role of each node, whether it is about to start, and when it starts by itself.
    pub(super) starts: Vec<(&'static str, bool, Time)>,
}

impl<'a> Known<'a> {
    pub(super) fn new(plan: &'a Plan) -> Self {
        let nodes = plan.setup.nodes as usize;
        Self { plan, roles: vec![None; nodes], starts: vec![("", false, Time::MAX); nodes] }
    }

    /// The links that are cut, each from its sender to its receiver.
    pub(super) fn cuts(&self, lasting: &Lasting) -> BTreeSet<(NodeId, NodeId)> {
        let mut cuts = BTreeSet::new();
        for fault in lasting.active(self, Time::ZERO) {
            // The other faults of links were refused.
            if let ActiveFault::Links { from, to, .. } = fault {
                cuts.extend(from.iter().flat_map(|from| to.iter().map(|to| (*from, *to))));
            }
        }
        cuts.retain(|(from, to)| from != to);
        cuts
    }
}

impl Scene for Known<'_> {
    fn nodes(&self) -> u32 {
        self.plan.setup.nodes
    }
    fn is_up(&self, node: NodeId) -> bool {
        self.roles.get(node.0 as usize).is_some_and(Option::is_some)
    }
    fn role(&self, node: NodeId) -> &'static str {
        self.roles.get(node.0 as usize).copied().flatten().unwrap_or_default()
    }
    fn name(&self, node: NodeId) -> &str {
        self.plan.setup.names.get(node.0 as usize).map_or("", String::as_str)
    }
    fn region(&self, node: NodeId) -> &str {
        self.plan.setup.network.region(node)
    }
}

impl Starts for Known<'_> {
    fn first_role(&self, node: NodeId) -> &'static str {
        self.starts[node.0 as usize].0
    }
    fn is_starting(&self, node: NodeId) -> bool {
        self.starts[node.0 as usize].1
    }
    fn next_start(&self, node: NodeId) -> Time {
        self.starts[node.0 as usize].2
    }
}
