//! Frees the states and logs that a node is done with in small parts, because dropping a large one would take a long step.

use std::collections::VecDeque;

use seedbed_contract::Machine;

use super::log::Log;
use super::state::State;

/// The maximum number of states that wait to be freed. Beyond it, the oldest one is dropped at once.
const QUEUED_STATES_MAX: usize = 4;
pub(super) const FREED_BYTES_PER_STEP: usize = 32 << 10;

#[derive(Clone, Debug)]
pub(super) struct DeferredDrops<M: Machine> {
    states: VecDeque<State<M>>,
    pub(super) log: Option<Box<Log<M::Entry>>>,
}

impl<M: Machine> DeferredDrops<M> {
    pub(super) const fn new() -> Self {
        Self { states: VecDeque::new(), log: None }
    }

    pub(super) fn push_state(&mut self, state: Option<State<M>>) {
        self.states.extend(state);
        if self.states.len() > QUEUED_STATES_MAX {
            self.states.pop_front();
        }
    }

    pub(super) fn free_some(&mut self) {
        self.states.pop_front_if(State::free_some);
        self.log.take_if(|log| {
            log.compact(log.last().index, 0, FREED_BYTES_PER_STEP);
            log.base() == log.last()
        });
    }
}
