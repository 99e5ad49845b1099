//! The raw tables of the built-in elections, as far as output shows them.

use std::collections::BTreeMap;
use std::sync::Arc;

use seedbed_contract::raw::{RawTable, RawWriter, Rows};
use seedbed_contract::{NodeId, Observation, Time, View};
use seedbed_library::opaque::Opaque;

use super::cluster::{Cluster, LEADER};
use super::elections::CANDIDATE;
use super::meters::ProgramEvent;

const ROLES: RawTable = RawTable::new("roles", &["node", "role", "term", "leader", "from_ns", "to_ns"]);
const CAMPAIGNS: RawTable = RawTable::new("campaigns", &["at_ns", "node", "event", "term"]);
const LOST_DISKS: RawTable = RawTable::new("lost_disks", &["at_ns", "node"]);

/// The role of a program that runs, and has printed none.
const WITHOUT_ROLE: &str = "up";

/// Writes the tables `roles`, `campaigns` and `lost_disks`.
pub(super) struct RoleTables {
    cluster: Arc<Cluster>,
    /// The unfinished row of each node whose program runs.
    open: BTreeMap<NodeId, OpenRow>,
}

struct OpenRow {
    role: &'static str,
    term: u64,
    from: Time,
}

impl RawWriter<Opaque> for RoleTables {
    fn tables(&self) -> Vec<RawTable> {
        vec![ROLES, CAMPAIGNS, LOST_DISKS]
    }

    fn observe(&mut self, what: &Observation<'_, Opaque>, view: &dyn View<Opaque>, rows: &mut dyn Rows) {
        let now = view.now();
        match *what {
            Observation::Up { node, .. } if view.lost_data(node) => {
                rows.write(&LOST_DISKS, &[now.into(), node.into()]);
            }
            Observation::End => self.open.iter().for_each(|(node, open)| open.write(*node, None, rows)),
            _ => {}
        }
        let has_roles = |(node, _): &(NodeId, ProgramEvent)| !self.cluster.server(*node).roles.is_empty();
        let Some((node, event)) = ProgramEvent::of(what, &self.cluster).filter(has_roles) else { return };
        if let Some(ended) = self.open.remove(&node) {
            ended.write(node, Some(now), rows);
        }
        let (role, term) = match event {
            ProgramEvent::Started => (WITHOUT_ROLE, 0),
            ProgramEvent::TookRole { role, term } => (role, term),
            ProgramEvent::Exited | ProgramEvent::Crashed => return,
        };
        self.open.insert(node, OpenRow { role, term, from: now });
        let step = match role {
            CANDIDATE => "campaign",
            LEADER => "victory",
            _ => return,
        };
        rows.write(&CAMPAIGNS, &[now.into(), node.into(), step.into(), term.into()]);
    }
}

impl RoleTables {
    pub(super) const fn new(cluster: Arc<Cluster>) -> Self {
        Self { cluster, open: BTreeMap::new() }
    }
}

impl OpenRow {
    fn write(&self, node: NodeId, to: Option<Time>, rows: &mut dyn Rows) {
        let Self { role, term, from } = *self;
        // Output does not say whom a node follows.
        let leader = (role == LEADER).then_some(node);
        rows.write(&ROLES, &[node.into(), role.into(), term.into(), leader.into(), from.into(), to.into()]);
    }
}
