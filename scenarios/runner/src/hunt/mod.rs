//! Searches for runs that violate a check, and shrinks them to short scenarios. The manual is `docs/simulate/hunting.md`.
//!
//! All budgets count runs or events, so a result depends neither on the machine nor on the number of threads.

mod branch;
mod case;
mod concrete;
mod contents;
mod crash_stop;
mod crashpoints;
pub(crate) mod failure;
mod lasting;
mod liars;
mod line;
mod novelty;
mod reduce;
mod remote;
pub(crate) mod search;
mod sends;
pub(crate) mod servers;
mod shrink;
mod strategy;
mod swarm;
pub(crate) mod tally;
mod text;
mod variants;
mod vet;
mod way;

pub use case::{Case, Target};
pub use crashpoints::{Crashed, crashpoints, try_crashpoints};
pub use failure::Failure;
pub(crate) use line::Line;
pub(crate) use remote::{CaseOrder, CaseReceiver, SentCase};
pub use search::Search;
pub use shrink::{Shrunk, shrink, shrink_until, shrink_watched};
pub use tally::Tally;
pub use vet::Finding;
