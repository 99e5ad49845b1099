//! How many servers a run crashes: the limit `hunt.crash_at_most`, and the note that names it.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{Duration, NodeId};
use seedbed_sim::fault::Selector;

use super::servers;
use crate::hunt::{Case, Line};
use crate::scenario::What;

/// The servers that a run crashes, and how many more it may.
pub(super) struct Budget {
    crashed: OrderedSet<u32>,
    left: usize,
}

impl Budget {
    pub(super) fn of(case: &Case) -> Self {
        let mut budget = Self { crashed: OrderedSet::new(), left: usize::MAX };
        let Some(crashed_max) = case.scenario.hunt.crash_at_most else { return budget };
        budget.left = 0;
        if let Some(mut crashed) = case.crashed_nodes(case.duration) {
            let servers = servers(case);
            crashed.retain(|node| servers.contains(&NodeId(*node)));
            budget.left = (crashed_max as usize).saturating_sub(crashed.len());
            budget.crashed = crashed;
        }
        budget
    }

    /// Those of the nodes that a further crash may strike. Earlier ones are preferred.
    pub(super) fn allowed(mut self, mut nodes: Vec<NodeId>) -> Vec<NodeId> {
        nodes.retain(|node| {
            if self.left > 0 && self.crashed.insert(node.0) {
                self.left -= 1;
            }
            self.crashed.contains(&node.0)
        });
        nodes
    }
}

/// Whether the crashes of its runs are counted, for which each must name its nodes by their numbers.
pub(super) fn are_counted(case: &Case) -> bool {
    case.is_crash_stop() || case.scenario.hunt.crash_at_most.is_some()
}

/// Whether `hunt.crash_at_most` lets the hunt crash no server at all.
pub(in crate::hunt) fn is_out_of_crashes(case: &Case) -> bool {
    case.strategy.follows_timelines && Budget::of(case).allowed(servers(case)).is_empty()
}

/// A crash of servers that are known before the run.
struct Outage {
    nodes: Vec<NodeId>,
    from: Duration,
    until: Duration,
}

impl Case {
    /// What to tell the reader of a finding that crashes more than a minority of several servers. Data in memory cannot survive that.
    #[must_use]
    pub fn note_on_crashes(&self) -> Option<String> {
        if !self.strategy.follows_timelines || are_counted(self) {
            return None;
        }
        let servers = servers(self);
        let outage = |line: &Line| {
            let Line::Fault(what, at, lasts) = line else { return None };
            let What::Crash { target, .. } = &**what else { return None };
            let stopped = self.stopped_by(target).unwrap_or_default();
            let is_struck = |node: &NodeId| target.value == Selector::All || stopped.contains(&node.0);
            let until = lasts.map_or(Duration::MAX, |lasts| *at + lasts);
            Some(Outage { nodes: servers.iter().copied().filter(is_struck).collect(), from: *at, until })
        };
        let outages: Vec<Outage> = self.lines.iter().filter_map(outage).collect();
        let down_at = |at: Duration| {
            let lasting = outages.iter().filter(|outage| (outage.from..outage.until).contains(&at));
            lasting.flat_map(|outage| &outage.nodes).collect::<OrderedSet<_>>().len()
        };
        let down = outages.iter().map(|outage| down_at(outage.from)).max()?;
        let all = servers.len();
        // Of two servers, no majority can be spared.
        let bearable = ((all - 1) / 2).max(1);
        let struck = if down == all { format!("all {all}") } else { format!("{down} of {all}") };
        let spared = if all > 2 * bearable { "a majority" } else { "one of them" };
        (down > bearable).then(|| {
        format!(
            "{struck} servers are down at once. If they need not survive that, `hunt.crash_at_most = {bearable}` spares {spared}"
        )
    })
    }
}
