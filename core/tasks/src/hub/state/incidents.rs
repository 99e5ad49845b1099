//! What a hub notes of lost and failing workers, from decisions 7 on. Snapshots hold it only then.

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
    /// The same workers, in the order of their losses.
    pub(in crate::hub) losses: OrderedSet<(Time, Identity)>,
    /// The registered and absent workers at which a copy has failed.
    pub(in crate::hub) failures: OrderedMap<Identity, WorkerFailures>,
    /// Where the search for obsolete timeouts continues.
    pub(in crate::hub) swept_to: Option<(Time, Alarm)>,
}

/// A worker that is lost, and may return.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct AbsentWorker {
    pub(in crate::hub) since: Time,
    /// Until then, even tasks that other workers have failed wait for it.
    pub(in crate::hub) grace_until: Time,
    pub(in crate::hub) capacity: Capacity,
    /// The random number that it drew when it started.
    pub(in crate::hub) begun: Option<u64>,
    pub(in crate::hub) copies: Vec<CopyId>,
}

#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct WorkerFailures {
    pub(in crate::hub) count: u64,
    /// By [program](crate::hub::Needs::program).
    pub(in crate::hub) streaks: OrderedMap<String, FailureStreak>,
}

/// The failures of one program at one worker, since its last success there.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(in crate::hub) struct FailureStreak {
    pub(in crate::hub) since: Time,
    /// How many of the tasks have succeeded elsewhere.
    pub(in crate::hub) strikes: u32,
    /// How many rests have begun.
    pub(in crate::hub) rests: u32,
    /// The end of the present one.
    pub(in crate::hub) until: Option<Time>,
}

impl WorkerIncidents {
    pub(in crate::hub) fn end_absence(&mut self, who: Identity) -> Option<AbsentWorker> {
        let absence = self.absences.remove(&who)?;
        self.losses.remove(&(absence.since, who));
        Some(absence)
    }

    /// The absent workers, the latest loss first.
    pub(in crate::hub) fn absent_newest_first(&self) -> impl Iterator<Item = (Identity, &AbsentWorker)> {
        self.losses.iter().rev().filter_map(|(_, who)| Some((*who, self.absences.get(who)?)))
    }

    pub(in crate::hub) fn streak_mut(&mut self, who: Identity, program: &str) -> Option<&mut FailureStreak> {
        self.failures.get_mut(&who)?.streaks.get_mut(program)
    }
}

impl State {
    pub(super) fn restore_incidents(&mut self, incidents: WorkerIncidents) {
        let failing: Vec<Identity> = incidents.failures.keys().copied().collect();
        self.incidents = incidents;
        failing.into_iter().for_each(|who| self.index_quarantines(who));
    }

    /// Copies the rests of a worker to where each search sees them.
    pub(in crate::hub) fn index_quarantines(&mut self, who: Identity) {
        let Some(failures) = self.incidents.failures.get(&who) else { return };
        let resting = failures.streaks.iter().filter(|(_, streak)| streak.until.is_some());
        self.workers.set_quarantines(who, resting.map(|(program, _)| program.clone()).collect());
    }
}

impl Hub {
    /// The encoded size of the incidents, trails and strays, which the serialised state leaves out.
    pub(crate) fn incident_bytes(&self) -> u64 {
        let trails: Vec<_> = self.state.trails.iter().collect();
        postcard::to_allocvec(&(&self.state.incidents, trails, &self.state.strays))
            .map_or(0, |bytes| bytes.len() as u64)
    }
}
