"""The latest rumour spreads by gossip. Replace it by your own protocol."""

from typing import Any

import seedbed


class CLASS(seedbed.Node):
    """The latest rumour spreads by push-pull gossip."""

    class Params:
        """A scenario sets these in [params]."""

        pause: seedbed.Duration = "100ms"
        pull: bool = True

    # Metrics and checks take a line each.
    spread_ms = seedbed.Stopwatch(
        "from the arrival of a rumour at one node until another one knows it, or a newer one", better="lower"
    )
    word_is_kept = seedbed.Check("a node never forgets a rumour that it has acknowledged", counted=True)
    everybody_knows = seedbed.Condition("all nodes know the same rumour", lambda view: len({n.latest for n in view}) == 1)

    def on_start(self, cx: seedbed.Context, log: list[int]) -> None:
        """Begins a life. A crash leaves nothing but the log."""
        self.latest = max(log, default=0)
        cx.set_within("tick", 0, self.params.pause)

    def on_timer(self, cx: seedbed.Context, name: str) -> None:
        self.tell(cx, cx.random.randrange(cx.nodes))
        cx.set("tick", self.params.pause)

    def on_message(self, cx: seedbed.Context, sender: int, message: dict[str, Any]) -> None:
        if message["number"] > self.latest:
            self.learn(cx, message["number"])
        elif message["number"] < self.latest and self.params.pull:
            self.tell(cx, sender)

    def on_command(self, cx: seedbed.Context, id: int, number: int) -> None:
        if number > self.latest:
            # Each duration has a key. One that never ends counts as "at least so long".
            for node in cx.others:
                self.spread_ms.begin((number, node))
            self.learn(cx, number)
        # The reply waits until the record is on the disk. Remove this line, and `seedbed hunt` finds the bug.
        cx.persist(self.latest)
        cx.reply(id, self.latest)

    def learn(self, cx: seedbed.Context, latest: int) -> None:
        for number in range(self.latest + 1, latest + 1):
            self.spread_ms.end((number, cx.me))
        self.latest = latest

    def tell(self, cx: seedbed.Context, node: int) -> None:
        cx.send_now(node, {"type": "rumour", "number": self.latest})

    @staticmethod
    def command(turn: seedbed.Turn) -> int:
        """What the clients of [workload] send: ever newer rumours."""
        return turn.number + 1

    class Probe(seedbed.Probe):
        """Looks on from outside, where it sees all nodes and survives their crashes."""

        def __init__(self) -> None:
            self.acknowledged: dict[int, int] = {}

        def on_reply(self, view: seedbed.View, node: int, id: int, reply: int) -> None:
            self.acknowledged[node] = max(reply, self.acknowledged.get(node, 0))

        def on_sent(self, view: seedbed.View, sender: int, receiver: int, message: dict[str, Any]) -> None:
            if acknowledged := self.acknowledged.get(sender):
                is_kept = message["number"] >= acknowledged
                CLASS.word_is_kept.require(is_kept, f"n{sender} has forgotten the rumour {acknowledged}")
