"""The policy of set reconciliation."""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from ._base import Policy
from ._context import Context


class Turn(NamedTuple):
    """What one side of a session knows.

    Attributes:
        number: Counts the turns of both sides, from 0. Turn 0 has no message.
        is_last: Whether the peer's offer was its last one. The answer then has no message.
        salt: A random number of 64 bits that both sides know, and that is new in each session.
        message: The peer's message.
        memory: The `memory` of this side's previous offer in this session.
        entries: A hash of 64 bits for each version of a document that this side has, in ascending order.
    """

    number: int = 0
    is_last: bool = False
    salt: int = 0
    message: bytes = b""
    memory: bytes = b""
    entries: Sequence[int] = ()


class Offer(NamedTuple):
    """What one side does in its turn.

    Attributes:
        message: The message for the peer, of less than 2 MB.
        give: Those of this side's entries whose documents the replica should send.
        is_last: Whether the session ends with the peer's next turn.
        memory: Anything that this side needs in its next turn. It is not sent.
    """

    message: bytes = b""
    give: Collection[int] = ()
    is_last: bool = False
    memory: bytes = b""


class ReconcilePolicy(Policy):
    """Decides how two replicas of `documents` find their differences: `policy.reconcile`. It runs only in the simulator.

    A session first compares fingerprints. If the sets differ, the two sides take turns until one makes its last offer.
    """

    def reconcile(self, cx: Context, turn: Turn, /) -> Offer:
        """Answers the peer's message, and names entries that the peer lacks."""
        raise NotImplementedError
