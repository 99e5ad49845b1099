//! Finds a copy that begins twice in one life of a worker, or after the worker has reported its end.

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedSet;

use crate::cluster::Config;
use crate::hub::CopyId;

#[derive(Clone, Debug, Default)]
pub(in crate::experiment::probe) struct Starts {
    /// By node: the copies that its present life has begun or reported, in ascending order.
    seen: Vec<Vec<CopyId>>,
    /// The hubs whose disks were erased or restored.
    replaced_hubs: OrderedSet<NodeId>,
}

impl Starts {
    /// Notes that a worker has begun a copy, or reports its end. Returns whether it has done either before.
    pub(in crate::experiment::probe) fn note(&mut self, worker: NodeId, copy: CopyId) -> bool {
        let index = worker.0 as usize;
        if self.seen.len() <= index {
            self.seen.resize_with(index + 1, Vec::new);
        }
        let seen = &mut self.seen[index];
        // Nearly every copy is the worker's latest.
        let place = match seen.last() {
            Some(last) if *last == copy => return true,
            Some(last) if *last > copy => seen.binary_search(&copy),
            _ => Err(seen.len()),
        };
        place.map_err(|place| seen.insert(place, copy)).is_ok()
    }

    pub(in crate::experiment::probe) fn worker_stopped(&mut self, worker: NodeId) {
        self.seen.get_mut(worker.0 as usize).into_iter().for_each(Vec::clear);
    }

    pub(in crate::experiment::probe) fn disk_replaced(&mut self, node: NodeId, config: &Config) {
        if config.may_be_hub(node) {
            self.replaced_hubs.insert(node);
        }
    }

    /// Whether the hubs may have lost a result that they had confirmed. They then rightly ask for its copy again.
    pub(in crate::experiment::probe) fn may_hubs_have_forgotten(&self, config: &Config) -> bool {
        !config.parameters.durable || 2 * self.replaced_hubs.len() >= config.parameters.replicas as usize
    }
}
