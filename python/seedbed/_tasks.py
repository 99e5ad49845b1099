"""`async def` for nodes. A task is a coroutine that the steps of its node resume: there is no event loop and no thread.

The native module calls the functions at the end of this file.
"""

from collections import deque
from collections.abc import Callable, Coroutine, Generator
from functools import partial
from typing import Any, Generic, Self, TypeVar

from . import _native
from ._params import Delay

T = TypeVar("T")

# The native module knows the timers of tasks by these names.
_SLEEP, _TIMEOUT = "await-sleep", "await-timeout"
# The number of a call has the life of its node above this bit, so that no answer to an earlier life counts.
_LIFE_SHIFT = 32

USE_CX = "a node has no event loop of asyncio: use `cx.sleep`, `cx.call`, `cx.wait`, `cx.spawn` and `seedbed.Future`"

_cx = _native.Context()


class _NoAnswer:
    def __repr__(self) -> str:
        return "seedbed.NO_ANSWER"

    def __reduce__(self) -> str:
        return "NO_ANSWER"


NO_ANSWER = _NoAnswer()
"""If `on_message` returns this, the caller gets no answer."""


class Cancelled(BaseException):
    """Raised in a task that has been cancelled, and in those that await it."""


class TooFewAnswers(TimeoutError):
    """`cx.quorum` or `cx.wait` has not got as many answers as it needs."""

    def __init__(self, need: int, answers: dict[int, Any]) -> None:
        super().__init__(f"fewer than {need} answers were accepted in time")
        self.answers = answers
        """All answers so far, including those that were not accepted."""


class Future(Generic[T]):
    """A result that a later step of the same node brings. A task awaits it, and any handler can call `set_result`."""

    __slots__ = ("_callbacks", "_error", "_is_done", "_release", "_result")

    _result: T

    def __init__(self) -> None:
        self._is_done = False
        self._error: BaseException | None = None
        self._callbacks: list[Callable[[], object]] = []
        # Cancels the timers that would end the future. Only Seedbed's own futures have it.
        self._release: Callable[[], object] | None = None

    def done(self) -> bool:
        """Whether it has a result or an exception."""
        return self._is_done

    def result(self) -> T:
        """Returns its result, or raises its exception."""
        if not self._is_done:
            raise RuntimeError("the future has no result yet: await it")
        if self._error is not None:
            raise self._error
        return self._result

    def set_result(self, result: T) -> None:
        """Resumes those who await it, later in this step. Does nothing if it is done."""
        if not self._is_done:
            self._result = result
            self._finish()

    def set_exception(self, error: BaseException) -> None:
        """Raises an exception in those who await it. Does nothing if it is done."""
        if not self._is_done:
            self._error = error
            self._finish()

    def cancel(self) -> None:
        """Raises `Cancelled` in those who await it. Does nothing if it is done."""
        self.set_exception(Cancelled())

    def _finish(self) -> None:
        self._is_done = True
        if self._release is not None:
            self._release()
        callbacks, self._callbacks, self._release = self._callbacks, [], None
        for callback in callbacks:
            callback()

    def __await__(self) -> Generator[Self, None, T]:
        if not self._is_done:
            yield self
        return self.result()

    def __deepcopy__(self, memo: dict[int, object]) -> Self:
        return self


class Task(Future[T]):
    """A coroutine that `cx.spawn` has started. Awaiting it gives its result."""

    __slots__ = ("_awaited", "_coroutine", "_tasks", "_to_throw")

    def __init__(self, tasks: "Tasks", coroutine: Coroutine[Any, Any, T]) -> None:
        super().__init__()
        self._tasks, self._coroutine = tasks, coroutine
        self._awaited: Future[Any] | None = None
        self._to_throw: BaseException | None = None

    def cancel(self) -> None:
        """Raises `Cancelled` in the task where it waits, later in this step. Does nothing if it is done."""
        if self._is_done:
            return
        self._to_throw = Cancelled()
        awaited = self._awaited
        if awaited is not None:
            awaited._callbacks.remove(self._wake)
            # A sleep or a call that nobody else awaits must not leave its timer behind.
            if awaited._release is not None and not awaited._callbacks:
                awaited.cancel()
            self._wake()

    def _wake(self) -> None:
        self._awaited = None
        self._tasks.ready.append(self)

    def _resume(self) -> None:
        """Runs the coroutine until it waits or ends."""
        error, self._to_throw = self._to_throw, None
        try:
            awaited = self._coroutine.send(None) if error is None else self._coroutine.throw(error)
        except StopIteration as stop:
            self.set_result(stop.value)
        except Cancelled as cancelled:
            self.set_exception(cancelled)
        except Exception as raised:
            if not self._callbacks:
                raise
            self.set_exception(raised)
        else:
            self._wait_for(awaited)
            return
        del self._tasks.living[self]

    def _wait_for(self, awaited: object) -> None:
        if not isinstance(awaited, Future):
            self._to_throw = RuntimeError(USE_CX)
            self._wake()
            return
        self._awaited = awaited
        awaited._callbacks.append(self._wake)
        if self._to_throw is not None:
            # The task has cancelled itself.
            self.cancel()


class _Sleep(Future[None]):
    """Warns if it ends and nobody has ever looked at it."""

    __slots__ = ("_is_used",)

    def __init__(self) -> None:
        super().__init__()
        self._is_used = False

    def done(self) -> bool:
        self._is_used = True
        return self._is_done

    def result(self) -> None:
        self._is_used = True
        return super().result()

    def __await__(self) -> Generator[Self, None, None]:
        self._is_used = True
        return super().__await__()

    def __del__(self) -> None:
        if self._is_done and self._error is None and not self._is_used:
            _native.warn("`cx.sleep` has no effect without `await`")


class _Collection(Generic[T]):
    """Waits for some of several futures."""

    def __init__(self, futures: dict[int, Future[T]], need: int, accept: Callable[[T], object] | None) -> None:
        self.future: Future[dict[int, T]] = Future()
        self.futures, self.need, self.accept = futures, need, accept
        self.answers: dict[int, T] = {}
        self.accepted: dict[int, T] = {}
        self.open = len(futures)
        # Those of the futures that are not done, by their keys.
        self.callbacks: dict[int, Callable[[], object]] = {}

    def begin(self) -> None:
        self.decide()
        for key, future in self.futures.items():
            if future.done():
                self.take(key)
            elif not self.future.done():
                self.callbacks[key] = partial(self.take, key)
                future._callbacks.append(self.callbacks[key])

    def take(self, key: int) -> None:
        self.callbacks.pop(key, None)
        if self.future.done():
            return
        self.open -= 1
        try:
            answer = self.answers[key] = self.futures[key].result()
            if self.accept is None or self.accept(answer):
                self.accepted[key] = answer
        except (TimeoutError, Cancelled):
            pass
        except Exception as error:
            if not self.future._callbacks:
                raise
            self.future.set_exception(error)
        self.decide()

    def decide(self) -> None:
        if len(self.accepted) >= self.need:
            self.future.set_result(self.accepted)
        elif len(self.accepted) + self.open < self.need:
            self.give_up()

    def give_up(self) -> None:
        self.future.set_exception(TooFewAnswers(self.need, self.answers))

    def let_go(self) -> None:
        """From now on, nobody awaits the other tasks, so their exceptions fail the run."""
        for key, callback in self.callbacks.items():
            if callback in self.futures[key]._callbacks:
                self.futures[key]._callbacks.remove(callback)


class Tasks:
    """The tasks of one life of one node."""

    def __init__(self) -> None:
        self.ready: deque[Task[Any]] = deque()
        # In the order of their starts.
        self.living: dict[Task[Any], None] = {}
        self.timers: dict[int, Callable[[], object]] = {}
        # By the node that must answer, and the number of the call.
        self.calls: dict[tuple[int, int], Future[Any]] = {}
        self.last_number = 0

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> Task[T]:
        if not isinstance(coroutine, Coroutine):
            raise TypeError(f"`cx.spawn` takes what the call of an `async def` returns, and got a {type(coroutine).__name__}")
        task = Task(self, coroutine)
        self.living[task] = None
        self.ready.append(task)
        return task

    def sleep(self, duration: Delay) -> Future[None]:
        future = _Sleep()
        future._release = self._set_timer(_SLEEP, duration, lambda: future.set_result(None))
        return future

    def call(self, to: int, message: object, timeout: Delay | None) -> Future[Any]:
        self.last_number += 1
        key = (int(to), _cx.life << _LIFE_SHIFT | self.last_number % (1 << _LIFE_SHIFT))
        _cx._send_call(to, message, key[1])
        future = self.calls[key] = Future[Any]()
        cancel_timer = self._set_timer(_TIMEOUT, timeout, lambda: future.set_exception(TimeoutError(f"n{to} has not answered")))

        def release() -> None:
            del self.calls[key]
            cancel_timer()

        future._release = release
        return future

    def collect(
        self,
        futures: dict[int, Future[T]],
        need: int,
        timeout: Delay | None,
        accept: Callable[[T], object] | None,
        owns_futures: bool,
    ) -> Future[dict[int, T]]:
        """If it owns the futures, it cancels those that are left."""
        if not 0 <= need <= len(futures):
            raise ValueError(f"cannot wait for {need} of {len(futures)} answers")
        collection = _Collection(futures, need, accept)
        cancel_timer = self._set_timer(_TIMEOUT, timeout, collection.give_up)

        def release() -> None:
            cancel_timer()
            collection.let_go()
            for future in futures.values() if owns_futures else ():
                future.cancel()

        collection.future._release = release
        collection.begin()
        return collection.future

    def _set_timer(self, name: str, after: Delay | None, act: Callable[[], object]) -> Callable[[], None]:
        """Returns the function that cancels the timer."""
        if after is None:
            return lambda: None
        number = self.last_number = self.last_number + 1
        _cx.set((name, number), after)
        self.timers[number] = act

        def cancel() -> None:
            if self.timers.pop(number, None) is not None:
                _cx.cancel((name, number))

        return cancel

    def run_ready(self) -> None:
        """Ends each step."""
        while self.ready:
            self.ready.popleft()._resume()

    def close(self) -> None:
        """Ends the life. `cx` raises outside a step, so no `finally` block has an effect."""
        for task in self.living:
            try:
                task._coroutine.close()
            except BaseException:
                continue


def of_node() -> Tasks:
    """The tasks of the node whose step is under way."""
    tasks: Tasks = _cx._tasks(Tasks)
    return tasks


def adopt(handler: str, result: object) -> None:
    """Takes what a handler has returned, unless that is None."""
    if isinstance(result, Coroutine):
        task = of_node().spawn(result)
        task._callbacks.append(lambda: _end_handler(task, partial(adopt_result, handler)))
    elif isinstance(result, Generator):
        raise TypeError(f"`{handler}` is a generator: in the place of `yield`, write `async def` and `await cx.sleep(...)`")
    else:
        adopt_result(handler, result)


def adopt_result(handler: str, result: object) -> None:
    if handler == "on_command" and result is not None:
        raise TypeError("`on_command` has returned a value: answer a client with `cx.reply(id, value)`")


def _end_handler(task: Task[Any], take: Callable[[Any], None]) -> None:
    try:
        take(task.result())
    except Cancelled:
        return


def serve(node: Any, cx: object, sender: int, call: int, message: object) -> None:
    """Lets a node handle a call, and sends the result of its handler back."""

    def answer(result: object) -> None:
        if result is not NO_ANSWER:
            _cx._send_answer(sender, result, call)

    result = node.on_message(cx, sender, message)
    if isinstance(result, Coroutine):
        task = of_node().spawn(result)
        task._callbacks.append(lambda: _end_handler(task, answer))
    else:
        answer(result)


def take_answer(sender: int, call: int, answer: object) -> None:
    """An answer that is late or comes twice is dropped."""
    future = of_node().calls.get((sender, call))
    if future is not None:
        future.set_result(answer)


def wake(number: int) -> None:
    """The timer with this number has fired."""
    of_node().timers.pop(number)()
