//! The changes and questions that S3 needs, and their answers.

use bytes::Bytes;
use seedbed_contract::Time;
use serde::{Deserialize, Serialize};

use super::{BUCKETS_MAX, MULTIPARTS_MAX};
use crate::{Condition, Metadata, NewChunk};

/// A change of buckets and objects. The name of an object is its bucket, a slash and its key.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum ObjectEntry {
    /// Makes a bucket of a top-level folder, which may have files already.
    CreateBucket(Bucket),
    /// Removes an empty bucket, and aborts its multipart uploads.
    DeleteBucket(String),
    /// Writes an object of at most one chunk.
    Put {
        /// Its name.
        name: String,
        /// What must be true of the object that it replaces.
        condition: Condition,
        /// Its description.
        metadata: Metadata,
        /// Its content, if it is small.
        inline: Bytes,
        /// Otherwise, its chunk. [`Command::Write`](crate::Command::Write) fills it in.
        chunk: Option<NewChunk>,
    },
    /// Begins the upload of a longer object, or of a segment. [`Entry::Append`](crate::Entry::Append) adds the content.
    Begin {
        /// The name of the object.
        name: String,
        /// What must be true of the object that it replaces.
        condition: Condition,
        /// The bytes that will follow.
        size: u64,
    },
    /// Makes an object of an upload that has all its content.
    Finish {
        /// The upload.
        upload: u64,
        /// What must be true of the object that it replaces.
        condition: Condition,
        /// Its description.
        metadata: Metadata,
    },
    /// Gives an object another description, and keeps its content.
    Describe {
        /// Its name.
        name: String,
        /// The version that it must still have.
        version: u64,
        /// Its new description.
        metadata: Metadata,
    },
    /// Deletes the objects among these that exist, if all conditions hold.
    Delete(Vec<Deletion>),
    /// Begins a multipart upload.
    BeginMultipart {
        /// The name of the object.
        name: String,
        /// Its description so far.
        metadata: Metadata,
    },
    /// Makes a segment of an upload that has all its content. It replaces an earlier segment with that number.
    Attach {
        /// The multipart upload.
        multipart: u64,
        /// The number of the segment.
        number: u16,
        /// The segment. Its `object` is the upload.
        segment: Segment,
    },
    /// Makes an object of some segments, and frees the others.
    Complete {
        /// The multipart upload.
        multipart: u64,
        /// The segments, in the order of their numbers.
        chosen: Vec<Chosen>,
        /// What must be true of the object that it replaces.
        condition: Condition,
        /// Its description.
        metadata: Metadata,
    },
    /// Gives up a multipart upload.
    AbortMultipart(u64),
}

/// A top-level folder that S3 can use.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Bucket {
    /// Its name, without a slash.
    pub name: String,
    /// When it was created, in seconds since 1970.
    pub created: u64,
    /// The region that its creator has named, or nothing. It has no effect on where the data are.
    pub region: String,
}

/// An object that is to be deleted.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Deletion {
    /// Its name.
    pub name: String,
    /// What must be true of it.
    pub condition: Condition,
}

/// An object that is being written in segments.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Multipart {
    /// Its name.
    pub name: String,
    /// Its description so far. The size is that of all segments.
    pub metadata: Metadata,
    pub(in crate::catalogue) expires: Time,
}

/// What S3 calls a part. It has any length, and consists of the catalogue's [parts](crate::Part) of one chunk each.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Segment {
    /// The number under which the catalogue lists its parts.
    pub object: u64,
    /// Its length in bytes.
    pub size: u64,
    /// When it was written, in seconds since 1970.
    pub modified: u64,
    /// Its checksums, which the gateway has encrypted.
    pub checksums: Bytes,
}

/// A segment that is to become a piece of an object.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Chosen {
    /// Its number.
    pub number: u16,
    /// See [`Segment::object`]. It tells the segment from a later one with the same number.
    pub object: u64,
}

/// A segment, and its place in its object.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct PlacedSegment {
    /// Its number.
    pub number: u16,
    /// The bytes of all segments with lower numbers.
    pub start: u64,
    /// The segment.
    pub segment: Segment,
}

/// The first segment that a question is about.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum FirstSegment {
    /// The first one with a higher number than this.
    After(u16),
    /// The one that has the byte at this offset.
    Containing(u64),
    /// The one that has this many others before it.
    Nth(u16),
}

/// A question about buckets and objects.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum ObjectQuery {
    /// All buckets.
    Buckets,
    /// The bucket with this name.
    Bucket(String),
    /// Like [`Query::Open`](crate::Query::Open), for a name in a bucket.
    Open(String),
    /// A page of objects. [`Listing::next`](crate::Listing::next) is the last name of a page that others follow.
    List {
        /// The start of their names, with the bucket.
        prefix: String,
        /// The page has only greater names and common prefixes.
        after: String,
        /// Unless it is empty, names that have it after the prefix give way to their common prefix.
        delimiter: String,
        /// The maximum number of objects and common prefixes.
        limit: u32,
    },
    /// A multipart upload.
    Multipart(u64),
    /// A page of multipart uploads, in the order of their names and then their ids.
    Multiparts {
        /// The start of their names, with the bucket.
        prefix: String,
        /// The page begins after the upload with this name and `after_id`.
        after_name: String,
        /// See `after_name`.
        after_id: u64,
    },
    /// Consecutive segments of a multipart upload, or of the file that it has become.
    Segments {
        /// The upload, which is also the [`object`](crate::File::object) of the file.
        multipart: u64,
        /// The first segment.
        first: FirstSegment,
        /// The maximum number of segments.
        limit: u32,
    },
}

/// An answer about buckets and objects.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum ObjectAnswer {
    /// An upload or a multipart upload has begun, with this id.
    Begun(u64),
    /// All buckets, in the order of their names.
    Buckets(Vec<Bucket>),
    /// A bucket.
    Bucket(Bucket),
    /// A multipart upload.
    Multipart(Box<Multipart>),
    /// A page of multipart uploads; empty at the end.
    Multiparts(Vec<ListedMultipart>),
    /// Consecutive segments; none at the end.
    Segments(Vec<PlacedSegment>),
}

/// A multipart upload in a list.
#[derive(Clone, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct ListedMultipart {
    /// The name of its object.
    pub name: String,
    /// Its id.
    pub id: u64,
    /// When it began, in seconds since 1970.
    pub began: u64,
}

/// Why the store refuses a request about buckets and objects.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum ObjectError {
    #[error("there is no such bucket")]
    NoBucket,
    #[error("the bucket exists already")]
    BucketExists,
    #[error("the bucket is not empty")]
    BucketNotEmpty,
    #[error("there can be {BUCKETS_MAX} buckets")]
    TooManyBuckets,
    #[error("there is no such multipart upload: it has ended or expired")]
    NoMultipart,
    #[error("there can be {MULTIPARTS_MAX} unfinished multipart uploads: complete or abort some")]
    TooManyMultiparts,
    #[error("too many uploads are under way")]
    TooManyUploads,
    #[error("a part is missing, was replaced, or has lost its content")]
    WrongSegment,
}
