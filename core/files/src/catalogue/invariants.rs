//! What holds for the catalogue after any sequence of entries. Builds with debug assertions check it.

use seedbed_contract::BlobId;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};

use super::usage::Usage;
use super::{Catalogue, Expiry, PartKey, files};
use crate::Flaw;

/// A catalogue with more items is not audited, so that no step takes long.
const AUDITED_ITEMS_MAX: usize = 2048;
/// Audits are spaced so that they examine at most about this many items for each entry.
const ITEMS_PER_ENTRY: usize = 4;

/// The error is the invariant that does not hold.
pub(super) type Verdict = Result<(), &'static str>;

pub(super) const fn require(holds: bool, invariant: &'static str) -> Verdict {
    if holds { Ok(()) } else { Err(invariant) }
}

/// Whether a broken invariant would be a bug of this code.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Audit {
    /// It would: the catalogue was sound, and only entries have changed it since.
    #[default]
    On,
    /// The catalogue has come from a peer or a disk, and has not been examined yet.
    Loaded,
    /// The catalogue is not known to have been sound.
    Off,
}

impl Catalogue {
    /// Audits the catalogue before the entry with this index, if an audit is due.
    pub(super) fn assert_invariants(&mut self, next_index: u64) {
        let items = self.files.len()
            + self.uploads.len()
            + self.parts.len()
            + self.expiring.len()
            + self.shares.len()
            + self.objects.segments.len();
        let is_small = items <= AUDITED_ITEMS_MAX;
        let interval = (items / ITEMS_PER_ENTRY).next_power_of_two() as u64;
        match self.audit {
            // Planted bugs are left to the probe. Indexes name objects, so one that comes twice voids the invariants.
            _ if self.parameters.flaw != Flaw::None || next_index <= self.index => self.audit = Audit::Off,
            _ if self.references.has_flaw => self.audit = Audit::Off,
            Audit::Loaded if is_small && self.check_invariants().is_ok() => self.audit = Audit::On,
            Audit::Loaded => self.audit = Audit::Off,
            Audit::On if is_small && next_index.is_multiple_of(interval) => {
                debug_assert_eq!(self.check_invariants(), Ok(()), "after entry {}", self.index);
            }
            Audit::On | Audit::Off => {}
        }
    }

    pub(super) fn check_invariants(&self) -> Verdict {
        self.check_accounting()?;
        self.check_uploads()?;
        self.check_ownership()?;
        self.chunks.check_summaries()?;
        require(
            self.files.iter().all(|(_, file)| file.version <= self.index),
            "no version is in the future",
        )?;
        require(self.shares.iter().all(|(_, share)| share.is_within_limit()), "no share exceeds its views")
    }

    fn check_accounting(&self) -> Verdict {
        let mut usage = Usage::default();
        let mut memory = 0;
        for (name, file) in self.files.iter() {
            usage.add(name, file.metadata.size);
            memory += files::memory(name, file);
        }
        for (_, upload) in self.uploads.iter() {
            usage.add(&upload.name, upload.bytes);
        }
        for (_, multipart) in self.objects.multiparts.iter() {
            usage.add(&multipart.name, multipart.metadata.size);
        }
        require(memory == self.memory, "the memory is that of all files")?;
        require(
            usage.used.iter().eq(self.usage.used.iter()),
            "a folder uses the bytes of its files and uploads",
        )
    }

    fn check_uploads(&self) -> Verdict {
        for (&object, upload) in self.uploads.iter() {
            let has_part = |index| self.parts.get(&PartKey { object, index }).is_some();
            require(self.expiring.contains(&Expiry { at: upload.expires, object }), "each upload expires")?;
            require((0..upload.next).all(has_part), "an upload has all parts before its next one")?;
            require(!has_part(upload.next), "an upload lacks its next part")?;
        }
        for (&object, multipart) in self.objects.multiparts.iter() {
            let size = self.segments(object).map(|(_, segment)| segment.size).fold(0, u64::saturating_add);
            require(
                self.expiring.contains(&Expiry { at: multipart.expires, object }),
                "each multipart upload expires",
            )?;
            require(size == multipart.metadata.size, "a multipart upload has the size of its segments")?;
        }
        Ok(())
    }

    /// Only chunks have reference counts. With two owners, data would be freed while it is needed, and with none, never.
    fn check_ownership(&self) -> Verdict {
        let files = self.files.iter().map(|(_, file)| file.object);
        let segments = self.objects.segments.iter().map(|(_, segment)| segment.object);
        let expiring = self.expiring.iter().map(|expiry| expiry.object);
        let mut objects = OrderedSet::new();
        for object in files.chain(segments).chain(expiring) {
            require(object <= self.index, "an object has the index of an applied entry")?;
            require(objects.insert(object), "an object is one file, or one segment, or expires once")?;
        }
        for (key, _) in self.objects.segments.iter() {
            require(objects.contains(&key.multipart), "each segment belongs to an object")?;
        }
        let mut counts = OrderedMap::<BlobId, u64>::new();
        for (key, part) in self.parts.iter() {
            require(objects.contains(&key.object), "each part belongs to an object")?;
            *counts.entry(part.chunk).or_default() += 1;
        }
        require(
            self.references.counts.iter().eq(counts.iter()),
            "a chunk has one reference for each of its parts",
        )?;
        require(
            self.chunks.all.iter().map(|(id, _)| id).eq(counts.keys()),
            "the chunks are those of the parts",
        )
    }
}
