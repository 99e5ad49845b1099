//! Multipart uploads.
//!
//! Each segment arrives as an upload of its own, and is attached once it is whole. So an attempt that breaks off never touches
//! the segment that it was to replace. Completion moves no data: the file takes the id of the multipart upload as its `object`,
//! and with it the segments.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::listing::LISTED_MAX;
use super::{
    Chosen, FirstSegment, MULTIPARTS_MAX, Multipart, ObjectError, PlacedSegment, SEGMENTS_MAX, Segment,
};
use crate::catalogue::Expiry;
use crate::{Answer, Catalogue, Condition, FILE_MAX, FileError, Flaw, Metadata, NodeState, StorageNode};

/// Which segment of which multipart upload. The segments of an upload are neighbours in this order.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(in crate::catalogue) struct SegmentKey {
    pub(in crate::catalogue) multipart: u64,
    number: u16,
}

impl Catalogue {
    pub(super) fn multipart(&self, id: u64) -> Result<&Multipart, FileError> {
        Ok(self.objects.multiparts.get(&id).ok_or(ObjectError::NoMultipart)?)
    }

    /// The segments of a multipart upload or of a file, in the order of their numbers.
    pub(in crate::catalogue) fn segments(&self, multipart: u64) -> impl Iterator<Item = (u16, &Segment)> {
        let segments = self.objects.segments.range(&SegmentKey { multipart, number: 0 });
        segments
            .map_while(move |(key, segment)| (key.multipart == multipart).then_some((key.number, segment)))
    }

    pub(super) fn list_segments(
        &self,
        multipart: u64,
        first: FirstSegment,
        limit: u32,
    ) -> Vec<PlacedSegment> {
        let (mut listed, mut start) = (Vec::new(), 0);
        for (before, (number, segment)) in self.segments(multipart).enumerate() {
            if listed.len() >= limit.min(LISTED_MAX) as usize {
                break;
            }
            let is_wanted = match first {
                FirstSegment::After(after) => number > after,
                FirstSegment::Containing(offset) => start + segment.size > offset,
                FirstSegment::Nth(nth) => before >= nth.into(),
            };
            if is_wanted {
                listed.push(PlacedSegment { number, start, segment: segment.clone() });
            }
            start += segment.size;
        }
        listed
    }

    pub(super) fn begin_multipart(&mut self, name: &str, metadata: &Metadata) -> Result<(), FileError> {
        self.check_object_name(name)?;
        // A client may count on its upload for hours, so a new one never pushes another one out.
        if self.objects.multiparts.len() >= MULTIPARTS_MAX {
            return Err(ObjectError::TooManyMultiparts.into());
        }
        let metadata = Metadata { size: 0, ..metadata.clone() };
        self.keep_multipart(self.index, Multipart { name: name.into(), metadata, expires: self.now });
        Ok(())
    }

    /// Lists a multipart upload, whose time begins anew.
    fn keep_multipart(&mut self, id: u64, multipart: Multipart) {
        let expires = self.now + self.rules.keep_uploads;
        self.usage.add(&multipart.name, multipart.metadata.size);
        self.expiring.insert(Expiry { at: expires, object: id });
        self.objects.multiparts.insert(id, Multipart { expires, ..multipart });
    }

    /// Takes a multipart upload off all lists. Its segments stay.
    fn take_multipart(&mut self, id: u64) -> Result<Multipart, FileError> {
        let multipart = self.objects.multiparts.remove(&id).ok_or(ObjectError::NoMultipart)?;
        self.usage.remove(&multipart.name, multipart.metadata.size);
        self.expiring.remove(&Expiry { at: multipart.expires, object: id });
        Ok(multipart)
    }

    pub(super) fn attach(&mut self, id: u64, number: u16, segment: &Segment) -> Result<(), FileError> {
        let name = &self.multipart(id)?.name;
        let upload = self.uploads.get(&segment.object).ok_or(FileError::NoUpload)?;
        if upload.name != *name || !(1..=SEGMENTS_MAX).contains(&number) {
            return Err(FileError::Invalid);
        }
        self.check_whole(segment.object, segment.size)?;
        self.take_stored(segment.object)?;
        let mut multipart = self.take_multipart(id)?;
        multipart.metadata.size += segment.size;
        let key = SegmentKey { multipart: id, number };
        multipart.metadata.size -= self.free_segment(key).map_or(0, |earlier| earlier.size);
        self.objects.segments.insert(key, segment.clone());
        self.keep_multipart(id, multipart);
        Ok(())
    }

    pub(super) fn complete(
        &mut self,
        id: u64,
        chosen: &[Chosen],
        condition: Condition,
        metadata: &Metadata,
    ) -> Result<Answer, FileError> {
        self.check_condition(&self.multipart(id)?.name, condition)?;
        let size = self.check_chosen(id, chosen)?;
        if size != metadata.size || size > FILE_MAX {
            return Err(FileError::Invalid);
        }
        let is_chosen = |number: &u16| chosen.binary_search_by_key(number, |chosen| chosen.number).is_ok();
        let unused = self.segments(id).map(|(number, _)| number).filter(|number| !is_chosen(number));
        for number in unused.collect::<Vec<_>>() {
            self.free_segment(SegmentKey { multipart: id, number });
        }
        let multipart = self.take_multipart(id)?;
        if self.parameters.flaw == Flaw::PartsExpire {
            self.expiring.insert(Expiry { at: multipart.expires, object: id });
        }
        let file = self.new_file(id, metadata, Bytes::new());
        Ok(self.link(&multipart.name, file))
    }

    /// Checks that the chosen segments are there and can be read. Returns their bytes.
    fn check_chosen(&self, multipart: u64, chosen: &[Chosen]) -> Result<u64, FileError> {
        if chosen.is_empty() || !chosen.is_sorted_by(|one, next| one.number < next.number) {
            return Err(FileError::Invalid);
        }
        let mut size = 0;
        for &Chosen { number, object } in chosen {
            let segment = self.objects.segments.get(&SegmentKey { multipart, number });
            size += segment.filter(|segment| segment.object == object).ok_or(ObjectError::WrongSegment)?.size;
        }
        // A node may have lost a chunk while the upload was idle.
        let objects = || chosen.iter().map(|chosen| chosen.object);
        if self.lacks_part(objects(), |node| node.state != NodeState::Out) {
            return Err(ObjectError::WrongSegment.into());
        }
        if self.lacks_part(objects(), StorageNode::is_good) {
            return Err(FileError::TooFewNodes);
        }
        Ok(size)
    }

    pub(in crate::catalogue) fn abort_multipart(&mut self, id: u64) -> Result<(), FileError> {
        self.take_multipart(id)?;
        self.expiring.insert(Expiry { at: self.now, object: id });
        Ok(())
    }

    /// Removes a segment, and lists its parts as due.
    fn free_segment(&mut self, key: SegmentKey) -> Option<Segment> {
        let segment = self.objects.segments.remove(&key)?;
        self.expiring.insert(Expiry { at: self.now, object: segment.object });
        Some(segment)
    }

    /// Frees the segments of an object. They go in one step, because a late download would otherwise find the remaining ones at
    /// wrong offsets. Their parts go bit by bit.
    pub(in crate::catalogue) fn free_segments(&mut self, multipart: u64) {
        for number in self.segments(multipart).map(|(number, _)| number).collect::<Vec<_>>() {
            self.free_segment(SegmentKey { multipart, number });
        }
    }
}
