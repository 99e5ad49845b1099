//! Files by their names.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::usage::folders;
use super::{Answer, Catalogue, Condition, Expiry, FileError, Metadata, NewChunk, PartKey, StoredPart};
use crate::{CHUNK, FILE_MAX};

/// The longest name of a file, in bytes.
pub const NAME_MAX: usize = 1024;
/// The memory for a file besides its name and content, roughly.
const OVERHEAD: usize = 320;
/// The bytes of an envelope with just a key and a checksum, which are a part of that overhead.
const PLAIN_ENVELOPE: usize = 64 + crate::cipher::OVERHEAD;

/// A file.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct File {
    /// The index of the entry that gave it its name.
    pub version: u64,
    /// The number under which the catalogue lists its parts.
    pub object: u64,
    /// Its description.
    pub metadata: Metadata,
    /// Its content, if it has no parts.
    pub inline: Bytes,
}

/// Checks the name of a file.
///
/// # Errors
/// If it is too long, or would not be a path below a folder.
pub fn check_name(name: &str) -> Result<(), FileError> {
    let is_valid = name.len() <= NAME_MAX
        && !name.contains('\0')
        && name.split('/').all(|part| !matches!(part, "" | "." | ".."));
    if is_valid { Ok(()) } else { Err(FileError::Name) }
}

pub(super) fn memory(name: &str, file: &File) -> u64 {
    let Metadata { media_type, envelope, .. } = &file.metadata;
    let attributes = envelope.len().saturating_sub(PLAIN_ENVELOPE);
    memory_of_name(name) + (file.inline.len() + media_type.len() + attributes) as u64
}

pub(super) const fn memory_of_name(name: &str) -> u64 {
    (OVERHEAD + 2 * name.len()) as u64
}

fn inline_bytes(file: &File) -> u64 {
    if file.inline.is_empty() { 0 } else { file.metadata.size }
}

impl Catalogue {
    /// Checks a name and its condition. Returns the size of the file that is there.
    pub(super) fn check_precondition(&self, name: &str, condition: Condition) -> Result<u64, FileError> {
        check_name(name)?;
        self.check_condition(name, condition)
    }

    /// The same for a name that is known to be valid.
    pub(super) fn check_condition(&self, name: &str, condition: Condition) -> Result<u64, FileError> {
        let old = self.files.get(name);
        condition.check(old.map(|old| old.version))?;
        Ok(old.map_or(0, |old| old.metadata.size))
    }

    /// Checks that `size` more bytes may be written under a name.
    pub(super) fn allow(&self, name: &str, condition: Condition, size: u64) -> Result<(), FileError> {
        if size > FILE_MAX {
            return Err(FileError::Invalid);
        }
        self.usage.check(folders(name), size, self.check_condition(name, condition)?)
    }

    /// A file with the version of the present entry.
    pub(super) fn new_file(&self, object: u64, metadata: &Metadata, inline: Bytes) -> File {
        File { version: self.index, object, metadata: metadata.clone(), inline }
    }

    pub(super) fn put(
        &mut self,
        name: &str,
        condition: Condition,
        file: File,
        chunk: Option<&NewChunk>,
    ) -> Result<Answer, FileError> {
        if file.metadata.size > CHUNK as u64 {
            return Err(FileError::Invalid);
        }
        self.allow(name, condition, file.metadata.size)?;
        if let Some(chunk) = chunk {
            self.chunks.admit(chunk, self.now)?;
            self.add_part(
                PartKey::first_of(file.object),
                StoredPart { chunk: chunk.id, checksum: Bytes::new() },
            );
        }
        Ok(self.link(name, file))
    }

    /// Gives a file a name, in the place of another file.
    pub(super) fn link(&mut self, name: &str, file: File) -> Answer {
        let is_new = self.delete(name).is_err();
        let written = Answer::Written(file.version, is_new);
        self.usage.add(name, file.metadata.size);
        self.memory += memory(name, &file);
        self.inline_bytes += inline_bytes(&file);
        self.files.insert(name.into(), Arc::new(file));
        written
    }

    pub(super) fn unlink(&mut self, name: &str) -> Result<Arc<File>, FileError> {
        let file = self.files.remove(name).ok_or(FileError::NoFile)?;
        self.usage.remove(name, file.metadata.size);
        self.memory -= memory(name, &file);
        self.inline_bytes -= inline_bytes(&file);
        Ok(file)
    }

    pub(super) fn delete(&mut self, name: &str) -> Result<(), FileError> {
        let object = self.unlink(name)?.object;
        if self.parts.get(&PartKey::first_of(object)).is_some() || self.segments(object).next().is_some() {
            self.expiring.insert(Expiry { at: self.now + self.rules.keep_deleted, object });
        }
        Ok(())
    }

    pub(super) fn rename(&mut self, from: &str, to: &str, condition: Condition) -> Result<Answer, FileError> {
        let size = self.files.get(from).ok_or(FileError::NoFile)?.metadata.size;
        // The bytes count already in the folders that hold both names.
        let entered = folders(to).filter(|folder| !from.starts_with(folder));
        self.usage.check(entered, size, self.check_precondition(to, condition)?)?;
        let file = File { version: self.index, ..Arc::unwrap_or_clone(self.unlink(from)?) };
        Ok(self.link(to, file))
    }

    pub(super) fn rewrap(&mut self, envelopes: &[(String, u64, Bytes)]) {
        for (name, version, envelope) in envelopes {
            if let Some(file) = self.files.get_mut(name.as_str()).filter(|file| file.version == *version) {
                self.memory -= memory(name, file);
                Arc::make_mut(file).metadata.envelope = envelope.clone();
                self.memory += memory(name, file);
            }
        }
    }
}
