"""Which task is next. The manual explains this kind of policy in docs/policies/queue.md."""

from typing import Annotated

import seedbed
from seedbed import policy


class MyPolicy(policy.QueuePolicy):
    """Prefers short tasks, but lets no long one starve."""

    class Params:
        weight: Annotated[float, "the seconds of waiting that make up for one second of work"] = 5.0

    handicap_s = seedbed.Samples("for how long later tasks may overtake a task")

    def key(self, cx: policy.Context, task: policy.Task) -> float:
        handicap: float = self.params.weight * task.estimate
        self.handicap_s.add(handicap)
        return task.submitted + handicap
