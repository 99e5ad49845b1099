//! Nodes for each of Maelstrom's workloads, which know nothing of Seedbed. The argument names one: `maelstrom-node echo`.

mod counters;
mod logs;
mod net;
mod sets;
mod stores;

use std::collections::hash_map::RandomState;
use std::hash::BuildHasher;
use std::sync::atomic::{AtomicU64, Ordering};

use net::{Handler, Message, Net};
use serde_json::{Value, json};

fn main() {
    let name = std::env::args().nth(1).unwrap_or_default();
    let handler: Handler = match name.as_str() {
        "echo" => Box::new(|_, request| Ok(Some(json!({ "echo": request.body["echo"] })))),
        "echo-shouts" => Box::new(|_, request| {
            Ok(Some(json!({ "echo": request.body["echo"].as_str().map(str::to_uppercase) })))
        }),
        "ids" => Box::new(|_, _| {
            Ok(Some(json!({ "id": RandomState::new().hash_one(std::time::SystemTime::now()) })))
        }),
        "ids-in-a-file" => Box::new(ids_in_a_file),
        "ids-in-memory" => ids_in_memory(),
        "broadcast" => sets::broadcast(),
        "broadcast-once" => sets::broadcast_once(),
        "set" => sets::gossiped(),
        "set-alone" => sets::alone(),
        "counter" => Box::new(counters::with_swaps),
        "counter-without-swaps" => Box::new(counters::without_swaps),
        "kv" => stores::proxy("lin-kv"),
        "kv-stale" => stores::proxy("seq-kv"),
        "kv-at-n0" => stores::forwarding(),
        "logs" => logs::in_store("lin-kv"),
        "logs-stale" => logs::in_store("lww-kv"),
        "transactions" => Box::new(stores::serializable),
        "transactions-step-by-step" => Box::new(stores::step_by_step),
        "listener" => {
            let socket = std::net::TcpListener::bind("127.0.0.1:0").expect("a port is free");
            Box::new(move |_, _| Ok(Some(json!({ "echo": socket.local_addr().ok() }))))
        }
        other => {
            eprintln!("there is no node `{other}`");
            std::process::exit(2);
        }
    };
    net::serve(handler);
}

/// Right until a node starts again.
fn ids_in_memory() -> Handler {
    let count = AtomicU64::new(0);
    Box::new(move |net, _| Ok(Some(json!({ "id": [net.me, count.fetch_add(1, Ordering::Relaxed)] }))))
}

/// The working folder of a node outlives a crash.
fn ids_in_a_file(net: &'static Net, _: &Message) -> Result<Option<Value>, Value> {
    let count = std::fs::read_to_string("count")
        .map_or(0, |text| text.parse::<u64>().expect("it has written a number"));
    std::fs::write("count", (count + 1).to_string()).expect("the folder is writable");
    Ok(Some(json!({ "id": [net.me, count] })))
}
