//! Stale reads and session guarantees, by the definitions of `documents`: a read is known by the updates that it reflects.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{
    CommandId, Findings, Metric, NodeId, Protocol, Request, RequestOutcome, RunEvent, Time,
};
use seedbed_core_documents::STALENESS;

use crate::Origin;
use crate::custom::UpdateIds;
use crate::custom::ids::Dot;
use crate::messages::Json;

const STALE_READS: Metric = STALENESS[0];
const STALE_AGE: Metric = STALENESS[1];
const MISSED_OWN_WRITES: Metric = STALENESS[2];
const BACKWARD_READS: Metric = STALENESS[3];
const OLDER_READS: Metric = STALENESS[4];

const NARROWED_READS: &str = "the protocol answers a read with one field of a document, so its metrics of stale reads are lower than \
    those of a read of all fields, as in `documents`: set `workload.command.fields = 1`";

/// The metrics of staleness whose names are free. A type may be older than they are, and measure them itself.
pub(crate) fn staleness_metrics(own: &[Metric]) -> impl Iterator<Item = Metric> {
    STALENESS.into_iter().filter(|metric| own.iter().all(|own| own.name != metric.name))
}

#[derive(Clone, Default)]
pub(super) struct Staleness {
    metrics: Vec<Metric>,
    measured_from: Time,
    objects: OrderedMap<u64, Object>,
    /// The reads that have reached a node, and have no reply yet.
    reads: OrderedMap<CommandId, OpenRead>,
    /// The request of the command that arrives next, if its client has a session.
    next_request: Option<CommandId>,
    /// The number of keys that it stands for, if it is a read.
    next_keys: Option<u32>,
    /// The requests of the commands that have arrived, each with its node.
    requests: OrderedMap<CommandId, (CommandId, NodeId)>,
    /// The replies that have left, by request and node. They count for a session once its client has them.
    replies: OrderedMap<(CommandId, NodeId), Exchange>,
    /// By workload, client and key.
    sessions: OrderedMap<(u32, u64, u64), Session>,
    answered: u64,
    stale: u64,
    older: u64,
    session_reads: u64,
    missed_own_writes: u64,
    backward_reads: u64,
    /// Whether a read of a document was judged by one of its fields.
    has_narrowed_read: bool,
}

#[derive(Clone, Default)]
struct Object {
    accepted: UpdateIds,
    acknowledged: UpdateIds,
    times: OrderedMap<Dot, Time>,
    /// The updates that replace the value, with their stamps and in the order of those.
    stamps: OrderedMap<Dot, Stamp>,
    writes: OrderedMap<Stamp, Dot>,
}

/// The time and the writer of an update, which order the writes of a register.
type Stamp = (Time, u64);

impl Object {
    /// Whether a read with these updates shows a later write in the place of one that it lacks.
    fn is_overwritten(&self, lacking: Dot, reflected: &UpdateIds) -> bool {
        let Some(stamp) = self.stamps.get(&lacking) else { return false };
        self.writes.range(*stamp..).any(|(_, later)| reflected.contains(*later))
    }
}

#[derive(Clone)]
struct OpenRead {
    node: NodeId,
    began: Time,
    /// The key that was asked for, and then the other fields of its document that the node holds.
    keys: Vec<ReadKey>,
}

#[derive(Clone)]
struct ReadKey {
    key: u64,
    /// Its updates that were acknowledged when the read began.
    owed: UpdateIds,
    /// Those that the read reflects. Until the protocol says otherwise, that is what its node had then.
    reflected: UpdateIds,
}

#[derive(Clone)]
struct Exchange {
    /// The updates that were written or read, by key.
    ids: Vec<(u64, UpdateIds)>,
    is_read: bool,
}

#[derive(Clone, Default)]
struct Session {
    written: UpdateIds,
    read: UpdateIds,
}

impl Staleness {
    /// `own` are the metrics of the user's type.
    pub(super) fn beside(own: &[Metric]) -> Self {
        Self { metrics: staleness_metrics(own).collect(), ..Self::default() }
    }

    pub(super) fn on_event<P: Protocol>(&mut self, event: &RunEvent<'_, P>) {
        match *event {
            RunEvent::Began { measured_from } => self.measured_from = measured_from,
            RunEvent::CommandArrived { sender, .. } => {
                self.next_request = sender.has_session.then_some(sender.request);
                self.next_keys = Some(sender.keys_per_read);
            }
            RunEvent::RequestEnded { request, .. } => self.on_request_ended(request),
            _ => {}
        }
    }

    /// Any command has reached its node. `read` is the key that it reads. `local` has the node's updates of a key, if it holds that.
    pub(super) fn on_command(
        &mut self,
        id: CommandId,
        node: NodeId,
        read: Option<u64>,
        local: impl Fn(u64) -> Option<UpdateIds>,
        now: Time,
    ) {
        self.requests.extend(self.next_request.take().map(|request| (id, (request, node))));
        let fields = self.next_keys.take().unwrap_or(1);
        let Some(first) = read else { return };
        let of_key = |key: u64| {
            let object = self.objects.get(&key);
            let reflected = if key == first {
                local(key).unwrap_or_default()
            } else {
                object.and_then(|_| local(key))?
            };
            Some(ReadKey {
                key,
                owed: object.map(|it| it.acknowledged.clone()).unwrap_or_default(),
                reflected,
            })
        };
        let keys = (0..u64::from(fields)).filter_map(|field| of_key(first.checked_add(field)?)).collect();
        self.reads.insert(id, OpenRead { node, began: now, keys });
    }

    pub(super) fn on_accepted(&mut self, key: u64, dot: Dot, operation: &Json, origin: Origin) {
        let object = self.objects.entry(key).or_default();
        object.accepted |= &UpdateIds::of(dot);
        // Only of a register's operation, the probe knows that it replaces what was there.
        if operation.parse::<serde_json::Value>().is_ok_and(|operation| operation.get("write").is_some()) {
            object.stamps.insert(dot, (origin.time, origin.writer));
            object.writes.insert((origin.time, origin.writer), dot);
        }
    }

    pub(super) fn on_acknowledged(&mut self, id: CommandId, key: u64, dot: Dot, now: Time) {
        let (object, ids) = (self.objects.entry(key).or_default(), UpdateIds::of(dot));
        object.acknowledged |= &ids;
        object.times.insert(dot, now);
        self.note_reply(id, Exchange { ids: vec![(key, ids)], is_read: false });
    }

    /// The key of a read that has no reply yet.
    pub(super) fn key_of_read(&self, id: CommandId) -> Option<u64> {
        self.reads.get(&id).map(|read| read.keys[0].key)
    }

    /// Those of these updates that belong to a key.
    pub(super) fn of_key(&self, key: u64, ids: &UpdateIds) -> UpdateIds {
        self.objects.get(&key).map(|object| object.accepted.within(ids)).unwrap_or_default()
    }

    /// A read has its value. Without `reflected`, that is what its node had when the read arrived.
    pub(super) fn on_value(&mut self, id: CommandId, reflected: Option<&UpdateIds>, findings: &mut Findings) {
        let Some(OpenRead { began, mut keys, .. }) = self.reads.remove(&id) else { return };
        if let Some(reflected) = reflected {
            // The protocol was asked for one key, and so tells nothing of the others.
            self.has_narrowed_read |= keys.len() > 1;
            keys.truncate(1);
            keys[0].reflected = reflected.clone();
        }
        self.answered += 1;
        let oldest_lacking = |ReadKey { key, owed, reflected }: &ReadKey| {
            owed.without(reflected).iter().map(|dot| self.objects[key].times[dot]).min()
        };
        if let Some(oldest) = keys.iter().filter_map(oldest_lacking).min().filter(|oldest| *oldest < began) {
            self.stale += 1;
            let has_older_value = |ReadKey { key, owed, reflected }: &ReadKey| {
                let is_missed = |dot: &Dot| {
                    let object = &self.objects[key];
                    object.times[dot] < began && !object.is_overwritten(*dot, reflected)
                };
                owed.without(reflected).iter().any(is_missed)
            };
            self.older += u64::from(keys.iter().any(has_older_value));
            if self.metrics.contains(&STALE_AGE) {
                findings.sample(STALE_AGE.name, began.since(oldest).as_millis_f64());
            }
        }
        if self.requests.contains_key(&id) {
            let ids = keys.iter().map(|it| (it.key, self.of_key(it.key, &it.reflected))).collect();
            self.note_reply(id, Exchange { ids, is_read: true });
        }
    }

    /// A command has failed, or its reply tells nothing.
    pub(super) fn forget(&mut self, id: CommandId) {
        self.reads.remove(&id);
        self.requests.remove(&id);
    }

    pub(super) fn on_down(&mut self, node: NodeId) {
        self.reads.retain(|_, read| read.node != node);
        self.requests.retain(|_, (_, asked)| *asked != node);
    }

    fn note_reply(&mut self, id: CommandId, exchange: Exchange) {
        self.replies.extend(self.requests.remove(&id).map(|request| (request, exchange)));
    }

    fn on_request_ended(&mut self, request: &Request) {
        let Some(Exchange { ids, is_read }) =
            request.node.and_then(|node| self.replies.remove(&(request.id, node)))
        else {
            return;
        };
        if request.outcome != RequestOutcome::Succeeded {
            return;
        }
        let (mut misses_own, mut goes_back) = (false, false);
        for (key, ids) in ids {
            let session = self.sessions.entry((request.workload, request.client, key)).or_default();
            if is_read {
                misses_own |= !session.written.without(&ids).is_empty();
                goes_back |= !session.read.without(&ids).is_empty();
                session.read |= &ids;
            } else {
                session.written |= &ids;
            }
        }
        if is_read && request.began >= self.measured_from {
            self.session_reads += 1;
            self.missed_own_writes += u64::from(misses_own);
            self.backward_reads += u64::from(goes_back);
        }
    }

    pub(super) fn warning(&self) -> Option<String> {
        (self.has_narrowed_read && !self.metrics.is_empty()).then(|| NARROWED_READS.into())
    }

    pub(super) fn report(&self, findings: &mut Findings) {
        let shares = [
            (STALE_READS, self.stale, self.answered),
            (OLDER_READS, self.older, self.answered),
            (MISSED_OWN_WRITES, self.missed_own_writes, self.session_reads),
            (BACKWARD_READS, self.backward_reads, self.session_reads),
        ];
        for (metric, part, whole) in shares.into_iter().filter(|(metric, ..)| self.metrics.contains(metric)) {
            findings.ratio(metric.name, part as f64, whole as f64);
        }
    }

    /// Leaves all these metrics without a value.
    pub(super) fn give_up(&mut self) {
        self.metrics.clear();
    }
}
