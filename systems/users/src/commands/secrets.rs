//! The files in which users keep their secrets.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use anyhow::{Context, Result};
use data_encoding::BASE64;
use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::plain;
use seedbed_real::commands::{print, warn_of_git};
use serde_json::json;
use x25519_dalek::{X25519_BASEPOINT_BYTES, x25519};

use super::User;

pub(super) fn add_key(user: &User, file: &Path, lifetime_s: Option<u64>) -> Result<()> {
    let mut told = String::new();
    create(file, || {
        let key = user.endpoint.client()?.post(&user.path("/keys"), &json!({ "lifetime_s": lifetime_s }))?;
        told = plain(&super::key(&key));
        Ok(key["token"].as_str().context("the answer has no key")?.into())
    })?;
    print(&format!("{}: key {told}\n", file.display()))
}

/// The file has 32 bytes in Base64, as those of WireGuard.
pub(super) fn register(user: &User, file: &Path) -> Result<()> {
    if !file.exists() {
        create(file, || {
            let mut private = [0; 32];
            File::open("/dev/urandom")?.read_exact(&mut private)?;
            Ok(BASE64.encode(&private))
        })?;
    }
    let public = BASE64.encode(&x25519(private_key(file)?, X25519_BASEPOINT_BYTES));
    user.change(Method::PUT, &user.path("/encryption-key"), Some(json!({ "encryption_key": public })))?;
    print(&format!("{public}\n"))
}

/// Writes a new file for its owner alone. It is there before the secret is made, so that no secret is made that cannot be saved.
fn create(path: &Path, secret: impl FnOnce() -> Result<String>) -> Result<()> {
    let failed = || format!("cannot create {}", path.display());
    let mut file =
        File::options().write(true).create_new(true).mode(0o600).open(path).with_context(failed)?;
    let written = secret()
        .and_then(|secret| writeln!(file, "{secret}").and_then(|()| file.sync_all()).with_context(failed));
    written.inspect_err(|_| drop(fs::remove_file(path)))?;
    warn_of_git(path);
    Ok(())
}

/// Reads the private half of an encryption key.
///
/// # Errors
/// If the file holds none.
pub fn private_key(file: &Path) -> Result<[u8; 32]> {
    let mut text = Vec::new();
    File::open(file)
        .and_then(|file| file.take(1 << 10).read_to_end(&mut text))
        .with_context(|| format!("cannot read {}", file.display()))?;
    let private = BASE64.decode(text.trim_ascii()).ok().and_then(|bytes| bytes.try_into().ok());
    private.with_context(|| format!("{} contains no X25519 key: expected 32 bytes in Base64", file.display()))
}
