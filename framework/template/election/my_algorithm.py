"""A leader election. The manual is docs/tutorial/election.md."""

import seedbed


class MyAlgorithm(seedbed.Election):
    """A node that misses the leader takes the lead. Of two leaders, the lower one yields."""

    class Params:
        heartbeat: seedbed.Duration = "50ms"
        timeout_min: seedbed.Duration = "150ms"
        timeout_max: seedbed.Duration = "300ms"

    def on_start(self, cx: seedbed.Context, log: list[object]) -> None:
        self.follow(cx, None)

    def on_timer(self, cx: seedbed.Context, name: str) -> None:
        self.role = "leader"
        cx.broadcast("heartbeat")
        cx.set("timer", self.params.heartbeat)

    def on_message(self, cx: seedbed.Context, sender: int, message: str) -> None:
        if self.role != "leader" or sender > cx.me:
            self.follow(cx, sender)

    def follow(self, cx: seedbed.Context, leader: int | None) -> None:
        self.role = "follower"
        self.leader = leader
        cx.set_within("timer", self.params.timeout_min, self.params.timeout_max)
