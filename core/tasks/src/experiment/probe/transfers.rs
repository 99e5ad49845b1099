//! Finds transfers of task data that would compete for a limited link. In the model, each has the whole rate.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{NodeId, Time};

use super::WorldView;
use crate::cluster::{AssignedCopy, Config, HUB};
use crate::experiment::offers::SharedLinks;
use crate::hub::CopyId;

const OVERLAP: &str = "the data of several tasks were under way at once. They do not share the limited links, so times may be too short";

/// The latest transfer on each link.
#[derive(Clone, Debug, Default)]
pub(super) struct Transfers(OrderedMap<NodeId, Transfer>);

#[derive(Clone, Copy, Debug)]
struct Transfer {
    copy: CopyId,
    end: Time,
}

impl Transfers {
    /// A hub sends a copy to its worker. Returns a warning if its data meet others.
    pub(super) fn begin(
        &mut self,
        to: NodeId,
        assigned: &AssignedCopy,
        config: &Config,
        view: WorldView<'_>,
    ) -> Option<&'static str> {
        let link = match config.offers.shared_links {
            _ if assigned.data.0 == 0 => return None,
            SharedLinks::None => return None,
            SharedLinks::OfReceivers => to,
            // An assignment does not name its senders, so they count as one.
            SharedLinks::OfSenders => HUB,
        };
        let end = view.now() + view.state(to)?.worker()?.capacity().receives(assigned.data.0);
        let earlier = self.0.get(&link).copied();
        // The hub repeats assignments that may be lost.
        if earlier.is_some_and(|earlier| earlier.copy >= assigned.copy) {
            return None;
        }
        self.0.insert(link, Transfer { copy: assigned.copy, end });
        (earlier?.end > view.now()).then_some(OVERLAP)
    }
}
