"""A copy of the built-in workflow policy `heft`."""

from seedbed.policy import Context, Plan, Workflow, WorkflowPolicy


class Heft(WorkflowPolicy):
    """The task with the highest upward rank goes where it ends first."""

    def plan(self, cx: Context, workflow: Workflow) -> Plan:
        plan = Plan(workflow)
        while ready := plan.ready():
            task = max(ready, key=workflow.upward_rank)
            slots = [plan.earliest(task, core) for core in range(len(workflow.cores))]
            plan.place(task, min(slots, key=lambda slot: slot.finish).core)
        return plan
