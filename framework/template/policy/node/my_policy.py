"""Which worker gets a task. The manual explains this kind of policy in docs/policies/node.md."""

from typing import Annotated

import seedbed
from seedbed import policy


class MyPolicy(policy.NodePolicy):
    """Of a few random workers, takes the one that would finish the task first."""

    class Params:
        choices: Annotated[int, "the number of workers that are compared"] = 4

    predicted_s = seedbed.Samples("the time until the chosen worker should be done")

    def choose(self, cx: policy.Context, task: policy.Task, workers: list[policy.Worker]) -> policy.Worker:
        drawn = cx.random.sample(workers, min(self.params.choices, len(workers)))
        best = min(drawn, key=lambda worker: worker.backlog + worker.run_time)
        self.predicted_s.add(best.backlog + best.run_time)
        return best
