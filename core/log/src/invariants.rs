//! The invariants of one replica, which hold after each step, whatever its peers send and whatever its disk held. Builds with debug
//! assertions check them in constant time. The [probe](super::probe) checks the properties that span replicas.

use seedbed_contract::{Machine, Protocol};

use super::disk_trust::DiskTrust;
use super::group::Group;
use super::notes::RecordedTrust;
use super::parameters::Flaw;

/// The term, indexes and role before a step, by which the invariants check that nothing goes backwards.
#[derive(Clone, Copy)]
pub(super) struct Watermarks {
    term: u64,
    commit_index: u64,
    applied_index: u64,
    last_index: u64,
    leads: bool,
}

impl<M: Machine> Group<M> {
    /// Whether this step checks invariants. Planted bugs are left to the probe, so that all builds report them alike, and a halted
    /// replica may have read half a disk.
    pub(super) fn asserts_invariants(&self) -> bool {
        cfg!(debug_assertions) && self.has_flaw(Flaw::None) && self.halted.is_none()
    }

    pub(super) fn watermarks(&self) -> Watermarks {
        Watermarks {
            term: self.term(),
            commit_index: self.commit_index,
            applied_index: self.state.at.index,
            last_index: self.log.last().index,
            leads: self.leads(),
        }
    }

    pub(super) fn assert_invariants(&self, before: Watermarks) {
        if !self.asserts_invariants() {
            return;
        }
        let after = self.watermarks();
        debug_assert!(after.term >= before.term, "the term never falls");
        debug_assert!(after.commit_index >= before.commit_index, "the commit index never falls");
        debug_assert!(after.applied_index >= before.applied_index, "no entry is applied twice");
        if before.leads && after.leads {
            debug_assert!(after.last_index >= before.last_index, "a leader only appends");
        }
        self.assert_order_of_indexes(after);
        self.assert_role();
        self.assert_disk_invariants();
    }

    fn assert_order_of_indexes(
        &self,
        Watermarks { commit_index, applied_index, last_index, .. }: Watermarks,
    ) {
        debug_assert!(
            self.log.base().index <= self.last_checkpoint(),
            "a checkpoint covers each forgotten entry"
        );
        debug_assert!(self.last_checkpoint() <= applied_index, "a checkpoint holds only applied entries");
        debug_assert!(applied_index <= commit_index, "only committed entries are applied");
        debug_assert!(commit_index <= last_index, "the log keeps its committed entries");
        debug_assert!(self.leader_match.index <= last_index, "only entries of the log match the leader's");
        debug_assert!(self.members.current_index() <= last_index, "a membership ends with its entry");
        debug_assert!(self.last_index_at_start <= last_index, "a replaced entry does not count as restored");
    }

    fn assert_role(&self) {
        debug_assert_eq!(
            matches!(self.standing, DiskTrust::Recovering(_)),
            matches!(self.history.trust, RecordedTrust::Recovering { .. }),
            "a replica recovers just as long as it distrusts its disk"
        );
        let Some(leading) = &self.leading else { return };
        let last = self.log.last();
        debug_assert_eq!(self.raft.role(), "leader", "only the winner of the election leads the log");
        debug_assert_eq!(last.term, self.term(), "a leader's log ends in its own term");
        debug_assert!(leading.first_index <= last.index, "a leader begins its term with an entry");
        debug_assert!(self.installing.is_none(), "a leader installs no snapshot");
        debug_assert!(
            leading.askers.back().is_none_or(|proposal| proposal.index <= last.index),
            "clients wait only for entries of the log"
        );
    }
}
