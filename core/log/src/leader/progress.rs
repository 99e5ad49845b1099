//! The leader's record of each follower's progress, and the flow control of the entries in flight to it.
//!
//! Short batches take the control lane, and are retransmitted after a timeout. Long batches take the bulk lane, where they
//! delay no heartbeat. No timeout suits them, because it would depend on the link. So the leader sends an empty `Append`
//! behind them, like TCP's tail loss probe, and retransmits only what the follower then lacks.

use seedbed_contract::{Duration, Time};
use serde::Serialize;

use super::snapshot_transfer::PageWindow;
use crate::log::Log;
use crate::messages::SHORT_BATCH_BYTES_MAX;

pub(super) const BATCH_ENTRIES_MAX: usize = 1024;
/// The maximum number of bytes of entries in one message, unless a single entry is longer.
pub(super) const BATCH_BYTES_MAX: usize = 64 << 10;
/// The maximum number of batches in flight to one follower, unless they are full. Later proposals go together into the next one.
const WINDOW_BATCHES: u32 = 2;
/// The maximum number of bytes of full batches in flight to one follower.
const WINDOW_BYTES: usize = 2 << 20;
/// The delay of a long batch after which the bulk lane counts as congested, provided that heartbeats are answered.
const CONGESTION_DELAY: Duration = Duration::from_secs(1);
/// The time for which a congested follower gets short batches, which overtake the bulk lane. A single long entry still takes that lane.
const CONGESTION_BACKOFF: Duration = Duration::from_secs(30);
/// The longest entry that may take the control lane. A longer one takes the bulk lane in every protocol, even in a batch of its own.
const CONTROL_LANE_ENTRY_BYTES_MAX: usize = 10 << 10;
/// A follower is catching up if it has acknowledged a long batch or asked for a long page within this time.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);
/// The time of a short batch at 32 kbit/s.
const SHORT_BATCH_TIME_MAX: Duration = Duration::from_secs(1);
/// The longest outage of a slow link through which the leader keeps what the follower needs next.
const OUTAGE_MAX: Duration = Duration::from_secs(120);

/// The long batches that are in flight to a follower on the bulk lane.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct BulkInFlight {
    /// The index of the entry before the first unacknowledged batch.
    after: u64,
    /// The index of the last entry in flight.
    pub(super) last: u64,
    /// Whether a loss probe has followed the batches.
    pub(super) is_probed: bool,
    /// When the first batch was sent, or the one before it was acknowledged.
    since: Time,
}

/// The leader's record of one follower: its `matchIndex` and `nextIndex`, and the messages in flight to it.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Progress {
    /// The paper's `matchIndex`: the last entry that the follower has on disk.
    ///
    /// In the paper it only rises. Here it falls when the follower turns out to have lost entries with its disk.
    pub(super) match_index: u64,
    /// Whether `match_index` counts towards a commit. It does not until the follower has found out what it has forgotten: see
    /// [`DiskTrust`](crate::disk_trust::DiskTrust).
    pub(super) counts: bool,
    /// The highest `match_index` of this term. The leader may have counted it towards a commit, so it tells it to a restarted follower.
    pub(super) promised: u64,
    /// The paper's `nextIndex`: the next entry to send.
    ///
    /// Unless the leader is probing with a short batch, the index moves on when entries leave, and not when they are acknowledged.
    pub(super) next_index: u64,
    /// The number of messages with entries that have no answer yet.
    pub(super) in_flight: u32,
    /// When the leader last sent the follower an `Append` or an offer, or got a `Fetch` from it.
    pub(super) sent_at: Time,
    /// Whether the leader is still searching for the index up to which the logs agree, with one message at a time.
    pub(super) is_probing: bool,
    /// Whether the follower is receiving a snapshot.
    pub(super) is_installing: bool,
    /// Whether the follower's last acknowledgement was for entries that were committed already, so the quorum is faster without it.
    pub(super) is_spare: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) bulk: Option<BulkInFlight>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) pages: Option<Box<PageWindow>>,
    /// When the follower last acknowledged a long batch, or asked for a long page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) bulk_progress_at: Option<Time>,
    /// How often the follower has acknowledged new entries, or asked for a further page. Only metrics read it.
    #[serde(skip)]
    pub(super) advances: u64,
    /// When the answer to a heartbeat last showed that the bulk lane is congested.
    #[serde(skip_serializing_if = "Option::is_none")]
    congested_at: Option<Time>,
    /// When the bulk lane was last congested, or the follower last asked for a part of a snapshot.
    #[serde(skip)]
    pub(super) slow_at: Option<Time>,
    /// If the node is no longer a member: when it was removed, or has last asked about that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) removed_at: Option<Time>,
}

impl Progress {
    pub(super) const fn new(next_index: u64, now: Time) -> Self {
        Self {
            match_index: 0,
            counts: false,
            promised: 0,
            next_index,
            in_flight: 0,
            sent_at: now,
            is_probing: true,
            is_installing: false,
            is_spare: false,
            bulk: None,
            pages: None,
            bulk_progress_at: None,
            advances: 0,
            congested_at: None,
            slow_at: None,
            removed_at: None,
        }
    }

    /// Sets `next_index` back to just after `match_index`, and forgets the messages in flight.
    pub(super) const fn start_probing(&mut self) {
        self.next_index = self.match_index + 1;
        self.in_flight = 0;
        self.is_probing = true;
        self.is_installing = false;
        self.bulk = None;
    }

    /// Detects a congested bulk lane from the answer to a heartbeat, in which the follower's log ends at `last`. That entry need
    /// not be on disk, so a hung disk is not taken for a busy link.
    pub(super) fn on_heartbeat_ack<E: Serialize>(&mut self, last: u64, log: &Log<E>, now: Time) {
        self.congested_at.take_if(|at| now.since(*at) >= CONGESTION_BACKOFF);
        let is_stuck =
            |flight: &BulkInFlight| last <= flight.after && now.since(flight.since) >= CONGESTION_DELAY;
        let Some(flight) = self.bulk.filter(is_stuck) else { return };
        self.slow_at = Some(now);
        let is_news = self.congested_at.replace(now).is_none();
        // The batch may wait for half a minute, and all commits with it. So its entries are resent, if they can overtake it.
        if is_news && log.bytes_between(flight.after, flight.after + 1) <= CONTROL_LANE_ENTRY_BYTES_MAX {
            self.start_probing();
            self.next_index = flight.after + 1;
        }
    }

    /// Whether the follower answers heartbeats, while its next entries are stuck in the bulk lane.
    pub(super) fn is_congested(&self, now: Time) -> bool {
        self.congested_at.is_some_and(|at| now.since(at) < CONGESTION_DELAY)
    }

    pub(super) fn is_catching_up(&self, now: Time) -> bool {
        self.is_congested(now) || self.bulk_progress_at.is_some_and(|at| now.since(at) < CATCH_UP_TIMEOUT)
    }

    /// Whether the follower was catching up slowly not long ago. If it is silent now, its link may only be down for a while.
    pub(super) fn is_on_slow_link(&self, now: Time) -> bool {
        self.slow_at.is_some_and(|at| now.since(at) < OUTAGE_MAX)
    }

    /// The time that the short batches in flight may need on a congested link. To repeat them sooner would only lengthen its queue.
    pub(super) fn queueing_allowance(&self) -> Duration {
        let is_slow = self.congested_at.is_some() && self.bulk.is_none();
        if is_slow { SHORT_BATCH_TIME_MAX * u64::from(self.in_flight) } else { Duration::ZERO }
    }

    /// The maximum number of bytes in the next batch, unless its first entry is longer.
    pub(super) const fn batch_bytes_max(&self) -> usize {
        if self.congested_at.is_some() { SHORT_BATCH_BYTES_MAX } else { BATCH_BYTES_MAX }
    }

    /// Whether there is a next batch, and the window lets it be sent.
    pub(super) fn may_send<E: Serialize>(&self, log: &Log<E>) -> bool {
        if self.next_index > log.last().index || self.is_installing {
            return false;
        }
        if self.is_idle() {
            return true;
        }
        let after = self.next_index - 1;
        let has_room = match self.bulk {
            _ if self.is_probing => false,
            None => self.in_flight < WINDOW_BATCHES,
            Some(flight) => {
                let is_full = self.congested_at.is_none() && log.bytes_after(after) >= BATCH_BYTES_MAX / 2;
                let bytes_in_flight = log.bytes_between(flight.after, flight.last);
                (self.in_flight < WINDOW_BATCHES || is_full) && bytes_in_flight < WINDOW_BYTES
            }
        };
        if !has_room {
            return false;
        }
        // On the other lane, the batch could overtake those before it, and the follower would reject it.
        let entries = log.batch_len(self.next_index, BATCH_ENTRIES_MAX, self.batch_bytes_max());
        is_bulk_batch(log, after, after + entries as u64) == self.bulk.is_some()
    }

    pub(super) const fn is_idle(&self) -> bool {
        self.in_flight == 0 && self.bulk.is_none()
    }

    pub(super) fn on_sent<E: Serialize>(&mut self, entries: usize, log: &Log<E>, now: Time) {
        let after = self.next_index - 1;
        let last = after + entries as u64;
        if is_bulk_batch(log, after, last) {
            self.bulk.get_or_insert(BulkInFlight { after, last, is_probed: false, since: now }).last = last;
        }
        if !self.is_probing || self.bulk.is_some() {
            self.next_index = last + 1;
        }
        self.in_flight += 1;
        self.sent_at = now;
    }

    pub(super) fn on_acknowledged(&mut self, matched: u64, now: Time) {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.advances += u64::from(matched > self.match_index);
        self.match_index = self.match_index.max(matched);
        self.promised = self.promised.max(matched);
        self.next_index = self.next_index.max(self.match_index + 1);
        self.is_probing = false;
        self.is_installing = false;
        self.pages = None;
        if let Some(flight) = &mut self.bulk
            && matched > flight.after
        {
            flight.after = matched;
            flight.since = now;
            self.bulk_progress_at = Some(now);
            if matched >= flight.last {
                self.bulk = None;
                self.in_flight = 0;
            }
        }
    }

    /// Whether the rejection of a batch after this entry answers an earlier message, and so tells nothing new.
    pub(super) fn is_stale_rejection(&self, after: u64) -> bool {
        match self.bulk {
            Some(flight) if after == flight.last => !flight.is_probed,
            Some(flight) if self.is_probing => after != flight.after,
            _ => after < self.match_index || after >= self.next_index + u64::from(self.is_probing),
        }
    }
}

fn is_bulk_batch<E: Serialize>(log: &Log<E>, after: u64, last: u64) -> bool {
    log.bytes_between(after, last) > SHORT_BATCH_BYTES_MAX
}
