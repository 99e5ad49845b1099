//! Observes a running node: keeps what is seen of it for whoever asks, and tells its log what has happened.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime};

use seedbed_contract::{Effect, EffectOf, Gauge, Input, InputOf, Life, Members, NodeId, Subject, Time};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::{EventDetails, EventLog, Kind, encoded};
use crate::host::{Moment, Watch};
use crate::http::health::Findings;

/// Records that wait for the disk before they are told; of more, the oldest are not told.
const RECORDS_WAITING_MAX: usize = 4096;
/// Between two looks at the numbers that a protocol tells.
const GAUGES_EVERY: seedbed_contract::Duration = seedbed_contract::Duration::from_secs(1);
/// Peers whose links are remembered.
const PEERS_MAX: usize = 4096;

/// What was last seen of a node: shared by its observer and whoever asks.
#[derive(Clone, Debug, Default)]
pub struct NodeView {
    snapshot: Arc<Mutex<NodeSnapshot>>,
    durable: watch::Sender<u64>,
    unready: watch::Sender<Option<String>>,
    findings: Arc<Mutex<Findings>>,
}

/// What can be seen of a node from outside.
#[derive(Clone, Debug, Default)]
pub struct NodeSnapshot {
    /// Whether it is up: a life has begun and is not over.
    pub up: bool,
    /// The life that it lives, or the last one.
    pub life: Life,
    /// Steps of this life.
    pub steps: u64,
    /// When this life began; none before the first.
    pub since: Option<(SystemTime, Instant)>,
    /// What it is at the moment.
    pub role: &'static str,
    /// What else it tells of itself, in its own order.
    pub facts: Vec<(&'static str, String)>,
    /// Who belongs to the system, as far as it was told.
    pub members: Option<Members>,
    /// Whether each peer seems reachable.
    pub links: BTreeMap<NodeId, bool>,
    /// Records that it had when this life began.
    pub recovered: u64,
    /// Records that it has written in this life.
    pub written: u64,
    /// How often it has replaced its log by a shorter one in this life.
    pub checkpoints: u64,
    /// Records that were durable before they could be told, because too many waited.
    pub untold: u64,
    /// Notices of routine work, which are counted and not kept.
    pub routine: u64,
    /// Numbers that the protocol tells, and when it told them.
    pub gauges: Vec<Gauge>,
    /// When it told them, by the steady clock of the node and of the machine.
    pub gauged: Option<(Time, Instant)>,
}

impl NodeView {
    /// What was last seen.
    #[must_use]
    pub fn snapshot(&self) -> NodeSnapshot {
        self.lock().clone()
    }

    /// Whether the node is up.
    #[must_use]
    pub fn is_up(&self) -> bool {
        self.lock().up
    }

    /// Its role after its last step.
    #[must_use]
    pub fn role(&self) -> &'static str {
        self.lock().role
    }

    /// Whether the node has taken a step in this life.
    pub(crate) fn has_stepped(&self) -> bool {
        self.lock().steps > 0
    }

    /// The last step of this life of which everything is on disk, now and whenever that changes.
    #[must_use]
    pub fn durable(&self) -> watch::Receiver<u64> {
        self.durable.subscribe()
    }

    /// Why the node should get no requests, now and whenever that changes.
    #[must_use]
    pub fn unready(&self) -> watch::Receiver<Option<String>> {
        self.unready.subscribe()
    }

    /// How long this life has lasted.
    #[must_use]
    pub fn uptime(&self) -> Duration {
        let snapshot = self.lock();
        snapshot.since.filter(|_| snapshot.up).map_or(Duration::ZERO, |(_, began)| began.elapsed())
    }

    /// What the monitor of a deployed node has last found.
    pub(crate) fn findings(&self) -> Findings {
        self.findings.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// A panic elsewhere leaves nothing half done that matters here.
    fn lock(&self) -> MutexGuard<'_, NodeSnapshot> {
        self.snapshot.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets the status of a node show what its monitor has found.
    pub fn set_findings(&self, findings: Findings) {
        *self.findings.lock().unwrap_or_else(PoisonError::into_inner) = findings;
    }
}

/// Watches a node for the HTTP server. A record is told when it is on disk, not before: what was lost with a crash has
/// never been said to anyone, so nobody may hold it against the node.
#[derive(Debug)]
pub struct Observer {
    log: EventLog,
    observed: NodeView,
    service: Option<String>,
    /// Whether it tells of links and members. All services of a cloud see the same, so one is enough.
    tells_peers: bool,
    /// What the status shows after the facts of the protocol.
    more_facts: Vec<(&'static str, String)>,
    /// The first moment of this life, by its steady clock.
    began: Time,
    last: Option<Moment>,
    /// Whether this life has not taken a step yet.
    is_new: bool,
    role: &'static str,
    /// Not on disk yet.
    records: VecDeque<(u64, EventDetails)>,
}

impl Observer {
    /// Tells this log; what it sees of the node can be asked from the other value.
    #[must_use]
    pub fn new(log: EventLog) -> (Self, NodeView) {
        let observed = NodeView::default();
        let observer = Self {
            log,
            observed: observed.clone(),
            service: None,
            tells_peers: true,
            more_facts: Vec::new(),
            began: Time::ZERO,
            last: None,
            is_new: false,
            role: "",
            records: VecDeque::new(),
        };
        (observer, observed)
    }

    /// The same for a service of a cloud. Only the first one tells of links and members.
    #[must_use]
    pub fn of_service(self, service: Option<String>, is_first: bool) -> Self {
        Self { service, tells_peers: is_first, ..self }
    }

    /// The same with a fact that never changes, which the status shows after those of the protocol.
    #[must_use]
    pub fn with_fact(mut self, name: &'static str, value: String) -> Self {
        self.more_facts.push((name, value));
        self
    }

    fn details<W>(&self, moment: Moment, kind: Kind, what: W) -> EventDetails<W> {
        let service = self.service.clone().filter(|_| !matches!(kind, Kind::Link | Kind::Members));
        let Moment { node, life, step, now, wall, .. } = moment;
        let wall = SystemTime::UNIX_EPOCH + Duration::from_nanos(wall.0);
        let wall = humantime::format_rfc3339_nanos(wall).to_string();
        EventDetails {
            node,
            life,
            step,
            wall,
            steady_ns: now.since(self.began).as_nanos(),
            kind,
            what,
            service,
        }
    }

    fn tell(&self, moment: Moment, kind: Kind, what: Value) {
        self.log.append(self.details(moment, kind, what));
    }

    fn tell_when_durable(&mut self, moment: Moment, kind: Kind, what: Value) {
        if self.records.len() == RECORDS_WAITING_MAX {
            self.records.pop_front();
            self.observed.lock().untold += 1;
        }
        let details = self.details(moment, kind, what);
        self.records.push_back((moment.step, details));
    }

    fn start(&mut self, moment: Moment, records: usize) {
        (self.began, self.role, self.is_new) = (moment.now, "", true);
        self.records.clear();
        let mut snapshot = self.observed.lock();
        let (untold, routine) = (snapshot.untold, snapshot.routine);
        *snapshot = NodeSnapshot {
            up: true,
            life: moment.life,
            since: Some((SystemTime::now(), Instant::now())),
            recovered: records as u64,
            untold,
            routine,
            ..NodeSnapshot::default()
        };
        drop(snapshot);
        self.tell(moment, Kind::Start, json!({ "records": records }));
    }

    fn link(&self, moment: Moment, peer: NodeId, up: bool) {
        let mut snapshot = self.observed.lock();
        let news = snapshot.links.get(&peer) != Some(&up);
        if news && snapshot.links.len() < PEERS_MAX {
            snapshot.links.insert(peer, up);
        }
        drop(snapshot);
        if news && self.tells_peers {
            self.tell(moment, Kind::Link, json!({ "peer": peer, "up": up }));
        }
    }

    /// The disk has refused a record, and with it what its step wrote after it; null if records are not told.
    fn full(&mut self, moment: Moment, record: Value) {
        let held = |(_, EventDetails { what, .. }): &(u64, EventDetails)| {
            *what == record || what["records"].as_array().is_some_and(|records| records.contains(&record))
        };
        if let Some(place) = self.records.iter().position(held) {
            let step = self.records[place].0;
            let lost = self.records.iter().skip(place).take_while(|(wrote, _)| *wrote == step).count();
            self.records.drain(place..place + lost);
        }
        self.tell(moment, Kind::Full, record);
    }

    fn members(&self, moment: Moment, members: &Members) {
        let mut snapshot = self.observed.lock();
        let news = snapshot.members.as_ref() != Some(members);
        snapshot.members = Some(members.clone());
        drop(snapshot);
        if news && self.tells_peers {
            self.tell(moment, Kind::Members, value(members));
        }
    }
}

impl<P: Subject> Watch<P> for Observer {
    fn input(&mut self, moment: Moment, input: &InputOf<P>) {
        self.last = Some(moment);
        match input {
            Input::Start { log } => self.start(moment, log.len()),
            Input::Members(members) => self.members(moment, members),
            Input::Link { peer, up } => self.link(moment, *peer, *up),
            Input::Full { record } if P::TELLS_RECORDS => self.full(moment, value(record)),
            Input::Full { .. } => self.full(moment, Value::Null),
            _ => {}
        }
    }

    fn stepped(&mut self, moment: Moment, state: &P, effects: &VecDeque<EffectOf<P>>) {
        let (mut is_news, mut written, mut checkpoints) = (std::mem::take(&mut self.is_new), 0, 0);
        let mut routine = 0;
        let mut told = Vec::new();
        for effect in effects {
            match effect {
                Effect::Notify { notice } if P::is_routine(notice) => routine += 1,
                Effect::Notify { notice } => told.push(self.details(moment, Kind::Notice, encoded(notice))),
                Effect::Write { record, .. } | Effect::Persist { record, .. } if P::is_lazy(record) => {}
                Effect::Write { record, .. } | Effect::Persist { record, .. } => {
                    written += 1;
                    if P::TELLS_RECORDS {
                        self.tell_when_durable(moment, Kind::Record, value(record));
                    }
                }
                Effect::Sync => {}
                Effect::Halt { .. } => break,
                Effect::Checkpoint { records, .. } => {
                    checkpoints += 1;
                    let records = if P::TELLS_RECORDS { value(records) } else { records.len().into() };
                    self.tell_when_durable(moment, Kind::Checkpoint, json!({ "records": records }));
                }
                _ => continue,
            }
            is_news = true;
        }
        let unready = state.unready();
        if unready != *self.observed.unready.borrow() {
            self.observed.unready.send_replace(unready);
            is_news = true;
        }
        let role = state.role();
        let has_new_role = role != self.role;
        if has_new_role {
            told.push(self.details(moment, Kind::Role, json!({ "from": self.role, "to": role })).encoded());
            self.role = role;
            is_news = true;
        }
        if !told.is_empty() {
            self.log.append_encoded(told);
        }
        if has_new_role {
            self.log.flush();
        }
        let mut snapshot = self.observed.lock();
        snapshot.steps += 1;
        snapshot.written += written;
        snapshot.checkpoints += checkpoints;
        snapshot.routine += routine;
        if snapshot.gauged.is_none_or(|(at, _)| moment.now.since(at) >= GAUGES_EVERY) {
            (snapshot.gauges, snapshot.gauged) = (state.gauges(), Some((moment.now, Instant::now())));
            is_news = true;
        }
        // The facts of a node mostly change with what it writes down or gives notice of.
        if is_news {
            (snapshot.role, snapshot.facts) = (role, state.facts());
            snapshot.facts.extend_from_slice(&self.more_facts);
        }
    }

    fn durable(&mut self, step: u64) {
        let are_durable = self.records.iter().take_while(|(wrote, _)| *wrote <= step).count();
        if are_durable > 0 {
            self.log.append_all(self.records.drain(..are_durable).map(|(_, details)| details));
        }
        self.observed.durable.send_replace(step);
    }

    fn down(&mut self, node: NodeId, life: Life) {
        self.observed.lock().up = false;
        self.records.clear();
        if let Some(moment) = self.last.take() {
            self.tell(Moment { node, life, ..moment }, Kind::Stop, Value::Null);
        }
    }
}

/// As JSON; what JSON cannot say, in the words of a programmer.
pub(in crate::http) fn value<T: Serialize + std::fmt::Debug>(value: &T) -> Value {
    serde_json::to_value(value).unwrap_or_else(|_| Value::String(format!("{value:?}")))
}
