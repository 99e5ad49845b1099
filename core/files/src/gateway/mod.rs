//! A node as the gateway of its clients: it writes and reads their chunks on other nodes.

pub(crate) mod admission;
pub(crate) mod reading;
pub(crate) mod transfers;
pub(crate) mod window;
pub(crate) mod writing;
