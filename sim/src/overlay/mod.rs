//! Overlays: graphs that give each node its neighbours. They come from a [`Generator`] or from a [`GraphFile`], and [`Figures`]
//! describes them.

mod edge_list;
mod figures;
mod file;
mod generate;
mod link_set;
mod numbered;
#[cfg(test)]
mod tests;

pub use figures::{Diameter, EXACT_DIAMETER_NODES_MAX, Figures};
pub use file::GraphFile;
pub use generate::Generator;

/// The maximum number of links of an overlay.
pub const LINKS_MAX: u64 = 50_000_000;
