//! What the clients ask. Half of the requests read, where a workload has reads.

use seedbed_contract::Dice;
use seedbed_contract::ordered::OrderedMap;
use serde_json::{Value, json};

use super::final_polls::FinalPolls;
use super::operation::{Operation, Outcome};
use crate::scenario::{MaelstromSpec, MaelstromWorkload as Workload};

/// The values of `lin-kv` are below this bound, and so are the deltas of counters.
const SMALL: u64 = 5;
/// `lin-kv` moves to another key after N requests, which keeps each search for an order short.
const REQUESTS_PER_REGISTER: u64 = 64;
/// Once in N polls, a consumer of `kafka` chooses other keys, at most `ASSIGNED_MAX`.
const POLLS_PER_ASSIGNMENT: u64 = 8;
pub(super) const ASSIGNED_MAX: u64 = 4;

/// Makes the requests of one run.
#[derive(Clone, Debug)]
pub(super) struct Requests {
    workload: Workload,
    max_txn_length: u64,
    /// The requests so far.
    count: u64,
    /// The elements that were added so far.
    elements: u64,
    keys: KeyPool,
    /// For each consumer of `kafka`, its keys with the offset that it polls next.
    positions: OrderedMap<u32, OrderedMap<String, i64>>,
    /// By their clients.
    final_polls: OrderedMap<u32, FinalPolls>,
}

/// The keys in use. Each is taken half as often as the one before it.
#[derive(Clone, Debug)]
struct KeyPool {
    active: Vec<ActiveKey>,
    /// The number of all keys so far.
    count: u64,
    writes_max: u64,
}

#[derive(Clone, Copy, Debug)]
struct ActiveKey {
    key: u64,
    /// Its writes so far. Each has its number as its value.
    writes: u64,
}

impl KeyPool {
    fn place(&self, dice: &mut Dice<'_>) -> usize {
        dice.below(u64::MAX).leading_zeros() as usize % self.active.len()
    }

    fn to_read(&self, dice: &mut Dice<'_>) -> u64 {
        self.active[self.place(dice)].key
    }

    /// A key with the next value for it.
    fn take_write(&mut self, dice: &mut Dice<'_>) -> ActiveKey {
        let place = self.place(dice);
        let active = &mut self.active[place];
        if active.writes == self.writes_max {
            *active = ActiveKey { key: self.count, writes: 0 };
            self.count += 1;
        }
        active.writes += 1;
        *active
    }
}

/// One request of each kind.
pub(super) fn examples(workload: Workload) -> Vec<Value> {
    let read = json!({ "type": "read" });
    match workload {
        Workload::Echo => vec![json!({ "type": "echo", "echo": "Please echo 1" })],
        Workload::UniqueIds => vec![json!({ "type": "generate" })],
        Workload::Broadcast => vec![json!({ "type": "broadcast", "message": 1 }), read],
        Workload::GSet => vec![json!({ "type": "add", "element": 1 }), read],
        Workload::GCounter => vec![json!({ "type": "add", "delta": 1 }), read],
        Workload::PnCounter => vec![json!({ "type": "add", "delta": -1 }), read],
        Workload::LinKv => vec![
            json!({ "type": "read", "key": 0 }),
            json!({ "type": "write", "key": 0, "value": 1 }),
            json!({ "type": "cas", "key": 0, "from": 1, "to": 2 }),
        ],
        Workload::Kafka => vec![
            json!({ "type": "send", "key": "0", "msg": 1 }),
            json!({ "type": "poll", "offsets": { "0": 0 } }),
            json!({ "type": "commit_offsets", "offsets": { "0": 0 } }),
            json!({ "type": "list_committed_offsets", "keys": ["0"] }),
        ],
        Workload::TxnListAppend => vec![json!({ "type": "txn", "txn": [["r", 0, null], ["append", 0, 1]] })],
        Workload::TxnRwRegister => vec![json!({ "type": "txn", "txn": [["r", 0, null], ["w", 0, 1]] })],
    }
}

impl Requests {
    pub(super) fn new(spec: &MaelstromSpec) -> Self {
        let active = (0..spec.key_count.into()).map(|key| ActiveKey { key, writes: 0 }).collect();
        Self {
            workload: spec.workload.value,
            max_txn_length: spec.max_txn_length.into(),
            count: 0,
            elements: 0,
            keys: KeyPool {
                active,
                count: spec.key_count.into(),
                writes_max: spec.max_writes_per_key.into(),
            },
            positions: OrderedMap::new(),
            final_polls: OrderedMap::new(),
        }
    }

    /// The next operation of a client.
    pub(super) fn next(&mut self, client: u32, dice: &mut Dice<'_>) -> Value {
        let (number, is_read) = (self.count, dice.chance(1, 2));
        self.count += 1;
        match self.workload {
            Workload::Echo => json!({ "type": "echo", "echo": format!("Please echo {number}") }),
            Workload::UniqueIds => json!({ "type": "generate" }),
            Workload::TxnListAppend => self.transaction("append", dice),
            Workload::TxnRwRegister => self.transaction("w", dice),
            Workload::LinKv => {
                let (key, value) = (number / REQUESTS_PER_REGISTER, dice.below(SMALL));
                match (is_read, dice.chance(1, 3)) {
                    (true, _) => json!({ "type": "read", "key": key }),
                    (false, true) => json!({ "type": "write", "key": key, "value": value }),
                    (false, false) => {
                        json!({ "type": "cas", "key": key, "from": dice.below(SMALL), "to": value })
                    }
                }
            }
            Workload::Kafka if is_read => self.poll_or_assign(client, dice),
            Workload::Kafka => {
                let ActiveKey { key, writes } = self.keys.take_write(dice);
                json!({ "type": "send", "key": key.to_string(), "msg": writes })
            }
            _ if is_read => json!({ "type": "read" }),
            Workload::Broadcast => json!({ "type": "broadcast", "message": self.take_element() }),
            Workload::GSet => json!({ "type": "add", "element": self.take_element() }),
            Workload::GCounter => json!({ "type": "add", "delta": dice.below(SMALL) }),
            Workload::PnCounter => {
                json!({ "type": "add", "delta": dice.below(2 * SMALL) as i64 - SMALL as i64 })
            }
        }
    }

    /// The kind of a request that no client sends, with the odds of [`next`](Self::next). It uses up no key and no value.
    pub(super) fn next_kind(&self, dice: &mut Dice<'_>) -> &'static str {
        let is_read = dice.chance(1, 2);
        match self.workload {
            Workload::Echo => "echo",
            Workload::UniqueIds => "generate",
            Workload::TxnListAppend | Workload::TxnRwRegister => "txn",
            Workload::Kafka if is_read => "poll",
            Workload::Kafka => "send",
            _ if is_read => "read",
            Workload::LinKv if dice.chance(1, 3) => "write",
            Workload::LinKv => "cas",
            Workload::Broadcast => "broadcast",
            Workload::GSet | Workload::GCounter | Workload::PnCounter => "add",
        }
    }

    const fn take_element(&mut self) -> u64 {
        self.elements += 1;
        self.elements - 1
    }

    fn transaction(&mut self, write: &str, dice: &mut Dice<'_>) -> Value {
        let length = 1 + dice.below(self.max_txn_length);
        let step = |_| match dice.chance(1, 2) {
            true => json!(["r", self.keys.to_read(dice), null]),
            false => {
                let ActiveKey { key, writes } = self.keys.take_write(dice);
                json!([write, key, writes])
            }
        };
        json!({ "type": "txn", "txn": (0..length).map(step).collect::<Value>() })
    }

    /// A consumer keeps its position in a key that it has already. For any other key, it asks for the committed offset.
    fn poll_or_assign(&mut self, client: u32, dice: &mut Dice<'_>) -> Value {
        let positions = self.positions.entry(client).or_default();
        if positions.is_empty() || dice.chance(1, POLLS_PER_ASSIGNMENT) {
            let count = 1 + dice.below(ASSIGNED_MAX);
            let mut keys: Vec<String> = (0..count).map(|_| self.keys.to_read(dice).to_string()).collect();
            keys.sort_unstable();
            keys.dedup();
            positions.retain(|key, _| keys.contains(key));
            keys.retain(|key| !positions.contains_key(key));
            if !keys.is_empty() {
                return json!({ "type": "list_committed_offsets", "keys": keys });
            }
        }
        json!({ "type": "poll", "offsets": positions })
    }

    /// The first final read of a client.
    pub(super) fn final_read(&mut self, client: u32, operations: &[Operation]) -> Value {
        match self.workload {
            Workload::Kafka => {
                self.final_polls.entry(client).or_insert(FinalPolls::after(operations)).request()
            }
            _ => json!({ "type": "read" }),
        }
    }

    /// Whether there are final polls, and no client has found the end of each log.
    pub(super) fn has_unread_logs(&self) -> bool {
        !self.final_polls.is_empty() && !self.final_polls.values().any(FinalPolls::is_done)
    }

    /// Tells a client the outcome of its request. Returns the request that it sends at once, as a part of the same operation.
    pub(super) fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        if let Some(polls) = self.final_polls.get_mut(&operation.id.client) {
            return polls.follow_up(operation);
        }
        let Outcome::Ok(result) = &operation.outcome else { return None };
        let positions = self.positions.get_mut(&operation.id.client)?;
        let result: Value = serde_json::from_str(result).ok()?;
        match operation.kind() {
            "list_committed_offsets" => {
                let keys = operation.request["keys"].as_array()?.iter().filter_map(Value::as_str);
                positions.extend(keys.map(|key| (key.into(), result[key].as_i64().unwrap_or(0))));
                None
            }
            "poll" => {
                let polled: OrderedMap<&String, i64> = positions
                    .iter_mut()
                    .filter_map(|(key, position)| Some((key, advance(position, &result[key])?)))
                    .collect();
                (!polled.is_empty()).then(|| json!({ "type": "commit_offsets", "offsets": polled }))
            }
            _ => None,
        }
    }
}

/// Moves the position in a log past the messages of a poll. Returns the last offset among them, if any is new.
pub(super) fn advance(position: &mut i64, messages: &Value) -> Option<i64> {
    let offsets = messages.as_array()?.iter().filter_map(|message| message[0].as_i64());
    let last = offsets.max().filter(|last| last >= position)?;
    *position = last.saturating_add(1);
    Some(last)
}
