//! Lines in and out. Each request has a thread of its own, which may wait for replies.

use std::collections::HashMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};

pub(crate) const TIMEOUT: u64 = 0;
pub(crate) const KEY_DOES_NOT_EXIST: u64 = 20;
pub(crate) const PRECONDITION_FAILED: u64 = 22;
const PATIENCE: Duration = Duration::from_secs(1);

/// Returns the fields of the reply, none if there is no reply, or the body of an error.
pub(crate) type Handler = Box<dyn Fn(&'static Net, &Message) -> Result<Option<Value>, Value> + Send + Sync>;

#[derive(Deserialize)]
pub(crate) struct Message {
    pub(crate) src: String,
    pub(crate) body: Value,
}

impl Message {
    /// The fields of its reply. Maelstrom refuses an `add_ok` with a value.
    pub(crate) fn value_if_read(&self, value: Value) -> Value {
        if self.kind() == "read" { json!({ "value": value }) } else { json!({}) }
    }

    pub(crate) fn kind(&self) -> &str {
        self.body["type"].as_str().unwrap_or_default()
    }
}

pub(crate) struct Net {
    pub(crate) me: String,
    pub(crate) others: Vec<String>,
    sent: AtomicU64,
    waiting: Mutex<HashMap<u64, Sender<Value>>>,
}

pub(crate) fn serve(handler: Handler) {
    let lines = std::io::stdin().lines().map_while(Result::ok);
    let mut messages =
        lines.map(|line| serde_json::from_str::<Message>(&line).expect("each line is a message"));
    let Some(init) = messages.next() else { return };
    let me = init.body["node_id"].as_str().unwrap_or_default().to_owned();
    let all = Vec::<String>::deserialize(&init.body["node_ids"]).unwrap_or_default();
    let others = all.into_iter().filter(|node| *node != me).collect();
    let net: &'static Net =
        Box::leak(Box::new(Net { me, others, sent: AtomicU64::new(0), waiting: Mutex::default() }));
    let handler: &'static Handler = Box::leak(Box::new(handler));
    eprintln!("{} has started", net.me);
    net.reply(&init, Ok(json!({})));
    for message in messages {
        match message.body["in_reply_to"].as_u64() {
            Some(number) => {
                _ = net.waiting.lock().unwrap().remove(&number).map(|caller| caller.send(message.body))
            }
            None => {
                _ = std::thread::spawn(move || {
                    handler(net, &message).transpose().map(|reply| net.reply(&message, reply))
                })
            }
        }
    }
}

impl Net {
    pub(crate) fn send(&self, dest: &str, body: &Value) {
        println!("{}", json!({ "src": self.me, "dest": dest, "body": body }));
    }

    fn reply(&self, request: &Message, reply: Result<Value, Value>) {
        let kind = if reply.is_ok() { format!("{}_ok", request.kind()) } else { "error".into() };
        let mut body = reply.unwrap_or_else(|error| error);
        (body["type"], body["in_reply_to"]) = (kind.into(), request.body["msg_id"].clone());
        self.send(&request.src, &body);
    }

    /// Sends a request, and waits for its reply.
    pub(crate) fn call(&self, dest: &str, mut body: Value) -> Result<Value, Value> {
        let (number, (tell, told)) = (self.sent.fetch_add(1, Ordering::Relaxed), channel());
        self.waiting.lock().unwrap().insert(number, tell);
        body["msg_id"] = number.into();
        self.send(dest, &body);
        let reply =
            told.recv_timeout(PATIENCE).unwrap_or_else(|_| json!({ "type": "error", "code": TIMEOUT }));
        self.waiting.lock().unwrap().remove(&number);
        if reply["type"] == "error" { Err(reply) } else { Ok(reply) }
    }

    /// The value of a key in a service, or null.
    pub(crate) fn read(&self, service: &str, key: &Value) -> Result<Value, Value> {
        match self.call(service, json!({ "type": "read", "key": key })) {
            Err(error) if error["code"] == KEY_DOES_NOT_EXIST => Ok(Value::Null),
            reply => Ok(reply?["value"].take()),
        }
    }

    /// Changes the value of a key by compare and set, and returns what the change that has won returns.
    pub(crate) fn update<T>(
        &self,
        service: &str,
        key: &Value,
        change: impl Fn(&mut Value) -> T,
    ) -> Result<T, Value> {
        loop {
            let old = self.read(service, key)?;
            let mut new = old.clone();
            let result = change(&mut new);
            match self.call(
                service,
                json!({ "type": "cas", "key": key, "from": old, "to": new, "create_if_not_exists": true }),
            ) {
                Err(error) if error["code"] == PRECONDITION_FAILED => {}
                // This service creates no key by compare and set.
                Err(error) if error["code"] == KEY_DOES_NOT_EXIST => {
                    return self
                        .call(service, json!({ "type": "write", "key": key, "value": new }))
                        .map(|_| result);
                }
                reply => return reply.map(|_| result),
            }
        }
    }
}
