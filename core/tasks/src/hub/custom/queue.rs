//! Asks a custom queue policy.

use seedbed_contract::Duration;
use seedbed_contract::policy::Call;

use crate::hub::{Key, Spec, TaskId, Transition};
use crate::policy::Task;

impl Transition<'_> {
    /// The key of a task. Returns `None` if a built-in policy decides.
    pub(in crate::hub) fn custom_key(&mut self, id: TaskId) -> Option<Key> {
        self.custom.as_ref()?.queue.as_ref()?;
        let task = self.state.task_record(id)?;
        self.ask_for_key(&task)
    }

    /// The same for a workflow of `count` tasks from `first` on, which `whole` sums up.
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
        self.ask_for_key(&task)
    }

    fn ask_for_key(&mut self, task: &Task) -> Option<Key> {
        let custom = self.custom.as_deref_mut()?;
        let instance = custom.queue.as_mut()?;
        let call = Call::new("key", self.state.now, task);
        match instance.call(call, &mut self.dice, |policy, cx| policy.key(task, cx)).position() {
            Ok(position) => Some(Key::of(position)),
            Err(why) => instance.illegal(call, why),
        }
    }

    /// Notes that time has passed, or that the policy has heard of an assignment.
    pub(in crate::hub) fn outdate_keys(&mut self) {
        if let Some(custom) = &mut self.custom {
            custom.has_stale_keys = custom.has_dynamic_keys;
        }
    }

    /// Whether the order of the queue is outdated, and matters because a worker has room.
    pub(in crate::hub) fn needs_new_keys(&self) -> bool {
        self.custom.as_ref().is_some_and(|custom| custom.has_stale_keys) && self.state.workers.idle() > 0
    }

    /// Asks for the keys of all queued tasks again.
    pub(in crate::hub) fn renew_keys(&mut self) {
        if let Some(custom) = &mut self.custom {
            custom.has_stale_keys = false;
        }
        let queued: Vec<TaskId> = self.state.queue.tasks().collect();
        for id in queued {
            let Some(key) = self.custom_key(id) else { continue };
            let Some(task) = self.state.tasks.get_mut(&id) else { continue };
            let old = task.key;
            task.key = key.then(old.rank());
            if task.key == old {
                continue;
            }
            // In this order the lane is never empty, so it stays blocked if it was.
            self.state.queue.push(task.lane, task.key, id);
            self.state.queue.remove(task.lane, old, id);
            if self.unassigned.remove(&(old, id)) {
                self.unassigned.insert((task.key, id));
            }
        }
    }
}
