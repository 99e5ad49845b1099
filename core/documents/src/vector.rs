//! Version vectors: the writes that a replica has received, by writer.

use seedbed_contract::NodeId;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::{Stamp, Writer};

/// A version vector: for each writer, the latest time that is covered. All earlier writes of that writer are
/// covered, too.
///
/// Each life of a replica is a writer of its own. The vector lists only the latest lives of each replica. One
/// more entry covers all other lives up to a time, so vectors stay short however often replicas restart.
#[derive(Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
// Not deserialized as a `SmallVec`, which would trust any length.
#[serde(try_from = "Vec<(Writer, u64)>")]
pub struct VersionVector<const LIVES: usize = LIVES_LISTED>(Entries);

/// A version vector that never shortens itself. The entry for unlisted lives also covers lives that were lost with a disk, so only
/// a replica that has all its earlier lives may [add it](VersionVector::shorten).
pub(super) type ExactVector = VersionVector<{ usize::MAX }>;

/// Most documents have one or two writers.
type Entries = SmallVec<(Writer, u64), 2>;

/// The number of lives of one replica that a vector in a message or document lists.
pub(super) const LIVES_LISTED: usize = 16;

/// The entries are not a version vector in its only valid form: each writer once, in ascending order, with a time
/// above zero, and only the latest lives of each replica.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error("the writers of a version vector ascend, and each wrote something")]
pub struct VersionVectorError;

impl<const LIVES: usize> VersionVector<LIVES> {
    /// Makes a version vector of entries in any order, by sorting them.
    fn of(mut entries: Entries) -> Self {
        entries.sort();
        entries.dedup_by(|later, earlier| {
            let is_same = later.0 == earlier.0;
            if is_same {
                earlier.1 = later.1;
            }
            is_same
        });
        Self(listed(entries, LIVES))
    }

    /// The latest covered time of `writer`; 0 if there is none.
    #[must_use]
    pub fn time(&self, writer: Writer) -> u64 {
        self.listed_time(writer).max(self.listed_time(Writer::unlisted(writer.node())))
    }

    fn listed_time(&self, writer: Writer) -> u64 {
        self.0.binary_search_by_key(&writer, |entry| entry.0).map_or(0, |at| self.0[at].1)
    }

    /// Whether this write is covered.
    #[must_use]
    pub fn covers(&self, stamp: Stamp) -> bool {
        self.time(stamp.writer) >= stamp.time
    }

    /// Whether this write is covered by the entry of its own writer.
    #[must_use]
    pub fn lists(&self, stamp: Stamp) -> bool {
        self.listed_time(stamp.writer) >= stamp.time
    }

    /// Whether this is the latest covered write of its writer.
    #[must_use]
    pub fn has(&self, stamp: Stamp) -> bool {
        self.listed_time(stamp.writer) == stamp.time
    }

    /// Whether this vector covers everything that `other` covers.
    #[must_use]
    pub fn includes(&self, other: &Self) -> bool {
        other.iter().all(|stamp| self.covers(stamp))
    }

    /// Adds a write, and with it all earlier ones of its writer.
    pub fn add(&mut self, stamp: Stamp) {
        if self.covers(stamp) {
            return;
        }
        match self.0.binary_search_by_key(&stamp.writer, |entry| entry.0) {
            Ok(at) => self.0[at].1 = stamp.time,
            Err(at) => self.0.insert(at, (stamp.writer, stamp.time)),
        }
        if self.lives(stamp.writer) > LIVES || stamp.writer.is_unlisted() {
            self.0 = listed(std::mem::take(&mut self.0), LIVES);
        }
    }

    /// Converts the vector to one that lists another number of lives.
    pub(super) fn listing<const N: usize>(self) -> VersionVector<N> {
        VersionVector(if N >= LIVES { self.0 } else { listed(self.0, N) })
    }

    /// Lists no more than [`LIVES_LISTED`] lives of one replica.
    pub(super) fn shorten(&mut self, node: NodeId) {
        let writer = Writer::unlisted(node);
        if self.lives(writer) > LIVES_LISTED {
            let short: VersionVector = self.clone().listing();
            self.add(Stamp { time: short.listed_time(writer), writer });
        }
    }

    /// Whether some replica has an entry for unlisted lives.
    pub(super) fn has_unlisted(&self) -> bool {
        self.0.iter().any(|(writer, _)| writer.is_unlisted())
    }

    /// The number of entries of a writer's replica.
    fn lives(&self, writer: Writer) -> usize {
        self.of_node(writer.node()).len()
    }

    fn of_node(&self, node: NodeId) -> &[(Writer, u64)] {
        let first = self.0.partition_point(|entry| entry.0.node() < node);
        let after = self.0[first..].partition_point(|entry| entry.0.node() == node);
        &self.0[first..first + after]
    }

    /// Adds everything that `other` covers.
    pub fn join(&mut self, other: &Self) {
        if !self.includes(other) {
            let mut entries = std::mem::take(&mut self.0);
            entries.extend(&other.0);
            *self = Self::of(entries);
        }
    }

    /// The latest covered write of each entry, in the order of writers.
    pub fn iter(&self) -> impl Iterator<Item = Stamp> + '_ {
        self.0.iter().map(|&(writer, time)| Stamp { time, writer })
    }

    /// The latest covered write of each listed writer.
    pub fn writes(&self) -> impl Iterator<Item = Stamp> + '_ {
        self.iter().filter(|stamp| !stamp.writer.is_unlisted())
    }

    /// The greatest covered stamp; [`Stamp::ZERO`] if nothing is covered.
    #[must_use]
    pub fn latest(&self) -> Stamp {
        self.iter().max().unwrap_or_default()
    }

    /// The latest covered time of any life of a replica.
    #[must_use]
    pub fn latest_of(&self, node: NodeId) -> u64 {
        self.of_node(node).iter().map(|entry| entry.1).max().unwrap_or(0)
    }

    /// The number of replicas with covered writes.
    #[must_use]
    pub fn replicas(&self) -> usize {
        self.0.chunk_by(|one, next| one.0.node() == next.0.node()).count()
    }

    /// The number of entries.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether nothing is covered.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Keeps only the latest lives of each replica. The entry for unlisted ones covers the rest. `entries` must be
/// sorted.
fn listed(entries: Entries, most: usize) -> Entries {
    if entries.len() <= most && !entries.iter().any(|(writer, _)| writer.is_unlisted()) {
        return entries;
    }
    let mut kept = Entries::new();
    for lives in entries.chunk_by(|one, next| one.0.node() == next.0.node()) {
        let unlisted = Writer::unlisted(lives[0].0.node());
        let mut covered = lives.last().filter(|(writer, _)| *writer == unlisted).map_or(0, |last| last.1);
        let times = lives.iter().filter(|(writer, time)| *writer != unlisted && *time > covered);
        let mut times: SmallVec<u64, { LIVES_LISTED + 1 }> = times.map(|(_, time)| *time).collect();
        if times.len() > most {
            times.sort_unstable_by(|one, other| other.cmp(one));
            covered = times[most];
        }
        kept.extend(lives.iter().filter(|(writer, time)| *writer != unlisted && *time > covered).copied());
        if covered > 0 {
            kept.push((unlisted, covered));
        }
    }
    kept
}

/// A `SmallVec` would clone its entries one by one.
impl<const LIVES: usize> Clone for VersionVector<LIVES> {
    fn clone(&self) -> Self {
        Self(Entries::from(&self.0[..]))
    }
}

impl<const LIVES: usize> TryFrom<Vec<(Writer, u64)>> for VersionVector<LIVES> {
    type Error = VersionVectorError;

    fn try_from(entries: Vec<(Writer, u64)>) -> Result<Self, VersionVectorError> {
        // Most states of documents begin with two empty vectors.
        if entries.is_empty() {
            return Ok(Self::default());
        }
        let ascends = entries.is_sorted_by(|one, next| one.0 < next.0);
        let entries = Entries::from(entries);
        if ascends
            && entries.iter().all(|entry| entry.1 > 0)
            && listed(Entries::from(&entries[..]), LIVES) == entries
        {
            Ok(Self(entries))
        } else {
            Err(VersionVectorError)
        }
    }
}

impl<const LIVES: usize> FromIterator<Stamp> for VersionVector<LIVES> {
    fn from_iter<I: IntoIterator<Item = Stamp>>(stamps: I) -> Self {
        let stamps = stamps.into_iter().filter(|stamp| stamp.time > 0);
        Self::of(stamps.map(|stamp| (stamp.writer, stamp.time)).collect())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::testing::cases;

    fn vector(entries: &[(u32, u64)]) -> VersionVector {
        entries.iter().map(|&(node, time)| Stamp { time, writer: Writer::first(NodeId(node)) }).collect()
    }

    fn read(entries: &[(u32, u64)]) -> Option<VersionVector> {
        let entries: Vec<(NodeId, u64)> = entries.iter().map(|&(node, time)| (NodeId(node), time)).collect();
        postcard::from_bytes(&postcard::to_vec(&entries).unwrap()).ok()
    }

    #[test]
    fn one_form_alone_is_read() {
        assert_eq!(read(&[]), Some(VersionVector::default()));
        assert_eq!(read(&[(1, 5), (3, 2)]), Some(vector(&[(1, 5), (3, 2)])));
        for entries in [[(3, 2), (1, 5)], [(1, 5), (1, 6)], [(1, 5), (3, 0)]] {
            assert_eq!(read(&entries), None, "{entries:?}");
        }
    }

    #[test]
    fn stamps_in_any_order_and_joins_keep_the_latest_of_each_writer() {
        let one = vector(&[(3, 2), (1, 5), (1, 7), (2, 0), (3, 1)]);
        assert_eq!(
            one.iter().map(|stamp| (stamp.writer.node().0, stamp.time)).collect::<Vec<_>>(),
            [(1, 7), (3, 2)]
        );
        let mut both = one.clone();
        both.join(&vector(&[(0, 1), (1, 6), (3, 9)]));
        assert_eq!(both, vector(&[(0, 1), (1, 7), (3, 9)]));
        assert_eq!(both.len(), 3);
        both.join(&one);
        assert_eq!(both, vector(&[(0, 1), (1, 7), (3, 9)]));
    }

    /// One insertion at a time would move some 10^10 entries.
    #[test]
    fn many_writers_in_the_worst_order_cost_a_sort() {
        let descending = |from: u32| (0..200_000).rev().map(move |nth| (2 * nth + from, 1));
        let mut one = vector(&descending(0).collect::<Vec<_>>());
        one.join(&vector(&descending(1).collect::<Vec<_>>()));
        assert_eq!(one.len(), 400_000);
    }

    fn life(node: u32, life: u32, time: u64) -> Stamp {
        Stamp { time, writer: Writer::new(NodeId(node), life) }
    }

    #[test]
    fn a_vector_of_many_lives_is_short_and_covers_all_of_them() {
        let mut many: VersionVector = VersionVector::default();
        (1..1_000).for_each(|nth| many.add(life(3, nth * 7_919 % 1_009, u64::from(nth))));
        many.add(life(4, 5, 2));
        assert_eq!(many.len(), LIVES_LISTED + 2);
        assert!((1..1_000).all(|nth| many.covers(life(3, nth * 7_919 % 1_009, u64::from(nth)))));
        assert!(!many.covers(life(3, 1_010, 999)) && !many.covers(life(4, 6, 1)));
        assert!(many.covers(life(3, 1_010, 100)) && !many.lists(life(3, 1_010, 100)));
        assert_eq!(many.latest(), life(3, 999 * 7_919 % 1_009, 999));
        let bytes = postcard::to_vec(&many).unwrap();
        assert_eq!(postcard::from_bytes::<VersionVector>(&bytes).unwrap(), many);
    }

    fn some() -> impl Strategy<Value = VersionVector> {
        let stamp = (0..3_u32, 0..40_u32, 1..200_u64).prop_map(|(node, nth, time)| life(node, nth, time));
        proptest::collection::vec(stamp, 0..120).prop_map(|stamps| stamps.into_iter().collect())
    }

    proptest! {
        #![proptest_config(cases(500))]

        /// Joins have one result in any order, also where lives are no longer listed.
        #[test]
        fn joins_are_idempotent_commutative_and_associative((a, b, c) in (some(), some(), some())) {
            let join = |one: &VersionVector, other: &VersionVector| {
                let mut joined = one.clone();
                joined.join(other);
                joined
            };
            prop_assert_eq!(join(&a, &a), a.clone());
            prop_assert_eq!(join(&a, &b), join(&b, &a));
            prop_assert_eq!(join(&join(&a, &b), &c), join(&a, &join(&b, &c)));
            prop_assert!(join(&a, &b).includes(&a) && join(&a, &b).includes(&b));
            let mut added = a.clone();
            b.iter().for_each(|stamp| added.add(stamp));
            prop_assert_eq!(added, join(&a, &b));
        }
    }
}
