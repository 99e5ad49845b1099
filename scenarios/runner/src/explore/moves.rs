//! A state as a list of numbers, and the moves from it.

use seedbed_sim::Digest;

use super::search::{Model, Outcome};
use crate::scenario::ExploreSpec;

/// What can happen to a node, besides the inputs that a model has numbered.
pub(super) const START: u32 = u32::MAX;
pub(super) const SYNC: u32 = u32::MAX - 1;
pub(super) const CRASH: u32 = u32::MAX - 2;

/// A state begins with the nodes that have started, and the timeouts and crashes that are left. The nodes follow, and then the
/// messages and commands under way, in ascending order.
const STARTED: usize = 0;
const TIMERS: usize = 1;
const CRASHES: usize = 2;
const NODES: usize = 3;
const UNLIMITED: u32 = u32::MAX;

#[derive(Clone, Copy, Default)]
pub(super) struct Move {
    pub(super) event: u32,
    pub(super) node: u8,
    pub(super) kind: MoveKind,
}

#[derive(Clone, Copy, Default, Eq, PartialEq)]
pub(super) enum MoveKind {
    /// The node takes a message or a command that is under way.
    Delivery,
    /// The network loses the message. That is not a step.
    Loss,
    /// A timer fires, and counts as one of the run's timeouts.
    Timeout,
    /// A start, a sync or a crash, or a timer that has waited for a sync.
    #[default]
    Own,
}

/// The rules of a world, which all threads share.
#[derive(Clone, Copy)]
pub(super) struct Rules<'a> {
    pub(super) model: &'a dyn Model,
    pub(super) spec: &'a ExploreSpec,
    pub(super) nodes: usize,
}

pub(super) fn first_state(spec: &ExploreSpec, nodes: &[u32], commands: &[u32]) -> Vec<u32> {
    [&[0, spec.timers.unwrap_or(UNLIMITED), spec.crashes][..], nodes, commands].concat()
}

/// The hash that stands for a state with a probe that has this memory.
pub(super) fn hash(state: &[u32], memory: u64) -> u64 {
    let (mut digest, (fours, rest)) = (Digest::new(memory), state.as_chunks::<4>());
    let mut last = [u32::MAX; 4];
    last[..rest.len()].copy_from_slice(rest);
    for [a, b, c, d] in fours.iter().chain([&last]).map(|four| four.map(u64::from)) {
        digest.fold(a << 32 | b, c << 32 | d);
    }
    digest.value()
}

impl Rules<'_> {
    pub(super) const fn has_started(self, state: &[u32]) -> bool {
        state[STARTED] as usize == self.nodes
    }

    /// The numbers of the states of all nodes.
    pub(super) fn locals(self, state: &[u32]) -> &[u32] {
        &state[NODES..][..self.nodes]
    }

    pub(super) fn each_move(self, state: &[u32], mut take: impl FnMut(Move)) {
        let mut add = |node: usize, event, kind| take(Move { node: node as u8, event, kind });
        // Messages wait, so the order of the starts makes no difference.
        if !self.has_started(state) {
            return add(state[STARTED] as usize, START, MoveKind::Own);
        }
        let (nodes, under_way) = state[NODES..].split_at(self.nodes);
        for equal in under_way.chunk_by(u32::eq) {
            let (node, is_message) = self.model.address(equal[0]);
            add(node, equal[0], MoveKind::Delivery);
            if is_message && self.spec.lossy {
                add(node, equal[0], MoveKind::Loss);
            }
        }
        for (node, local) in nodes.iter().enumerate() {
            let enabled = self.model.enabled(*local);
            if state[TIMERS] > 0 {
                enabled.timeouts.iter().for_each(|timer| add(node, *timer, MoveKind::Timeout));
            }
            enabled.own.iter().for_each(|event| add(node, *event, MoveKind::Own));
            if state[CRASHES] > 0 {
                add(node, CRASH, MoveKind::Own);
            }
        }
    }

    /// Makes the successor of a state. A loss has no outcome.
    pub(super) fn follow(self, state: &[u32], by: Move, outcome: Option<&Outcome>, successor: &mut Vec<u32>) {
        successor.clear();
        successor.extend_from_slice(state);
        let messages = NODES + self.nodes;
        match (by.kind, by.event) {
            (MoveKind::Own, START) => successor[STARTED] += 1,
            (MoveKind::Own, CRASH) => successor[CRASHES] -= 1,
            (MoveKind::Own, _) => {}
            (MoveKind::Timeout, _) => successor[TIMERS] -= u32::from(state[TIMERS] != UNLIMITED),
            (MoveKind::Delivery, event) if self.spec.duplicates && self.model.address(event).1 => {}
            (MoveKind::Delivery | MoveKind::Loss, event) => {
                if let Ok(at) = state[messages..].binary_search(&event) {
                    successor.remove(messages + at);
                }
            }
        }
        let Some(Outcome { local, sent, .. }) = outcome else { return };
        successor[NODES + usize::from(by.node)] = *local;
        for message in sent {
            match successor[messages..].binary_search(message) {
                Ok(_) if self.spec.duplicates => {}
                Ok(at) | Err(at) => successor.insert(messages + at, *message),
            }
        }
    }
}
