"""`async def` for nodes. A task is a coroutine that the steps of its node resume: there is no event loop and no thread.

`node.rs` calls `adopt` and `serve`, and `tasks.rs` the methods of `Tasks`.
"""

from collections import deque
from collections.abc import Coroutine, Generator
from types import CoroutineType
from typing import Any, TypeVar, final

from . import _native
from ._futures import Cancelled, Future, Timed, checked_size

T = TypeVar("T")

USE_CX = (
    "a node has no event loop of asyncio: use `cx.sleep`, `cx.call`, `cx.wait`, `cx.spawn`, "
    "and `Future`, `Lock`, `Event` and `Queue` of `seedbed`"
)

_cx = _native.Context()


class _NoAnswer:
    def __repr__(self) -> str:
        return "seedbed.NO_ANSWER"

    def __reduce__(self) -> str:
        return "NO_ANSWER"


NO_ANSWER = _NoAnswer()
"""If `on_message` returns this, the caller gets no answer."""


@final
class Answer:
    """If `on_message` returns this, the caller gets `value`, and simulated bandwidths count `size` bytes for it.

    Attributes:
        size: The bytes that it takes on a simulated link.
        value: What the caller gets.
    """

    __slots__ = ("size", "value")

    def __init__(self, value: object, *, size: int) -> None:
        # The answer is sent after its handler has returned, so only an error from here names the user's line.
        self.size = checked_size(size)
        self.value = value


class Task(Future[T]):
    """A coroutine that `cx.spawn` has started. Awaiting it gives its result."""

    __slots__ = ("_awaited", "_call", "_caller", "_coroutine", "_tasks", "_to_throw")

    _call: int

    def __init__(self, tasks: "Tasks", coroutine: Coroutine[Any, Any, T]) -> None:
        self._is_done = False
        self._error = None
        self._waiters = []
        self._tasks = tasks
        self._coroutine = coroutine
        self._awaited: Future[Any] | None = None
        self._to_throw: BaseException | None = None
        # The node that gets the result as the answer to `_call`. Nobody can await such a task.
        self._caller: int | None = None
        tasks.living[self] = None
        tasks.ready.append(self)

    def cancel(self) -> None:
        """Raises `Cancelled` in the task where it waits, later in this step. Does nothing if it is done."""
        if self._is_done:
            return
        self._to_throw = Cancelled()
        awaited = self._awaited
        if awaited is not None:
            awaited._waiters.remove(self)
            if isinstance(awaited, Timed) and not awaited._waiters:
                awaited.cancel()
            self._wake()

    def _wake(self) -> None:
        self._awaited = None
        self._tasks.ready.append(self)

    def _resume(self) -> None:
        """Runs the coroutine until it waits or ends."""
        error = self._to_throw
        self._to_throw = self._awaited = None
        try:
            awaited = self._coroutine.send(None) if error is None else self._coroutine.throw(error)
        except StopIteration as stop:
            if self._caller is None:
                self.set_result(stop.value)
            else:
                _answer(self._caller, self._call, stop.value)
        except Cancelled as cancelled:
            self.set_exception(cancelled)
        except Exception as raised:
            if not self._waiters:
                raise
            self.set_exception(raised)
        else:
            if isinstance(awaited, Future):
                self._awaited = awaited
                awaited._waiters.append(self)
                if self._to_throw is not None:
                    # The task has cancelled itself.
                    self.cancel()
            else:
                self._to_throw = RuntimeError(USE_CX)
                self._wake()
            return
        del self._tasks.living[self]


class _Command(Task[object]):
    """The task of `on_command`."""

    __slots__ = ()

    def set_result(self, result: object) -> None:
        _check_result_of_command(result)
        super().set_result(result)


class Tasks:
    """The tasks of one life of one node."""

    __slots__ = ("living", "ready")

    def __init__(self) -> None:
        self.ready: deque[Task[Any]] = deque()
        # In the order of their starts.
        self.living: dict[Task[Any], None] = {}

    def run_ready(self) -> None:
        """Ends each step. Those who know that a task is ready call it themselves, which is faster than a call from Rust."""
        ready = self.ready
        while ready:
            ready.popleft()._resume()

    def close(self) -> None:
        """Ends the life. `cx` raises outside a step, so no `finally` block has an effect."""
        for task in self.living:
            try:
                task._coroutine.close()
            except BaseException:
                continue


def adopt(handler: str, result: object) -> None:
    """Takes what a handler has returned, unless that is None."""
    # The check for an abstract class is slow.
    if type(result) is CoroutineType or isinstance(result, Coroutine):
        tasks = _cx._tasks
        (_Command if handler == "on_command" else Task)(tasks, result)
        tasks.run_ready()
    elif isinstance(result, Generator):
        raise TypeError(f"`{handler}` is a generator: instead of `yield`, write `async def` and `await cx.sleep(...)`")
    elif handler == "on_command":
        _check_result_of_command(result)


def _check_result_of_command(result: object) -> None:
    if result is not None:
        raise TypeError("`on_command` has returned a value: answer a client with `cx.reply(id, value)`")


def serve(node: Any, cx: object, sender: int, call: int, message: object) -> None:
    """Lets a node handle a call, and sends the result of its handler back."""
    result = node.on_message(cx, sender, message)
    if type(result) is CoroutineType or isinstance(result, Coroutine):
        tasks = _cx._tasks
        task = Task(tasks, result)
        task._caller = sender
        task._call = call
        tasks.run_ready()
    else:
        _answer(sender, call, result)


def _answer(caller: int, call: int, result: object) -> None:
    if type(result) is Answer:
        _cx._send_answer(caller, result.value, call, result.size)
    elif result is not NO_ANSWER:
        _cx._send_answer(caller, result, call, None)
