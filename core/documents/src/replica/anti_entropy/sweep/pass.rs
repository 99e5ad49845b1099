//! How far the sweep of one collection has come.

use std::collections::VecDeque;

use seedbed_contract::ordered::OrderedMap;

use super::messages::{Comparison, Span, SweepAnswer, SweepRequest};
use super::pace::Pace;
use crate::reconcile::{Counters, EntrySet, Key, SessionKey};
use crate::replica::anti_entropy::handover::BATCH_MAX;
use crate::store::Store;
use crate::{DocumentId, Name, Stamp};

/// A request names one range for each such number of bytes that its answer may have.
const BYTES_PER_RANGE: usize = 512;
/// A pass compares more ranges once its known differences last for at most this number of steps.
const STEPS_AHEAD: usize = 4;
/// Only a member that lies makes a pass remember more ranges and wanted documents than this.
const OPEN_MAX: usize = 1 << 20;

#[derive(Clone, Debug)]
pub(super) struct Pass {
    pub(super) collection: Name,
    pub(super) epoch: Stamp,
    /// The ranges that may differ, in ascending order.
    ranges: VecDeque<Span>,
    give: VecDeque<DocumentId>,
    want: VecDeque<DocumentId>,
    /// The number of documents in the last gift, and in the last answer that had any.
    last_given: usize,
    last_served: usize,
    /// The number of documents that were left to another pass, and that of the pass before.
    skipped: usize,
    skipped_before: usize,
    pub(super) cost: Counters,
    pub(super) documents: u64,
    pub(super) document_bytes: u64,
}

/// How much of the beginning of each queue a request has covered.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Asked {
    given: usize,
    given_bytes: usize,
    wanted: usize,
    ranges: usize,
}

impl Pass {
    pub(super) fn new(collection: Name, epoch: Stamp) -> Self {
        Self {
            collection,
            epoch,
            ranges: [Span::ALL].into(),
            give: VecDeque::new(),
            want: VecDeque::new(),
            last_given: 0,
            last_served: 0,
            skipped: 0,
            skipped_before: usize::MAX,
            cost: Counters::default(),
            documents: 0,
            document_bytes: 0,
        }
    }

    pub(super) fn is_over(&self) -> bool {
        self.ranges.is_empty() && self.give.is_empty() && self.want.is_empty()
    }

    fn empty_request(&self, bytes_max: usize) -> SweepRequest {
        let (collection, epoch, bytes_max) = (self.collection.clone(), self.epoch, bytes_max as u32);
        SweepRequest {
            collection,
            epoch,
            bytes_max,
            given: Vec::new(),
            wanted: Vec::new(),
            ranges: Vec::new(),
        }
    }

    /// The request with the next documents that the member lacks, if there are any.
    pub(super) fn gift(&self, store: &Store, bytes_max: usize) -> Option<(SweepRequest, Asked)> {
        let (mut request, mut asked) = (self.empty_request(bytes_max), Asked::default());
        for id in self.give.iter().take(BATCH_MAX) {
            if let Some(state) = store.state(self.collection.as_str(), *id) {
                if asked.given_bytes + state.as_bytes().len() > bytes_max && !request.given.is_empty() {
                    break;
                }
                asked.given_bytes += state.as_bytes().len();
                request.given.push((*id, state.clone()));
            }
            asked.given += 1;
        }
        (asked.given > 0).then_some((request, asked))
    }

    /// The request for the next documents and comparisons, if one is due. A minimal step does only one thing.
    pub(super) fn question(
        &self,
        set: &EntrySet,
        key: SessionKey,
        pace: &Pace,
    ) -> Option<(SweepRequest, Asked)> {
        let mut asked = Asked::default();
        if !pace.is_minimal() || self.give.is_empty() {
            asked.wanted = self.want.len().min(1 + 2 * self.last_served);
        }
        // Comparisons keep a few steps ahead of the transfer, so that each contact moves documents.
        let lead = if pace.is_minimal() { 0 } else { STEPS_AHEAD * (1 + self.last_given + self.last_served) };
        if self.give.len() + self.want.len() <= lead {
            asked.ranges = self.ranges.len().min(1 + pace.bytes_max / BYTES_PER_RANGE);
        }
        let request = SweepRequest {
            wanted: self.want.iter().take(asked.wanted).copied().collect(),
            ranges: self
                .ranges
                .iter()
                .take(asked.ranges)
                .map(|span| (*span, span.fingerprint(set, key)))
                .collect(),
            ..self.empty_request(pace.bytes_max)
        };
        (asked.wanted + asked.ranges > 0).then_some((request, asked))
    }

    /// Leaves the next document to another pass. It may be too long for any contact, or have arrived without a confirmation.
    pub(super) fn skip(&mut self) {
        self.skipped += usize::from(self.give.pop_front().or_else(|| self.want.pop_front()).is_some());
        self.repeat_if_skipped();
    }

    /// Takes note of an answer. Returns false if it does not fit the request.
    pub(super) fn advance(
        &mut self,
        asked: Asked,
        answer: &SweepAnswer,
        set: &EntrySet,
        key: SessionKey,
    ) -> bool {
        let (served, compared) = (answer.served as usize, answer.comparisons.len());
        if served > asked.wanted || compared > asked.ranges || asked.given + served + compared == 0 {
            return false;
        }
        self.give.drain(..asked.given);
        self.want.drain(..served);
        if asked.given > 0 {
            self.last_given = asked.given;
        } else if served > 0 {
            self.last_served = served;
        }
        let taken_bytes: usize = answer.documents.iter().map(|(_, state)| state.as_bytes().len()).sum();
        self.documents += (asked.given + answer.documents.len()) as u64;
        self.document_bytes += (asked.given_bytes + taken_bytes) as u64;
        let spans: Vec<Span> = self.ranges.drain(..compared).collect();
        let mut differing = Vec::new();
        for (span, comparison) in spans.into_iter().zip(&answer.comparisons) {
            match comparison {
                Comparison::Equal => {}
                Comparison::Entries(theirs) => self.compare_entries(span, theirs, set, key),
                Comparison::Parts(parts) => {
                    let starts: Vec<Key> = parts.iter().map(|(start, _)| *start).collect();
                    if !divide(&starts, span) {
                        return false;
                    }
                    let parts = span.split(&starts).zip(parts);
                    let differs =
                        |(part, (_, theirs)): &(Span, &(Key, u64))| part.fingerprint(set, key) != *theirs;
                    differing.extend(parts.filter(differs).map(|(part, _)| part));
                }
            }
        }
        differing.into_iter().rev().for_each(|part| self.ranges.push_front(part));
        self.repeat_if_skipped();
        self.ranges.len() + self.want.len() <= OPEN_MAX
    }

    fn compare_entries(&mut self, span: Span, theirs: &[(DocumentId, u64)], set: &EntrySet, key: SessionKey) {
        let is_lacking =
            |(id, hash): &&(DocumentId, u64)| set.entry(*id).is_none_or(|own| key.entry(&own) != *hash);
        self.want.extend(theirs.iter().filter(is_lacking).map(|(id, _)| *id));
        let theirs: OrderedMap<DocumentId, u64> = theirs.iter().copied().collect();
        let own = set.entries(span.from, span.to);
        self.give
            .extend(own.iter().filter(|own| theirs.get(&own.id) != Some(&key.entry(own))).map(|own| own.id));
    }

    /// Begins again while that leaves fewer documents behind. Only a session ends some differences, such as a removed tombstone.
    fn repeat_if_skipped(&mut self) {
        if self.is_over() && (1..self.skipped_before).contains(&self.skipped) {
            self.skipped_before = std::mem::take(&mut self.skipped);
            self.ranges.push_back(Span::ALL);
        }
    }
}

/// Whether parts that begin at these positions are smaller than a range, and cover it.
fn divide(starts: &[Key], span: Span) -> bool {
    matches!(starts, [first, .., last] if *first == span.from && span.to.is_none_or(|to| *last < to))
        && starts.is_sorted_by(|one, next| one < next)
}
