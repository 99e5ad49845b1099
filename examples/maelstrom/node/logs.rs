//! `kafka`, with each log as one value of a service.

use serde_json::{Map, Value, json};

use crate::net::Handler;

/// Right if the service is linearizable.
pub(crate) fn in_store(store: &'static str) -> Handler {
    Box::new(move |net, request| {
        let body = &request.body;
        let offsets = body["offsets"].as_object().into_iter().flatten();
        let committed = |key: &str| json!(["committed", key]);
        let mut results = Map::new();
        match request.kind() {
            "send" => {
                let append = |log: &mut Value| {
                    let mut messages = log.as_array().cloned().unwrap_or_default();
                    let offset = messages.len();
                    messages.push(json!([offset, body["msg"]]));
                    *log = messages.into();
                    offset
                };
                return net
                    .update(store, &body["key"], append)
                    .map(|offset| Some(json!({ "offset": offset })));
            }
            "poll" => {
                for (key, from) in offsets {
                    let log = net.read(store, &json!(key))?;
                    let messages =
                        log.as_array().into_iter().flatten().skip(from.as_u64().unwrap_or(0) as usize);
                    results.insert(key.clone(), messages.cloned().collect());
                }
                return Ok(Some(json!({ "msgs": results })));
            }
            "commit_offsets" => {
                for (key, offset) in offsets {
                    net.update(store, &committed(key), |old| {
                        *old = old.as_u64().max(offset.as_u64()).into()
                    })?;
                }
                return Ok(Some(json!({})));
            }
            _ => {
                for key in body["keys"].as_array().into_iter().flatten().filter_map(Value::as_str) {
                    results.extend(
                        net.read(store, &committed(key))?.as_u64().map(|offset| (key.into(), offset.into())),
                    );
                }
            }
        }
        Ok(Some(json!({ "offsets": results })))
    })
}
