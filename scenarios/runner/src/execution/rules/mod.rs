//! The checks that see a broken rule itself, and not only the rare harm that follows from it.

mod steps;
mod storage;

use seedbed_contract::__private::{ONE_VOTE_PER_TERM, VoteIn, Votes};
use seedbed_contract::ready::STORED_BY_MAJORITY;
use seedbed_contract::{Check, Declarations, Findings, Observation, Subject, View};

use self::steps::Steps;
use self::storage::Storage;

/// The rules of a protocol that declares any.
#[derive(Clone)]
pub(super) struct Rules<P: Subject> {
    pub(super) steps: Steps<P>,
    vote_in: Option<VoteIn<P>>,
    pub(super) votes: Votes,
    storage: Option<Storage>,
}

impl<P: Subject> Rules<P> {
    pub(super) fn of(declarations: Declarations<P>, checks: &[Check]) -> Option<Self> {
        let Declarations { rules, votes: vote_in, .. } = declarations;
        let storage = checks.contains(&STORED_BY_MAJORITY).then(Storage::default);
        let has_any = !rules.is_empty() || vote_in.is_some() || storage.is_some();
        has_any.then(|| Self { steps: Steps::new(rules), vote_in, votes: Votes::default(), storage })
    }

    #[inline(never)]
    pub(super) fn observe(&mut self, what: &Observation<'_, P>, view: &dyn View<P>, findings: &mut Findings) {
        match (what, &mut self.storage) {
            (Observation::Sent { from, to, message }, _) => {
                if let Some(vote) = self.vote_in.and_then(|vote_in| vote_in(message)) {
                    self.votes.note(*from, *to, vote, view.now(), findings);
                }
            }
            (Observation::Notice { node, notice }, Some(storage)) => {
                if let Some(claim) = P::claim(notice) {
                    storage.claim(*node, &claim, &|node| view.log_writes(node), view.now(), findings);
                }
            }
            (Observation::Down { node }, Some(storage)) => storage.down(*node),
            _ => {}
        }
    }

    /// `None` for a check that is not one of these.
    pub(super) fn cases(&self, check: &str) -> Option<u64> {
        match &self.storage {
            Some(storage) if check == STORED_BY_MAJORITY.name => Some(storage.cases),
            _ if self.vote_in.is_some() && check == ONE_VOTE_PER_TERM.name => Some(self.votes.cases()),
            _ => self.steps.cases(check),
        }
    }

    pub(super) fn not_judged(&self, check: &str) -> Option<&'static str> {
        (self.cases(check)? == 0).then_some(match check {
            _ if check == STORED_BY_MAJORITY.name => "no node with a simulated disk has committed an entry",
            _ if check == ONE_VOTE_PER_TERM.name => "no message has given a vote",
            _ => "only simulated runs judge single steps",
        })
    }
}
