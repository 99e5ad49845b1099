//! The votes on one task: the workers that were asked, their answers, and the accepted one.

use seedbed_contract::ordered::OrderedMap;
use serde::{Deserialize, Serialize, Serializer};
use smallvec::SmallVec;

use super::answer::TaskAnswer;
use super::book::Identity;
use super::fixed::Fixed;

/// The seat of a worker in the votes on a task. Each worker has at most one and keeps it, so no worker votes
/// twice.
#[derive(Clone, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub enum Seat {
    /// The worker has the task.
    Asked,
    /// The worker failed, or had the task for too long. Its answer still counts if it arrives.
    Lapsed,
    /// The worker has answered.
    Answered {
        /// The answer.
        answer: TaskAnswer,
        /// Whether the worker was judged by the accepted answer. This happens once.
        judged: bool,
    },
}

/// An accepted answer.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct AcceptedAnswer {
    /// The worker whose answer it is. All answers that agree with it are valid.
    pub answer: Identity,
    /// The support for the answer, from 0 to 1: the share of trust, reputation or votes, or the probability
    /// that it is right. DistriCloud's score is ten times this.
    pub confidence: Fixed,
}

/// The votes on one task.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq, Serialize)]
pub struct Votes {
    pub(super) overlap: Option<u32>,
    /// The number of answers that the policy's random draws ask for, once a worker was asked.
    pub(crate) need: Option<u32>,
    pub(super) seats: Seats,
    pub(super) accepted: Option<AcceptedAnswer>,
}

/// The seats of a task, in ascending order of workers. Encoded as a map. Only one is inline, because a hub remembers millions of tasks.
#[derive(Clone, Debug, Default, Deserialize, Eq, Hash, PartialEq)]
#[serde(from = "OrderedMap<Identity, Seat>")]
pub(super) struct Seats(SmallVec<(Identity, Seat), 1>);

impl Seats {
    fn find(&self, who: Identity) -> Result<usize, usize> {
        self.0.binary_search_by_key(&who, |(who, _)| *who)
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn contains(&self, who: Identity) -> bool {
        self.find(who).is_ok()
    }

    fn get(&self, who: Identity) -> Option<&Seat> {
        self.find(who).ok().map(|at| &self.0[at].1)
    }

    pub(super) fn get_mut(&mut self, who: Identity) -> Option<&mut Seat> {
        self.find(who).ok().map(|at| &mut self.0[at].1)
    }

    /// Sets the seat of a worker, which has at most one.
    pub(super) fn insert(&mut self, who: Identity, seat: Seat) {
        match self.find(who) {
            Ok(at) => self.0[at].1 = seat,
            Err(at) => self.0.insert(at, (who, seat)),
        }
    }

    fn remove(&mut self, who: Identity) {
        if let Ok(at) = self.find(who) {
            self.0.remove(at);
        }
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (Identity, &mut Seat)> {
        self.0.iter_mut().map(|(who, seat)| (*who, seat))
    }
}

impl From<OrderedMap<Identity, Seat>> for Seats {
    fn from(seats: OrderedMap<Identity, Seat>) -> Self {
        Self(seats.into_iter().collect())
    }
}

impl Serialize for Seats {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(who, seat)| (who, seat)))
    }
}

/// The reason why an answer is refused.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize, thiserror::Error)]
pub enum VoteError {
    /// The worker was not asked.
    #[error("the worker does not have this task")]
    NotAsked,
    /// The worker has already answered.
    #[error("the worker has already answered this task")]
    Again,
}

impl Votes {
    /// The votes of a task with its own overlap; `None` uses the policy's.
    #[must_use]
    pub fn new(overlap: Option<u32>) -> Self {
        Self { overlap, ..Self::default() }
    }

    /// Records a worker's answer.
    ///
    /// # Errors
    /// If the worker was not asked, or has already answered. Nothing changes then.
    pub fn record(&mut self, who: Identity, answer: TaskAnswer) -> Result<(), VoteError> {
        match self.seats.get_mut(who) {
            None => Err(VoteError::NotAsked),
            Some(Seat::Answered { .. }) => Err(VoteError::Again),
            Some(seat) => {
                *seat = Seat::Answered { answer, judged: false };
                Ok(())
            }
        }
    }

    /// Records the right answer, which the hub has computed itself.
    pub(crate) fn record_reference(&mut self, answer: TaskAnswer) {
        self.seats.insert(Identity::HUB, Seat::Answered { answer, judged: true });
    }

    /// Keeps the answers of all other workers from being judged.
    pub(crate) fn exempt_all_but(&mut self, who: Identity) {
        for (_, seat) in self.seats.iter_mut().filter(|(other, _)| *other != who) {
            if let Seat::Answered { judged, .. } = seat {
                *judged = true;
            }
        }
    }

    /// Records that a worker whose seat has lapsed still has the task.
    pub(crate) fn resume(&mut self, who: Identity) {
        self.seats.insert(who, Seat::Asked);
    }

    pub(crate) fn seat(&self, who: Identity) -> Option<&Seat> {
        self.seats.get(who)
    }

    /// Removes the seat of a worker. Only the deliberate bug `seat-after-lease` does this.
    pub(crate) fn vacate(&mut self, who: Identity) {
        self.seats.remove(who);
    }

    /// The workers that were asked, in ascending order, each with its seat.
    pub(crate) fn seats(&self) -> impl Iterator<Item = (Identity, &Seat)> {
        self.seats.0.iter().map(|(who, seat)| (*who, seat))
    }

    /// The answer of a worker, if it has answered.
    #[must_use]
    pub fn answer(&self, who: Identity) -> Option<&TaskAnswer> {
        match self.seats.get(who) {
            Some(Seat::Answered { answer, .. }) => Some(answer),
            _ => None,
        }
    }

    /// The accepted answer, if the task is decided.
    #[must_use]
    pub const fn accepted(&self) -> Option<AcceptedAnswer> {
        self.accepted
    }
}
