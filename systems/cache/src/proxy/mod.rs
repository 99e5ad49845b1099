//! The edge of a real node: a caching HTTP proxy on a port and on threads of its own.
//!
//! A hit takes one lock, and no step of the node's protocol. The protocol brings leases and purges, and carries requests to the
//! owners of keys: see [`seedbed_core_cache`].
//!
//! `state`, `stored` and `policy` decide, as functions of state and time. `edge`, `fill` and `peers` read the clock, take the
//! lock and use the network.

mod edge;
mod fields;
mod fill;
mod folder;
mod origin;
mod peers;
mod policy;
mod routes;
mod server;
mod state;
mod stored;

pub use routes::resources;
pub use server::CacheServer;
