//! Settings: the values that users write in scenario files, cluster files and on the command line.
//!
//! Declare each setting once, with a macro. Its checks, error messages, JSON Schema and listings follow from
//! the declaration, and so do `--set` and sweeps:
//!
//! | macro | declares |
//! | :-- | :-- |
//! | [`settings!`](crate::settings!) | a struct whose fields are the keys of a table |
//! | [`choice!`](crate::choice!) | a plain enum, written as text |
//! | [`variants!`](crate::variants!) | an enum with fields, written as a table with a tag |
//! | [`written!`](crate::written!) | a type with `FromStr` and `Display`, written as text |
//!
//! Doc comments become the descriptions that users see, so write them for users. An example with three of the
//! macros:
//!
//! ```
//! use seedbed_settings::Duration;
//! use seedbed_settings::choice;
//! use seedbed_settings::settings;
//! use seedbed_settings::variants;
//!
//! choice! {
//!     /// The nodes that may vote.
//!     pub enum Voters {
//!         /// Every node.
//!         All,
//!         /// The nodes that have a disk.
//!         WithDisk,
//!     }
//! }
//! variants! {
//!     /// The time that something takes.
//!     pub enum Distribution by "distribution" or Duration as Distribution::constant {
//!         /// Always the same duration.
//!         Constant {
//!             /// The duration.
//!             value: Duration;
//!         }
//!         /// Any duration between two bounds, with equal probability.
//!         Uniform {
//!             /// The lower bound.
//!             from: Duration = Duration::ZERO;
//!             /// The upper bound.
//!             to: Duration;
//!         }
//!     }
//! }
//! impl Distribution {
//!     fn constant(value: Duration) -> Self {
//!         Self::Constant { value }
//!     }
//! }
//! settings! {
//!     /// The parameters of a protocol.
//!     pub struct Parameters {
//!         /// The number of nodes. It must be odd.
//!         pub nodes: u32, in 1..=1_000;
//!         /// The time between two heartbeats.
//!         pub pause: Duration = Duration::from_secs(1), in Duration::from_millis(1)..=Duration::from_secs(60);
//!         /// The nodes that may vote.
//!         pub voters: Voters = Voters::All;
//!         /// The time that a client waits before its next command.
//!         pub think: Distribution = Distribution::constant(Duration::ZERO);
//!         /// A note for the report.
//!         pub note: Option<String> = None;
//!     }
//!     verify = Parameters::consistent;
//! }
//! impl Parameters {
//!     fn consistent(&self) -> Result<(), (&'static str, String)> {
//!         match self.nodes % 2 {
//!             0 => Err(("nodes", "must be odd".into())),
//!             _ => Ok(()),
//!         }
//!     }
//! }
//! ```

mod keys;
mod macros;
mod names;
mod node;
mod problem;
mod quantity;
mod scalar;
mod shape;
mod stored;
#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;

use crate::distribution::Files;

pub use keys::Keys;
pub use node::{Entry, Node, Span, Spanned, Table, Value};
pub use problem::{PROBLEMS_MAX, Problem, Problems, nearest};
pub use quantity::{Bytes, DURATION_MAX, Probability, QuantityError, Rate};
pub use scalar::{LIST_MAX, TEXT_MAX};
pub use shape::{Choice, Field, Fields, Shape, Tagged, Variant};
pub use stored::StoredValue;

#[doc(hidden)]
pub use macros::support;

/// A type whose values users can write, such as `u32`, `Duration` or `Vec<String>`. The macros of this module
/// implement it for your own types.
pub trait Setting: Sized {
    /// Describes the values that users may write.
    fn shape() -> Shape;
    /// Reads a value, and adds everything that is wrong to `problems`. Returns `None` only if it has added a
    /// problem. A returned value is valid only if `problems` is empty afterwards: for example, there may be
    /// an unknown key beside it.
    fn read(node: &Node, problems: &mut Problems) -> Option<Self>;
    /// Writes the value in a form that [`read`](Self::read) accepts. `None` means to leave the key out.
    fn write(&self) -> Option<Value>;
    /// Reads the files that the value names, such as the samples of a [`RandomDuration`](crate::distribution::RandomDuration).
    /// Seedbed calls this for the parameters and the commands of a protocol.
    fn read_files(&mut self, files: &dyn Files, problems: &mut Problems) {
        let _ = (files, problems);
    }
}

/// Settings that are the keys of a table. Several can share one table: declare the field `flat`.
pub trait Settings: Setting {
    /// Describes the keys.
    fn fields() -> Fields;
    /// Reads the keys of this type, and leaves the others to the types that share the table.
    fn take(keys: &mut Keys<'_>) -> Option<Self>;
    /// Writes the keys of this type into a table.
    fn put(&self, table: &mut Table);
    /// Does [`Setting::read_files`] for each key.
    fn read_files_of_keys(&mut self, files: &dyn Files, problems: &mut Problems) {
        let _ = (files, problems);
    }
}

/// Settings that can be limited to a range with `in low..=high`. The range limits the value of a number or
/// duration, and the length of a text or list.
pub trait Limits: Setting {
    /// The type of the range's ends.
    type Bound;
    /// Describes the values in the range.
    fn limited(range: &RangeInclusive<Self::Bound>) -> Shape;
    /// Returns true if this value lies in the range.
    fn within(&self, range: &RangeInclusive<Self::Bound>) -> bool;
}

/// Reads a value and everything in it.
///
/// # Errors
/// All problems of the value. The first [`PROBLEMS_MAX`] are described, the others are counted.
pub fn read<T: Setting>(node: &Node) -> Result<T, Problems> {
    let mut problems = Problems::default();
    match T::read(node, &mut problems) {
        Some(value) if problems.is_empty() => Ok(value),
        _ => Err(problems),
    }
}

/// Reads the files that a value names.
///
/// # Errors
/// What is wrong with them.
pub fn with_files<T: Setting>(mut value: T, files: &dyn Files) -> Result<T, Problems> {
    let mut problems = Problems::default();
    value.read_files(files, &mut problems);
    if problems.is_empty() { Ok(value) } else { Err(problems) }
}
