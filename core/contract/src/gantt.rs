//! Gantt charts: which node did which work, and when. Probes add the bars.

use std::collections::{BTreeMap, BTreeSet};

use super::{Findings, NodeId, Time};

/// The number of bars of one run that are kept. Further bars are only counted.
pub const BARS_MAX: usize = 20_000;
/// The number of nodes whose bars are kept: those that the probe reported first. No chart shows more.
pub const BAR_NODES_MAX: usize = 200;
/// The length to which labels and groups are cut, in bytes.
const NAME_MAX: usize = 80;

/// A piece of work in a Gantt chart: one core of a node was busy with it for some time. Work that takes
/// several cores has a bar on each.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Bar {
    /// The node that did the work.
    pub node: NodeId,
    /// The number of the node's core, from 0.
    pub lane: u32,
    /// The time at which the work began.
    pub from: Time,
    /// The time at which the work ended.
    pub to: Time,
    /// The name of the work, such as a job's number.
    pub label: String,
    /// A name that decides the colour of the bar, such as the job's user.
    pub group: String,
    /// The way in which the work ended.
    pub end: Ending,
}

/// The way in which the work of a bar ended.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum Ending {
    /// The node finished the work.
    Done,
    /// The work failed.
    Failed,
    /// The node crashed, or its lease for the work ran out.
    Lost,
    /// The work was cancelled or revoked.
    Stopped,
    /// The work was still running when the run ended.
    Running,
}

/// A node of a Gantt chart.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct BarNode {
    /// The number of nodes that the probe reported before this one.
    pub place: usize,
    /// The number of lanes, which are the node's cores.
    pub lanes: u32,
    /// The number of bars that the probe added, including those that were not kept.
    pub bars: u64,
}

impl Findings {
    /// Sets the minimum number of lanes (cores) of a node in the Gantt chart. The chart then shows the node
    /// even if it stays idle.
    pub fn lanes(&mut self, node: NodeId, lanes: u32) {
        let place = self.bar_nodes.len();
        let row = self.bar_nodes.entry(node).or_insert(BarNode { place, ..BarNode::default() });
        row.lanes = row.lanes.max(lanes);
    }

    /// Adds a bar to the Gantt chart. Does nothing if the bar ends before it begins. The first [`BARS_MAX`]
    /// bars of the first [`BAR_NODES_MAX`] nodes are kept, the others are only counted. Bars may overlap only
    /// if several jobs share a core.
    pub fn bar(&mut self, mut bar: Bar) {
        if bar.to < bar.from {
            return;
        }
        self.lanes(bar.node, bar.lane.saturating_add(1));
        let Some(row) = self.bar_nodes.get_mut(&bar.node) else { return };
        row.bars += 1;
        if row.place < BAR_NODES_MAX && self.bars.len() < BARS_MAX {
            for name in [&mut bar.label, &mut bar.group] {
                name.truncate(name.floor_char_boundary(NAME_MAX));
            }
            self.bars.push(bar);
        }
    }
}

/// Assigns jobs to the lanes of a Gantt chart. For probes that see when jobs begin and end, but not on which
/// cores they run.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Lanes {
    taken: BTreeMap<NodeId, BTreeSet<u32>>,
}

impl Lanes {
    /// The largest number of lanes of one node.
    pub const MAX: u32 = 1024;

    /// Takes the `count` lowest free lanes of a node, and returns their numbers. Takes fewer if fewer of the
    /// [`Lanes::MAX`] are free.
    pub fn take(&mut self, node: NodeId, count: u32) -> Vec<u32> {
        let taken = self.taken.entry(node).or_default();
        let free = (0..Self::MAX).filter(|lane| !taken.contains(lane));
        let lanes: Vec<u32> = free.take(count as usize).collect();
        taken.extend(&lanes);
        lanes
    }

    /// Frees lanes of a node.
    pub fn free(&mut self, node: NodeId, lanes: &[u32]) {
        if let Some(taken) = self.taken.get_mut(&node) {
            taken.retain(|lane| !lanes.contains(lane));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bar(node: u32, lane: u32, from: u64, to: u64) -> Bar {
        let (label, group) = ("7".to_owned(), "ann".to_owned());
        Bar { node: NodeId(node), lane, from: Time(from), to: Time(to), label, group, end: Ending::Done }
    }

    #[test]
    fn bars_are_bounded_and_counted() {
        let mut findings = Findings::default();
        findings.lanes(NodeId(3), 4);
        for _ in 0..BARS_MAX + 5 {
            findings.bar(bar(3, 1, 5, 5));
        }
        findings.bar(bar(3, 1, 5, 4));
        assert_eq!(findings.bars.len(), BARS_MAX);
        let row = BarNode { place: 0, lanes: 4, bars: BARS_MAX as u64 + 5 };
        assert_eq!(findings.bar_nodes[&NodeId(3)], row);
    }

    #[test]
    fn bars_of_the_first_nodes_are_kept() {
        let mut findings = Findings::default();
        for node in (0..BAR_NODES_MAX as u32 + 2).rev() {
            findings.bar(bar(node, 2, 1, 2));
        }
        assert_eq!(findings.bars.len(), BAR_NODES_MAX);
        assert!(findings.bars.iter().all(|bar| bar.node.0 >= 2));
        assert_eq!(findings.bar_nodes[&NodeId(1)], BarNode { place: BAR_NODES_MAX, lanes: 3, bars: 1 });
    }

    #[test]
    fn long_names_are_cut_between_characters() {
        let mut findings = Findings::default();
        findings.bar(Bar { label: "é".repeat(100), group: "ab".repeat(41), ..bar(0, u32::MAX, 0, 1) });
        assert_eq!((findings.bars[0].label.len(), findings.bars[0].group.len()), (80, 80));
    }

    #[test]
    fn the_lowest_free_lanes_are_taken() {
        let (mut lanes, node) = (Lanes::default(), NodeId(0));
        assert_eq!(lanes.take(node, 2), [0, 1]);
        assert_eq!(lanes.take(node, 1), [2]);
        lanes.free(node, &[1]);
        assert_eq!(lanes.take(node, 2), [1, 3], "a gap is filled first");
        assert_eq!(lanes.take(NodeId(1), 1), [0], "nodes have lanes of their own");
        assert_eq!(lanes.take(node, u32::MAX).len() as u32, Lanes::MAX - 4);
        assert!(lanes.take(node, 1).is_empty());
    }
}
