//! The hub's records of lost and failing workers, since version 7 of the decisions. Earlier snapshots omit them.

use seedbed_contract::Time;
use seedbed_contract::ordered::{OrderedMap, OrderedSet};
use serde::{Deserialize, Serialize};

use super::{Alarm, State};
use crate::hub::Hub;
use crate::hub::entry::{Capacity, CopyId};
use crate::trust::Identity;

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct WorkerIncidents {
    pub(in crate::hub) absences: OrderedMap<Identity, AbsentWorker>,
    /// The absent workers, in the order in which they were lost.
    pub(in crate::hub) losses: OrderedSet<(Time, Identity)>,
    /// The registered and absent workers at which a copy has failed.
    pub(in crate::hub) failures: OrderedMap<Identity, WorkerFailures>,
    /// The position at which the sweep for obsolete timeouts continues.
    pub(in crate::hub) swept_to: Option<(Time, Alarm)>,
}

#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct AbsentWorker {
    pub(in crate::hub) since: Time,
    /// The end of the grace period, during which even tasks that have failed at other workers wait for this one.
    pub(in crate::hub) grace_until: Time,
    pub(in crate::hub) capacity: Capacity,
    /// The random number that the worker drew when it started, which identifies its incarnation.
    pub(in crate::hub) begun: Option<u64>,
    pub(in crate::hub) copies: Vec<CopyId>,
}

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct WorkerFailures {
    pub(in crate::hub) count: u64,
    /// The failure streak of each [program](crate::hub::Needs::program).
    pub(in crate::hub) streaks: OrderedMap<String, FailureStreak>,
}

/// The failures of one program at one worker, since its last success there.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct FailureStreak {
    pub(in crate::hub) since: Time,
    /// The number of the failed tasks that then succeeded at another worker.
    pub(in crate::hub) strikes: u32,
    /// The number of quarantines so far.
    pub(in crate::hub) rests: u32,
    /// The end of the current quarantine.
    pub(in crate::hub) until: Option<Time>,
}

impl WorkerIncidents {
    pub(in crate::hub) fn end_absence(&mut self, who: Identity) -> Option<AbsentWorker> {
        let absence = self.absences.remove(&who)?;
        self.losses.remove(&(absence.since, who));
        Some(absence)
    }

    pub(in crate::hub) fn recent_absences(&self) -> impl Iterator<Item = (Identity, &AbsentWorker)> {
        self.losses.iter().rev().filter_map(|(_, who)| Some((*who, self.absences.get(who)?)))
    }

    pub(in crate::hub) fn streak_mut(&mut self, who: Identity, program: &str) -> Option<&mut FailureStreak> {
        self.failures.get_mut(&who)?.streaks.get_mut(program)
    }
}

impl State {
    pub(in crate::hub) fn restore_incidents(&mut self, incidents: WorkerIncidents) {
        let failing: Vec<Identity> = incidents.failures.keys().copied().collect();
        self.incidents = incidents;
        failing.into_iter().for_each(|who| self.index_quarantines(who));
    }

    /// Copies a worker's current quarantines into its `Worker` record, where searches read them.
    pub(in crate::hub) fn index_quarantines(&mut self, who: Identity) {
        let Some(failures) = self.incidents.failures.get(&who) else { return };
        let resting = failures.streaks.iter().filter(|(_, streak)| streak.until.is_some());
        self.workers.set_quarantines(who, resting.map(|(program, _)| program.clone()).collect());
    }
}

impl Hub {
    /// The encoded size of the incidents, attempt histories and orphaned runs, which the serialised state leaves out.
    pub(crate) fn incident_bytes(&self) -> u64 {
        let trails: Vec<_> = self.state.trails.iter().collect();
        postcard::to_vec(&(&self.state.incidents, trails, &self.state.strays))
            .map_or(0, |bytes| bytes.len() as u64)
    }
}
