//! What has changed since each condition was last judged: see [`Probe::holds_again`](seedbed_contract::Probe::holds_again).

use seedbed_contract::NodeId;

/// A condition that is no longer asked for must not collect steps for ever.
const STEPPED_MAX: usize = 64;

#[derive(Clone, Default)]
pub(super) struct Changes {
    conditions: Vec<SinceLastLook>,
}

#[derive(Clone)]
pub(super) struct SinceLastLook {
    condition: String,
    stepped: Vec<NodeId>,
    /// Whether these steps are all that has happened.
    is_complete: bool,
}

impl Changes {
    #[inline]
    pub(super) fn note_step(&mut self, node: NodeId) {
        for since in self.conditions.iter_mut().filter(|since| since.is_complete) {
            since.stepped.push(node);
            since.is_complete = since.stepped.len() < STEPPED_MAX;
        }
    }

    /// Something has happened that may concern any node.
    pub(super) fn note_other(&mut self) {
        self.conditions.iter_mut().for_each(|since| since.is_complete = false);
    }

    #[inline]
    pub(super) fn of(&mut self, condition: &str) -> &mut SinceLastLook {
        let known = self.conditions.iter().position(|since| since.condition == condition);
        let place = known.unwrap_or_else(|| {
            self.conditions.push(SinceLastLook {
                condition: condition.into(),
                stepped: Vec::new(),
                is_complete: false,
            });
            self.conditions.len() - 1
        });
        &mut self.conditions[place]
    }
}

impl SinceLastLook {
    #[inline]
    pub(super) fn stepped(&self) -> Option<&[NodeId]> {
        self.is_complete.then_some(&self.stepped)
    }

    #[inline]
    pub(super) fn clear(&mut self) {
        self.stepped.clear();
        self.is_complete = true;
    }
}
