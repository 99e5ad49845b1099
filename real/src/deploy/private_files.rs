//! Files and folders that only their owner can read: keys, secrets, and whatever names them.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;

use seedbed_runtime::__private::{create_folder, replace_file};
use seedbed_runtime::identity::SecretKey;

use super::HomeError;

/// The random bytes in a token or a secret.
const SECRET_BYTES: usize = 32;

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
