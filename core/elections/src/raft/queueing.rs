//! What the election of a replicated log allows for heartbeats that queue behind the log's own messages on a narrow link.
//!
//! Those messages are signs of life themselves. They only put off timeouts, and confirm no read and no lease.

use seedbed_contract::{Context, Duration, NodeId, Time};

use super::{NO_ROUND, Raft, Role};

/// Without an answer to its heartbeats, a leader steps down after N times `timeout_max`, whatever else it hears. The link
/// may work in one direction only.
const TIMEOUTS_MAX: u64 = 25;

impl Raft {
    /// Whether this leader still hears from a majority, whose answers to heartbeats are probably only queued.
    pub(super) fn is_in_contact(&self, me: NodeId, now: Time) -> bool {
        let Role::Leader(leadership) = &self.role else { return false };
        let is_recent = |at: &Time| now.since(*at) < self.answer_timeout();
        let is_heard = |voter| voter == me || leadership.contacts.get(&voter).is_some_and(is_recent);
        now.since(leadership.heard_majority()) < self.config.parameters.timeout_max * TIMEOUTS_MAX
            && self.voters.is_quorum(is_heard)
    }

    /// Takes another message of the leader for the heartbeat that waits behind it, and lets the leader know.
    #[doc(hidden)]
    pub fn excuse_heartbeat(&mut self, leader: NodeId, cx: &mut Context<'_, Raft>) {
        debug_assert!(self.misses_heartbeat(leader, cx.now), "only the present leader is excused");
        self.on_heartbeat(leader, self.term, NO_ROUND, cx);
    }

    /// A message of the log has come from a member.
    #[doc(hidden)]
    pub fn hear_member(&mut self, member: NodeId, now: Time) {
        if let Role::Leader(leadership) = &mut self.role
            && self.voters.contains(member)
        {
            leadership.contacts.insert(member, now);
        }
    }

    /// Whether this node follows that one, and its next heartbeat is late.
    #[must_use]
    #[doc(hidden)]
    pub fn misses_heartbeat(&self, from: NodeId, now: Time) -> bool {
        let interval = self.config.parameters.heartbeat;
        let late = interval + Duration::from_nanos(interval.as_nanos() / 2);
        let is_late = self.heard.is_some_and(|heard| now.since(heard) >= late);
        is_late && self.leader == Some(from) && matches!(self.role, Role::Follower)
    }
}
