//! The collection of removed fields.
//!
//! The register of a removed field defeats all earlier writes of that field. Once the state has seen all of those, its vector of
//! seen writes can do the same, as it does for dots: what a state has seen and does not hold is gone. So a patch drops such
//! registers, and leaves only the time of the latest one. `replica/settling.rs` decides when.
//!
//! No old copy of the state can bring a field back, because the state has seen all that the copy holds. A write that the state has
//! *not* seen is never dropped by this rule. If one is earlier than a collected removal, for example from a former member, the
//! order of the merges decides whether it stays. Replicas still converge: once one of them has dropped it, all do. But a removed
//! field could return, so they do not sync with a member that brings such a write: see `replica/anti_entropy/review.rs`.

use super::name::is_name;
use super::register::Register;
use super::{DocumentState, Parts};
use crate::{Limits, Stamp};

/// Removed fields are many once they take 1/N of the places that the other fields leave.
const ROOM_PER_REMOVAL: usize = 10;

impl DocumentState {
    /// Whether removed fields may soon bring the document to its limit.
    pub(crate) fn has_many_removals(&self, limits: &Limits) -> bool {
        let fields_max = limits.fields as usize;
        // Each field takes more than a byte, so a short state need not be decoded.
        if self.0.len() * ROOM_PER_REMOVAL < fields_max {
            return false;
        }
        let registers = self.parts().registers;
        let removed = registers.iter().filter(|register| register.is_removal()).count();
        removed * ROOM_PER_REMOVAL > fields_max.saturating_sub(registers.len() - removed)
    }

    /// Whether the state has merged this write, but may have no register left that tells so.
    pub(crate) fn may_have_collected(&self, write: Stamp) -> bool {
        self.parts().may_have_collected(write)
    }

    /// The time of the latest removal whose register was dropped; 0 if there is none.
    pub(crate) fn collected_up_to(&self) -> u64 {
        self.parts().collected
    }

    /// Whether a merge would add a value that a dropped removal may have defeated.
    pub(crate) fn may_regain_removed_field(&self, other: &Self) -> bool {
        let mine = self.parts();
        if mine.collected == 0 || mine.epoch != other.epoch() {
            return false;
        }
        let is_late = |register: &Register<'_>| {
            register.stamp.time <= mine.collected && !mine.seen.covers(register.stamp)
        };
        // A later removal would have taken these, too.
        let has_earlier_value = |late: &Register<'_>| {
            let first = mine.registers.partition_point(|own| own.path < late.path);
            mine.registers[first..]
                .iter()
                .filter(|own| !own.is_total())
                .take_while(|own| own.path == late.path)
                .any(|own| own.stamp < late.stamp)
        };
        let merged = Parts::join(mine.clone(), other.parts());
        merged.is_alive()
            && merged.registers.iter().any(|it| it.is_visible() && is_late(it) && !has_earlier_value(it))
    }
}

impl Parts<'_> {
    /// Drops the fields that were removed up to this time.
    pub(super) fn collect_removals(&mut self, settled: u64) {
        let is_due = |register: &mut Register<'_>| register.is_removal() && register.stamp.time <= settled;
        for removal in self.registers.extract_if(.., is_due) {
            self.collected = self.collected.max(removal.stamp.time);
        }
    }

    /// Drops the removals that another state of the same epoch has collected, and what they had defeated.
    pub(super) fn follow_collection(&mut self, other: &Self) {
        if other.collected == 0 {
            return;
        }
        let is_in_other = |register: &Register<'_>| {
            let place = other.registers.binary_search_by(|theirs| theirs.place(register));
            place.is_ok_and(|place| other.registers[place].stamp == register.stamp)
        };
        self.registers.retain(|register| {
            // No patch removes these, and a document needs them, whatever a faulty replica claims to have seen.
            let is_essential = register.path.is_empty() || is_name(register);
            is_essential || !other.may_have_collected(register.stamp) || is_in_other(register)
        });
    }

    pub(super) fn may_have_collected(&self, write: Stamp) -> bool {
        write.time <= self.collected && self.seen.covers(write)
    }
}
