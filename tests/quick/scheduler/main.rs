//! A hub and its workers in simulated worlds: what they promise whatever happens, the mistakes that the simulator must
//! find, and saboteurs.

mod bench;
mod founding;
#[path = "../ground.rs"]
mod ground;
mod hubs;
mod planted;
mod properties;
mod trust;
