//! States and logs that a node no longer needs. It frees them in small parts, because a large one would take a long step.

use std::collections::VecDeque;

use seedbed_contract::Machine;

use super::log::Log;
use super::state::State;

/// If more states wait, the oldest one goes at once.
const STATES_MAX: usize = 4;
/// The bytes of entries that one step frees.
pub(super) const FORGOTTEN_BYTES: usize = 32 << 10;

#[derive(Clone, Debug)]
pub(super) struct Retired<M: Machine> {
    states: VecDeque<State<M>>,
    pub(super) log: Option<Box<Log<M::Entry>>>,
}

impl<M: Machine> Retired<M> {
    pub(super) const fn new() -> Self {
        Self { states: VecDeque::new(), log: None }
    }

    pub(super) fn add(&mut self, state: Option<State<M>>) {
        self.states.extend(state);
        if self.states.len() > STATES_MAX {
            self.states.pop_front();
        }
    }

    /// Frees the next part.
    pub(super) fn shed(&mut self) {
        self.states.pop_front_if(State::shed);
        self.log.take_if(|log| {
            log.forget(log.last().index, 0, FORGOTTEN_BYTES);
            log.base() == log.last()
        });
    }
}
