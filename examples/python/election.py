"""The election of Raft, with a bug to hunt: a node votes before its vote is on the disk.

After Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014, section 5.2.
"""

from dataclasses import dataclass

import seedbed


@dataclass
class RequestVote:
    term: int


@dataclass
class Vote:
    term: int


@dataclass
class Heartbeat:
    term: int


@dataclass
class Voted:
    """The record of a node's term, and of its vote in that term."""

    term: int
    candidate: int | None


class Election(seedbed.Node):
    """The election of Raft, with a bug to hunt."""

    class Params:
        timeout: seedbed.Duration = "150ms"
        heartbeat: seedbed.Duration = "50ms"
        # Set it to true to mend the bug.
        waits_for_disk: bool = False

    roles = ("follower", "candidate", "leader")
    role: str
    ready_checks = ("one-leader-per-term",)

    elections = seedbed.Counter("elections that candidates have begun")
    one_leader = seedbed.Condition("exactly one node leads", lambda view: sum(node.role == "leader" for node in view) == 1)

    def on_start(self, cx: seedbed.Context, log: list[Voted]) -> None:
        last = log[-1] if log else Voted(term=0, candidate=None)
        self.term, self.voted_for = last.term, last.candidate
        self.votes: set[int] = set()
        self.follow(cx)

    def on_timer(self, cx: seedbed.Context, name: str) -> None:
        if self.role == "leader":
            self.lead(cx)
            return
        self.elections.add()
        self.role, self.votes = "candidate", set()
        self.remember(cx, self.term + 1, cx.me)
        # `send` waits for the disk, so the candidate counts its own vote only when that is safe.
        cx.send(cx.me, Vote(self.term))
        cx.broadcast(RequestVote(self.term))
        self.wait(cx)

    def on_message(self, cx: seedbed.Context, sender: int, message: RequestVote | Vote | Heartbeat) -> None:
        if message.term > self.term:
            self.remember(cx, message.term, None)
            self.follow(cx)
        match message:
            case _ if message.term < self.term:
                pass
            case RequestVote() if self.voted_for in (None, sender):
                self.remember(cx, self.term, sender)
                self.wait(cx)
                # The bug: after a crash, the node may vote for somebody else in the same term.
                send = cx.send if self.params.waits_for_disk else cx.send_now
                send(sender, Vote(self.term))
            case Vote() if self.role == "candidate":
                self.votes.add(sender)
                if len(self.votes) > cx.nodes // 2:
                    self.lead(cx)
            case Heartbeat():
                self.follow(cx)

    def remember(self, cx: seedbed.Context, term: int, candidate: int | None) -> None:
        self.term, self.voted_for = term, candidate
        cx.persist(Voted(term, candidate))

    def follow(self, cx: seedbed.Context) -> None:
        self.role = "follower"
        self.wait(cx)

    def wait(self, cx: seedbed.Context) -> None:
        cx.set_within("timeout", self.params.timeout, 2 * self.params.timeout)

    def lead(self, cx: seedbed.Context) -> None:
        self.role = "leader"
        cx.lead(self.term)
        cx.broadcast(Heartbeat(self.term))
        cx.set("timeout", self.params.heartbeat)
