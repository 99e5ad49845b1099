//! Buckets and objects: files as S3 sees them.
//!
//! A bucket is a top-level folder with a record, so grants and quotas apply to it. An object is a file in such a folder. Its key
//! may be any text, also one that is not a path, such as `a/`, `a//b` or `../c`.

mod listing;
mod messages;
mod multipart;

use std::sync::Arc;

use seedbed_contract::ordered::SharedMap;
use serde::Serialize;

pub use messages::{
    Bucket, Chosen, Deletion, FirstSegment, ListedMultipart, Multipart, ObjectAnswer, ObjectEntry,
    ObjectError, ObjectQuery, PlacedSegment, Segment,
};
pub(super) use multipart::SegmentKey;

use super::{Answer, Catalogue, Condition, File, FileError, Metadata, Query};

/// The longest key of an object, in bytes.
pub const KEY_MAX: usize = 1024;
/// The longest name of a bucket, in bytes.
pub const BUCKET_MAX: usize = 63;
/// The highest number of a segment.
pub const SEGMENTS_MAX: u16 = 10_000;
const BUCKETS_MAX: usize = 10_000;
const MULTIPARTS_MAX: usize = 10_000;

/// What the catalogue keeps for S3, besides the files.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Objects {
    pub(super) buckets: SharedMap<String, Bucket>,
    pub(super) multiparts: SharedMap<u64, Multipart>,
    /// The segments of multipart uploads, and of the files that these have become.
    pub(super) segments: SharedMap<SegmentKey, Segment>,
}

impl Objects {
    pub(super) fn is_empty(&self) -> bool {
        self.buckets.is_empty() && self.multiparts.is_empty() && self.segments.is_empty()
    }
}

impl From<ObjectError> for FileError {
    fn from(error: ObjectError) -> Self {
        Self::Object(error)
    }
}

impl Catalogue {
    pub(super) fn change_objects(&mut self, entry: &ObjectEntry) -> Result<Answer, FileError> {
        match entry {
            ObjectEntry::CreateBucket(bucket) => self.create_bucket(bucket)?,
            ObjectEntry::DeleteBucket(name) => self.delete_bucket(name)?,
            ObjectEntry::Put { name, condition, metadata, inline, chunk } => {
                self.check_object_name(name)?;
                let file = self.new_file(self.index, metadata, inline.clone());
                return self.put(name, *condition, file, chunk.as_ref());
            }
            ObjectEntry::Begin { name, condition, size } => {
                self.check_object_name(name)?;
                self.begin_without_eviction(name, *condition, *size)?;
                return Ok(Answer::Object(ObjectAnswer::Begun(self.index)));
            }
            ObjectEntry::Finish { upload, condition, metadata } => {
                self.check_object_name(&self.uploads.get(upload).ok_or(FileError::NoUpload)?.name)?;
                return self.finish(*upload, *condition, metadata);
            }
            ObjectEntry::Describe { name, version, metadata } => {
                return self.describe(name, *version, metadata);
            }
            ObjectEntry::Delete(deletions) => self.delete_objects(deletions)?,
            ObjectEntry::BeginMultipart { name, metadata } => {
                self.begin_multipart(name, metadata)?;
                return Ok(Answer::Object(ObjectAnswer::Begun(self.index)));
            }
            ObjectEntry::Attach { multipart, number, segment } => {
                self.attach(*multipart, *number, segment)?
            }
            ObjectEntry::Complete { multipart, chosen, condition, metadata } => {
                return self.complete(*multipart, chosen, *condition, metadata);
            }
            ObjectEntry::AbortMultipart(id) => self.abort_multipart(*id)?,
        }
        Ok(Answer::Done)
    }

    pub(super) fn answer_about_objects(&self, query: &ObjectQuery) -> Result<Answer, FileError> {
        let answer = match query {
            ObjectQuery::Buckets => {
                ObjectAnswer::Buckets(self.objects.buckets.iter().map(|(_, bucket)| bucket.clone()).collect())
            }
            ObjectQuery::Bucket(name) => {
                ObjectAnswer::Bucket(self.objects.buckets.get(name).ok_or(ObjectError::NoBucket)?.clone())
            }
            ObjectQuery::Open(name) => {
                self.check_bucket(name)?;
                return self.answer(&Query::Open(name.clone()));
            }
            ObjectQuery::List { prefix, after, delimiter, limit } => {
                self.check_bucket(prefix)?;
                return Ok(Answer::Listing(self.list_objects(prefix, after, delimiter, *limit)));
            }
            ObjectQuery::Multipart(id) => ObjectAnswer::Multipart(Box::new(self.multipart(*id)?.clone())),
            ObjectQuery::Multiparts { prefix, after_name, after_id } => {
                self.check_bucket(prefix)?;
                ObjectAnswer::Multiparts(self.list_multiparts(prefix, after_name, *after_id))
            }
            ObjectQuery::Segments { multipart, first, limit } => {
                ObjectAnswer::Segments(self.list_segments(*multipart, *first, *limit))
            }
        };
        Ok(Answer::Object(answer))
    }

    /// Checks that the bucket exists with which a name begins.
    fn check_bucket(&self, name: &str) -> Result<(), FileError> {
        let bucket = name.split('/').next().unwrap_or_default();
        self.objects.buckets.get(bucket).ok_or(ObjectError::NoBucket)?;
        Ok(())
    }

    fn check_object_name(&self, name: &str) -> Result<(), FileError> {
        self.check_bucket(name)?;
        match name.split_once('/') {
            Some((_, key)) if (1..=KEY_MAX).contains(&key.len()) && !key.contains('\0') => Ok(()),
            _ => Err(FileError::Name),
        }
    }

    fn create_bucket(&mut self, bucket: &Bucket) -> Result<(), FileError> {
        let name = &bucket.name;
        super::check_name(name)?;
        if name.len() > BUCKET_MAX || name.contains('/') || bucket.region.len() > BUCKET_MAX {
            return Err(FileError::Name);
        }
        if self.check_bucket(name).is_ok() {
            return Err(ObjectError::BucketExists.into());
        }
        if self.objects.buckets.len() >= BUCKETS_MAX {
            return Err(ObjectError::TooManyBuckets.into());
        }
        self.objects.buckets.insert(name.clone(), bucket.clone());
        Ok(())
    }

    fn delete_bucket(&mut self, name: &str) -> Result<(), FileError> {
        self.objects.buckets.get(name).ok_or(ObjectError::NoBucket)?;
        let folder = format!("{name}/");
        if self.files.range(folder.as_str()).next().is_some_and(|(first, _)| first.starts_with(&folder)) {
            return Err(ObjectError::BucketNotEmpty.into());
        }
        let inside =
            self.objects.multiparts.iter().filter(|(_, multipart)| multipart.name.starts_with(&folder));
        for id in inside.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.abort_multipart(id)?;
        }
        self.objects.buckets.remove(name);
        Ok(())
    }

    fn describe(&mut self, name: &str, version: u64, metadata: &Metadata) -> Result<Answer, FileError> {
        if self.check_condition(name, Condition::Version(version))? != metadata.size {
            return Err(FileError::Invalid);
        }
        let File { object, inline, .. } = Arc::unwrap_or_clone(self.unlink(name)?);
        let file = self.new_file(object, metadata, inline);
        Ok(self.link(name, file))
    }

    fn delete_objects(&mut self, deletions: &[Deletion]) -> Result<(), FileError> {
        for Deletion { name, condition } in deletions {
            self.check_bucket(name)?;
            self.check_condition(name, *condition)?;
        }
        for Deletion { name, .. } in deletions {
            // S3 counts the deletion of a missing object as a success.
            let _ = self.delete(name);
        }
        Ok(())
    }
}
