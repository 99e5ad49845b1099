"""A copy of the built-in trust policy `credibility`, with its blacklist."""

import math

from seedbed.policy import Accept, Context, Draw, Need, Task, TrustPolicy, Votes, Worker

PRIOR = 0.2  # the assumed share of saboteurs
CONFIDENCE = 0.99


class Credibility(TrustPolicy):
    """Sarmenta's rule: the first answer that is probably right, given the spot-checks that its workers have passed."""

    checks_voters = True

    def draw(self, cx: Context, task: Task, votes: Votes, worker: Worker) -> Draw:
        return "spot-check" if cx.dice.chance(0.1) else "work"

    def verdict(self, cx: Context, task: Task, votes: Votes) -> Accept | Need:
        odds = [math.prod(1 / doubt(worker) - 1 for worker in answer.workers) for answer in votes.answers]
        confidence = max(odds, default=0) / (1 + sum(odds))
        return Accept(votes.answers[odds.index(max(odds))], confidence) if confidence >= CONFIDENCE else Need(1)


def doubt(worker: Worker) -> float:
    """The probability that an answer of this worker is wrong."""
    return min(PRIOR, PRIOR / (1 - PRIOR) / math.e / worker.passed) if worker.passed else PRIOR
