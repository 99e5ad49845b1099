//! The commands for functions.

pub(crate) mod call;
pub(crate) mod function;
