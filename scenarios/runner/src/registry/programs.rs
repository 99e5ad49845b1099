//! The programs that a scenario names. A program is too large to copy, and is not text. So a scenario reads a short description of
//! it, as it would read a file: its absolute path, and the hash of its content. Results thus know which program has made them.

use std::fs::File;
use std::path::{Path, PathBuf};

use seedbed_sim::distribution::Files;

/// Turns the name of a program into that of its description.
pub(crate) const PREFIX: &str = "program:";
/// Follows that prefix in the name of a folder.
const FOLDER_PREFIX: &str = "folder:";

/// The absolute path of a file that is relative to the scenario's folder. This reads the file, and executes nothing.
///
/// # Errors
/// Why there is no such file.
pub fn locate(name: &str, files: &dyn Files) -> Result<PathBuf, String> {
    files.read(&format!("{PREFIX}{name}")).map(|description| path_in(&description).into())
}

/// The absolute path of a folder that is relative to the scenario's. Results do not depend on its content.
///
/// # Errors
/// Why there is no such folder.
pub fn locate_folder(name: &str, files: &dyn Files) -> Result<PathBuf, String> {
    files.read(&format!("{PREFIX}{FOLDER_PREFIX}{name}")).map(|description| path_in(&description).into())
}

/// The name and the absolute path of a program, if a file of an experiment is the description of one.
pub(crate) fn located<'a>(name: &'a str, text: &'a str) -> Option<(&'a str, &'a str)> {
    Some((name.strip_prefix(PREFIX)?, path_in(text)))
}

fn path_in(description: &str) -> &str {
    description.rsplit_once('\n').map_or(description, |(path, _hash)| path)
}

pub(crate) fn describe(name: &str, folder: &Path) -> Result<String, String> {
    if let Some(name) = name.strip_prefix(FOLDER_PREFIX) {
        return describe_folder(&folder.join(name));
    }
    let path = folder.join(name);
    let unreadable = |error: std::io::Error| format!("{} cannot be read: {error}", path.display());
    if !path.metadata().map_err(unreadable)?.is_file() {
        return Err(format!("{} is not a regular file", path.display()));
    }
    // The file itself may be a link on purpose, as the interpreter of a virtual environment is.
    let parent = std::path::absolute(&path)
        .and_then(|whole| dunce::canonicalize(whole.with_file_name("")))
        .map_err(unreadable)?;
    let whole = parent.join(path.file_name().unwrap_or_default());
    let whole = whole.to_str().ok_or_else(|| format!("the path {} is not UTF-8", whole.display()))?;
    let mut hasher = Hashing(blake3::Hasher::new());
    File::open(&path).and_then(|mut file| std::io::copy(&mut file, &mut hasher)).map_err(unreadable)?;
    Ok(format!("{whole}\n{}", hasher.0.finalize().to_hex()))
}

fn describe_folder(path: &Path) -> Result<String, String> {
    let whole =
        dunce::canonicalize(path).map_err(|error| format!("{} cannot be read: {error}", path.display()))?;
    if !whole.is_dir() {
        return Err(format!("{} is not a folder", path.display()));
    }
    let whole = whole.to_str().ok_or_else(|| format!("the path {} is not UTF-8", whole.display()))?;
    Ok(format!("{whole}\n"))
}

struct Hashing(blake3::Hasher);

impl std::io::Write for Hashing {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
