//! The `[past]` of a scenario: its runs begin where recordings have brought the nodes. The manual is `docs/simulate/whatif.md`.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use seedbed_contract::{Keys, NodeId, Purpose, Subject, Time};
use seedbed_sim::World;
use seedbed_sim::fault::{Action, Schedule};

use super::observer::Observer;
use crate::workload::agenda::Agenda;
use crate::workload::clients::Earlier;

/// What the recordings of a scenario have come to.
#[derive(Clone, Debug, Default)]
pub struct Past {
    /// The moment from which runs continue.
    pub at: Time,
    /// The recorded steps before it.
    pub steps: u64,
    /// Whether the scenario itself gives these steps. Then its faults and clients continue, too.
    pub is_repeated: bool,
    /// Whether the recordings are those of a simulation.
    pub is_simulated: bool,
    /// Whether faults of the scenario begin before that moment.
    pub has_earlier_faults: bool,
    /// The nodes that have no recordings.
    pub unrecorded: Vec<NodeId>,
    /// The recorded commands after it, which every run gets again.
    pub commands: usize,
    /// The nodes that are down.
    pub down: Vec<NodeId>,
    /// The nodes that start again, because they would have acted otherwise with the changed parameters.
    pub restarted: Vec<NodeId>,
    /// Whether nodes began with data from before their recordings.
    pub has_older_data: bool,
    /// The first violation before that moment, in words.
    pub violation: Option<String>,
}

/// How a run gets to the end of its past.
pub struct Prefix<P: Subject> {
    /// What reports say of the past.
    pub told: Past,
    /// How a run gets there.
    pub way: Way<P>,
}

/// The two ways to the end of a past.
pub enum Way<P: Subject> {
    /// It repeats the simulated run with this seed.
    Seed(u64),
    /// It begins with a copy of the world that the recordings have built.
    Built(Box<Mutex<Built<P>>>),
}

/// What the recordings have built.
#[derive(Clone)]
pub struct Built<P: Subject> {
    /// The world at the end of the past.
    pub world: World<P>,
    /// Its observer, which has seen the past.
    pub observer: Observer<P>,
    /// The recorded commands.
    pub commands: Earlier,
    /// When the nodes that are down have started again.
    pub restarts: BTreeMap<NodeId, Time>,
}

impl<P: Subject> Prefix<P> {
    pub(crate) const fn seed(&self) -> Option<u64> {
        match self.way {
            Way::Seed(seed) => Some(seed),
            Way::Built(_) => None,
        }
    }

    /// Changes the parts of a new run, whose own draws come from these keys.
    pub(super) fn apply_to_run(
        &self,
        keys: Keys,
        world: &mut World<P>,
        observer: &mut Observer<P>,
        agenda: &mut Agenda<'_>,
        faults: &mut Schedule,
    ) {
        let Way::Built(built) = &self.way else {
            // The recorded seed keeps the keys that a `[[draw]]` may have changed.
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
