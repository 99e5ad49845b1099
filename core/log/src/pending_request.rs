//! A client's request that has no answer yet, and its timeouts for resending and for giving up.
//!
//! Both timeouts allow for the length of the request, and do not run while the requests before it are getting their answers.

use seedbed_contract::progress::time_at_min_rate;
use seedbed_contract::{CommandId, Duration, Machine, NodeId, Time};
use serde::Serialize;

use super::messages::{Ask, SHORT_BATCH_BYTES_MAX, SHORT_REQUEST_BYTES_MAX, encoded_bytes};

/// The time after which an unanswered short request is sent again to the same leader.
pub(super) const RESEND_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum extra time that a long request gets before its first retransmission. It may have been lost with a connection.
const TRANSFER_ALLOWANCE_MAX: Duration = Duration::from_secs(30);
/// The maximum number of times that a long request's extra time doubles, once with each retransmission.
const BACKOFF_DOUBLINGS_MAX: u32 = 6;

#[derive(Clone, Debug, Serialize)]
#[serde(bound = "")]
pub(super) struct PendingRequest<M: Machine> {
    pub(super) command: CommandId,
    pub(super) ask: Ask<M::Entry, M::Query>,
    pub(super) since: Time,
    /// The node to which the request was last sent, and when.
    pub(super) sent: Option<(NodeId, Time)>,
    /// How often the request was sent, not counting the tries that were redirected.
    pub(super) tries: u32,
    /// The request's encoded length if it is long, and otherwise 0.
    #[serde(skip)]
    pub(super) bulk_bytes: u64,
    /// The request's encoded length if it is a short change, and otherwise 0.
    #[serde(skip)]
    pub(super) short_bytes: u64,
    /// The time until which the request is known to be queued behind others. Its timeouts run from then.
    #[serde(skip)]
    pub(super) queued_until: Time,
    /// Whether a [marker](super::signals) has arrived without the long answer before it.
    #[serde(skip)]
    pub(super) is_answer_lost: bool,
}

impl<M: Machine> PendingRequest<M> {
    pub(super) fn new(command: CommandId, ask: Ask<M::Entry, M::Query>, now: Time) -> Self {
        let bytes = encoded_bytes(&ask);
        let is_long = bytes > SHORT_REQUEST_BYTES_MAX;
        Self {
            command,
            bulk_bytes: if is_long { bytes } else { 0 },
            short_bytes: if !is_long && matches!(ask, Ask::Change { .. }) { bytes } else { 0 },
            ask,
            since: now,
            sent: None,
            tries: 0,
            queued_until: now,
            is_answer_lost: false,
        }
    }

    /// Whether the last try may still get its answer. `leader` is the one that this node follows, and `queueing` is the
    /// [`queueing_allowance`].
    pub(super) fn is_in_flight(&self, leader: Option<NodeId>, queueing: Duration, now: Time) -> bool {
        let Some((to, sent_at)) = self.sent else { return false };
        let allowance = time_at_min_rate(self.bulk_bytes).min(TRANSFER_ALLOWANCE_MAX);
        let timeout = RESEND_TIMEOUT
            + queueing
            + allowance * (1 << self.tries.saturating_sub(1).min(BACKOFF_DOUBLINGS_MAX));
        leader.is_none_or(|leader| leader == to) && now.since(sent_at.max(self.queued_until)) < timeout
    }

    /// Whether the client should learn that there is no answer. A long request gets extra time only while there is a leader.
    pub(super) fn has_timed_out(&self, patience: Duration, has_leader: bool, now: Time) -> bool {
        // The request travels to the leader, and from there to the followers.
        let allowance = if has_leader { time_at_min_rate(2 * self.bulk_bytes) } else { Duration::ZERO };
        now.since(self.queued_until) >= patience + allowance
    }
}

/// The extra time for which a node's short changes, of `short_bytes` bytes together, may fill its link. No answer comes meanwhile,
/// because the node's acknowledgements queue behind them. It leaves time for a second try.
pub(super) fn queueing_allowance(short_bytes: u64, patience: Duration) -> Duration {
    if short_bytes <= SHORT_BATCH_BYTES_MAX as u64 {
        return Duration::ZERO;
    }
    time_at_min_rate(short_bytes).min(Duration::from_nanos(patience.as_nanos() / 2))
}
