//! Overruled writes: they lose to a write that was acknowledged before they began, because their replica had not seen it.

use super::acknowledged::Content;
use super::reading::{Mark, is_register};
use crate::pointer::is_within;
use crate::replica::Replica;
use crate::store::Receipt;
use crate::{DocumentState, Pointer, Stamp};

/// A write that was acknowledged before another one began, and that this one has not seen.
#[derive(Clone, Debug)]
pub(super) struct Missed {
    pub(super) receipt: Receipt,
    pub(super) is_deletion: bool,
}

/// The marks that a read lacks while it shows a missed write in the place of this one. `state` is the document after the write.
pub(super) fn marks(
    write: &Receipt,
    content: Content<'_>,
    state: &DocumentState,
    missed: &[Missed],
    replica: &Replica,
) -> Vec<Mark> {
    let Some(latest) = missed.iter().max_by_key(|it| (it.receipt.epoch, it.receipt.stamp)) else {
        return Vec::new();
    };
    let is_deletion = matches!(content, Content::Deletion);
    let paths = content.paths();
    if latest.receipt.epoch > write.epoch || is_deletion && write.epoch == Stamp::ZERO {
        let path = paths.into_iter().next().unwrap_or_default();
        let mark = Mark::of_overruled(latest.receipt.stamp, path, is_deletion);
        return (!(is_deletion && latest.is_deletion)).then_some(mark).into_iter().collect();
    }
    let is_register = |path: &&Pointer| is_register(path, &write.collection, replica);
    let mut marks = Vec::new();
    for Missed { receipt: other, .. } in missed.iter().filter(|it| it.receipt.epoch == write.epoch) {
        for theirs in other.paths.iter().filter(is_register) {
            for own in &paths {
                let is_below = is_within(theirs.path(), own.path());
                // A null for a field that the replica does not show writes nothing.
                let is_missed_by_null =
                    || is_below && is_register(&own) && state.written_last(own) < write.stamp;
                let overlaps = is_below || is_within(own.path(), theirs.path());
                if overlaps && (other.stamp > write.stamp || is_missed_by_null()) {
                    marks.push(Mark::of_overruled(
                        other.stamp,
                        if is_below { theirs } else { own }.clone(),
                        false,
                    ));
                }
            }
        }
    }
    marks
}
