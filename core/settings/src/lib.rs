//! The values that users write, and the readers for their files. This crate knows no protocol and no engine.
//!
//! | to | use |
//! | :-- | :-- |
//! | declare the keys of a scenario or cluster file | [`settings`](mod@settings) |
//! | compute with time | [`Time`] and [`Duration`] |
//! | turn random bits into a delay or a size | [`distribution`] |
//! | read CSV and similar tables | [`table`] |
//! | read job logs and task graphs | [`import`] |
//!
//! `seedbed-contract` re-exports everything, so a protocol need not depend on this crate.

pub mod distribution;
pub mod import;
pub mod settings;
#[doc(hidden)]
pub mod splitmix;
pub mod table;
mod time;

pub use time::{Duration, Time};
