//! The catalogue: files, their chunks and the storage nodes, as a machine on the replicated log.

mod chunks;
mod contents;
mod entry;
mod error;
mod files;
mod invariants;
mod objects;
mod pages;
mod query;
mod references;
mod relocation;
mod shares;
#[cfg(test)]
mod tests;
mod uploads;
mod usage;

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub(super) use chunks::Chunks;
pub use chunks::Location;
pub use entry::{Condition, Entry, Metadata, NewChunk, Receipt, Report, Rules};
pub use error::FileError;
pub use files::{File, NAME_MAX, check_name};
pub use objects::{
    BUCKET_MAX, Bucket, Chosen, Deletion, FirstSegment, KEY_MAX, ListedMultipart, Multipart, ObjectAnswer,
    ObjectEntry, ObjectError, ObjectQuery, PlacedSegment, SEGMENTS_MAX, Segment,
};
pub use query::{Answer, Census, Listing, Part, Query};
pub use relocation::Relocation;
pub use shares::{Person, Share, VIEW_SECONDS, VIEWS_MAX, Viewer};
pub use uploads::Upload;
pub use usage::Quota;

use super::code::Code;
use super::placement::Placement;
use super::{Assignment, Flaw, Holdings, NodeState, Parameters, WEIGHT_MAX, ZONE_MAX, chunking};
use seedbed_contract::ordered::{SharedMap, SharedSet};
use seedbed_contract::policy::Policies;
use seedbed_contract::{BlobId, Duration, Machine, Moment, NodeId, Opening, Page, Time};

/// The memory for a chunk, roughly.
const CHUNK_MEMORY: u64 = 512;
/// The memory for a segment or a bucket, roughly.
const SEGMENT_MEMORY: u64 = 256;
/// The memory for a multipart upload, at most.
const MULTIPART_MEMORY: u64 = 8 << 10;
/// The longest time for which one entry keeps the catalogue from freeing chunks.
const HOLD_MAX: Duration = Duration::from_secs(3600);
/// The version that has added buckets, objects and holds.
const WITH_OBJECTS: u16 = 2;
/// The version that accepts a chunk that is listed already, and an upload whose parts have any lengths. It also applies earlier
/// entries in that way, which is safe because no earlier gateway has made such entries.
pub(crate) const WITH_CHUNKERS: u16 = 3;
/// The version whose reads spread over the holders, whose leader sends only the changes of the layout, and which waits for a busy
/// disk. Entries and checkpoints are as before.
pub(crate) const SPREADS_LOAD: u16 = 4;
/// The version that sends chunks in pieces over slow links that fail, and whose log is
/// [revised](seedbed_core_log::Config::revised_in). Entries and checkpoints are as before.
pub(crate) const WITH_PIECES: u16 = 5;
/// The layout of this many nodes fits into a frame.
pub(crate) const NODES_MAX: usize = 1024;

/// Files, their chunks and the storage nodes.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Catalogue {
    #[serde(skip)]
    parameters: Arc<Parameters>,
    /// A random number. A node deletes no chunk at the word of another catalogue, such as an empty one.
    pub(super) identity: u64,
    /// The index and the time of the latest entry.
    index: u64,
    now: Time,
    rules: Rules,
    pub(super) files: SharedMap<Arc<str>, Arc<File>>,
    /// The memory that the files take, roughly.
    memory: u64,
    /// The sizes of the files that the catalogue holds itself.
    #[serde(skip)]
    inline_bytes: u64,
    usage: usage::Usage,
    uploads: SharedMap<u64, Upload>,
    /// The parts of all objects. An object is a file, an upload, or what is left of one.
    parts: SharedMap<PartKey, StoredPart>,
    #[serde(skip)]
    references: references::References,
    /// The objects that are not files, by the time of their end.
    pub(super) expiring: SharedSet<Expiry>,
    /// When parts were last freed.
    freed: Time,
    pub(super) chunks: Chunks,
    shares: SharedMap<u64, shares::Shared>,
    /// Digests leave it out of a store that S3 has never used.
    #[serde(skip_serializing_if = "objects::Objects::is_empty")]
    objects: objects::Objects,
    /// Until when nothing is freed: see [`Entry::Hold`].
    #[serde(skip_serializing_if = "Option::is_none")]
    held_until: Option<Time>,
    #[serde(skip)]
    audit: invariants::Audit,
}

/// Which part of which object. The parts of an object are neighbours in this order.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
struct PartKey {
    object: u64,
    /// The number of the part, from 0.
    index: u32,
}

impl PartKey {
    const fn first_of(object: u64) -> Self {
        Self { object, index: 0 }
    }
}

/// What the catalogue keeps of a part.
#[derive(Clone, Debug, Deserialize, Serialize)]
struct StoredPart {
    chunk: BlobId,
    /// What the gateway needs for the checksum of the file.
    checksum: Bytes,
}

/// When the catalogue begins to free the parts of an object. The earliest comes first in this order.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub(super) struct Expiry {
    at: Time,
    object: u64,
}

/// What follows from an entry.
#[derive(Clone, Debug)]
pub enum Output {
    /// No file needs this chunk any more.
    Freed(Location),
    /// A node has a new state.
    ///
    /// - `0`: the node.
    /// - `1`: its state.
    State(NodeId, NodeState),
}

/// The version of release 0.1.0, whose recordings still replay.
pub(crate) const FIRST_VERSION: u16 = 1;

impl Machine for Catalogue {
    const VERSION: u16 = WITH_PIECES;
    const OLDEST: u16 = 4;
    /// The completion of an upload with 10,000 segments fits.
    const CHANGE_MAX: usize = 256 << 10;
    type Rules = Parameters;
    type Entry = Arc<Entry>;
    type Answer = Answer;
    type Query = Query;
    type Output = Output;

    fn new(parameters: &Arc<Parameters>) -> Self {
        Self { parameters: Arc::clone(parameters), ..Self::default() }
    }

    fn equip(&mut self, policies: &Policies) {
        self.chunks.placement = Arc::new(Placement::new(policies));
        self.chunks.code = Code::chosen(policies);
        self.chunks.tolerated = self.parameters.repair_threshold() - 1;
        self.references.has_flaw = chunking::has_flaw(policies);
    }

    fn entry_version(entry: &Arc<Entry>) -> u16 {
        if matches!(**entry, Entry::Object(_) | Entry::Hold(_)) { WITH_OBJECTS } else { FIRST_VERSION }
    }

    fn query_version(query: &Query) -> u16 {
        if matches!(query, Query::Object(_)) { WITH_OBJECTS } else { FIRST_VERSION }
    }

    fn opening(parameters: &Parameters, _: Opening) -> Option<Arc<Entry>> {
        Some(Arc::new(Entry::Rules(parameters.rules())))
    }

    fn refuse(&self, entry: &Arc<Entry>) -> Option<Answer> {
        let grows = match &**entry {
            Entry::Put { .. } | Entry::Begin { .. } | Entry::Append { .. } => true,
            Entry::Object(entry) => !matches!(
                entry,
                ObjectEntry::DeleteBucket(_)
                    | ObjectEntry::Delete(_)
                    | ObjectEntry::AbortMultipart(_)
                    | ObjectEntry::Finish { .. }
                    | ObjectEntry::Attach { .. }
                    | ObjectEntry::Complete { .. }
            ),
            _ => false,
        };
        (grows && self.is_full()).then_some(Answer::Refused(FileError::CatalogueFull))
    }

    fn advance(&mut self, moment: Moment, outputs: &mut Vec<Output>) {
        if cfg!(debug_assertions) {
            self.assert_invariants(moment.index);
        }
        (self.index, self.now) = (moment.index, moment.now);
        self.expire(outputs);
    }

    fn apply(&mut self, moment: Moment, entry: &Arc<Entry>, outputs: &mut Vec<Output>) -> Answer {
        if self.identity == 0 {
            self.identity = moment.draw.max(1);
        }
        let answer = self.change(entry, outputs).unwrap_or_else(Answer::Refused);
        if matches!(**entry, Entry::Register { .. } | Entry::State(..)) {
            self.chunks.end_needless_repairs();
        }
        answer
    }

    fn wake_at(&self) -> Option<Time> {
        self.next_expiry()
    }

    fn query(&self, query: &Query, _: bool) -> Option<Answer> {
        Some(self.answer(query).unwrap_or_else(Answer::Refused))
    }

    fn shed(&mut self) -> bool {
        self.files.shed()
            && self.parts.shed()
            && self.references.counts.shed()
            && self.shares.shed()
            && self.objects.segments.shed()
            && self.chunks.shed()
    }

    fn page(&mut self, place: &[u8]) -> Page {
        self.encode_page(place)
    }

    fn load(&mut self, page: &[u8]) -> bool {
        self.audit = invariants::Audit::Loaded;
        self.load_page(page).is_some()
    }
}

impl Catalogue {
    /// Whether the catalogue has reached `catalogue_max`, and refuses new content.
    pub(crate) fn is_full(&self) -> bool {
        self.estimated_memory() >= self.parameters.catalogue_max.0
    }

    /// What counts against `catalogue_max`.
    fn estimated_memory(&self) -> u64 {
        let objects::Objects { buckets, multiparts, segments } = &self.objects;
        self.memory
            + self.parts.len() as u64 * CHUNK_MEMORY
            + (segments.len() + buckets.len()) as u64 * SEGMENT_MEMORY
            + multiparts.len() as u64 * MULTIPART_MEMORY
    }

    /// What a file adds to that, besides its content and its attributes.
    pub(crate) fn memory_of(&self, name: &str, file: &File) -> u64 {
        files::memory_of_name(name)
            + self.chunks_of(file.object).count() as u64 * CHUNK_MEMORY
            + self.segment_count(file) as u64 * SEGMENT_MEMORY
    }

    /// The segments of a file. It has none, unless it is from a multipart upload.
    pub(crate) fn segment_count(&self, file: &File) -> usize {
        self.segments(file.object).count()
    }

    /// Lists a part whose key is new.
    fn add_part(&mut self, key: PartKey, part: StoredPart) {
        self.references.add(part.chunk);
        self.parts.insert(key, part);
    }

    fn change(&mut self, entry: &Entry, outputs: &mut Vec<Output>) -> Result<Answer, FileError> {
        let layout = &mut self.chunks.layout;
        match entry {
            Entry::Rules(rules) if rules.write_quorum == 0 || rules.copies == 0 => {
                return Err(FileError::Invalid);
            }
            Entry::Rules(rules) => {
                self.rules = *rules;
                layout.copies = rules.copies;
                layout.write_quorum = rules.write_quorum;
            }
            Entry::Put { name, condition, metadata, inline, chunk } => {
                // A wrong size is refused before a wrong name.
                if metadata.size <= super::CHUNK as u64 {
                    check_name(name)?;
                }
                let file = self.new_file(self.index, metadata, inline.clone());
                return self.put(name, *condition, file, chunk.as_ref());
            }
            Entry::Begin { name, condition, metadata, tag } => {
                return self.begin(name, *condition, metadata, *tag);
            }
            Entry::Append { upload, index, size, checksum, chunk } => {
                let chunk = chunk.as_ref().ok_or(FileError::Invalid)?;
                self.append(PartKey { object: *upload, index: *index }, *size, checksum, chunk)?;
            }
            Entry::Finish { upload, condition, metadata } => {
                return self.finish(*upload, *condition, metadata);
            }
            Entry::Abort(upload) => self.abort(*upload)?,
            Entry::Delete(name, condition) => {
                // A file from S3 may have a name that is not a path.
                if self.files.get(name.as_str()).is_none() {
                    check_name(name)?;
                }
                self.check_condition(name, *condition)?;
                self.delete(name)?;
            }
            Entry::Move(from, to, condition) => return self.rename(from, to, *condition),
            Entry::Rewrap(envelopes) => self.rewrap(envelopes),
            Entry::Quota(folder, limit) => self.usage.set_quota(folder, *limit)?,
            Entry::Assign(_, new) if new.weight > WEIGHT_MAX || new.zone.len() > ZONE_MAX => {
                return Err(FileError::Invalid);
            }
            Entry::Assign(node, new) => {
                layout.nodes.get_mut(node).ok_or(FileError::NoNode)?.assignment = new.clone()
            }
            Entry::Share(id, share) => self.share(*id, share)?,
            Entry::Unshare(id) => {
                self.shares.remove(id).ok_or(FileError::NoShare)?;
            }
            Entry::View(id, view, now) => return self.view(*id, *view, *now),
            Entry::Scrub => layout.scrubs += 1,
            Entry::Object(entry) => return self.change_objects(entry),
            Entry::Hold(time) => self.held_until = self.held_until.max(Some(self.now + HOLD_MAX.min(*time))),
            Entry::Register { catalogue: Some(other), .. } if *other != self.identity => {
                return Err(FileError::Foreign);
            }
            Entry::Register { node, catalogue: None, holdings, .. }
                if holdings.chunks > 0 && !layout.nodes.contains_key(node) =>
            {
                return Err(FileError::Foreign);
            }
            Entry::Register { node, assignment, holdings, .. } => {
                self.register(*node, assignment, *holdings)?;
                outputs.push(Output::State(*node, NodeState::Up));
                return Ok(Answer::Registered(self.identity, self.index));
            }
            Entry::Report(report) => {
                return Ok(Answer::Spare(self.index, self.chunks.report(report, self.parameters.flaw)?));
            }
            Entry::State(node, incarnation, state) => {
                if let Some(known) = layout.nodes.get_mut(node)
                    && known.incarnation == *incarnation
                    && known.state != *state
                {
                    (known.state, known.since) = (*state, self.now);
                    outputs.push(Output::State(*node, *state));
                }
            }
        }
        Ok(Answer::Done)
    }

    fn register(
        &mut self,
        node: NodeId,
        assignment: &Assignment,
        holdings: Holdings,
    ) -> Result<(), FileError> {
        let nodes = &mut self.chunks.layout.nodes;
        if nodes.len() >= NODES_MAX && !nodes.contains_key(&node) {
            return Err(FileError::Invalid);
        }
        let known = nodes.entry(node).or_default();
        if known.configured != *assignment {
            (known.assignment, known.configured) = (assignment.clone(), assignment.clone());
        }
        (known.state, known.since) = (NodeState::Up, self.now);
        // The node's steady clock begins anew with each life. The new incarnation alone voids the earlier receipts.
        known.incarnation = self.index;
        known.report = 0;
        known.fence = Time::ZERO;
        known.is_verified = known.holdings == holdings || self.parameters.flaw == Flaw::TrustsDisk;
        Ok(())
    }
}
