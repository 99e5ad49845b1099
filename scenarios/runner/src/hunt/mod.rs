//! Searches for runs that violate a check, and shrinks them to short scenarios. The manual is `docs/simulate/hunting.md`.
//!
//! All budgets count runs or events, so a result depends neither on the machine nor on the number of threads.

mod branch;
mod case;
mod concrete;
mod crashpoints;
mod liars;
mod line;
mod novelty;
mod reduce;
mod remote;
mod search;
mod shrink;
mod swarm;
mod text;
mod variants;
mod vet;
mod way;

pub use case::{Case, Failure, Target};
pub use crashpoints::crashpoints;
pub(crate) use line::Line;
pub(crate) use remote::{CaseOrder, CaseReceiver, SentCase};
pub use search::Search;
pub use shrink::{Shrunk, shrink, shrink_until};
pub use vet::Finding;
