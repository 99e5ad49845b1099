//! The segments that are on their way, and which of them count as lost. All times are in nanoseconds.
//!
//! This is RACK (RFC 8985), as in Linux: a segment is lost once a later one has arrived, and it has had a round trip and a
//! reordering window to arrive, too.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::round_trip::RoundTrip;
use crate::net::packet::Segment;

/// Each true loss takes 1/N off the time for which reordering is expected. Linux forgets it after N recoveries.
const FORGETS_ONE_IN: u64 = 16;

/// One transmission of a segment. Those of one instant leave in the order of their offsets.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
struct Transmission {
    at: u64,
    offset: u64,
}

#[derive(Clone, Copy, Debug)]
struct Sent {
    end: u64,
    /// The times of its first and of its last transmission.
    first_at: u64,
    at: u64,
}

/// The latest transmission that is known to have arrived.
#[derive(Clone, Copy, Debug)]
struct Delivery {
    transmission: Transmission,
    round_trip: u64,
}

#[derive(Debug, Default)]
pub(super) struct Scoreboard {
    /// By their offsets. A segment leaves when it is acknowledged, also selectively: our receivers never discard one.
    segments: BTreeMap<u64, Sent>,
    /// The last transmission of each of them.
    transmissions: BTreeSet<Transmission>,
    delivery: Option<Delivery>,
    /// The highest end of a segment that has arrived.
    delivered_end: u64,
    /// The longest round trip of a segment that was overtaken, and has still arrived.
    reordered_round_trip: u64,
}

impl Scoreboard {
    pub(super) fn add(&mut self, offsets: Range<u64>, now: u64) {
        self.insert(offsets.start, Sent { end: offsets.end, first_at: now, at: now });
    }

    /// Notes that the segments which begin at these offsets leave again.
    pub(super) fn retransmit(&mut self, offsets: Range<u64>, now: u64) {
        for (offset, sent) in self.remove(offsets) {
            self.insert(offset, Sent { at: now, ..sent });
        }
    }

    /// Takes in the acknowledgements of a segment of the peer.
    pub(super) fn hear(&mut self, segment: &Segment, now: u64) {
        let delivered_before = self.delivered_end;
        let selective = segment.blocks.iter().flatten().map(|block| block.start..block.end);
        for offsets in std::iter::once(0..segment.acknowledged).chain(selective) {
            for (offset, sent) in self.remove(offsets) {
                // If the peer has seen nothing as late as the retransmission, then the original has arrived after all.
                let is_retransmitted = sent.first_at < sent.at;
                let was_spurious = is_retransmitted && segment.echo < sent.at;
                if is_retransmitted && !was_spurious {
                    self.reordered_round_trip -= self.reordered_round_trip / FORGETS_ONE_IN;
                } else if sent.end < delivered_before {
                    self.reordered_round_trip = self.reordered_round_trip.max(now - sent.first_at);
                }
                self.delivered_end = self.delivered_end.max(sent.end);
                let transmission = Transmission { at: sent.at, offset };
                if !was_spurious && self.delivery.is_none_or(|known| known.transmission < transmission) {
                    self.delivery = Some(Delivery { transmission, round_trip: now - sent.at });
                }
            }
        }
    }

    /// Whether a segment has bytes both before this offset and from it on.
    pub(super) fn is_within_segment(&self, offset: u64) -> bool {
        self.segments.range(..offset).next_back().is_some_and(|(_, sent)| offset < sent.end)
    }

    /// When the next segment will count as lost, unless it is acknowledged before.
    pub(super) fn next_loss_at(&self, round_trip: RoundTrip) -> Option<u64> {
        self.overtaken(round_trip).next().map(|(lost_at, _)| lost_at)
    }

    /// The offsets of the segments that count as lost, in ascending order.
    pub(super) fn lost(&self, round_trip: RoundTrip, now: u64) -> Vec<Range<u64>> {
        let lost = self.overtaken(round_trip).take_while(|(lost_at, _)| *lost_at <= now);
        let mut lost: Vec<_> = lost.map(|(_, offset)| offset..self.segments[&offset].end).collect();
        lost.sort_unstable_by_key(|offsets| offsets.start);
        lost
    }

    /// The offsets of all segments, in ascending order.
    pub(super) fn segments(&self) -> impl DoubleEndedIterator<Item = Range<u64>> + ExactSizeIterator {
        self.segments.iter().map(|(offset, sent)| *offset..sent.end)
    }

    /// For each segment that a later one has overtaken, when it counts as lost, and its offset. The earliest comes first.
    fn overtaken(&self, round_trip: RoundTrip) -> impl Iterator<Item = (u64, u64)> {
        // Linux widens its window step by step while it sees spurious retransmissions, up to the mean round trip. A simulated link
        // with jitter reorders far more than a real one, and no congestion control limits the harm. So this waits half as long again
        // as the slowest overtaken segment has taken, but no longer than two timeouts.
        let for_reordering = (self.reordered_round_trip * 3 / 2).min(round_trip.timeout(1));
        self.delivery.into_iter().flat_map(move |delivery| {
            let earlier = self.transmissions.range(..delivery.transmission);
            let patience = for_reordering.max(delivery.round_trip + round_trip.least() / 4);
            earlier.map(move |sent| (sent.at + patience, sent.offset))
        })
    }

    fn insert(&mut self, offset: u64, sent: Sent) {
        self.segments.insert(offset, sent);
        self.transmissions.insert(Transmission { at: sent.at, offset });
    }

    fn remove(&mut self, offsets: Range<u64>) -> Vec<(u64, Sent)> {
        let removed: Vec<_> = self.segments.extract_if(offsets.clone(), |_, _| true).collect();
        for (offset, sent) in &removed {
            assert!(sent.end <= offsets.end, "a retransmission joins segments, but never splits one");
            self.transmissions.remove(&Transmission { at: sent.at, offset: *offset });
        }
        removed
    }
}
