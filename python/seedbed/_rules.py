"""Rules for single steps."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from ._context import CX
from ._metrics import Check, verdict
from ._node import Node

# A violation shows so many characters of the step.
_SHOWN_MAX = 1000


class Step(NamedTuple):
    """One step of one node, as a `StepRule` sees it. Change nothing but `memory`.

    Attributes:
        me: The number of the node.
        nodes: The number of nodes.
        now: Its steady clock, in seconds.
        before: A copy of the node before the step. At a start, it has only the attributes of its class and of `__init__`.
        after: The node now.
        memory: What this rule remembers of this life of the node.
        sent: The receiver and the message of each send.
        persisted: The records that the step writes.
        timers: The names of the timers that it sets, without their keys.
        is_start: Whether a life begins.
        sender: The sender, if the node gets a message.
        message: That message.
        timer: The name of the timer, if one fires.
        command: The command, if the node gets one.
    """

    me: int
    nodes: int
    now: float
    before: Any
    after: Any
    memory: dict[Any, Any]
    sent: Sequence[tuple[int, Any]]
    persisted: Sequence[Any]
    timers: Sequence[str]
    is_start: bool = False
    sender: int | None = None
    message: Any = None
    timer: str | None = None
    command: Any = None


class StepRule(Check):
    """A check of each step of each node of its class. A deployed node skips it."""

    def __init__(self, about: str, allows: Callable[[Step], object]) -> None:
        """Declares a rule in the body of a class. It has the name of its attribute, with `-` instead of `_`.

        Args:
            about: What must be true, for reports.
            allows: Gets a `Step`, and returns whether that keeps the rule.
        """
        super().__init__(about, counted=True)
        self.allows = allows


class Referee:
    """Applies the rules to one life of one node."""

    def __init__(self, rules: Sequence[StepRule], node: Node, snapshot: Callable[[Node], Node]) -> None:
        self._memories: dict[StepRule, dict[Any, Any]] = {rule: {} for rule in rules}
        self._node = node
        self._snapshot = snapshot
        self._before = snapshot(node)

    def judge(self, events: Mapping[str, Any]) -> None:
        """`events` has the input and the effects of the step that has just ended."""
        for rule, memory in self._memories.items():
            allows = rule.allows(Step(CX.me, CX.nodes, CX.now, self._before, self._node, memory, **events))
            if allows is None:
                raise TypeError(f"the function of `{rule.name}` has returned None: it must return True or False")
            if verdict(allows, f"the function of `{rule.name}`"):
                rule.require(True)
            else:
                shown = ", ".join(f"{name}={value!r}" for name, value in events.items())
                rule.require(False, f'a step breaks the rule "{rule.about}": {shown[:_SHOWN_MAX]}')
        self._before = self._snapshot(self._node)
