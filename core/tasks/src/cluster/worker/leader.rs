//! Whose orders a worker takes: only those of the leader with the highest term that it has heard of.
//!
//! A hub that was paused may send orders long after it was replaced. But a restored or newly founded log has lower terms, too, and its hub
//! must be obeyed. The two differ in what they can do now: a replaced leader has no majority, so it answers no question.

use seedbed_contract::{NodeId, Time};
use serde::Serialize;

use super::Worker;
use crate::cluster::Cx;
use crate::cluster::messages::{Message, Question};
use crate::cluster::upgrade::TERMS_AND_PERMITS;

/// A replaced leader counts on its majority for an election timeout and a round trip. This many timeouts are longer.
const TIMEOUTS_UNTIL_DEPOSED: u64 = 4;

#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Leader {
    hub: NodeId,
    term: u64,
    /// When the worker has first heard of this term.
    since: Time,
}

impl Worker {
    pub(super) fn takes_orders_from(&self, hub: NodeId, cx: &Cx<'_>) -> bool {
        self.leader.is_none_or(|leader| leader.hub == hub) || cx.version < TERMS_AND_PERMITS
    }

    /// A node that has just joined learns the cluster's version late, but a leader that tells its term shows it.
    pub(super) const fn needs_permits(&self, cx: &Cx<'_>) -> bool {
        cx.version >= TERMS_AND_PERMITS || self.leader.is_some()
    }

    /// The sender of a refused order may be a new leader whose announcement is lost. It repeats its orders after the next heartbeat.
    pub(super) fn ask_who_leads(&self, hub: NodeId, cx: &mut Cx<'_>) {
        let question = self.question(cx);
        cx.send_now(hub, Message::WhoLeads { question });
    }

    pub(super) const fn question(&self, cx: &Cx<'_>) -> Question {
        Question { begun: self.begun, at: cx.now }
    }

    pub(super) fn on_leads(&mut self, hub: NodeId, term: u64, question: Option<Question>, cx: &mut Cx<'_>) {
        let settled_after = self.config.parameters.log.timeout_max * TIMEOUTS_UNTIL_DEPOSED;
        let has_log_gone_back = |known: Leader| {
            !self.config.is_replicated()
                || question.is_some_and(|it| it.begun == self.begun && it.at >= known.since + settled_after)
        };
        match self.leader {
            Some(known) if (known.hub, known.term) == (hub, term) => {}
            Some(known) if term <= known.term && !has_log_gone_back(known) => {
                if question.is_none() {
                    self.ask_who_leads(hub, cx);
                }
                return;
            }
            // This hub has just welcomed the worker, so it needs no report.
            None if self.is_welcome && self.hub == hub => {
                self.leader = Some(Leader { hub, term, since: cx.now });
                return;
            }
            _ => self.leader = Some(Leader { hub, term, since: cx.now }),
        }
        self.follow(hub, cx);
    }
}
