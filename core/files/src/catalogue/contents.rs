//! All that a catalogue lists, for programs that examine the data of a stopped cluster.

use super::{Catalogue, File, Location, PartKey};
use crate::Layout;

impl Catalogue {
    /// All files, in the order of their names.
    pub fn all_files(&self) -> impl Iterator<Item = (&str, &File)> {
        self.files.iter().map(|(name, file)| (&**name, &**file))
    }

    /// The chunks of all files and unfinished uploads, each with the name of its file.
    pub fn needed_chunks(&self) -> impl Iterator<Item = (&str, Location)> {
        let files = self.all_files().map(|(name, file)| (name, file.object));
        let uploads = self.uploads.iter().map(|(object, upload)| (upload.name.as_str(), *object));
        files.chain(uploads).flat_map(move |(name, object)| {
            // The parts of an upload may have gaps.
            let parts =
                self.parts.range(&PartKey::first_of(object)).take_while(move |(key, _)| key.object == object);
            parts.filter_map(move |(_, part)| Some((name, self.chunks.location(part.chunk)?)))
        })
    }

    /// The storage nodes.
    #[must_use]
    pub const fn layout(&self) -> &Layout {
        &self.chunks.layout
    }
}
