//! Uploads: the body is cut into chunks as it arrives, and the file appears once all of them are stored.
//!
//! The client decides how long an upload takes. So its key and grant are checked again before each step that changes the store.

mod body;
mod resuming;
mod stored;

use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, RawQuery, State};
use axum::http::{HeaderMap, StatusCode, header::ETAG};
use axum::response::IntoResponse;
use bytes::Bytes;
use seedbed_contract::Blob;
use seedbed_core_files::cipher::Purpose;
use seedbed_core_files::{
    Answer, CHUNK, Chunking, Command, Condition, Entry, INLINE_MAX, Metadata, Position, Upload, check_name,
};
use seedbed_transport::http::conditions::{Conditions, tag};
use seedbed_transport::http::{Caller, Problem, rest};
use serde_json::json;

use self::body::{Block, Blocks};
use self::resuming::Resumption;
use super::conditions::{self, write_if};
use super::folders::{check_place, keeps_tree};
use super::{Answered, Api, CHECKSUM, ask, compute, header, unix_seconds};
use crate::content::crypto::{Envelope, Key};
use crate::content::cutting::{CuttingAppender, Destination, PieceSealer, is_one_piece};
use crate::content::md5;
use crate::content::parts::PartList;
use crate::content::subtrees::{self, Subtrees};
use crate::content::writing::{Appender, Unfinished, admit};
use crate::s3::attributes_of_file;

/// If the first MiB of a body takes longer, a later one may take the two minutes after which an upload without a tag expires.
const SLOW_BLOCK: Duration = Duration::from_secs(20);
const MEDIA_TYPE_MAX: usize = 255;

/// A file that a request wants to write.
struct NewFile {
    api: Api,
    caller: Caller,
    name: String,
    conditions: Conditions,
    media_type: String,
    expected: Option<blake3::Hash>,
    key: Key,
    /// Whether the file must neither take the name of a folder, nor lie below a file.
    keeps_tree: bool,
}

pub(super) async fn put(
    State(api): State<Api>,
    name: Result<Path<String>, PathRejection>,
    RawQuery(query): RawQuery,
    caller: Caller,
    headers: HeaderMap,
    body: Body,
) -> Answered {
    let mut blocks = Blocks::of(body);
    let keeps_tree = keeps_tree(query.as_deref())?;
    let file = NewFile { keeps_tree, ..NewFile::of(api, caller, name?.0, &headers)? };
    rest::pairs(query.as_deref(), &["upload", "offset", "tree"])?;
    match ["upload", "offset"].map(|name| rest::value(query.as_deref(), name)) {
        [None, None] => file.write(&mut blocks).await,
        [Some(id), Some(offset)] => {
            file.resume(rest::natural("upload", &id)?, rest::natural("offset", &offset)?, &mut blocks).await
        }
        _ => Err(Problem::bad_request("expected both `upload` and `offset`, or neither")),
    }
}

/// Begins an upload that can be resumed, or finds the one with the same name and content.
pub(super) async fn begin(
    State(api): State<Api>,
    name: Result<Path<String>, PathRejection>,
    RawQuery(query): RawQuery,
    caller: Caller,
    headers: HeaderMap,
) -> Answered {
    let file = NewFile::of(api, caller, name?.0, &headers)?;
    let size = rest::natural("size", &rest::value(query.as_deref(), "size").unwrap_or_default())?;
    let checksum = file.expected.filter(|_| size > CHUNK as u64).ok_or_else(|| {
        Problem::bad_request(format!(
            "a resumable upload needs the header `{CHECKSUM}` and a size above {CHUNK}"
        ))
    })?;
    let tag = blake3::derive_key(
        "seedbed upload tag 1",
        &[&Key::of_cluster(&file.api)?.0[..], checksum.as_bytes(), &size.to_le_bytes()].concat(),
    );
    let (id, upload) = file.begin(size, tag.first_chunk().copied()).await?;
    let offset = Resumption::of(&file.api, id, &upload).await?.offset();
    Ok(rest::json(&json!({ "upload": id, "offset": offset })))
}

impl NewFile {
    fn of(api: Api, caller: Caller, name: String, headers: &HeaderMap) -> Result<Self, Problem> {
        check_name(&name).map_err(super::problem)?;
        if headers.contains_key("content-range")
            || header(headers, "content-encoding").is_some_and(|coding| coding != "identity")
        {
            return Err(Problem::bad_request(
                "send the file as it is, without `Content-Range` and `Content-Encoding`",
            ));
        }
        let expected = header(headers, CHECKSUM)
            .map(str::parse)
            .transpose()
            .map_err(|_| Problem::bad_request(format!("`{CHECKSUM}` must be 64 hexadecimal digits")))?;
        let media_type = header(headers, "content-type").unwrap_or_default().to_owned();
        if media_type.len() > MEDIA_TYPE_MAX {
            return Err(Problem::bad_request(format!(
                "`Content-Type` may have at most {MEDIA_TYPE_MAX} bytes"
            )));
        }
        let conditions = Conditions::strict(headers)?;
        Ok(Self { api, caller, name, conditions, media_type, expected, key: Key::new()?, keeps_tree: false })
    }

    /// Changes the store, if the caller still may.
    async fn change(&self, command: Command) -> Result<Answer, Problem> {
        self.caller.confirmed().await?;
        ask(&self.api, command).await
    }

    async fn check_tree(&self) -> Result<(), Problem> {
        if self.keeps_tree { check_place(&self.api, &self.name, None).await } else { Ok(()) }
    }

    fn metadata(
        &self,
        key: Key,
        size: u64,
        checksum: blake3::Hash,
        md5: Option<[u8; 16]>,
    ) -> Result<Metadata, Problem> {
        if self.expected.is_some_and(|expected| expected != checksum) {
            return Err(Problem::bad_request(format!(
                "the content has another checksum, {checksum}: the file is unchanged"
            )));
        }
        let envelope = Envelope { key, checksum: Some(checksum), attributes: attributes_of_file(md5)? }
            .seal(&self.api)?;
        Ok(Metadata { size, modified: unix_seconds(), media_type: self.media_type.clone(), envelope })
    }

    async fn begin(&self, size: u64, tag: Option<[u8; 16]>) -> Result<(u64, Box<Upload>), Problem> {
        admit(&self.api).await?;
        self.check_tree().await?;
        let metadata = self.metadata(self.key, size, self.expected.unwrap_or([0; 32].into()), None)?;
        let begin = |condition| {
            self.change(
                Entry::Begin { name: self.name.clone(), condition, metadata: metadata.clone(), tag }.into(),
            )
        };
        match write_if(&self.api, &self.name, &self.conditions, begin).await? {
            Answer::Upload(id, upload) => Ok((id, upload)),
            _ => Err(Problem::unexpected_reply()),
        }
    }

    async fn write(self, blocks: &mut Blocks) -> Answered {
        let began = Instant::now();
        let mut first = blocks.next().await?;
        if !first.is_last || !is_one_piece(&self.api, &first.bytes).await? {
            let tag = if began.elapsed() >= SLOW_BLOCK { Key::new()?.0.first_chunk().copied() } else { None };
            let (id, _) = self.begin(blocks.length.unwrap_or_default(), tag).await?;
            let unfinished = Unfinished::new(&self.api, id);
            let size = match self.api.config().chunking() {
                Some(chunking) => self.append_cut(id, chunking, first, blocks).await?,
                None => self.append_aligned(id, 0, None, first, blocks).await?,
            };
            return self.finish(id, size).await.inspect(|_| unfinished.keep());
        }
        // Encryption uses up the content, so it is copied if another attempt may follow.
        let is_only_attempt = conditions::simple(&self.conditions).is_some();
        let put = |condition| {
            let content =
                if is_only_attempt { std::mem::take(&mut first.bytes) } else { first.bytes.clone() };
            self.put(content, condition)
        };
        write_if(&self.api, &self.name, &self.conditions, put).await
    }

    /// Writes a file of at most one chunk.
    async fn put(&self, content: Vec<u8>, condition: Condition) -> Answered {
        let size = content.len();
        let sealer = PieceSealer::new(&self.api, &self.name, self.key, size)?;
        let (checksum, md5, (key, blob)) = compute(size, move || {
            Ok((blake3::hash(&content), md5::of_content(&content), sealer.seal(content)?))
        })
        .await?;
        let metadata = self.metadata(key, size as u64, checksum, md5)?;
        let inline =
            blob.bytes().filter(|_| size <= INLINE_MAX).map(Bytes::copy_from_slice).unwrap_or_default();
        let entry = Entry::Put {
            name: self.name.clone(),
            condition,
            metadata: metadata.clone(),
            inline,
            chunk: None,
        };
        self.commit(
            if size <= INLINE_MAX { entry.into() } else { Command::Write(Box::new(entry), blob) },
            &metadata,
        )
        .await
    }

    /// Stores a whole body as the node's policies cut it. Returns its length.
    async fn append_cut(
        &self,
        upload: u64,
        chunking: &Chunking,
        mut block: Block,
        blocks: &mut Blocks,
    ) -> Result<u64, Problem> {
        let destination = Destination {
            name: &self.name,
            key: self.key,
            upload,
            position: Position::default(),
            subtrees: Some(Subtrees::at(0)),
        };
        let mut appender = CuttingAppender::new(&self.api, chunking, destination)?;
        let mut offset = 0;
        loop {
            self.caller.confirmed().await?;
            let bytes = md5::add_block(self.key, offset, block.bytes).await?;
            offset += bytes.len() as u64;
            appender.push(bytes.into(), block.is_last).await?;
            if block.is_last {
                return Ok(appender.finish().await?);
            }
            block = blocks.next().await?;
        }
    }

    /// Stores each block of a body as one chunk, from an offset on. Returns the offset after them. `size` is that of the file, if
    /// the body may end before it.
    async fn append_aligned(
        &self,
        id: u64,
        mut offset: u64,
        size: Option<u64>,
        mut block: Block,
        blocks: &mut Blocks,
    ) -> Result<u64, Problem> {
        let mut appender = Appender::new(&self.api);
        loop {
            let Block { bytes, is_last } = block;
            if size.is_some_and(|size| bytes.len() as u64 != (size - offset).min(CHUNK as u64)) {
                return Err(Problem::bad_request(format!(
                    "the body must end with the file, or at a multiple of {CHUNK} bytes"
                )));
            }
            self.caller.confirmed().await?;
            let (key, length) = (self.key, bytes.len());
            let bytes = md5::add_block(key, offset, bytes).await?;
            appender.push(length, move || aligned_part(key, id, offset, bytes)).await?;
            offset += length as u64;
            if is_last {
                break;
            }
            block = blocks.next().await?;
        }
        appender.finish().await?;
        Ok(offset)
    }

    async fn finish(&self, upload: u64, size: u64) -> Answered {
        let checksum = stored::checksum(&self.api, PartList { object: upload, key: self.key, size }).await?;
        let metadata = self.metadata(self.key, size, checksum, md5::of_upload(self.key, checksum))?;
        let finish = |condition| {
            self.commit(Entry::Finish { upload, condition, metadata: metadata.clone() }.into(), &metadata)
        };
        write_if(&self.api, &self.name, &self.conditions, finish).await
    }

    async fn commit(&self, command: Command, metadata: &Metadata) -> Answered {
        // A long upload was checked at its start, but a folder may have appeared since.
        self.check_tree().await?;
        let Answer::Written(version, is_new) = self.change(command).await? else {
            return Err(Problem::unexpected_reply());
        };
        let body = rest::json(&super::names::described(&self.api, &self.name, version, metadata));
        Ok((if is_new { StatusCode::CREATED } else { StatusCode::OK }, [(ETAG, tag(version))], body)
            .into_response())
    }
}

/// Each part is a subtree of the file's BLAKE3 tree, so parts are hashed side by side.
fn aligned_part(key: Key, upload: u64, offset: u64, bytes: Vec<u8>) -> Result<Command, Problem> {
    let (index, size) = ((offset / CHUNK as u64) as u32, bytes.len() as u32);
    let value = subtrees::value_of(offset, &bytes);
    let entry = Entry::Append {
        upload,
        index,
        size,
        checksum: key.seal(Purpose::Checksum(index), value.into())?,
        chunk: None,
    };
    Ok(Command::Write(Box::new(entry), Blob::from_bytes(key.seal(Purpose::Part(index), bytes)?)))
}
