//! The last requests to servers. A client on each node reads all acknowledged data, and then tries each kind of request once more.
//!
//! The clients repeat what fails, because sound servers need time after a fault, and a connection may be stale.

use std::collections::VecDeque;

use seedbed_contract::history::Isolation;
use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};
use serde_json::{Value, json};

use super::final_polls::FinalPolls;
use super::operation::Operation;
use super::request_id::RequestId;
use crate::plan::maelstrom::MaelstromPlan;
use crate::scenario::MaelstromWorkload as Workload;

/// The pause after a failure doubles from the first to the longest.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);
/// Once all data has been read, the other nodes try for this long. Some never succeed, such as a backup that refuses clients.
const GRACE: Duration = Duration::from_secs(3);

#[derive(Clone, Debug)]
pub(super) struct FinalRequests {
    plan: MaelstromPlan,
    stage: Stage,
    next_stage: Option<Stage>,
    /// What must succeed in this stage, each on any node.
    tasks: Vec<Task>,
    /// When the last of them has succeeded.
    all_done_at: Option<Time>,
    /// The clients that have not finished this stage, by their numbers.
    clients: OrderedMap<u32, Client>,
    /// When the stage has begun, or when a request has last succeeded.
    pub(super) last_progress: Time,
    /// No key and no element of the history is as high.
    unused: u64,
    /// The probes so far. Each writes a value of its own.
    probes: u64,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Stage {
    /// Each node reads everything, because each may have a replica of its own.
    Reads,
    /// These write, so they mostly come last: a set need not show an element at once.
    Probes,
}

#[derive(Clone, Debug)]
struct Task {
    goal: Goal,
    is_done: bool,
    /// The place in the history of the failure that tells most.
    failure: Option<usize>,
}

#[derive(Clone, Debug)]
enum Goal {
    Read(Value),
    /// A transaction that reads these keys.
    ReadKeys(Vec<WrittenKey>),
    /// Polls, until they have reached the end of each log.
    ReadLogs,
    /// A request of this kind.
    Probe(&'static str),
}

#[derive(Clone, Debug)]
struct WrittenKey {
    key: Value,
    acknowledged: Vec<Value>,
}

#[derive(Clone, Debug)]
struct Client {
    node: NodeId,
    /// The places of its tasks. It works on the first.
    tasks: VecDeque<usize>,
    pause: Duration,
    polls: Option<FinalPolls>,
}

/// A request that a client sends after a pause.
pub(super) struct Next {
    pub(super) client: u32,
    pub(super) node: NodeId,
    pub(super) request: Value,
    pub(super) pause: Duration,
}

/// What has come of the final requests.
#[derive(Clone, Debug)]
pub(super) enum Ending {
    Served,
    /// The servers have had enough time without faults. `failure` is a place in the history.
    Unserved {
        failure: usize,
    },
    /// Why their failure shows nothing.
    Unjudged(String),
}

impl FinalRequests {
    /// Returns the first requests, too.
    pub(super) fn begin(plan: &MaelstromPlan, history: &[Operation], now: Time) -> (Self, Vec<Next>) {
        let has_acknowledged = |kind| history.iter().any(|it| it.kind() == kind && it.is_ok());
        let workload = plan.spec.workload.value;
        let (stage, next_stage) = match workload.has_final_reads() {
            // If faults have kept all writes from a set or a log, only a probe can show whether it keeps any.
            true if !probed_kinds(workload).iter().copied().any(has_acknowledged) => {
                (Stage::Probes, Some(Stage::Reads))
            }
            false if reads(plan, history).is_empty() => (Stage::Probes, None),
            _ => (Stage::Reads, Some(Stage::Probes)),
        };
        let mut this = Self {
            plan: plan.clone(),
            stage,
            next_stage,
            tasks: Vec::new(),
            all_done_at: None,
            clients: OrderedMap::new(),
            last_progress: now,
            unused: unused_number(history),
            probes: 0,
        };
        let first = this.begin_stage(history, now, Duration::ZERO);
        (this, first)
    }

    fn workload(&self) -> Workload {
        self.plan.spec.workload.value
    }

    fn begin_stage(&mut self, history: &[Operation], now: Time, pause: Duration) -> Vec<Next> {
        let goals = match self.stage {
            Stage::Reads => reads(&self.plan, history),
            Stage::Probes => probed_kinds(self.workload()).iter().copied().map(Goal::Probe).collect(),
        };
        let polls = matches!(goals[..], [Goal::ReadLogs]).then(|| FinalPolls::after(history));
        self.tasks = goals.into_iter().map(|goal| Task { goal, is_done: false, failure: None }).collect();
        self.all_done_at = None;
        self.last_progress = now + pause;
        let mut first = Vec::new();
        for &node in self.plan.request_nodes.clone().as_slice() {
            let number = RequestId::FINAL_CLIENT + node.0;
            let tasks = (0..self.tasks.len()).collect();
            self.clients.insert(number, Client { node, tasks, pause: Duration::ZERO, polls: polls.clone() });
            first.push(Next { pause, ..self.next_of(number) });
        }
        first
    }

    fn next_of(&mut self, number: u32) -> Next {
        let client = &self.clients[&number];
        let request = match &self.tasks[client.tasks[0]].goal {
            Goal::Read(request) => request.clone(),
            Goal::ReadKeys(keys) => {
                let steps: Value = keys.iter().map(|written| json!(["r", written.key, null])).collect();
                json!({ "type": "txn", "txn": steps })
            }
            Goal::ReadLogs => client.polls.as_ref().expect("each reader of logs has its polls").request(),
            Goal::Probe(kind) => {
                self.probes += 1;
                probe(self.workload(), kind, self.unused, self.probes)
            }
        };
        Next { client: number, node: client.node, request, pause: client.pause }
    }

    /// The final request at this place of the history has ended. Returns the requests that follow.
    pub(super) fn follow_up(&mut self, history: &[Operation], place: usize, now: Time) -> Vec<Next> {
        let number = history[place].id.client;
        self.note_outcome(history, place, now);
        let client = self.clients.get_mut(&number).expect("a client has one request open");
        if self.stage == Stage::Probes {
            client.tasks.retain(|task| !self.tasks[*task].is_done);
        }
        let gives_up = !client.pause.is_zero() && self.all_done_at.is_some_and(|at| now >= at + GRACE);
        if !client.tasks.is_empty() && !gives_up {
            return vec![self.next_of(number)];
        }
        self.clients.remove(&number);
        let Some(stage) = self.next_stage.take_if(|_| self.clients.is_empty()) else { return Vec::new() };
        self.stage = stage;
        self.begin_stage(
            history,
            now,
            if stage == Stage::Reads { self.plan.spec.quiet } else { Duration::ZERO },
        )
    }

    fn note_outcome(&mut self, history: &[Operation], place: usize, now: Time) {
        let (operation, workload) = (&history[place], self.workload());
        let client = self.clients.get_mut(&operation.id.client).expect("a client has one request open");
        let task = &mut self.tasks[client.tasks[0]];
        let has_succeeded = match &task.goal {
            _ if operation.is_unsupported() => true,
            // The check of the strictest level finds a loss by itself. The others allow stale reads, so the read is repeated.
            Goal::ReadKeys(keys) if self.plan.spec.isolation != Isolation::StrictSerializable => {
                has_all_writes(operation, keys, workload)
            }
            _ => operation.is_served(workload),
        };
        if let Some(polls) = &mut client.polls {
            polls.follow_up(operation);
        }
        if !has_succeeded {
            // A request without a reply may only wait behind the one that shows the cause.
            if task.failure.is_none_or(|known| operation.has_reply() || !history[known].has_reply()) {
                task.failure = Some(place);
            }
            // Another node may be the only one that serves this key.
            client.tasks.rotate_left(1);
            client.pause = (client.pause * 2).clamp(FIRST_PAUSE, LONGEST_PAUSE);
            return;
        }
        client.pause = Duration::ZERO;
        self.last_progress = now;
        if operation.is_unsupported() || client.polls.as_ref().is_none_or(FinalPolls::is_done) {
            task.is_done = true;
            client.tasks.pop_front();
        }
        if self.all_done_at.is_none() && self.tasks.iter().all(|task| task.is_done) {
            self.all_done_at = Some(now);
        }
    }

    /// Whether some request of the present stage has yet to succeed on any node.
    pub(super) const fn is_pending(&self) -> bool {
        self.all_done_at.is_none()
    }

    /// Whether each request has succeeded on some node.
    pub(super) const fn is_served(&self) -> bool {
        self.next_stage.is_none() && !self.is_pending()
    }

    /// Whether some acknowledged data has yet to be read on any node.
    pub(super) fn has_unread_data(&self) -> bool {
        self.next_stage == Some(Stage::Reads) || self.stage == Stage::Reads && self.is_pending()
    }

    /// Whether no node has found the end of each log.
    pub(super) fn has_unread_logs(&self) -> bool {
        self.tasks.iter().any(|task| matches!(task.goal, Goal::ReadLogs) && !task.is_done)
    }

    /// The place in the history of a request that has failed each time.
    pub(super) fn failure(&self) -> Option<usize> {
        self.tasks.iter().filter(|task| !task.is_done).find_map(|task| task.failure)
    }
}

/// The reads that cover all acknowledged data.
fn reads(plan: &MaelstromPlan, history: &[Operation]) -> Vec<Goal> {
    match plan.spec.workload.value {
        Workload::Echo | Workload::UniqueIds => Vec::new(),
        Workload::Broadcast | Workload::GSet | Workload::GCounter | Workload::PnCounter => {
            vec![Goal::Read(json!({ "type": "read" }))]
        }
        Workload::Kafka => vec![Goal::ReadLogs],
        Workload::LinKv => {
            let read = |written: WrittenKey| Goal::Read(json!({ "type": "read", "key": written.key }));
            written_keys(history).into_iter().map(read).collect()
        }
        Workload::TxnListAppend | Workload::TxnRwRegister => {
            let keys = written_keys(history);
            keys.chunks(plan.spec.max_txn_length as usize).map(|keys| Goal::ReadKeys(keys.into())).collect()
        }
    }
}

/// The keys for which a reply has shown that they have data, the newest first. A write without a reply may show in a read.
fn written_keys(history: &[Operation]) -> Vec<WrittenKey> {
    let mut places: OrderedMap<String, usize> = OrderedMap::new();
    let mut keys: Vec<WrittenKey> = Vec::new();
    for operation in history.iter().rev().filter(|operation| operation.is_ok()) {
        for (index, access) in operation.accesses().into_iter().enumerate() {
            let is_known = places.contains_key(&access.key.to_string());
            if access.written.is_none() && (is_known || operation.value_read(index).is_null()) {
                continue;
            }
            let place = *places.entry(access.key.to_string()).or_insert(keys.len());
            if !is_known {
                keys.push(WrittenKey { key: access.key.clone(), acknowledged: Vec::new() });
            }
            keys[place].acknowledged.extend(access.written.cloned());
        }
    }
    keys
}

/// Whether a transaction has read all acknowledged elements of these lists, or some value of each of these registers.
fn has_all_writes(operation: &Operation, keys: &[WrittenKey], workload: Workload) -> bool {
    let is_whole = |(index, written): (usize, &WrittenKey)| {
        let value = operation.value_read(index);
        let is_read = |element| match workload {
            Workload::TxnListAppend => value.as_array().is_some_and(|list| list.contains(element)),
            _ => !value.is_null(),
        };
        written.acknowledged.iter().all(is_read)
    };
    operation.is_ok() && keys.iter().enumerate().all(is_whole)
}

/// A number above all keys and elements of a history.
fn unused_number(history: &[Operation]) -> u64 {
    let number = |value: &Value| value.as_u64().or_else(|| value.as_str()?.parse().ok());
    let highest = |operation: &Operation| {
        let fields = ["key", "element", "message"].map(|field| &operation.request[field]);
        operation.accesses().iter().map(|access| access.key).chain(fields).filter_map(number).max()
    };
    history.iter().filter_map(highest).max().map_or(0, |highest| highest.saturating_add(1))
}

const fn probed_kinds(workload: Workload) -> &'static [&'static str] {
    match workload {
        Workload::Echo => &["echo"],
        Workload::UniqueIds => &["generate"],
        Workload::Broadcast => &["broadcast"],
        Workload::GSet | Workload::GCounter | Workload::PnCounter => &["add"],
        Workload::LinKv => &["write", "cas", "read"],
        Workload::Kafka => &["send"],
        Workload::TxnListAppend | Workload::TxnRwRegister => &["txn"],
    }
}

/// A request that touches no data of the run. `count` is at least 1, and differs for each.
fn probe(workload: Workload, kind: &str, unused: u64, count: u64) -> Value {
    let element = unused.saturating_add(count);
    match (workload, kind) {
        (Workload::Echo, _) => json!({ "type": kind, "echo": "Please echo once more" }),
        (Workload::UniqueIds, _) => json!({ "type": kind }),
        (Workload::Broadcast, _) => json!({ "type": kind, "message": element }),
        (Workload::GSet, _) => json!({ "type": kind, "element": element }),
        (Workload::GCounter | Workload::PnCounter, _) => json!({ "type": kind, "delta": 0 }),
        (Workload::LinKv, "write") => json!({ "type": kind, "key": unused, "value": 0 }),
        (Workload::LinKv, "cas") => json!({ "type": kind, "key": unused, "from": 0, "to": 1 }),
        (Workload::LinKv, _) => json!({ "type": kind, "key": unused }),
        (Workload::Kafka, _) => json!({ "type": kind, "key": unused.to_string(), "msg": count }),
        (Workload::TxnListAppend, _) => json!({ "type": kind, "txn": [["append", unused, count]] }),
        (Workload::TxnRwRegister, _) => json!({ "type": kind, "txn": [["w", unused, count]] }),
    }
}
