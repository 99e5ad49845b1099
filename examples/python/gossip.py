"""The latest rumour spreads by push-pull gossip.

After Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", 1987. This is `examples/rumour` in Python. It
makes the same random draws, so both have the same events with every seed.
"""

import seedbed


class Gossip(seedbed.Node):
    """The latest rumour spreads by push-pull gossip."""

    class Params:
        pause: seedbed.Duration = "100ms"
        pull: bool = True

    spread_ms = seedbed.Stopwatch("from a command until all live nodes know its rumour", better="lower")
    word_is_kept = seedbed.Check("no node sends a rumour older than its last reply", counted=True)

    def on_start(self, cx: seedbed.Context, log: list[int]) -> None:
        self.latest = max(log, default=0)
        cx.set_within("tick", 0, self.params.pause)

    def on_timer(self, cx: seedbed.Context, name: str) -> None:
        cx.send_now(cx.random.randrange(cx.nodes), self.latest)
        cx.set("tick", self.params.pause)

    def on_message(self, cx: seedbed.Context, sender: int, rumour: int) -> None:
        if rumour < self.latest and self.params.pull:
            cx.send_now(sender, self.latest)
        self.latest = max(self.latest, rumour)

    def on_command(self, cx: seedbed.Context, id: int, rumour: int) -> None:
        self.latest = max(self.latest, rumour)
        cx.persist(self.latest)
        cx.reply(id, self.latest)  # It leaves once the record is on the disk.

    @staticmethod
    def command(turn: seedbed.Turn) -> int:
        return turn.number + 1

    class Probe(seedbed.Probe):
        """Remembers the rumours that still spread, and the last reply of each node."""

        def __init__(self) -> None:
            self.spreading: set[int] = set()
            self.answered: dict[int, int] = {}

        def on_command(self, view: seedbed.View, node: int, id: int, rumour: int) -> None:
            self.spreading.add(rumour)
            Gossip.spread_ms.begin(rumour)

        def on_reply(self, view: seedbed.View, node: int, id: int, rumour: int) -> None:
            self.answered[node] = rumour

        def on_sent(self, view: seedbed.View, sender: int, receiver: int, rumour: int) -> None:
            if sender in self.answered:
                Gossip.word_is_kept.require(rumour >= self.answered[sender], f"n{sender} sends {rumour} again")
            if self.spreading:
                everywhere = min((node.latest for node in view), default=0)
                for known in sorted(told for told in self.spreading if told <= everywhere):
                    self.spreading.remove(known)
                    Gossip.spread_ms.end(known)
