//! The clients of a run, and the histories of their operations.

pub(crate) mod agenda;
pub(crate) mod anomalies;
pub(crate) mod client_target;
pub(crate) mod clients;
pub(crate) mod later_commands;
pub(crate) mod maelstrom;
pub(crate) mod persistent;
pub(crate) mod recorder;
pub(crate) mod repeats;
pub(crate) mod sessions;
