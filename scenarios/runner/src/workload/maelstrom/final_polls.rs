//! The last polls of `kafka`. A client on each node reads all logs from their beginnings, a few at a time.

use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use serde_json::{Value, json};

use super::operation::{Operation, Outcome};
use super::requests::{ASSIGNED_MAX, advance};

/// A client gives up after N failures in a row.
const FAILURES_MAX: u32 = 3;

/// The progress of one client.
#[derive(Clone, Debug)]
pub(super) struct FinalPolls {
    /// The logs whose ends it has yet to reach, with the offset that it polls next.
    positions: OrderedMap<String, i64>,
    failures: u32,
}

impl FinalPolls {
    /// Covers each log to which some operation has sent a message.
    pub(super) fn after(operations: &[Operation]) -> Self {
        let sends = operations.iter().filter(|operation| operation.kind() == "send");
        let keys: OrderedSet<&str> = sends.filter_map(|send| send.request["key"].as_str()).collect();
        Self { positions: keys.into_iter().map(|key| (key.into(), 0)).collect(), failures: 0 }
    }

    /// After a failure, it asks for only one log, in case more take too long.
    pub(super) fn request(&self) -> Value {
        let count = if self.failures == 0 { ASSIGNED_MAX as usize } else { 1 };
        json!({ "type": "poll", "offsets": self.positions.iter().take(count).collect::<OrderedMap<_, _>>() })
    }

    /// Learns the outcome of a poll. Returns the next one.
    pub(super) fn follow_up(&mut self, poll: &Operation) -> Option<Value> {
        if let Outcome::Ok(result) = &poll.outcome {
            let result: Value = serde_json::from_str(result).unwrap_or_default();
            for key in poll.request["offsets"].as_object()?.keys() {
                if advance(self.positions.get_mut(key)?, &result[key]).is_none() {
                    self.positions.remove(key);
                }
            }
            self.failures = 0;
        } else {
            self.failures += 1;
        }
        (!self.is_done() && self.failures < FAILURES_MAX).then(|| self.request())
    }

    /// Whether it has found the end of each log.
    pub(super) fn is_done(&self) -> bool {
        self.positions.is_empty()
    }
}
