//! The real world: the nodes that ran in a simulator run on sockets, disks and clocks.
//!
//! A [`Host`](host) owns one node: it takes inputs in turn, steps the protocol, and carries out the effects. What it
//! stands on is pluggable: a [`Link`](link::Link) carries frames between nodes, a [`Store`](store::Store) keeps records and
//! blobs, [`Watch`](host::Watch) looks on. The [`http`] API shows its state and takes commands. What tasks of a
//! scheduler [`compute`] is done here, too.

pub mod access;
pub mod agreement;
pub mod cache;
pub mod clock;
pub mod compute;
pub mod documents;
pub mod durations;
pub mod host;
pub mod http;
pub mod identity;
pub mod kv;
pub mod limits;
pub mod link;
pub mod objects;
pub mod recording;
pub mod services;
pub mod store;
pub mod task;
pub mod tasks;
mod voters;

pub use limits::Limits;
