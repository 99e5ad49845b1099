//! `seedbed report`: draw a run folder again.

use std::path::PathBuf;

use clap::Args;

use super::results::check_whole;
use super::{Done, Verdict, folder, print};

/// Redraw the report of a result folder from its CSV files.
#[derive(Args, Debug)]
#[command(after_help = "Example:
  seedbed report results/quickstart/latest")]
pub(super) struct Redraw {
    /// The result folder, written by `seedbed run`.
    dir: PathBuf,
}

impl Redraw {
    pub(super) fn execute(&self) -> Done {
        folder::check_version(&self.dir)?;
        check_whole(&self.dir)?;
        let rendered = seedbed_reports::render(&self.dir)?;
        print(&rendered.terminal(folder::width()))?;
        print(&format!("{}\n", rendered.page.display()))?;
        Ok(Verdict::Holds)
    }
}
