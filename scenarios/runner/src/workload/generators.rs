//! The source of the commands of each workload.

use std::sync::Arc;

use seedbed_contract::{CommandGenerator, Dice, Keys, Life, Subject, Turn};

use super::clients::CLIENTS;

/// A generator for each workload, or none at all if the protocol has no [`Subject::workload_keys`].
pub(crate) type Generators<P> = Arc<[Box<dyn CommandGenerator<P>>]>;

/// The loads of a run that cannot use those that all runs share. See [`Subject::load_of_run`].
#[derive(Clone)]
pub(crate) struct OwnLoads<L> {
    /// A draw that tells the keys of these loads from others.
    first_draw: u64,
    loads: Arc<[L]>,
}

impl<L: Clone> OwnLoads<L> {
    /// `None` if the `shared` loads serve each run.
    pub(crate) fn new<P: Subject<Load = L>>(shared: &[L], keys: &Keys) -> Option<Self> {
        let keys = keys.of_clients();
        let own: Vec<Option<L>> =
            shared.iter().map(|load| P::load_of_run(load, &first_dice(&keys))).collect();
        if own.iter().all(Option::is_none) {
            return None;
        }
        let loads = own.into_iter().zip(shared).map(|(own, shared)| own.unwrap_or_else(|| shared.clone()));
        Some(Self { first_draw: first_dice(&keys).below(u64::MAX), loads: loads.collect() })
    }

    /// The loads for the keys that the run has now. A `[[draw]]` or a future changes these in the middle of a run.
    pub(crate) fn current<P: Subject<Load = L>>(&mut self, shared: &[L], keys: &Keys) -> Arc<[L]> {
        if first_dice(&keys.of_clients()).below(u64::MAX) != self.first_draw
            && let Some(redrawn) = Self::new::<P>(shared, keys)
        {
            *self = redrawn;
        }
        Arc::clone(&self.loads)
    }
}

const fn first_dice(keys: &Keys) -> Dice<'_> {
    Dice::new(keys, CLIENTS, Life(0), 0)
}

/// Makes the commands of one workload.
pub(crate) struct CommandSource<'a, P: Subject> {
    pub(crate) load: &'a P::Load,
    generator: Option<&'a dyn CommandGenerator<P>>,
}

impl<'a, P: Subject> CommandSource<'a, P> {
    /// Those of all workloads, in order.
    pub(crate) fn all(loads: &'a [P::Load], generators: &'a Generators<P>) -> impl Iterator<Item = Self> {
        let source =
            |(index, load): (usize, _)| Self { load, generator: generators.get(index).map(|it| &**it) };
        loads.iter().enumerate().map(source)
    }

    pub(crate) fn command(&self, turn: Turn, dice: &mut Dice<'_>) -> Option<P::Command> {
        match self.generator {
            Some(generator) => generator.command(self.load, turn, dice),
            None => P::command(self.load, turn, dice),
        }
    }
}
