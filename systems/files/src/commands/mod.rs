//! The commands for files and shares.

pub(crate) mod files;
pub(crate) mod view;
