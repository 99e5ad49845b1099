//! Histories of operations, and whether they are linearizable: whether every operation seems to happen at one moment
//! between its call and its answer.
//!
//! [`History`] holds operations on the keys of a register or a store; [`Transactions`] those that read lists and append
//! to them. A [`Reader`] makes either from the text of a file.
//!
//! | model | judged by |
//! | :-- | :-- |
//! | register, store | key by key: a rule for values that are written once, else a search for an order |
//! | lists | a graph of what must have happened before what |

mod cells;
mod format;
mod hash;
mod lists;
mod operation;
mod record;
mod value;
mod verdict;

pub use format::{Hints, Judged, Model, Pairs, Problem, Reader, Reading, Recorded};
pub use lists::Transactions;
pub use operation::{Action, Operation, Outcome};
pub use record::History;
pub use value::Value;
pub use verdict::{Shown, Verdict, Violation};
