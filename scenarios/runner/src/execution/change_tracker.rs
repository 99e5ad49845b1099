//! Tracks the nodes that have stepped since each condition was evaluated, for [`holds_again`](seedbed_contract::Probe::holds_again).

use seedbed_contract::NodeId;

/// Maximum number of steps listed for a condition, so that one that is not evaluated again does not collect steps for ever.
const STEPPED_NODES_MAX: usize = 64;

#[derive(Clone, Default)]
pub(super) struct ChangeTracker {
    conditions: Vec<ChangesSinceCheck>,
}

#[derive(Clone)]
pub(super) struct ChangesSinceCheck {
    condition: String,
    stepped_nodes: Vec<NodeId>,
    /// Whether `stepped_nodes` covers all changes since the last evaluation.
    is_complete: bool,
}

impl ChangeTracker {
    #[inline]
    pub(super) fn on_step(&mut self, node: NodeId) {
        for since in self.conditions.iter_mut().filter(|since| since.is_complete) {
            since.stepped_nodes.push(node);
            since.is_complete = since.stepped_nodes.len() < STEPPED_NODES_MAX;
        }
    }

    /// Marks all lists of steps as incomplete, after an event that may affect any node.
    pub(super) fn invalidate_all(&mut self) {
        self.conditions.iter_mut().for_each(|since| since.is_complete = false);
    }

    #[inline]
    pub(super) fn for_condition(&mut self, condition: &str) -> &mut ChangesSinceCheck {
        let known = self.conditions.iter().position(|since| since.condition == condition);
        let place = known.unwrap_or_else(|| {
            self.conditions.push(ChangesSinceCheck {
                condition: condition.into(),
                stepped_nodes: Vec::new(),
                is_complete: false,
            });
            self.conditions.len() - 1
        });
        &mut self.conditions[place]
    }
}

impl ChangesSinceCheck {
    #[inline]
    pub(super) fn stepped_nodes(&self) -> Option<&[NodeId]> {
        self.is_complete.then_some(&self.stepped_nodes)
    }

    #[inline]
    pub(super) fn clear(&mut self) {
        self.stepped_nodes.clear();
        self.is_complete = true;
    }
}
