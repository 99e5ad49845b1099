//! The client that the keys `attempts` and `quorum` of a workload describe.

use seedbed_contract::history::Outcome;
use seedbed_contract::ready::fingerprint;
use seedbed_contract::{Answer, Client, ClientContext, ClientInput, NodeId, Subject};

use crate::plan::client_plan::Persistence;

/// Tries again, follows redirects, and waits for a quorum.
#[derive(Clone)]
pub(super) struct Persistent {
    keys: Persistence,
    attempts: u32,
    /// The node of the latest attempt. A failure at another one is out of date.
    asked: Option<NodeId>,
    /// The latest reply of each node, as its fingerprint.
    replies: Vec<(NodeId, u64)>,
}

impl Persistent {
    pub(crate) const fn new(keys: Persistence) -> Self {
        Self { keys, attempts: 0, asked: None, replies: Vec::new() }
    }

    const fn may_try_again(&self) -> bool {
        self.attempts < self.keys.attempts
    }

    /// Notes a reply. Returns whether a quorum of nodes has given the same one.
    fn completes_quorum(&mut self, from: NodeId, reply: u64) -> bool {
        self.replies.retain(|(node, _)| *node != from);
        self.replies.push((from, reply));
        self.replies.iter().filter(|(_, other)| *other == reply).count() >= self.keys.quorum as usize
    }

    fn attempt<P: Subject>(&mut self, targets: &[NodeId], cx: &mut ClientContext<'_, P>) {
        self.attempts += 1;
        self.asked = targets.first().copied();
        let count = if self.keys.quorum > 1 { targets.len() } else { 1 };
        for node in targets.iter().take(count) {
            cx.send(*node, cx.command.clone());
        }
        match (self.may_try_again(), targets.is_empty()) {
            (true, true) => cx.set(self.keys.backoff),
            (true, false) if P::may_repeat(cx.command) => cx.set(self.keys.patience),
            (false, true) => cx.give_up(),
            (_, false) => {}
        }
    }
}

impl<P: Subject> Client<P> for Persistent {
    fn step(&mut self, input: ClientInput<P::Reply>, cx: &mut ClientContext<'_, P>) {
        let is_latest = |node| self.keys.quorum > 1 || self.asked == Some(node);
        match input {
            ClientInput::Begin => {
                *self = Self::new(self.keys);
                self.attempt(cx.targets, cx);
            }
            ClientInput::Timer if self.may_try_again() => self.attempt(cx.targets, cx),
            ClientInput::Reply { from, reply } => {
                let is_done = P::answer(&reply) == Answer::Done;
                if !(is_done || is_latest(from)) || !self.completes_quorum(from, fingerprint(&reply)) {
                    return;
                }
                let has_failed =
                    || P::operation(cx.command, Some(&reply)).is_some_and(|it| it.outcome == Outcome::Failed);
                let is_final =
                    is_done || !self.may_try_again() || !(P::may_repeat(cx.command) || has_failed());
                match P::redirect(&reply) {
                    _ if is_final => cx.finish(reply),
                    Some(node) if self.keys.quorum == 1 => self.attempt(&[node], cx),
                    _ => cx.set(self.keys.backoff),
                }
            }
            // With a quorum, the other nodes may still be enough.
            ClientInput::Refused { by } if self.keys.quorum == 1 && is_latest(by) => {
                match self.may_try_again() {
                    true => cx.set(self.keys.backoff),
                    false => cx.give_up(),
                }
            }
            ClientInput::Timer | ClientInput::Refused { .. } => {}
        }
    }
}
