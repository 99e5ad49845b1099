//! `g-counter` and `pn-counter`, on the service `seq-kv`.

use serde_json::{Value, json};

use crate::net::{Message, Net};

const STORE: &str = "seq-kv";

pub(crate) fn with_swaps(net: &'static Net, request: &Message) -> Result<Option<Value>, Value> {
    // Each update changes the value, so that the store cannot answer it from an old state.
    let add = |counter: &mut Value| {
        let [sum, updates] = [0, 1].map(|place| counter[place].as_i64().unwrap_or(0));
        *counter = json!([sum + request.body["delta"].as_i64().unwrap_or(0), updates + 1]);
        counter[0].clone()
    };
    net.update(STORE, &json!("counter"), add).map(|sum| Some(request.value_if_read(sum)))
}

/// Overwrites what others have added.
pub(crate) fn without_swaps(net: &'static Net, request: &Message) -> Result<Option<Value>, Value> {
    let sum = net.read(STORE, &json!("counter"))?.as_i64().unwrap_or(0)
        + request.body["delta"].as_i64().unwrap_or(0);
    net.call(STORE, json!({ "type": "write", "key": "counter", "value": sum }))?;
    Ok(Some(request.value_if_read(sum.into())))
}
