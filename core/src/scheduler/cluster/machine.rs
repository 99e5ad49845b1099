//! The hub as a machine: the hubs of a cluster replicate it through a log.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize, Serializer};

use super::messages::{Query, Refusal, Reply};
use super::questions;
use crate::contract::{Machine, Moment, Opening, Page, Time};
use crate::ordered::OrderedMap;
use crate::replication::Group;
use crate::scheduler::hub::{self, Capacity, CopyId, Event, Hub, HubLoader, Output, Rules, SlicedSubmission};
use crate::scheduler::trust::Identity;

/// A hub and its log.
pub(super) type HubLog = Group<ReplicatedHub>;

/// More copies than a hub can assign in a millisecond. The numbers stay below 2^53, so that all readers of JSON take them.
const COPIES_PER_MILLISECOND: u64 = 1 << 12;

/// A change of the hub, as it is in the log.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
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
    submission: Option<Box<SlicedSubmission>>,
}

fn state<S: Serializer>(hub: &Hub, serializer: S) -> Result<S::Ok, S::Error> {
    hub.state().serialize(serializer)
}

impl ReplicatedHub {
    /// A hub with a past.
    pub(super) fn of(hub: Hub) -> Self {
        let (loader, rest) = (HubLoader::default(), None);
        Self { hub, begun: OrderedMap::new(), draw: 0, loader, rest, submission: None }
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

    fn decide(&mut self, at: Time, draw: u64, event: &Event, outputs: &mut Vec<Output>) {
        let before = outputs.len();
        self.hub.decide(at, draw, event, outputs);
        for output in &outputs[before..] {
            if let Output::Lost { worker } = output {
                self.begun.remove(worker);
            }
        }
    }

    /// Applies an event. Returns the answer for the user whose event it is.
    fn take(&mut self, at: Time, draw: u64, event: &Event, outputs: &mut Vec<Output>) -> Option<Reply> {
        if let Some(refusal) = questions::refusal(&self.hub, event) {
            return Some(Reply::Refused(refusal));
        }
        let before = outputs.len();
        self.decide(at, draw, event, outputs);
        match event {
            Event::Result { worker, copy, .. } => {
                outputs.push(Output::Recorded { worker: *worker, copy: *copy });
                None
            }
            Event::Led => {
                outputs.push(Output::Resumed);
                None
            }
            _ => outputs[before..].iter().find_map(|output| match output {
                Output::Reply { reply, .. } => Some(answer(reply)),
                _ => None,
            }),
        }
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
        let next_copy = CopyId(wall.0 / 1_000_000 * COPIES_PER_MILLISECOND);
        let mut events = vec![rules.event(), Event::Clock { epoch: Time(wall.0.saturating_sub(now.0)) }];
        events.extend((!is_first).then_some(Event::Resumed { next_copy }));
        events.push(Event::Led);
        Some(Arc::new(Change::Events(events)))
    }

    fn apply(&mut self, moment: Moment, change: &Arc<Change>, outputs: &mut Vec<Output>) -> Option<Reply> {
        let Moment { now, draw, .. } = moment;
        (self.draw, self.rest) = (draw, None);
        match &**change {
            Change::Join { worker, begun, .. } if self.begun(*worker) == Some(*begun) => None,
            Change::Join { worker, begun, capacity } => {
                let event = Event::Registered { worker: *worker, capacity: capacity.clone() };
                self.decide(now, draw, &event, outputs);
                if self.hub.has_worker(*worker) {
                    self.begun.insert(*worker, *begun);
                }
                None
            }
            Change::Events(events) => {
                let each = (draw..=u64::MAX).chain(0..).zip(events);
                each.fold(None, |reply, (draw, event)| self.take(now, draw, event, outputs).or(reply))
            }
        }
    }

    fn apply_part(
        &mut self,
        moment: Moment,
        change: &Arc<Change>,
        outputs: &mut Vec<Output>,
    ) -> Option<Option<Reply>> {
        if let Change::Events(events) = &**change
            && let [event] = events.as_slice()
        {
            if let Some(submission) = &mut self.submission {
                let reply = submission.advance(&mut self.hub, (moment.now, moment.draw), event, outputs)?;
                (self.draw, self.rest, self.submission) = (moment.draw, None, None);
                return Some(Some(answer(&reply)));
            }
            // This step has decoded the entry, which is work enough.
            self.submission = SlicedSubmission::of(event).map(Box::new);
        }
        self.submission.is_none().then(|| self.apply(moment, change, outputs))
    }

    fn advance(&mut self, moment: Moment, outputs: &mut Vec<Output>) {
        if self.hub.wake_at().is_some_and(|at| at <= moment.now) {
            self.rest = None;
            self.decide(moment.now, self.draw.wrapping_add(moment.index), &Event::Tick, outputs);
        }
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

    fn release(&mut self, place: &[u8]) {
        self.hub.release(place);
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
