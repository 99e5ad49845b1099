"""Your own policy for one decision of a built-in system, such as which worker gets a task.

Derive from the class of that decision, and name yours in a scenario as `policy.node = "mine.py:Mine"`. `create` and `Context`
serve unit tests. The manual is `docs/policies/python.md` in Seedbed's repository.
"""

from ._base import Policy
from ._bindings import (
    Answer,
    Chunk,
    CopyResult,
    Item,
    Peer,
    Plan,
    Round,
    Server,
    Session,
    Slot,
    Task,
    Usage,
    Votes,
    Worker,
    Workflow,
)
from ._context import Context
from ._hub import (
    Accept,
    Draw,
    Ending,
    Fail,
    Judgement,
    Need,
    NodePolicy,
    Overtaking,
    QueuePolicy,
    Replicate,
    Search,
    TrustChange,
    TrustPolicy,
    Verdict,
    Wait,
    WorkflowPolicy,
)
from ._stores import EvictionPolicy, PeerPolicy, PlacementPolicy
from ._testing import create

__all__ = [
    "Accept",
    "Answer",
    "Chunk",
    "Context",
    "CopyResult",
    "Draw",
    "Ending",
    "EvictionPolicy",
    "Fail",
    "Item",
    "Judgement",
    "Need",
    "NodePolicy",
    "Overtaking",
    "Peer",
    "PeerPolicy",
    "PlacementPolicy",
    "Plan",
    "Policy",
    "QueuePolicy",
    "Replicate",
    "Round",
    "Search",
    "Server",
    "Session",
    "Slot",
    "Task",
    "TrustChange",
    "TrustPolicy",
    "Usage",
    "Verdict",
    "Votes",
    "Wait",
    "Worker",
    "Workflow",
    "WorkflowPolicy",
    "create",
]
