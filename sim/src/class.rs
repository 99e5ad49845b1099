//! Classes of nodes, such as servers and phones.

use seedbed_contract::NodeId;

use crate::distribution::Distribution;

/// The maximum number of classes of a world.
pub const CLASSES_MAX: usize = 100;

/// What the nodes of a class have of their own. With `None`, they are like all other nodes.
#[derive(Clone, Debug, Default)]
pub struct Class {
    /// The name by which selectors choose them.
    pub name: String,
    /// The bits per second that each of them can send.
    pub uplink: Option<u64>,
    /// The bits per second that each of them can receive.
    pub downlink: Option<u64>,
    /// The time that each of their steps takes.
    pub step_cost: Option<Distribution>,
}

/// The classes of a world, and which node is in which.
#[derive(Clone, Debug, Default)]
pub struct Classes {
    all: Vec<Class>,
    /// For each node, an index into `all`, or [`NO_CLASS`].
    of: Vec<u8>,
}

const NO_CLASS: u8 = u8::MAX;

impl Classes {
    /// Adds a class with these nodes. A node is in one class only: the last one that names it.
    ///
    /// # Panics
    /// If there would be more than [`CLASSES_MAX`].
    pub fn add(&mut self, class: Class, nodes: impl IntoIterator<Item = NodeId>) {
        assert!(self.all.len() < CLASSES_MAX, "a world has at most {CLASSES_MAX} classes");
        for node in nodes {
            let node = node.0 as usize;
            self.of.resize(self.of.len().max(node + 1), NO_CLASS);
            self.of[node] = self.all.len() as u8;
        }
        self.all.push(class);
    }

    /// All classes, in the order in which they were added.
    #[must_use]
    pub fn all(&self) -> &[Class] {
        &self.all
    }

    /// The position of a node's class among [`all`](Self::all).
    #[must_use]
    pub fn position(&self, node: NodeId) -> Option<usize> {
        self.of.get(node.0 as usize).filter(|class| **class != NO_CLASS).map(|class| usize::from(*class))
    }

    /// The class of a node.
    #[must_use]
    pub fn of(&self, node: NodeId) -> Option<&Class> {
        self.position(node).map(|position| &self.all[position])
    }

    /// The name of a node's class. Empty if it has none.
    #[must_use]
    pub fn name_of(&self, node: NodeId) -> &str {
        self.of(node).map_or("", |class| &class.name)
    }

    /// Returns true if there is a class with this name.
    #[must_use]
    pub fn has(&self, name: &str) -> bool {
        self.all.iter().any(|class| class.name == name)
    }
}
