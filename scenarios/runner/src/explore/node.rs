//! A node without a clock: its state, its timers and its disk.

use std::collections::VecDeque;
use std::hash::{BuildHasher, Hash, Hasher};

use foldhash::quality::FixedState;
use seedbed_contract::{Duration, Effect, EffectOf, NodeId, Protocol, Tag};
use seedbed_sim::Digest;

#[derive(Clone)]
pub(super) struct Local<P: Protocol> {
    pub(super) node: NodeId,
    pub(super) state: P,
    pub(super) is_up: bool,
    /// The numbers of the timers that are set, in ascending order.
    pub(super) timers: Vec<u32>,
    pub(super) log: Vec<(Tag, P::Record)>,
    /// Writes that are not synced, and what waits for them. The first one is a write.
    pub(super) pending: VecDeque<EffectOf<P>>,
}

impl<P: Protocol> Local<P> {
    pub(super) const fn new(node: NodeId, state: P) -> Self {
        Self { node, state, is_up: false, timers: Vec::new(), log: Vec::new(), pending: VecDeque::new() }
    }

    pub(super) fn fingerprint(&self) -> u64 {
        let mut digest = Digest::new(FixedState::default().hash_one((
            self.node,
            self.is_up,
            &self.timers,
            &self.log,
            &self.pending,
        )));
        digest.encode(&self.state);
        digest.value()
    }

    pub(super) fn set_timer(&mut self, timer: u32, is_set: bool) {
        match self.timers.binary_search(&timer) {
            Ok(at) if !is_set => _ = self.timers.remove(at),
            Err(at) if is_set => self.timers.insert(at, timer),
            _ => {}
        }
    }

    /// Makes the oldest write durable. Returns what has waited for it alone.
    pub(super) fn sync(&mut self) -> Vec<EffectOf<P>> {
        match self.pending.pop_front() {
            Some(Effect::Persist { tag, record }) => self.log.push((tag, record)),
            Some(Effect::Checkpoint { tag, records }) => {
                self.log.retain(|(other, _)| *other != tag);
                self.log.extend(records.into_iter().map(|record| (tag, record)));
            }
            _ => {}
        }
        let is_promise = |effect: &&EffectOf<P>| matches!(effect, Effect::Send { .. } | Effect::Reply { .. });
        let count = self.pending.iter().take_while(is_promise).count();
        self.pending.drain(..count).collect()
    }
}

/// A hash of the effects of a step. Timers may run out at any time, so their durations do not count.
pub(super) fn fingerprint<P: Protocol>(effects: &mut VecDeque<EffectOf<P>>) -> u64 {
    let mut hasher = FixedState::default().build_hasher();
    for effect in effects {
        if let Effect::SetTimer { after, .. } = effect {
            *after = Duration::ZERO;
        }
        effect.hash(&mut hasher);
    }
    hasher.finish()
}
