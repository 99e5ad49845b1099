//! An acknowledged, retrying broadcast with tokio. It knows nothing of Seedbed.

use std::collections::HashSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

const RETRY_AFTER: Duration = Duration::from_secs(1);

#[derive(Default)]
struct State {
    neighbours: Vec<String>,
    seen: HashSet<u64>,
    /// The messages that a neighbour has yet to acknowledge.
    pending: HashSet<(String, u64)>,
}

fn send(src: &Value, dest: &str, body: &Value) {
    println!("{}", json!({ "src": src, "dest": dest, "body": body }));
}

async fn deliver(state: Arc<Mutex<State>>, me: Value, neighbour: String, message: u64) {
    let key = (neighbour, message);
    state.lock().unwrap().pending.insert(key.clone());
    while state.lock().unwrap().pending.contains(&key) {
        send(&me, &key.0, &json!({ "type": "broadcast", "message": message }));
        tokio::time::sleep(RETRY_AFTER).await;
    }
}

#[tokio::main(worker_threads = 2)]
async fn main() -> std::io::Result<()> {
    let (shared, mut lines) = (Arc::<Mutex<State>>::default(), BufReader::new(stdin()).lines());
    while let Some(line) = lines.next_line().await? {
        let request: Value = serde_json::from_str(&line)?;
        let me = &request["dest"];
        let src = request["src"].as_str().unwrap_or_default();
        let body = &request["body"];
        let (kind, message) =
            (body["type"].as_str().unwrap_or_default(), body["message"].as_u64().unwrap_or_default());
        let mut reply = json!({ "type": format!("{kind}_ok"), "in_reply_to": body["msg_id"] });
        let mut state = shared.lock().unwrap();
        match kind {
            "topology" => {
                state.neighbours = Vec::deserialize(&body["topology"][me.as_str().unwrap_or_default()])?
            }
            "read" => reply["messages"] = json!(state.seen),
            "broadcast_ok" => {
                state.pending.remove(&(src.into(), message));
                continue;
            }
            "broadcast" => {
                // Only nodes get this field: Maelstrom's clients refuse it.
                if src.starts_with('n') {
                    reply["message"] = message.into();
                }
                let is_new = state.seen.insert(message);
                for neighbour in state.neighbours.iter().filter(|neighbour| is_new && *neighbour != src) {
                    tokio::spawn(deliver(shared.clone(), me.clone(), neighbour.clone(), message));
                }
            }
            _ => {}
        }
        send(me, src, &reply);
    }
    Ok(())
}
