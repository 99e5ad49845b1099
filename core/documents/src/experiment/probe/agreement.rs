//! Whether all replicas hold the same documents, and how long that takes after a fault.

use seedbed_contract::cached_condition::{CachedCondition, Scan, Summary};
use seedbed_contract::frame::HEADER_SIZE;
use seedbed_contract::{Findings, NodeId, Time, Wire};

use super::{WorldView, nodes};
use crate::Name;
use crate::replica::{Flaw, Message, Replica};
use crate::store::{Change, Store};

/// The waits for the next moment at which all replicas agree.
#[derive(Clone, Debug, Default)]
pub(super) struct Agreement {
    /// When links or nodes have changed since the last such moment.
    changes: Vec<Time>,
    reunion: Option<Reunion>,
    /// What the last scan has found. While it lasts, no further scan is needed.
    difference: Option<Difference>,
    condition: CachedCondition,
}

#[derive(Clone, Copy, Debug)]
struct Reunion {
    healed: Time,
    bytes: usize,
}

impl Agreement {
    /// Links or nodes have changed. Changes at the same time count as one.
    pub(super) fn on_change(&mut self, now: Time) {
        if self.changes.last() != Some(&now) {
            self.changes.push(now);
        }
    }

    pub(super) fn on_healed(&mut self, now: Time) {
        self.reunion = Some(Reunion { healed: now, bytes: 0 });
        self.on_change(now);
    }

    /// Counts bytes as they are sent, because replicas agree before the last session reports its cost.
    pub(super) fn on_sent(&mut self, message: &Message) {
        let Some(reunion) = &mut self.reunion else { return };
        reunion.bytes += match message {
            Message::Open { body, .. } | Message::Step { body, .. } => HEADER_SIZE + body.len(),
            Message::Documents { documents, .. } => {
                documents.iter().map(|(_, state)| state.as_bytes().len()).sum()
            }
            Message::Sweep { .. } | Message::Swept { .. } => HEADER_SIZE + message.size() as usize,
            _ => 0,
        };
    }

    /// Ends all waits if the replicas agree.
    pub(super) fn look(&mut self, view: WorldView<'_>, findings: &mut Findings) {
        if self.changes.is_empty() {
            return;
        }
        if self.difference.is_some_and(|difference| difference.surely_lasts(view)) {
            debug_assert!(!is_converged(view));
            return;
        }
        self.difference = find_difference(view);
        if self.difference.is_some() {
            return;
        }
        let now = view.now();
        // A change that leaves the replicas in agreement has nothing to settle.
        for change in self.changes.drain(..).filter(|change| *change < now) {
            findings.sample("settle_ms", now.since(change).as_millis_f64());
        }
        if let Some(Reunion { healed, bytes }) = self.reunion.take() {
            findings.number("reunion_ms", now.since(healed).as_millis_f64());
            findings.number("reunion_bytes", bytes as f64);
        }
    }

    /// [`is_converged`] for [`Probe::holds_again`](seedbed_contract::Probe::holds_again).
    pub(super) fn holds_again(&mut self, stepped: Option<&[NodeId]>, view: WorldView<'_>) -> bool {
        // The removal of a tombstone is no arrival, but frees memory.
        let summary = |node| {
            let store = view.state(node)?.store();
            Some(Summary { leads: false, values: [store.arrivals(), store.memory(), 0] })
        };
        let scan =
            |_| find_difference(view).map_or(Scan::Holds, |Difference(nodes)| Scan::FailsAt(nodes.into()));
        self.condition.holds(view.nodes(), stepped, summary, scan)
    }

    /// Censors the waits that have not ended with the run.
    pub(super) fn censor(&self, end: Time, findings: &mut Findings) {
        for change in &self.changes {
            findings.unfinished("settle_ms", end.since(*change).as_millis_f64());
        }
        if let Some(Reunion { healed, bytes }) = self.reunion {
            findings.unfinished("reunion_ms", end.since(healed).as_millis_f64());
            findings.unfinished("reunion_bytes", bytes as f64);
        }
    }
}

/// Whether all nodes that are not left down are up and hold the same documents.
pub(super) fn is_converged(view: WorldView<'_>) -> bool {
    find_difference(view).is_none()
}

/// Two nodes that differ, or of which one is down.
#[derive(Clone, Copy, Debug)]
struct Difference([NodeId; 2]);

impl Difference {
    fn surely_lasts(self, view: WorldView<'_>) -> bool {
        if self.0.iter().any(|node| view.is_left_down(*node)) {
            return false;
        }
        let [Some(one), Some(other)] = self.0.map(|node| view.state(node)) else { return true };
        if has_same_fingerprints(one, other) {
            return false;
        }
        let has_tombstones =
            |store: &Store| store.collections().any(|(name, _)| store.count(name.as_str()).1 > 0);
        let (one, other) = (one.store(), other.store());
        // Only a difference in tombstones needs the look at all nodes.
        !(has_tombstones(one) || has_tombstones(other))
            || !has_last_change_of(one, other)
            || !has_last_change_of(other, one)
            || !ignores_tombstones(view)
    }
}

fn find_difference(view: WorldView<'_>) -> Option<Difference> {
    let mut all = (0..view.nodes()).map(NodeId).filter(|node| !view.is_left_down(*node));
    let node = all.next()?;
    let Some(first) = view.state(node) else { return Some(Difference([node; 2])) };
    let ignores_tombstones = ignores_tombstones(view);
    let agrees = |other: &Replica| {
        has_same_fingerprints(first, other) && is_same(first, other)
            || ignores_tombstones && has_same_live_documents(first.store(), other.store())
    };
    all.rfind(|other| !view.state(*other).is_some_and(agrees)).map(|other| Difference([node, other]))
}

/// One replica may have removed a tombstone that another one must keep until the absent member confirms it.
fn ignores_tombstones(view: WorldView<'_>) -> bool {
    nodes(view).any(|node| view.is_left_down(node))
}

fn has_same_fingerprints(one: &Replica, other: &Replica) -> bool {
    let total = |replica: &Replica, name: &Name| replica.entries(name).map(|set| set.total());
    one.store().collections().all(|(name, _)| total(one, name) == total(other, name))
        && one.store().collection_states().eq(other.store().collection_states())
}

fn has_same_live_documents(one: &Store, other: &Store) -> bool {
    // This runs after each change. While clients write, the last one nearly always spares a look at all documents.
    has_last_change_of(one, other)
        && has_last_change_of(other, one)
        && one.collection_states().eq(other.collection_states())
        && one.collections().all(|(name, _)| {
            let own = one.entries(name.as_str()).filter(|(_, state)| state.is_alive());
            own.eq(other.entries(name.as_str()).filter(|(_, state)| state.is_alive()))
        })
}

/// Whether a store has the document that last changed in `source`, if that one exists.
fn has_last_change_of(store: &Store, source: &Store) -> bool {
    source.changed_since(source.arrivals().saturating_sub(1)).iter().all(|change| match change {
        Change::Document { collection, id, state, .. } if source.get(collection.as_str(), *id).is_ok() => {
            store.state(collection.as_str(), *id) == Some(state)
        }
        _ => true,
    })
}

/// Whether two replicas with equal fingerprints hold the same documents. Compares the documents themselves if
/// fingerprints can be forged.
fn is_same(one: &Replica, other: &Replica) -> bool {
    one.configuration().parameters.flaw != Flaw::XorFingerprints
        || one
            .store()
            .collections()
            .all(|(name, _)| one.store().entries(name.as_str()).eq(other.store().entries(name.as_str())))
}
