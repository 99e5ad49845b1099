//! Maps and sets in the order of their keys.
//!
//! They behave like those of the standard library, but need a tenth of the machine code. A protocol has
//! dozens of them, each with its own types. The compiler generates the code for each type anew, and for
//! B-trees this was nearly half of all compiled code. Here, a map is a list of short sorted lists. A search
//! takes two binary searches, and a change moves a part of one list.

mod iter;
mod map;
mod runs;
mod search;
mod set;
mod shared;
mod shared_set;
#[cfg(test)]
mod tests;
mod traits;

pub use iter::{IntoIter, Iter, IterMut, Keys, Values};
pub use map::{Entry, OccupiedEntry, OrderedMap, VacantEntry};
pub use set::{IntoMembers, Members, OrderedSet};
pub use shared::SharedMap;
pub use shared_set::SharedSet;
