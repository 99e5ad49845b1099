//! Admission control: which proposals a leader appends to its log, and when.
//!
//! An entry waits for all entries before it. Therefore long changes wait outside the log while it has about a second of work, and
//! short ones, such as the renewal of a lease, pass them. What waits there too long is refused, and certainly not carried out.

use std::collections::VecDeque;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::refusal::Refusal;
use seedbed_contract::{Duration, Machine, NodeId, Time};
use serde::Serialize;

use super::{LeaderState, Proposal};
use crate::entry::{Asker, Request};
use crate::group::{Cx, Group};
use crate::messages::{Outcome, bulk_bytes};

/// With more uncommitted bytes than this, the leader refuses all changes.
const UNCOMMITTED_BYTES_MAX: usize = 4 << 20;
/// With fewer uncommitted bytes than this, the log has room for long changes.
const UNCOMMITTED_BYTES_MIN: usize = 64 << 10;
/// The period for measuring commit throughput. The bytes committed in this period and the last set the budget for long changes.
const THROUGHPUT_PERIOD: Duration = Duration::from_millis(500);
/// With more bytes than this in the backlog, the leader refuses long changes.
const BACKLOG_BYTES_MAX: u64 = 4 << 20;
const BACKLOG_TIME_MAX: Duration = Duration::from_secs(4);

#[derive(Clone, Debug, Serialize)]
pub(super) struct Admission<E> {
    /// The askers whose changes are in the log or in the backlog.
    pending: OrderedSet<Asker>,
    backlog: VecDeque<DeferredChange<E>>,
    backlog_bytes: u64,
    period_began: Time,
    /// The commit index at the start of the current [`THROUGHPUT_PERIOD`].
    period_index: u64,
    committed_in_last_period: usize,
}

#[derive(Clone, Debug, Serialize)]
struct DeferredChange<E> {
    asker: Asker,
    request: Request,
    entry: E,
    bytes: u64,
    since: Time,
}

impl<E> Admission<E> {
    pub(super) fn new(commit_index: u64, now: Time) -> Self {
        Self {
            pending: OrderedSet::new(),
            backlog: VecDeque::new(),
            backlog_bytes: 0,
            period_began: now,
            period_index: commit_index,
            committed_in_last_period: 0,
        }
    }

    pub(super) fn has_no_backlog(&self) -> bool {
        self.backlog.is_empty()
    }
}

impl<M: Machine> LeaderState<M> {
    /// Whether this leader already has the change of this asker, and will answer it.
    pub(crate) fn is_pending(&self, asker: Asker) -> bool {
        self.admission.pending.contains(&asker)
    }

    pub(crate) fn take_proposal(&mut self, index: u64) -> Option<Proposal> {
        let proposal = self.askers.pop_front_if(|proposal| proposal.index == index)?;
        self.admission.pending.remove(&proposal.asker);
        Some(proposal)
    }
}

impl<M: Machine> Group<M> {
    /// Appends a client's change to the leader's log. A long change waits in the backlog if the log has no room, or is refused.
    pub(crate) fn propose(&mut self, asker: Asker, request: Request, entry: M::Entry, cx: &mut Cx<'_, M>) {
        let has_room = self.has_room_for_long_changes();
        let Some(leading) = &mut self.leading else { return };
        if leading.is_pending(asker) {
            // A second entry would only wait behind the first.
            return;
        }
        let admission = &mut leading.admission;
        let bytes = if has_room && admission.has_no_backlog() { 0 } else { bulk_bytes(&entry) };
        if bytes == 0 || self.state.cached_outcome(request).is_some() {
            return self.append_proposal(asker, request, entry, cx);
        }
        if admission.backlog_bytes > BACKLOG_BYTES_MAX {
            return self.send_answer(asker, Outcome::Refused(Refusal::Busy), cx);
        }
        admission.pending.insert(asker);
        admission.backlog_bytes += bytes;
        admission.backlog.push_back(DeferredChange { asker, request, entry, bytes, since: cx.now });
    }

    fn has_room_for_long_changes(&self) -> bool {
        let Some(leading) = &self.leading else { return false };
        let Admission { period_index, committed_in_last_period, .. } = leading.admission;
        let committed = committed_in_last_period + self.log.bytes_between(period_index, self.commit_index);
        // The other half is left for short changes.
        self.log.bytes_after(self.commit_index)
            < committed.clamp(UNCOMMITTED_BYTES_MIN, UNCOMMITTED_BYTES_MAX / 2)
    }

    /// Moves changes from the backlog into the log, and refuses those that have waited too long.
    pub(super) fn admit_backlog(&mut self, cx: &mut Cx<'_, M>) {
        self.advance_throughput_period(cx);
        loop {
            let has_room = self.has_room_for_long_changes();
            let Some(leading) = &mut self.leading else { return };
            let admission = &mut leading.admission;
            let is_due =
                |change: &mut DeferredChange<_>| has_room || cx.now.since(change.since) >= BACKLOG_TIME_MAX;
            let Some(change) = admission.backlog.pop_front_if(is_due) else { return };
            admission.backlog_bytes -= change.bytes;
            admission.pending.remove(&change.asker);
            if has_room {
                self.append_proposal(change.asker, change.request, change.entry, cx);
            } else {
                self.send_answer(change.asker, Outcome::Refused(Refusal::Busy), cx);
            }
        }
    }

    fn advance_throughput_period(&mut self, cx: &mut Cx<'_, M>) {
        let Some(leading) = &mut self.leading else { return };
        let admission = &mut leading.admission;
        if cx.now.since(admission.period_began) >= THROUGHPUT_PERIOD {
            admission.committed_in_last_period =
                self.log.bytes_between(admission.period_index, self.commit_index);
            admission.period_index = self.commit_index;
            admission.period_began = cx.now;
            self.extend_proposal_timeouts(cx);
        }
    }

    /// Extends the timeouts of the waiting proposals, if only congested links keep the next entries from a quorum.
    fn extend_proposal_timeouts(&mut self, cx: &mut Cx<'_, M>) {
        let Some(leading) = self.leading.as_ref().filter(|leading| !leading.askers.is_empty()) else {
            return;
        };
        let is_congested = |node| leading.followers.get(&node).is_some_and(|it| it.is_congested(cx.now));
        let has_next = |node| match leading.followers.get(&node) {
            Some(progress) => progress.counts && progress.match_index > self.commit_index,
            None => leading.stored > self.commit_index,
        };
        let voters = self.raft.voters();
        if voters.is_quorum(has_next) || !voters.is_quorum(|node| has_next(node) || is_congested(node)) {
            return;
        }
        let mut numbers = OrderedMap::<NodeId, Vec<u64>>::new();
        for Proposal { asker, .. } in &leading.askers {
            numbers.entry(asker.node).or_default().push(asker.number);
        }
        for (node, numbers) in numbers {
            self.extend_request_timeouts(node, numbers, cx);
        }
    }

    fn append_proposal(&mut self, asker: Asker, request: Request, entry: M::Entry, cx: &mut Cx<'_, M>) {
        if let Some(known) = self.state.cached_outcome(request) {
            return self.send_answer(asker, known, cx);
        }
        if self.is_transferring_lead() {
            // The successor gets the request in a moment.
            return;
        }
        if let Some(answer) = self.state.machine.refuse(&entry) {
            let index = self.applied();
            return self.send_answer(asker, Outcome::Done { index, answer }, cx);
        }
        let is_busy = self.log.bytes_after(self.commit_index) > UNCOMMITTED_BYTES_MAX;
        let taken = if is_busy { Err(Refusal::Busy) } else { self.append_change(request, entry, cx) };
        if let Err(refusal) = taken {
            return self.send_answer(asker, Outcome::Refused(refusal), cx);
        }
        let index = self.log.last().index;
        if let Some(leading) = &mut self.leading {
            leading.askers.push_back(Proposal { index, asker });
            leading.admission.pending.insert(asker);
        }
        self.replicate(cx);
    }
}
