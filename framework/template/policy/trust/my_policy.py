"""How many copies to compute, and which answer to accept. The manual explains this kind of policy in docs/policies/trust.md."""

from typing import Annotated

import seedbed
from seedbed import policy


class MyPolicy(policy.TrustPolicy):
    """Asks for two matching answers, unless the worker has passed its probation."""

    class Params:
        probation: Annotated[int, "the confirmed answers in a row after which a worker is trusted"] = 5
        audits: Annotated[seedbed.Probability, "the share of a trusted worker's tasks that are checked"] = 0.1

    audited = seedbed.Counter("tasks of trusted workers that were checked")

    def draw(self, cx: policy.Context, task: policy.Task, votes: policy.Votes, worker: policy.Worker) -> policy.Draw:
        if votes.replicas is not None:
            return "work"
        if worker.streak < self.params.probation:
            return policy.Replicate(2)
        if cx.dice.chance(self.params.audits):
            self.audited.add(1)
            return policy.Replicate(2)
        return "work"

    def verdict(self, cx: policy.Context, task: policy.Task, votes: policy.Votes) -> policy.Accept | policy.Need:
        matching = len(votes.answers[0].workers) if votes.answers else 0
        missing = (votes.replicas or 1) - matching
        return policy.Need(missing) if missing > 0 else policy.Accept(votes.answers[0])
