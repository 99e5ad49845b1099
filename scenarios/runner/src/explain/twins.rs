//! Gives second twins their lanes in a trace. The simulator knows the twin of node k as `nodes + k`.

use seedbed_contract::NodeId;
use seedbed_sort::ColdSort;

use super::trace::Trace;

/// The second twins of a run.
pub(super) struct Twins {
    nodes: usize,
    /// Their numbers in the simulator, in ascending order.
    numbers: Vec<usize>,
}

impl Twins {
    pub(super) fn new(nodes: u32, twinned: &[NodeId]) -> Self {
        let mut numbers: Vec<usize> = twinned.iter().map(|node| (nodes + node.0) as usize).collect();
        numbers.cold_sort();
        Self { nodes: nodes as usize, numbers }
    }

    /// All numbers of the run are below this one.
    pub(super) fn numbers(&self) -> u32 {
        self.numbers.last().map_or(self.nodes, |last| last + 1) as u32
    }

    /// Removes the lanes of twins that do not exist.
    pub(super) fn relabel(&self, trace: &mut Trace) {
        if self.numbers.is_empty() {
            return;
        }
        let lane =
            |node: &mut usize| *node = self.numbers.binary_search(node).map_or(*node, |nth| self.nodes + nth);
        let names: Vec<String> = self.numbers.iter().map(|number| trace.nodes[*number].clone()).collect();
        trace.nodes.splice(self.nodes.., names);
        for event in &mut trace.events {
            std::iter::once(&mut event.node).chain(&mut event.from).chain(&mut event.band).for_each(lane);
            event.deeds.iter_mut().filter_map(|deed| deed.to.as_mut()).for_each(lane);
        }
        trace.gists.iter_mut().flatten().for_each(|gist| lane(&mut gist.node));
    }
}
