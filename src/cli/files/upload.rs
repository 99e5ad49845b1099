//! Uploads. The store finds an interrupted one by its name and checksum, so the client keeps no state.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use seedbed_core::objects::CHUNK;
use seedbed_transport::objects::CHECKSUM;
use ureq::http::Method;

use super::remote::{self, PIECE, Remote, StoredFile, folder};
use super::{checksum, with_progress};
use crate::cli::client::plain;

/// Uploads a file or a folder, without the files that are `stored` already.
pub(super) fn put(
    remote: &mut Remote,
    path: &Path,
    name: &str,
    expect: Option<u64>,
    stored: &[StoredFile],
) -> anyhow::Result<()> {
    let mut files = Vec::new();
    gather(path, name.into(), &mut files).with_context(|| format!("cannot read {}", path.display()))?;
    files.sort();
    let condition = expect.map(|version| {
        if version == 0 { ("If-None-Match", "*".into()) } else { ("If-Match", format!("\"{version}\"")) }
    });
    with_progress(&files.iter().map(|(.., size)| *size).collect::<Vec<_>>(), "uploaded", |nth, report| {
        let (name, path, size) = &files[nth];
        let failed = || plain(&format!("cannot upload {}", path.display()));
        let file = File::open(path).with_context(failed)?;
        let hash = checksum(&file).with_context(failed)?;
        if stored
            .binary_search_by(|it| it.name.cmp(name))
            .is_ok_and(|at| stored[at].blake3.as_ref() == Some(&hash))
        {
            return Ok(false);
        }
        let mut headers = vec![(CHECKSUM, hash.as_str())];
        headers.extend(condition.iter().map(|(field, value)| (*field, value.as_str())));
        let sent = send(remote, (&file, *size), name, &headers, report);
        // The first attempt may have succeeded without an answer.
        let is_there = |found: Vec<StoredFile>| {
            found.iter().any(|it| it.name == *name && it.blake3.as_ref() == Some(&hash))
        };
        if sent.is_err() && remote.0.has_repeated() && remote.find(name).is_ok_and(is_there) {
            return Ok(true);
        }
        sent.with_context(failed).map(|()| true)
    })
}

/// Lists the name, path and size of all regular files. It follows no symbolic link below `path`.
fn gather(path: &Path, name: String, files: &mut Vec<(String, PathBuf, u64)>) -> anyhow::Result<()> {
    let metadata = path.metadata()?;
    if metadata.is_file() {
        files.push((name, path.into(), metadata.len()));
        return Ok(());
    }
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        let (kind, shown) = (entry.file_type()?, plain(&entry.path().to_string_lossy()));
        match entry.file_name().to_str() {
            None => bail!("the name of {shown} is not UTF-8: rename it"),
            Some(own) if kind.is_file() || kind.is_dir() => {
                gather(&entry.path(), folder(&name) + own, files)?
            }
            Some(_) => eprintln!("skipped {shown}: it is no regular file"),
        }
    }
    Ok(())
}

pub(super) fn send(
    remote: &mut Remote,
    (file, size): (&File, u64),
    name: &str,
    headers: &[(&str, &str)],
    report: &dyn Fn(u64),
) -> anyhow::Result<()> {
    let (mut upload, mut offset) = (None, 0);
    if size > CHUNK as u64 {
        let found = remote
            .0
            .change(
                Method::POST,
                &format!("{}?size={size}", remote::path("storage/uploads", name)),
                headers,
                &[],
            )?
            .json()?;
        (upload, offset) = (found["upload"].as_u64(), found["offset"].as_u64().unwrap_or_default().min(size));
    }
    loop {
        let mut piece = vec![0; PIECE.min(size - offset) as usize];
        file.read_exact_at(&mut piece, offset)?;
        let query = upload.map(|upload| format!("?upload={upload}&offset={offset}")).unwrap_or_default();
        remote.0.change(Method::PUT, &(remote::path("files", name) + &query), headers, &piece)?;
        offset += piece.len() as u64;
        report(offset);
        if offset == size {
            return Ok(());
        }
    }
}
