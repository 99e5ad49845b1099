//! Moves a catalogue to one node while its pages stream by, for backups that must not hold all files in memory.

use bytes::Bytes;
use seedbed_contract::ordered::OrderedSet;
use seedbed_contract::{NodeId, Time};

use super::pages::{Item, PAGE};
use super::{Catalogue, File, Location, Part};
use crate::{Layout, NodeState, StorageNode};

/// Does to the pages of a catalogue what [`Catalogue::move_to`] does to the whole.
#[derive(Debug)]
pub struct Relocation {
    node: NodeId,
    /// The items that say which chunks an object has. It has no files, and no index of the chunks.
    outline: Catalogue,
    /// The objects of the files that may have chunks.
    objects: Vec<u64>,
}

/// The layout in which this node is the only one. It is down until it registers.
pub(super) fn layout_of_one(layout: Layout, node: NodeId, now: Time) -> Layout {
    let only = StorageNode { state: NodeState::Down, since: now, ..StorageNode::default() };
    Layout { nodes: [(node, only)].into_iter().collect(), ..layout }
}

impl Relocation {
    /// One that gives all chunks to this node.
    #[must_use]
    pub fn to(node: NodeId) -> Self {
        Self { node, outline: Catalogue::default(), objects: Vec::new() }
    }

    /// Rewrites the next page, and shows `visit` each file on it. Returns `None` if this program cannot read the page.
    pub fn rewrite(&mut self, mut page: &[u8], visit: &mut dyn FnMut(&str, &File)) -> Option<Bytes> {
        let mut rewritten = Vec::with_capacity(page.len());
        while !page.is_empty() {
            let (item, rest) = postcard::take_from_bytes(page).ok()?;
            let encoded = &page[..page.len() - rest.len()];
            page = rest;
            match item {
                Item::Head { identity, index, now, freed, rules, layout } => {
                    let layout = layout_of_one(layout, self.node, now);
                    let head = Item::Head { identity, index, now, freed, rules, layout };
                    rewritten = postcard::serialize_with_flavor(&head, rewritten).ok()?;
                }
                Item::File(name, file) => {
                    if file.inline.is_empty() {
                        self.objects.push(file.object);
                    }
                    visit(&name, &file);
                    rewritten.extend_from_slice(encoded);
                }
                // Whether anything needs a chunk is known only after the segments, which come later.
                Item::Chunk(id, mut chunk) => {
                    chunk.holders = [self.node].into_iter().collect();
                    self.outline.chunks.all.insert(id, chunk);
                }
                Item::HeldUntil(_) => {}
                Item::Upload(..) | Item::Part(..) | Item::Multipart(..) | Item::Segment(..) => {
                    self.outline.load_item(item);
                    rewritten.extend_from_slice(encoded);
                }
                Item::Quota(..) | Item::Expiring(_) | Item::Share(..) | Item::Bucket(_) => {
                    rewritten.extend_from_slice(encoded)
                }
            }
        }
        Some(rewritten.into())
    }

    /// After the last page: the chunks of a file or an upload, in their order.
    pub(crate) fn chunks_of(&self, object: u64) -> impl Iterator<Item = (u32, Location)> {
        self.outline.chunks_of(object)
    }

    /// After the last page: the chunks of unfinished uploads, each with the name of its file.
    pub(crate) fn chunks_of_uploads(&self) -> impl Iterator<Item = (&str, Location)> {
        self.outline.needed_chunks()
    }

    /// The pages that follow the rewritten ones. They list the chunks that are needed.
    pub fn last_pages(&self) -> impl Iterator<Item = Bytes> {
        let of_files =
            self.objects.iter().flat_map(|object| self.chunks_of(*object)).map(|(_, chunk)| chunk.id);
        let needed = of_files.chain(self.chunks_of_uploads().map(|(_, chunk)| chunk.id));
        // A shared chunk that came twice would count twice in the holdings of its node.
        let mut listed = OrderedSet::new();
        let needed = needed.filter(move |id| listed.insert(*id));
        let mut items =
            needed.filter_map(|id| Some(Item::Chunk(id, self.outline.chunks.all.get(&id)?.clone())));
        std::iter::from_fn(move || {
            let mut bytes = Vec::new();
            while bytes.len() < PAGE
                && let Some(item) = items.next()
            {
                // Writing to memory fails only if there is none left.
                bytes = postcard::serialize_with_flavor(&item, bytes).unwrap_or_default();
            }
            (!bytes.is_empty()).then(|| bytes.into())
        })
    }

    /// After the last page: the parts of a file or an upload, in their order, with their numbers.
    #[doc(hidden)]
    pub fn parts_of(&self, object: u64) -> impl Iterator<Item = (u32, Part)> {
        self.outline.parts_of(object)
    }
}
