//! Custom node policies.
//!
//! To copy `random` or `power-of-d` exactly, draw with `cx.dice.below(len(workers))`, as both do for up to `params.candidates`
//! workers. Above that, a copy has other draws. A search that finds no worker skips one draw under `Search::Random`, and
//! `params.choices` draws under `Search::Sample`. `least-loaded` and `shortest-queue` draw only if several workers are best, and
//! among these.

use seedbed_contract::policy::Context;
use seedbed_contract::{Duration, policy_kind};

use super::{Task, Worker, WorkerId};

/// Decides which worker gets a task.
pub trait NodePolicy {
    /// Chooses one of `workers` for the next copy of a task. There is at least one, and each may take the task.
    fn choose(&mut self, task: &Task, workers: &[Worker], cx: &mut Context<'_>) -> Choice;

    /// How the hub collects the workers. It asks once, before the first decision.
    fn search(&self) -> Search {
        Search::Emptiest
    }

    outcome_hooks!();
}

policy_kind!(NodePolicy, "node");

/// The answer of a [`NodePolicy`].
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Choice {
    /// This worker gets the task.
    Worker(WorkerId),
    /// None of them does. The hub asks again when a worker gets room, and at the latest after this time, which must be positive.
    Wait(Duration),
}

/// Which workers a [`NodePolicy`] sees if there are more than the parameter `candidates`, and in which order.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Search {
    /// All of them, sorted by their identities, as for `least-loaded`.
    Emptiest,
    /// The same, as for `best-fit`.
    Fullest,
    /// A uniformly random sample of `candidates` workers, as for `random`.
    Random,
    /// The same, as for `power-of-d`. It differs only in the number of draws that the hub skips if it finds no worker.
    Sample,
    /// The `candidates` workers after the one that was chosen last, as for `round-robin`. The first one is next in turn.
    Next,
}
