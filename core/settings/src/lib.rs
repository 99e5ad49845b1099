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
mod reserved;
pub mod settings;
#[doc(hidden)]
pub mod splitmix;
pub mod table;
mod time;

pub use time::{Duration, Time};

/// Plumbing for the other crates of Seedbed. It may change in any version.
#[doc(hidden)]
pub mod __private {
    pub use crate::table::columns::{EPOCH, body_with_few_titles, has_extra_bars, unit_below_title};
    pub use crate::table::date::is_moment;
    pub use crate::table::margins::{
        are_units, drop_margins, is_margin, margin_lines, read_rows, split_rows, table_of,
    };
    pub use crate::table::notes::Notes;
    pub use crate::table::number::compound_seconds;
    pub use crate::table::numeric_dates::{MomentColumns, UNKNOWN, bare_numbers, spell_dates};
    pub use crate::table::separator::only_blanks_give_values;
    pub use crate::table::summary::{is_summary, is_total};
    pub use crate::table::unit::{has_any, size_unit};
}
