//! Uploads and downloads of simulated files. They give the node the same commands as the HTTP API of a real node does.

use std::collections::VecDeque;

use bytes::Bytes;
use serde::Serialize;

use super::node::Waiter;
use super::{
    Answer, CHUNK, Command, Condition, Cx, Entry, FileError, Files, INLINE_MAX, Metadata, Part, Query, Reply,
};
use crate::contract::{Blob, BlobId, CommandId};

/// The chunks of an upload that are on their way at the same time.
const WINDOW: u32 = 4;

/// A simulated file. Its chunks have names and lengths, and no bytes.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Content {
    pub(super) seed: u64,
    pub(super) size: u64,
}

impl Content {
    pub(super) const fn parts(self) -> u32 {
        if self.size <= INLINE_MAX as u64 { 0 } else { self.size.div_ceil(CHUNK as u64) as u32 }
    }

    pub(super) fn chunk(self, index: u32) -> Blob {
        let id = blake3::hash([self.seed.to_le_bytes(), u64::from(index).to_le_bytes()].as_flattened());
        Blob::synthetic(BlobId(id.into()), (self.size - u64::from(index) * CHUNK as u64).min(CHUNK as u64))
    }

    fn inline(self) -> Bytes {
        if self.parts() == 0 { self.metadata().envelope } else { Bytes::new() }
    }

    fn metadata(self) -> Metadata {
        Metadata {
            size: self.size,
            envelope: Bytes::copy_from_slice(&self.seed.to_le_bytes()),
            ..Metadata::default()
        }
    }

    /// What a right download returns.
    pub(super) fn digest(self) -> BlobId {
        (0..self.parts())
            .fold(Blob::from_bytes(self.inline()).id(), |digest, index| chained(digest, &self.chunk(index)))
    }
}

fn chained(digest: BlobId, chunk: &Blob) -> BlobId {
    BlobId(blake3::keyed_hash(&digest.0, &chunk.id().0).into())
}

/// An upload of several chunks, or a download.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Request {
    content: Content,
    object: u64,
    /// The numbers of parts that were begun, and that are done.
    begun: u32,
    done: u32,
    /// Of a download: the next parts, and a hash of what it has read.
    parts: VecDeque<Part>,
    digest: Option<BlobId>,
}

impl Request {
    /// The commands that follow on a reply, or the reply for the client.
    fn advance(&mut self, reply: Reply) -> Result<Vec<Command>, Reply> {
        match reply {
            Reply::Answer(Answer::Upload(id, _)) => self.object = id,
            Reply::Answer(Answer::Done) => self.done += 1,
            Reply::Answer(Answer::File(file, parts)) => {
                let seed = file.metadata.envelope.first_chunk().copied().map_or(0, u64::from_le_bytes);
                (self.content, self.object) = (Content { seed, size: file.metadata.size }, file.object);
                (self.parts, self.digest) = (parts.into(), Some(Blob::from_bytes(file.inline.clone()).id()));
            }
            Reply::Answer(Answer::Parts(parts)) if parts.is_empty() => {
                return Err(Reply::Refused(FileError::Unreadable));
            }
            Reply::Answer(Answer::Parts(parts)) => self.parts = parts.into(),
            Reply::Chunk(chunk) => {
                (self.done, self.digest) = (self.done + 1, self.digest.map(|digest| chained(digest, &chunk)))
            }
            reply => return Err(reply),
        }
        let (content, upload) = (self.content, self.object);
        Ok(match (self.digest, self.done == content.parts()) {
            (Some(digest), true) => return Err(Reply::Downloaded(content.seed, digest)),
            (Some(_), false) => vec![
                self.parts
                    .pop_front()
                    .map_or(Query::Parts(self.object, self.done).into(), |part| Command::Read(part.chunk)),
            ],
            (None, true) => vec![
                Entry::Finish { upload, condition: Condition::None, metadata: content.metadata() }.into(),
            ],
            (None, false) => {
                let until = content.parts().min(self.done + WINDOW);
                let write = |index| {
                    let blob = content.chunk(index);
                    let entry = Entry::Append {
                        upload,
                        index,
                        size: blob.length() as u32,
                        checksum: Bytes::new(),
                        chunk: None,
                    };
                    Command::Write(Box::new(entry), blob)
                };
                (std::mem::replace(&mut self.begun, until)..until).map(write).collect()
            }
        })
    }
}

impl Files {
    pub(super) fn upload(&mut self, id: CommandId, name: String, seed: u64, size: u64, cx: &mut Cx<'_>) {
        let content = Content { seed, size };
        let (condition, metadata) = (Condition::None, content.metadata());
        let command = if size > CHUNK as u64 {
            Entry::Begin { name, condition, metadata, tag: None }.into()
        } else {
            let entry = Entry::Put { name, condition, metadata, inline: content.inline(), chunk: None };
            if content.parts() == 0 {
                entry.into()
            } else {
                Command::Write(Box::new(entry), content.chunk(0))
            }
        };
        self.requests.insert(id, Request { content, ..Request::default() });
        self.run(Waiter::Request(id), command, cx);
    }

    pub(super) fn download(&mut self, id: CommandId, name: String, cx: &mut Cx<'_>) {
        self.requests.insert(id, Request::default());
        self.run(Waiter::Request(id), Query::Open(name).into(), cx);
    }

    pub(super) fn continue_request(&mut self, id: CommandId, reply: Reply, cx: &mut Cx<'_>) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        match request.advance(reply) {
            Ok(commands) => {
                commands.into_iter().for_each(|command| self.run(Waiter::Request(id), command, cx))
            }
            Err(reply) => {
                self.requests.remove(&id);
                cx.reply_now(id, reply);
            }
        }
    }
}
