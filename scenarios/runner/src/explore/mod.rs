//! Model checking: all orders of the events in a small world, breadth first.
//!
//! Such a world has no clock and no queue. Its state is a short list of numbers: one for the state of each node, and one for
//! each message under way. The `model` gives out these numbers and runs the protocol. The `search` knows no types of a
//! protocol, and asks for each step of a node only once.

mod known;
mod model;
mod node;
mod search;
#[cfg(test)]
mod tests;

pub(crate) use model::TypedModel;
pub use search::{Counterexample, Explored, Model, explore};
