"""Phold: each node has one message at first, and sends each message that it gets on to a random node."""

from typing import Any

import seedbed


class Phold(seedbed.Node):
    """Each message is forwarded to a random node."""

    def on_start(self, cx: seedbed.Context, log: list[None]) -> None:
        self.seen, self.nodes = 0, cx.nodes
        cx.send(cx.me, {"type": "token", "hops": 0})

    def on_message(self, cx: seedbed.Context, sender: int, message: dict[str, Any]) -> None:
        self.seen += 1
        cx.send(cx.random.randrange(self.nodes), {"type": "token", "hops": message["hops"] + 1})


class Idle(seedbed.Node):
    """A node with one attribute, which waits for a timer."""

    def on_start(self, cx: seedbed.Context, log: list[None]) -> None:
        self.seen = 0
        cx.set("tick", 3600)
