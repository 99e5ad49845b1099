"""A node policy with two parameters, for `tune.py`."""

from typing import Annotated

from seedbed import policy


class Blend(policy.NodePolicy):
    """Weighs the speed of a worker against the work that waits there."""

    class Params:
        backlog_weight: Annotated[float, "the cost of a second of waiting work, in seconds of run time"] = 1.0
        copy_cost: Annotated[float, "the cost of each waiting task, in seconds"] = 0.0

    def choose(self, cx: policy.Context, task: policy.Task, workers: list[policy.Worker]) -> policy.Worker:
        def cost(worker: policy.Worker) -> float:
            return float(worker.run_time + self.params.backlog_weight * worker.backlog + self.params.copy_cost * worker.copies)

        return min(workers, key=cost)
