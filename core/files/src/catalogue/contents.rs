//! All that a catalogue lists, for backups and for programs that examine the data of a stopped cluster.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{BlobId, NodeId};

use super::relocation::layout_of_one;
use super::{Catalogue, Chunks, File, Location, Part, PartKey, StoredPart};
use crate::{Files, Layout, cipher};

impl Catalogue {
    /// All files, in the order of their names.
    pub fn all_files(&self) -> impl Iterator<Item = (&str, &File)> {
        self.files.iter().map(|(name, file)| (&**name, &**file))
    }

    /// The chunks of a file or an upload, in their order. Each comes with the number of its part. A shared chunk may come
    /// several times.
    pub(crate) fn chunks_of(&self, object: u64) -> impl Iterator<Item = (u32, Location)> {
        self.parts_of(object).map(|(index, part)| (index, part.chunk))
    }

    /// How much it must keep: its shares, its files with their bytes, and the uploads and deleted files whose time is not over.
    pub(crate) fn needed_items(&self) -> u64 {
        let files: u64 = self.all_files().map(|(_, file)| 1 + file.metadata.size).sum();
        let waiting = self.expiring.iter().filter(|expiry| expiry.at > self.now);
        let waiting: usize = waiting.map(|expiry| 1 + self.stored_parts(expiry.object).count()).sum();
        files + (waiting + self.shares.len()) as u64
    }

    /// Whether the chunk of each part of a file is listed. Only a wrong reference count frees one too early.
    pub(crate) fn lists_all_chunks(&self, file: &File) -> bool {
        self.stored_parts(file.object).all(|(_, part)| self.chunks.all.get(&part.chunk).is_some())
    }

    /// An object, and those of its segments.
    pub(crate) fn with_segments(&self, object: u64) -> impl Iterator<Item = u64> {
        [object].into_iter().chain(self.segments(object).map(|(_, segment)| segment.object))
    }

    /// The objects of the parts that a clone lacks, or has with another chunk.
    pub(crate) fn objects_unlike<'a>(&'a self, clone: &'a Self) -> impl Iterator<Item = u64> {
        let unshared = self.parts.unshared(&clone.parts);
        unshared
            .filter(|(key, part)| clone.parts.get(*key).is_none_or(|other| other.chunk != part.chunk))
            .map(|(key, _)| key.object)
    }

    fn stored_parts(&self, object: u64) -> impl Iterator<Item = (&PartKey, &StoredPart)> {
        // The parts of an upload may have gaps.
        self.with_segments(object).flat_map(move |object| {
            self.parts.range(&PartKey::first_of(object)).take_while(move |(key, _)| key.object == object)
        })
    }

    /// The chunks of all files and unfinished uploads, each with the name of its file. A shared chunk comes once for each part.
    pub fn needed_chunks(&self) -> impl Iterator<Item = (&str, Location)> {
        let files = self.all_files().map(|(name, file)| (name, file.object));
        let uploads = self.uploads.iter().map(|(object, upload)| (upload.name.as_str(), *object));
        let multiparts = self.objects.multiparts.iter().map(|(object, it)| (it.name.as_str(), *object));
        let objects = files.chain(uploads).chain(multiparts);
        objects.flat_map(move |(name, object)| self.chunks_of(object).map(move |(_, chunk)| (name, chunk)))
    }

    /// Takes a file off the list, to save memory. Its chunks stay.
    pub fn forget(&mut self, name: &str) {
        self.audit = super::invariants::Audit::Off;
        let _ = self.unlink(name);
    }

    /// The storage nodes.
    #[must_use]
    pub const fn layout(&self) -> &Layout {
        &self.chunks.layout
    }

    /// Forgets all nodes but this one, which gets the chunks of a backup. It learns at its start which of them it lacks.
    pub fn move_to(&mut self, node: NodeId) {
        self.audit = super::invariants::Audit::Off;
        let needed: OrderedSet<BlobId> = self.needed_chunks().map(|(_, chunk)| chunk.id).collect();
        let before = std::mem::take(&mut self.chunks);
        self.chunks = Chunks::of(layout_of_one(before.layout, node, self.now), before.placement);
        for (id, chunk) in before.all.iter().filter(|(id, _)| needed.contains(*id)) {
            let mut chunk = chunk.clone();
            chunk.holders = [node].into_iter().collect();
            self.chunks.insert(*id, chunk);
        }
        self.held_until = None;
    }

    /// The parts of a file or an upload, in their order, with their numbers. These begin anew in each segment.
    pub(super) fn parts_of(&self, object: u64) -> impl Iterator<Item = (u32, Part)> {
        self.stored_parts(object).filter_map(|(key, part)| {
            let chunk = self.chunks.location(part.chunk)?;
            Some((key.index, Part { chunk, checksum: part.checksum.clone() }))
        })
    }
}

impl Files {
    /// One copy of all content in a deployed store, without what sealing adds: its distinct chunks, and the files that the catalogue
    /// holds itself. The chunks of deleted files count until they are freed. None if the node has no vote, so that its replica may be
    /// missing or old.
    #[must_use]
    #[doc(hidden)]
    pub fn unique_bytes(&self) -> Option<u64> {
        let catalogue = self.log.members().is_voter(self.me).then(|| self.log.machine())?;
        let groups = catalogue.chunks.groups();
        let in_chunks =
            groups.map(|(_, group)| group.bytes.saturating_sub(group.chunks * cipher::OVERHEAD as u64));
        Some(in_chunks.sum::<u64>() + catalogue.inline_bytes)
    }
}
