//! The client that the keys `attempts` and `quorum` of a workload describe.

use seedbed_contract::history::{Action, Outcome};
use seedbed_contract::ready::fingerprint;
use seedbed_contract::retries::Retries;
use seedbed_contract::{Answer, Client, ClientContext, ClientInput, NodeId, Subject};

use crate::plan::client_plan::Persistence;

impl Persistence {
    /// The command of the request with this number, with an idempotency key if the client may need one.
    pub(crate) fn with_key<P: Subject>(
        self,
        command: P::Command,
        request: u64,
        retries: &Retries<P>,
    ) -> P::Command {
        if self.attempts == 1 || !self.repeat_writes {
            return command;
        }
        // A log takes 0 for no client.
        (retries.with_key)(command, fingerprint(&request).max(1))
    }

    /// Whether the client may send a command again while the outcome of an earlier attempt is unknown.
    pub(crate) fn may_repeat<P: Subject>(self, command: &P::Command, retries: &Retries<P>) -> bool {
        // A command of which nothing is known may be a write.
        let only_reads = || match P::operation(command, None) {
            Some(operation) => operation.action == Action::Read,
            None => matches!(P::command_kind(command), Some("read" | "get")),
        };
        P::may_repeat(command) && !(retries.must_not_repeat)(command) && (self.repeat_writes || only_reads())
    }
}

/// Tries again, follows redirects, and waits for a quorum.
#[derive(Clone)]
pub(super) struct Persistent<P: Subject> {
    keys: Persistence,
    retries: Retries<P>,
    attempts: u32,
    /// The node of the latest attempt. A failure at another one is out of date.
    asked: Option<NodeId>,
    /// The latest reply of each node, as its fingerprint.
    replies: Vec<(NodeId, u64)>,
}

impl<P: Subject> Persistent<P> {
    pub(crate) const fn new(keys: Persistence, retries: Retries<P>) -> Self {
        Self { keys, retries, attempts: 0, asked: None, replies: Vec::new() }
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

    fn attempt(&mut self, targets: &[NodeId], cx: &mut ClientContext<'_, P>) {
        self.attempts += 1;
        self.asked = targets.first().copied();
        let count = if self.keys.quorum > 1 { targets.len() } else { 1 };
        for node in targets.iter().take(count) {
            cx.send(*node, cx.command.clone());
        }
        match (self.may_try_again(), targets.is_empty()) {
            (true, true) => cx.set(self.keys.backoff),
            (true, false) if self.keys.may_repeat(cx.command, &self.retries) => cx.set(self.keys.patience),
            (false, true) => cx.give_up(),
            (_, false) => {}
        }
    }
}

impl<P: Subject> Client<P> for Persistent<P> {
    fn step(&mut self, input: ClientInput<P::Reply>, cx: &mut ClientContext<'_, P>) {
        let is_latest = |node| self.keys.quorum > 1 || self.asked == Some(node);
        match input {
            ClientInput::Begin => {
                *self = Self::new(self.keys, self.retries);
                self.attempt(cx.targets, cx);
            }
            ClientInput::Timer if self.may_try_again() => self.attempt(cx.targets, cx),
            ClientInput::Reply { from, reply } => {
                let is_done = P::answer(&reply) == Answer::Done;
                if !(is_done || is_latest(from)) || !self.completes_quorum(from, fingerprint(&reply)) {
                    return;
                }
                let has_failed = || match P::operation(cx.command, Some(&reply)) {
                    Some(operation) => operation.outcome == Outcome::Failed,
                    None => (self.retries.is_definite_failure)(&reply),
                };
                let is_final = is_done
                    || !self.may_try_again()
                    || !(self.keys.may_repeat(cx.command, &self.retries) || has_failed());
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
