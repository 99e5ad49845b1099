//! Four published systems, rebuilt with their flaws as switches. `docs/internals/published-systems.md` introduces them.

pub mod chunks;
pub mod distri;
pub mod districloud;
pub mod edges;
