//! Uploads that take several requests. Their cuts do not depend on these: a request drops its bytes after the last cut, and the next
//! one continues there.

use axum::http::StatusCode;
use axum::response::IntoResponse;
use bytes::Bytes;
use seedbed_core_files::{Answer, CHUNK, Chunking, Entry, FileError, Query, Upload};
use seedbed_transport::http::{Problem, rest};
use serde_json::json;

use super::NewFile;
use super::body::Blocks;
use super::stored::{self, Progress};
use crate::content::crypto::Envelope;
use crate::content::cutting::{CuttingAppender, Destination};
use crate::content::parts::PartList;
use crate::content::reading::Reader;
use crate::content::subtrees::Subtrees;
use crate::content::{Api, TransferError, ask, compute, md5};
use crate::rest::{Answered, problem};

/// An upload at the start of a request.
pub(super) struct Resumption {
    list: PartList,
    progress: Progress,
    /// The checksum that the file must have.
    expected: Option<blake3::Hash>,
    /// None if the next parts have a MiB each, and no descriptor.
    chunking: Option<Chunking>,
}

/// How far a request has brought its upload.
enum Reached {
    /// The next request continues at this offset.
    Offset(u64),
    End,
}

impl Resumption {
    pub(super) async fn of(api: &Api, id: u64, upload: &Upload) -> Result<Self, Problem> {
        let Envelope { key, checksum, .. } = Envelope::open(api, &upload.metadata.envelope)?;
        let list = PartList { object: id, key, size: upload.metadata.size };
        let progress = Progress::of(api, list, upload).await?;
        // After a cut that may be anywhere, the parts need descriptors even if the node has no policies.
        let chunking =
            api.config().chunking().cloned().or_else(|| progress.is_described.then(Chunking::default));
        Ok(Self { list, progress, expected: checksum, chunking })
    }

    /// Where the upload continues.
    pub(super) fn offset(&self) -> u64 {
        self.before_end(self.progress.position.offset)
    }

    /// Only a request finishes an upload, so a client always has something left to send.
    fn before_end(&self, offset: u64) -> u64 {
        let last_byte = self.list.size.saturating_sub(1);
        offset.min(if self.chunking.is_some() { last_byte } else { begun_mib(last_byte) })
    }

    fn is_elsewhere(&self) -> Problem {
        Problem::new(StatusCode::CONFLICT, format!("the upload continues at offset {}", self.offset()))
    }
}

impl NewFile {
    pub(super) async fn resume(mut self, id: u64, offset: u64, blocks: &mut Blocks) -> Answered {
        let upload = match ask(&self.api, Query::Upload(id)).await? {
            Answer::Upload(_, upload) if upload.name == self.name && upload.tag.is_some() => upload,
            _ => return Err(problem(FileError::NoUpload)),
        };
        let resumption = Resumption::of(&self.api, id, &upload).await?;
        let size = resumption.list.size;
        self.key = resumption.list.key;
        self.expected = resumption.expected;
        self.media_type = upload.metadata.media_type;
        let reached = match &resumption.chunking {
            Some(chunking) => self.continue_cutting(&resumption, chunking, offset, blocks).await,
            None => self.continue_aligned(&resumption, offset, blocks).await,
        };
        match reached {
            Ok(Reached::Offset(next)) => {
                let body = rest::json(&json!({ "upload": id, "offset": resumption.before_end(next) }));
                Ok((StatusCode::ACCEPTED, body).into_response())
            }
            Ok(Reached::End) => {
                let finished = self.finish(id, size).await;
                // With wrong content, or with parts that do not fit together, it could never end.
                let is_hopeless =
                    |it: &Problem| matches!(it.status, StatusCode::BAD_REQUEST | StatusCode::CONFLICT);
                if finished.as_ref().is_err_and(is_hopeless) {
                    self.abort(id).await;
                }
                finished
            }
            Err(error) => {
                if matches!(error, TransferError::Chunking(_)) {
                    self.abort(id).await;
                }
                Err(error.into())
            }
        }
    }

    /// It waits for the commit, so that the client's next attempt does not find this upload.
    async fn abort(&self, id: u64) {
        // If this fails, that attempt ends here again.
        let _ = ask(&self.api, Entry::Abort(id)).await;
    }

    async fn continue_aligned(
        &self,
        resumption: &Resumption,
        offset: u64,
        blocks: &mut Blocks,
    ) -> Result<Reached, TransferError> {
        let PartList { object, size, .. } = resumption.list;
        if offset > resumption.offset() || !offset.is_multiple_of(CHUNK as u64) {
            return Err(resumption.is_elsewhere().into());
        }
        let first = blocks.next().await?;
        let end = self.append_aligned(object, offset, Some(size), first, blocks).await?;
        Ok(if end < size { Reached::Offset(end) } else { Reached::End })
    }

    async fn continue_cutting(
        &self,
        resumption: &Resumption,
        chunking: &Chunking,
        mut offset: u64,
        blocks: &mut Blocks,
    ) -> Result<Reached, TransferError> {
        let PartList { object: upload, key, size } = resumption.list;
        let position = resumption.progress.position;
        if offset > position.offset {
            return Err(resumption.is_elsewhere().into());
        }
        let subtrees = Some(self.read_back(resumption).await?);
        let destination = Destination { name: &self.name, key, upload, position, subtrees };
        let mut appender = CuttingAppender::new(&self.api, chunking, destination)?;
        let start = offset;
        loop {
            let block = blocks.next().await?;
            let bytes = Bytes::from(md5::add_block(key, offset, block.bytes).await?);
            let stored_already = position.offset.saturating_sub(offset).min(bytes.len() as u64) as usize;
            offset += bytes.len() as u64;
            // A chunker sees a MiB at a time, so a shorter body might bring no cut.
            let is_too_short = block.is_last && offset < size && offset - start < CHUNK as u64;
            if is_too_short || offset > size || offset == size && !block.is_last {
                let rule =
                    format!("the body must end with the file, or before it after at least {CHUNK} bytes");
                return Err(Problem::bad_request(rule).into());
            }
            self.caller.confirmed().await?;
            appender.push(bytes.slice(stored_already..), offset == size).await?;
            if block.is_last {
                break;
            }
        }
        let cut = appender.finish().await?;
        Ok(if offset == size { Reached::End } else { Reached::Offset(cut) })
    }

    /// Hashes the stored bytes of the begun MiB. The client's word will not do, because the checksum must be that of the stored file.
    async fn read_back(&self, resumption: &Resumption) -> Result<Subtrees, Problem> {
        let list = resumption.list;
        let end = resumption.progress.position.offset;
        let start = begun_mib(end);
        match Reader::of_parts(self.api.clone(), list, start..end).into_vec().await {
            Ok(begun) => {
                let hash = move || {
                    let mut subtrees = Subtrees::at(start);
                    subtrees.add(&begun, false);
                    Ok(subtrees)
                };
                compute((end - start) as usize, hash).await
            }
            Err(problem) if stored::is_sound(&self.api, list, end).await? => Err(problem),
            Err(_) => {
                self.abort(list.object).await;
                Err(stored::broken())
            }
        }
    }
}

/// The start of the MiB with this offset.
const fn begun_mib(offset: u64) -> u64 {
    offset - offset % CHUNK as u64
}
