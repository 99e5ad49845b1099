//! The catalogue as the pages of a checkpoint. Summaries and indexes are rebuilt from them.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{BlobId, Page, Time};
use serde::{Deserialize, Serialize};

use super::chunks::Chunk;
use super::objects::{Objects, SegmentKey};
use super::{Bucket, Catalogue, Expiry, File, Multipart, PartKey, Rules, Segment, StoredPart, Upload};
use crate::{Holdings, Layout};

/// A page takes no further item once it has this many bytes.
pub(super) const PAGE: usize = 48 << 10;

/// A page is a list of items. Its first item is also its place.
#[derive(Deserialize, Serialize)]
pub(super) enum Item {
    Head { identity: u64, index: u64, now: Time, freed: Time, rules: Rules, layout: Layout },
    Quota(String, u64),
    File(Arc<str>, Arc<File>),
    Upload(u64, Upload),
    Part(PartKey, StoredPart),
    Chunk(BlobId, Chunk),
    Expiring(Expiry),
    Share(u64, super::shares::Shared),
    Bucket(Bucket),
    Multipart(u64, Multipart),
    Segment(SegmentKey, Segment),
    HeldUntil(Time),
}

/// The kinds of items, in the order in which a checkpoint has them.
#[derive(Clone, Copy, Default)]
enum Section {
    #[default]
    Head,
    Quotas,
    Files,
    Uploads,
    Parts,
    Chunks,
    Expiring,
    Shares,
    Buckets,
    Multiparts,
    Segments,
    Hold,
}

/// Where a page begins: the section, and the first key in each section. The default of a key is the lowest one.
#[derive(Default)]
struct Start {
    section: Section,
    quota: String,
    file: Arc<str>,
    upload: u64,
    part: PartKey,
    chunk: [u8; 32],
    expiry: Expiry,
    share: u64,
    bucket: String,
    multipart: u64,
    segment: SegmentKey,
}

impl Start {
    fn at(first: Option<Item>) -> Self {
        let lowest = Self::default();
        match first {
            None | Some(Item::Head { .. }) => lowest,
            Some(Item::Quota(quota, _)) => Self { section: Section::Quotas, quota, ..lowest },
            Some(Item::File(file, _)) => Self { section: Section::Files, file, ..lowest },
            Some(Item::Upload(upload, _)) => Self { section: Section::Uploads, upload, ..lowest },
            Some(Item::Part(part, _)) => Self { section: Section::Parts, part, ..lowest },
            Some(Item::Chunk(BlobId(chunk), _)) => Self { section: Section::Chunks, chunk, ..lowest },
            Some(Item::Expiring(expiry)) => Self { section: Section::Expiring, expiry, ..lowest },
            Some(Item::Share(share, _)) => Self { section: Section::Shares, share, ..lowest },
            Some(Item::Bucket(Bucket { name: bucket, .. })) => {
                Self { section: Section::Buckets, bucket, ..lowest }
            }
            Some(Item::Multipart(multipart, _)) => Self { section: Section::Multiparts, multipart, ..lowest },
            Some(Item::Segment(segment, _)) => Self { section: Section::Segments, segment, ..lowest },
            Some(Item::HeldUntil(_)) => Self { section: Section::Hold, ..lowest },
        }
    }
}

impl Catalogue {
    /// All items from this one on.
    fn items(&self, first: Option<Item>) -> impl Iterator<Item = Item> {
        let Start { section, quota, file, upload, part, chunk, expiry, share, bucket, multipart, segment } =
            Start::at(first);
        let Objects { buckets, multiparts, segments } = &self.objects;
        let Self { identity, index, now, freed, rules, .. } = *self;
        let head =
            move || Item::Head { identity, index, now, freed, rules, layout: self.chunks.layout.clone() };
        // In the order of `Section`.
        let sections: [Box<dyn Iterator<Item = Item>>; 12] = [
            Box::new(std::iter::once_with(head)),
            Box::new(self.usage.limits.range(&quota).map(|(key, it)| Item::Quota(key.clone(), *it))),
            Box::new(self.files.range(&file).map(|(key, it)| Item::File(key.clone(), it.clone()))),
            Box::new(self.uploads.range(&upload).map(|(key, it)| Item::Upload(*key, it.clone()))),
            Box::new(self.parts.range(&part).map(|(key, it)| Item::Part(*key, it.clone()))),
            Box::new(self.chunks.all.range(&BlobId(chunk)).map(|(key, it)| Item::Chunk(*key, it.clone()))),
            Box::new(self.expiring.range(expiry..).map(|key| Item::Expiring(*key))),
            Box::new(self.shares.range(&share).map(|(key, it)| Item::Share(*key, it.clone()))),
            Box::new(buckets.range(&bucket).map(|(_, it)| Item::Bucket(it.clone()))),
            Box::new(multiparts.range(&multipart).map(|(key, it)| Item::Multipart(*key, it.clone()))),
            Box::new(segments.range(&segment).map(|(key, it)| Item::Segment(*key, it.clone()))),
            Box::new(self.held_until.map(Item::HeldUntil).into_iter()),
        ];
        sections.into_iter().skip(section as usize).flatten()
    }

    pub(super) fn encode_page(&self, place: &[u8]) -> Page {
        let mut items = self.items(postcard::from_bytes(place).ok());
        let mut bytes = Vec::new();
        while bytes.len() < PAGE
            && let Some(item) = items.next()
        {
            // Writing to memory fails only if there is none left.
            bytes = postcard::serialize_with_flavor(&item, bytes).unwrap_or_default();
        }
        let next = items.next().and_then(|item| postcard::to_vec(&item).ok());
        Page { bytes: bytes.into(), next: next.map(Bytes::from) }
    }

    pub(super) fn load_page(&mut self, mut page: &[u8]) -> Option<()> {
        while !page.is_empty() {
            let item;
            (item, page) = postcard::take_from_bytes(page).ok()?;
            self.load_item(item);
        }
        Some(())
    }

    pub(super) fn load_item(&mut self, item: Item) {
        match item {
            Item::Head { identity, index, now, freed, rules, mut layout } => {
                // The chunks that follow add up to the holdings again.
                for node in layout.nodes.values_mut() {
                    node.holdings = Holdings::default();
                }
                (self.identity, self.index, self.now, self.freed) = (identity, index, now, freed);
                (self.rules, self.chunks.layout) = (rules, layout);
            }
            Item::Quota(folder, limit) => _ = self.usage.limits.insert(folder, limit),
            Item::File(name, file) => _ = self.link(&name, Arc::unwrap_or_clone(file)),
            Item::Upload(id, upload) => {
                self.usage.add(&upload.name, upload.bytes);
                self.uploads.insert(id, upload);
            }
            Item::Part(key, part) => self.add_part(key, part),
            Item::Chunk(id, chunk) => self.chunks.insert(id, chunk),
            Item::Expiring(key) => _ = self.expiring.insert(key),
            Item::Share(id, share) => _ = self.shares.insert(id, share),
            Item::Bucket(bucket) => _ = self.objects.buckets.insert(bucket.name.clone(), bucket),
            Item::Multipart(id, multipart) => {
                self.usage.add(&multipart.name, multipart.metadata.size);
                self.objects.multiparts.insert(id, multipart);
            }
            Item::Segment(key, segment) => _ = self.objects.segments.insert(key, segment),
            Item::HeldUntil(time) => self.held_until = Some(time),
        }
    }
}
