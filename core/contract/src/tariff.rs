//! The power and the price of a simulated node.

/// What a node draws and costs while it is up, as its `[[class]]` says. `None` stands for a key that the class does not set.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct NodeTariff {
    /// The node's power while no core is busy.
    pub idle_watts: Option<f64>,
    /// The node's power while all cores are busy.
    pub busy_watts: Option<f64>,
    /// The price of the whole node for an hour.
    pub price: Option<f64>,
}
