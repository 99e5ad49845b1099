//! The files with the credentials of a node. The nodes of `seedbed up` share them.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use seedbed_real::deploy::certificates::CA_FILE;
use seedbed_real::deploy::{CREDENTIALS_SUFFIX, NodeFile, NodePlan};
use serde::{Deserialize, Serialize};

use super::record::{Generation, Record};
use crate::files::{AUTHORITY, members_secret};

pub(crate) const TOKEN_FILE: &str = "token";
const SECRET_FILE: &str = "secret";
const FORMAT: u32 = 1;

/// The content of `token.credentials`.
#[derive(Clone, Deserialize, PartialEq, Serialize)]
pub(super) struct Stored {
    format: u32,
    pub(super) record: Record,
    /// The node acknowledges no replacement of an earlier generation.
    pub(super) promised: Generation,
    /// The secrets that its files had when it started. Any other one there is an edit.
    pub(super) configured_secrets: BTreeSet<String>,
}

impl Stored {
    pub(super) fn new(record: Record) -> Self {
        Self { format: FORMAT, promised: record.generation, record, configured_secrets: BTreeSet::new() }
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.record.adopt(other.record);
        self.promised = self.promised.max(other.promised);
        self.configured_secrets.extend(other.configured_secrets);
    }

    pub(super) fn knows_secret(&self, secret: &str) -> bool {
        self.record.secret_text() == Some(secret)
            || self.configured_secrets.contains(secret)
            || self.record.is_withdrawn(secret)
    }
}

pub(super) struct Folder {
    home: PathBuf,
    /// Where the token file is, or would be.
    pub(super) token: PathBuf,
    has_token: bool,
}

impl Folder {
    pub(super) fn of(plan: &NodePlan) -> Self {
        let token = plan.file.api.token.as_deref();
        Self {
            home: plan.home.clone(),
            token: plan.path(token.unwrap_or(TOKEN_FILE)),
            has_token: token.is_some(),
        }
    }

    /// The folder of a machine that has no `NODE.toml` yet.
    pub(super) fn of_machine(home: &Path) -> Self {
        Self { home: home.into(), token: home.join(TOKEN_FILE), has_token: true }
    }

    pub(super) fn stored_path(&self) -> PathBuf {
        with_suffix(&self.token, CREDENTIALS_SUFFIX)
    }

    pub(super) fn lock_path(&self) -> PathBuf {
        with_suffix(&self.token, ".lock")
    }

    pub(super) fn secret_path(&self) -> PathBuf {
        self.token.with_file_name(SECRET_FILE)
    }

    pub(super) fn read_token(&self) -> Result<Option<String>> {
        if self.has_token { read_trimmed(&self.token) } else { Ok(None) }
    }

    pub(super) fn read(&self, name: &str) -> Result<Option<String>> {
        read_trimmed(&self.home.join(name))
    }

    /// No node needs the file `secret`, so one that cannot be read counts as missing.
    pub(super) fn read_secret(&self) -> Option<String> {
        read_trimmed(&self.secret_path()).ok().flatten()
    }

    pub(super) fn configured_secrets(&self, file: &NodeFile) -> BTreeSet<String> {
        members_secret(file).map(String::from).into_iter().chain(self.read_secret()).collect()
    }

    /// None in the folder of an earlier release.
    pub(super) fn read_stored(&self) -> Result<Option<Stored>> {
        #[derive(Deserialize)]
        struct Head {
            format: u32,
        }
        let path = self.stored_path();
        let Some(text) = read_trimmed(&path)? else { return Ok(None) };
        // The error of the parser is dropped, because it may quote a secret.
        let damaged = || {
            format!(
                "{} is damaged: copy it from another machine, or else use `seedbed cloud rescue`",
                path.display()
            )
        };
        let Head { format } = serde_json::from_str(&text).ok().with_context(damaged)?;
        ensure!(
            format == FORMAT,
            "{} has the format {format}: use a later version of Seedbed",
            path.display()
        );
        Ok(Some(serde_json::from_str(&text).ok().with_context(damaged)?))
    }

    /// What is stored, or else what the files of an earlier release amount to.
    pub(super) fn load(&self, file: &NodeFile) -> Result<Stored> {
        let mut stored = match self.read_stored()? {
            Some(stored) => stored,
            None => Stored::new(Record::first(Generation::default(), self.read_token()?)),
        };
        stored.configured_secrets.extend(self.configured_secrets(file));
        Ok(stored)
    }

    pub(super) fn write_stored(&self, stored: &Stored) -> Result<()> {
        write_durably(&self.stored_path(), &serde_json::to_string_pretty(stored)?)
    }

    /// Merges this state into the stored one, and updates the files that are copies of it.
    pub(super) fn save(&self, mut stored: Stored) -> Result<()> {
        let lock_path = self.lock_path();
        let lock = OpenOptions::new().create(true).append(true).mode(0o600).open(&lock_path);
        let _lock = lock
            .and_then(|lock| lock.lock().map(|()| lock))
            .with_context(|| format!("cannot write {}", lock_path.display()))?;
        let on_disk = self.read_stored()?;
        let generation_on_disk = on_disk.as_ref().map(|it| it.record.generation).unwrap_or_default();
        if let Some(on_disk) = &on_disk {
            stored.merge(on_disk.clone());
        }
        // A replacement also ends an edit that has not spread yet.
        if stored.record.generation > generation_on_disk
            && let Some(token) = self.read_token()?
        {
            stored.record.withdraw(&token);
        }
        // The record comes first. After a crash, it shows that the copies are outdated.
        if on_disk.as_ref() != Some(&stored) {
            self.write_stored(&stored)?;
        }
        self.update_copies(&stored)
    }

    fn update_copies(&self, stored: &Stored) -> Result<()> {
        let record = &stored.record;
        if let Some(token) = &record.token
            && self.has_token
            && self.read_token()?.is_none_or(|text| record.is_withdrawn(&text))
        {
            write_durably(&self.token, token)?;
        }
        let Some(secret) = &record.secret else { return Ok(()) };
        if self.read_secret().is_some_and(|text| stored.knows_secret(&text)) {
            write_durably(&self.secret_path(), &secret.text)?;
        }
        for (name, text) in [(AUTHORITY, &secret.authority), (CA_FILE, &secret.trusted)] {
            let path = self.home.join(name);
            if let Some(text) = text
                && path.exists()
            {
                write_durably(&path, text)?;
            }
        }
        Ok(())
    }
}

pub(crate) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

fn read_trimmed(path: &Path) -> Result<Option<String>> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).trim().into())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| format!("cannot read {}", path.display())),
    }
}

/// Replaces a file atomically, unless it has this text. The file keeps its owner, its permissions and symbolic links to it.
pub(crate) fn write_durably(path: &Path, text: &str) -> Result<()> {
    let text = text.trim();
    if read_trimmed(path)?.as_deref() == Some(text) {
        return Ok(());
    }
    let target = fs::canonicalize(path).or_else(|_| std::path::absolute(path))?;
    // A node and a command may write the same token file at once.
    let temporary = with_suffix(&target, &format!(".{}.new", std::process::id()));
    let write = || -> io::Result<()> {
        let mut file =
            OpenOptions::new().create(true).truncate(true).write(true).mode(0o600).open(&temporary)?;
        if let Ok(old) = fs::metadata(&target) {
            let new = file.metadata()?;
            // With `SystemCallFilter=~@privileged`, systemd kills a node even for a `fchown` that changes nothing.
            let has_same_owner = new.uid() == old.uid() && new.gid() == old.gid();
            if has_same_owner || fchown(&file, Some(old.uid()), Some(old.gid())).is_ok() {
                file.set_permissions(old.permissions())?;
            }
        }
        writeln!(file, "{text}")?;
        file.sync_all()?;
        fs::rename(&temporary, &target)?;
        target.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all())
    };
    write()
        .inspect_err(|_| drop(fs::remove_file(&temporary)))
        .with_context(|| format!("cannot write {}", path.display()))
}
