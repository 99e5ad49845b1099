//! The tables that tell held, violated and not judged apart. Folders have them since version 4 of the results.

use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::Result;
use crate::folder::{read_rows, write_rows};
use crate::rows::{Check, Row, Violation, finite_option, row};

/// What all checks of an experiment came to, also those that its scenario does not name.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Verdicts {
    /// The rows of `verdicts.csv`.
    pub checks: Vec<CheckVerdict>,
    /// The rows of `run_verdicts.csv`.
    pub runs: Vec<RunVerdict>,
    /// The rows of `run_warnings.csv`.
    pub warnings: Vec<RunWarning>,
    /// The checks that summaries leave out.
    pub(crate) omitted: Vec<String>,
}

/// What a scenario says of a check.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum CheckRole {
    /// It must hold.
    Named,
    /// Some run must violate it.
    Expected,
    /// Nothing. It is a safety check of the protocol, so it must hold anyway.
    Unnamed,
    /// It is left out.
    Unchecked,
}

impl CheckRole {
    /// Whether a violation of such a check fails its run.
    pub const fn must_hold(self) -> bool {
        matches!(self, Self::Named | Self::Unnamed)
    }
}

/// A check, and the number of runs with each outcome (`verdicts.csv`).
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct CheckVerdict {
    pub check: String,
    pub role: CheckRole,
    pub held: u64,
    pub violated: u64,
    pub not_judged: u64,
    /// Why the first of these runs did not judge it.
    pub reason: String,
    /// For `linearizable`, the successful operations of the runs that judged it.
    pub operations: Option<u64>,
    pub about: String,
    /// The runs in which nothing could have violated it. If `[[check]]` asks for it, they count as not judged instead.
    #[serde(default)]
    pub not_exercised: u64,
    /// Those runs of `held` in which it has counted no case. A check that only reports violations never counts one.
    #[serde(default)]
    pub uncounted: u64,
    /// Whether it is a check of the protocol for which no `[[check]]` asks.
    #[serde(default)]
    pub implied: bool,
}
row!(
    CheckVerdict,
    "verdicts.csv",
    "check",
    "role",
    "held",
    "violated",
    "not_judged",
    "reason",
    "operations",
    "about";
    later "not_exercised", "uncounted", "implied"
);

/// What a check came to in a run in which it has not held.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
#[allow(missing_docs)]
pub enum RunResult {
    Violated,
    NotJudged,
}

/// A run that did not judge a check (`run_verdicts.csv`). Before version 7 of the results, also one that violated an unnamed check.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct RunVerdict {
    pub point: u32,
    pub seed: u64,
    pub check: String,
    pub role: CheckRole,
    pub outcome: RunResult,
    #[serde(with = "finite_option")]
    pub at_s: Option<f64>,
    /// The first violation, or the reason why the check was not judged.
    pub message: String,
    pub command: String,
}
row!(
    RunVerdict,
    "run_verdicts.csv",
    "point",
    "seed",
    "check",
    "role",
    "outcome",
    "at_s",
    "message",
    "command"
);

/// A warning with the first run that gave it (`run_warnings.csv`).
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct RunWarning {
    pub point: u32,
    pub seed: u64,
    pub text: String,
}
row!(RunWarning, "run_warnings.csv", "point", "seed", "text");

impl Verdicts {
    /// Reads the tables of a run folder. Those of an older folder are empty.
    pub fn read(dir: &Path) -> Result<Self> {
        Ok(Self {
            checks: read_rows(dir)?,
            runs: read_rows(dir)?,
            warnings: read_rows(dir)?,
            omitted: Vec::new(),
        })
    }

    /// Writes the tables into a folder that exists.
    pub fn write(&self, dir: &Path) -> Result<()> {
        write_rows(dir, &self.checks)?;
        write_rows(dir, &self.runs)?;
        write_rows(dir, &self.warnings)
    }

    /// A row of `checks.csv`, with all that these tables add to it.
    pub(crate) fn of(&self, check: &Check) -> CheckVerdict {
        let (name, role) = check
            .flaw()
            .map_or((check.name.as_str(), CheckRole::Named), |flaw| (flaw.name, CheckRole::Expected));
        let known = self.checks.iter().find(|row| row.check == name && row.role == role).cloned();
        let row = known.unwrap_or_else(|| CheckVerdict::new(name.into(), role, String::new()));
        CheckVerdict { held: check.holds, violated: check.violated, about: check.about.clone(), ..row }
    }

    /// The rows of `checks.csv` that a summary shows.
    pub(crate) fn shown<'c>(&self, checks: &'c [Check]) -> impl Iterator<Item = &'c Check> {
        checks.iter().filter(|check| !self.omitted.contains(&check.name))
    }

    /// The checks that `checks.csv` lacks, as far as a summary shows them.
    pub(crate) fn others(&self) -> impl Iterator<Item = &CheckVerdict> {
        let others =
            self.checks.iter().filter(|row| matches!(row.role, CheckRole::Unnamed | CheckRole::Unchecked));
        others.filter(|row| !self.omitted.contains(&row.check))
    }

    /// The violations of unnamed checks that `violations.csv` lacks before version 7 of the results.
    pub(crate) fn violations(&self) -> Vec<Violation> {
        let violation = |RunVerdict { point, seed, check, at_s, message, command, .. }| Violation {
            check,
            point,
            seed,
            at_s,
            message,
            command,
        };
        self.runs.iter().filter(|row| row.outcome == RunResult::Violated).cloned().map(violation).collect()
    }
}

impl CheckVerdict {
    /// A check without runs.
    pub fn new(check: String, role: CheckRole, about: String) -> Self {
        Self {
            check,
            role,
            held: 0,
            violated: 0,
            not_judged: 0,
            reason: String::new(),
            operations: None,
            about,
            not_exercised: 0,
            uncounted: 0,
            implied: false,
        }
    }

    /// The number of runs that have the check.
    pub fn runs(&self) -> u64 {
        [self.violated, self.not_judged, self.not_exercised].into_iter().fold(self.held, u64::saturating_add)
    }
}

impl RunVerdict {
    /// The row with the run, the check, the message and the command of `seen`.
    pub fn new(role: CheckRole, outcome: RunResult, seen: Violation) -> Self {
        let Violation { check, point, seed, at_s, message, command } = seen;
        Self { point, seed, check, role, outcome, at_s, message, command }
    }

    /// Whether it tells of this outcome of this check.
    pub fn is_of(&self, check: &CheckVerdict, outcome: RunResult) -> bool {
        self.check == check.check && self.role == check.role && self.outcome == outcome
    }
}

impl RunWarning {
    /// The warning of a run.
    pub fn new(point: u32, seed: u64, text: String) -> Self {
        Self { point, seed, text }
    }
}
