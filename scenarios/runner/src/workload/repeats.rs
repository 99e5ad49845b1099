//! The writes that clients have sent more than once. Unless a protocol detects repeats, each attempt may take effect.

use std::collections::BTreeMap;

use seedbed_contract::history::{Action, History, Outcome};
use seedbed_contract::{CommandId, Subject, Time};

/// The attempts of writes that may have taken effect.
#[derive(Clone)]
pub(super) struct Repeats<P: Subject> {
    /// By their numbers in the history.
    writes: BTreeMap<u32, Write<P>>,
    /// The attempts that have not failed for certain, with the numbers of their writes.
    attempts: BTreeMap<CommandId, u32>,
}

#[derive(Clone)]
struct Write<P: Subject> {
    called: Time,
    command: P::Command,
}

impl<P: Subject> Repeats<P> {
    pub(crate) const fn new() -> Self {
        Self { writes: BTreeMap::new(), attempts: BTreeMap::new() }
    }

    pub(super) fn attempted(&mut self, number: u32, attempt: CommandId, called: Time, command: &P::Command) {
        if P::operation(command, None).is_some_and(|operation| operation.action != Action::Read) {
            self.writes.entry(number).or_insert_with(|| Write { called, command: command.clone() });
            self.attempts.insert(attempt, number);
        }
    }

    /// An attempt has got a reply, or else has found no node.
    pub(crate) fn ended(&mut self, attempt: CommandId, reply: Option<&P::Reply>) {
        let Some(number) = self.attempts.get(&attempt) else { return };
        let operation = P::operation(&self.writes[number].command, reply);
        if reply.is_none() || operation.is_some_and(|it| it.outcome == Outcome::Failed) {
            self.attempts.remove(&attempt);
        }
    }

    /// Adds a write without an answer for each attempt but the one that the history has. Returns whether there was any.
    pub(crate) fn add_to(&self, history: &mut History) -> bool {
        let before = history.len();
        let mut counted = std::collections::BTreeSet::new();
        for (attempt, number) in self.attempts.iter().filter(|(_, number)| !counted.insert(**number)) {
            // The answer may belong to any attempt, so this one may have been the first.
            let Write { called, command } = &self.writes[number];
            if let Some(operation) = P::operation(command, None) {
                history.call(format!("repeat {}", attempt.0), *called, &operation);
            }
        }
        history.len() > before
    }
}
