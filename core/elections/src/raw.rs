//! The raw tables of all elections. Unlike the probe, the writer looks at a node after each of its steps.

use seedbed_contract::leadership::roles_table::RolesTable;
use seedbed_contract::raw::{RawTable, RawWriter, Rows};
use seedbed_contract::{Observation, RunEvent, View};

use super::{Elector, Notice, belief_of};

const CAMPAIGNS: RawTable = RawTable::new("campaigns", &["at_ns", "node", "event", "term"]);
const LOST_DISKS: RawTable = RawTable::new("lost_disks", &["at_ns", "node"]);

/// Writes the tables `roles`, `campaigns` and `lost_disks`.
pub(super) struct ElectionWriter {
    roles: RolesTable,
}

impl<P: Elector> RawWriter<P> for ElectionWriter {
    fn tables(&self) -> Vec<RawTable> {
        vec![RolesTable::TABLE, CAMPAIGNS, LOST_DISKS]
    }

    fn observe(&mut self, what: &Observation<'_, P>, view: &dyn View<P>, rows: &mut dyn Rows) {
        match *what {
            Observation::Notice { node, notice } => {
                let (event, term) = match *notice {
                    Notice::Polling { term } => ("poll", term),
                    Notice::Campaigning { term } => ("campaign", term),
                    Notice::Leading { term } => ("victory", term),
                    Notice::Leased { term } => ("lease", term),
                    Notice::Following { .. } | Notice::SteppedDown { .. } => return,
                };
                rows.write(&CAMPAIGNS, &[view.now().into(), node.into(), event.into(), term.into()]);
            }
            Observation::Up { node, .. } if view.lost_data(node) => {
                rows.write(&LOST_DISKS, &[view.now().into(), node.into()]);
            }
            Observation::Down { node } => self.roles.change(node, None, view.now(), rows),
            Observation::End => self.roles.finish(rows),
            _ => {}
        }
    }

    fn on_event(&mut self, event: RunEvent<'_, P>, view: &dyn View<P>, rows: &mut dyn Rows) {
        if let RunEvent::Stepped { node } = event {
            self.roles.change(node, view.state(node).map(belief_of), view.now(), rows);
        }
    }
}

impl ElectionWriter {
    pub(super) fn new(nodes: u32) -> Self {
        Self { roles: RolesTable::new(nodes) }
    }
}
