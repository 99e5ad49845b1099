//! Chunked storage in simulated worlds.

#[path = "../ground.rs"]
mod ground;
mod properties;
#[path = "../trial.rs"]
mod trial;
mod worlds;
