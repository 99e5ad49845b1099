//! The raw table `roles`.

use super::census::Belief;
use crate::raw::{RawTable, Rows};
use crate::{NodeId, Time};

/// Writes a row for each interval in which a node keeps its role, term and leader.
#[derive(Debug)]
pub struct RolesTable {
    /// The unfinished row of each node that is up.
    open: Vec<Option<OpenRow>>,
}

#[derive(Clone, Copy, Debug)]
struct OpenRow {
    belief: Belief,
    from: Time,
}

impl RolesTable {
    /// The name and the columns of the table.
    pub const TABLE: RawTable =
        RawTable::new("roles", &["node", "role", "term", "leader", "from_ns", "to_ns"]);

    /// Makes the writer, before any node has started.
    #[must_use]
    pub fn new(nodes: u32) -> Self {
        Self { open: vec![None; nodes as usize] }
    }

    /// Records what the node believes from now on. `None` means that it is down.
    pub fn change(&mut self, node: NodeId, belief: Option<Belief>, now: Time, rows: &mut dyn Rows) {
        let Some(open) = self.open.get_mut(node.0 as usize) else { return };
        if open.map(|row| row.belief) == belief {
            return;
        }
        if let Some(ended) = std::mem::replace(open, belief.map(|belief| OpenRow { belief, from: now })) {
            ended.write(node, Some(now), rows);
        }
    }

    /// Writes the rows that the end of the run leaves unfinished.
    pub fn finish(&self, rows: &mut dyn Rows) {
        for (node, open) in (0..).map(NodeId).zip(&self.open) {
            if let Some(open) = open {
                open.write(node, None, rows);
            }
        }
    }
}

impl OpenRow {
    fn write(&self, node: NodeId, to: Option<Time>, rows: &mut dyn Rows) {
        let Belief { role, term, leader, .. } = self.belief;
        rows.write(
            &RolesTable::TABLE,
            &[node.into(), role.into(), term.into(), leader.into(), self.from.into(), to.into()],
        );
    }
}
