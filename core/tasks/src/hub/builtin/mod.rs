//! The built-in node and queue policies. `custom` calls those that users write.

pub(super) mod easy;
pub(super) mod node;
pub(super) mod queue;
pub(super) mod window;
