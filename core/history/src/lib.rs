//! Histories of operations, and whether they are linearizable: whether every operation seems to happen at one moment
//! between its call and its answer.
//!
//! [`History`] holds operations on the keys of a register or a store; [`Transactions`] those that read lists and append
//! to them. A [`Reader`] makes either from the text of a file. An [`ObjectReader`] reads and judges all other [`Object`]s.
//!
//! | model | judged by |
//! | :-- | :-- |
//! | register, store | key by key: a rule for values that are written once, else a search for an order |
//! | lists | a graph of what must have happened before what |
//! | transactions on registers | the same graph, as far as the order of versions can be inferred |
//! | lock | the search for a register |
//! | set, counter, log | rules of their own |

mod cells;
mod dependencies;
mod format;
mod hash;
mod lists;
mod objects;
mod operation;
mod record;
mod value;
mod verdict;

pub use dependencies::Isolation;
pub use format::{Hints, Judged, Model, ObjectReader, Pairs, Problem, Reader, Reading, Recorded};
pub use lists::Transactions;
pub use objects::Object;
pub use operation::{Action, Operation, Outcome};
pub use record::History;
pub use value::Value;
pub use verdict::{Shown, Verdict, Violation};
