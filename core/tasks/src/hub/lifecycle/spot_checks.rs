//! Spot-checks: tasks whose answers the hub knows, because it has computed them itself (Sarmenta 2001).
//!
//! The accepted answers of workers are not a substitute. An accepted answer may be wrong, and an honest worker would then fail the check.
//! Also, no answer could be accepted before any worker is credible, and no worker could become credible. So the hub computes an undecided
//! task now and then, one at a time, as a *reference run*. Its answer decides the task, and then serves as a spot-check.

use std::sync::Arc;

use seedbed_contract::Duration;

use crate::hub::Transition;
use crate::hub::dispatch::CoreClaim;
use crate::hub::entry::{CopyId, CopyOutcome, Output, TaskId};
use crate::hub::state::{Alarm, Assignment, CopyState, KnownAnswer, ReferenceRun};
use crate::trust::{AcceptedAnswer, Fixed, Identity, Seat, TaskAnswer};

const KNOWN_ANSWERS_MAX: usize = 32;
/// The number of spot-checks after which the hub computes a new answer, once it knows [`KNOWN_ANSWERS_MAX`] answers.
const CHECKS_PER_REFERENCE: u32 = 32;
const REFERENCE_WORK_MAX: Duration = Duration::from_secs(3600);
/// The maximum number of spot-checks for the voters of a task that no other worker can take.
const TASK_SPOT_CHECKS_MAX: u32 = 256;

impl Transition<'_> {
    /// Starts a reference run of a task on the hub's own node, unless enough answers are known.
    pub(in crate::hub) fn start_reference_run(&mut self, id: TaskId) {
        let (hub, state) = (&self.rules.hub, &mut *self.state);
        let enough =
            state.known_answers.len() >= KNOWN_ANSWERS_MAX && state.checks_since < CHECKS_PER_REFERENCE;
        let Some(task) = state.tasks.get(&id) else { return };
        if enough
            || state.reference_run.is_some()
            || task.checks >= TASK_SPOT_CHECKS_MAX
            || !task.stage.is_ready()
        {
            return;
        }
        if task.spec.work > REFERENCE_WORK_MAX || task.spec.call.is_program() {
            return;
        }
        let (copy, call, work) = (CopyId(state.next_copy), Arc::clone(&task.spec.call), task.spec.work);
        state.next_copy += 1;
        let until = state.now + hub.lease.max(work * u64::from(hub.lease_times));
        state.alarms.insert((until, Alarm::ReferenceRun(copy)));
        let (attempt, needs, data) = (task.attempt, task.spec.needs.clone(), task.spec.input);
        state.reference_run =
            Some(ReferenceRun { copy, task: id, attempt, needs, work, call: Arc::clone(&call), data });
        self.outputs.push(Output::Compute { copy, call, work });
    }

    /// Handles the result of a reference run. It decides the task, if that is open, and then serves as a spot-check.
    pub(in crate::hub) fn on_reference_result(&mut self, copy: CopyId, outcome: &CopyOutcome) {
        let Some(reference_run) =
            self.state.reference_run.take_if(|reference_run| reference_run.copy == copy)
        else {
            return;
        };
        let state = &mut *self.state;
        let ReferenceRun { task: id, attempt, needs, work, call, data, .. } = reference_run;
        let task = state.tasks.get_mut(&id).filter(|task| task.stage.is_ready() && task.attempt == attempt);
        let answer = match outcome {
            CopyOutcome::Answered(answer) if *answer != TaskAnswer::Nothing => answer,
            _ => {
                // A task that the hub cannot compute is not tried again in this attempt.
                if let Some(task) = task {
                    task.checks = TASK_SPOT_CHECKS_MAX;
                    self.maybe_stranded.insert(id);
                }
                return;
            }
        };
        let is_open = task.map(|task| task.votes.record_reference(answer.clone())).is_some();
        state.known_answers.push_back(KnownAnswer {
            task: id,
            needs,
            work,
            call,
            data,
            answer: answer.clone(),
        });
        state.checks_since = 0;
        if state.known_answers.len() > KNOWN_ANSWERS_MAX {
            state.known_answers.pop_front();
        }
        if is_open {
            let cascade =
                self.accept_answer(id, AcceptedAnswer { answer: Identity::HUB, confidence: Fixed::ONE });
            self.run_cascade(cascade);
        }
        if self.state.known_answers.len() == 1 {
            self.offer_work_to_idle_workers();
        }
    }

    /// Gives a worker a spot-check. Returns false if the hub knows none for which the worker has capacity.
    pub(in crate::hub) fn assign_spot_check(&mut self, who: Identity, claim: CoreClaim) -> bool {
        let state = &*self.state;
        let Some(worker) = state.workers.worker(who) else { return false };
        let first = self.dice.below(state.known_answers.len() as u64) as usize;
        let mut known = state.known_answers.iter().skip(first).chain(state.known_answers.iter().take(first));
        let Some(known) = known.find(|known| {
            worker.could_take(&known.needs) && worker.has_capacity_for(&claim.claimed_needs(&known.needs))
        }) else {
            return false;
        };
        let assignment = Assignment {
            task: known.task,
            attempt: 0,
            worker: who,
            needs: claim.claimed_needs(&known.needs),
            work: known.work,
            call: Arc::clone(&known.call),
            data: known.data,
            slot: CopyState::Live,
            right: Some(known.answer.clone()),
        };
        let data = known.data.0;
        self.start_copy(assignment, data, Vec::new());
        self.state.checks_since = self.state.checks_since.saturating_add(1);
        true
    }

    /// Spot-checks the voters of a task, to decide it or expose a wrong answer. Returns whether waiting for checks may still help.
    pub(in crate::hub) fn spot_check_voters(&mut self, id: TaskId) -> bool {
        let Some(task) = self.state.tasks.get(&id) else { return false };
        if !self.can_spot_checks_decide(task) || task.checks >= TASK_SPOT_CHECKS_MAX {
            return false;
        }
        let voters: Vec<Identity> = task.votes.seats().map(|(who, _)| who).collect();
        let is_busy =
            |who: &Identity| self.state.workers.worker(*who).is_some_and(|worker| !worker.copies.is_empty());
        let may_come = voters.iter().any(is_busy);
        self.start_reference_run(id);
        let checked: Vec<bool> = voters.into_iter().map(|who| self.spot_check_voter(id, who)).collect();
        if checked.contains(&true) {
            return true;
        }
        // A pending check is no reason to wait for ever.
        if let Some(task) = self.state.tasks.get_mut(&id) {
            task.checks += 1;
        }
        may_come || self.state.reference_run.is_some()
    }

    /// Gives a voter of a task a spot-check, if one fits and the task has not reached [`TASK_SPOT_CHECKS_MAX`]. Returns whether it did.
    pub(in crate::hub) fn spot_check_voter(&mut self, id: TaskId, who: Identity) -> bool {
        let may = self.state.tasks.get(&id).is_some_and(|task| task.checks < TASK_SPOT_CHECKS_MAX);
        let given = may && self.assign_spot_check(who, CoreClaim::Needed);
        if let Some(task) = self.state.tasks.get_mut(&id) {
            task.checks += u32::from(given);
        }
        given
    }

    pub(in crate::hub) fn on_spot_check_result(
        &mut self,
        worker: Identity,
        right: &TaskAnswer,
        outcome: &CopyOutcome,
    ) {
        let CopyOutcome::Answered(answer) = outcome else { return };
        let is_right = self.rules.comparator.agree(right, answer);
        let is_blacklisted = self.custom_settle_spot_check(worker, is_right).unwrap_or_else(|| {
            self.rules.trust_policy(None).check(&mut self.state.book, worker, is_right);
            !is_right && self.state.book.standing(worker).blacklisted
        });
        if is_blacklisted {
            self.blacklist_worker(worker);
        }
        // The earlier answers of this worker now count more, or no longer count.
        let tasks = self.state.seats.get(&worker).into_iter().flatten().copied();
        let tasks: Vec<TaskId> = tasks.filter(|id| is_blacklisted || self.depends_on_trust(*id)).collect();
        for id in &tasks {
            self.apply_verdict(*id);
        }
        let awaits_checks = |id: &&TaskId| self.state.tasks.get(id).is_some_and(|task| task.checks > 0);
        if let Some(id) = tasks.iter().find(awaits_checks) {
            self.spot_check_voter(*id, worker);
        }
    }

    pub(in crate::hub) fn blacklist_worker(&mut self, worker: Identity) {
        self.state.workers.blacklist(worker);
        self.outputs.push(Output::Blacklisted { worker });
        let line = self.state.workers.worker(worker).map(|worker| worker.line.clone());
        self.clear_worker_queue(worker, &line.unwrap_or_default());
        self.mark_queue_for_review();
    }

    /// Whether a change of trust can decide a task. It cannot before any worker has answered.
    fn depends_on_trust(&self, id: TaskId) -> bool {
        let Some(task) = self.state.tasks.get(&id) else { return false };
        task.checks > 0 || task.votes.seats().any(|(_, seat)| matches!(seat, Seat::Answered { .. }))
    }
}
