//! Checks that detect the breach of a protocol rule directly, and not only the rare harm that follows from it.

mod leases;
mod steps;
mod storage;
mod terms;

use std::collections::VecDeque;

use seedbed_contract::declarations::{IsQuorum, VoteIn};
use seedbed_contract::leadership::conditions::{NO_TWO_LEASES, TERMS_NEVER_GO_BACK};
use seedbed_contract::ready::STORED_BY_MAJORITY;
use seedbed_contract::ready::votes::{ONE_VOTE_PER_TERM, Votes};
use seedbed_contract::{
    Check, Declarations, Effect, EffectOf, Findings, Following, NodeId, Observation, Subject, Time, View,
};

use self::leases::LeaseChecker;
use self::steps::StepChecker;
use self::storage::{ClusterView, StorageChecker};
use self::terms::{TermChecker, TermStep};
use crate::common::entry_claim::EntryClaim;

/// The checkers for the rules that a protocol declares: on steps, votes, storage, leases and terms.
#[derive(Clone)]
pub(super) struct RuleCheckers<P: Subject> {
    pub(super) steps: StepChecker<P>,
    vote_in: Option<VoteIn<P>>,
    pub(super) votes: Votes,
    storage: Option<StorageChecker>,
    quorums: Option<IsQuorum<P>>,
    lease_end: Option<fn(&P) -> Option<Time>>,
    leases: LeaseChecker,
    following: Option<fn(&P) -> Option<Following>>,
    terms: Option<TermChecker>,
}

impl<P: Subject> RuleCheckers<P> {
    pub(super) fn of(declarations: Declarations<P>, checks: &[Check]) -> Option<Self> {
        let Declarations {
            rules,
            votes: vote_in,
            quorums,
            leases: lease_end,
            following,
            has_rising_terms,
            ..
        } = declarations;
        let storage = checks.contains(&STORED_BY_MAJORITY).then(StorageChecker::default);
        let has_any = !rules.is_empty()
            || vote_in.is_some()
            || storage.is_some()
            || lease_end.is_some()
            || has_rising_terms;
        has_any.then(|| Self {
            steps: StepChecker::new(rules),
            vote_in,
            votes: Votes::default(),
            storage,
            quorums,
            lease_end,
            leases: LeaseChecker::default(),
            following,
            terms: has_rising_terms.then(TermChecker::default),
        })
    }

    #[inline(never)]
    pub(super) fn observe(&mut self, what: &Observation<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        match (what, &mut self.storage) {
            (Observation::Sent { from, to, message }, _) => {
                if let Some(vote) = self.vote_in.and_then(|vote_in| vote_in(message)) {
                    self.votes.note(*from, *to, vote, view.now(), findings);
                }
                self.terms.iter_mut().for_each(|terms| terms.on_sent(*from));
            }
            (Observation::Notice { node, notice }, Some(storage)) => {
                if let Some(claim) = P::claim(notice) {
                    let quorums = self.quorums;
                    let is_quorum =
                        |committer, nodes: &[NodeId]| Some(quorums?(view.state(committer)?, nodes));
                    let cluster = ClusterView {
                        disks: &|node| view.log_writes(node),
                        is_quorum: quorums.is_some().then_some(&is_quorum),
                    };
                    storage.on_claim(*node, &claim, cluster, view.now(), findings);
                }
            }
            (Observation::Up { node, .. }, _) if view.lost_data(*node) => {
                self.terms.iter_mut().for_each(|terms| terms.on_lost_disk(*node));
            }
            (Observation::Down { node }, storage) => {
                storage.iter_mut().for_each(|storage| storage.on_down(*node));
                self.terms.iter_mut().for_each(|terms| terms.on_down(*node));
                self.leases.remove_lease(*node);
            }
            _ => {}
        }
    }

    /// Counts the entries of `Stored` claims that a crash drops as possibly stored, if the first `applied` effects include a write.
    pub(super) fn on_effects_lost(&mut self, node: NodeId, effects: &VecDeque<EffectOf<P>>, applied: usize) {
        let writes = |effect: &EffectOf<P>| {
            matches!(
                effect,
                Effect::Persist { .. } | Effect::Write { .. } | Effect::Sync | Effect::Checkpoint { .. }
            )
        };
        let Some(storage) = self.storage.as_mut().filter(|_| effects.iter().take(applied).any(writes)) else {
            return;
        };
        for effect in effects.iter().skip(applied) {
            if let Effect::Notify { notice } = effect
                && let Some(EntryClaim { position, value, is_commit: false }) =
                    P::claim(notice).as_ref().and_then(EntryClaim::of)
            {
                storage.add_possible_copy(node, position, value);
            }
        }
    }

    /// Checks the step rules and the term after a simulated node's step with these effects.
    #[inline(never)]
    pub(super) fn end_step(
        &mut self,
        node: NodeId,
        effects: &VecDeque<EffectOf<P>>,
        view: &dyn View<P>,
        findings: &mut Findings,
    ) {
        self.steps.end_step(node, effects, view, findings);
        if let Some(terms) = self.terms.as_mut().filter(|_| !view.is_byzantine(node)) {
            let following = self.following.and_then(|following| following(view.state(node)?));
            let step = TermStep {
                term: following.map(|following| following.term),
                sends: effects.iter().filter(|effect| matches!(effect, Effect::Send { .. })).count() as u64,
            };
            terms.on_step(node, step, view.now(), findings);
        }
    }

    #[inline(never)]
    pub(super) fn check_lease(&mut self, node: NodeId, view: &dyn View<P>, findings: &mut Findings) {
        if let Some(lease_end) = self.lease_end {
            let end = view.state(node).and_then(lease_end);
            self.leases.on_step(node, end, &|node| view.clock(node), view.now(), findings);
        }
    }

    /// Forgets the lease of a node that has become Byzantine, because such a node may believe in any lease.
    pub(super) fn forget_lease(&mut self, node: NodeId) {
        self.leases.remove_lease(node);
    }

    /// How often a check could have failed. Returns `None` for a check that these checkers do not judge.
    pub(super) fn case_count(&self, check: &str) -> Option<u64> {
        match (&self.storage, &self.terms) {
            (Some(storage), _) if check == STORED_BY_MAJORITY.name => Some(storage.case_count),
            (_, Some(terms)) if check == TERMS_NEVER_GO_BACK.name => Some(terms.case_count),
            _ if self.vote_in.is_some() && check == ONE_VOTE_PER_TERM.name => Some(self.votes.cases()),
            _ if self.lease_end.is_some() && check == NO_TWO_LEASES.name => Some(self.leases.case_count),
            _ => self.steps.case_count(check),
        }
    }

    pub(super) fn unjudged_reason(&self, check: &str) -> Option<&'static str> {
        (self.case_count(check)? == 0).then_some(match check {
            _ if check == STORED_BY_MAJORITY.name => "no node with a simulated disk has committed an entry",
            _ if check == ONE_VOTE_PER_TERM.name => "no message has given a vote",
            _ if check == NO_TWO_LEASES.name => "no node has had a lease",
            _ if check == TERMS_NEVER_GO_BACK.name => "no simulated node has reported a term",
            _ => "only simulated runs judge single steps",
        })
    }
}
