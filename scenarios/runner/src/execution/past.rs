//! The `[past]` of a scenario: its runs begin where recordings have brought the nodes. The manual is `docs/simulate/whatif.md`.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use seedbed_contract::{Keys, NodeId, Purpose, Subject, Time};
use seedbed_sim::World;
use seedbed_sim::fault::{Action, Schedule};

use super::observer::Observer;
use crate::workload::agenda::Agenda;
use crate::workload::clients::Earlier;

/// A summary of the recordings from which a scenario's runs continue.
#[derive(Clone, Debug, Default)]
pub struct Past {
    /// The moment from which runs continue.
    pub at: Time,
    /// The number of recorded steps before `at`.
    pub steps: u64,
    /// Whether simulating the scenario reproduces the recorded steps. If it does, its faults and clients continue, too.
    pub is_repeated: bool,
    /// Whether the recordings are those of a simulation.
    pub is_simulated: bool,
    /// Whether faults of the scenario begin before `at`.
    pub has_earlier_faults: bool,
    /// The nodes that have no recordings.
    pub unrecorded: Vec<NodeId>,
    /// The number of recorded commands after `at`, which every run gets again.
    pub commands: usize,
    /// The nodes that are down at the time `at`.
    pub down: Vec<NodeId>,
    /// The nodes that restart, because they would have acted differently with the changed parameters.
    pub restarted: Vec<NodeId>,
    /// Whether nodes began with data from before their recordings.
    pub has_older_data: bool,
    /// A description of the first violation before `at`.
    pub violation: Option<String>,
}

/// The recorded beginning of a run, and the way to reproduce it.
pub struct Prefix<P: Subject> {
    /// The summary of the recordings, for reports.
    pub told: Past,
    /// How a run reaches the end of the recordings.
    pub way: Way<P>,
}

/// How a run reaches the state at the end of its recorded past.
pub enum Way<P: Subject> {
    /// The run repeats the recorded simulation, which had this seed.
    Seed(u64),
    /// The run begins with a clone of the world that was built from the recordings.
    Built(Box<Mutex<Built<P>>>),
}

/// The state that results from replaying the recordings.
#[derive(Clone)]
pub struct Built<P: Subject> {
    /// The world at the end of the past.
    pub world: World<P>,
    /// The world's observer, which has seen the recorded events.
    pub observer: Observer<P>,
    /// The commands that clients sent in the recorded past.
    pub commands: Earlier,
    /// The recorded time at which each node that is down restarts.
    pub restarts: BTreeMap<NodeId, Time>,
}

impl<P: Subject> Prefix<P> {
    pub(crate) const fn seed(&self) -> Option<u64> {
        match self.way {
            Way::Seed(seed) => Some(seed),
            Way::Built(_) => None,
        }
    }

    /// Sets up a new run to continue from the recordings. `keys` seed the run's own random draws after that point.
    pub(super) fn apply_to_run(
        &self,
        keys: Keys,
        world: &mut World<P>,
        observer: &mut Observer<P>,
        agenda: &mut Agenda<'_>,
        faults: &mut Schedule,
    ) {
        let Way::Built(built) = &self.way else {
            // A run with the recorded seed keeps its keys, which a `[[draw]]` may have changed.
            let sample = |keys: &Keys| keys.roll(Purpose::Network).at(0, 0);
            if sample(&keys) != sample(world.keys()) {
                agenda.change_keys(self.told.at, keys);
            }
            return;
        };
        let (mut clients, at) = (observer.clients.take(), self.told.at);
        let built = built.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some(clients) = &mut clients {
            clients.resume(at, &built.commands);
        }
        (*world, *observer) = (built.world, built.observer);
        observer.clients = clients;
        agenda.skip(at);
        faults.skip(at, &*world, &keys);
        built.restarts.into_iter().for_each(|(node, at)| faults.act(at, Action::Restart { node }));
        world.set_keys(keys);
    }
}
