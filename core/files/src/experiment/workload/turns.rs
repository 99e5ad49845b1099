//! Simulated uploads take turns on narrow links.
//!
//! A client of the HTTP API repeats an upload that the node has refused. That of a workload does not, so it waits here instead.
//! Its upload has not begun yet, and so cannot expire.

use std::collections::VecDeque;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{CommandId, Duration, Time};
use serde::Serialize;

use crate::gateway::admission::BUSY;
use crate::gateway::transfers::Direction;
use crate::node::Waiter;
use crate::{CHUNK, Command, Cx, Files, Reply};

/// A further upload begins while those under way have fewer bytes than this, or need less than [`AHEAD`] for them.
const BYTES_MIN: u64 = 2 * CHUNK as u64;
const AHEAD: Duration = Duration::from_secs(2);
/// The same limit before any chunk has shown the pace of the links.
const INITIAL_BYTES: u64 = 4 * CHUNK as u64;
/// An upload that would wait longer is refused.
const WAIT_MAX: Duration = Duration::from_secs(300);

#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Turns {
    /// The uploads under way, each with the bytes that it sends at a time.
    active: OrderedMap<CommandId, u64>,
    waiting: VecDeque<Waiting>,
}

#[derive(Clone, Debug, Serialize)]
struct Waiting {
    id: CommandId,
    bytes: u64,
    since: Time,
    first: Command,
}

impl Turns {
    /// Notes that an upload has at most `left` bytes left.
    pub(crate) fn shorten(&mut self, id: CommandId, left: u64) {
        if let Some(bytes) = self.active.get_mut(&id) {
            *bytes = left.min(*bytes);
        }
    }

    pub(crate) fn end(&mut self, id: CommandId) {
        self.active.remove(&id);
    }
}

impl Files {
    /// Runs the first command of an upload, once the links have room for `bytes` bytes.
    pub(crate) fn await_turn(&mut self, id: CommandId, bytes: u64, first: Command, cx: &mut Cx<'_>) {
        if bytes == 0 || self.layout.nodes.len() == 1 {
            return self.run(Waiter::Request(id), first, cx);
        }
        self.turns.waiting.push_back(Waiting { id, bytes, since: cx.now, first });
    }

    /// Begins the uploads whose turn has come. Each step ends with this.
    pub(crate) fn give_turns(&mut self, cx: &mut Cx<'_>) {
        while self.turns.waiting.front().is_some_and(|next| self.has_turn(next, cx))
            && let Some(Waiting { id, bytes, first, .. }) = self.turns.waiting.pop_front()
        {
            self.turns.active.insert(id, bytes);
            self.run(Waiter::Request(id), first, cx);
        }
    }

    fn has_turn(&self, next: &Waiting, cx: &Cx<'_>) -> bool {
        let bytes = self.turns.active.values().sum();
        let has_room = match self.time_to_store(bytes, cx) {
            Some(time) => bytes < BYTES_MIN || time < AHEAD,
            None => bytes < INITIAL_BYTES,
        };
        // If the others wait for something else than the links, such as a leader, then this one can do so beside them.
        let is_old = |time| cx.now.since(time) >= self.config.parameters.timeout;
        let mut channels = self.transfers.awaited(cx.me, Direction::Store, cx.now);
        has_room || is_old(next.since) && channels.all(|channel| channel.is_idle() && is_old(channel.since))
    }

    /// Refuses the latest uploads, as far as they would wait too long.
    pub(crate) fn limit_turns(&mut self, cx: &mut Cx<'_>) {
        let is_backed_up = self.backed_up(Direction::Store, cx.now).next().is_some();
        let mut bytes = self.turns.waiting.iter().map(|waiting| waiting.bytes).sum();
        while is_backed_up
            && self.time_to_store(bytes, cx).is_some_and(|time| time > WAIT_MAX)
            && let Some(last) = self.turns.waiting.pop_back()
        {
            bytes -= last.bytes;
            self.reply(Waiter::Request(last.id), Reply::Refused(BUSY), cx);
        }
    }

    fn time_to_store(&self, bytes: u64, cx: &Cx<'_>) -> Option<Duration> {
        let channels = self.transfers.awaited(cx.me, Direction::Store, cx.now);
        channels.filter_map(|channel| channel.pace.time_for(bytes)).max()
    }
}
