//! A hub and its workers in simulated worlds: what they promise whatever happens, the mistakes that the simulator must
//! find, and saboteurs.
//!
//! In `properties`, proptest draws 200 worlds of nine nodes from a fixed seed, and shrinks a failing one. It varies the queue,
//! node and trust policies, the number of hubs, the saboteurs, the workload and the network. Each world gets crashes, cut links,
//! pauses and disk faults. Every task must end once the faults do, and these checks must hold: `nothing-acknowledged-is-lost`,
//! `accepted-once`, `no-double-assignment`, `dependencies-are-respected`, `capacity-is-respected`,
//! `accepted-answers-are-right`, `the-hub-is-sound` and `no-stuck-task`. `seedbed list tasks` describes them.
//!
//! `planted` shows that the checks can fail. They must find three deliberate bugs: an answer before the sync, a second
//! assignment after a lease, and a lost copy that is never replaced.

mod bench;
mod founding;
#[path = "../ground.rs"]
mod ground;
mod hubs;
mod planted;
mod programs;
mod properties;
mod trust;
