//! Downloads. Below the target folder, each part of a path is opened by itself, and never through a symbolic link.

use std::fs::{self, File};
use std::io::{Seek, Write};
use std::path::Path;

use anyhow::{Context, bail, ensure};
use rustix::fs::{AtFlags, Mode, OFlags, mkdirat, openat, renameat, unlinkat};
use seedbed_core::objects::check_name;
use ureq::http::Method;

use super::remote::{self, PIECE, Remote, StoredFile, folder};
use super::{checksum, last_part, with_progress};
use crate::cli::client::plain;

pub(super) fn get(remote: &mut Remote, name: &str, path: Option<&Path>) -> anyhow::Result<()> {
    let files = remote.find(name)?;
    let (single, prefix) = (files.first().filter(|file| file.name == name), folder(name));
    // What the files are called below the root. A name from the store is never a part of the root.
    let (root, own) = match (path, single) {
        (Some(path), _) if path == "-" => {
            return fetch(
                remote,
                single.context("a folder cannot go to standard output")?,
                0,
                &mut std::io::stdout(),
                &|_| {},
            );
        }
        (None, _) => (Path::new(""), last_part(name)),
        (Some(path), None) => (path, ""),
        (Some(path), _) if path.is_dir() || path.to_string_lossy().ends_with('/') => (path, last_part(name)),
        (Some(path), _) => path
            .parent()
            .zip(path.file_name().and_then(|own| own.to_str()))
            .context("the path names no file")?,
    };
    let opened = fs::create_dir_all(root)
        .and_then(|()| File::open(root.join(".")))
        .with_context(|| format!("cannot use the folder {}", root.display()))?;
    with_progress(&files.iter().map(|file| file.size).collect::<Vec<_>>(), "downloaded", |nth, report| {
        let file = &files[nth];
        let below = file.name.strip_prefix(&prefix).map_or(own.to_owned(), |rest| folder(own) + rest);
        save(remote, file, &opened, &below, report)
            .with_context(|| plain(&format!("cannot download {}", file.name)))
    })
}

fn open(folder: &File, name: &str, flags: OFlags) -> std::io::Result<File> {
    Ok(openat(
        folder,
        name,
        flags | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC,
        Mode::from(0o666),
    )?
    .into())
}

/// Returns false if the file is there already.
fn save(
    remote: &mut Remote,
    file: &StoredFile,
    root: &File,
    below: &str,
    report: &dyn Fn(u64),
) -> anyhow::Result<bool> {
    check_name(below)?;
    let (mut parts, mut folder) = (below.split('/'), root.try_clone()?);
    let own = parts.next_back().unwrap_or(below);
    for part in parts {
        // Opening it tells what is wrong.
        let _ = mkdirat(&folder, part, Mode::from(0o777));
        folder = open(&folder, part, OFlags::DIRECTORY)
            .with_context(|| format!("cannot open {} as a folder, without following links", plain(part)))?;
    }
    let expected: blake3::Hash = file
        .blake3
        .as_ref()
        .and_then(|hash| hash.parse().ok())
        .context("it was written under another cluster key")?;
    if let Ok(old) = open(&folder, own, OFlags::RDONLY) {
        ensure!(old.metadata()?.is_file(), "a folder or a device has its name");
        if old.metadata()?.len() == file.size && checksum(&old)? == expected.to_string() {
            return Ok(false);
        }
    }
    let partial = format!(".{expected}.partial");
    let mut out = open(&folder, &partial, OFlags::RDWR | OFlags::CREATE | OFlags::APPEND)?;
    out.try_lock().context("another process downloads it")?;
    if let Ok(old) = open(&folder, own, OFlags::RDONLY) {
        out.set_permissions(old.metadata()?.permissions())?;
    }
    fetch(remote, file, out.metadata()?.len(), &mut out, report)?;
    out.rewind()?;
    if checksum(&out)? != expected.to_string() {
        unlinkat(&folder, &partial, AtFlags::empty())?;
        bail!("the download has a wrong checksum, and was removed: try again");
    }
    out.sync_data()?;
    renameat(&folder, &partial, &folder, own)?;
    Ok(true)
}

fn fetch(
    remote: &mut Remote,
    file: &StoredFile,
    from: u64,
    out: &mut dyn Write,
    report: &dyn Fn(u64),
) -> anyhow::Result<()> {
    let (path, version) = (remote::path("files", &file.name), format!("\"{}\"", file.version));
    for offset in (from..file.size).step_by(PIECE as usize) {
        let range = format!("bytes={offset}-{}", offset + PIECE - 1);
        let piece = remote.0.ask(|client| {
            let mut answer =
                client.asked(Method::GET, &path, &[("Range", &range), ("If-Match", &version)], &[])?;
            let piece = answer.body_mut().with_config().limit(PIECE + 1).read_to_vec();
            piece.map_err(|error| client.unreachable(&error).help("if it runs, see `seedbed files health`"))
        })?;
        out.write_all(&piece)?;
        report(offset + piece.len() as u64);
    }
    Ok(out.flush()?)
}
