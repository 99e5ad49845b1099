//! Decides in which order the votes of a dead node pass to its replacement.
//!
//! The logs change one after the other. In each, the old vote goes first: with the new one first, the majority would grow, and the
//! log would depend on the new machine. The members of the logs are the only record of an interrupted replacement:
//!
//! - A node that has lost its vote stays a learner until the new node votes in all logs.
//! - An earlier replacement votes only in logs in which the dead node no longer does.

use super::overview::{NodeState, Overview, ServiceState};

/// A dead node and its replacement.
pub(super) struct Succession<'a> {
    pub(super) overview: &'a Overview,
    pub(super) dead: &'a NodeState,
    pub(super) new: &'a NodeState,
}

/// One change of one log.
pub(super) enum Move<'a> {
    TakeVote { service: &'a ServiceState, from: &'a NodeState },
    GiveVote { service: &'a ServiceState },
}

impl<'a> Succession<'a> {
    /// None once the new node has all votes that are due to it.
    pub(super) fn next_move(&self) -> Option<Move<'a>> {
        if !self.concerns_votes() {
            return None;
        }
        let moves = self.overview.services.iter().filter_map(|service| self.move_in(service));
        // Filling a vacancy comes first, so that at most one log is short of a voter.
        moves.min_by_key(|next| match next {
            Move::GiveVote { service } => (false, service.voters.len()),
            Move::TakeVote { service, .. } => (true, service.voters.len()),
        })
    }

    fn has_voter(&self) -> bool {
        !self.dead.votes.is_empty() || !self.new.votes.is_empty()
    }

    /// False if the dead node has only stored chunks, or if its votes are with a node that works.
    fn concerns_votes(&self) -> bool {
        let services = &self.overview.services;
        let is_learner =
            |node: &NodeState| services.iter().any(|service| service.learners.contains(&node.node));
        // A single log has no other one from which its number of voters could differ.
        let has_begun = services.len() == 1 && is_learner(self.new);
        let has_dead_voter = self.overview.nodes.iter().any(|node| !node.up && !node.votes.is_empty());
        self.has_voter() || is_learner(self.dead) && (has_begun || has_dead_voter || self.may_have_vacancy())
    }

    /// Of two numbers of voters that differ by one, one is even.
    fn may_have_vacancy(&self) -> bool {
        self.overview.services.iter().any(|service| service.voters.len().is_multiple_of(2))
    }

    fn move_in(&self, service: &'a ServiceState) -> Option<Move<'a>> {
        if service.voters.contains(&self.dead.node) {
            return Some(Move::TakeVote { service, from: self.dead });
        }
        if service.voters.contains(&self.new.node) {
            return None;
        }
        if self.overview.services.iter().any(|other| other.voters.len() > service.voters.len()) {
            return Some(Move::GiveVote { service });
        }
        let voters = self.overview.nodes.iter().filter(|node| service.voters.contains(&node.node));
        Some(match voters.filter(|node| self.is_predecessor(node)).min_by_key(|node| node.up) {
            Some(from) => Move::TakeVote { service, from },
            None => Move::GiveVote { service },
        })
    }

    /// Whether a voter holds the votes in question, because an earlier replacement did not finish.
    fn is_predecessor(&self, voter: &NodeState) -> bool {
        if self.has_voter() {
            return !voter
                .votes
                .iter()
                .any(|name| self.dead.votes.contains(name) || self.new.votes.contains(name));
        }
        !voter.up && !self.may_have_vacancy()
    }
}

#[cfg(test)]
mod tests {
    use seedbed_contract::NodeId;

    use super::*;
    use seedbed_system_log::guard::spare_voters;

    const DEAD: NodeId = NodeId(0);
    const FIRST: NodeId = NodeId(10);
    const SECOND: NodeId = NodeId(11);

    fn overview(services: &[ServiceState], down: &[NodeId]) -> Overview {
        let state = |node| NodeState {
            node,
            up: !down.contains(&node),
            votes: services.iter().filter(|it| it.voters.contains(&node)).map(|it| it.name.clone()).collect(),
            ..NodeState::default()
        };
        Overview {
            nodes: (0..=SECOND.0).map(NodeId).map(state).collect(),
            services: services.into(),
            ..Overview::default()
        }
    }

    /// Makes the next move, if there is one.
    fn step(services: &mut [ServiceState], down: &[NodeId], new: NodeId) {
        let overview = overview(services, down);
        let succession = Succession {
            overview: &overview,
            dead: overview.find(DEAD).unwrap(),
            new: overview.find(new).unwrap(),
        };
        for log in services {
            match succession.next_move() {
                Some(Move::GiveVote { service }) if service.name == log.name => log.voters.push(new),
                Some(Move::TakeVote { service, from }) if service.name == log.name => {
                    log.voters.retain(|voter| *voter != from.node);
                    log.learners.push(from.node);
                }
                _ => {}
            }
        }
    }

    #[test]
    fn another_node_finishes_a_replacement_that_has_failed_after_any_move() {
        for (voters, logs) in [(3, 1), (3, 2), (3, 5), (5, 1), (5, 5)] {
            let log = |number: u32| ServiceState {
                name: number.to_string(),
                voters: (0..voters).map(NodeId).collect(),
                ..ServiceState::default()
            };
            let majority = voters as usize / 2 + 1;
            for moves in 0..=2 * logs {
                let mut services: Vec<_> = (0..logs).map(log).collect();
                for number in 0..moves + 2 * logs + 1 {
                    if number < moves {
                        step(&mut services, &[DEAD], FIRST);
                    } else {
                        step(&mut services, &[DEAD, FIRST], SECOND);
                    }
                    assert!(
                        services.iter().all(|it| spare_voters(majority, it.voters.len()) >= 0),
                        "{services:?}"
                    );
                }
                let expected: Vec<_> = (1..voters).map(NodeId).chain([SECOND]).collect();
                assert!(services.iter().all(|it| it.voters == expected), "after {moves} moves: {services:?}");
            }
        }
    }
}
