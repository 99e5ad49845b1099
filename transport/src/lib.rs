//! The real world: the nodes that ran in a simulator run on sockets, disks and clocks.
//!
//! A [`Host`](host) owns one node: it takes inputs in turn, steps the protocol, and carries out the effects. What it
//! stands on is pluggable: a [`Link`](link::Link) carries frames between nodes, a [`Store`](store::Store) keeps records and
//! blobs, [`Watch`](host::Watch) looks on. The [`http`] API shows its state and takes commands. Nothing here knows a protocol.

pub mod agreement;
pub mod background_errors;
pub mod clock;
pub mod durable;
pub mod durations;
pub mod host;
pub mod http;
pub mod identity;
pub mod limits;
pub mod link;
pub mod open_files;
pub mod recording;
pub mod spool;
pub mod store;
pub mod task;

pub use limits::Limits;
