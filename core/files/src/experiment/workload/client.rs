//! Uploads of simulated files. They give the node the same commands as the HTTP API of a real node does.

use bytes::Bytes;
use seedbed_contract::{CommandId, Dice};
use serde::Serialize;

use super::assembly::Assembly;
use super::content::{Content, Keyed, PartNumber};
use crate::chunking::Sealer;
use crate::gateway::transfers::Direction;
use crate::node::Waiter;
use crate::{Answer, CHUNK, Command, Condition, Config, Cx, Entry, FileError, Files, Reply};

/// The chunks of an upload that are on their way at the same time.
const WINDOW: u32 = 4;
/// The same on fast links to distant nodes, where most of them wait for round trips.
const FAR_WINDOW: u32 = 12;
/// Smaller chunks fill a window by their bytes, up to this number.
const SMALL_CHUNKS_MAX: u32 = 64;

/// An upload.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Request {
    file: Keyed,
    object: u64,
    /// The numbers of chunks that were begun, and that are done.
    begun: u32,
    done: u32,
    /// Of an upload whose chunks get descriptors.
    #[serde(skip_serializing_if = "Option::is_none")]
    sealer: Option<Box<Sealer>>,
    /// Of a multipart upload, which has no use for the other fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    assembly: Option<Box<Assembly>>,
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
            reply => return Err(reply),
        }
        Ok(())
    }

    /// The next commands, or the reply for the client.
    fn advance(&mut self, window: u32, dice: &mut Dice<'_>) -> Result<Vec<Command>, Reply> {
        let file = &self.file;
        let upload = self.object;
        if self.done == file.content.chunks() {
            let metadata = file.metadata(dice);
            return Ok(vec![Entry::Finish { upload, condition: Condition::None, metadata }.into()]);
        }
        let window = SMALL_CHUNKS_MAX.min(window.saturating_mul(file.content.chunks_per_mebibyte()));
        let until = file.content.chunks().min(self.done + window).max(self.begun);
        let indexes = std::mem::replace(&mut self.begun, until)..until;
        let append = |index| {
            let number = PartNumber { in_file: index, in_upload: index };
            file.append(upload, number, self.sealer.as_deref_mut(), dice)
        };
        indexes.map(append).collect::<Result<_, _>>().map_err(Reply::Refused)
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
