//! Tells the custom policies that a simulated run has ended.

use seedbed_contract::policy::{EndHooks, Instance};

use crate::hub::Hub;

impl Hub {
    /// Calls the end hook of each custom policy, on a clone of the policy.
    pub(crate) fn end_policies(&self, hooks: &mut EndHooks<'_>) {
        fn end<K: ?Sized>(instance: &Option<Instance<K>>, hub: &Hub, hooks: &mut EndHooks<'_>) {
            instance.iter().for_each(|instance| hooks.call(instance, hub.now()));
        }
        let Some(custom) = &self.custom else { return };
        end(&custom.node, self, hooks);
        end(&custom.queue, self, hooks);
        end(&custom.workflow, self, hooks);
        end(&custom.trust, self, hooks);
        end(&custom.batch, self, hooks);
    }
}
