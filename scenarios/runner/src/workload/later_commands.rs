//! The recorded commands that end after a `[past]`. Each future gets them again, and counts those that end otherwise.
//!
//! Most commands arrive at their recorded times. But a command may name a number from an earlier reply, such as that of an
//! upload. Then its client had waited for that reply, and for its earlier commands with that number. It does so again, and
//! uses the number that this future has handed out.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;
use std::sync::Arc;

use seedbed_contract::history::Outcome;
use seedbed_contract::{CommandId, Findings, NodeId, Subject, Time};

use super::client_target::ClientTarget;
use crate::plan::metrics::{ENDED_OTHERWISE, RECORDED_COMMANDS};

/// A command in the recordings.
#[expect(missing_debug_implementations, reason = "the states of protocols have none")]
pub struct RecordedCommand<P: Subject> {
    at: Time,
    node: NodeId,
    id: CommandId,
    command: P::Command,
    reply: Option<P::Reply>,
    /// The time of the reply, or [`Time::MAX`].
    replied: Time,
}

impl<P: Subject> RecordedCommand<P> {
    /// A command that has reached a node.
    pub const fn new(at: Time, node: NodeId, id: CommandId, command: P::Command) -> Self {
        Self { at, node, id, command, reply: None, replied: Time::MAX }
    }

    /// Adds its first reply.
    pub fn set_reply(&mut self, at: Time, reply: P::Reply) {
        self.reply = Some(reply);
        self.replied = at;
    }

    fn has_result(&self, reply: &P::Reply) -> bool {
        let Some(recorded) = &self.reply else { return false };
        let outcome = |reply| P::operation(&self.command, Some(reply)).map(|operation| operation.outcome);
        // Versions are left out: they may be positions in a log.
        let is_same_outcome = match (outcome(recorded), outcome(reply)) {
            (Some(Outcome::Value { value: recorded, .. }), Some(Outcome::Value { value, .. })) => {
                recorded == value
            }
            (recorded, outcome) => recorded.as_ref().map(discriminant) == outcome.as_ref().map(discriminant),
        };
        is_same_outcome && P::answer(recorded) == P::answer(reply) && P::is_same_result(recorded, reply)
    }
}

/// The commands that have to do with one recorded number, by their places.
#[derive(Clone, Default)]
struct Chain {
    /// The number in this future, once it has been handed out.
    number: Option<u64>,
    /// Those that have not ended in this future, by the times of their recorded replies.
    open: BTreeSet<(Time, usize)>,
    /// Those that wait for one of them.
    waiting: BTreeSet<usize>,
}

impl Chain {
    fn blocks(&self, place: usize, at: Time) -> bool {
        self.number.is_none() || self.open.first().is_some_and(|first| *first < (at, place))
    }
}

/// The recorded commands in one future.
#[derive(Clone)]
#[expect(missing_debug_implementations, reason = "the states of protocols have none")]
pub struct LaterCommands<P: Subject> {
    /// In the order of their arrival.
    all: Arc<[RecordedCommand<P>]>,
    /// For each, the numbers that it names.
    named: Arc<[Vec<u64>]>,
    chains: BTreeMap<u64, Chain>,
    /// The places of those that have not ended.
    open: BTreeMap<(NodeId, CommandId), usize>,
    /// The commands with numbers that are not sent yet, and wait for nothing but their time.
    due: BTreeSet<(Time, usize)>,
    /// For each, whether it has ended as recorded.
    is_as_recorded: Vec<bool>,
}

impl<P: Subject> LaterCommands<P> {
    /// Takes the commands that have no reply by now, in the order of their arrival. Schedules those that are still to come, and
    /// that depend on no other.
    pub fn new(all: Vec<RecordedCommand<P>>, system: &mut dyn ClientTarget<P>) -> Self {
        let mut chains: BTreeMap<u64, Chain> = BTreeMap::new();
        let mut due = BTreeSet::new();
        let mut named = Vec::new();
        for (place, recorded) in all.iter().enumerate() {
            let mut numbers = Vec::new();
            P::visit_numbers(&mut recorded.command.clone(), &mut |number| numbers.push(*number));
            for &number in &numbers {
                // What no later reply has handed out is from the past, and stays as it is.
                let chain = chains
                    .entry(number)
                    .or_insert_with(|| Chain { number: Some(number), ..Chain::default() });
                chain.open.insert((recorded.replied, place));
            }
            for number in recorded.reply.iter().flat_map(P::issued_numbers) {
                chains.entry(number).or_default();
            }
            if recorded.at >= system.now() {
                if numbers.is_empty() {
                    system.command(recorded.at, recorded.node, recorded.id, recorded.command.clone());
                } else {
                    due.insert((recorded.at, place));
                }
            }
            named.push(numbers);
        }
        let open =
            all.iter().enumerate().map(|(place, recorded)| ((recorded.node, recorded.id), place)).collect();
        Self {
            is_as_recorded: vec![false; all.len()],
            all: all.into(),
            named: named.into(),
            chains,
            open,
            due,
        }
    }

    /// The nodes and ids of the commands that have not ended.
    pub fn open(&self) -> impl Iterator<Item = (NodeId, CommandId)> {
        self.open.keys().copied()
    }

    /// How many commands arrive at this time or later.
    pub fn count_from(&self, at: Time) -> usize {
        self.all.iter().filter(|recorded| recorded.at >= at).count()
    }

    pub(crate) fn next(&self) -> Time {
        self.due.first().map_or(Time::MAX, |(at, _)| *at)
    }

    /// Sends the commands that are due, unless they must wait for others.
    pub(crate) fn act(&mut self, system: &mut dyn ClientTarget<P>) {
        let now = system.now();
        while self.next() <= now
            && let Some((at, place)) = self.due.pop_first()
        {
            if let Some(number) =
                self.named[place].iter().find(|number| self.chains[*number].blocks(place, at))
            {
                self.chains.entry(*number).or_default().waiting.insert(place);
                continue;
            }
            let recorded = &self.all[place];
            let mut command = recorded.command.clone();
            P::visit_numbers(&mut command, &mut |number| {
                *number = self.chains[&*number].number.expect("a chain without a number blocks");
            });
            system.command(now, recorded.node, recorded.id, command);
        }
    }

    /// A command has got a reply, or has found its node down.
    pub(crate) fn ended(&mut self, node: NodeId, id: CommandId, reply: Option<&P::Reply>) {
        let Some(place) = self.open.remove(&(node, id)) else { return };
        let recorded = &self.all[place];
        self.is_as_recorded[place] = reply.is_some_and(|reply| recorded.has_result(reply));
        let issued = recorded.reply.as_ref().map(P::issued_numbers).unwrap_or_default();
        for (old, new) in issued.iter().zip(reply.map(P::issued_numbers).unwrap_or_default()) {
            self.chains.entry(*old).or_default().number = Some(new);
        }
        for number in issued.iter().chain(&self.named[place]) {
            let chain = self.chains.entry(*number).or_default();
            chain.open.remove(&(recorded.replied, place));
            while let Some(&next) = chain.waiting.first()
                && !chain.blocks(next, self.all[next].at)
            {
                chain.waiting.remove(&next);
                self.due.insert((self.all[next].at, next));
            }
        }
    }

    pub(crate) fn finish(&self, end: Time, findings: &mut Findings) {
        let compared =
            self.all.iter().zip(&self.is_as_recorded).filter(|(recorded, _)| recorded.replied < end);
        findings.number(RECORDED_COMMANDS.name, compared.clone().count() as f64);
        findings.number(
            ENDED_OTHERWISE.name,
            compared.filter(|(_, is_as_recorded)| !**is_as_recorded).count() as f64,
        );
    }
}
