//! Warns of a failed handshake only if no news explains it: see [`BenignFailure`].
//!
//! This decides the level of a line in the log, and never who is admitted.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use seedbed_contract::NodeId;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use seedbed_transport::identity::{PublicKey, Roster};
use seedbed_transport::link::benign_failure::BenignFailure;
use tokio::time::{Instant, sleep};

use super::log::Log;

/// The time that news of a key has to arrive. It outlasts one attempt to tell it that runs into its timeout of 5 s.
const GRACE: Duration = Duration::from_secs(10);
/// Beyond N open cases, the warning comes at once: a stranger can make any number of keys.
const OPEN_MAX: usize = 256;

/// The failed handshakes of a node that wait for their verdict. Clones are the same.
#[derive(Clone)]
pub(super) struct Refusals {
    roster: Roster,
    log: Log,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    open: OrderedSet<BenignFailure>,
    /// When each member has last made a connection.
    connected: OrderedMap<NodeId, Instant>,
}

impl Refusals {
    pub(super) fn new(roster: Roster, log: Log) -> Self {
        Self { roster, log, state: Arc::default() }
    }

    pub(super) fn note_connected(&self, peer: NodeId) {
        self.state().connected.insert(peer, Instant::now());
    }

    /// Logs a failure as information now, and as a warning after [`GRACE`] unless its excuse has come true by then.
    pub(super) fn report(&self, failure: String, excuse: BenignFailure) {
        if excuse == BenignFailure::CallerLeft {
            return self.log.info(failure);
        }
        if self.state().open.len() >= OPEN_MAX {
            return self.log.warn(format_args!("{failure}; {excuse}"));
        }
        if !self.state().open.insert(excuse) {
            // The verdict on the first failure stands for this one, too.
            return self.log.debug(failure);
        }
        self.log.info(format_args!("{failure}; this is normal just after a join, a new key or a restart"));
        let refusals = self.clone();
        let failed_at = Instant::now();
        tokio::spawn(async move {
            sleep(GRACE).await;
            refusals.state().open.remove(&excuse);
            if !refusals.has_come_true(excuse, failed_at) {
                let seconds = GRACE.as_secs();
                refusals
                    .log
                    .warn(format_args!("{failure}; {excuse}, and no connection has followed in {seconds} s"));
            }
        });
    }

    fn has_come_true(&self, excuse: BenignFailure, failed_at: Instant) -> bool {
        // Both nodes dial, so the connection that succeeds may be a little older than the failure.
        let is_recent = |connected_at: &Instant| *connected_at + GRACE >= failed_at;
        let has_connected = |peer| self.state().connected.get(&peer).is_some_and(is_recent);
        match excuse {
            BenignFailure::CallerLeft => true,
            // A member uses an expired key until it notices the end of the overlap.
            BenignFailure::UnknownCaller(key) => {
                self.roster.node_of(&key).is_some() || self.former_owner(key).is_some_and(has_connected)
            }
            BenignFailure::UnknownToCaller => self.state().connected.values().any(is_recent),
            BenignFailure::PeerLeft(peer)
            | BenignFailure::UnknownPeer(peer)
            | BenignFailure::UnknownToPeer(peer) => has_connected(peer),
        }
    }

    /// The roster keeps an expired key until the next rotation, but no revoked one.
    fn former_owner(&self, key: PublicKey) -> Option<NodeId> {
        let members = self.roster.members();
        let owner = members.iter().find(|member| member.keys.iter().any(|validity| validity.key == key))?;
        Some(owner.node)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
