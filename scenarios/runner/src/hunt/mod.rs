//! Searches for runs that violate a check, and shrinks them to short scenarios. The manual is `docs/simulate/hunting.md`.
//!
//! All budgets count runs or events, and those of shrinking are smaller for Python. So a result depends neither on the machine nor on the number of threads.
//!
//! # The search
//!
//! **Fresh runs** start from the beginning, and add random faults to those of the scenario.
//!
//! - As in swarm testing, many runs leave out most kinds of faults.
//! - Without a heal time, some runs are shortened, because short runs are cheaper.
//! - A third of the fresh runs have randomised settings. Each failing one is tried again with the settings of the file, and a run
//!   that fails with those is preferred.
//! - If the protocol can simulate its earlier versions, a quarter of the fresh runs begin with one of them.
//! - Among the first 256 runs, every other one has a steady mixture of all fault kinds. Many bugs need no more than that.
//!
//! **Branches** are three quarters of the other runs. A branch repeats an earlier run up to a moment, and continues with other
//! random numbers and with new faults at the node of that moment. There are two kinds of moments:
//!
//! - A node has shown a rare notice or role.
//! - A step writes records, or sends a message before its writes are synced. The branch crashes the node between the writes,
//!   tears them, or lets the power fail after the message has left.
//!
//! **Crashes between sends** are further branches: one run in 13, or one in 4 if no node writes. A node crashes between two
//! messages, replies or notices of a step, so a broadcast reaches only some nodes. Messages that wait for a sync leave together.
//! To separate those, the file has a cut of one nanosecond and then the crash; among more than 64 nodes, only the first 64 can be
//! reached. Shrinking keeps or removes the two together.
//!
//! **Lasting crashes** come in further runs, if the scenario has an `eventually` and the faults include `minority-down`: one run
//! in 3 at first, and one in 13 later. Up to three nodes crash in the middle of their work, and never return. If the condition
//! also fails when these nodes are down from the start, the protocol needs them, and the run counts as not judged. The same holds
//! if a check at the very end fails, because it may miss what only their disks have, and for any minority that splits an overlay.
//!
//! # Shrinking
//!
//! - Try only the commands that the violation names, such as a write and the read that misses it.
//! - Write the faults, commands and lost messages of the run into the scenario, one by one.
//! - Remove all that the violation does not need, by delta debugging, and round the times.
//! - Revert the randomised settings that the violation does not need.
//! - If the run fails to make progress because of its faults, keep a world that makes progress without them.
//! - Search small worlds without randomness for the same violation, with only the fault kinds that the run had.
//!
//! Two runs fail in the same way if their messages begin with the same words, apart from numbers and data. The violation must
//! also show in a step with the same kind of input, unless only the end of the run shows it.

mod branch;
mod case;
mod concrete;
mod contents;
mod crash_stop;
mod crashpoints;
pub(crate) mod failure;
mod failure_signature;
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

pub use case::{Case, Target};
pub use crashpoints::{Crashed, crashpoints, try_crashpoints};
pub use failure::Failure;
pub(crate) use line::Line;
pub(crate) use remote::{CaseOrder, CaseReceiver, SentCase};
pub use search::Search;
pub use shrink::{BestSoFar, Shrunk, shrink};
pub use tally::Tally;
pub use vet::Finding;
