//! The end of a run, as policies hear of it.

use super::{Call, Instance, MeterReader, Scope};
use crate::{Dice, Findings, Keys, Life, NodeId, Time};

/// Calls [`Policy::on_end`](super::Policy::on_end) for the instances that [`Subject::end_policies`](crate::Subject::end_policies)
/// names.
#[derive(Debug)]
pub struct EndHooks<'a> {
    keys: &'a Keys,
    end: Time,
    findings: &'a mut Findings,
    calls: u64,
}

/// The node number for the draws of the hooks. No node has it, so the hooks repeat none of a node's draws.
const NO_NODE: NodeId = NodeId(u32::MAX);

/// The hooks of a run that ends at this time. What they measure goes into `findings`.
pub const fn end_hooks<'a>(keys: &'a Keys, end: Time, findings: &'a mut Findings) -> EndHooks<'a> {
    EndHooks { keys, end, findings, calls: 0 }
}

impl EndHooks<'_> {
    /// Calls the hook on a copy of the instance, so that the run's digest stays the same. `now` is the time of the clock that its
    /// other calls get.
    ///
    /// # Panics
    /// With a [`Failure`](super::Failure), if the policy panics.
    pub fn call<K: ?Sized>(&mut self, instance: &Instance<K>, now: Time) {
        let mut copy = instance.clone();
        // The run has read the earlier measurements.
        copy.meter = copy.meter.continuing_after(0);
        copy.end(Call::of_hook("on_end", now, &()), Dice::new(self.keys, NO_NODE, Life(0), self.calls));
        self.calls += 1;
        MeterReader::default().read(NO_NODE, Scope::Life, &copy.meter, self.end, self.findings);
    }
}
