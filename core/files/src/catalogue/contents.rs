//! All that a catalogue lists, for backups and for programs that examine the data of a stopped cluster.

use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{BlobId, NodeId};

use super::relocation::layout_of_one;
use super::{Catalogue, Chunks, File, Location, PartKey};
use crate::Layout;

impl Catalogue {
    /// All files, in the order of their names.
    pub fn all_files(&self) -> impl Iterator<Item = (&str, &File)> {
        self.files.iter().map(|(name, file)| (&**name, &**file))
    }

    /// The chunks of a file or an upload, in their order. Each comes with the number under which it was encrypted.
    pub fn chunks_of(&self, object: u64) -> impl Iterator<Item = (u32, Location)> {
        let objects = [object].into_iter().chain(self.segments(object).map(|(_, segment)| segment.object));
        objects.flat_map(move |object| {
            // The parts of an upload may have gaps.
            let parts =
                self.parts.range(&PartKey::first_of(object)).take_while(move |(key, _)| key.object == object);
            parts.filter_map(|(key, part)| Some((key.index, self.chunks.location(part.chunk)?)))
        })
    }

    /// The chunks of all files and unfinished uploads, each with the name of its file.
    pub fn needed_chunks(&self) -> impl Iterator<Item = (&str, Location)> {
        let files = self.all_files().map(|(name, file)| (name, file.object));
        let uploads = self.uploads.iter().map(|(object, upload)| (upload.name.as_str(), *object));
        let multiparts = self.objects.multiparts.iter().map(|(object, it)| (it.name.as_str(), *object));
        let objects = files.chain(uploads).chain(multiparts);
        objects.flat_map(move |(name, object)| self.chunks_of(object).map(move |(_, chunk)| (name, chunk)))
    }

    /// The files from this name on.
    pub fn files_from(&self, name: &str) -> impl Iterator<Item = (&str, &File)> {
        self.files.range(name).map(|(name, file)| (&**name, &**file))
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
}
