//! Builds the records that custom policies see from the hub's state.

use seedbed_contract::settings::Bytes;

use crate::hub::encoding::tags::is_network_tag;
use crate::hub::{Rules, State, TaskId};
use crate::policy::{Answer, Task, Votes, Worker};
use crate::trust::{self, Identity, Seat};

impl State {
    pub(super) fn task_record(&self, id: TaskId) -> Option<Task> {
        let task = self.tasks.get(&id)?;
        let spec = &task.spec;
        Some(Task {
            id,
            name: spec.name.clone(),
            user: task.user,
            cores: spec.needs.cores,
            ram: spec.needs.ram,
            tags: spec.needs.tags.clone(),
            work: spec.work,
            estimate: self.extras.profiles.get(&id).and_then(|profile| profile.estimate).unwrap_or(spec.work),
            input: spec.input,
            output: spec.output,
            priority: spec.priority,
            submitted: task.submitted,
            deadline: spec.deadline.map(|within| task.submitted + within),
            min_trust: spec.trust.value(),
            overlap: spec.overlap,
            attempt: task.attempt,
            dependents: self.tasks.get(&id.original()).map_or(0, |task| task.dependents.len() as u32),
            job: self.jobs.job_id_of(id),
            origin: self.jobs.origin_of(id).map(Identity::from),
            holders: self.intact_holders_of(id).map(Identity::from).collect(),
        })
    }

    pub(super) fn worker_record(&self, id: Identity, rules: &Rules) -> Worker {
        let standing = self.book.standing(id);
        let history = Worker {
            id,
            trust: standing.trust.value(),
            reputation: standing.reputation().value(),
            valid: standing.valid,
            invalid: standing.invalid,
            lapses: standing.lapses,
            streak: standing.streak,
            passed: standing.passed,
            quota: standing.quota,
            ..Worker::default()
        };
        let Some(worker) = self.workers.worker(id) else { return history };
        let capacity = &worker.capacity;
        let taken_cores = worker.taken_cores();
        // The low half of an identity is its node.
        let tariff = rules.factories.as_ref().and_then(|it| it.tariffs.get(id.0 as u32 as usize));
        let tariff = tariff.copied().unwrap_or_default();
        Worker {
            cores: capacity.cores,
            ram: capacity.ram,
            tags: capacity.tags.iter().filter(|tag| !is_network_tag(tag)).cloned().collect(),
            speed: capacity.speed.value(),
            rate: capacity.rate,
            idle_watts: tariff.idle_watts,
            busy_watts: tariff.busy_watts,
            price: tariff.price,
            free_cores: u64::from(capacity.cores).saturating_sub(taken_cores) as u32,
            taken_cores,
            free_ram: Bytes(worker.free_ram.saturating_sub(worker.line_ram)),
            load: taken_cores as f64 / f64::from(capacity.cores),
            copies: (worker.copies.len() + worker.line.len()) as u32,
            backlog: worker.backlog_time(),
            ..history
        }
    }

    /// The votes of a task as a custom policy sees them. The hub's own answer is left out, because it decides a task without a verdict.
    pub(super) fn votes_record(&self, votes: &trust::Votes, rules: &Rules) -> Votes {
        let mut record = Votes { replicas: votes.need, ..Votes::default() };
        let mut answers = Vec::new();
        for (who, seat) in votes.seats().filter(|(who, _)| *who != Identity::HUB) {
            record.asked += 1;
            match seat {
                _ if self.book.standing(who).blacklisted => {}
                Seat::Asked => record.pending += 1,
                Seat::Lapsed => {}
                Seat::Answered { answer, .. } => answers.push((who, answer)),
            }
        }
        record.answered = answers.len() as u32;
        for group in rules.comparator.groups(&answers) {
            let workers = group.members.iter().map(|who| self.worker_record(*who, rules)).collect();
            record.answers.push(Answer { id: group.centre, workers });
        }
        record
    }
}
