//! Calls a custom trust policy.
//!
//! The built-in policy `none` does the bookkeeping around it: voters, limits, judgements and the history of workers. The methods
//! `custom_*` return `None` if a built-in policy decides.

use seedbed_contract::ordered::OrderedMap;
use seedbed_contract::policy::{Call, Instance};

use crate::hub::state::Task;
use crate::hub::{Rules, TaskId, Transition};
use crate::policy::{self, TrustChange, TrustPolicy, Votes, Worker};
use crate::trust::{
    AcceptedAnswer, Draw, DrawRefusal, Fixed, Identity, Judgement, Policy, Reason, Standing, Validation,
    Verdict,
};

const OWN_VALIDATION_WARNING: &str =
    "the trust policy was not asked for tasks that name their own `validation`";

impl Transition<'_> {
    pub(in crate::hub) fn has_custom_trust(&self, task: &Task) -> bool {
        task.spec.validation.is_none() && self.custom.as_ref().is_some_and(|custom| custom.trust.is_some())
    }

    pub(in crate::hub) fn can_spot_checks_decide(&self, task: &Task) -> bool {
        match &self.custom {
            Some(custom) if self.has_custom_trust(task) => custom.checks_voters,
            _ => self.rules.trust_policy(task.spec.validation).learns_from_checks(),
        }
    }

    /// Whether the workers that have a task cannot decide it, by the policy's latest verdict.
    pub(in crate::hub) fn custom_needs_further_worker(&self, task: &Task) -> bool {
        let unassigned = task.wanted.saturating_sub(task.extra) as usize;
        if !self.custom.as_ref().is_some_and(|custom| custom.accepts_majority) {
            return unassigned > 0;
        }
        let votes = self.state.votes_record(&task.votes, self.rules);
        let mut sizes = votes.answers.iter().map(|answer| answer.workers.len());
        let best_support = sizes.next().unwrap_or(0) + votes.pending as usize;
        best_support <= sizes.sum::<usize>() + unassigned
    }

    /// The records of a task and its votes for the custom trust policy. `None` if a built-in policy validates the task.
    fn task_and_votes(&mut self, id: TaskId) -> Option<(policy::Task, Votes)> {
        let custom = self.custom.as_deref_mut().filter(|custom| custom.trust.is_some())?;
        let task = self.state.tasks.get(&id)?;
        if task.spec.validation.is_some() {
            custom.usage.warnings.insert(OWN_VALIDATION_WARNING);
            return None;
        }
        Some((self.state.task_record(id)?, self.state.votes_record(&task.votes, self.rules)))
    }

    pub(in crate::hub) fn custom_verdict(&mut self, id: TaskId) -> Option<Verdict> {
        let (task, votes) = self.task_and_votes(id)?;
        let instance = self.custom.as_deref_mut()?.trust.as_mut()?;
        let input = (&task, &votes);
        let call = Call::new("verdict", self.state.now, &input);
        Some(match instance.call(call, &mut self.dice, |policy, cx| policy.verdict(&task, &votes, cx)) {
            policy::Verdict::Need(0) if votes.pending == 0 => instance.illegal(
                call,
                "the verdict needs 0 answers while none is pending, so the task would never end",
            ),
            policy::Verdict::Need(missing) => {
                base_policy(self.rules).ask_beside(&self.state.tasks.get(&id)?.votes, votes.pending, missing)
            }
            policy::Verdict::Accept { answer, confidence } => Verdict::Accept(
                accepted_answer(&votes, answer, confidence).unwrap_or_else(|why| instance.illegal(call, why)),
            ),
            policy::Verdict::Fail if votes.answers.is_empty() => Verdict::Fail(Reason::Silent),
            policy::Verdict::Fail => Verdict::Fail(Reason::Divided),
        })
    }

    pub(in crate::hub) fn custom_draw_kind(&mut self, id: TaskId, who: Identity, day: u64) -> Option<Draw> {
        let (task, votes) = self.task_and_votes(id)?;
        // The policy is asked only if the worker may become a voter, and the worker becomes one only if the policy agrees.
        let mut seated = self.state.tasks.get(&id)?.votes.clone();
        let permitted =
            base_policy(self.rules).draw(&mut self.state.book, &mut seated, who, day, &mut self.dice);
        if permitted != Draw::Work {
            return Some(permitted);
        }
        let worker = self.state.worker_record(who, self.rules);
        let instance = self.custom.as_deref_mut()?.trust.as_mut()?;
        let input = (&task, &votes, &worker);
        let call = Call::new("draw", self.state.now, &input);
        match instance.call(call, &mut self.dice, |policy, cx| policy.draw(&task, &votes, &worker, cx)) {
            policy::Draw::Work => {}
            policy::Draw::Replicate(0) => instance.illegal(call, "the number of replicas must be positive"),
            policy::Draw::Replicate(replicas) => seated.need = Some(replicas),
            policy::Draw::SpotCheck => return Some(Draw::SpotCheck),
            policy::Draw::Refuse => return Some(Draw::Refused(DrawRefusal::Quota)),
        }
        self.state.tasks.get_mut(&id)?.votes = seated;
        Some(Draw::Work)
    }

    /// Judges the workers that have answered, like [`Policy::settle`].
    pub(in crate::hub) fn custom_judge_voters(
        &mut self,
        id: TaskId,
        accepted: AcceptedAnswer,
    ) -> Option<Vec<(Identity, Judgement)>> {
        let (task, votes) = self.task_and_votes(id)?;
        let state = &mut *self.state;
        let seats = state.tasks.get(&id)?.votes.seats();
        let before: OrderedMap<Identity, Worker> =
            seats.map(|(who, _)| (who, state.worker_record(who, self.rules))).collect();
        let seats = &mut state.tasks.get_mut(&id)?.votes;
        let judged = base_policy(self.rules).settle(&mut state.book, seats, accepted, &self.rules.comparator);

        let custom = self.custom.as_deref_mut()?;
        let instance = custom.trust.as_mut()?;
        for &(who, judgement) in &judged {
            let Some(worker) = before.get(&who) else { continue };
            let Some(standing) = state.book.change(who).filter(|standing| !standing.blacklisted) else {
                continue;
            };
            let input = (&task, &votes, worker, judgement);
            let call = Call::new("settle", state.now, &input);
            let change = instance
                .call(call, &mut self.dice, |policy, cx| policy.settle(&task, &votes, worker, judgement, cx));
            apply_trust_change(change, standing, self.rules, instance, call);
            if standing.blacklisted {
                // Excluding a worker re-evaluates its tasks, and this task is still being finished. So the exclusion is deferred.
                custom.newly_blacklisted.insert(who);
            }
        }
        Some(judged)
    }

    /// Records the result of a spot-check, like [`Policy::check`]. Returns whether that has blacklisted the worker.
    pub(in crate::hub) fn custom_settle_spot_check(&mut self, who: Identity, is_right: bool) -> Option<bool> {
        let instance = self.custom.as_deref_mut()?.trust.as_mut()?;
        if self.state.book.standing(who).blacklisted {
            return None;
        }
        let worker = self.state.worker_record(who, self.rules);
        let input = (&worker, is_right);
        let call = Call::new("settle_check", self.state.now, &input);
        let change =
            instance.call(call, &mut self.dice, |policy, cx| policy.settle_check(&worker, is_right, cx));
        base_policy(self.rules).check(&mut self.state.book, who, is_right);
        let standing = self.state.book.change(who)?;
        apply_trust_change(change, standing, self.rules, instance, call);
        Some(standing.blacklisted)
    }

    /// Gives no more work to the workers that the policy has blacklisted for their answers. Returns whether there was one.
    pub(in crate::hub) fn apply_blacklistings(&mut self) -> bool {
        let mut has_barred = false;
        while let Some(who) = self.custom.as_mut().and_then(|custom| custom.newly_blacklisted.pop_first()) {
            self.blacklist_worker(who);
            for id in self.state.seats.get(&who).cloned().unwrap_or_default() {
                self.apply_verdict(id);
            }
            has_barred = true;
        }
        has_barred
    }

    /// Offers work to idle workers once the first spot-check is available, because a custom trust policy may have required one.
    pub(in crate::hub) fn offer_work_to_idle_workers(&mut self) {
        if self.custom.as_ref().is_some_and(|custom| custom.trust.is_some()) {
            let idle = self.state.workers.by_most_free_cores().filter(|(who, worker)| {
                let lanes = self
                    .state
                    .queue
                    .queued_lanes()
                    .filter(|(_, lane)| worker.has_capacity_for(&lane.shape.needs));
                lanes.flat_map(|(_, lane)| lane.queue.iter()).any(|(_, id)| !self.state.is_voter(*who, *id))
            });
            let idle: Vec<Identity> = idle.map(|(who, _)| who).collect();
            self.available_workers.extend(idle);
        }
    }
}

fn base_policy(rules: &Rules) -> &Policy {
    rules.trust_policy(Some(Validation::None))
}

/// The answer of this worker with its confidence, or the reason why it cannot be accepted.
fn accepted_answer(votes: &Votes, who: Identity, confidence: Option<f64>) -> Result<AcceptedAnswer, String> {
    let answer = votes.answers.iter().find(|answer| answer.workers.iter().any(|worker| worker.id == who));
    let answer = answer.ok_or_else(|| format!("the votes have no answer of worker {}", who.0))?;
    let confidence = match confidence {
        Some(share) if (0.0..=1.0).contains(&share) => Fixed::of(share),
        Some(other) => return Err(format!("the confidence {other} is not between 0 and 1")),
        None => {
            let all: usize = votes.answers.iter().map(|answer| answer.workers.len()).sum();
            Fixed(Fixed::ONE.0 * answer.workers.len() as u64 / all as u64)
        }
    };
    Ok(AcceptedAnswer { answer: answer.id, confidence })
}

/// Applies the policy's change of trust on top of the default one, for a worker that was not blacklisted before.
fn apply_trust_change(
    change: TrustChange,
    standing: &mut Standing,
    rules: &Rules,
    instance: &Instance<dyn TrustPolicy>,
    call: Call<'_>,
) {
    let (lowest, highest) = rules.trust;
    match change {
        TrustChange::Default => {}
        TrustChange::Blacklist => standing.blacklisted = true,
        TrustChange::Set(trust) if trust >= 0.0 && (lowest..=highest).contains(&Fixed::of(trust)) => {
            standing.trust = Fixed::of(trust);
            standing.blacklisted = false;
        }
        TrustChange::Set(trust) => {
            let bounds = format!("`lowest` = {} and `highest` = {}", lowest.value(), highest.value());
            instance.illegal(call, format_args!("the trust {trust} is not between the parameters {bounds}"))
        }
    }
}
