//! Custom trust policies.

use seedbed_contract::policy::Context;
use seedbed_contract::policy_kind;

use super::{Judgement, Task, Worker, WorkerId};

/// Decides how many copies of a task to compute, which answer to accept, and how trust changes.
pub trait TrustPolicy {
    /// Evaluates the votes on a task. The hub asks when an attempt begins, and whenever its votes may have changed.
    fn verdict(&mut self, task: &Task, votes: &Votes, cx: &mut Context<'_>) -> Verdict;

    /// Decides what a worker gets that has been chosen for a task. Random decisions belong here, because `verdict` is repeated.
    fn draw(&mut self, task: &Task, votes: &Votes, worker: &Worker, cx: &mut Context<'_>) -> Draw {
        let _ = (task, votes, worker, cx);
        Draw::Work
    }

    /// Changes the trust in a worker whose answer is judged. The records do not include this judgement yet.
    fn settle(
        &mut self,
        task: &Task,
        votes: &Votes,
        worker: &Worker,
        judgement: Judgement,
        cx: &mut Context<'_>,
    ) -> TrustChange {
        let _ = (task, votes, worker, judgement, cx);
        TrustChange::Default
    }

    /// Changes the trust in a worker that has answered a spot-check. The record does not include this check yet.
    fn settle_check(&mut self, worker: &Worker, is_right: bool, cx: &mut Context<'_>) -> TrustChange {
        let _ = (worker, is_right, cx);
        TrustChange::Default
    }

    /// Whether the voters of a task get spot-checks when no other worker is left for it, as under `credibility`. The hub asks
    /// once, before the first decision.
    fn checks_voters(&self) -> bool {
        false
    }

    /// Whether a majority of the requested answers is enough, as under `quorum`. If no worker is left to replace a lost copy, the
    /// hub then waits for pending answers that could make one. It asks once, before the first decision.
    fn accepts_majority(&self) -> bool {
        false
    }

    outcome_hooks!();
}

policy_kind!(TrustPolicy, "trust");

/// The votes in one attempt of a task. Those of blacklisted workers count only in `asked`.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Votes {
    /// The different answers, in descending order of frequency. Empty answers are left out.
    pub answers: Vec<Answer>,
    /// The number of workers that have or had the task.
    pub asked: u32,
    /// The number of workers that have it under a lease.
    pub pending: u32,
    /// The number of workers that have answered, including empty answers.
    pub answered: u32,
    /// The number in the latest [`Draw::Replicate`].
    pub replicas: Option<u32>,
}

impl Votes {
    /// Votes in which all workers have answered, for tests. Set other fields as needed.
    #[must_use]
    pub fn new(answers: Vec<Answer>) -> Self {
        let answered = answers.iter().map(|answer| answer.workers.len() as u32).sum();
        Self { answers, asked: answered, answered, ..Self::default() }
    }
}

/// An answer, with the workers that agree on it. A policy does not see its content.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Answer {
    /// The worker whose answer represents the others.
    pub id: WorkerId,
    /// The workers, sorted by their identities.
    pub workers: Vec<Worker>,
}

impl Answer {
    /// The answer of these workers, for tests.
    #[must_use]
    pub fn new(workers: Vec<Worker>) -> Self {
        Self { id: workers.first().map(|worker| worker.id).unwrap_or_default(), workers }
    }
}

/// The answer of [`TrustPolicy::verdict`].
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum Verdict {
    /// The task needs this many more answers, including the pending ones. Zero is legal only while some are pending.
    Need(u32),
    /// Accept an answer.
    Accept {
        /// Its [`id`](Answer::id).
        answer: WorkerId,
        /// What users are told of its support, from 0 to 1. `None` stands for its share of the answers.
        confidence: Option<f64>,
    },
    /// The attempt fails. The task begins anew if it has retries left.
    Fail,
}

impl Verdict {
    /// Accepts an answer, with its share of the answers as the confidence.
    #[must_use]
    pub const fn accept(answer: &Answer) -> Self {
        Self::Accept { answer: answer.id, confidence: None }
    }
}

/// The answer of [`TrustPolicy::draw`].
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum Draw {
    /// The worker gets the task.
    Work,
    /// The worker gets the task, and the hub keeps this positive number in [`Votes::replicas`], for `verdict` to act on.
    Replicate(u32),
    /// The worker gets a job whose answer the hub knows. If the hub knows none yet, it begins to compute one, and asks again.
    SpotCheck,
    /// The worker gets nothing.
    Refuse,
}

/// The answer of [`TrustPolicy::settle`] and [`TrustPolicy::settle_check`]. The worker's history is updated in any case.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum TrustChange {
    /// The parameters `gain`, `loss` and `blacklist` apply, as for built-in policies.
    Default,
    /// The trust becomes this number, which must be between the parameters `lowest` and `highest`.
    Set(f64),
    /// The worker gets no more work, and its votes on open tasks no longer count.
    Blacklist,
}
