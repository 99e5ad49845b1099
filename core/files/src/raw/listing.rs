//! The tables `files`, `chunks` and `storage`: what the catalogue listed, and when.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::raw::{RawTable, Rows};
use seedbed_contract::{BlobId, NodeId, Time};

use super::{World, name_of, nodes};
use crate::content::Content;
use crate::{Catalogue, NodeState, Parameters};

const FILES: RawTable = RawTable::new("files", &["file", "bytes", "chunks", "is_forgotten"]);
const CHUNKS: RawTable = RawTable::new("chunks", &["chunk", "file", "bytes", "wanted", "from_ns", "to_ns"]);
const STORAGE: RawTable = RawTable::new("storage", &["node", "state", "weight", "from_ns", "to_ns"]);
pub(super) const TABLES: [RawTable; 3] = [FILES, CHUNKS, STORAGE];

/// Follows the replica of the catalogue that has come furthest.
pub(super) struct Listing {
    catalogue: Catalogue,
    /// The replica, and the entries that it has applied.
    source: NodeId,
    applied: u64,
    wanted: u32,
    chunks: OrderedMap<BlobId, OpenChunk>,
    /// Chunks that are on a disk, and not listed yet. They save a comparison of all chunks after each entry.
    expected: OrderedSet<BlobId>,
    marks: Vec<Mark>,
}

struct OpenChunk {
    bytes: u32,
    from: Time,
}

/// What the catalogue says of a node.
struct Mark {
    node: NodeId,
    /// `None` before the node has registered.
    state: Option<NodeState>,
    weight: u32,
    from: Time,
}

impl Listing {
    pub(super) fn new(parameters: &Parameters, nodes: u32) -> Self {
        let unknown =
            |node| Mark { node, state: None, weight: parameters.assignment(node).weight, from: Time::ZERO };
        Self {
            catalogue: Catalogue::default(),
            source: NodeId(0),
            applied: 0,
            wanted: parameters.copies.into(),
            chunks: OrderedMap::new(),
            expected: OrderedSet::new(),
            marks: (0..nodes).map(NodeId).map(unknown).collect(),
        }
    }

    pub(super) const fn catalogue(&self) -> &Catalogue {
        &self.catalogue
    }

    pub(super) fn expect(&mut self, id: BlobId) {
        if !self.chunks.contains_key(&id) {
            self.expected.insert(id);
        }
    }

    pub(super) fn stop_expecting(&mut self, id: BlobId) {
        self.expected.remove(&id);
    }

    /// If that disk had the latest entries, the store may continue without them.
    pub(super) fn on_disk_replaced(&mut self, node: NodeId, view: World<'_>, rows: &mut dyn Rows) {
        if node == self.source {
            self.applied = 0;
            let furthest = nodes(view).max_by_key(|node| view.state(*node).map(|state| state.log.applied()));
            self.follow(furthest.unwrap_or(node), view, rows);
        }
    }

    pub(super) fn follow(&mut self, node: NodeId, view: World<'_>, rows: &mut dyn Rows) {
        let Some(log) = view.state(node).map(|state| &state.log) else { return };
        if log.applied() <= self.applied || log.machine().identity == 0 {
            return;
        }
        if log.machine().identity != self.catalogue.identity {
            // Nobody has freed the chunks of the old catalogue, so their rows stay without an end.
            self.write_files(true, rows);
            self.write_other_chunks(rows);
        }
        self.source = node;
        self.applied = log.applied();
        self.catalogue = log.machine().clone();
        self.follow_chunks(view.now(), rows);
        for mark in &mut self.marks {
            let known = self.catalogue.layout().nodes.get(&mark.node);
            let state = known.map(|known| known.state);
            let weight = known.map_or(mark.weight, |known| known.assignment.weight);
            if state != mark.state || weight != mark.weight {
                mark.write(Some(view.now()), rows);
                *mark = Mark { node: mark.node, state, weight, from: view.now() };
            }
        }
    }

    pub(super) fn finish(&mut self, now: Time, rows: &mut dyn Rows) {
        self.compare_all_chunks(now, rows);
        self.write_files(false, rows);
        for (name, file) in self.catalogue.all_files() {
            for (_, location) in self.catalogue.chunks_of(file.object) {
                if let Some(chunk) = self.chunks.remove(&location.id) {
                    chunk.write(location.id, Some(name), self.wanted, None, rows);
                }
            }
        }
        self.write_other_chunks(rows);
        self.marks.iter().for_each(|mark| mark.write(None, rows));
    }

    fn follow_chunks(&mut self, now: Time, rows: &mut dyn Rows) {
        self.expected.retain(|id| {
            let Some(location) = self.catalogue.chunks.location(*id) else { return true };
            self.chunks.insert(*id, OpenChunk { bytes: location.length, from: now });
            false
        });
        if self.chunks.len() != self.catalogue.chunks.all.len() {
            self.compare_all_chunks(now, rows);
        }
    }

    fn compare_all_chunks(&mut self, now: Time, rows: &mut dyn Rows) {
        let listed = &self.catalogue.chunks.all;
        self.chunks.retain(|id, chunk| {
            let is_listed = listed.get(id).is_some();
            if !is_listed {
                chunk.write(*id, None, self.wanted, Some(now), rows);
            }
            is_listed
        });
        for (id, chunk) in listed.iter() {
            self.chunks
                .entry(*id)
                .or_insert_with(|| OpenChunk { bytes: chunk.location(*id).length, from: now });
        }
    }

    fn write_files(&self, is_forgotten: bool, rows: &mut dyn Rows) {
        for (name, file) in self.catalogue.all_files() {
            let chunks = Content { seed: 0, size: file.metadata.size }.chunks();
            rows.write(&FILES, &[name.into(), file.metadata.size.into(), chunks.into(), is_forgotten.into()]);
        }
    }

    fn write_other_chunks(&mut self, rows: &mut dyn Rows) {
        for (id, chunk) in std::mem::take(&mut self.chunks) {
            chunk.write(id, None, self.wanted, None, rows);
        }
    }
}

impl OpenChunk {
    fn write(&self, id: BlobId, file: Option<&str>, wanted: u32, to: Option<Time>, rows: &mut dyn Rows) {
        let chunk = name_of(id);
        rows.write(
            &CHUNKS,
            &[
                chunk.as_str().into(),
                file.into(),
                self.bytes.into(),
                wanted.into(),
                self.from.into(),
                to.into(),
            ],
        );
    }
}

impl Mark {
    fn write(&self, to: Option<Time>, rows: &mut dyn Rows) {
        let state = self.state.map_or("unknown", NodeState::name);
        rows.write(
            &STORAGE,
            &[self.node.into(), state.into(), self.weight.into(), self.from.into(), to.into()],
        );
    }
}
