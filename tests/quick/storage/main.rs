//! Chunked storage in simulated worlds.

mod worlds;
