"""A copy of the built-in node policy `least-loaded`."""

from seedbed.policy import Context, NodePolicy, Task, Worker


class LeastLoaded(NodePolicy):
    """The worker with the smallest share of its cores in use, or a random one of several."""

    def choose(self, cx: Context, task: Task, workers: list[Worker]) -> Worker:
        least = min(worker.load for worker in workers)
        best = [worker for worker in workers if worker.load == least]
        return best[cx.dice.below(len(best))] if len(best) > 1 else best[0]
