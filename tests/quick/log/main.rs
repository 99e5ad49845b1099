//! The replicated log in simulated worlds.

#[path = "../ground.rs"]
mod ground;
mod journal;
mod properties;
#[path = "../trial.rs"]
mod trial;
