"""Two-phase commit, as Gray and Lamport specify it (TwoPhase.tla). This is `examples/two_phase.rs` in Python."""

import seedbed

MANAGER = 0
PHASES = ("prepared", "committed", "aborted")


class TwoPhase(seedbed.Node):
    """Two-phase commit: node 0 is the transaction manager, and the others are resource managers."""

    consistent = seedbed.Invariant(
        "no node has committed while another one has aborted",
        lambda view: not {"committed", "aborted"} <= {node.phase for node in view},
    )

    def on_start(self, cx: seedbed.Context, log: list[None]) -> None:
        self.phase = "working"
        self.prepared: set[int] = set()
        # A node chooses its next phase by a timer of that name.
        cx.set("aborted", 1)
        if cx.me != MANAGER:
            cx.set("prepared", 0)

    def on_timer(self, cx: seedbed.Context, phase: str) -> None:
        self.enter(cx, phase)
        if cx.me == MANAGER:
            cx.broadcast(phase)
        elif phase == "prepared":
            cx.send(MANAGER, phase)

    def on_message(self, cx: seedbed.Context, sender: int, phase: str) -> None:
        if cx.me != MANAGER:
            self.enter(cx, phase)
        elif self.phase == "working":
            self.prepared.add(sender)
            if len(self.prepared) == cx.nodes - 1:
                cx.set("committed", 0)

    def enter(self, cx: seedbed.Context, phase: str) -> None:
        self.phase = phase
        for timer in PHASES:
            cx.cancel(timer)
