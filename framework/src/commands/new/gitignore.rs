//! The `.gitignore` of a new project.

use std::fs::File;
use std::io::{Read, Write};
use std::path::Path;

use anyhow::{Context, Result};

/// What Seedbed, cargo and Python write into a project.
const PATTERNS: [&str; 6] = ["/target", "/results", "/found", "/.seedbed", "/incident.html", "__pycache__/"];

/// Lets git ignore the results and builds of a project. If the folder has a `.gitignore` already, as a new repository often
/// does, it keeps its lines and gets the missing ones.
pub(super) fn write(project: &Path) -> Result<()> {
    let path = project.join(".gitignore");
    append_missing(&path).with_context(|| format!("cannot write {}", path.display()))
}

fn append_missing(path: &Path) -> std::io::Result<()> {
    let mut file = File::options().read(true).append(true).create(true).open(path)?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    let existing = String::from_utf8_lossy(&bytes);
    let missing = PATTERNS.iter().filter(|pattern| !existing.lines().any(|line| line == **pattern));
    let mut lines: String = missing.map(|pattern| format!("{pattern}\n")).collect();
    let has_open_line = !existing.is_empty() && !existing.ends_with('\n');
    if has_open_line && !lines.is_empty() {
        lines.insert(0, '\n');
    }
    file.write_all(lines.as_bytes())
}
