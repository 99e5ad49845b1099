//! The replicated log in simulated worlds.

#[path = "../ground.rs"]
mod ground;
mod journal;
mod narrow_links;
#[path = "../outages.rs"]
mod outages;
mod properties;
#[path = "../referee/mod.rs"]
mod referee;
mod removals;
mod rules;
mod shelf;
#[path = "../situations.rs"]
mod situations;
#[path = "../trial.rs"]
mod trial;
#[path = "../troubles.rs"]
mod troubles;
