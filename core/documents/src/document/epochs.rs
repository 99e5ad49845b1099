//! The lives of a document after two creations of its collection have disagreed on `deletes`, or after a deletion of the collection.
//!
//! In the first case, some states have an epoch and some have none. The join lets each epoch win over a state without one. That
//! can discard a concurrent write, but no other order is associative: two states without an epoch merge field by field, so no
//! epoch can lie between them.

use super::name::is_name;
use super::register::Register;
use super::{DocumentState, Parts};
use crate::Stamp;

impl DocumentState {
    /// A state without an epoch, with the one that it would have if deletions won.
    pub(crate) fn with_epoch(&self) -> Self {
        let mut parts = self.parts();
        parts.adopt_epoch();
        parts.state()
    }

    /// The join of version 5 of the protocol. It is not associative.
    pub(crate) fn join_as_before(&mut self, other: &Self) -> bool {
        if self == other {
            return false;
        }
        let beside = |state: &Self, epoch: Stamp| {
            let is_later_life = || state.is_alive() || state.put_at() >= epoch && state.seen().covers(epoch);
            let adopts = state.epoch() == Stamp::ZERO && epoch != Stamp::ZERO && is_later_life();
            if adopts { state.with_epoch() } else { state.clone() }
        };
        let (one, other) = (beside(self, other.epoch()), beside(other, self.epoch()));
        let joined = Parts::join(one.parts(), other.parts()).state().shortened();
        std::mem::replace(self, joined) != *self
    }

    /// What a deletion of the collection leaves: the life that began after it, if there is one. Without epochs, it
    /// leaves the writes after it.
    ///
    /// The result must not depend on whether states are joined before or after this. So only the stamps in the state decide.
    pub(crate) fn after_deletion_of_collection(&self, deletion: Stamp) -> Option<Self> {
        if self.epoch() != Stamp::ZERO || self.version() < deletion {
            return (self.epoch() > deletion).then(|| self.clone());
        }
        let mut parts = self.parts();
        // An offset would lack the totals of the states that the deletion discards.
        if parts.has_totals() {
            parts.begin_totals(deletion);
        }
        parts
            .registers
            .retain(|register| register.stamp > deletion || register.path.is_empty() || is_name(register));
        parts.deleted.join(&parts.seen.iter().filter(|write| *write < deletion).collect());
        Some(parts.state())
    }
}

impl Parts<'_> {
    fn adopt_epoch(&mut self) {
        debug_assert_eq!(self.epoch, Stamp::ZERO);
        if self.is_alive() {
            (self.epoch, self.created) = (self.put_at(), Stamp::ZERO);
            return;
        }
        let deletion = self.seen.latest();
        let name = self.name().map(|name| Register { stamp: deletion, ..name.clone() });
        self.begin(deletion);
        self.registers.extend(name);
    }
}
