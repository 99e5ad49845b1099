//! Files and folders that only their owner can read: keys, secrets, and whatever names them.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use seedbed_transport::durable::{create_folder, replace_file};
use seedbed_transport::identity::SecretKey;

use super::HomeError;

/// The random bytes in a token or a secret.
const SECRET_BYTES: usize = 32;
pub(super) const GITIGNORE: &str = ".gitignore";
const IGNORE_ALL: &str = "# Written by Seedbed: this folder holds secrets.\n*\n";

pub(super) fn failed(path: &Path, error: io::Error) -> HomeError {
    HomeError::Failed { path: path.into(), error }
}

/// Makes a folder, and those above it.
///
/// # Errors
/// If the system refuses.
pub fn make_folder(path: &Path) -> Result<(), HomeError> {
    create_folder(path).map_err(|error| failed(path, error))
}

/// Makes a folder for secrets, with a `.gitignore` that keeps all of it out of git. A folder that exists already gets none: it may
/// be the user's, whose other files git must still see.
///
/// # Errors
/// If the system refuses.
pub fn create_secrets_folder(path: &Path) -> Result<(), HomeError> {
    if path.is_dir() {
        return Ok(());
    }
    make_folder(path)?;
    hide_from_git(path)
}

/// The same for the data or the recordings of the node in `home`. The `.gitignore` that Seedbed has written there covers them already.
pub(super) fn create_secrets_folder_of(home: &Path, path: &Path) -> Result<(), HomeError> {
    let is_inside = path.parent().is_some_and(|parent| parent == home);
    let is_ignored =
        is_inside && fs::read(home.join(GITIGNORE)).is_ok_and(|text| text == IGNORE_ALL.as_bytes());
    if is_ignored { make_folder(path) } else { create_secrets_folder(path) }
}

/// Gives a folder that belongs to Seedbed a `.gitignore`, unless it has one.
pub(crate) fn hide_from_git(folder: &Path) -> Result<(), HomeError> {
    let path = folder.join(GITIGNORE);
    if path.exists() { Ok(()) } else { replace(&path, IGNORE_ALL.as_bytes()) }
}

/// The node key in a file. The first call draws it.
///
/// # Errors
/// If the file cannot be used.
pub fn kept_key(path: &Path) -> Result<SecretKey, HomeError> {
    if path.exists() {
        return Ok(SecretKey::load(path)?);
    }
    let key = SecretKey::generate().map_err(|error| failed(path, error))?;
    key.save(path)?;
    Ok(key)
}

/// A text that nobody can guess, in a file that nobody else can read: drawn the first time.
///
/// # Errors
/// If the file cannot be used.
pub fn kept_secret(path: &Path) -> Result<String, HomeError> {
    if path.exists() {
        let text = fs::read_to_string(path).map_err(|error| failed(path, error))?;
        return Ok(text.trim().to_owned());
    }
    let mut bytes = [0; SECRET_BYTES];
    let random = Path::new("/dev/urandom");
    let read = File::open(random).and_then(|mut file| file.read_exact(&mut bytes));
    read.map_err(|error| failed(random, error))?;
    let text: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    replace(path, format!("{text}\n").as_bytes())?;
    Ok(text)
}

/// Writes a file that nobody else can read; whoever reads it meanwhile sees the old one or the new one. It is durable when this
/// returns.
///
/// # Errors
/// If the file cannot be used.
pub fn replace(path: &Path, bytes: &[u8]) -> Result<(), HomeError> {
    replace_file(path, bytes).map_err(|error| failed(path, error))
}
