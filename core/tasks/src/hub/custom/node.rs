//! Calls a custom node policy.

use seedbed_contract::Duration;
use seedbed_contract::policy::Call;

use crate::cluster::hub_node::node;
use crate::hub::state::Alarm;
use crate::hub::{Candidate, NodePolicy, TaskId, Transition};
use crate::policy::{Choice, Worker};
use crate::trust::Identity;

impl Transition<'_> {
    pub(in crate::hub) fn has_custom_node_policy(&self) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.node.is_some())
    }

    pub(in crate::hub) fn is_delayed_by_policy(&self, id: TaskId) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.reconsider_at.contains_key(&id))
    }

    /// The worker that the policy chooses. Returns `None` if there is no candidate, or the task must wait.
    pub(in crate::hub) fn custom_worker_choice(
        &mut self,
        id: TaskId,
        candidates: &mut [Candidate],
    ) -> Option<Identity> {
        let draws = match self.node_policy {
            NodePolicy::Random => 1,
            NodePolicy::PowerOfD => self.rules.hub.choices,
            _ => 0,
        };
        if candidates.is_empty() {
            // Built-in policies draw even without candidates, which shifts later draws. A custom imitation must get the same numbers.
            for _ in 0..draws {
                self.dice.below(0);
            }
            return None;
        }
        // After sorting, the first of equal workers is the one that a built-in policy takes. Random draws need the order of the search.
        if draws == 0 {
            let last =
                if self.node_policy == NodePolicy::RoundRobin { self.state.workers.last } else { None };
            candidates.sort_unstable_by_key(|it| (Some(it.who) <= last, it.who));
        }
        let task = self.state.task_record(id)?;
        let latencies = task.origin.zip(self.rules.topology.latencies.as_ref());
        let record = |it: &Candidate| Worker {
            run_time: it.takes,
            transfer_time: it.transfer,
            latency: latencies
                .map_or(Duration::ZERO, |(origin, all)| all.between(node(origin), node(it.who))),
            ..self.state.worker_record(it.who, self.rules)
        };
        let workers: Vec<Worker> = candidates.iter().map(record).collect();

        let custom = self.custom.as_deref_mut()?;
        let instance = custom.node.as_mut()?;
        let input = (&task, &workers);
        let call = Call::new("choose", self.state.now, &input);
        match instance.call(call, &mut self.dice, |policy, cx| policy.choose(&task, &workers, cx)) {
            Choice::Worker(who) if workers.iter().any(|worker| worker.id == who) => Some(who),
            Choice::Worker(who) => {
                let offered: Vec<u64> = workers.iter().map(|worker| worker.id.0).collect();
                instance
                    .illegal(call, format_args!("worker {} is not among the candidates {offered:?}", who.0))
            }
            Choice::Wait(time) if time.is_zero() => {
                instance.illegal(call, "the time to wait must be positive")
            }
            Choice::Wait(time) => {
                // The delayed task must not reserve any of these workers against later tasks.
                self.refused_pairs.extend(workers.iter().map(|worker| (id, worker.id)));
                self.set_reconsider_alarm(id, time);
                None
            }
        }
    }

    /// Schedules a new offer of a delayed task within `time`. A task has only one such alarm, at the earliest time that was requested.
    fn set_reconsider_alarm(&mut self, id: TaskId, time: Duration) {
        let Some(custom) = &mut self.custom else { return };
        let at = self.state.now + time;
        let known = custom.reconsider_at.entry(id).or_insert_with(|| at);
        self.state.alarms.remove(&(*known, Alarm::Reconsider(id)));
        *known = at.min(*known);
        self.state.alarms.insert((*known, Alarm::Reconsider(id)));
    }

    pub(in crate::hub) fn on_reconsider_alarm(&mut self, id: TaskId) {
        if let Some(custom) = &mut self.custom {
            custom.reconsider_at.remove(&id);
        }
        self.offer_task_again(id);
    }
}
