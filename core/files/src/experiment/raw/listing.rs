//! The tables `files`, `parts`, `versions`, `chunks` and `storage`: what the catalogue listed, and when.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::raw::{RawTable, Rows};
use seedbed_contract::{BlobId, NodeId, Time};

use super::{World, name_of, nodes};
use crate::experiment::workload::content::{Content, Keyed};
use crate::{Catalogue, Config, NodeState, code};

const FILES: RawTable = RawTable::new("files", &["file", "bytes", "chunks", "is_forgotten", "segments"]);
const PARTS: RawTable = RawTable::new("parts", &["file", "offset", "bytes", "chunk", "is_cut"]);
const VERSIONS: RawTable =
    RawTable::new("versions", &["version", "file", "bytes", "was_acknowledged", "is_unchanged"]);
const CHUNKS: RawTable =
    RawTable::new("chunks", &["chunk", "file", "bytes", "wanted", "from_ns", "to_ns", "needed", "threshold"]);
const STORAGE: RawTable = RawTable::new("storage", &["node", "state", "weight", "from_ns", "to_ns"]);
pub(super) const TABLES: [RawTable; 5] = [FILES, PARTS, VERSIONS, CHUNKS, STORAGE];

/// Follows the replica of the catalogue that has come furthest.
pub(super) struct Listing {
    pub(super) config: Config,
    /// The names of the uploads that nodes have acknowledged.
    acknowledged: OrderedSet<String>,
    catalogue: Catalogue,
    /// The replica, and the entries that it has applied.
    source: NodeId,
    applied: u64,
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
    pub(super) fn new(config: &Config, nodes: u32) -> Self {
        let parameters = &config.parameters;
        let unknown =
            |node| Mark { node, state: None, weight: parameters.assignment(node).weight, from: Time::ZERO };
        Self {
            config: config.clone(),
            acknowledged: OrderedSet::new(),
            catalogue: Catalogue::default(),
            source: NodeId(0),
            applied: 0,
            chunks: OrderedMap::new(),
            expected: OrderedSet::new(),
            marks: (0..nodes).map(NodeId).map(unknown).collect(),
        }
    }

    pub(super) const fn catalogue(&self) -> &Catalogue {
        &self.catalogue
    }

    pub(super) fn on_acknowledged(&mut self, name: String) {
        self.acknowledged.insert(name);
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
        for file in self.config.corpus.iter().flat_map(|corpus| corpus.files.iter()) {
            let was_acknowledged = self.acknowledged.contains(&file.name);
            let version = file.version;
            let name = file.name.as_str();
            let listed = self.catalogue.files.get(name).and_then(|it| Keyed::of(&it.metadata, &self.config));
            let is_unchanged = listed.is_some_and(|it| it.content.seed == file.seed);
            rows.write(
                &VERSIONS,
                &[
                    version.into(),
                    name.into(),
                    file.size.into(),
                    was_acknowledged.into(),
                    is_unchanged.into(),
                ],
            );
        }
        for (name, file) in self.catalogue.all_files() {
            for (_, location) in self.catalogue.chunks_of(file.object) {
                if let Some(chunk) = self.chunks.remove(&location.id) {
                    chunk.write(location.id, Some(name), &self.config, None, rows);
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
                chunk.write(*id, None, &self.config, Some(now), rows);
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
            let size = file.metadata.size;
            let keyed = Keyed::of(&file.metadata, &self.config);
            let content = keyed.map_or_else(|| Content::plain(0, size), |keyed| keyed.content);
            let segments = self.catalogue.segment_count(file);
            rows.write(
                &FILES,
                &[name.into(), size.into(), content.chunks().into(), is_forgotten.into(), segments.into()],
            );
            if is_forgotten {
                continue;
            }
            let is_cut = self.config.chunking.is_some() || self.config.corpus.is_some();
            for ((_, chunk), index) in self.catalogue.chunks_of(file.object).zip(0..) {
                let offset = content.offset(index);
                let chunk = name_of(chunk.id);
                let bytes = content.offset(index + 1) - offset;
                rows.write(
                    &PARTS,
                    &[name.into(), offset.into(), bytes.into(), chunk.as_str().into(), is_cut.into()],
                );
            }
        }
    }

    fn write_other_chunks(&mut self, rows: &mut dyn Rows) {
        for (id, chunk) in std::mem::take(&mut self.chunks) {
            chunk.write(id, None, &self.config, None, rows);
        }
    }
}

impl OpenChunk {
    fn write(&self, id: BlobId, file: Option<&str>, config: &Config, to: Option<Time>, rows: &mut dyn Rows) {
        let chunk = name_of(id);
        rows.write(
            &CHUNKS,
            &[
                chunk.as_str().into(),
                file.into(),
                self.bytes.into(),
                u32::from(config.parameters.copies).into(),
                self.from.into(),
                to.into(),
                code::needed(config.code).into(),
                u32::from(config.parameters.repair_threshold()).into(),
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
