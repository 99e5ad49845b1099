//! Answers [`Probe::holds_again`](crate::Probe::holds_again) without a scan of all nodes after each event.
//!
//! Most steps change nothing that a condition reads. And while news spreads, the condition stays false until it reaches the node at
//! which the last scan failed. So of n such changes in random order, about ln n need a scan.

use crate::NodeId;

/// All that a condition reads of one node's state.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Summary {
    /// Whether others are compared with this node. Then each of its changes needs a scan.
    pub leads: bool,
    /// Numbers of which one changes whenever anything relevant does.
    pub values: [u64; 3],
}

/// The result of a look at all nodes.
#[derive(Clone, Debug)]
pub enum Scan {
    /// The condition is true.
    Holds,
    /// The condition is false, and a change of any node may make it true.
    Fails,
    /// The condition is false until one of these nodes changes, or one that leads before or after its change.
    ///
    /// Name the last of several such nodes: a broadcast over equal links reaches them in ascending order.
    FailsAt(Vec<NodeId>),
}

/// The last verdict on one condition, and what it rests on.
#[derive(Clone, Debug, Default)]
pub struct CachedCondition {
    summaries: Vec<Option<Summary>>,
    /// An upper bound of the nodes with a summary: no node from this number on has one.
    end: u32,
    last: Option<Scan>,
}

impl CachedCondition {
    /// Whether the condition holds now. `summary` gives `None` for a node that has no state. `scan` gets a number below which all
    /// other nodes are.
    #[inline]
    pub fn holds(
        &mut self,
        nodes: u32,
        stepped: Option<&[NodeId]>,
        summary: impl Fn(NodeId) -> Option<Summary>,
        scan: impl FnOnce(u32) -> Scan,
    ) -> bool {
        match stepped {
            Some(stepped) if !self.summaries.is_empty() => {
                for &node in stepped {
                    let new = summary(node);
                    if new != self.summaries[node.0 as usize] {
                        self.change(node, new);
                    }
                }
            }
            _ => self.restart(nodes, &summary),
        }
        matches!(self.last.get_or_insert_with(|| scan(self.end)), Scan::Holds)
    }

    /// Discards the last verdict, because something that the condition reads has changed outside the summaries.
    pub fn outdate(&mut self) {
        self.last = None;
    }

    fn change(&mut self, node: NodeId, new: Option<Summary>) {
        let old = std::mem::replace(&mut self.summaries[node.0 as usize], new);
        self.end = self.end.max(node.0 + 1);
        let leads = [old, new].iter().flatten().any(|summary| summary.leads);
        let fails_elsewhere = matches!(&self.last, Some(Scan::FailsAt(nodes)) if !nodes.contains(&node));
        if leads || !fails_elsewhere {
            self.last = None;
        }
    }

    fn restart(&mut self, nodes: u32, summary: &dyn Fn(NodeId) -> Option<Summary>) {
        self.summaries.clear();
        self.summaries.extend((0..nodes).map(NodeId).map(summary));
        self.end = self.summaries.iter().rposition(Option::is_some).map_or(0, |last| last as u32 + 1);
        self.last = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn news_that_reaches_a_thousand_nodes_needs_few_scans() {
        const NODES: u32 = 1_000;
        // Both strides are coprime to the number of nodes, so they visit each node once.
        for stride in [1, 617] {
            let mut knows = [false; NODES as usize];
            let mut cached = CachedCondition::default();
            let mut scans = 0;
            for nth in 0..NODES {
                let node = NodeId(nth * stride % NODES);
                knows[node.0 as usize] = true;
                let summary = |node: NodeId| {
                    Some(Summary { leads: false, values: [knows[node.0 as usize].into(), 0, 0] })
                };
                let holds = cached.holds(NODES, Some(&[node]), summary, |_| {
                    scans += 1;
                    knows
                        .iter()
                        .rposition(|knows| !knows)
                        .map_or(Scan::Holds, |last| Scan::FailsAt(vec![NodeId(last as u32)]))
                });
                assert_eq!(holds, nth == NODES - 1);
            }
            assert!(scans <= 30, "{scans} scans with stride {stride}");
        }
    }
}
