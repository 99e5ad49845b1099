"""How long a node of Raft waits before it campaigns. The manual explains this kind of policy in docs/policies/timeout.md."""

from seedbed import policy


class MyPolicy(policy.TimeoutPolicy):
    """Priorities: each node has its own slice of the range, so that the lowest one campaigns first."""

    def timeout(self, cx: policy.Context, timer: policy.ElectionTimer) -> tuple[float, float]:
        # After a failed campaign, chance must break the tie.
        if timer.campaigns > 0:
            return timer.timeout_min, timer.timeout_max
        width = (timer.timeout_max - timer.timeout_min) / timer.voters
        start = timer.timeout_min + width * timer.me
        return start, start + width / 2
