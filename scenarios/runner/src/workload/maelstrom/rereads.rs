//! After a fault, the clients of servers read the keys that they have written last, before they overwrite them.
//!
//! This adds no request, and changes the kind of none: it only steers their keys. So the load stays as the scenario says, and a
//! shrunk scenario has these reads among its commands.

use std::collections::VecDeque;

use seedbed_contract::{Dice, Time};
use serde_json::Value;

use super::operation::Operation;
use crate::scenario::MaelstromWorkload as Workload;

/// A fault is most likely to take the newest writes. The final reads cover all keys.
const RECENT_MAX: usize = 16;

#[derive(Clone, Debug, Default)]
pub(super) struct Rereads {
    /// The keys of the last acknowledged writes, the newest first.
    recent: VecDeque<u64>,
    /// Those that nobody has read since the last fault has begun or ended, in the same order.
    unread: Vec<u64>,
    last_fault: Time,
}

impl Rereads {
    /// A fault begins or ends.
    pub(super) fn note_fault(&mut self, now: Time) {
        self.unread = self.recent.iter().copied().collect();
        self.last_fault = now;
    }

    /// An operation has ended.
    pub(super) fn note(&mut self, operation: &Operation, workload: Workload) {
        if !operation.is_served(workload) {
            return;
        }
        for access in operation.accesses() {
            let Some(key) = access.key.as_u64() else { continue };
            if access.written.is_none() && operation.call.time >= self.last_fault {
                self.unread.retain(|unread| *unread != key);
            } else if access.written.is_some() && operation.is_ok() {
                self.recent.retain(|recent| *recent != key);
                self.recent.push_front(key);
                self.recent.truncate(RECENT_MAX);
            }
        }
    }

    /// Changes the keys of a new request. Sets, counters and logs need nothing of that, because they never overwrite.
    pub(super) fn steer(&self, request: &mut Value, workload: Workload, dice: &mut Dice<'_>) {
        match workload {
            Workload::LinKv => self.steer_register(request, dice),
            Workload::TxnListAppend | Workload::TxnRwRegister => {
                for step in request["txn"].as_array_mut().into_iter().flatten() {
                    self.steer_step(step, dice);
                }
            }
            _ => {}
        }
    }

    fn steer_register(&self, request: &mut Value, dice: &mut Dice<'_>) {
        // The odd keys take the writes that must spare an unread key.
        let key = 2 * request["key"].as_u64().expect("each request of `lin-kv` has a key");
        request["key"] = match request["type"] == "read" {
            true => self.key_to_read(key, dice),
            false => (key..).find(|key| !self.unread.contains(key)).expect("only a few keys are unread"),
        }
        .into();
    }

    fn steer_step(&self, step: &mut Value, dice: &mut Dice<'_>) {
        let key = step[1].as_u64().expect("each step has a key");
        if step[0] == "r" {
            step[1] = self.key_to_read(key, dice).into();
        } else if step[0] == "w" && self.unread.contains(&key) {
            step[0] = "r".into();
            step[2] = Value::Null;
        }
    }

    /// Half of the reads keep their keys, so that frequent faults cannot turn all reads away from the keys in use.
    fn key_to_read(&self, planned: u64, dice: &mut Dice<'_>) -> u64 {
        match self.unread.first() {
            Some(newest) if !self.unread.contains(&planned) && dice.chance(1, 2) => *newest,
            _ => planned,
        }
    }
}
