//! The state of a hub as pages of some 64 KiB, so that no step encodes all of it.
//!
//! Each collection that grows with the number of tasks has pages of its own. The remainder is encoded last, as one value split into pages.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::ordered::{OrderedMap, SharedMap, SharedSet};
use seedbed_contract::{Page, Time};
use serde::{Deserialize, Serialize};

use super::attempt_history::AttemptHistory;
use super::finished::FinishedTasks;
use super::history::{Submissions, TaskHistory};
use super::incidents::WorkerIncidents;
use super::jobs::Jobs;
use super::orphaned_runs::OrphanedRuns;
use super::restores::Restores;
use super::tasks::Tasks;
use super::timing::Timing;
use super::{Alarm, Assignment, State, Task};
use crate::hub::builtin::queue::{Key, LaneId};
use crate::hub::custom::PolicyFactories;
use crate::hub::data::catalogue::DataCatalogue;
use crate::hub::dispatch::send_ahead::SentAhead;
use crate::hub::entry::{CopyId, Event, TaskId};
use crate::hub::rules::Topology;
use crate::hub::{Hub, Rules};

/// The target size of a snapshot page. A page ends with the first item that brings it to this size.
const PAGE_BYTES: usize = 64 << 10;

/// The position in the state at which a page begins.
#[derive(Clone, Copy, Deserialize, Serialize)]
enum Cursor {
    Tasks(TaskId),
    Copies(CopyId),
    Alarms(Time, Alarm),
    Queue(LaneId, Key, TaskId),
    /// The finished tasks, from this index on.
    Done(usize),
    /// The submissions with keys, from this index on.
    Keys(usize),
    /// The remainder of the state, from this byte offset on.
    Rest(usize),
    Trails(TaskId),
    Jobs(TaskId),
    Catalogue(TaskId),
}

/// Rebuilds a hub from the pages of its snapshot.
#[derive(Clone, Debug, Default)]
pub struct HubLoader {
    tasks: Tasks,
    copies: OrderedMap<CopyId, Box<Assignment>>,
    alarms: SharedSet<(Time, Alarm)>,
    queue: Vec<(LaneId, Key, TaskId)>,
    done: FinishedTasks,
    submissions: Submissions,
    trails: SharedMap<TaskId, AttemptHistory>,
    jobs: Jobs,
    catalogue: DataCatalogue,
    rest: Vec<u8>,
    factories: Option<Arc<PolicyFactories>>,
    topology: Topology,
}

/// A page that this program cannot read.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error("the page is from another version, or damaged")]
pub struct UnreadablePage;

/// Encodes items until the page is full. Returns the page, and the position of the first item of the next one.
fn fill_page<P, I: Serialize>(kind: u8, items: impl Iterator<Item = (P, I)>) -> (Vec<u8>, Option<P>) {
    let mut bytes = vec![kind];
    for (place, item) in items {
        if bytes.len() >= PAGE_BYTES {
            return (bytes, Some(place));
        }
        // Writing to memory fails only if there is none left.
        bytes = postcard::serialize_with_flavor(&item, bytes).unwrap_or_default();
    }
    (bytes, None)
}

fn decode_items<'a, I: Deserialize<'a>>(mut bytes: &'a [u8], mut take: impl FnMut(I)) -> Option<()> {
    while !bytes.is_empty() {
        let (item, rest) = postcard::take_from_bytes(bytes).ok()?;
        take(item);
        bytes = rest;
    }
    Some(())
}

impl Hub {
    /// Encodes one page of the state: see [`Machine::page`](seedbed_contract::Machine::page). `rest` returns [`Self::rest`].
    #[must_use]
    pub fn page(&self, place: &[u8], rest: impl FnOnce() -> Bytes) -> Page {
        let state = &self.state;
        let place = postcard::from_bytes(place).unwrap_or(Cursor::Tasks(TaskId(0)));
        // Earlier releases cannot read a page of jobs, and there are none while such a member is left.
        let saves_jobs = self.rules.sends_ahead() || !self.rules.topology.keeps_unsaved_jobs;
        let after_jobs = state.catalogue.jobs.first_key().copied().map_or(Cursor::Rest(0), Cursor::Catalogue);
        let after_trails =
            state.jobs.0.first_key().copied().filter(|_| saves_jobs).map_or(after_jobs, Cursor::Jobs);
        let (bytes, next) = match place {
            Cursor::Tasks(from) => {
                let tasks = state.tasks.range(from..).map(|(id, task)| (id, (id, task, task.history())));
                let (bytes, next) = fill_page(0, tasks);
                (bytes, Some(next.map_or(Cursor::Copies(CopyId(0)), Cursor::Tasks)))
            }
            Cursor::Copies(from) => {
                let (bytes, next) =
                    fill_page(7, state.copies.range(from..).map(|(id, copy)| (*id, (id, copy))));
                (bytes, Some(next.map_or(Cursor::Alarms(Time::ZERO, Alarm::FIRST), Cursor::Copies)))
            }
            Cursor::Alarms(at, alarm) => {
                let (bytes, next) = fill_page(1, state.alarms.range((at, alarm)..).map(|it| (*it, it)));
                let next = next.map(|(at, alarm)| Cursor::Alarms(at, alarm));
                (bytes, Some(next.unwrap_or(Cursor::Queue(LaneId::default(), Key(i128::MIN), TaskId(0)))))
            }
            Cursor::Queue(lane, key, id) => {
                let items = state.queue.iter_from(lane, key, id).map(|it| (it, it));
                let (bytes, next) = fill_page(2, items);
                (bytes, Some(next.map_or(Cursor::Done(0), |(lane, key, id)| Cursor::Queue(lane, key, id))))
            }
            Cursor::Done(from) => {
                let done = state.done.iter_from(from);
                let (bytes, next) = fill_page(3, (from..).zip(done));
                (bytes, Some(next.map_or(Cursor::Keys(0), Cursor::Done)))
            }
            Cursor::Keys(from) => {
                let (bytes, next) = fill_page(4, (from..).zip(state.submissions.iter_from(from)));
                // Earlier releases cannot read a page of attempt histories, and their decisions leave none.
                let after = state.trails.first_key().copied().map_or(after_trails, Cursor::Trails);
                (bytes, Some(next.map_or(after, Cursor::Keys)))
            }
            Cursor::Trails(from) => {
                let (bytes, next) =
                    fill_page(8, state.trails.range(&from).map(|(id, trail)| (*id, (id, trail))));
                (bytes, Some(next.map_or(after_trails, Cursor::Trails)))
            }
            Cursor::Jobs(from) => {
                let (bytes, next) =
                    fill_page(9, state.jobs.0.range(&from).map(|(last, job)| (*last, (last, job))));
                (bytes, Some(next.map_or(after_jobs, Cursor::Jobs)))
            }
            Cursor::Catalogue(from) => {
                let (bytes, next) =
                    fill_page(10, state.catalogue.jobs.range(&from).map(|(last, job)| (*last, (last, job))));
                (bytes, Some(next.map_or(Cursor::Rest(0), Cursor::Catalogue)))
            }
            Cursor::Rest(from) => {
                let rest = rest();
                let to = rest.len().min(from.saturating_add(PAGE_BYTES));
                let mut bytes = vec![if to == rest.len() { 6 } else { 5 }];
                bytes.extend_from_slice(rest.get(from..to).unwrap_or_default());
                (bytes, (to < rest.len()).then_some(Cursor::Rest(to)))
            }
        };
        let next = next.and_then(|place| postcard::to_vec(&place).ok()).map(Bytes::from);
        Page { bytes: bytes.into(), next }
    }

    /// Frees some tasks of a discarded hub, so that no step drops all of them. Returns whether none is left.
    pub(crate) fn free_some_tasks(&mut self) -> bool {
        self.state.tasks.drop_first_pages() && self.state.trails.shed() && self.state.jobs.0.shed()
    }

    /// Encodes the rules, the caller's value `more`, the part of the state that has no pages of its own, and the state of custom policies.
    #[must_use]
    pub fn rest(&self, more: &impl Serialize) -> Bytes {
        let encode = || {
            let small = self.state.without_paged_parts();
            let bytes = postcard::to_vec(&(self.rules.event(), more))?;
            let mut bytes = postcard::serialize_with_flavor(
                &small.extras,
                postcard::serialize_with_flavor(&(small.epoch, &small), bytes)?,
            )?;
            if self.rules.saves_timing() {
                bytes = postcard::serialize_with_flavor(&self.state.timing, bytes)?;
            }
            if self.rules.tracks_incidents() {
                bytes = postcard::serialize_with_flavor(&self.state.incidents, bytes)?;
            }
            if self.rules.tracks_orphaned_runs() {
                bytes = postcard::serialize_with_flavor(&self.state.strays, bytes)?;
            }
            if self.rules.sends_ahead() {
                bytes = postcard::serialize_with_flavor(&self.state.ahead, bytes)?;
            }
            if self.rules.counts_shutdowns() {
                let (shutdowns, losses) = (&self.state.shutdowns, &self.state.catalogue.losses);
                bytes = postcard::serialize_with_flavor(&(shutdowns, losses), bytes)?;
            }
            if self.rules.tracks_restores() {
                postcard::serialize_with_flavor(&self.state.restores, bytes)
            } else {
                Ok(bytes)
            }
        };
        let mut bytes = encode().unwrap_or_default();
        bytes.extend(self.save_policies());
        bytes.into()
    }
}

impl HubLoader {
    /// A loader for a hub with the custom policies of these rules. The default one is for built-in policies.
    #[must_use]
    pub(crate) fn with_policies_of(rules: &Rules) -> Self {
        Self { factories: rules.factories.clone(), topology: rules.topology.clone(), ..Self::default() }
    }

    /// Reads the next page. After the last one, returns the hub and the value `more` that was passed to [`Hub::rest`].
    ///
    /// # Errors
    /// If the page is from another version, or damaged.
    pub fn load<T: for<'a> Deserialize<'a>>(
        &mut self,
        page: &[u8],
    ) -> Result<Option<(Hub, T)>, UnreadablePage> {
        let (kind, items) = page.split_first().ok_or(UnreadablePage)?;
        let read = match kind {
            0 => decode_items(items, |(id, task, history): (TaskId, Task, TaskHistory)| {
                self.tasks.insert(id, Task { history, ..task });
            }),
            1 => decode_items(items, |alarm| {
                self.alarms.insert(alarm);
            }),
            2 => decode_items(items, |place| self.queue.push(place)),
            3 => decode_items(items, |id| self.done.push_back(id)),
            4 => decode_items(items, |(key, submission)| self.submissions.insert(key, submission)),
            7 => decode_items(items, |(id, copy)| {
                self.copies.insert(id, copy);
            }),
            8 => decode_items(items, |(id, trail)| {
                self.trails.insert(id, trail);
            }),
            9 => decode_items(items, |(last, job)| {
                self.jobs.0.insert(last, job);
            }),
            10 => decode_items(items, |(last, job)| {
                self.catalogue.jobs.insert(last, job);
            }),
            5 | 6 => {
                self.rest.extend_from_slice(items);
                Some(())
            }
            _ => None,
        };
        read.ok_or(UnreadablePage)?;
        if *kind == 6 { self.finish().map(Some).ok_or(UnreadablePage) } else { Ok(None) }
    }

    fn finish<T: for<'a> Deserialize<'a>>(&mut self) -> Option<(Hub, T)> {
        let Self {
            tasks,
            copies,
            alarms,
            queue,
            done,
            submissions,
            trails,
            jobs,
            catalogue,
            rest,
            factories,
            topology,
        } = std::mem::take(self);
        self.factories.clone_from(&factories);
        self.topology.clone_from(&topology);
        let ((rules, more), rest): ((Event, T), _) = postcard::take_from_bytes(&rest).ok()?;
        let ((epoch, mut state), rest): ((Time, State), _) = postcard::take_from_bytes(rest).ok()?;
        let Event::Rules { decisions, hub, trust } = &rules else { return None };
        let rules = Rules::from_log(*decisions, hub, trust, factories, topology)?;
        (state.tasks, state.alarms, state.done, state.jobs) = (tasks, alarms, done, jobs);
        (state.copies, state.submissions, state.epoch) = (copies, submissions, epoch);
        state.catalogue = catalogue;
        queue.into_iter().for_each(|(lane, key, id)| state.queue.push(lane, key, id));
        let (extras, mut policies) = postcard::take_from_bytes(rest).ok()?;
        state.restore_profiles(extras);
        if rules.saves_timing() {
            (state.timing, policies) = postcard::take_from_bytes(policies).ok()?;
        }
        if rules.tracks_incidents() {
            let (incidents, after) = postcard::take_from_bytes(policies).ok()?;
            policies = after;
            state.restore_incidents(incidents);
            state.trails = trails;
        }
        if rules.tracks_orphaned_runs() {
            (state.strays, policies) = postcard::take_from_bytes(policies).ok()?;
        }
        if rules.sends_ahead() {
            (state.ahead, policies) = postcard::take_from_bytes(policies).ok()?;
        }
        if rules.counts_shutdowns() {
            ((state.shutdowns, state.catalogue.losses), policies) =
                postcard::take_from_bytes(policies).ok()?;
        }
        if rules.tracks_restores() {
            (state.restores, policies) = postcard::take_from_bytes(policies).ok()?;
        }
        let mut hub = Hub::resume(rules.into(), state);
        hub.load_policies(policies)?;
        Some((hub, more))
    }
}

impl State {
    /// A clone of the state without its paged collections, and without the parts that were added since version 6 of the decisions.
    fn without_paged_parts(&self) -> Self {
        Self {
            now: self.now,
            book: self.book.clone(),
            tasks: Tasks::default(),
            copies: OrderedMap::new(),
            workers: self.workers.clone(),
            queue: self.queue.without_tasks(),
            alarms: SharedSet::default(),
            seats: self.seats.clone(),
            planned: self.planned.clone(),
            known_answers: self.known_answers.clone(),
            reference_run: self.reference_run.clone(),
            checks_since: self.checks_since,
            done: FinishedTasks::default(),
            open: self.open,
            ended: self.ended,
            users: self.users.clone(),
            next_task: self.next_task,
            next_copy: self.next_copy,
            epoch: self.epoch,
            submissions: Submissions::default(),
            extras: self.extras.clone(),
            timing: Timing::default(),
            incidents: WorkerIncidents::default(),
            trails: SharedMap::default(),
            strays: OrphanedRuns::default(),
            jobs: Jobs::default(),
            ahead: SentAhead::default(),
            shutdowns: OrderedMap::new(),
            catalogue: DataCatalogue::default(),
            restores: Restores::default(),
        }
    }
}
