//! Reads a range of a file, several chunks ahead.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Instant;

use axum::body::Body;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use seedbed_core_files::cipher::Purpose;
use seedbed_core_files::{
    Answer, Command, File, FileError, FirstSegment, ObjectAnswer, ObjectQuery, Part, PlacedSegment, Reply,
};
use seedbed_transport::http::Problem;
use tokio::task::JoinHandle;

use super::crypto::{Key, wrong_key};
use super::parts::{Page, PartList, PlacedPart, parts_from};
use super::window::{READS, Slot};
use super::{Api, TransferError, ask, compute, internal, problem, refusal};

/// A range of a file that is being read.
pub(crate) struct Reader {
    api: Api,
    key: Key,
    /// See [`File::object`].
    object: u64,
    /// The sealed content, if the catalogue holds it.
    inline: Bytes,
    /// What is not asked for yet, and its first parts.
    range: Range<u64>,
    page: Page,
    /// The stretch with these parts. It is empty before the first segment of a multipart object.
    stretch: Stretch,
    reading: VecDeque<Reading>,
    /// The weight of their slots.
    under_way: usize,
}

/// A whole file or one segment: bytes that are cut into chunks from their start on.
#[derive(Default)]
struct Stretch {
    object: u64,
    bytes: Range<u64>,
}

/// A chunk on its way.
struct Reading {
    task: JoinHandle<Result<Bytes, Problem>>,
    slot: Slot,
}

impl Reader {
    /// Begins with a file and its first parts, as [`Query::Open`] returns them.
    pub(crate) fn new(api: Api, key: Key, file: &File, parts: Vec<Part>, range: Range<u64>) -> Self {
        let stretch = match parts.is_empty() {
            true => Stretch::default(),
            false => Stretch { object: file.object, bytes: 0..file.metadata.size },
        };
        let (page, inline) = (Page::new(0, parts), file.inline.clone());
        Self { page, inline, stretch, ..Self::empty(api, key, file.object, range) }
    }

    /// Reads parts that may not be a file yet.
    pub(crate) fn of_parts(api: Api, list: PartList, range: Range<u64>) -> Self {
        let stretch = Stretch { object: list.object, bytes: 0..list.size };
        Self { stretch, ..Self::empty(api, list.key, list.object, range) }
    }

    fn empty(api: Api, key: Key, object: u64, range: Range<u64>) -> Self {
        Self {
            api,
            key,
            object,
            inline: Bytes::new(),
            range,
            page: Page::default(),
            stretch: Stretch::default(),
            reading: VecDeque::new(),
            under_way: 0,
        }
    }

    /// All bytes of a short range.
    pub(crate) async fn into_vec(mut self) -> Result<Vec<u8>, Problem> {
        let mut all = Vec::new();
        while let Some(bytes) = self.next().await? {
            all.extend_from_slice(&bytes);
        }
        Ok(all)
    }

    /// If the first chunk fails, the status tells. A later failure ends the connection before the announced length.
    pub(crate) async fn into_body(mut self) -> Result<Body, TransferError> {
        self.admit().await?;
        let first = self.next().await?.unwrap_or_default();
        if self.range.is_empty() && self.reading.is_empty() {
            return Ok(first.into());
        }
        let rest = stream::try_unfold(self, |mut reader| async move {
            reader
                .next()
                .await
                .map(|bytes| bytes.map(|bytes| (bytes, reader)))
                .map_err(|problem| problem.detail)
        });
        Ok(Body::from_stream(stream::iter([Ok(first)]).chain(rest)))
    }

    /// Refuses a download for which the node has no bandwidth. A later range continues one that was admitted.
    async fn admit(&self) -> Result<(), TransferError> {
        if self.range.start == 0
            && READS.may_be_congested()
            && let Some(first) = self.page.parts.front().map(|part| part.chunk.id)
            && !self.api.inspect(move |node| node.admits_download(first)).await?
        {
            return Err(TransferError::Busy);
        }
        Ok(())
    }

    /// The next bytes, at most one chunk of them.
    pub(crate) async fn next(&mut self) -> Result<Option<Bytes>, Problem> {
        if !self.inline.is_empty() {
            let content = self.key.open(Purpose::Part(0), std::mem::take(&mut self.inline))?;
            return cut(&content, &std::mem::take(&mut self.range)).map(Some);
        }
        while !self.range.is_empty() {
            let part = self.next_part().await?;
            let length = (part.bytes.end - part.bytes.start) as usize;
            let Some(slot) = READS.slot(length, self.under_way) else { break };
            self.under_way += slot.weight();
            let task = self.ask_for_chunk(part);
            self.reading.push_back(Reading { task, slot });
        }
        let Some(mut reading) = self.reading.pop_front() else { return Ok(None) };
        self.under_way -= reading.slot.weight();
        (&mut reading.task).await.map_err(internal)?.map(Some)
    }

    /// The part with the first byte of the range. It stays the first one of the page.
    async fn next_part(&mut self) -> Result<PlacedPart, Problem> {
        if !self.stretch.bytes.contains(&self.range.start) {
            self.stretch = self.segment_at(self.range.start).await?;
            self.page = Page::default();
        }
        let Stretch { object, ref bytes } = self.stretch;
        let list = PartList { object, key: self.key, size: bytes.end - bytes.start };
        let offset = self.range.start - bytes.start;
        if self.page.parts.is_empty() && self.page.first > 0 {
            self.page.parts = parts_from(&self.api, object, self.page.first).await?.into();
        }
        if let Some(part) = self.page.front(list)?.filter(|part| part.bytes.contains(&offset)) {
            return Ok(part);
        }
        self.page.skip_to(list, offset)?;
        if self.page.parts.is_empty() {
            self.page = list.seek(&self.api, offset).await?;
        }
        let part = self.page.front(list)?.filter(|part| part.bytes.contains(&offset));
        part.ok_or_else(|| internal("the stored parts do not fit together"))
    }

    /// Takes the bytes of the next part off the range.
    fn ask_for_chunk(&mut self, part: PlacedPart) -> JoinHandle<Result<Bytes, Problem>> {
        let PlacedPart { index, bytes, format, chunk } = part;
        let part_start = self.stretch.bytes.start + bytes.start;
        let end = self.range.end.min(self.stretch.bytes.start + bytes.end);
        let wanted = self.range.start - part_start..end - part_start;
        self.range.start = end;
        self.page.skip(1);
        let (api, key) = (self.api.clone(), self.key);
        tokio::spawn(async move {
            let began = Instant::now();
            let sealed = match api.ask_transfer(Command::Read(chunk)).await? {
                Reply::Chunk(blob) => blob.into_bytes().unwrap_or_default(),
                other => return Err(refusal(other)),
            };
            READS.adapt(began);
            let content =
                compute(sealed.len(), move || format.open(&key.0, index, sealed).ok_or_else(wrong_key));
            cut(&content.await?, &wanted)
        })
    }

    async fn segment_at(&self, offset: u64) -> Result<Stretch, Problem> {
        let query = ObjectQuery::Segments {
            multipart: self.object,
            first: FirstSegment::Containing(offset),
            limit: 1,
        };
        let Answer::Object(ObjectAnswer::Segments(found)) = ask(&self.api, query).await? else {
            return Err(Problem::unexpected_reply());
        };
        let placed = found.first().ok_or_else(|| problem(FileError::NoFile))?;
        Ok(Stretch { object: placed.segment.object, bytes: placed.start..placed.start + placed.segment.size })
    }
}

fn cut(bytes: &Bytes, range: &Range<u64>) -> Result<Bytes, Problem> {
    let part = bytes.get(range.start as usize..range.end as usize);
    part.map(|part| bytes.slice_ref(part)).ok_or_else(|| internal("a chunk is too short"))
}

/// The segments of a multipart upload, or of the object that it has become.
pub(crate) async fn all_segments(api: &Api, multipart: u64) -> Result<Vec<PlacedSegment>, Problem> {
    let mut all: Vec<PlacedSegment> = Vec::new();
    loop {
        let first = FirstSegment::After(all.last().map_or(0, |last| last.number));
        match ask(api, ObjectQuery::Segments { multipart, first, limit: u32::MAX }).await? {
            Answer::Object(ObjectAnswer::Segments(page)) if page.is_empty() => return Ok(all),
            Answer::Object(ObjectAnswer::Segments(page)) => all.extend(page),
            _ => return Err(Problem::unexpected_reply()),
        }
    }
}
