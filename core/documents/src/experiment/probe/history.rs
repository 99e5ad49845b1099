//! What the writers of one document had seen. It tells concurrent writes from those that follow each other.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::ready::fingerprint;
use seedbed_contract::{NodeId, Time};

use crate::store::Receipt;
use crate::{DocumentState, Stamp, VersionVector, Writer};

/// The number of versions that stay, however old. Writes without an acknowledgement still spread, although the probe does not wait for them.
const VERSIONS_KEPT: usize = 32;
/// The number of epoch starts that stay, however old. A replica may have written in an earlier epoch until it heard of them.
const EPOCHS_KEPT: usize = 4;

/// The recent writes and versions of one document.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    /// The latest write of each writer.
    written: VersionVector,
    /// The steps that wrote it, by the writer and time of their last write.
    steps: OrderedMap<(Writer, u64), PastStep>,
    /// The steps that created or deleted it, oldest first.
    epochs: Vec<(Stamp, PastStep)>,
    /// The fingerprints of the version vectors that replicas have had, each with the time when the first one had it.
    versions: OrderedMap<u64, Time>,
    /// None until it is first deleted.
    deletions: Option<Box<Deletions>>,
}

/// How a write has lost to a concurrent one.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Defeat {
    /// It lost a path to another write, or its document to a deletion.
    Superseded,
    /// Another replica created the document, too, and that one won as a whole.
    Discarded,
}

#[derive(Clone, Debug)]
struct PastStep {
    at: Time,
    /// The time of the writer's last write before this step. A replica that has held writes back carries them out in one step.
    after: u64,
    seen: VersionVector,
}

/// What the tombstones of a document have had, on any replica.
#[derive(Clone, Debug, Default)]
pub(super) struct Deleted {
    pub(super) writes: VersionVector,
    pub(super) latest_epoch: Stamp,
}

#[derive(Clone, Debug, Default)]
struct Deletions {
    merged: Deleted,
    /// The writes in tombstones that a replica had removed when it created the document anew. The new document comes after
    /// them, although its version vector cannot say so.
    removed: VersionVector,
    /// The replicas whose last state was a tombstone.
    tombstones: Vec<(NodeId, DocumentState)>,
    /// The latest acknowledged deletion, and what its writer had seen.
    latest: Option<(Stamp, VersionVector)>,
}

impl History {
    /// A replica has a new state, whose version vector is `seen`. Returns whether the state comes from a merge, and is a
    /// version that no replica is known to have had. Then neither of the merged states covered the other.
    pub(super) fn on_change(
        &mut self,
        writer: Writer,
        state: &DocumentState,
        seen: &VersionVector,
        now: Time,
    ) -> bool {
        let is_write = self.note_write(writer, state, seen, now);
        self.note_tombstone(writer.node(), state, seen, is_write);
        let version = self.version(seen);
        if self.versions.contains_key(&version) {
            return false;
        }
        self.versions.insert(version, now);
        !is_write && !self.note_inner_write(seen) && seen.len() > 1
    }

    /// Whether the probe has seen the step of this write.
    pub(super) fn has_write(&self, stamp: Stamp) -> bool {
        self.written.covers(stamp)
    }

    /// Identifies the writes that a state has merged, or comes after.
    pub(super) fn version(&self, seen: &VersionVector) -> u64 {
        let Some(deletions) = &self.deletions else { return fingerprint(seen) };
        let mut seen = seen.clone();
        seen.join(&deletions.removed);
        fingerprint(&seen)
    }

    pub(super) fn deleted(&self) -> Option<&Deleted> {
        self.deletions.as_ref().map(|deletions| &deletions.merged)
    }

    pub(super) fn on_deletion_acknowledged(&mut self, stamp: Stamp, seen: VersionVector) {
        let latest = &mut self.deletions.get_or_insert_default().latest;
        if latest.as_ref().is_none_or(|(before, _)| *before < stamp) {
            *latest = Some((stamp, seen));
        }
    }

    /// What the writer of a deletion had seen, if that is the latest acknowledged one.
    pub(super) fn seen_by_deletion(&self, stamp: Stamp) -> Option<&VersionVector> {
        let (latest, seen) = self.deletions.as_ref()?.latest.as_ref()?;
        (*latest == stamp).then_some(seen)
    }

    /// Whether a state has merged a write, and gave one of its paths to a write that had not seen it.
    pub(super) fn defeat(&self, receipt: &Receipt, state: &DocumentState) -> Option<Defeat> {
        // A step that is forgotten came before every write that still spreads.
        let is_concurrent =
            |winner| self.step_of(winner).is_none_or(|(_, step)| !step.seen.covers(receipt.stamp));
        let merged = state.seen();
        if !merged.covers(receipt.stamp) {
            return None;
        }
        let epoch = state.epoch();
        if epoch > receipt.epoch {
            if !is_concurrent(epoch) {
                return None;
            }
            let beginning = self.epochs.iter().rfind(|(stamp, _)| *stamp == epoch);
            let is_rival = beginning.is_some_and(|(_, step)| !step.seen.covers(receipt.epoch));
            return Some(if is_rival { Defeat::Discarded } else { Defeat::Superseded });
        }
        let still_counts = |path| {
            let has_write = |total: &Stamp| total.writer == receipt.stamp.writer && *total >= receipt.stamp;
            state.counted_totals().iter().any(|(counter, total)| counter == path && has_write(total))
        };
        let has_lost = merged.latest() > receipt.stamp
            && receipt.paths.iter().any(|path| {
                let winner = state.written_last(path);
                winner > receipt.stamp && is_concurrent(winner) && !still_counts(path)
            });
        has_lost.then_some(Defeat::Superseded)
    }

    /// The number of steps and versions that it holds.
    pub(super) fn len(&self) -> usize {
        self.steps.len() + self.versions.len()
    }

    /// Each acknowledged write before `horizon` has reached all replicas, and no command from then waits for its reply.
    pub(super) fn forget_before(&mut self, horizon: Time) {
        // Unlike `retain`, this frees the memory of an empty map.
        self.steps =
            std::mem::take(&mut self.steps).into_iter().filter(|(_, step)| step.at >= horizon).collect();
        let old_epochs = self.epochs.partition_point(|(_, step)| step.at < horizon);
        self.epochs.drain(..old_epochs.saturating_sub(EPOCHS_KEPT));
        if self.versions.len() >= 2 * VERSIONS_KEPT {
            let mut times: Vec<Time> = self.versions.values().copied().collect();
            times.sort_unstable();
            let kept_from = horizon.min(times[times.len() - VERSIONS_KEPT]);
            self.versions.retain(|_, at| *at >= kept_from);
        }
    }

    /// Returns whether the state has a new write of `writer`.
    fn note_write(&mut self, writer: Writer, state: &DocumentState, seen: &VersionVector, now: Time) -> bool {
        let last = seen.writes().find(|stamp| stamp.writer == writer);
        let Some(last) = last.filter(|last| !self.written.covers(*last)) else { return false };
        let step = PastStep { at: now, after: self.written.time(writer), seen: seen.clone() };
        self.written.add(last);
        let epoch = state.epoch();
        if epoch.writer == writer && epoch.time > step.after {
            // Most documents have one epoch.
            self.epochs.reserve_exact(usize::from(self.epochs.is_empty()));
            self.epochs.push((epoch, step.clone()));
        }
        self.steps.insert((writer, last.time), step);
        true
    }

    /// Of several writes in one step, the probe sees only the last state, but other replicas may get the earlier ones. Returns whether
    /// `seen` is the first version to end with such a write.
    fn note_inner_write(&mut self, seen: &VersionVector) -> bool {
        let inner = seen.writes().find_map(|stamp| {
            let (last, step) = self.step_of(stamp)?;
            (last > stamp.time).then(|| (stamp, step.clone()))
        });
        let Some((stamp, step)) = inner else { return false };
        self.steps.insert((stamp.writer, stamp.time), step);
        true
    }

    fn note_tombstone(&mut self, node: NodeId, state: &DocumentState, seen: &VersionVector, is_write: bool) {
        if let Some(deletions) = &mut self.deletions
            && let Some(place) = deletions.tombstones.iter().position(|(holder, _)| *holder == node)
        {
            let before = deletions.tombstones.swap_remove(place).1.seen();
            if is_write && !seen.includes(&before) {
                deletions.removed.join(&before);
            }
        }
        if !state.is_alive() {
            let deletions = self.deletions.get_or_insert_default();
            deletions.merged.writes.join(seen);
            deletions.merged.latest_epoch = deletions.merged.latest_epoch.max(state.epoch());
            deletions.tombstones.push((node, state.clone()));
        }
    }

    /// The step that made a write, with the time of its last write.
    fn step_of(&self, Stamp { time, writer }: Stamp) -> Option<(u64, &PastStep)> {
        let ((_, last), step) = self.steps.range((writer, time)..=(writer, u64::MAX)).next()?;
        (step.after < time).then_some((*last, step))
    }
}
