//! What came out: tables, statistics, charts, pages.
//!
//! An [`Experiment`] is a set of tables with one struct per row. [`Experiment::write`] makes a run folder of
//! them, and [`render`] draws everything else from that folder's CSV files alone: `summary.csv`, charts as SVG,
//! PNG and PDF, `report.html`, `report.md`, `tables.tex`, `figures.tex`, `tables.md` and `pieces/`. Same tables, same bytes. This crate
//! knows tables, not protocols, and of the project's crates it depends only on `seedbed-sort`.

mod alerts;
pub mod answer;
mod baseline;
mod broken;
mod censored;
pub mod chart;
mod charted;
pub mod checks;
pub mod compare;
mod data;
mod error;
pub mod failures;
pub mod fairness;
mod figures;
pub mod folder;
mod formula;
mod grid;
mod headlines;
mod html;
pub mod latex;
pub mod main_metrics;
mod markdown;
mod markup;
pub mod model_notes;
mod opening;
mod overlay;
mod page;
mod paired;
pub mod pieces;
pub mod preview;
mod quantity;
pub mod ranking;
mod render;
pub mod reproduce;
pub mod requests;
mod rows;
pub mod samples;
pub mod scale;
mod setup;
pub mod stats;
mod summary;
mod tables;
mod terminal;
mod terms;
pub mod thinning;
mod unfinished;
mod verdicts;
mod version;

pub use broken::{Flaw, only_at};
pub use chart::Drawing;
pub use compare::{Center, Comparison, Difference, Row as Compared, compare};
pub use error::{Error, Result};
pub use folder::{Experiment, sample_columns, sample_values};
pub use formula::{ExactFormula, ExactValue, Extent, Formula, Place, Relation, Sign, Unit};
pub use paired::{Direction, PairedComparison};
pub(crate) use quantity::natural_order;
pub use quantity::{Dimension, Quantity};
pub use render::{Rendered, draw, render, render_csv};
pub use rows::*;
pub use summary::{Summary, summarise};
pub use terms::BROKEN;
pub use verdicts::{CheckRole, CheckVerdict, RunResult, RunVerdict, RunWarning, Verdicts};
pub use version::RESULTS_VERSION;
