//! The request of a sweep, and how a member answers it. The member keeps no state between requests.

use serde::{Deserialize, Serialize};

use crate::reconcile::{EntrySet, Key, SessionKey};
use crate::replica::anti_entropy::handover::{BATCH_BYTES, BATCH_MAX};
use crate::store::Store;
use crate::{DocumentId, DocumentState, Name, Stamp};

/// The sizes of an entry in a list, and of a part of a range, in bytes.
const ENTRY_BYTES: usize = 24;
const PART_BYTES: usize = 36;
/// The bounds for the number of entries in a list, and for that of the parts of a range.
const FANOUT_MIN: usize = 4;
const ENTRIES_MAX: usize = 64;
const PARTS_MAX: usize = 16;

pub(super) type Documents = Vec<(DocumentId, DocumentState)>;

/// The positions from one on, and before another one or up to the end.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(super) struct Span {
    pub(super) from: Key,
    pub(super) to: Option<Key>,
}

/// A request of a sweep.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct SweepRequest {
    pub(super) collection: Name,
    pub(super) epoch: Stamp,
    /// The approximate size of the answer, in bytes. It has at least one document and one comparison.
    pub(super) bytes_max: u32,
    /// Documents that the member lacks.
    #[serde(with = "crate::replica::packed")]
    pub(super) given: Documents,
    pub(super) wanted: Vec<DocumentId>,
    /// The ranges to compare, each with the sender's fingerprint.
    pub(super) ranges: Vec<(Span, u64)>,
}

/// The answer to the first wanted documents and the first ranges of a request.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct SweepAnswer {
    /// The number of wanted documents that it covers. The member may no longer have all of them.
    pub(super) served: u32,
    #[serde(with = "crate::replica::packed")]
    pub(super) documents: Documents,
    pub(super) comparisons: Vec<Comparison>,
}

/// What a member has in a range.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub(super) enum Comparison {
    Equal,
    /// Each document, with a hash of its state.
    Entries(Vec<(DocumentId, u64)>),
    /// The beginning and the fingerprint of each part.
    Parts(Vec<(Key, u64)>),
}

impl Span {
    pub(super) const ALL: Self = Self { from: Key::MIN, to: None };

    pub(super) fn fingerprint(self, set: &EntrySet, key: SessionKey) -> u64 {
        key.fingerprint(&set.aggregate(self.from, self.to))
    }

    /// The parts that begin at these positions.
    pub(super) fn split(self, starts: &[Key]) -> impl Iterator<Item = Self> {
        let ends = starts.iter().skip(1).copied().map(Some).chain([self.to]);
        starts.iter().zip(ends).map(|(&from, to)| Self { from, to })
    }
}

impl SweepRequest {
    pub(in crate::replica) fn given(&self) -> (&Name, &[(DocumentId, DocumentState)]) {
        (&self.collection, &self.given)
    }

    /// The size without compression, in bytes.
    pub(in crate::replica) fn size(&self) -> u64 {
        size(&(&self.collection, self.epoch, self.bytes_max, &self.given, &self.wanted, &self.ranges))
    }

    pub(super) fn answer(&self, store: &Store, set: &EntrySet, key: SessionKey) -> SweepAnswer {
        let mut answer = SweepAnswer { served: 0, documents: Vec::new(), comparisons: Vec::new() };
        let bytes_max = BATCH_BYTES.min(self.bytes_max as usize);
        let mut room = bytes_max;
        for id in self.wanted.iter().take(BATCH_MAX) {
            if let Some(state) = store.state(self.collection.as_str(), *id) {
                if state.as_bytes().len() > room && !answer.documents.is_empty() {
                    break;
                }
                room = room.saturating_sub(state.as_bytes().len());
                answer.documents.push((*id, state.clone()));
            }
            answer.served += 1;
        }
        // Comparisons get some room in any case, or the other direction would run out of documents.
        room = room.max(bytes_max / 4);
        for &(span, theirs) in self.ranges.iter().take(BATCH_MAX) {
            if room == 0 && !answer.comparisons.is_empty() {
                break;
            }
            let is_equal = span.fingerprint(set, key) == theirs;
            let comparison = if is_equal { Comparison::Equal } else { describe(span, set, key, room) };
            room = room.saturating_sub(size(&comparison) as usize);
            answer.comparisons.push(comparison);
        }
        answer
    }
}

impl SweepAnswer {
    pub(in crate::replica) fn documents(&self) -> &[(DocumentId, DocumentState)] {
        &self.documents
    }

    /// The size without compression, in bytes.
    pub(in crate::replica) fn size(&self) -> u64 {
        size(&(self.served, &self.documents, &self.comparisons))
    }
}

fn size(value: &impl Serialize) -> u64 {
    postcard::serialized_size(value).map_or(0, |size| size as u64)
}

/// Lists the entries of a range, or divides it into parts with equally many. That takes about `room` bytes at most.
fn describe(span: Span, set: &EntrySet, key: SessionKey, room: usize) -> Comparison {
    let count = set.aggregate(span.from, span.to).count;
    if count <= (room / ENTRY_BYTES).clamp(FANOUT_MIN, ENTRIES_MAX) as u64 {
        let entries = set.entries(span.from, span.to);
        return Comparison::Entries(entries.iter().map(|entry| (entry.id, key.entry(entry))).collect());
    }
    let (first, parts) = (set.rank(span.from), (room / PART_BYTES).clamp(FANOUT_MIN, PARTS_MAX) as u64);
    let later = (1..parts).filter_map(|part| set.select(first + count * part / parts));
    let starts: Vec<Key> = std::iter::once(span.from).chain(later).collect();
    Comparison::Parts(span.split(&starts).map(|part| (part.from, part.fingerprint(set, key))).collect())
}
