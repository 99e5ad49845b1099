//! `broadcast` and `g-set`.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, Once};
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};

use crate::net::{Handler, Net};

const GOSSIP_EVERY: Duration = Duration::from_secs(1);

/// Forwards each new message to all neighbours but its sender, with `forward`.
fn flooding(forward: fn(&'static Net, String, Value)) -> Handler {
    let (seen, neighbours) = (Mutex::new(BTreeSet::new()), Mutex::new(Vec::new()));
    Box::new(move |net, request| {
        match request.kind() {
            "topology" => {
                *neighbours.lock().unwrap() =
                    Vec::<String>::deserialize(&request.body["topology"][&net.me]).unwrap()
            }
            "read" => return Ok(Some(json!({ "messages": *seen.lock().unwrap() }))),
            _ if seen.lock().unwrap().insert(request.body["message"].as_u64()) => {
                for neighbour in
                    neighbours.lock().unwrap().iter().filter(|neighbour| **neighbour != request.src)
                {
                    forward(
                        net,
                        neighbour.clone(),
                        json!({ "type": "broadcast", "message": request.body["message"] }),
                    );
                }
            }
            _ => {}
        }
        Ok(request.body.get("msg_id").map(|_| json!({})))
    })
}

/// Sends each message until the neighbour acknowledges it.
pub(crate) fn broadcast() -> Handler {
    flooding(|net, neighbour, body| {
        _ = std::thread::spawn(move || while net.call(&neighbour, body.clone()).is_err() {})
    })
}

/// Loses what a partition stops.
pub(crate) fn broadcast_once() -> Handler {
    flooding(|net, neighbour, body| net.send(&neighbour, &body))
}

/// Tells all others its whole set once a second.
pub(crate) fn gossiped() -> Handler {
    let (set, gossip) = (Arc::new(Mutex::new(BTreeSet::<u64>::new())), Once::new());
    Box::new(move |net, request| {
        let shared = set.clone();
        let tell = move || {
            loop {
                std::thread::sleep(GOSSIP_EVERY);
                let body = json!({ "type": "merge", "set": *shared.lock().unwrap() });
                net.others.iter().for_each(|other| net.send(other, &body));
            }
        };
        gossip.call_once(|| _ = std::thread::spawn(tell));
        let mut set = set.lock().unwrap();
        set.extend(Vec::<u64>::deserialize(&request.body["set"]).unwrap_or_default());
        set.extend(request.body["element"].as_u64());
        Ok((request.kind() != "merge").then(|| request.value_if_read(json!(*set))))
    })
}

/// Tells nobody.
pub(crate) fn alone() -> Handler {
    let set = Mutex::new(BTreeSet::new());
    Box::new(move |_, request| {
        let mut set = set.lock().unwrap();
        set.extend(request.body["element"].as_u64());
        Ok(Some(request.value_if_read(json!(*set))))
    })
}
