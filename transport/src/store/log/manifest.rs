//! The manifest of a store: its id, how often it was opened, and which segments it has.
//!
//! The file is replaced atomically, so a segment belongs to the log from the moment that the manifest lists it.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use crate::store::StoreError;
use crate::store::files::{self, damaged, io_failure};

const LENGTH_MAX: u64 = 1024;

/// The start of a manifest's first line, which the format version follows.
const MAGIC: &str = "seedbed store ";
const VERSION: u32 = 1;

/// Parses the format version of a manifest, also of a later format.
fn parse_version(text: &str) -> Option<u32> {
    text.lines().next()?.strip_prefix(MAGIC)?.parse().ok()
}

/// The random id of a store, which keeps the files of two stores from being mixed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct StoreId(pub(super) [u8; 16]);

/// The content of a manifest file: the store's id, lives, range of segments and last synced entry.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Manifest {
    pub(super) id: StoreId,
    /// The number of lives that have begun.
    pub(super) lives: u32,
    /// The number of the oldest segment.
    pub(super) first: u64,
    /// The number of the newest segment, or `first - 1` if there is none yet.
    pub(super) last: u64,
    /// The sequence number up to which entries were durable when the manifest was written.
    pub(super) synced: u64,
}

impl Manifest {
    pub(super) const fn new(id: StoreId) -> Self {
        Self { id, lives: 0, first: 1, last: 0, synced: 0 }
    }

    /// Reads the manifest of the store in `dir`. Returns `None` if there is no such file.
    pub(super) fn load(dir: &Path) -> Result<Option<Self>, StoreError> {
        let path = path(dir);
        match fs::metadata(&path) {
            Ok(found) if found.len() > LENGTH_MAX => return Err(damaged(&path, checksum_mismatch_message())),
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(io_failure(&path)(error)),
        }
        let bytes = fs::read(&path).map_err(io_failure(&path))?;
        Self::decode(&bytes, path).map(Some)
    }

    /// Parses and verifies the bytes of a manifest file. `path` is for errors only.
    pub(super) fn decode(bytes: &[u8], path: PathBuf) -> Result<Self, StoreError> {
        let text = std::str::from_utf8(bytes).unwrap_or_default();
        if parse_version(text).is_some_and(|version| version > VERSION) {
            return Err(StoreError::Later { path });
        }
        let manifest = Self::parse(text);
        // Encoding the manifest again must give the same bytes, which also verifies the checksum.
        match manifest.filter(|manifest| manifest.to_text().as_bytes() == bytes) {
            Some(manifest) => Ok(manifest),
            None => Err(damaged(&path, checksum_mismatch_message())),
        }
    }

    /// Replaces the manifest file in `dir` atomically and durably.
    pub(super) fn save(&self, dir: &Path) -> Result<(), StoreError> {
        let path = path(dir);
        files::write_atomically(&path.with_extension(files::TEMP_EXTENSION), &path, self.to_text().as_bytes())
    }

    pub(super) fn to_text(&self) -> String {
        let Self { id, lives, first, last, synced } = self;
        let id = u128::from_be_bytes(id.0);
        let text = format!(
            "{MAGIC}{VERSION}\nid {id:032x}\nlives {lives}\nsegments {first} {last}\nsynced {synced}\n"
        );
        let checksum = crc32c::crc32c(text.as_bytes());
        format!("{text}checksum {checksum:08x}\n")
    }

    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines().skip(1);
        let mut value = |key: &str| lines.next()?.strip_prefix(key)?.strip_prefix(' ');
        let id = u128::from_str_radix(value("id")?, 16).ok()?.to_be_bytes();
        let lives = value("lives")?.parse().ok()?;
        let (first, last) = value("segments")?.split_once(' ')?;
        let (first, last): (u64, u64) = (first.parse().ok()?, last.parse().ok()?);
        let synced = value("synced")?.parse().ok()?;
        let is_sound = first >= 1 && last < u64::MAX && last + 1 >= first;
        is_sound.then_some(Self { id: StoreId(id), lives, first, last, synced })
    }
}

pub(super) fn path(dir: &Path) -> PathBuf {
    dir.join("store")
}

fn checksum_mismatch_message() -> String {
    format!("its checksum does not match. {}", super::DATA_LOSS_ADVICE)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An operator who downgrades must not be told to remove intact data.
    #[test]
    fn the_marker_of_a_later_version_is_called_that() {
        let dir = std::env::temp_dir().join(format!("seedbed-later-{}", std::process::id()));
        fs::create_dir_all(&dir).unwrap();
        fs::write(path(&dir), "seedbed store 2\nid 1\nanything else\n").unwrap();
        let later = Manifest::load(&dir);
        fs::write(path(&dir), "seedbed store 1\nid 1\n").unwrap();
        let damaged = Manifest::load(&dir);
        fs::remove_dir_all(&dir).unwrap();
        assert!(matches!(later, Err(StoreError::Later { .. })), "{later:?}");
        assert!(matches!(damaged, Err(StoreError::Damaged { .. })), "{damaged:?}");
    }

    #[test]
    fn a_marker_is_read_as_it_was_written() {
        let manifest = Manifest { id: StoreId([0x0a; 16]), lives: 4, first: 2, last: 3, synced: 128 };
        let text = manifest.to_text();
        assert!(text.starts_with("seedbed store 1\nid 0a0a"), "{text}");
        assert_eq!(Manifest::parse(&text), Some(manifest));
    }
}
