//! `lin-kv`, `txn-list-append` and `txn-rw-register`.

use std::collections::HashMap;
use std::sync::Mutex;

use serde_json::{Value, json};

use crate::net::{Handler, KEY_DOES_NOT_EXIST, Message, Net, PRECONDITION_FAILED};

const STORE: &str = "lin-kv";

/// Passes each request on to a service.
pub(crate) fn proxy(service: &'static str) -> Handler {
    Box::new(move |net, request| net.call(service, request.body.clone()).map(Some))
}

/// One node has all data. The others forward requests in the name of their clients, which that node answers.
pub(crate) fn forwarding() -> Handler {
    let values = Mutex::new(HashMap::<String, Value>::new());
    Box::new(move |net, request| {
        let body = &request.body;
        if net.me != "n0" {
            println!("{}", json!({ "src": request.src, "dest": "n0", "body": body }));
            return Ok(None);
        }
        let (mut values, key) = (values.lock().unwrap(), body["key"].to_string());
        let new = match (request.kind(), values.get(&key)) {
            ("write", _) => &body["value"],
            (_, None) => return Err(json!({ "code": KEY_DOES_NOT_EXIST })),
            ("read", Some(value)) => return Ok(Some(json!({ "value": value }))),
            (_, Some(value)) if *value == body["from"] => &body["to"],
            _ => return Err(json!({ "code": PRECONDITION_FAILED })),
        };
        values.insert(key, new.clone());
        Ok(Some(json!({})))
    })
}

/// Does a step of a transaction to the value of its key, and returns the step with its result.
fn apply(step: &Value, value: &mut Value) -> Value {
    match step[0].as_str() {
        Some("r") => return json!(["r", step[1], value]),
        Some("w") => *value = step[2].clone(),
        _ => *value = value.as_array().into_iter().flatten().chain([&step[2]]).cloned().collect(),
    }
    step.clone()
}

fn steps(request: &Message) -> impl Iterator<Item = &Value> {
    request.body["txn"].as_array().into_iter().flatten()
}

/// All keys are one value of the store.
pub(crate) fn serializable(net: &'static Net, request: &Message) -> Result<Option<Value>, Value> {
    let transact = |all: &mut Value| {
        steps(request).map(|step| apply(step, &mut all[step[1].to_string()])).collect::<Value>()
    };
    net.update(STORE, &json!("all"), transact).map(|steps| Some(json!({ "txn": steps })))
}

/// Each step is atomic, but others see a transaction before it has ended.
pub(crate) fn step_by_step(net: &'static Net, request: &Message) -> Result<Option<Value>, Value> {
    let steps: Result<Value, Value> =
        steps(request).map(|step| net.update(STORE, &step[1], |value| apply(step, value))).collect();
    Ok(Some(json!({ "txn": steps? })))
}
