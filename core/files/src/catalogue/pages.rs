//! The catalogue as the pages of a checkpoint. Summaries and indexes are rebuilt from them.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::{BlobId, Page, Time};
use serde::{Deserialize, Serialize};

use super::chunks::Chunk;
use super::{Catalogue, File, Rules, Upload};
use crate::{Holdings, Layout};

const PAGE: usize = 48 << 10;

/// A page is a list of items. Its first item is also its place.
#[derive(Deserialize, Serialize)]
enum Item {
    Head { identity: u64, index: u64, now: Time, freed: Time, rules: Rules, layout: Layout },
    Quota(String, u64),
    File(Arc<str>, Arc<File>),
    Upload(u64, Upload),
    Part((u64, u32), (BlobId, Bytes)),
    Chunk(BlobId, Chunk),
    Expiring((Time, u64)),
    Share(u64, super::shares::Shared),
}

impl Catalogue {
    /// All items from this one on.
    fn items(&self, first: Option<Item>) -> impl Iterator<Item = Item> {
        let (mut quota, mut file, mut upload, mut part, mut chunk, mut expiring): (
            String,
            Arc<str>,
            _,
            _,
            _,
            _,
        ) = Default::default();
        let mut share = 0;
        let kind;
        match first {
            None | Some(Item::Head { .. }) => kind = 0,
            Some(Item::Quota(key, _)) => (kind, quota) = (1, key),
            Some(Item::File(key, _)) => (kind, file) = (2, key),
            Some(Item::Upload(key, _)) => (kind, upload) = (3, key),
            Some(Item::Part(key, _)) => (kind, part) = (4, key),
            Some(Item::Chunk(key, _)) => (kind, chunk) = (5, key.0),
            Some(Item::Expiring(key)) => (kind, expiring) = (6, key),
            Some(Item::Share(key, _)) => (kind, share) = (7, key),
        }
        let Self { identity, index, now, freed, rules, .. } = *self;
        let head =
            move || Item::Head { identity, index, now, freed, rules, layout: self.chunks.layout.clone() };
        let kinds: [Box<dyn Iterator<Item = Item>>; 8] = [
            Box::new(std::iter::once_with(head)),
            Box::new(self.usage.limits.range(&quota).map(|(key, it)| Item::Quota(key.clone(), *it))),
            Box::new(self.files.range(&file).map(|(key, it)| Item::File(key.clone(), it.clone()))),
            Box::new(self.uploads.range(&upload).map(|(key, it)| Item::Upload(*key, it.clone()))),
            Box::new(self.parts.range(&part).map(|(key, it)| Item::Part(*key, it.clone()))),
            Box::new(self.chunks.all.range(&BlobId(chunk)).map(|(key, it)| Item::Chunk(*key, it.clone()))),
            Box::new(self.expiring.range(expiring..).map(|key| Item::Expiring(*key))),
            Box::new(self.shares.range(&share).map(|(key, it)| Item::Share(*key, it.clone()))),
        ];
        kinds.into_iter().skip(kind).flatten()
    }

    pub(super) fn encode_page(&self, place: &[u8]) -> Page {
        let mut items = self.items(postcard::from_bytes(place).ok());
        let mut bytes = Vec::new();
        while bytes.len() < PAGE
            && let Some(item) = items.next()
        {
            // Writing to memory fails only if there is none left.
            bytes = postcard::to_extend(&item, bytes).unwrap_or_default();
        }
        let next = items.next().and_then(|item| postcard::to_allocvec(&item).ok());
        Page { bytes: bytes.into(), next: next.map(Bytes::from) }
    }

    pub(super) fn load_page(&mut self, mut page: &[u8]) -> Option<()> {
        while !page.is_empty() {
            let item;
            (item, page) = postcard::take_from_bytes(page).ok()?;
            match item {
                Item::Head { identity, index, now, freed, rules, mut layout } => {
                    layout.nodes.values_mut().for_each(|node| node.holdings = Holdings::default());
                    (self.identity, self.index, self.now, self.freed) = (identity, index, now, freed);
                    (self.rules, self.chunks.layout) = (rules, layout);
                }
                Item::Quota(folder, limit) => _ = self.usage.limits.insert(folder, limit),
                Item::File(name, file) => _ = self.link(&name, Arc::unwrap_or_clone(file)),
                Item::Upload(id, upload) => {
                    self.usage.add(&upload.name, upload.bytes);
                    self.uploads.insert(id, upload);
                }
                Item::Part(key, part) => _ = self.parts.insert(key, part),
                Item::Chunk(id, chunk) => self.chunks.insert(id, chunk),
                Item::Expiring(key) => _ = self.expiring.insert(key),
                Item::Share(id, share) => _ = self.shares.insert(id, share),
            }
        }
        Some(())
    }
}
