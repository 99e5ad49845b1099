//! A node without a clock: its state, its timers and its disk.

use std::collections::VecDeque;
use std::hash::{BuildHasher, Hash, Hasher};

use foldhash::quality::FixedState;
use seedbed_contract::{Duration, Effect, EffectOf, NodeId, Protocol, Tag};
use seedbed_sim::Digest;

use super::search::Stop;

#[derive(Clone)]
pub(super) struct Local<P: Protocol> {
    pub(super) node: NodeId,
    pub(super) state: P,
    pub(super) is_up: bool,
    /// The timers that are set, in the order of their hashes.
    pub(super) timers: Vec<SetTimer<P::Timer>>,
    pub(super) log: Vec<(Tag, P::Record)>,
    /// Writes that are not synced, and what waits for them. The first one is a write.
    pending: VecDeque<EffectOf<P>>,
    /// Later writes, for which the node has not asked for a sync.
    cached: VecDeque<EffectOf<P>>,
}

#[derive(Clone, Hash)]
pub(super) struct SetTimer<T> {
    hash: u64,
    pub(super) timer: T,
    /// Whether it has waited for a sync, and not for time.
    pub(super) is_after_sync: bool,
}

impl<P: Protocol> Local<P> {
    pub(super) const fn new(node: NodeId, state: P) -> Self {
        Self {
            node,
            state,
            is_up: false,
            timers: Vec::new(),
            log: Vec::new(),
            pending: VecDeque::new(),
            cached: VecDeque::new(),
        }
    }

    /// The next life, with only the synced records.
    pub(super) fn restarted(self, state: P) -> Self {
        Self { is_up: true, log: self.log, ..Self::new(self.node, state) }
    }

    pub(super) fn fingerprint(&self) -> u64 {
        let around = (self.node, self.is_up, &self.timers, &self.log, &self.pending, &self.cached);
        let mut digest = Digest::new(FixedState::default().hash_one(around));
        digest.encode(&self.state);
        digest.value()
    }

    pub(super) fn has_unsynced(&self) -> bool {
        !self.pending.is_empty() || !self.cached.is_empty()
    }

    pub(super) fn cancel(&mut self, timer: P::Timer) {
        self.timers.retain(|set| set.timer != timer);
        self.pending
            .retain(|effect| !matches!(effect, Effect::SetAfterSync { timer: other } if *other == timer));
    }

    fn set(&mut self, timer: P::Timer, is_after_sync: bool) {
        let hash = FixedState::default().hash_one(timer);
        self.timers.insert(
            self.timers.partition_point(|set| set.hash < hash),
            SetTimer { hash, timer, is_after_sync },
        );
    }

    /// Returns the effects that leave the node at once. In a world without crashes, the disk makes no difference.
    pub(super) fn carry_out(
        &mut self,
        effects: VecDeque<EffectOf<P>>,
        has_crashes: bool,
    ) -> Result<Vec<EffectOf<P>>, Stop> {
        let mut left = Vec::new();
        for effect in effects {
            match effect {
                Effect::SetAfterSync { timer } => {
                    self.cancel(timer);
                    if self.pending.is_empty() {
                        self.set(timer, true);
                    } else {
                        self.pending.push_back(effect);
                    }
                }
                Effect::SetTimer { timer, .. } => {
                    self.cancel(timer);
                    self.set(timer, false);
                }
                Effect::CancelTimer { timer } => self.cancel(timer),
                _ if !has_crashes && is_write::<P>(&effect) => {}
                Effect::Write { .. } => self.cached.push_back(effect),
                Effect::Sync => self.pending.append(&mut self.cached),
                Effect::Persist { .. } | Effect::Checkpoint { .. } => {
                    self.pending.append(&mut self.cached);
                    self.pending.push_back(effect);
                }
                Effect::Send { durable: true, .. } | Effect::Reply { durable: true, .. }
                    if !self.pending.is_empty() =>
                {
                    self.pending.push_back(effect);
                }
                Effect::Send { .. } | Effect::Reply { .. } | Effect::Notify { .. } => left.push(effect),
                Effect::Halt { .. } => {
                    // The writes may still reach the disk, but nothing that waits for them leaves.
                    self.pending.retain(is_write::<P>);
                    (self.is_up, self.timers) = (false, Vec::new());
                    left.push(effect);
                    break;
                }
                _ => {
                    return Err(Stop::Refused(
                        "the protocol uses blobs or jobs, which `explore` lacks: try `hunt`".into(),
                    ));
                }
            }
        }
        Ok(left)
    }

    /// Makes the oldest write durable, also if the node has not asked for that. Returns what has waited for it alone.
    pub(super) fn sync(&mut self) -> Vec<EffectOf<P>> {
        let oldest = self.pending.pop_front().or_else(|| self.cached.pop_front());
        match oldest {
            Some(Effect::Write { part: tag, record } | Effect::Persist { tag, record }) => {
                self.log.push((tag, record))
            }
            Some(Effect::Checkpoint { tag, records }) => {
                self.log.retain(|(other, _)| *other != tag);
                self.log.extend(records.into_iter().map(|record| (tag, record)));
            }
            _ => {}
        }
        let mut left = Vec::new();
        while let Some(effect) = self.pending.pop_front_if(|effect| !is_write::<P>(effect)) {
            match effect {
                Effect::SetAfterSync { timer } => self.set(timer, true),
                _ => left.push(effect),
            }
        }
        left
    }
}

fn is_write<P: Protocol>(effect: &EffectOf<P>) -> bool {
    matches!(effect, Effect::Write { .. } | Effect::Persist { .. } | Effect::Checkpoint { .. })
}

/// A hash of the effects of a step. Timers may fire at any time, so their durations do not count.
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
