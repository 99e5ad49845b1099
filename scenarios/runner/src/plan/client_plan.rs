//! One `[[workload]]` of a plan: when its clients send commands, to whom, and how they retry.

use std::sync::Arc;

use seedbed_contract::{Duration, NodeId};
use seedbed_sim::distribution::Distribution;
use seedbed_sim::fault::Selector;

use super::preload_plan::PreloadPlan;

/// The workload, ready.
#[derive(Clone, Debug)]
pub struct ClientPlan {
    pub arrivals: ArrivalPlan,
    /// Whether the commands are the rows of the trace, so that each must keep its own time.
    pub(crate) sends_rows: bool,
    pub(crate) preloading: Option<PreloadPlan>,
    pub to: Selector,
    pub access: Option<Distribution>,
    pub loss: u64,
    pub timeout: Duration,
    pub start: Duration,
    pub stop: Duration,
    pub count: u64,
    /// Whether its clients come to an end by themselves.
    pub(crate) is_finite: bool,
    pub persistence: Persistence,
}

impl ClientPlan {
    /// About how many commands a run of this length has. Of closed clients, only the first ones are known.
    pub(crate) fn expected_commands(&self, duration: Duration) -> u64 {
        let span = self.stop.min(duration).as_nanos().saturating_sub(self.start.as_nanos());
        self.count.min(match &self.arrivals {
            ArrivalPlan::Open(gap) => span / gap.mean().as_nanos().max(1),
            ArrivalPlan::Trace(times) => times.partition_point(|time| time.as_nanos() < span) as u64,
            ArrivalPlan::Closed(clients, _) => (*clients).into(),
        })
    }

    /// Sends each command to a random one of these nodes of a cluster.
    pub(crate) fn send_to_any_of(&mut self, serving: &[NodeId], nodes: u32) {
        let mut serving: Vec<u32> = serving.iter().map(|node| node.0).filter(|node| *node < nodes).collect();
        serving.sort_unstable();
        serving.dedup();
        // The default selects the same nodes, and keeps its draws.
        if serving.len() == nodes as usize {
            return;
        }
        // Ranges keep each draw cheap in a large cluster.
        let ranges = serving.chunk_by(|node, next| node + 1 == *next);
        let mut ranges: Vec<Selector> =
            ranges.map(|range| Selector::Range(range[0], range[range.len() - 1])).collect();
        self.to = match serving[..] {
            // The replies will say why nobody serves.
            [] => return,
            [only] => Selector::Index(only),
            _ if ranges.len() == 1 => Selector::RandomOf(1, ranges.remove(0).into()),
            _ => Selector::RandomOf(1, Selector::Union(ranges).into()),
        };
    }
}

#[derive(Clone, Debug)]
pub enum ArrivalPlan {
    Open(Distribution),
    Trace(Arc<[Duration]>),
    Closed(u32, Distribution),
}

/// The keys of `[workload]` with the same names.
#[derive(Clone, Copy, Debug)]
pub struct Persistence {
    pub(crate) attempts: u32,
    pub(crate) patience: Duration,
    pub(crate) backoff: Duration,
    pub(crate) quorum: u32,
    pub(crate) repeat_writes: bool,
}

impl Persistence {
    /// Whether a client needs memory for it. Any other one sends its command once, and takes the first reply.
    pub(crate) const fn needs_memory(self) -> bool {
        self.attempts > 1 || self.quorum > 1
    }
}
