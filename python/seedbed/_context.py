"""`cx`, through which a node acts, and `view`, through which a probe looks."""

import copy
from collections.abc import Callable, Coroutine, Iterable, Iterator
from random import Random
from typing import Any, ClassVar, Self, TypeVar

from . import _native
from ._dice import DICE, RANDOM, Dice
from ._futures import Call, Collection, Future, Sleep
from ._params import Delay
from ._sync import Operation, Selection
from ._tasks import Task

T = TypeVar("T")


class Context(_native.Context):
    """All that a handler may use besides its node and its input: clocks, random draws and effects.

    Effects are carried out after the step, in their order. A duration is a number of seconds, a text such as "100ms", or a
    `timedelta`. A task may keep its `cx` for the whole life of its node.

    Attributes:
        dice: The random draws that a protocol in Rust has.
        random: The same draws with the methods of the module `random`.
    """

    __slots__ = ()

    dice: ClassVar[Dice] = DICE
    random: ClassVar[Random] = RANDOM

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> Task[T]:
        """Starts a task in this step. An exception that nobody awaits fails the run, and a crash drops the task."""
        if not isinstance(coroutine, Coroutine):
            raise TypeError(f"`cx.spawn` takes what the call of an `async def` returns, and got a {type(coroutine).__name__}")
        return Task(self._tasks, coroutine)

    def sleep(self, duration: Delay) -> Future[None]:
        """Awaiting this takes that duration by the node's clock."""
        return Sleep(duration)

    def call(self, to: int, message: object, timeout: Delay | None, *, size: int | None = None) -> Future[Any]:
        """Sends a message at once. Awaiting this gives the result of the receiver's `on_message`, or raises `TimeoutError`.

        Simulated bandwidths use `size` if it is given. The receiver gives its answer a size with `seedbed.Answer`.
        """
        return Call(to, message, timeout, size)

    def quorum(
        self,
        nodes: Iterable[int],
        message: object,
        need: int,
        timeout: Delay | None,
        accept: Callable[[Any], object] | None = None,
        *,
        size: int | None = None,
    ) -> Future[dict[int, Any]]:
        """Calls all these nodes. Awaiting this gives the first `need` answers that `accept` likes, by node.

        It raises `TooFewAnswers`, which is a `TimeoutError`, after `timeout`, or as soon as too many answers are not accepted.
        """
        calls: dict[int, Future[Any]] = {node: Call(node, message, None, size) for node in dict.fromkeys(nodes)}
        return Collection(calls, need, timeout, accept, owned=calls.values())

    def wait(
        self, futures: Iterable[Future[T] | Coroutine[Any, Any, T]], need: int | None = None, timeout: Delay | None = None
    ) -> Future[dict[int, T]]:
        """Awaiting this gives the first `need` results of any calls, tasks or futures, by their positions. Default: all.

        A call that times out does not count. It raises `TooFewAnswers` after `timeout`, or as soon as too few are left.
        """
        awaited: dict[int, Future[T]] = {}
        owned = []
        for position, given in enumerate(futures):
            awaited[position] = Task(self._tasks, given) if isinstance(given, Coroutine) else given
            # If it were left running, it would take a lock or an item that nobody gets.
            if isinstance(given, Operation):
                owned.append(awaited[position])
        kind = Selection if owned else Collection
        return kind(awaited, len(awaited) if need is None else need, timeout, None, owned)

    def __deepcopy__(self, memo: dict[int, object]) -> Self:
        return self


# It holds nothing, so all nodes have the same one.
CX = Context()


class View(_native.View):
    """All nodes at the present moment. `view[3]` is the object of node 3, or None if that is down.

    Iterating over the view gives the objects of the nodes that are up.

    Attributes:
        params: The values of `[params]`.
        probe: The probe of this run.
    """

    __slots__ = ("params", "probe")

    params: Any
    probe: Any

    def __iter__(self) -> Iterator[Any]:
        return iter(self.up.values())

    def __contains__(self, node: object) -> bool:
        """Whether the node with this number, or with this object, is up."""
        return node in (self.up if isinstance(node, int) else self.up.values())

    def __len__(self) -> int:
        """The number of nodes that are up."""
        return len(self.up)

    def __deepcopy__(self, memo: dict[int, object]) -> Self:
        return self

    def _copy(self) -> "View":
        """The view for a copy of the world."""
        view = View()
        view.params, view.probe = self.params, copy.deepcopy(self.probe)
        return view
