//! Uploads and downloads of simulated files. They give the node the same commands as the HTTP API of a real node does.

use std::collections::VecDeque;

use bytes::Bytes;
use seedbed_contract::users::{Grant, Level};
use seedbed_contract::{Blob, BlobId, CommandId, Dice};
use serde::Serialize;

use super::assembly::Assembly;
use super::content::{Content, Keyed, NOTHING, PartNumber, chained};
use crate::chunking::Sealer;
use crate::gateway::transfers::Direction;
use crate::node::Waiter;
use crate::{
    Answer, CHUNK, Command, Condition, Config, Cx, Entry, FileError, Files, FirstSegment, NAME, ObjectAnswer,
    ObjectQuery, Part, Query, Reply,
};

/// The chunks of an upload that are on their way at the same time.
const WINDOW: u32 = 4;
/// The same on fast links to distant nodes, where most of them wait for round trips.
const FAR_WINDOW: u32 = 12;
/// Smaller chunks fill a window by their bytes, up to this number.
const SMALL_CHUNKS_MAX: u32 = 64;
const UNREADABLE: Reply = Reply::Refused(FileError::Unreadable);

/// An upload of several chunks, or a download.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Request {
    file: Keyed,
    object: u64,
    /// The numbers of chunks that were begun, and that are done.
    begun: u32,
    done: u32,
    /// Of a download: the next parts, and a hash of what it has read.
    parts: VecDeque<Part>,
    digest: Option<BlobId>,
    /// The `checksum` of the part that it reads. It follows from the catalogue, so digests leave it out.
    #[serde(skip)]
    checksum: Bytes,
    /// Of an upload whose chunks get descriptors.
    #[serde(skip_serializing_if = "Option::is_none")]
    sealer: Option<Box<Sealer>>,
    /// Of the download of a multipart object: the segment that it reads.
    #[serde(skip_serializing_if = "Option::is_none")]
    segment: Option<Reading>,
    /// Of a multipart upload, which has no use for the other fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    assembly: Option<Box<Assembly>>,
}

/// A segment, with the numbers of its first chunk and of the one after its last.
#[derive(Clone, Copy, Debug, Default, Serialize)]
struct Reading {
    object: u64,
    first: u32,
    end: u32,
}

impl Request {
    /// Takes the reply to one of its commands. An error is the reply for the client.
    fn take(&mut self, reply: Reply, config: &Config) -> Result<(), Reply> {
        match reply {
            Reply::Answer(Answer::Upload(id, upload)) => {
                self.object = id;
                self.sealer = self.file.sealer(&upload.name, id, config);
            }
            Reply::Answer(Answer::Done) => self.done += 1,
            Reply::Answer(Answer::File(file, parts)) => {
                self.file = Keyed::of(&file.metadata, config).ok_or(UNREADABLE)?;
                (self.object, self.parts, self.digest) = (file.object, parts.into(), Some(NOTHING));
                if self.file.content.chunks() == 0 {
                    self.read(Blob::from_bytes(file.inline.clone()))?;
                } else if self.parts.is_empty() {
                    self.segment = Some(Reading::default());
                }
            }
            Reply::Answer(Answer::Object(ObjectAnswer::Segments(segments))) => {
                let segment = &segments.first().ok_or(UNREADABLE)?.segment;
                let content = &self.file.content;
                let end = content.chunks_until(content.offset(self.done) + segment.size);
                self.segment = Some(Reading { object: segment.object, first: self.done, end });
            }
            Reply::Answer(Answer::Parts(parts)) if parts.is_empty() => return Err(UNREADABLE),
            Reply::Answer(Answer::Parts(parts)) => self.parts = parts.into(),
            Reply::Chunk(chunk) => {
                self.read(chunk)?;
                self.done += 1;
            }
            reply => return Err(reply),
        }
        Ok(())
    }

    fn read(&mut self, sealed: Blob) -> Result<(), Reply> {
        let in_upload = self.done - self.segment.map_or(0, |segment| segment.first);
        let number = PartNumber { in_file: self.done, in_upload };
        let part = self.file.open(number, &self.checksum, sealed).ok_or(UNREADABLE)?;
        self.digest = self.digest.map(|digest| chained(digest, &part));
        Ok(())
    }

    fn next_read(&mut self) -> Command {
        match (self.parts.pop_front(), self.segment) {
            (Some(part), _) => {
                self.checksum = part.checksum;
                Command::Read(part.chunk)
            }
            (None, None) => Query::Parts(self.object, self.done).into(),
            (None, Some(segment)) if self.done < segment.end => {
                Query::Parts(segment.object, self.done - segment.first).into()
            }
            (None, Some(_)) => {
                let first = FirstSegment::Containing(self.file.content.offset(self.done));
                ObjectQuery::Segments { multipart: self.object, first, limit: 1 }.into()
            }
        }
    }

    /// The next commands, or the reply for the client.
    fn advance(&mut self, window: u32, dice: &mut Dice<'_>) -> Result<Vec<Command>, Reply> {
        let file = &self.file;
        let upload = self.object;
        Ok(match (self.digest, self.done == file.content.chunks()) {
            (Some(digest), true) => return Err(Reply::Downloaded(file.content.seed, digest)),
            (Some(_), false) => vec![self.next_read()],
            (None, true) => {
                let metadata = file.metadata(dice);
                vec![Entry::Finish { upload, condition: Condition::None, metadata }.into()]
            }
            (None, false) => {
                let window = SMALL_CHUNKS_MAX.min(window.saturating_mul(file.content.chunks_per_mebibyte()));
                let until = file.content.chunks().min(self.done + window).max(self.begun);
                let indexes = std::mem::replace(&mut self.begun, until)..until;
                let append = |index| {
                    let number = PartNumber { in_file: index, in_upload: index };
                    file.append(upload, number, self.sealer.as_deref_mut(), dice)
                };
                indexes.map(append).collect::<Result<_, _>>().map_err(Reply::Refused)?
            }
        })
    }
}

impl Files {
    pub(crate) fn upload(&mut self, id: CommandId, name: String, content: Content, cx: &mut Cx<'_>) {
        let chunks = content.chunks();
        let size = content.size;
        let mut file = Keyed::new(content, &self.config, &mut cx.dice);
        // This changes the key, so it comes before the envelope.
        let shared = if chunks == 1 { file.seal_single_chunk(&name, &self.config) } else { None };
        let (condition, metadata) = (Condition::None, file.metadata(&mut cx.dice));
        let command = if chunks > 1 {
            Entry::Begin { name, condition, metadata, tag: None }.into()
        } else {
            let put = |inline| Entry::Put { name, condition, metadata, inline, chunk: None };
            let blob = shared.unwrap_or_else(|| file.sealed(0, &mut cx.dice));
            match chunks {
                0 => put(blob.into_bytes().unwrap_or_default()).into(),
                _ => Command::Write(Box::new(put(Bytes::new())), blob),
            }
        };
        self.requests.insert(id, Request { file, ..Request::default() });
        let bytes = size.min(u64::from(chunks.min(WINDOW)) * CHUNK as u64);
        self.await_turn(id, bytes, command, cx);
    }

    pub(crate) fn upload_in_parts(&mut self, id: CommandId, name: String, content: Content, cx: &mut Cx<'_>) {
        if content.chunks() == 0 {
            return self.upload(id, name, content, cx);
        }
        let bytes = content.size.min(CHUNK as u64);
        let (assembly, command) = Assembly::begin(name, Keyed::new(content, &self.config, &mut cx.dice));
        self.requests.insert(id, Request { assembly: Some(Box::new(assembly)), ..Request::default() });
        self.await_turn(id, bytes, command, cx);
    }

    /// Without a grant, the administrator asks.
    pub(crate) fn download(&mut self, id: CommandId, name: String, grant: Option<Grant>, cx: &mut Cx<'_>) {
        if grant.is_some_and(|grant| !grant.allows(NAME, Level::Read, &name)) {
            return cx.reply_now(id, Reply::Forbidden);
        }
        self.requests.insert(id, Request::default());
        self.run(Waiter::Request(id), Query::Open(name).into(), cx);
    }

    pub(crate) fn continue_request(&mut self, id: CommandId, reply: Reply, cx: &mut Cx<'_>) {
        let Some(request) = self.requests.get_mut(&id) else { return };
        let next = match &mut request.assembly {
            Some(assembly) => {
                assembly.advance(reply, &self.config, &mut cx.dice).map(|command| vec![command])
            }
            None => request.take(reply, &self.config).and_then(|()| {
                let left = request.file.content.chunks().saturating_sub(request.done);
                self.turns.shorten(id, u64::from(left) * CHUNK as u64);
                let mut channels = self.transfers.awaited(cx.me, Direction::Store, cx.now);
                let is_far = channels.any(|channel| channel.pace.bytes_on_wire() > 0);
                request.advance(if is_far { FAR_WINDOW } else { WINDOW }, &mut cx.dice)
            }),
        };
        match next {
            Ok(commands) => {
                for command in commands {
                    self.run(Waiter::Request(id), command, cx);
                }
            }
            Err(reply) => {
                let unfinished = (request.begun > request.done).then_some(request.object);
                self.requests.remove(&id);
                self.turns.end(id);
                if let Some(upload) = unfinished {
                    self.fail_upload(upload, &FileError::NoUpload, cx);
                }
                cx.reply_now(id, reply);
            }
        }
    }
}
