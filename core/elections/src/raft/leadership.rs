//! A leader's record of its followers' answers.

use std::collections::VecDeque;

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::{Duration, NodeId, Time};
use serde::Serialize;

use crate::Voters;

/// The rounds of heartbeats that a leader sent in one term, by its own clock.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Leadership {
    /// The start of each round that the leader remembers.
    started: VecDeque<Time>,
    /// The number of the next round.
    next: u64,
    /// For each follower, the start of the latest round that it has answered.
    answered: OrderedMap<NodeId, Time>,
    /// The start of the latest round that a majority has answered.
    majority: Option<Time>,
    /// An upper bound on the number of followers that have answered a later round than `majority`.
    #[serde(skip)]
    ahead: usize,
    pub(super) since: Time,
    /// When each voter last sent any message of the log. It changes only when the leader steps down.
    #[serde(skip)]
    pub(super) contacts: OrderedMap<NodeId, Time>,
}

impl Leadership {
    pub(super) fn new(now: Time) -> Self {
        Self {
            started: VecDeque::new(),
            next: 0,
            answered: OrderedMap::new(),
            majority: None,
            ahead: 0,
            since: now,
            contacts: OrderedMap::new(),
        }
    }

    /// Starts a round and returns its number. Forgets rounds that started more than `memory` ago: answers to
    /// them come too late to prove anything.
    pub(super) fn begin_round(&mut self, now: Time, memory: Duration) -> u64 {
        while self.started.front().is_some_and(|&start| now.since(start) > memory) {
            self.started.pop_front();
        }
        self.started.push_back(now);
        self.next += 1;
        self.next - 1
    }

    /// Records that a follower has answered a round. Ignores unknown rounds.
    pub(super) fn acknowledge(&mut self, from: NodeId, round: u64) {
        let back = self.next.checked_sub(round).and_then(|back| usize::try_from(back).ok());
        let index = back.and_then(|back| self.started.len().checked_sub(back));
        if let Some(&start) = index.and_then(|index| self.started.get(index)) {
            let followers = self.answered.len();
            let latest = self.answered.entry(from).or_insert(start);
            let was_behind = Some(*latest) <= self.majority;
            *latest = start.max(*latest);
            let is_new = self.answered.len() > followers;
            self.ahead += usize::from((was_behind || is_new) && Some(start) > self.majority);
        }
    }

    /// The start of the latest round that a follower has answered.
    pub(super) fn heard(&self, follower: NodeId) -> Option<Time> {
        self.answered.get(&follower).copied()
    }

    /// Finds the latest round that a majority, including the leader, has answered.
    pub(super) fn update_majority(&mut self, voters: &Voters, me: NodeId) {
        let latest = |voter| match voter == me {
            true => self.started.back().copied(),
            false => self.answered.get(&voter).copied(),
        };
        // Only one answer in each round completes a majority, and the others need no look at all voters.
        if !voters.may_be_quorum(self.ahead + 1) {
            debug_assert!(voters.reached(latest) <= self.majority);
            return;
        }
        self.majority = self.majority.max(voters.reached(latest));
        self.ahead = self.answered.values().filter(|start| Some(**start) > self.majority).count();
    }

    /// The leader was the only member up to now.
    pub(super) fn follow_itself(&mut self, now: Time) {
        self.majority = self.majority.max(Some(now));
    }

    /// The last time at which a majority is known to have followed: the start of the latest round that it
    /// answered, or of this leadership.
    pub(super) fn heard_majority(&self) -> Time {
        self.majority.unwrap_or(self.since)
    }

    /// The start of the latest round that a majority has answered, if there is one.
    pub(super) const fn majority(&self) -> Option<Time> {
        self.majority
    }

    /// Whether a lease of this length, counted from the start of that round, is still valid.
    pub(super) fn is_leased(&self, now: Time, length: Duration) -> bool {
        self.majority.is_some_and(|start| now.since(start) < length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn a_majority_answers_when_the_leader_and_enough_others_do() {
        let (voters, me) = (Voters::first(5), NodeId(0));
        let mut leadership = Leadership::new(Time(0));
        let round = leadership.begin_round(Time(10), MS);
        leadership.acknowledge(NodeId(1), round);
        leadership.update_majority(&voters, me);
        assert_eq!(leadership.heard_majority(), Time(0));
        assert!(!leadership.is_leased(Time(10), MS));
        let later = leadership.begin_round(Time(20), MS);
        leadership.acknowledge(NodeId(2), later);
        leadership.acknowledge(NodeId(7), later);
        leadership.update_majority(&voters, me);
        assert_eq!(leadership.heard_majority(), Time(10));
        assert!(leadership.is_leased(Time(10 + MS.as_nanos() - 1), MS));
        assert!(!leadership.is_leased(Time(10 + MS.as_nanos()), MS));
    }

    #[test]
    fn answers_to_forgotten_or_invented_rounds_prove_nothing() {
        let mut leadership = Leadership::new(Time(0));
        let old = leadership.begin_round(Time(0), MS);
        leadership.begin_round(Time(2 * MS.as_nanos()), MS);
        for round in [old, 2, u64::MAX] {
            leadership.acknowledge(NodeId(1), round);
        }
        leadership.update_majority(&Voters::first(3), NodeId(0));
        assert!(!leadership.is_leased(Time(0), MS));
    }

    #[test]
    fn an_old_answer_does_not_undo_a_new_one() {
        let mut leadership = Leadership::new(Time(0));
        let (old, new) = (leadership.begin_round(Time(1), MS), leadership.begin_round(Time(2), MS));
        leadership.acknowledge(NodeId(1), new);
        leadership.acknowledge(NodeId(1), old);
        leadership.update_majority(&Voters::first(3), NodeId(0));
        assert_eq!(leadership.heard_majority(), Time(2));
    }
}
