//! The services that nodes can ask: three stores and a source of timestamps. No fault touches them.

use std::collections::VecDeque;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Dice, NodeId};
use serde_json::{Value, json};

use super::operation::{KEY_DOES_NOT_EXIST, NOT_SUPPORTED, PRECONDITION_FAILED};

/// The names of the services.
pub const SERVICES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];
/// The field that names the service, in a node's request and in the command that brings the answer.
pub const SERVICE_FIELD: &str = "service";
/// The field that names whom the answer is for, if a node has asked in the name of another.
pub const SENDER_FIELD: &str = "service_answers";
/// The states that `seq-kv` keeps, with the newest.
const STATES_KEPT: usize = 32;

/// By the text of their keys.
type Values = OrderedMap<String, Value>;

#[derive(Clone, Debug, Default)]
pub(super) struct Services {
    linearizable: Values,
    sequential: Sequential,
    replicas: [Replica; 2],
    timestamps: u64,
}

/// A store whose callers each see the states in order, and may be behind.
#[derive(Clone, Debug, Default)]
struct Sequential {
    values: Values,
    /// The number of the newest state.
    newest: u64,
    /// The last changes, with what their keys held before. The newest comes last.
    changes: VecDeque<(String, Option<Value>)>,
    /// The state that each caller has seen last.
    seen: OrderedMap<NodeId, u64>,
}

/// One of the copies of the store in which the last write wins.
#[derive(Clone, Debug, Default)]
struct Replica {
    values: OrderedMap<String, Stamped>,
    clock: u64,
    /// The keys that the other replica has yet to learn.
    news: Vec<String>,
}

#[derive(Clone, Debug)]
struct Stamped {
    /// The clock of its replica, and the number of that replica, which breaks a tie.
    stamp: (u64, usize),
    value: Value,
}

/// What a request does to one key.
struct Applied {
    reply: Value,
    written: Option<Value>,
}

impl Services {
    /// The body of the reply to a request.
    pub(super) fn answer(&mut self, caller: NodeId, request: &Value, dice: &mut Dice<'_>) -> Value {
        let key = request["key"].to_string();
        let mut reply = match request[SERVICE_FIELD].as_str().unwrap_or_default() {
            "lin-kv" => {
                let Applied { reply, written } = apply(request, self.linearizable.get(&key), true);
                self.linearizable.extend(written.map(|value| (key, value)));
                reply
            }
            "seq-kv" => self.sequential.answer(caller, key, request, dice),
            "lww-kv" => self.answer_by_replica(key, request, dice),
            _ if request["type"] == "ts" => {
                self.timestamps += 1;
                json!({ "type": "ts_ok", "ts": self.timestamps - 1 })
            }
            _ => error(NOT_SUPPORTED, "this service takes only `ts`".into()),
        };
        reply[SERVICE_FIELD] = request[SERVICE_FIELD].clone();
        if let Some(sender) = request.get(SENDER_FIELD) {
            reply[SENDER_FIELD] = sender.clone();
        }
        if let Some(number) = request.get("msg_id") {
            reply["in_reply_to"] = number.clone();
        }
        reply
    }

    /// Before each request, a random replica may learn what the other one has.
    fn answer_by_replica(&mut self, key: String, request: &Value, dice: &mut Dice<'_>) -> Value {
        let [source, learner, asked] = [(); 3].map(|()| dice.below(2) as usize);
        if let Ok([source, learner]) = self.replicas.get_disjoint_mut([source, learner]) {
            learner.clock = learner.clock.max(source.clock);
            for key in source.news.drain(..) {
                let new = &source.values[&key];
                if learner.values.get(&key).is_none_or(|old| old.stamp < new.stamp) {
                    learner.values.insert(key, new.clone());
                }
            }
        }
        let replica = &mut self.replicas[asked];
        let Applied { reply, written } = apply(request, replica.values.get(&key).map(|it| &it.value), false);
        if let Some(value) = written {
            replica.clock += 1;
            replica.news.push(key.clone());
            replica.values.insert(key, Stamped { stamp: (replica.clock, asked), value });
        }
        reply
    }
}

impl Sequential {
    /// Answers from a random state between the caller's last one and the newest, unless the request would change that state.
    fn answer(&mut self, caller: NodeId, key: String, request: &Value, dice: &mut Dice<'_>) -> Value {
        let seen = self.seen.entry(caller).or_default();
        let behind = dice.below((self.newest - *seen).min(self.changes.len() as u64) + 1);
        let mut undone = self.changes.iter().skip(self.changes.len() - behind as usize);
        let old = undone
            .find(|(changed, _)| *changed == key)
            .map_or(self.values.get(&key), |(_, old)| old.as_ref());
        let Applied { reply, written } = apply(request, old, true);
        if written.is_none_or(|value| old == Some(&value)) {
            *seen = self.newest - behind;
            return reply;
        }
        let Applied { reply, written } = apply(request, self.values.get(&key), true);
        if let Some(value) = written {
            self.changes.push_back((key.clone(), self.values.insert(key, value)));
            if self.changes.len() == STATES_KEPT {
                self.changes.pop_front();
            }
            self.newest += 1;
        }
        *seen = self.newest;
        reply
    }
}

fn apply(request: &Value, old: Option<&Value>, can_create: bool) -> Applied {
    let unchanged = |reply| Applied { reply, written: None };
    let writes =
        |kind, field| Applied { reply: json!({ "type": kind }), written: Some(request[field].clone()) };
    match (request["type"].as_str().unwrap_or_default(), old) {
        ("write", _) => writes("write_ok", "value"),
        ("read", Some(value)) => unchanged(json!({ "type": "read_ok", "value": value })),
        ("cas", Some(value)) if *value == request["from"] => writes("cas_ok", "to"),
        ("cas", Some(value)) => {
            unchanged(error(PRECONDITION_FAILED, format!("current value {value} is not {}", request["from"])))
        }
        ("cas", None) if can_create && request["create_if_not_exists"] == true => writes("cas_ok", "to"),
        ("read" | "cas", None) => unchanged(error(KEY_DOES_NOT_EXIST, "key does not exist".into())),
        _ => unchanged(error(NOT_SUPPORTED, "this service takes only `read`, `write` and `cas`".into())),
    }
}

fn error(code: i64, text: String) -> Value {
    json!({ "type": "error", "code": code, "text": text })
}
