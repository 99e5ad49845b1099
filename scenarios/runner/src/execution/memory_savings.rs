//! Decides whether a simulated run may save memory: its disks then drop their records, and its nodes pack what they rarely read.
//!
//! Only plain runs do. Hunts, replays with a log, and users of `World` may restart or inspect any node at any time.

use seedbed_contract::{Keys, Subject};
use seedbed_sim::fault::Kind;

use super::prepared_run::PreparedRun;

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Retention {
    Everything,
    /// Keeps only data that the rest of the run can read, if the scenario lets the runner know that.
    OnlyReadable,
}

impl<P: Subject> PreparedRun<P> {
    /// Whether nothing in the run with these keys can read a disk's records after the first start of its node.
    pub(super) fn never_reads_disks(&self, keys: &Keys) -> bool {
        let plan = &self.plan;
        // This lists the harmless kinds, so a new kind of fault turns the savings off.
        let is_harmless = |kind: &Kind| {
            matches!(
                kind,
                Kind::Pause(_)
                    | Kind::Partition(_)
                    | Kind::Links(..)
                    | Kind::ClockJump(..)
                    | Kind::ClockDrift(..)
                    | Kind::Join { .. }
            )
        };
        // A failed sync halts its node, and the healing restarts it.
        let may_restart =
            !plan.generators_of(keys, plan.duration).iter().all(|fault| is_harmless(&fault.kind))
                || !plan.script.crash.is_empty()
                || plan.setup.disk.sync_error > 0
                || plan.upgrade.is_some()
                || self.past.is_some();
        let measures_disks = plan.setup.disk.capacity.is_some() || plan.measures_growth(&[]);
        !may_restart && !measures_disks
    }
}
