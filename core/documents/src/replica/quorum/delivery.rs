//! The way of a request to one member: when to retransmit it, and when to stop waiting for its answer.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};
use serde::Serialize;

use super::majority::Quorum;
use crate::replica::flow::channel::{Channel, Position};

/// How often a replica looks at a command that waits for other replicas. It is also the minimum time before a retransmission.
pub(in crate::replica) const TICK: Duration = Duration::from_millis(250);
/// The time before a retransmission doubles up to this.
const BACKOFF_MAX: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Serialize)]
pub(in crate::replica) struct Delivery {
    pub(in crate::replica) stage: Stage,
    /// The minimum time between the next transmission and the one after it.
    backoff: Duration,
    /// From this time on, there is no retransmission. It is set when the first transmission has left the link.
    deadline: Option<Time>,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq, Serialize)]
pub(in crate::replica) enum Stage {
    Queued,
    Sent {
        end: Position,
        retransmit_at: Time,
    },
    Confirmed,
    /// The member answers probes, but not the request.
    Refused,
}

impl Delivery {
    pub(in crate::replica) const fn new() -> Self {
        Self { stage: Stage::Queued, backoff: TICK, deadline: None }
    }

    pub(in crate::replica) fn on_sent(&mut self, end: Position, now: Time) {
        self.stage = Stage::Sent { end, retransmit_at: now + self.backoff };
        self.backoff = (self.backoff * 2).min(BACKOFF_MAX);
    }

    /// Notices a request that has left the link without an answer. Returns whether it must be sent again now.
    pub(in crate::replica) fn check(&mut self, channel: &Channel, quorum: Quorum, now: Time) -> bool {
        let Stage::Sent { end, retransmit_at } = self.stage else { return false };
        if !channel.has_passed(end) {
            return false;
        }
        if now >= *self.deadline.get_or_insert(now + quorum.repetition_time()) {
            self.stage = Stage::Refused;
        } else if now >= retransmit_at {
            self.stage = Stage::Queued;
        }
        self.stage == Stage::Queued
    }

    /// Whether the member has answered, or still may.
    pub(in crate::replica) fn may_succeed(&self, channel: &Channel, patience: Duration, now: Time) -> bool {
        match self.stage {
            Stage::Confirmed => true,
            Stage::Refused => false,
            Stage::Queued | Stage::Sent { .. } => channel.is_moving_within(patience, now),
        }
    }
}

/// The deliveries of one request to all members.
#[derive(Clone, Debug, Serialize)]
#[serde(transparent)]
pub(super) struct Deliveries {
    pub(super) by_member: OrderedMap<NodeId, Delivery>,
    /// How many are [`Stage::Confirmed`], which is final.
    #[serde(skip)]
    confirmed: usize,
}

impl Deliveries {
    pub(super) fn to(members: &[NodeId]) -> Self {
        Self { by_member: members.iter().map(|&member| (member, Delivery::new())).collect(), confirmed: 0 }
    }

    /// Returns false if the request is not for this member.
    pub(super) fn confirm(&mut self, member: NodeId) -> bool {
        let Some(delivery) = self.by_member.get_mut(&member) else { return false };
        self.confirmed += usize::from(delivery.stage != Stage::Confirmed);
        delivery.stage = Stage::Confirmed;
        true
    }

    /// The number of replicas that have confirmed, this one included.
    pub(super) fn copies(&self) -> u32 {
        debug_assert_eq!(self.confirmed, self.count());
        self.confirmed as u32 + 1
    }

    /// Keeps those to these members, which are in ascending order.
    pub(super) fn retain(&mut self, members: &[NodeId]) {
        self.by_member.retain(|member, _| members.binary_search(member).is_ok());
        self.confirmed = self.count();
    }

    fn count(&self) -> usize {
        self.by_member.values().filter(|delivery| delivery.stage == Stage::Confirmed).count()
    }
}
