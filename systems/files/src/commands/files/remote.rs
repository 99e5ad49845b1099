//! The files in the store.

use std::time::{Duration, Instant};

use seedbed_real::commands::client::Method;
use seedbed_real::commands::client::{Endpoints, status_of};
use seedbed_real::commands::nodes::Nodes;
use seedbed_transport::http::rest::escaped;
use serde::{Deserialize, Serialize};

/// The bytes of a file in one request. If a node fails, the next one repeats no more than these.
pub(super) const PIECE: u64 = 16 << 20;
/// The links between the nodes are idle for some round trips between two requests. So a fast upload takes longer pieces.
const LONG_PIECE: u64 = 64 << 20;
const LONG_PIECE_TIME_MAX: Duration = Duration::from_secs(20);

/// The length of an upload's next piece, after one of this length that began at this time.
pub(super) fn next_piece(length: u64, began: Instant) -> u64 {
    let expected = began.elapsed() * (LONG_PIECE / length) as u32;
    if expected <= LONG_PIECE_TIME_MAX { LONG_PIECE } else { PIECE }
}

pub(super) struct Remote(pub(super) Nodes);

#[derive(Deserialize, Serialize)]
pub(super) struct StoredFile {
    pub(super) name: String,
    pub(super) size: u64,
    pub(super) version: u64,
    pub(super) modified: String,
    /// None for a multipart object of S3, and if the node lacks the file's cluster key.
    pub(super) blake3: Option<String>,
}

impl StoredFile {
    /// Whether it is an empty object such as `photos/`, with which clients of S3 make a folder.
    pub(super) fn is_folder_marker(&self) -> bool {
        self.size == 0 && self.name.ends_with('/')
    }
}

#[derive(Default, Deserialize)]
pub(super) struct Listing {
    pub(super) files: Vec<StoredFile>,
    pub(super) folders: Vec<String>,
    next: Option<String>,
}

pub(super) fn path(route: &str, name: &str) -> String {
    format!("/api/v1/{route}/{}", escaped(name))
}

/// The start of all names in a folder.
pub(super) fn folder(name: &str) -> String {
    match name.trim_end_matches('/') {
        "" => String::new(),
        name => format!("{name}/"),
    }
}

impl Remote {
    pub(super) fn new(endpoints: &Endpoints) -> anyhow::Result<Self> {
        Nodes::new(endpoints).map(Self)
    }

    fn page(&mut self, prefix: &str, query: &str) -> anyhow::Result<Listing> {
        Ok(serde_json::from_value(self.0.get(&format!("/api/v1/files?prefix={}&{query}", escaped(prefix)))?)?)
    }

    pub(super) fn list(&mut self, prefix: &str, folders: bool) -> anyhow::Result<Listing> {
        let mut all = Listing { next: Some(String::new()), ..Listing::default() };
        while let Some(from) = all.next {
            let page = self.page(prefix, &format!("folders={folders}&from={}", escaped(&from)))?;
            all.files.extend(page.files);
            all.folders.extend(page.folders);
            all.next = page.next;
        }
        Ok(all)
    }

    /// The file of this name, if there is one.
    pub(super) fn stat(&mut self, name: &str) -> anyhow::Result<Option<StoredFile>> {
        Ok(self.page(name, "limit=1")?.files.into_iter().find(|file| file.name == name))
    }

    /// Whether a folder has this name.
    pub(super) fn has_folder(&mut self, name: &str) -> anyhow::Result<bool> {
        Ok(!self.page(&folder(name), "limit=1")?.files.is_empty())
    }

    /// The file of this name, or else all files of this folder.
    pub(super) fn find(&mut self, name: &str) -> anyhow::Result<Vec<StoredFile>> {
        match self.stat(name) {
            Ok(Some(file)) if !name.ends_with('/') => return Ok(vec![file]),
            // A grant for `team/` does not cover the name `team`.
            Err(error) if status_of(&error) != Some(403) => return Err(error),
            _ => {}
        }
        let files = self.list(&folder(name), false)?.files;
        if files.is_empty() && !folder(name).is_empty() {
            // The node says what is wrong with the name.
            self.0.ask(|client| {
                client.asked(Method::GET, &path("files", name.trim_end_matches('/')), &[], &[])
            })?;
        }
        Ok(files)
    }
}
