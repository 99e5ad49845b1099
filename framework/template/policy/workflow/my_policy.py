"""The plan of a workflow. The manual explains this kind of policy in docs/policies/workflow.md."""

from typing import Annotated

import seedbed
from seedbed import policy


class MyPolicy(policy.WorkflowPolicy):
    """Finds the best core for each ready task, and places the task that finishes last there, or first."""

    class Params:
        longest_first: Annotated[bool, "max-min if true, and min-min otherwise"] = True

    predicted_s = seedbed.Samples("the makespan of each plan")

    def plan(self, cx: policy.Context, workflow: policy.Workflow) -> policy.Plan:
        plan = policy.Plan(workflow)

        def best_slot(task: int) -> policy.Slot:
            return min((plan.earliest(task, core) for core in range(len(workflow.cores))), key=lambda slot: slot.finish)

        while ready := plan.ready():
            by_finish = sorted(ready, key=lambda task: best_slot(task).finish)
            task = by_finish[-1] if self.params.longest_first else by_finish[0]
            plan.place(task, best_slot(task).core)
        self.predicted_s.add(plan.makespan())
        return plan
