//! The store knows its nodes by their numbers. The cloud around it knows their names, and which of them have left.

use std::sync::OnceLock;

use seedbed_contract::NodeId;

type Lookup = Box<dyn Fn(NodeId) -> Machine + Send + Sync>;

/// A process runs one store.
static LOOKUP: OnceLock<Lookup> = OnceLock::new();

/// What a cloud knows of a storage node.
#[derive(Clone, Debug)]
pub struct Machine {
    pub(crate) name: String,
    pub(crate) is_retired: bool,
}

impl Machine {
    /// A member of the cloud.
    #[must_use]
    pub const fn member(name: String) -> Self {
        Self { name, is_retired: false }
    }

    /// A machine whose node key is revoked.
    #[must_use]
    pub const fn retired(name: String) -> Self {
        Self { name, is_retired: true }
    }
}

/// Sets where health reports look up their nodes. Only the first call has an effect.
pub fn describe_machines(lookup: impl Fn(NodeId) -> Machine + Send + Sync + 'static) {
    LOOKUP.get_or_init(|| Box::new(lookup));
}

pub(crate) fn machine(node: NodeId) -> Machine {
    LOOKUP.get().map_or_else(|| Machine::member(node.to_string()), |lookup| lookup(node))
}
