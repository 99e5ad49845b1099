//! The download of a simulated file. It reads ahead within the same [`Window`] as the HTTP API of a real node.

use std::collections::VecDeque;

use bytes::Bytes;
use seedbed_contract::users::{Grant, Level};
use seedbed_contract::{Blob, BlobId, CommandId, Time};
use serde::Serialize;

use super::content::{Keyed, NOTHING, PartNumber, chained};
use crate::gateway::window::{Slot, Window};
use crate::node::Waiter;
use crate::{
    Answer, Command, Config, Cx, FileError, Files, FirstSegment, NAME, ObjectAnswer, ObjectQuery, Part,
    Query, Reply,
};

const UNREADABLE: Reply = Reply::Refused(FileError::Unreadable);

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Download {
    file: Keyed,
    object: u64,
    /// The whole file, or the segment of a multipart object that has the next chunk.
    stretch: Stretch,
    /// The number of chunks that were asked for, and the parts that follow them.
    begun: u32,
    parts: VecDeque<Part>,
    awaits_catalogue: bool,
    /// In the order of the file. A chunk keeps its slot until all before it have arrived.
    reading: VecDeque<Reading>,
    /// The weight of their slots.
    under_way: usize,
    /// A hash of the chunks before them.
    digest: BlobId,
}

/// An object, with the numbers in the file of its first chunk and of the one after its last.
#[derive(Clone, Copy, Debug, Default, Serialize)]
struct Stretch {
    object: u64,
    first: u32,
    end: u32,
}

#[derive(Clone, Debug, Serialize)]
struct Reading {
    number: PartNumber,
    part: Part,
    slot: Slot,
    began: Time,
    sealed: Option<Blob>,
}

impl Download {
    fn new() -> Self {
        Self {
            file: Keyed::default(),
            object: 0,
            stretch: Stretch::default(),
            begun: 0,
            parts: VecDeque::new(),
            awaits_catalogue: true,
            reading: VecDeque::new(),
            under_way: 0,
            digest: NOTHING,
        }
    }

    /// An error is the reply for the client, here and below.
    fn on_answer(&mut self, answer: Answer, config: &Config) -> Result<(), Reply> {
        self.awaits_catalogue = false;
        match answer {
            Answer::File(file, parts) => {
                self.file = Keyed::of(&file.metadata, config).ok_or(UNREADABLE)?;
                self.object = file.object;
                self.parts = parts.into();
                let chunks = self.file.content.chunks();
                if chunks == 0 {
                    self.deliver(
                        PartNumber { in_file: 0, in_upload: 0 },
                        &Bytes::new(),
                        Blob::from_bytes(file.inline.clone()),
                    )?;
                } else if !self.parts.is_empty() {
                    self.stretch = Stretch { object: file.object, first: 0, end: chunks };
                }
            }
            Answer::Object(ObjectAnswer::Segments(segments)) => {
                let segment = &segments.first().ok_or(UNREADABLE)?.segment;
                let content = &self.file.content;
                let end = content.chunks_until(content.offset(self.begun) + segment.size);
                self.stretch = Stretch { object: segment.object, first: self.begun, end };
            }
            Answer::Parts(parts) if !parts.is_empty() => self.parts = parts.into(),
            _ => return Err(UNREADABLE),
        }
        Ok(())
    }

    fn on_chunk(&mut self, sealed: Blob, window: &mut Window, now: Time) -> Result<(), Reply> {
        // A file may have the same chunk twice. Each read of it gets a reply.
        let mut awaited = self.reading.iter_mut().filter(|reading| reading.sealed.is_none());
        let reading = awaited.find(|reading| reading.part.chunk.id == sealed.id()).ok_or(UNREADABLE)?;
        reading.sealed = Some(sealed);
        window.adapt(now.since(reading.began));
        while let Some(Reading { number, part, slot, sealed: Some(sealed), .. }) =
            self.reading.pop_front_if(|first| first.sealed.is_some())
        {
            window.release(slot);
            self.under_way -= slot.weight;
            self.deliver(number, &part.checksum, sealed)?;
        }
        Ok(())
    }

    fn deliver(&mut self, number: PartNumber, checksum: &Bytes, sealed: Blob) -> Result<(), Reply> {
        self.digest = chained(self.digest, &self.file.open(number, checksum, sealed).ok_or(UNREADABLE)?);
        Ok(())
    }

    /// The next commands.
    fn advance(&mut self, window: &mut Window, now: Time) -> Result<Vec<Command>, Reply> {
        let content = &self.file.content;
        if self.begun == content.chunks() && self.reading.is_empty() {
            return Err(Reply::Downloaded(content.seed, self.digest));
        }
        let mut commands = Vec::new();
        while self.begun < content.chunks() && !self.awaits_catalogue {
            let Some(part) = self.parts.pop_front() else {
                self.awaits_catalogue = true;
                commands.push(self.next_question());
                break;
            };
            let length = content.offset(self.begun + 1) - content.offset(self.begun);
            let Some(slot) = window.slot(length as usize, self.under_way) else {
                self.parts.push_front(part);
                break;
            };
            commands.push(Command::Read(part.chunk.clone()));
            let number = PartNumber { in_file: self.begun, in_upload: self.begun - self.stretch.first };
            self.reading.push_back(Reading { number, part, slot, began: now, sealed: None });
            self.under_way += slot.weight;
            self.begun += 1;
        }
        Ok(commands)
    }

    /// Asks for the next parts, or for the segment that has them.
    fn next_question(&self) -> Command {
        if self.begun < self.stretch.end {
            return Query::Parts(self.stretch.object, self.begun - self.stretch.first).into();
        }
        let first = FirstSegment::Containing(self.file.content.offset(self.begun));
        ObjectQuery::Segments { multipart: self.object, first, limit: 1 }.into()
    }
}

impl Files {
    /// Without a grant, the administrator asks.
    pub(crate) fn download(&mut self, id: CommandId, name: String, grant: Option<Grant>, cx: &mut Cx<'_>) {
        if grant.is_some_and(|grant| !grant.allows(NAME, Level::Read, &name)) {
            return cx.reply_now(id, Reply::Forbidden);
        }
        self.downloads.insert(id, Download::new());
        self.run(Waiter::Download(id), Query::Open(name).into(), cx);
    }

    pub(crate) fn continue_download(&mut self, id: CommandId, reply: Reply, cx: &mut Cx<'_>) {
        let Some(download) = self.downloads.get_mut(&id) else { return };
        let window = &mut self.read_window;
        let taken = match reply {
            Reply::Answer(answer) => download.on_answer(answer, &self.config),
            Reply::Chunk(sealed) => download.on_chunk(sealed, window, cx.now),
            refusal => Err(refusal),
        };
        match taken.and_then(|()| download.advance(window, cx.now)) {
            Ok(commands) => {
                commands.into_iter().for_each(|command| self.run(Waiter::Download(id), command, cx))
            }
            Err(reply) => {
                download.reading.iter().for_each(|reading| window.release(reading.slot));
                self.downloads.remove(&id);
                cx.reply_now(id, reply);
            }
        }
    }
}
