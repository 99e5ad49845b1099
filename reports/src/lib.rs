//! What came out: tables, statistics, charts, pages.
//!
//! An [`Experiment`] is a set of tables with one struct per row. [`Experiment::write`] makes a run folder of
//! them, and [`render`] draws everything else from that folder's CSV files alone: `summary.csv`, charts as SVG,
//! PNG and PDF, `report.html`, `report.md`, `tables.tex`, `figures.tex`, `tables.md` and `pieces/`. Same tables, same bytes. This crate
//! knows tables, not protocols, and of the project's crates it depends only on `seedbed-sort`.

mod answer;
mod baseline;
mod broken;
mod censored;
mod chart;
mod charted;
mod checks;
mod compare;
mod data;
mod error;
mod failures;
mod fairness;
mod figures;
mod folder;
mod formula;
mod grid;
mod headlines;
mod html;
mod latex;
mod main_metrics;
mod markdown;
mod markup;
mod model_notes;
mod opening;
mod overlay;
mod page;
mod paired;
mod pieces;
mod preview;
mod quantity;
mod ranking;
mod render;
mod reproduce;
mod requests;
mod rows;
mod samples;
mod scale;
pub mod stats;
mod summary;
mod tables;
mod terminal;
mod terms;
mod thinning;
mod verdicts;
mod version;

pub use broken::{Flaw, only_at};
pub use chart::Drawing;
pub use compare::{Center, Comparison, Difference, Row as Compared, compare};
pub use error::{Error, Result};
pub use folder::{Experiment, sample_columns, sample_values};
pub use formula::{ExactFormula, ExactValue, Extent, Formula, Place, Relation, Sign, Unit};
pub use paired::{Direction, PairedComparison};
pub use quantity::{Dimension, Quantity, natural_order};
pub use render::{Rendered, draw, render, render_csv};
pub use rows::*;
pub use summary::{Summary, summarise};
pub use terms::BROKEN;
pub use verdicts::{CheckRole, CheckVerdict, RunResult, RunVerdict, RunWarning, Verdicts};
pub use version::RESULTS_VERSION;

/// Plumbing between Seedbed's crates, which may change in any release.
#[doc(hidden)]
pub mod __private {
    pub use crate::answer::ranked_formulas;
    pub use crate::chart::{METRIC_SEPARATOR, PACKETS, share_axis, split_metrics};
    pub use crate::checks::inapplicable_row;
    pub use crate::compare::line_if_identical;
    pub use crate::failures::TIMED_OUT;
    pub use crate::fairness::{
        definitions_row, gaps, metrics_in, no_safety_row, not_judged_row, workloads_row,
    };
    pub use crate::folder::{REPORT_FILES, RESULT_TABLES};
    pub use crate::latex::label_prefix_row;
    pub use crate::main_metrics::main_metrics_row;
    pub use crate::model_notes::{advice_on_open_work, model_note};
    pub use crate::pieces::pieces_in;
    pub use crate::preview::{ALL_RUNS, Preview};
    pub use crate::ranking::listed;
    pub use crate::reproduce::folder_commands;
    pub use crate::requests::{
        REQUEST_METRICS, RequestChart, RequestResult, RequestTables, TimedRequest, shows_requests,
    };
    pub use crate::samples::{RunValues, Samples, Values, gather};
    pub use crate::scale::{shown_unit, split_unit};
    pub use crate::stats::pool::rank_interval;
    pub use crate::thinning::{Thinned, thin};
    pub use crate::verdicts::{requests_of, requests_of_mut, thinned_of, thinned_of_mut};
}
