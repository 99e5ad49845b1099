//! `seedbed diff`: two folders of results side by side.

use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use clap::Args;
use serde_json::json;

use super::folder::{self, Folder};
use super::results::check_whole;
use super::{Done, Verdict, print};

/// Compare result folders with the first one, metric by metric.
///
/// If all folders have swept the same values, the command compares them point by point. Otherwise it takes
/// all runs of each folder together. Runs are paired if both sides have the same seeds, at least six.
/// The exit code is 0 whatever the outcome.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  seedbed diff results/election-raft-timeouts/2026-11-20T10-00-00Z results/election-raft-timeouts/latest
  seedbed diff /tmp/raft /tmp/bully /tmp/ring --out /tmp/elections")]
pub(super) struct Diff {
    /// The result folder that the others are compared with, written by `seedbed run`.
    a: PathBuf,
    /// The other result folders. Differences are B minus A, ratios are B divided by A.
    #[arg(required = true, value_name = "B")]
    others: Vec<PathBuf>,
    /// Folder for the tables, charts and page. Default: results/diff/TIME.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Begin the labels for LaTeX with this text, and not with `diff`.
    #[arg(long, value_name = "PREFIX")]
    label_prefix: Option<String>,
}

impl Diff {
    pub(super) fn execute(&self) -> Done {
        let dirs: Vec<&Path> = [&self.a].into_iter().chain(&self.others).map(PathBuf::as_path).collect();
        for dir in &dirs {
            folder::check_version(dir)?;
            check_whole(dir)?;
        }
        if let Some(out) = self.out.as_deref().filter(|out| out.join("runs.csv").exists()) {
            bail!(
                "--out {} has the results of a run, and would be overwritten: name another folder",
                out.display()
            );
        }
        let names: Vec<String> = dirs.iter().map(|dir| dir.display().to_string()).collect();
        let mut compared = seedbed_reports::compare(&dirs)
            .with_context(|| format!("cannot compare {}", names.join(" and ")))?;
        compared.label_prefix = self.label_prefix.clone().unwrap_or_default();
        let folder = Folder::create("diff", self.out.as_deref())?;
        let page = compared.write(folder.path())?;
        folder.note(json!({
            "folders": names,
            "version": env!("CARGO_PKG_VERSION"),
            "results": seedbed_reports::RESULTS_VERSION,
        }))?;
        let page = folder.shown().join(page.file_name().unwrap_or_default());
        let whole = || format!("{}{}\n", compared.terminal(folder::width()), page.display());
        print(&seedbed_reports::compare::line_if_identical(&compared).unwrap_or_else(whole))?;
        Ok(Verdict::Holds)
    }
}
