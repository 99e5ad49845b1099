//! The data of a worker's copies in a simulation: those that they wait for, and the outputs that return.
//!
//! A copy occupies its cores while its data arrive, as the hub's estimates assume. So the worker asks for the data of its line only one
//! round trip before their copy can begin. An offloaded task instead joins the line when its data are there.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::mem;

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_contract::{Duration, NodeId, Time};

use super::Worker;
use super::holders::Holders;
use crate::call::Call;
use crate::cluster::Cx;
use crate::cluster::messages::{AssignedCopy, Job, JobOutcome, Message, Timer};
use crate::cluster::shipping::cargo::{Arrived, Progress, Shipment, UploadTerms};
use crate::cluster::upgrade::WIDE_COPIES_WAIT;
use crate::hub::data::reports::DataReport;
use crate::hub::data::sources::{DataId, MissingData, Piece};
use crate::hub::{CopyId, TaskId};

#[derive(Clone, Debug, Default)]
pub(super) struct Supply {
    pub(super) arrived: Arrived,
    pub(super) holders: Holders,
    /// What copies still need, until they compute.
    needs: OrderedMap<CopyId, Needs>,
    /// The same pieces, each with its copy.
    awaited: OrderedSet<(Piece, CopyId)>,
    /// The copies of the line whose data nobody has asked for.
    pub(super) unrequested: OrderedSet<CopyId>,
    /// The pieces of the copies that the present step has stopped.
    pub(super) dropped: Vec<DataId>,
    /// The latest of all such pieces. An order for one of them may have come just as it was dropped, and so had no effect.
    once_dropped: Arrived,
    /// Whether data have arrived on an engine that does not simulate their transfer. The estimate then stands in for it.
    is_unpaced: bool,
    /// The offloaded copies whose data have not arrived.
    pub(super) uploading: OrderedMap<CopyId, (AssignedCopy, UploadTerms)>,
    /// Those whose data have arrived in the present step, if the hub waits for that news.
    unreported_uploads: Vec<CopyId>,
    /// The time in the latest such report.
    last_upload: Time,
    /// The copies for which the worker first computes lost data again: see [`MissingData::repeats`].
    pub(super) repeating: OrderedMap<CopyId, AssignedCopy>,
    /// The outputs that must return before the hub gets their results.
    pub(super) outputs: OrderedMap<CopyId, Shipment>,
    /// The results of those that are on their way.
    pub(super) returning: OrderedMap<CopyId, JobOutcome>,
    /// When the started copies should end.
    ends: OrderedMap<CopyId, Time>,
    /// The time that the hub has taken to welcome this worker.
    pub(super) round_trip: Duration,
}

#[derive(Clone, Debug, Default)]
struct Needs {
    pieces: OrderedSet<Piece>,
    repeats: OrderedMap<TaskId, Duration>,
}

/// When the cores of a copy should become free.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
struct Vacancy {
    at: Time,
    /// Whether it moves with the present time, because a copy is late. A timer for it would fire again and again.
    is_overdue: bool,
    cores: u32,
}

impl Supply {
    /// Replaces the needs of a copy.
    pub(super) fn expect(&mut self, copy: CopyId, MissingData { pieces, repeats }: MissingData) {
        self.take_needs(copy);
        let pieces: OrderedSet<Piece> =
            pieces.into_iter().filter(|piece| !self.arrived.contains(piece.id)).collect();
        if !pieces.is_empty() || !repeats.is_empty() {
            self.awaited.extend(pieces.iter().map(|piece| (*piece, copy)));
            self.needs.insert(copy, Needs { pieces, repeats });
        }
    }

    fn take_needs(&mut self, copy: CopyId) -> Needs {
        let needs = self.needs.remove(&copy).unwrap_or_default();
        needs.pieces.iter().for_each(|piece| _ = self.awaited.remove(&(*piece, copy)));
        needs
    }

    fn first_awaiting(&self, piece: Piece) -> Option<CopyId> {
        self.awaited.range((piece, CopyId(0))..=(piece, CopyId(u64::MAX))).next().map(|(_, copy)| *copy)
    }

    pub(super) fn lacks_dropped_data(&self, copy: CopyId) -> bool {
        self.needs
            .get(&copy)
            .is_some_and(|needs| needs.pieces.iter().any(|piece| self.once_dropped.contains(piece.id)))
    }

    pub(super) fn lacks_data(&self, copy: CopyId) -> bool {
        self.needs.get(&copy).is_some_and(|needs| !needs.pieces.is_empty())
    }

    fn shortage_of(&self, copy: CopyId) -> Option<(CopyId, MissingData)> {
        let Needs { pieces, repeats } = self.needs.get(&copy).filter(|needs| !needs.pieces.is_empty())?;
        Some((copy, MissingData { pieces: pieces.iter().copied().collect(), repeats: repeats.clone() }))
    }

    /// The data that should be on their way.
    pub(super) fn requested(&self) -> Vec<(CopyId, MissingData)> {
        let copies = self.needs.keys().filter(|copy| !self.unrequested.contains(copy));
        copies.filter_map(|copy| self.shortage_of(*copy)).collect()
    }

    /// A copy has ended.
    pub(super) fn forget(&mut self, copy: CopyId) {
        let needs = self.take_needs(copy);
        for piece in needs.pieces {
            // Another copy may need the same file.
            if self.first_awaiting(piece).is_none() {
                self.dropped.push(piece.id);
                self.once_dropped.insert(piece.id);
                self.holders.choices.remove(&piece.id);
            }
        }
        self.unrequested.remove(&copy);
        self.uploading.remove(&copy);
        self.repeating.remove(&copy);
        self.outputs.remove(&copy);
        self.returning.remove(&copy);
        self.ends.remove(&copy);
    }
}

impl Worker {
    pub(in crate::cluster) fn wants_data(&self, id: DataId) -> bool {
        !self.supply.arrived.contains(id) && !self.supply.dropped.contains(&id)
    }

    /// `is_paced` says whether the engine has taken the time for the signal's data.
    pub(in crate::cluster) fn on_signal(
        &mut self,
        from: NodeId,
        signal: Message,
        is_paced: bool,
        cx: &mut Cx<'_>,
    ) {
        self.begin_step();
        match signal {
            _ if signal.is_order() && !self.takes_orders_from(from, cx) => self.ask_who_leads(from, cx),
            Message::Data(cargo) => {
                self.supply.is_unpaced = !is_paced;
                self.receive(cargo.piece, cx);
            }
            Message::Resupply { copy, shortage } if self.supply.lacks_data(copy) => {
                self.supply.expect(copy, shortage);
                self.continue_if_supplied(copy, cx);
            }
            Message::AskProgress => self.report_progress(cx),
            Message::Holders { choices, lives } => {
                lives.into_iter().for_each(|(holder, life)| self.supply.holders.note_life(holder, life));
                choices.into_iter().for_each(|(cargo, holders)| self.choose_holder(cargo, holders, cx));
            }
            Message::Pong => {
                // Data may wait for the first of their holders that can be reached again.
                let was_unreachable =
                    self.supply.holders.unanswered.remove(&from).is_some_and(|since| since <= cx.now);
                if was_unreachable {
                    self.leave_silent_holders(cx);
                }
            }
            Message::Returned { copy, .. } => {
                if let Some(outcome) = self.supply.returning.remove(&copy) {
                    self.supply.outputs.remove(&copy);
                    let result = self.end(copy, outcome, cx);
                    self.tell(result.into_iter().collect(), cx);
                }
            }
            _ => {}
        }
        self.end_step(cx);
    }

    fn receive(&mut self, piece: Piece, cx: &mut Cx<'_>) {
        self.supply.holders.choices.remove(&piece.id);
        if self.supply.arrived.insert(piece.id)
            && let DataId::File { job, file } = piece.id
        {
            self.report_data(vec![DataReport::Received { job, file }], cx);
        }
        while let Some(copy) = self.supply.first_awaiting(piece) {
            self.supply.awaited.remove(&(piece, copy));
            self.supply.needs.get_mut(&copy).into_iter().for_each(|needs| _ = needs.pieces.remove(&piece));
            self.continue_if_supplied(copy, cx);
        }
    }

    fn report_data(&self, reports: Vec<DataReport>, cx: &mut Cx<'_>) {
        cx.send_now(self.hub, Message::Report { worker: self.me, begun: self.begun, reports });
    }

    /// Reports the uploads that have ended in this step.
    ///
    /// The hub starts copies in the order of their reports, and messages can overtake each other. So the started copies come first
    /// in each message. Otherwise the hub could take one of them for a waiting one, and move it to another worker.
    pub(super) fn report_uploads(&mut self, cx: &mut Cx<'_>) {
        if self.supply.unreported_uploads.is_empty() {
            return;
        }
        let mut reports: Vec<_> =
            self.occupied.keys().map(|copy| DataReport::Uploaded(*copy, Time::ZERO)).collect();
        for copy in mem::take(&mut self.supply.unreported_uploads) {
            if !self.occupied.contains_key(&copy) {
                self.supply.last_upload = cx.now.max(self.supply.last_upload + Duration::from_nanos(1));
                reports.push(DataReport::Uploaded(copy, self.supply.last_upload));
            }
        }
        self.report_data(reports, cx);
    }

    /// Puts an offloaded copy whose data are there into the line.
    pub(super) fn end_upload(&mut self, assignment: AssignedCopy, terms: UploadTerms, cx: &mut Cx<'_>) {
        self.supply.unreported_uploads.extend(terms.is_reported.then_some(assignment.copy));
        self.line.insert_by_key(assignment, terms.key, cx.now);
    }

    fn continue_if_supplied(&mut self, copy: CopyId, cx: &mut Cx<'_>) {
        if self.supply.lacks_data(copy) {
            return;
        }
        self.supply.unrequested.remove(&copy);
        if let Some((assignment, terms)) = self.supply.uploading.remove(&copy) {
            self.end_upload(assignment, terms, cx);
        } else if let Some(assignment) = self.fetching.remove(&copy) {
            let result = self.fetch(assignment, cx);
            self.tell(result.into_iter().collect(), cx);
        }
        self.begin_next(cx);
    }

    /// Takes a copy that has its cores as far as its data allow. Returns its result if it takes no time.
    pub(super) fn fetch(
        &mut self,
        assignment: AssignedCopy,
        cx: &mut Cx<'_>,
    ) -> Option<(CopyId, JobOutcome)> {
        let copy = assignment.copy;
        let mut estimate = self.capacity.receives(assignment.data.0);
        if self.capacity.is_networked() {
            if self.supply.lacks_data(copy) {
                self.supply.ends.insert(copy, cx.now + estimate + self.capacity.takes(assignment.work));
                self.fetching.insert(copy, assignment);
                self.plan_report(self.data_period(), cx);
                return None;
            }
            let repeats = self.supply.needs.get(&copy).into_iter().flat_map(|needs| needs.repeats.values());
            let lost_work = repeats.fold(Duration::ZERO, |sum, work| sum + *work);
            self.supply.ends.insert(copy, cx.now + self.capacity.takes(lost_work + assignment.work));
            if !lost_work.is_zero() {
                cx.run(Job { copy, call: Call::stand_in(""), work: lost_work });
                self.supply.repeating.insert(copy, assignment);
                self.plan_report(self.data_period(), cx);
                return None;
            }
            if !self.supply.is_unpaced {
                estimate = Duration::ZERO;
            }
        }
        if estimate.is_zero() {
            return self.prepare(assignment, cx);
        }
        self.fetching.insert(copy, assignment);
        cx.set(Timer::Fetched(copy), estimate);
        None
    }

    /// Sends the output of a computed copy back, and frees its room at the hub.
    pub(super) fn send_back(&mut self, copy: CopyId, output: Shipment, outcome: JobOutcome, cx: &mut Cx<'_>) {
        self.supply.ends.remove(&copy);
        self.supply.returning.insert(copy, outcome);
        output.send(cx);
        if output.to != cx.me {
            self.send_progress(Progress { computed: vec![copy], ..Progress::default() }, cx);
            self.plan_report(self.data_period(), cx);
        }
    }

    /// Asks for the data of the copies that have begun, or should begin within a round trip.
    pub(super) fn request_data(&mut self, cx: &mut Cx<'_>) {
        let mut due: Vec<CopyId> =
            self.fetching.keys().chain(self.supply.uploading.keys()).copied().collect();
        let end_of = |(copy, end): (&CopyId, &Time)| {
            let work_left = self.fetching.get(copy).map_or(Duration::ZERO, |assignment| assignment.work);
            let earliest = cx.now + self.capacity.takes(work_left);
            let cores = self.cores_of(*copy).unwrap_or_default();
            Reverse(Vacancy { at: earliest.max(*end), is_overdue: *end <= earliest, cores })
        };
        let mut vacancies: BinaryHeap<Reverse<Vacancy>> = self.supply.ends.iter().map(end_of).collect();
        let busy_cores: u32 = vacancies.iter().map(|Reverse(vacancy)| vacancy.cores).sum();
        let mut free_cores = self.capacity.core_slots().saturating_sub(busy_cores);
        let horizon = cx.now + self.supply.round_trip;
        for assignment in self.line.iter() {
            let mut first =
                vacancies.pop().map_or(Vacancy { at: cx.now, is_overdue: true, cores: 0 }, |it| it.0);
            free_cores += first.cores;
            // A wide copy waits for several others.
            while free_cores < assignment.cores
                && cx.version >= WIDE_COPIES_WAIT
                && let Some(Reverse(next)) = vacancies.pop()
            {
                (first, free_cores) = (next, free_cores + next.cores);
            }
            if first.at > horizon {
                let all = vacancies.into_iter().map(|Reverse(vacancy)| vacancy).chain([first]);
                if let Some(next) = all.filter(|vacancy| !vacancy.is_overdue).min() {
                    cx.set(Timer::LookAhead, next.at.since(horizon));
                }
                break;
            }
            due.push(assignment.copy);
            free_cores = free_cores.saturating_sub(assignment.cores);
            let takes = self.capacity.receives(assignment.data.0) + self.capacity.takes(assignment.work);
            vacancies.push(Reverse(Vacancy { at: first.at + takes, cores: assignment.cores, ..first }));
        }
        due.retain(|copy| self.supply.unrequested.remove(copy));
        let shortages: Vec<_> = due.into_iter().filter_map(|copy| self.supply.shortage_of(copy)).collect();
        if !shortages.is_empty() {
            self.send_progress(Progress { shortages, ..Progress::default() }, cx);
        }
    }
}
