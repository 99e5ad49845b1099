//! The copies that wait at a worker, and the reports that keep their leases: see `hub/dispatch/send_ahead.rs`.

use std::collections::VecDeque;

use seedbed_contract::{Duration, Time};
use serde::Serialize;

use super::Worker;
use crate::cluster::Cx;
use crate::cluster::messages::{AssignedCopy, Message, Timer};
use crate::cluster::shipping::cargo::Progress;
use crate::cluster::upgrade::{ASKS_AGAIN, LINES_AT_WORKERS, REPEATED_RECEIPTS, REPORTS_TO_ALL_HUBS};
use crate::hub::data::sources::DataId;
use crate::hub::{CopyId, Key, TaskId, report_period};

/// A worker reports no more often, whatever the lease.
const PERIOD_MIN: Duration = Duration::from_millis(1);

/// The copies that wait for room, in the order in which they start.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Line {
    waiting: VecDeque<Waiting>,
    /// How long the copies have waited that the present step has started.
    #[serde(skip)]
    pub(super) waits: Vec<(CopyId, Duration)>,
}

#[derive(Clone, Debug, Serialize)]
struct Waiting {
    assignment: AssignedCopy,
    since: Time,
    #[serde(skip)]
    key: Option<(Key, TaskId)>,
}

impl Line {
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = &AssignedCopy> {
        self.waiting.iter().map(|waiting| &waiting.assignment)
    }

    /// Adds a copy before those at the end that have higher keys. Without a key, it passes none.
    pub(super) fn insert_by_key(&mut self, assignment: AssignedCopy, key: Option<(Key, TaskId)>, now: Time) {
        let before = self.waiting.iter().rposition(|waiting| key.is_none() || waiting.key <= key);
        self.waiting.insert(before.map_or(0, |at| at + 1), Waiting { assignment, since: now, key });
    }

    /// Adds a copy in the order of the hub's numbers, because messages can overtake each other.
    fn insert(&mut self, assignment: AssignedCopy, now: Time) {
        let before = self.waiting.iter().rposition(|waiting| waiting.assignment.copy < assignment.copy);
        self.waiting.insert(before.map_or(0, |at| at + 1), Waiting { assignment, since: now, key: None });
    }

    pub(super) fn pop(&mut self, now: Time) -> Option<AssignedCopy> {
        let Waiting { assignment, since, .. } = self.waiting.pop_front()?;
        self.waits.push((assignment.copy, now.since(since)));
        Some(assignment)
    }

    pub(super) fn remove(&mut self, copy: CopyId) {
        if let Some(at) = self.waiting.iter().position(|waiting| waiting.assignment.copy == copy) {
            self.waiting.remove(at);
        }
    }
}

impl Worker {
    /// How long a copy has waited in the line, if the last step has started it from there.
    pub(crate) fn wait_of(&self, copy: CopyId) -> Option<Duration> {
        self.line.waits.iter().find(|(started, _)| *started == copy).map(|(_, wait)| *wait)
    }

    /// The number of copies that were in the line before the last step has started any.
    pub(crate) fn line_length(&self) -> usize {
        self.line.waiting.len() + self.line.waits.iter().filter(|(_, wait)| !wait.is_zero()).count()
    }

    /// The copies that wait for their uploads or in the line, each with its time in the line so far.
    pub(crate) fn times_in_line(&self, now: Time) -> impl Iterator<Item = (CopyId, Duration)> {
        let waiting =
            self.line.waiting.iter().map(move |waiting| (waiting.assignment.copy, now.since(waiting.since)));
        self.supply.uploading.keys().map(|copy| (*copy, Duration::ZERO)).chain(waiting)
    }

    /// Puts a new copy where it waits.
    pub(super) fn admit(&mut self, mut assignment: AssignedCopy, cx: &mut Cx<'_>) {
        let Some(terms) = assignment.terms.take() else { return self.queue.push_back(assignment) };
        let copy = assignment.copy;
        self.supply.expect(copy, terms.shortage);
        self.supply.outputs.extend(terms.output.map(|output| (copy, output)));
        let lacks_data = self.supply.lacks_data(copy);
        let must_ask = terms.must_ask || cx.version >= ASKS_AGAIN && self.supply.lacks_dropped_data(copy);
        self.supply.unrequested.extend((lacks_data && must_ask).then_some(copy));
        if terms.is_offloaded {
            self.plan_report(self.data_period(), cx);
            match lacks_data {
                true => _ = self.supply.uploading.insert(copy, (assignment, terms.upload)),
                false => self.end_upload(assignment, terms.upload, cx),
            }
        } else if terms.is_ahead {
            self.plan_report(self.period_of(&assignment), cx);
            self.line.insert(assignment, cx.now);
        } else {
            self.queue.push_back(assignment);
        }
    }

    /// The time between two reports of a copy that waits for room.
    pub(super) fn period_of(&self, assignment: &AssignedCopy) -> Duration {
        let hub = &self.config.parameters.hub;
        report_period(hub.lease.max(self.capacity.takes(assignment.work) * u64::from(hub.lease_times)))
    }

    /// The same while data are under way. These reports also repair lost orders.
    pub(super) fn data_period(&self) -> Duration {
        let parameters = &self.config.parameters;
        parameters.heartbeat.min(report_period(parameters.hub.lease))
    }

    /// Makes sure that the next report comes within this time.
    pub(super) fn plan_report(&mut self, period: Duration, cx: &mut Cx<'_>) {
        let period = period.max(PERIOD_MIN);
        if cx.version >= LINES_AT_WORKERS && self.reports_at.is_none_or(|at| cx.now + period < at) {
            self.reports_at = Some(cx.now + period);
            cx.set(Timer::Report, period);
        }
    }

    /// Tells the hub of all copies that do not compute, and repeats the outputs that have not returned.
    pub(super) fn report_progress(&mut self, cx: &mut Cx<'_>) {
        self.reports_at = None;
        let supply = &self.supply;
        let without_room = || self.queue.iter().chain(self.line.iter());
        let fetching = self.fetching.keys().filter(|copy| supply.lacks_data(**copy));
        let mut delayed: Vec<CopyId> =
            fetching.chain(supply.uploading.keys()).chain(supply.repeating.keys()).copied().collect();
        let computed: Vec<CopyId> = supply.returning.keys().copied().collect();
        let of_data = (!delayed.is_empty() || !computed.is_empty()).then(|| self.data_period());
        let Some(period) = without_room().map(|assignment| self.period_of(assignment)).chain(of_data).min()
        else {
            return;
        };
        delayed.extend(without_room().map(|assignment| assignment.copy));
        computed.iter().for_each(|copy| supply.outputs[copy].send(cx));
        let progress = Progress { worker: self.me, delayed, computed, shortages: supply.requested() };
        if !progress.shortages.is_empty() && cx.program_version >= REPORTS_TO_ALL_HUBS {
            // A late message of a replaced leader may have misled this worker, and the true one greets it only once. Without an answer,
            // the copy would wait for its data for ever.
            for hub in self.hubs().filter(|hub| *hub != self.hub) {
                cx.send_now(hub, Message::Progress(progress.clone()));
            }
        }
        self.send_progress(progress, cx);
        for output in supply.returning.keys().map(|copy| supply.outputs[copy]) {
            if let DataId::Output { task, copy } = output.cargo.piece.id
                && cx.version >= REPEATED_RECEIPTS
            {
                cx.send_now(output.to, Message::AskReceipt { task, copy });
            }
        }
        self.plan_report(period, cx);
    }

    pub(super) fn send_progress(&self, progress: Progress, cx: &mut Cx<'_>) {
        cx.send_now(self.hub, Message::Progress(Progress { worker: self.me, ..progress }));
    }
}
