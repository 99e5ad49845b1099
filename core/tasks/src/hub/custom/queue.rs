//! Calls a custom queue policy.

use seedbed_contract::Duration;
use seedbed_contract::policy::Call;

use super::tuple_keys::POSITION_MAX;
use crate::hub::{Binding, Key, Spec, TaskId, Transition};
use crate::policy::{KeyForm, Task, Tuple};

const MIXED_KEYS_ERROR: &str = "some keys are tuples, and others finite single numbers";
const COARSE_KEYS_WARNING: &str = "keys of the queue policy are so small that rounding them to nine decimals can change their order: \
                           scale them up, or return tuples, which are exact";

impl Transition<'_> {
    pub(in crate::hub) fn has_custom_queue(&self) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.queue.is_some())
    }

    pub(in crate::hub) fn has_dynamic_keys(&self) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.has_dynamic_keys)
    }

    /// The key that the custom queue policy gives a task. Returns `None` if a built-in policy decides.
    pub(in crate::hub) fn custom_key(&mut self, id: TaskId) -> Option<Key> {
        self.custom.as_ref()?.queue.as_ref()?;
        let task = self.state.task_record(id)?;
        self.call_key_policy(&task, 1)
    }

    /// The custom queue policy's key for a workflow of `count` tasks from `first` on. `whole` describes the workflow as one task.
    pub(in crate::hub) fn custom_workflow_key(
        &mut self,
        first: TaskId,
        count: usize,
        whole: &Spec,
    ) -> Option<Key> {
        self.custom.as_ref()?.queue.as_ref()?;
        let tasks = (first.0..).take(count).filter_map(|id| self.state.task_record(TaskId(id)));
        let task = Task {
            priority: whole.priority,
            deadline: whole.deadline.map(|within| self.state.now + within),
            work: whole.work,
            estimate: tasks.fold(Duration::ZERO, |sum, task| sum + task.estimate),
            ..self.state.task_record(first)?
        };
        self.call_key_policy(&task, count)
    }

    /// Calls the policy for the common key of `count` tasks from `task` on.
    fn call_key_policy(&mut self, task: &Task, count: usize) -> Option<Key> {
        let custom = self.custom.as_deref_mut()?;
        let instance = custom.queue.as_mut()?;
        let call = Call::new("key", self.state.now, task);
        let position = match instance.call(call, &mut self.dice, |policy, cx| policy.key(task, cx)).0 {
            KeyForm::Illegal(why) => instance.illegal(call, why),
            KeyForm::First => i128::MIN,
            KeyForm::Last => i128::MAX,
            KeyForm::Number { .. } if !custom.tuples.is_empty() => instance.illegal(call, MIXED_KEYS_ERROR),
            KeyForm::Number { billionths, is_coarse } => {
                // A single key can be near zero by chance.
                if is_coarse && custom.was_key_coarse {
                    custom.usage.warnings.insert(COARSE_KEYS_WARNING);
                }
                custom.was_key_coarse = is_coarse;
                billionths
            }
            KeyForm::Tuple(tuple) => {
                let is_finite = |(key, _): &(Key, TaskId)| key.policy_part().abs() < POSITION_MAX;
                if custom.tuples.is_empty()
                    && self
                        .state
                        .queue
                        .queued_lanes()
                        .any(|(_, lane)| lane.queue.first().is_some_and(is_finite))
                {
                    instance.illegal(call, MIXED_KEYS_ERROR);
                }
                return self.key_of_tuple(&tuple, task.id, count);
            }
        };
        // A dynamic key may have been a tuple before it became infinite.
        custom.tuples.remove(task.id);
        Some(Key::of(position))
    }

    /// Records the tuple key that `count` tasks from `first` on share, and returns the integer queue key that stands for it.
    fn key_of_tuple(&mut self, tuple: &Tuple, first: TaskId, count: usize) -> Option<Key> {
        loop {
            let custom = self.custom.as_deref_mut()?;
            if let Some(position) = custom.tuples.position_for(tuple) {
                for id in (first.0..).take(count) {
                    custom.tuples.insert(TaskId(id), tuple, position);
                }
                return Some(Key::of(position));
            }
            // A pass through the queue remembers the key that it has reached, so it must begin anew.
            custom.has_stale_keys = true;
            for (id, position) in custom.tuples.renumber() {
                self.change_key(id, Key::of(position));
            }
        }
    }

    /// Marks the keys of a dynamic policy as stale, because time has passed or the policy was notified of an assignment.
    pub(in crate::hub) fn mark_keys_stale(&mut self) {
        if let Some(custom) = &mut self.custom {
            custom.has_stale_keys |= custom.has_dynamic_keys;
        }
    }

    /// Whether the order of the queue is outdated, and matters because a worker has a free core.
    pub(in crate::hub) fn needs_new_keys(&self) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.has_stale_keys)
            && self.state.workers.available_count() > 0
    }

    /// Asks a dynamic policy for the keys of all queued tasks again.
    pub(in crate::hub) fn renew_keys(&mut self) {
        if self.has_dynamic_keys() {
            let queued: Vec<TaskId> = self.state.queue.tasks().collect();
            for id in queued {
                if let Some(key) = self.custom_key(id) {
                    self.change_key(id, key);
                }
            }
        }
        if let Some(custom) = &mut self.custom {
            custom.has_stale_keys = false;
        }
    }

    /// Changes a task's key, and reorders the queues in which it waits. The task keeps its rank within its workflow.
    fn change_key(&mut self, id: TaskId, key: Key) {
        let state = &mut *self.state;
        let Some(task) = state.tasks.get_mut(&id) else { return };
        let old = task.key;
        task.key = key.with_rank(old.rank());
        if task.key == old {
            return;
        }
        if task.needs_workers {
            // In this order the sub-queue is never empty, so it stays blocked if it was.
            state.queue.push(task.lane, task.key, id);
            state.queue.remove(task.lane, old, id);
        }
        if self.unassigned.remove(&(old, id)) {
            self.unassigned.insert((task.key, id));
        }
        // With push binding, the queues of workers have the order of arrival.
        if self.rules.hub.binding == Binding::Late {
            for (who, place) in task.bound.iter_mut().filter(|(_, place)| !place.is_uploading()) {
                state.workers.dequeue_at(*who, (*place, id), &task.spec);
                state.workers.enqueue_at(*who, (task.key, id), &task.spec);
                *place = task.key;
            }
        }
    }
}
