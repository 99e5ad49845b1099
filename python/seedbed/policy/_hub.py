"""The policies of a hub, and their answers. Each replica of the hub has an instance, and repeats the same calls from the log."""

from dataclasses import dataclass
from typing import Literal, TypeAlias

from .._params import Delay
from ._base import Policy
from ._bindings import Answer, Batch, CopyResult, Plan, Task, Votes, Worker, Workflow
from ._context import Context


@dataclass(frozen=True)
class Wait:
    """No worker gets the task now. The hub asks again when one gets room, and at the latest after this positive time.

    Attributes:
        seconds: The longest wait: seconds, a text such as "100ms", or a `timedelta`.
    """

    seconds: Delay


@dataclass(frozen=True)
class Need:
    """The task needs this many more answers, including the pending ones. Zero is legal only while some are pending.

    Attributes:
        count: The number of answers that are still needed.
    """

    count: int


@dataclass(frozen=True)
class Accept:
    """The hub accepts this answer, or the one with this `id`.

    Attributes:
        answer: One of `Votes.answers`, or its `id`.
        confidence: What users are told of its support, from 0 to 1. None stands for its share of the answers.
    """

    answer: Answer | int
    confidence: float | None = None


@dataclass(frozen=True)
class Fail:
    """The attempt fails. The task begins anew if it has retries left."""


@dataclass(frozen=True)
class Replicate:
    """The worker gets the task, and the hub keeps this positive number in `Votes.replicas`, for `verdict` to act on.

    Attributes:
        count: The value for `Votes.replicas`.
    """

    count: int


Verdict: TypeAlias = Need | Accept | Fail
"""What `TrustPolicy.verdict` decides."""
Draw: TypeAlias = Literal["work", "spot-check", "refuse"] | Replicate
"""What `TrustPolicy.draw` gives a worker: the task, a job with a known answer, or nothing."""
TrustChange: TypeAlias = float | Literal["blacklist"] | None
"""A number is the new trust. With None, the parameters `gain`, `loss` and `blacklist` apply, as for built-in policies."""
Judgement: TypeAlias = Literal["confirmed", "unconfirmed", "refuted"]
"""An answer is "unconfirmed" if it is the accepted one, but no other worker has given it."""
Ending: TypeAlias = Literal["validated", "failed", "cancelled"]
"""How a task has ended."""
Search: TypeAlias = Literal["emptiest", "fullest", "random", "sample", "next"]
"""The values of `NodePolicy.search`."""
Overtaking: TypeAlias = Literal["allowed", "never", "backfill"]
"""The values of `QueuePolicy.overtaking`. With "backfill", a task may start if that does not delay the first one in line."""


class HubPolicy(Policy):
    """The methods through which all policies of a hub hear of outcomes. A worker of the type `int` is its `id`."""

    def on_assigned(self, cx: Context, task: Task, worker: int, /) -> None:
        """A worker has got a copy of a task. Spot-checks are not reported."""

    def on_result(self, cx: Context, task: Task, result: CopyResult, /) -> None:
        """A copy has ended. This follows each `on_assigned` once."""

    def on_judged(self, cx: Context, task: Task, worker: int, judgement: Judgement, /) -> None:
        """The hub has compared a worker's answer with the accepted one."""

    def on_finished(self, cx: Context, task: Task, ending: Ending, /) -> None:
        """A task has ended. Answers that arrive later are still judged."""

    def on_worker_joined(self, cx: Context, worker: Worker, /) -> None:
        """A worker has registered, for the first time or again."""

    def on_worker_lost(self, cx: Context, worker: int, /) -> None:
        """The hub has removed a worker that was silent, has left, or has restarted."""


class NodePolicy(HubPolicy):
    """Decides which worker gets a task: `policy.node`.

    Attributes:
        search: Which workers the policy sees if there are more than the parameter `candidates`. With "emptiest" and "fullest", it
            sees all, sorted by their `id`. With "random" and "sample", it sees a uniform sample of that size, and with "next" as
            many after the one that it chose last.
    """

    search: Search = "emptiest"

    def choose(self, cx: Context, task: Task, workers: list[Worker], /) -> Worker | int | Wait:
        """Returns one of `workers`, or its `id`, for the next copy of a task. There is at least one, and each may take it."""
        raise NotImplementedError


class QueuePolicy(HubPolicy):
    """Decides which task is next: `policy.queue`.

    Attributes:
        is_dynamic: Whether the order of waiting tasks can change. If so, the hub renews all their keys before each assignment.
            The time for that grows with the square of the queue's length. A `BatchPolicy` can rank once for many assignments.
        overtaking: Whether a task may start while an earlier one waits for room.
    """

    is_dynamic: bool = False
    overtaking: Overtaking = "allowed"

    def key(self, cx: Context, task: Task, /) -> float | tuple[float, ...]:
        """The key of a task that has become ready. The smallest key is next; of equals, the task that was submitted first."""
        raise NotImplementedError


class WorkflowPolicy(HubPolicy):
    """Decides where the tasks of a workflow run, and in which order: `policy.workflow`.

    Attributes:
        plans_bags: Whether it also plans submissions of several independent tasks.
    """

    plans_bags: bool = False

    def plan(self, cx: Context, workflow: Workflow, /) -> Plan:
        """Plans a workflow that the hub has accepted. Begin with `Plan(workflow)`, and place every task."""
        raise NotImplementedError


class BatchPolicy(HubPolicy):
    """Decides when and where the waiting tasks run, in place of node, queue and workflow policies: `policy.batch`."""

    def schedule(self, cx: Context, batch: Batch, /) -> None:
        """Assigns or starts any of the waiting tasks. The others stay in the queue.

        The hub calls this while tasks wait: after each event that changes the queue or the room of workers, and when the policy
        has asked for it with `batch.wake`.
        """
        raise NotImplementedError


class TrustPolicy(HubPolicy):
    """Decides how many copies of a task to compute, which answer to accept, and how trust changes: `policy.trust`.

    Attributes:
        checks_voters: Whether the voters of a task get spot-checks when no other worker is left for it.
        accepts_majority: Whether the hub waits for pending answers that could make a majority, if no worker is left to replace a
            lost copy.
    """

    checks_voters: bool = False
    accepts_majority: bool = False

    def verdict(self, cx: Context, task: Task, votes: Votes, /) -> Verdict:
        """Evaluates the votes on a task. The hub asks when an attempt begins, and whenever its votes may have changed."""
        raise NotImplementedError

    def draw(self, cx: Context, task: Task, votes: Votes, worker: Worker, /) -> Draw:
        """Decides what a worker gets that has been chosen for a task. Random decisions belong here: `verdict` is repeated."""
        return "work"

    def settle(self, cx: Context, task: Task, votes: Votes, worker: Worker, judgement: Judgement, /) -> TrustChange:
        """Changes the trust in a worker whose answer is judged. The records do not include this judgement yet."""
        return None

    def settle_check(self, cx: Context, worker: Worker, is_right: bool, /) -> TrustChange:
        """Changes the trust in a worker that has answered a spot-check. The record does not include this check yet."""
        return None
