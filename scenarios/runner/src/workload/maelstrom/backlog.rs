//! The load of servers is open: a request is due at its time, also if each client still waits for a reply.
//!
//! Without that, servers that stall would lower their own load, and look the better for it ("coordinated omission").

use std::collections::VecDeque;

use seedbed_contract::{Duration, Time};

/// The number of requests that may wait, or one for each client if that is more.
/// Requests come at random, so even a light load may find all clients busy.
const LENGTH_MIN: usize = 4;
/// A longer wait would hide an outage from a slow load.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The times of the requests that are due and wait for a client, the oldest first.
#[derive(Clone, Debug)]
pub(super) struct Backlog {
    due: VecDeque<Time>,
    length_max: usize,
}

/// A request that no client has had the time to send.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unsent {
    pub(super) kind: &'static str,
    pub(super) due: Time,
    pub(super) given_up: Time,
    /// Whether the nodes of all clients were paused.
    pub(super) is_excused: bool,
}

impl Backlog {
    pub(super) fn new(clients: u32) -> Self {
        Self { due: VecDeque::new(), length_max: LENGTH_MIN.max(clients as usize) }
    }

    pub(super) fn push(&mut self, due: Time) {
        self.due.push_back(due);
    }

    /// When the oldest request was due.
    pub(super) fn oldest(&self) -> Option<Time> {
        self.due.front().copied()
    }

    pub(super) fn pop(&mut self) -> Option<Time> {
        self.due.pop_front()
    }

    pub(super) fn clear(&mut self) {
        self.due.clear();
    }

    /// When the oldest request is given up, unless a client takes it before.
    pub(super) fn deadline(&self) -> Option<Time> {
        match self.due.len() > self.length_max {
            true => self.due.back().copied(),
            false => self.oldest().map(|due| due + WAIT_MAX),
        }
    }
}
