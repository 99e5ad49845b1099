"""A copy of the built-in node policy `least-loaded`."""

from seedbed.policy import Context, NodePolicy, Task, Worker


class LeastLoaded(NodePolicy):
    """The worker with the smallest share of its cores in use."""

    def choose(self, cx: Context, task: Task, workers: list[Worker]) -> Worker:
        return min(workers, key=lambda worker: worker.load)
