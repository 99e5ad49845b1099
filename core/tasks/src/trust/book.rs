//! The hub's record of each worker: durable, in fixed point, each number within its range.

use seedbed_contract::NodeId;
use seedbed_contract::ordered::OrderedMap;
use serde::{Deserialize, Serialize};

use super::fixed::Fixed;

/// The identity of a worker at the hub. A node that returns under a new identity is a new worker for the hub.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(transparent)]
pub struct Identity(pub u64);

impl Identity {
    /// The identity of the hub itself, for answers that it has computed.
    pub const HUB: Self = Self(u64::MAX);
}

impl From<NodeId> for Identity {
    fn from(node: NodeId) -> Self {
        Self(u64::from(node.0))
    }
}

/// How much an answer changes the trust in a worker, and its bounds. From the policy's parameters.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct Rates {
    pub(super) lowest: Fixed,
    pub(super) highest: Fixed,
    pub(super) gain: Fixed,
    pub(super) loss: Fixed,
    /// The factor for old evidence when new evidence arrives, at most one.
    pub(super) memory: Fixed,
    /// The maximum number of workers in the book, so that new identities cannot fill the memory.
    pub(super) identities: usize,
}

/// The record of one worker. Every policy updates all of it, so that a hub can combine or change policies.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Standing {
    /// The trust by DistriCloud's rule: each valid answer raises it, each invalid one lowers it, within the
    /// bounds of the parameters.
    pub trust: Fixed,
    /// BOINC's `consecutive_valid`: the number of confirmed valid answers since the last invalid answer,
    /// error or timeout.
    pub streak: u32,
    /// The number of passed spot-checks (Sarmenta's k).
    pub passed: u32,
    /// Whether the worker failed a spot-check, and is excluded for ever.
    pub blacklisted: bool,
    /// The evidence for the worker: its confirmed answers, where older ones count less (r of the beta
    /// reputation).
    pub good: Fixed,
    /// The evidence against the worker, in the same way (s of the beta reputation).
    pub bad: Fixed,
    /// The maximum number of jobs per day, at least 1. Each valid answer adds 1, and each invalid one, error
    /// or timeout subtracts 1.
    pub quota: u32,
    /// The day to which `today` refers.
    pub day: u64,
    /// The number of jobs that the worker got on that day.
    pub today: u32,
    /// The number of valid answers.
    pub valid: u64,
    /// The number of invalid answers and failed spot-checks.
    pub invalid: u64,
    /// The number of errors and timeouts.
    pub lapses: u64,
}

impl Standing {
    pub(super) const fn newcomer(trust: Fixed, quota: u32) -> Self {
        Self {
            trust,
            streak: 0,
            passed: 0,
            blacklisted: false,
            good: Fixed::ZERO,
            bad: Fixed::ZERO,
            quota,
            day: 0,
            today: 0,
            valid: 0,
            invalid: 0,
            lapses: 0,
        }
    }

    /// The expected share of right answers, given the evidence: (r + 1) / (r + s + 2).
    #[must_use]
    pub fn reputation(&self) -> Fixed {
        let one_more = self.good.plus(Fixed::ONE);
        one_more.per(one_more.plus(self.bad).plus(Fixed::ONE))
    }

    /// Records an accepted answer that other workers confirmed, or that needs no confirmation.
    pub(super) fn confirmed(&mut self, rates: &Rates) {
        self.accepted();
        self.streak = self.streak.saturating_add(1);
        self.trust = self.trust.plus(rates.gain).clamp(rates.lowest, rates.highest);
        self.fade(rates);
        self.good = self.good.plus(Fixed::ONE);
    }

    /// Records an accepted answer that no other worker confirmed: no evidence for this worker.
    pub(super) const fn accepted(&mut self) {
        self.valid = self.valid.saturating_add(1);
        self.quota = self.quota.saturating_add(1);
    }

    /// Records an answer that was found wrong.
    pub(super) fn refuted(&mut self, rates: &Rates) {
        self.invalid = self.invalid.saturating_add(1);
        self.trust = self.trust.minus(rates.loss).clamp(rates.lowest, rates.highest);
        self.slip(rates);
    }

    /// Records an error or a missing answer.
    pub(super) fn lapsed(&mut self, rates: &Rates) {
        self.lapses = self.lapses.saturating_add(1);
        self.slip(rates);
    }

    /// Uses one of the day's jobs. Returns false if none is left.
    pub(super) const fn spend(&mut self, day: u64) -> bool {
        if self.day != day {
            (self.day, self.today) = (day, 0);
        }
        let left = self.today < self.quota;
        if left {
            self.today += 1;
        }
        left
    }

    fn slip(&mut self, rates: &Rates) {
        self.streak = 0;
        self.quota = self.quota.saturating_sub(1).max(1);
        self.fade(rates);
        self.bad = self.bad.plus(Fixed::ONE);
    }

    fn fade(&mut self, rates: &Rates) {
        self.good = self.good.times(rates.memory);
        self.bad = self.bad.times(rates.memory);
    }
}

/// The records of all workers. Made by [`Policy::book`](super::Policy::book), which defines the record of a
/// new worker.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct TrustBook {
    newcomer: Standing,
    known: OrderedMap<Identity, Standing>,
}

impl TrustBook {
    pub(super) const fn new(newcomer: Standing) -> Self {
        Self { newcomer, known: OrderedMap::new() }
    }

    /// Changes the record of a new worker, and moves the trust in known workers into the bounds of `rates`.
    pub(super) fn change_rules(&mut self, newcomer: Standing, rates: &Rates) {
        self.newcomer = newcomer;
        for standing in self.known.values_mut() {
            standing.trust = standing.trust.clamp(rates.lowest, rates.highest);
        }
    }

    /// The record of a worker. For one that never had work, the record of a new worker.
    #[must_use]
    pub fn standing(&self, who: Identity) -> &Standing {
        self.known.get(&who).unwrap_or(&self.newcomer)
    }

    /// All workers that ever had work, in ascending order.
    pub(crate) fn standings(&self) -> impl Iterator<Item = (Identity, &Standing)> {
        self.known.iter().map(|(who, standing)| (*who, standing))
    }

    /// Adds a worker when it gets its first work; `None` if the book is full.
    pub(super) fn enter(&mut self, who: Identity, rates: &Rates) -> Option<&mut Standing> {
        if self.known.len() >= rates.identities && !self.known.contains_key(&who) {
            return None;
        }
        Some(self.known.entry(who).or_insert_with(|| self.newcomer.clone()))
    }

    /// The record of a worker that is in the book.
    pub(crate) fn change(&mut self, who: Identity) -> Option<&mut Standing> {
        self.known.get_mut(&who)
    }
}
