//! Notifies the custom policies of events, through their `on_*` hooks.

use seedbed_contract::policy::Call;
use seedbed_contract::{Duration, Time};

use super::CustomPolicies;
use crate::hub::{CopyId, TaskId, TaskStage, Transition};
use crate::policy::{CopyResult, Ending, Outcome};
use crate::trust::{Identity, Judgement};

/// Calls a hook of each policy. Their traits have the same hooks, but no common supertrait.
macro_rules! notify_policies {
    ($step:ident, $custom:ident . $hook:ident($($argument:expr),+)) => {{
        let input = ($($argument,)+);
        let call = Call::of_hook(stringify!($hook), $step.state.now, &input);
        if let Some(node) = &mut $custom.node {
            node.call(call, &mut $step.dice, |policy, cx| policy.$hook($($argument,)+ cx));
        }
        if let Some(queue) = &mut $custom.queue {
            queue.call(call, &mut $step.dice, |policy, cx| policy.$hook($($argument,)+ cx));
        }
        if let Some(workflow) = &mut $custom.workflow {
            workflow.call(call, &mut $step.dice, |policy, cx| policy.$hook($($argument,)+ cx));
        }
        if let Some(trust) = &mut $custom.trust {
            trust.call(call, &mut $step.dice, |policy, cx| policy.$hook($($argument,)+ cx));
        }
        if let Some(batch) = &mut $custom.batch {
            batch.call(call, &mut $step.dice, |policy, cx| policy.$hook($($argument,)+ cx));
        }
    }};
}

impl CustomPolicies {
    /// Records when a copy was assigned, from the end and the length of its lease.
    pub(in crate::hub) fn record_lease(&mut self, copy: CopyId, end: Time, length: Duration) {
        self.assigned_at.insert(copy, Time(end.0.saturating_sub(length.as_nanos())));
    }
}

impl Transition<'_> {
    pub(in crate::hub) fn notify_assigned(&mut self, id: TaskId, worker: Identity) {
        let Some(custom) = &mut self.custom else { return };
        let Some(task) = self.state.task_record(id) else { return };
        notify_policies!(self, custom.on_assigned(&task, worker));
        self.mark_keys_stale();
    }

    /// Reports the end of a copy that the hub still knows, unless its lease has ended before.
    pub(in crate::hub) fn notify_result(&mut self, copy: CopyId, outcome: Outcome) {
        let Some(custom) = &mut self.custom else { return };
        let Some(assigned_at) = custom.assigned_at.remove(&copy) else { return };
        let Some(assignment) = self.state.copies.get(&copy) else { return };
        let Some(task) = self.state.task_record(assignment.task) else { return };
        let result = CopyResult::new(assignment.worker, outcome, self.state.now.since(assigned_at));
        notify_policies!(self, custom.on_result(&task, &result));
    }

    pub(in crate::hub) fn notify_revoked(&mut self, id: TaskId) {
        if self.custom.is_some()
            && let Some(task) = self.state.tasks.get(&id)
        {
            for copy in task.copies.clone() {
                self.notify_result(copy, Outcome::Revoked);
            }
        }
    }

    pub(in crate::hub) fn notify_judged(&mut self, id: TaskId, worker: Identity, judgement: Judgement) {
        let Some(custom) = &mut self.custom else { return };
        let Some(task) = self.state.task_record(id) else { return };
        notify_policies!(self, custom.on_judged(&task, worker, judgement));
    }

    pub(in crate::hub) fn notify_finished(&mut self, id: TaskId, stage: TaskStage) {
        let Some(custom) = &mut self.custom else { return };
        let Some(task) = self.state.task_record(id) else { return };
        custom.tuples.remove(id);
        let ending = match stage {
            TaskStage::Validated(_) => Ending::Validated,
            TaskStage::Cancelled => Ending::Cancelled,
            _ => Ending::Failed,
        };
        notify_policies!(self, custom.on_finished(&task, ending));
    }

    pub(in crate::hub) fn notify_worker_joined(&mut self, who: Identity) {
        let Some(custom) = &mut self.custom else { return };
        let worker = self.state.worker_record(who, self.rules);
        notify_policies!(self, custom.on_worker_joined(&worker));
    }

    pub(in crate::hub) fn notify_worker_lost(&mut self, worker: Identity) {
        let Some(custom) = &mut self.custom else { return };
        notify_policies!(self, custom.on_worker_lost(worker));
    }
}
