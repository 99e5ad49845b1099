//! The conditions of all elections, and the checks that one can ask for.

use crate::{ActiveFault, Check, FaultKind, Protocol, View};

/// The names and meanings of the conditions of all elections.
pub const ELECTION_CONDITIONS: &[Check] = &[
    Check {
        name: "one-leader",
        about: "exactly one node leads, and every live node that can exchange messages with it follows it",
    },
    Check { name: "majority-led", about: "a leader reaches a majority of all nodes" },
    Check {
        name: "settles",
        about: "there were at most five new leaders since the last crash, restart or change of links",
    },
    Check {
        name: "steady",
        about: "like settles, but the count also begins anew when a node campaigns under any fault but a crash or a cut",
    },
];

/// Judges [`Declarations::with_leases`](crate::Declarations::with_leases).
pub const NO_TWO_LEASES: Check =
    Check { name: "no-two-leases", about: "no two nodes have a lease at once, each by its own clock" };

/// Judges [`Declarations::with_rising_terms`](crate::Declarations::with_rising_terms).
pub const TERMS_NEVER_GO_BACK: Check = Check {
    name: "terms-never-go-back",
    about: "no node's term falls, and none restarts below a term in which it has sent a message",
};

/// The new leaders that one fault can explain.
const SUCCESSORS_MAX: u32 = 5;

/// Counts new leaders for `settles` and `steady`. Each crash, restart and change of links begins a new count.
#[derive(Clone, Copy, Debug, Default)]
pub struct Successors {
    all: u32,
    /// The new leaders that no lasting fault explains. A slow link or a hanging disk may depose any number of leaders.
    unexplained: u32,
}

impl Successors {
    /// Counts a node that has become leader.
    pub const fn add(&mut self) {
        self.all += 1;
        self.unexplained += 1;
    }

    /// Notes that a node has changed its role or its leader.
    pub fn note_change<P: Protocol>(&mut self, view: &dyn View<P>) {
        let is_crash_or_cut = |fault: &ActiveFault| {
            matches!(fault, ActiveFault::Down(_) | ActiveFault::Links { kind: FaultKind::Cut, .. })
        };
        if self.unexplained > 0 && !view.faults().iter().all(is_crash_or_cut) {
            self.unexplained = 0;
        }
    }

    /// The condition `settles`.
    #[must_use]
    pub const fn settles(self) -> bool {
        self.all <= SUCCESSORS_MAX
    }

    /// The condition `steady`.
    #[must_use]
    pub const fn is_steady(self) -> bool {
        self.unexplained <= SUCCESSORS_MAX
    }
}
