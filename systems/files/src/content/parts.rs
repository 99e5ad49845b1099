//! Finds the parts of a file by their offsets, whatever has cut it.

use std::collections::VecDeque;
use std::ops::Range;

use seedbed_core_files::{Answer, CHUNK, FileError, Location, Part, PartFormat, Query};
use seedbed_transport::http::Problem;

use super::crypto::{Key, wrong_key};
use super::{Api, ask, problem};

/// A query begins N parts before the one that a search expects. That is half a page.
const MARGIN: u64 = 128;

/// A part whose `checksum` is opened.
pub(crate) struct PlacedPart {
    pub(crate) index: u32,
    /// Its bytes in its file or segment.
    pub(crate) bytes: Range<u64>,
    pub(crate) format: PartFormat,
    pub(crate) chunk: Location,
}

/// The parts of a whole file, an upload or one segment.
#[derive(Clone, Copy)]
pub(crate) struct PartList {
    pub(crate) object: u64,
    pub(crate) key: Key,
    /// The bytes that all parts have, once they are there.
    pub(crate) size: u64,
}

/// The next consecutive parts of an object. There are none at its end or at a gap, and if it is gone.
pub(crate) async fn parts_from(api: &Api, object: u64, first: u32) -> Result<Vec<Part>, Problem> {
    match ask(api, Query::Parts(object, first)).await? {
        Answer::Parts(parts) => Ok(parts),
        _ => Err(Problem::unexpected_reply()),
    }
}

impl PartList {
    pub(crate) fn place(self, index: u32, part: Part) -> Result<PlacedPart, Problem> {
        let format = PartFormat::of(&self.key.0, index, &part.checksum).ok_or_else(wrong_key)?;
        let start = format.offset(index);
        Ok(PlacedPart {
            index,
            bytes: start..start + format.length(index, self.size),
            format,
            chunk: part.chunk,
        })
    }

    /// See [`parts_from`].
    pub(crate) async fn page(self, api: &Api, first: u32) -> Result<Vec<PlacedPart>, Problem> {
        let parts = parts_from(api, self.object, first).await?;
        parts.into_iter().zip(first..).map(|(part, index)| self.place(index, part)).collect()
    }

    /// Consecutive parts, the first of which has the byte at this offset.
    pub(crate) async fn seek(self, api: &Api, offset: u64) -> Result<Page, Problem> {
        // The part has a number from `low` on, and below `high`. If all chunks have the greatest length, it is `low` itself.
        let mut low = offset / CHUNK as u64;
        let mut high = None;
        let mut next = low;
        loop {
            let first = u32::try_from(next).unwrap_or(u32::MAX);
            let mut page = Page::new(first, parts_from(api, self.object, first).await?);
            let count = page.parts.len() as u64;
            let expected = match page.bytes(self)? {
                Some(bytes) if bytes.contains(&offset) => {
                    page.skip_to(self, offset)?;
                    return Ok(page);
                }
                Some(bytes) if bytes.end <= offset => {
                    low = next + count;
                    low + (offset - bytes.end) * count / (bytes.end - bytes.start).max(1)
                }
                _ => *high.insert(next),
            };
            // The mean length of chunks leads the search until it has gone too far. Then it bisects.
            let middle = match high {
                Some(high) if high <= low => return Err(problem(FileError::NoFile)),
                Some(high) => low.midpoint(high),
                None => expected,
            };
            next = middle.saturating_sub(MARGIN).max(low);
        }
    }
}

/// Consecutive parts. Only those that are needed are opened.
#[derive(Default)]
pub(crate) struct Page {
    /// The number of the first one.
    pub(crate) first: u32,
    pub(crate) parts: VecDeque<Part>,
}

impl Page {
    pub(crate) fn new(first: u32, parts: Vec<Part>) -> Self {
        Self { first, parts: parts.into() }
    }

    fn nth(&self, list: PartList, nth: usize) -> Result<Option<PlacedPart>, Problem> {
        self.parts.get(nth).map(|part| list.place(self.first + nth as u32, part.clone())).transpose()
    }

    pub(crate) fn front(&self, list: PartList) -> Result<Option<PlacedPart>, Problem> {
        self.nth(list, 0)
    }

    /// The bytes in all its parts; none if it has no parts.
    pub(crate) fn bytes(&self, list: PartList) -> Result<Option<Range<u64>>, Problem> {
        let last = self.nth(list, self.parts.len().saturating_sub(1))?;
        Ok(self.front(list)?.zip(last).map(|(first, last)| first.bytes.start..last.bytes.end))
    }

    /// Drops the parts that end at this offset or before it.
    pub(crate) fn skip_to(&mut self, list: PartList, offset: u64) -> Result<(), Problem> {
        let mut candidates = 0..self.parts.len();
        while !candidates.is_empty() {
            let middle = candidates.start.midpoint(candidates.end);
            if self.nth(list, middle)?.is_some_and(|part| part.bytes.end <= offset) {
                candidates.start = middle + 1;
            } else {
                candidates.end = middle;
            }
        }
        self.skip(candidates.start);
        Ok(())
    }

    pub(crate) fn skip(&mut self, count: usize) {
        self.parts.drain(..count);
        self.first += count as u32;
    }
}
