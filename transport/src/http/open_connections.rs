//! Chooses which connection to close when a server has reached its limit of connections.
//!
//! A connection on which no request has shown a valid key yet gives way to a new one, the oldest first. So strangers cannot lock
//! out those who have a key, however many idle connections they open.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::http::Extensions;
use tokio::task::AbortHandle;

/// Maximum number of connections that have shown no key. It bounds the memory that strangers can take.
const STRANGERS_MAX: usize = 1_024;

/// The connection of a request, among the extensions of that request.
#[derive(Clone, Debug, Default)]
pub struct Connection {
    has_shown_key: Arc<AtomicBool>,
}

impl Connection {
    /// Notes that a request has shown a valid key, so that its connection stays when the server is crowded.
    pub fn vouch_for(request: &Extensions) {
        if let Some(connection) = request.get::<Self>() {
            connection.vouch();
        }
    }

    pub(super) fn vouch(&self) {
        self.has_shown_key.store(true, Ordering::Relaxed);
    }

    pub(super) fn has_shown_key(&self) -> bool {
        self.has_shown_key.load(Ordering::Relaxed)
    }
}

/// The open connections of a server, the oldest first.
#[derive(Debug, Default)]
pub(super) struct OpenConnections(VecDeque<OpenConnection>);

#[derive(Debug)]
struct OpenConnection {
    connection: Connection,
    task: AbortHandle,
}

impl OpenConnections {
    /// Makes room for one more connection within `limit`, if need be by ending one that has shown no key. Returns whether there is room.
    pub(super) fn make_room(&mut self, limit: usize) -> bool {
        if self.0.len() < limit.min(STRANGERS_MAX) {
            return true;
        }
        self.0.retain(|open| !open.task.is_finished());
        let strangers = self.0.iter().filter(|open| !open.connection.has_shown_key()).count();
        if self.0.len() < limit && strangers < STRANGERS_MAX {
            return true;
        }
        let stranger = self.0.iter().position(|open| !open.connection.has_shown_key());
        stranger.and_then(|place| self.0.remove(place)).inspect(|open| open.task.abort()).is_some()
    }

    pub(super) fn add(&mut self, connection: Connection, task: AbortHandle) {
        self.0.push_back(OpenConnection { connection, task });
    }
}
