//! The hub as a machine: the hubs of a cluster replicate it through a log.

use std::sync::Arc;

use bytes::Bytes;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Machine, Moment, Opening, Page, Time};
use seedbed_core_log::Group;
use serde::{Deserialize, Serialize, Serializer};

use super::messages::{Query, Refusal, Reply};
use super::questions;
use crate::hub::{
    self, Capacity, CopyId, DataReport, EarlierLives, Event, Hub, HubLoader, Output, Rules, STEP_BUDGET,
    SlicedEvent,
};
use crate::trust::Identity;

/// A hub and its log.
pub(super) type HubLog = Group<ReplicatedHub>;

/// More copies than a hub can assign in a millisecond. The numbers stay below 2^53, so that all readers of JSON take them.
const COPIES_PER_MILLISECOND: u64 = 1 << 12;

/// The lowest number that a leader gives to a copy, if its term begins at this time of its wall clock.
pub(super) const fn first_copy_at(wall: Time) -> CopyId {
    CopyId(wall.0 / 1_000_000 * COPIES_PER_MILLISECOND)
}

/// A change of the hub, as it is in the log.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(remote = "Self")]
pub enum Change {
    /// Events, in this order.
    Events(Vec<Event>),
    /// A worker registers.
    Join {
        /// The worker.
        worker: Identity,
        /// The random number that the worker drew when it started. If it comes twice, the worker registers once.
        begun: u64,
        /// The capacity of the worker.
        capacity: Capacity,
        /// What has happened before this life.
        #[serde(skip)]
        earlier: EarlierLives,
    },
}

/// A hub that changes only by its log.
#[derive(Clone, Debug, Serialize)]
pub struct ReplicatedHub {
    #[serde(serialize_with = "state")]
    hub: Hub,
    /// The random number that each registered worker drew when it started.
    begun: OrderedMap<Identity, u64>,
    /// The random draw of the latest change. Those of timeouts follow from it, so nobody can predict them.
    draw: u64,
    #[serde(skip)]
    loader: HubLoader,
    /// The last part of the pages, once a state that is being saved has encoded it.
    #[serde(skip)]
    rest: Option<Bytes>,
    #[serde(skip)]
    unfinished: Option<Box<Progress>>,
}

/// How far the hub has come with an entry.
#[derive(Clone, Debug, Default)]
struct Progress {
    /// The number of events that are done.
    done: usize,
    event: SlicedEvent,
    /// The answer for the user whose entry it is.
    reply: Option<Reply>,
}

fn state<S: Serializer>(hub: &Hub, serializer: S) -> Result<S::Ok, S::Error> {
    let policies = hub.save_policies();
    if policies.is_empty() {
        hub.state().serialize(serializer)
    } else {
        (hub.state(), policies).serialize(serializer)
    }
}

impl ReplicatedHub {
    /// A hub with a past.
    pub(super) fn of(hub: Hub) -> Self {
        let loader = HubLoader::with_policies_of(hub.rules());
        Self { hub, begun: OrderedMap::new(), draw: 0, loader, rest: None, unfinished: None }
    }

    /// The hub.
    #[must_use]
    pub const fn hub(&self) -> &Hub {
        &self.hub
    }

    /// The random number that a registered worker drew when it started.
    pub(super) fn begun(&self, worker: Identity) -> Option<u64> {
        self.begun.get(&worker).copied().filter(|_| self.hub.has_worker(worker))
    }

    /// The random number of a worker that is registered, or lost and may return.
    pub(super) fn life(&self, worker: Identity) -> Option<u64> {
        self.begun(worker).or_else(|| self.hub.lost_incarnation(worker))
    }

    /// Applies an event in one step.
    fn decide_all(
        &mut self,
        moment: Moment,
        event: &Event,
        outputs: &mut Vec<Output>,
        progress: &mut Progress,
    ) {
        while !self.decide((moment.now, moment.draw), event, outputs, (progress, &mut { usize::MAX })) {}
    }

    /// Continues with an event. Returns whether it is done.
    fn decide(
        &mut self,
        when: (Time, u64),
        event: &Event,
        outputs: &mut Vec<Output>,
        (progress, budget): (&mut Progress, &mut usize),
    ) -> bool {
        let before = outputs.len();
        let is_done = progress.event.advance(&mut self.hub, when, event, outputs, budget);
        for output in &outputs[before..] {
            match output {
                Output::Lost { worker } => self.hub.set_lost_incarnation(*worker, self.begun.remove(worker)),
                Output::Reply { reply, .. } => progress.reply = Some(answer(reply)),
                _ => {}
            }
        }
        if is_done {
            progress.event = SlicedEvent::default();
            if let Event::Shutdown { worker, .. } = *event {
                self.hub.set_lost_incarnation(worker, None);
            }
        }
        is_done
    }

    /// Continues with the events of a change. Returns whether all are done.
    fn take(
        &mut self,
        moment: Moment,
        events: &[Event],
        outputs: &mut Vec<Output>,
        progress: &mut Progress,
    ) -> bool {
        let mut budget = STEP_BUDGET;
        while let Some(event) = events.get(progress.done) {
            let when = (moment.now, moment.draw.wrapping_add(progress.done as u64));
            let refusal =
                (!progress.event.has_begun()).then(|| questions::refusal(&self.hub, event)).flatten();
            let is_of_other_life =
                matches!(*event, Event::Shutdown { worker, begun } if self.life(worker) != Some(begun));
            if let Some(refusal) = refusal {
                progress.reply = Some(Reply::Refused(refusal));
            } else if !progress.event.has_begun() && is_of_other_life {
                // The report is repeated or late, and must not end the next life.
            } else if budget == 0 || !self.decide(when, event, outputs, (progress, &mut budget)) {
                return false;
            } else if let Event::Result { worker, copy, .. } = *event {
                outputs.push(Output::Recorded { worker, copy });
            } else if matches!(event, Event::Led) {
                outputs.push(Output::Resumed);
            }
            progress.done += 1;
        }
        true
    }

    /// Tells the hub of a restore, before the first entry after it.
    fn begin_entry(&mut self, moment: Moment, outputs: &mut Vec<Output>) {
        self.rest = None;
        if self.unfinished.is_none() && self.hub.note_index(moment.index) {
            self.decide_all(
                moment,
                &Event::Restored { index: moment.index },
                outputs,
                &mut Progress::default(),
            );
        }
    }

    /// Continues with what an earlier step has left, or begins anew. Keeps the progress unless `work` is done.
    fn resume(&mut self, work: impl FnOnce(&mut Self, &mut Progress) -> bool) -> Option<Option<Reply>> {
        let mut progress = self.unfinished.take().map_or_else(Progress::default, |progress| *progress);
        self.rest = None;
        if work(self, &mut progress) {
            debug_assert!(self.begun.len() <= self.hub.worker_count(), "only registered workers have a life");
            return Some(progress.reply);
        }
        self.unfinished = Some(Box::new(progress));
        None
    }
}

/// The hub's answer as users get it.
fn answer(reply: &hub::Reply) -> Reply {
    match reply {
        hub::Reply::Submitted { first, count } => Reply::Submitted { first: *first, count: *count },
        hub::Reply::Cancelled => Reply::Cancelled,
        hub::Reply::Refused(refusal @ (hub::RequestError::Tasks(_) | hub::RequestError::Needs)) => {
            Reply::Refused(Refusal::Busy(refusal.to_string()))
        }
        hub::Reply::Refused(hub::RequestError::KeyReused) => Reply::Refused(Refusal::KeyReused),
        hub::Reply::Refused(refusal) => Reply::Refused(Refusal::Submission(refusal.to_string())),
    }
}

impl Machine for ReplicatedHub {
    const VERSION: u16 = 1;
    type Rules = Rules;
    type Entry = Arc<Change>;
    /// None for changes by the hub's own node.
    type Answer = Option<Reply>;
    type Query = Query;
    type Output = Output;
    const CHANGE_MAX: usize = 64 << 20;

    fn new(rules: &Arc<Rules>) -> Self {
        Self::of(Hub::new(Arc::clone(rules)))
    }

    /// The leader's rules and its wall clock. If the log has a past, it may be an old copy, and workers may know later copies.
    /// So the next numbers of copies are greater than all before.
    fn opening(rules: &Rules, opening: Opening) -> Option<Arc<Change>> {
        let Opening { now, wall, is_first } = opening;
        let next_copy = first_copy_at(wall);
        // A new leader may not have applied its log yet. If it must keep the validation of that log, its rules follow later.
        let mut events = Vec::from_iter((is_first || !rules.keeps_validation).then(|| rules.event()));
        events.push(Event::Clock { epoch: Time(wall.0.saturating_sub(now.0)) });
        events.extend((!is_first).then_some(Event::Resumed { next_copy }));
        events.push(Event::Led);
        Some(Arc::new(Change::Events(events)))
    }

    fn apply(&mut self, moment: Moment, change: &Arc<Change>, outputs: &mut Vec<Output>) -> Option<Reply> {
        loop {
            if let Some(answer) = self.apply_part(moment, change, outputs) {
                return answer;
            }
        }
    }

    fn apply_part(
        &mut self,
        moment: Moment,
        change: &Arc<Change>,
        outputs: &mut Vec<Output>,
    ) -> Option<Option<Reply>> {
        self.begin_entry(moment, outputs);
        self.draw = moment.draw;
        self.resume(|machine, progress| match &**change {
            Change::Events(events) => machine.take(moment, events, outputs, progress),
            Change::Join { worker, begun, .. } if machine.begun(*worker) == Some(*begun) => true,
            Change::Join { worker, begun, capacity, earlier } => {
                let last_life = machine.life(*worker).filter(|life| life != begun);
                if let Some(life) = last_life
                    && earlier.has_shut_down
                    && machine.hub.rules().counts_shutdowns()
                {
                    machine.decide_all(
                        moment,
                        &Event::Shutdown { worker: *worker, begun: life },
                        outputs,
                        progress,
                    );
                    // That would tell the new life that it is not registered.
                    outputs.retain(|output| *output != Output::Unwelcome { worker: *worker });
                }
                if earlier.replaced_disks > 0 && machine.hub.rules().tracks_data() {
                    let report = DataReport::ReplacedDisks(earlier.replaced_disks.into());
                    machine.decide_all(moment, &Event::Data { worker: *worker, report }, outputs, progress);
                }
                progress.event.is_return = machine.hub.lost_incarnation(*worker) == Some(*begun);
                // In one step, because the node welcomes the worker with its number.
                machine.decide_all(
                    moment,
                    &Event::Registered { worker: *worker, capacity: capacity.clone() },
                    outputs,
                    progress,
                );
                if machine.hub.has_worker(*worker) {
                    machine.begun.insert(*worker, *begun);
                }
                true
            }
        })
    }

    fn advance(&mut self, moment: Moment, outputs: &mut Vec<Output>) {
        while !self.advance_part(moment, outputs) {}
    }

    fn advance_part(&mut self, moment: Moment, outputs: &mut Vec<Output>) -> bool {
        self.begin_entry(moment, outputs);
        if self.unfinished.is_none() && self.hub.wake_at().is_none_or(|at| at > moment.now) {
            return true;
        }
        let when = (moment.now, self.draw.wrapping_add(moment.index));
        self.resume(|machine, progress| {
            machine.decide(when, &Event::Tick, outputs, (progress, &mut { STEP_BUDGET }))
        })
        .is_some()
    }

    fn wake_at(&self) -> Option<Time> {
        self.hub.wake_at()
    }

    fn query(&self, query: &Query, _: bool) -> Option<Option<Reply>> {
        Some(Some(questions::answer(&self.hub, query)))
    }

    fn page(&mut self, place: &[u8]) -> Page {
        let Self { hub, begun, draw, rest, .. } = self;
        hub.page(place, || rest.get_or_insert_with(|| hub.rest(&(&*begun, *draw))).clone())
    }

    fn shed(&mut self) -> bool {
        self.hub.free_some_tasks()
    }

    fn load(&mut self, page: &[u8]) -> bool {
        match self.loader.load(page) {
            Ok(Some((hub, (begun, draw)))) => {
                (self.hub, self.begun, self.draw) = (hub, begun, draw);
                true
            }
            Ok(None) => true,
            Err(_) => false,
        }
    }
}
