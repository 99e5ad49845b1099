"""A copy of the built-in queue policy `easy`."""

from seedbed.policy import Context, QueuePolicy, Task


class Easy(QueuePolicy):
    """First come, first served, with backfilling."""

    overtaking = "backfill"

    def key(self, cx: Context, task: Task) -> float:
        return task.submitted
