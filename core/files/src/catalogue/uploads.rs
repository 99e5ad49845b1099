//! Uploads of files with several parts, and the end of objects that no file needs.

use bytes::Bytes;
use seedbed_contract::{Duration, Time};
use serde::{Deserialize, Serialize};

use super::{
    Answer, Catalogue, Condition, Expiry, FileError, Metadata, NewChunk, ObjectError, Output, PartKey,
    StoredPart,
};
use crate::chunking::PARTS_MAX;
use crate::{CHUNK, NodeState, StorageNode};

/// With more unfinished uploads, a new one ends the one that has been idle for longest, an empty one first.
const UPLOADS_MAX: usize = 4096;
/// An upload that nobody can resume ends after this time without a part.
const IDLE_MAX: Duration = Duration::from_secs(120);
/// After this time without a part, an upload of other content under the same name ends it, and frees its quota.
const REPLACED_AFTER: Duration = Duration::from_secs(10);
/// The parts that one entry frees, so that no step takes long.
const FREED_MAX: usize = 256;
/// The minimum time between two such entries, because one step applies many entries.
const FREE_EVERY: Duration = Duration::from_millis(20);

/// A file that is being written.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Upload {
    /// Its name.
    pub name: String,
    /// Its description so far.
    pub metadata: Metadata,
    /// Stands for the content, if the upload can be resumed.
    pub tag: Option<[u8; 16]>,
    /// The number of the first missing part.
    pub next: u32,
    /// The bytes in all its parts.
    pub(super) bytes: u64,
    touched: Time,
    pub(super) expires: Time,
}

impl Upload {
    fn new(name: &str, metadata: Metadata, tag: Option<[u8; 16]>, now: Time) -> Self {
        Self { name: name.into(), metadata, tag, next: 0, bytes: 0, touched: now, expires: now }
    }
}

impl Catalogue {
    pub(super) fn begin(
        &mut self,
        name: &str,
        condition: Condition,
        metadata: &Metadata,
        tag: Option<[u8; 16]>,
    ) -> Result<Answer, FileError> {
        self.check_precondition(name, condition)?;
        if tag.is_some()
            && let Some((id, upload)) =
                self.uploads.iter().find(|(_, upload)| upload.tag == tag && upload.name == name)
        {
            return Ok(Answer::Upload(*id, Box::new(upload.clone())));
        }
        let is_replaced =
            |upload: &Upload| upload.name == name && self.now.since(upload.touched) >= REPLACED_AFTER;
        let replaced = self.uploads.iter().find(|(_, upload)| is_replaced(upload)).map(|(id, _)| *id);
        if let Some(id) = replaced {
            self.abort(id)?;
        }
        self.allow(name, condition, metadata.size)?;
        if self.uploads.len() >= UPLOADS_MAX
            && let Some((_, idle)) =
                self.uploads.iter().map(|(id, upload)| ((upload.bytes > 0, upload.touched), *id)).min()
        {
            self.abort(idle)?;
        }
        let upload = Upload::new(name, metadata.clone(), tag, self.now);
        self.keep(self.index, upload.clone());
        Ok(Answer::Upload(self.index, Box::new(upload)))
    }

    /// Begins an upload that nobody can resume, and leaves all others alone.
    pub(super) fn begin_without_eviction(
        &mut self,
        name: &str,
        condition: Condition,
        size: u64,
    ) -> Result<(), FileError> {
        self.allow(name, condition, size)?;
        if self.uploads.len() >= UPLOADS_MAX {
            return Err(ObjectError::TooManyUploads.into());
        }
        self.keep(self.index, Upload::new(name, Metadata { size, ..Metadata::default() }, None, self.now));
        Ok(())
    }

    /// Lists an upload, whose time begins anew.
    fn keep(&mut self, id: u64, upload: Upload) {
        let time = if upload.tag.is_some() {
            self.rules.keep_uploads
        } else {
            self.rules.keep_uploads.min(IDLE_MAX)
        };
        self.usage.add(&upload.name, upload.bytes);
        self.expiring.insert(Expiry { at: self.now + time, object: id });
        self.uploads.insert(id, Upload { touched: self.now, expires: self.now + time, ..upload });
    }

    /// Takes an upload off all lists. Its parts stay.
    fn take(&mut self, id: u64) -> Result<Upload, FileError> {
        let upload = self.uploads.remove(&id).ok_or(FileError::NoUpload)?;
        self.usage.remove(&upload.name, upload.bytes);
        self.expiring.remove(&Expiry { at: upload.expires, object: id });
        Ok(upload)
    }

    pub(super) fn append(
        &mut self,
        key: PartKey,
        size: u32,
        checksum: &Bytes,
        chunk: &NewChunk,
    ) -> Result<(), FileError> {
        let PartKey { object: id, index } = key;
        let upload = self.uploads.get(&id).ok_or(FileError::NoUpload)?;
        if !(1..=CHUNK).contains(&(size as usize)) || index >= PARTS_MAX {
            return Err(FileError::Invalid);
        }
        if self.parts.get(&key).is_some() {
            return Ok(());
        }
        self.allow(&upload.name, Condition::None, size.into())?;
        self.chunks.admit(chunk, self.now)?;
        self.add_part(key, StoredPart { chunk: chunk.id, checksum: checksum.clone() });
        let mut upload = self.take(id)?;
        upload.bytes += u64::from(size);
        while self.parts.get(&PartKey { object: id, index: upload.next }).is_some() {
            upload.next += 1;
        }
        self.keep(id, upload);
        Ok(())
    }

    pub(super) fn finish(
        &mut self,
        id: u64,
        condition: Condition,
        metadata: &Metadata,
    ) -> Result<Answer, FileError> {
        let upload = self.check_whole(id, metadata.size)?;
        self.check_condition(&upload.name, condition)?;
        let name = self.take_stored(id)?.name;
        let file = self.new_file(id, metadata, Bytes::new());
        Ok(self.link(&name, file))
    }

    /// The upload with this id, if it has exactly `size` bytes, and no gaps.
    pub(super) fn check_whole(&self, id: u64, size: u64) -> Result<&Upload, FileError> {
        let upload = self.uploads.get(&id).ok_or(FileError::NoUpload)?;
        let mut later = self.parts.range(&PartKey { object: id, index: upload.next });
        if upload.bytes != size || later.next().is_some_and(|(key, _)| key.object == id) {
            return Err(FileError::Incomplete);
        }
        Ok(upload)
    }

    /// Takes an upload off all lists, if each of its parts has a good copy.
    pub(super) fn take_stored(&mut self, id: u64) -> Result<Upload, FileError> {
        // A node may have lost a part while the upload was interrupted.
        if self.lacks_part([id], |node| node.state != NodeState::Out) {
            self.abort(id)?;
            return Err(FileError::NoUpload);
        }
        if self.lacks_part([id], StorageNode::is_good) {
            return Err(FileError::TooFewNodes);
        }
        self.take(id)
    }

    /// Whether a part of these objects has too few holders that count to be read.
    pub(super) fn lacks_part(
        &self,
        objects: impl IntoIterator<Item = u64>,
        counts: fn(&StorageNode) -> bool,
    ) -> bool {
        let is_lost = |holders: &[_]| self.chunks.layout.count(holders, counts) < self.chunks.needed();
        self.chunks.groups().any(|(holders, _)| is_lost(holders))
            && objects.into_iter().flat_map(|id| self.parts(id, 0)).any(|part| is_lost(&part.chunk.holders))
    }

    pub(super) fn abort(&mut self, id: u64) -> Result<(), FileError> {
        self.take(id)?;
        self.expiring.insert(Expiry { at: self.now, object: id });
        Ok(())
    }

    pub(super) fn next_expiry(&self) -> Option<Time> {
        self.expiring
            .first()
            .map(|expiry| expiry.at.max(self.freed + FREE_EVERY).max(self.held_until.unwrap_or_default()))
    }

    /// Frees some parts of deleted files and abandoned uploads.
    pub(super) fn expire(&mut self, outputs: &mut Vec<Output>) {
        if self.next_expiry().is_none_or(|at| self.now < at) {
            return;
        }
        self.freed = self.now;
        for _ in 0..FREED_MAX {
            let Some(&expiry) = self.expiring.first().filter(|expiry| expiry.at <= self.now) else { return };
            // An upload ends first. That lists it again, as an object whose parts are due now.
            if self.abort(expiry.object).is_ok() || self.abort_multipart(expiry.object).is_ok() {
                continue;
            }
            self.free_segments(expiry.object);
            match self.remove_first_part(expiry.object) {
                Some(part) => {
                    if self.references.release(part.chunk)
                        && let Some(chunk) = self.chunks.remove(part.chunk)
                    {
                        outputs.push(Output::Freed(chunk.location(part.chunk)));
                    }
                }
                None => {
                    self.expiring.remove(&expiry);
                }
            }
        }
    }

    /// Removes the first of the parts that an object still has.
    fn remove_first_part(&mut self, object: u64) -> Option<StoredPart> {
        let key = self.parts.range(&PartKey::first_of(object)).map(|(key, _)| *key).next()?;
        if key.object == object { self.parts.remove(&key) } else { None }
    }
}
