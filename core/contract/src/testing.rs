//! A test bench for one node: a test feeds it inputs by hand, and looks at the effects.

use std::collections::VecDeque;
use std::sync::Arc;

use super::{Context, Dice, Duration, Effect, EffectOf, Input, InputOf, Keys, Life, NodeId, Protocol, Time};

/// One node, its clock and its random numbers.
///
/// The bench returns the effects of a step, and carries out none. So it also returns those after a halt, which an engine drops.
///
/// ```
/// # use seedbed_contract::{Effect, Protocol, testing::Bench};
/// # fn test<P: Protocol>(mut bench: Bench<P>, message: P::Message) {
/// let effects = bench.hear(1, message);
/// assert!(matches!(effects[0], Effect::Write { .. }));
/// assert!(matches!(effects[1], Effect::Sync));
/// # }
/// ```
#[derive(Debug)]
pub struct Bench<P: Protocol> {
    /// The state of the node.
    pub node: P,
    /// What the node's steady clock shows.
    pub now: Time,
    me: NodeId,
    keys: Keys,
    steps: u64,
}

impl<P: Protocol> Bench<P> {
    /// A node whose clock shows an arbitrary large time, so that no test relies on a clock that starts at
    /// zero.
    pub fn new(config: P::Config, me: u32) -> Self {
        let (me, now) = (NodeId(me), Time(1 << 40));
        Self { node: P::boot(&Arc::new(config), me), now, me, keys: Keys::from_seed(1), steps: 0 }
    }

    /// Gives the node any input, and returns its effects.
    pub fn step(&mut self, input: InputOf<P>) -> Vec<EffectOf<P>> {
        let mut effects = VecDeque::new();
        let dice = Dice::new(&self.keys, self.me, Life(0), self.steps);
        self.steps += 1;
        self.node.step(input, &mut Context::new(self.now, Time::ZERO, self.me, dice, &mut effects));
        effects.into()
    }

    /// Starts the node with these records on its disk.
    pub fn start(&mut self, log: Vec<P::Record>) -> Vec<EffectOf<P>> {
        self.step(Input::Start { log })
    }

    /// Delivers a message from the node with this number.
    pub fn hear(&mut self, from: u32, message: P::Message) -> Vec<EffectOf<P>> {
        self.step(Input::Message { from: NodeId(from), message, blob: None })
    }

    /// Fires a timer.
    pub fn timer(&mut self, timer: P::Timer) -> Vec<EffectOf<P>> {
        self.step(Input::Timer { timer })
    }

    /// Moves the clock on. No timer fires by itself.
    pub fn pass(&mut self, time: Duration) {
        self.now += time;
    }
}

/// The sent messages, with their receivers.
pub fn sends<P: Protocol>(effects: &[EffectOf<P>]) -> Vec<(u32, P::Message)> {
    let send = |effect: &EffectOf<P>| match effect {
        Effect::Send { to, message, .. } => Some((to.0, message.clone())),
        _ => None,
    };
    effects.iter().filter_map(send).collect()
}

/// The reported notices.
pub fn notices<P: Protocol>(effects: &[EffectOf<P>]) -> Vec<P::Notice> {
    let notice = |effect: &EffectOf<P>| match effect {
        Effect::Notify { notice } => Some(notice.clone()),
        _ => None,
    };
    effects.iter().filter_map(notice).collect()
}
