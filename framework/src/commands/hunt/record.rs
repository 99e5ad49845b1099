//! The outcome of a hunt as lines of JSON, for a program that has started the command. `_findings.py` of the wheel reads them.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use anyhow::{Context, Result};
use seedbed_contract::Time;
use seedbed_runner::hunt::{Failure, Finding};
use serde_json::{Value, json};

/// Names the file that gets the lines.
const FILE_VARIABLE: &str = "SEEDBED_FINDINGS_FILE";

/// `failure` and `changes` are those of the scenario at `path`, which may be shorter than the run that was found.
pub(super) fn finding(
    found: &Finding,
    labels: &[(String, String)],
    path: &Path,
    failure: &Failure,
    changes: &[String],
) -> Result<()> {
    append(&json!({
        "kind": "finding",
        "check": failure.check,
        "message": failure.message,
        "at": failure.at.since(Time::ZERO).as_secs_f64(),
        "point": labels,
        "run": found.run,
        "count": found.count,
        "changes": changes,
        "path": path.to_string_lossy(),
    }))
}

/// Something that the hunt has not judged.
pub(super) fn gap(text: &str) -> Result<()> {
    append(&json!({ "kind": "gap", "text": text }))
}

/// A warning of some run.
pub(super) fn warning(text: &str) -> Result<()> {
    append(&json!({ "kind": "warning", "text": text }))
}

/// A named check that no run has judged.
pub(super) fn never_judged(text: &str) -> Result<()> {
    append(&json!({ "kind": "strict", "text": text }))
}

fn append(line: &Value) -> Result<()> {
    let Some(path) = std::env::var_os(FILE_VARIABLE) else { return Ok(()) };
    let file = File::options().append(true).create(true).open(&path);
    file.and_then(|mut file| file.write_all(format!("{line}\n").as_bytes()))
        .with_context(|| format!("cannot write {}", path.display()))
}
