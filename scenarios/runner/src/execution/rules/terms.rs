//! The check `terms-never-go-back`.
//!
//! A crash may rightly take back a term that no other node has heard of. So a term binds later lives only once a message of that
//! term has left the node. Messages are counted and not read: if N have left, the Nth or a later one is among them.

use std::collections::{BTreeMap, VecDeque};

use seedbed_contract::leadership::conditions::TERMS_NEVER_GO_BACK;
use seedbed_contract::{Findings, NodeId, Time};

#[derive(Clone, Default)]
pub(super) struct TermChecker {
    highest_sent_term: BTreeMap<NodeId, u64>,
    incarnations: BTreeMap<NodeId, Incarnation>,
    pub(super) case_count: u64,
}

#[derive(Clone, Default)]
struct Incarnation {
    term: u64,
    /// The number of messages that the node's steps have asked to send since it started.
    messages_issued: u64,
    messages_sent: u64,
    unsent_terms: VecDeque<TermWithUnsentMessages>,
}

/// A term whose messages may all still wait for the disk.
#[derive(Clone, Copy)]
struct TermWithUnsentMessages {
    term: u64,
    /// The number of a message that is certainly of this term.
    message: u64,
}

#[derive(Clone, Copy)]
pub(super) struct TermStep {
    /// The term after the step. `None` for a node without a vote.
    pub(super) term: Option<u64>,
    pub(super) sends: u64,
}

impl TermChecker {
    pub(super) fn on_step(&mut self, node: NodeId, step: TermStep, now: Time, findings: &mut Findings) {
        let spoken = self.highest_sent_term.entry(node).or_default();
        let life = self.incarnations.entry(node).or_default();
        life.messages_issued += step.sends;
        let Some(term) = step.term else { return };
        self.case_count += u64::from(life.term.max(*spoken) > 0);
        if term < life.term.max(*spoken) {
            findings.violation(TERMS_NEVER_GO_BACK.name, now, || match term < life.term {
                true => format!("{node} goes back from term {} to term {term}", life.term),
                false => format!(
                    "{node} has restarted in term {term}, after it has sent messages in term {spoken}"
                ),
            });
        }
        life.term = term;
        // The earlier messages of a step may precede the change of the term, so only the last one counts.
        if step.sends > 0 && term > life.unsent_terms.back().map_or(*spoken, |last| last.term) {
            life.unsent_terms.push_back(TermWithUnsentMessages { term, message: life.messages_issued });
        }
    }

    pub(super) fn on_sent(&mut self, node: NodeId) {
        let Some(life) = self.incarnations.get_mut(&node) else { return };
        life.messages_sent += 1;
        while let Some(first) = life.unsent_terms.pop_front_if(|first| first.message <= life.messages_sent) {
            self.highest_sent_term.insert(node, first.term);
        }
    }

    /// Forgets the highest term of a node that starts with an empty disk or an old copy.
    pub(super) fn on_lost_disk(&mut self, node: NodeId) {
        self.highest_sent_term.remove(&node);
    }

    pub(super) fn on_down(&mut self, node: NodeId) {
        self.incarnations.remove(&node);
    }
}
