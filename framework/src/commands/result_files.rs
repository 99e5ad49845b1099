//! Tells the files of results from those of the user, which may share their folder. Seedbed neither replaces nor syncs the latter.

use std::io::{ErrorKind, Write, stderr};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use seedbed_reports::folder::{REPORT_FILES, RESULT_TABLES};
use seedbed_reports::pieces::pieces_in;
use seedbed_runner::experiment::copy::{COPY, FOLDER as FOLDER_OF_COPIES};

use super::folder;
use super::repeated::EXPERIMENT;

/// Refuses a folder without results if results would replace one of its files, such as the `faults.csv` that a scenario reads.
pub(super) fn refuse_files_of_user(dir: &Path) -> Result<()> {
    // What is left of earlier results is not the user's.
    if folder::noted(dir, EXPERIMENT).is_some() {
        return Ok(());
    }
    let named = RESULT_TABLES
        .iter()
        .chain(REPORT_FILES)
        .chain(&[folder::NOTE, super::reuse::FILE])
        .map(|name| dir.join(name));
    let charts =
        std::fs::read_dir(dir.join("charts")).into_iter().flatten().flatten().map(|entry| entry.path());
    let is_chart = |path: &PathBuf| {
        path.extension().is_some_and(|ending| ["svg", "png", "pdf"].iter().any(|it| ending == *it))
    };
    // Opening the folder has made an empty `run.json`, to see that it is writable.
    let has_content = |path: &PathBuf| path.metadata().is_ok_and(|file| file.is_file() && file.len() > 0);
    match named.chain(charts.filter(is_chart)).chain(pieces_in(dir)).find(has_content) {
        Some(path) => bail!(
            "the results could replace {}, a file of yours: choose another folder with --out",
            path.display()
        ),
        None => Ok(()),
    }
}

/// Makes the results in a folder durable. It may also hold files of the user, such as a table that a spreadsheet has locked.
pub(super) fn sync(dir: &Path, rendered: &[PathBuf]) -> Result<()> {
    let is_result = |path: &Path| {
        let mut names = RESULT_TABLES.iter().chain(&[COPY, folder::NOTE]);
        names.any(|name| path == dir.join(name))
            || path.starts_with(dir.join(FOLDER_OF_COPIES))
            || rendered.iter().any(|file| file == path)
    };
    if let Some(error) = sync_chosen(dir, &is_result)? {
        // Nobody may be listening.
        let _ = writeln!(
            stderr(),
            "warning: cannot sync {}: {error}. A power failure may lose these results",
            dir.display()
        );
    }
    Ok(())
}

/// Syncs the chosen entries of a folder, recursively, and then the folder. Some network and shared file systems never sync a folder.
/// No experiment could finish there, so their refusal is returned as a value.
fn sync_chosen(dir: &Path, is_chosen: &dyn Fn(&Path) -> bool) -> Result<Option<std::io::Error>> {
    let cannot = |path: &Path| format!("cannot sync {}", path.display());
    let mut refusal = None;
    for entry in std::fs::read_dir(dir).with_context(|| cannot(dir))? {
        let entry = entry.with_context(|| cannot(dir))?;
        let path = entry.path();
        if !is_chosen(&path) {
            continue;
        }
        if entry.file_type().with_context(|| cannot(&path))?.is_dir() {
            refusal = refusal.or(sync_chosen(&path, is_chosen)?);
        } else if path.metadata().is_ok_and(|file| file.is_file() && !file.permissions().readonly()) {
            folder::sync_file(&path).with_context(|| cannot(&path))?;
        }
    }
    match folder::sync_names(dir) {
        Ok(()) => Ok(refusal),
        Err(error) if matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => {
            Ok(Some(error))
        }
        Err(error) => Err(error).with_context(|| cannot(dir)),
    }
}
