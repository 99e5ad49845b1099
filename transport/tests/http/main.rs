//! The HTTP API as clients see it, over real sockets.

mod access;
mod api;
mod events;
#[expect(dead_code, reason = "the tests of the systems use the rest")]
mod fixture;
mod hosted_node;
mod limits;
#[expect(dead_code, reason = "the tests of the systems use the rest")]
mod node;
mod resources;
