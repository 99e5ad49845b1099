"""A hub that gives each task to several workers, weighs their answers by trust, and learns whom to trust.

In the manner of DistriCloud (Alexandru Dragos, "Components for a Decentralized Cloud"), whose constants these are. Unlike that
system, this hub assigns a task as soon as it comes, and tries again at once. The built-in protocol `districloud` is the
faithful one.
"""

from collections import defaultdict
from typing import Any, Literal

import seedbed

HUB = 0
TRUST_AT_START, TRUST_MIN, TRUST_MAX = 5.0, 1.0, 10.0
REWARD, PENALTY = 0.1, 0.2
# An answer is accepted if its workers have this share of the trust of all who have answered.
THRESHOLD = 0.6


def solve(task: int) -> int:
    return task * task


class Scheduler(seedbed.Node):
    """A hub that learns which workers it can trust."""

    class Params:
        policy: Literal["trusted", "random"] = "trusted"
        # The number of workers that run each task.
        overlap: int = 3
        attempts: int = 3
        deadline: seedbed.Duration = "3s"
        work: seedbed.RandomDuration = {"distribution": "exponential", "mean": "300ms"}
        # The share of its tasks that a worker answers wrongly. The scenario sets it for a class of nodes.
        cheats: seedbed.Probability = 0.0

    roles = ("hub", "worker")

    wrong_share = seedbed.Number("share of the accepted answers that are wrong")
    assignments = seedbed.Counter("tasks that the hub has given to workers")

    def on_start(self, cx: seedbed.Context, log: list[None]) -> None:
        self.role = "hub" if cx.me == HUB else "worker"
        self.trust = dict.fromkeys(cx.others, TRUST_AT_START) if cx.me == HUB else {}

    async def on_command(self, cx: seedbed.Context, id: int, task: int) -> None:
        """The hub gets a task."""
        for _ in range(self.params.attempts):
            workers = self.choose(cx)
            self.assignments.add(len(workers))
            try:
                answers = await cx.quorum(workers, {"type": "task", "input": task}, len(workers), self.params.deadline)
            except seedbed.TooFewAnswers as late:
                answers = late.answers
            accepted = self.validate(answers) if len(answers) > len(workers) // 2 else None
            if accepted is not None:
                cx.reply(id, accepted)
                return
        cx.refuse(id, "the workers do not agree")

    async def on_message(self, cx: seedbed.Context, sender: int, message: dict[str, Any]) -> int:
        """A worker gets a task. All who cheat give the same wrong answer."""
        await cx.sleep(cx.dice.draw(self.params.work))
        return solve(message["input"]) + cx.dice.chance(self.params.cheats)

    def choose(self, cx: seedbed.Context) -> list[int]:
        candidates = list(self.trust)
        trusted = [worker for worker in candidates if self.trust[worker] >= TRUST_AT_START]
        if self.params.policy == "trusted" and len(trusted) >= self.params.overlap:
            candidates = trusted
        return cx.random.sample(candidates, min(self.params.overlap, len(candidates)))

    def validate(self, answers: dict[int, int]) -> int | None:
        """Returns the answer that has enough trust behind it, and then changes the trust of all who have answered."""
        weights: dict[int, float] = defaultdict(float)
        for worker, answer in answers.items():
            weights[answer] += self.trust[worker]
        best = max(weights, key=lambda answer: weights[answer])
        if weights[best] < THRESHOLD * sum(weights.values()):
            return None
        for worker, answer in answers.items():
            change = REWARD if answer == best else -PENALTY
            self.trust[worker] = min(max(self.trust[worker] + change, TRUST_MIN), TRUST_MAX)
        return best

    @staticmethod
    def command(turn: seedbed.Turn) -> int:
        return turn.number

    class Probe(seedbed.Probe):
        """Unlike the hub, it knows the right answers."""

        def __init__(self) -> None:
            self.tasks: dict[int, int] = {}
            self.accepted = self.wrong = 0

        def on_command(self, view: seedbed.View, node: int, id: int, task: int) -> None:
            self.tasks[id] = task

        def on_reply(self, view: seedbed.View, node: int, id: int, answer: int) -> None:
            self.accepted += 1
            self.wrong += answer != solve(self.tasks.pop(id))
            Scheduler.wrong_share.set(self.wrong / self.accepted)
