"""What tasks await: futures, and those of them that a timer can end.

A call with its answer makes several futures, so their cost decides the speed of `async def`. That is why they hold no closures,
and why the most frequent ones set all their slots in one constructor. `tasks.rs` keeps the futures of timers and calls, and calls
their methods `_expire` and `_arrive`.
"""

from collections.abc import Callable, Generator, Iterable
from typing import Any, Generic, Protocol, Self, TypeVar

from . import _native
from ._params import Delay

T = TypeVar("T")

# The engines keep the size of a message in 32 bits.
_SIZE_MAX = 2**32 - 1

_cx = _native.Context()
_set_sleep = _cx._set_sleep
_send_call = _cx._send_call


class Cancelled(BaseException):
    """Raised in a task that has been cancelled, and in those that await it."""


class TooFewAnswers(TimeoutError):
    """`cx.quorum` or `cx.wait` has not got as many answers as it needs.

    Attributes:
        answers: All answers so far, including those that were not accepted.
    """

    def __init__(self, need: int, answers: dict[int, Any]) -> None:
        super().__init__(f"fewer than {need} answers were accepted in time")
        self.answers = answers


class Waiter(Protocol):
    """A task or a collection that waits for a future."""

    def _wake(self) -> None:
        """The future is done. A task goes on later in this step, because a handler or another task may be running."""

    def _resume(self) -> None:
        """Goes on at once. If a step begins with the end of a future, its only waiter would be the next to run anyway."""


class Future(Generic[T]):
    """A result that a later step of the same node brings. A task awaits it, and any handler can call `set_result`."""

    __slots__ = ("_waiters", "_error", "_is_done", "_result")

    _result: T

    def __init__(self) -> None:
        self._is_done = False
        self._error: BaseException | None = None
        self._waiters: list[Waiter] = []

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
        self._clean_up()
        self._wake_all()

    def _wake_all(self) -> None:
        waiters = self._waiters
        while waiters:
            waiters.pop(0)._wake()

    def _clean_up(self) -> None:
        """Cancels whatever else would have ended it."""

    def __await__(self) -> Generator[Self, None, T]:
        if not self._is_done:
            yield self
        return self.result()

    def __deepcopy__(self, memo: dict[int, object]) -> Self:
        return self


class Timed(Future[T]):
    """A future that may have a timer. It is cancelled with the last task that awaits it, so that no timer stays behind."""

    __slots__ = ("_timer",)

    def __init__(self, timeout: Delay | None) -> None:
        super().__init__()
        self._timer = _cx._set_timeout(self, timeout)

    def _expire(self) -> None:
        """Its timer has fired."""
        raise NotImplementedError

    def _clean_up(self) -> None:
        _cx._cancel_timer(self, self._timer)


class Sleep(Timed[None]):
    """What `cx.sleep` returns."""

    __slots__ = ("_is_used",)

    def __init__(self, duration: Delay) -> None:
        self._is_done = self._is_used = False
        self._error = self._result = None
        self._waiters = []
        self._timer = _set_sleep(self, duration)

    def done(self) -> bool:
        self._is_used = True
        return self._is_done

    def result(self) -> None:
        self._is_used = True
        return super().result()

    def _expire(self) -> None:
        self._is_done = True
        if not self._is_used:
            self.__class__ = _UnusedSleep
        if len(self._waiters) == 1:
            self._waiters.pop()._resume()
        else:
            self._wake_all()

    def __await__(self) -> Generator[Self, None, None]:
        self._is_used = True
        if not self._is_done:
            yield self
        if self._error is not None:
            raise self._error
        return self._result


class _UnusedSleep(Sleep):
    """A sleep that has ended before anybody has looked at it. Only these pay for a finalizer."""

    __slots__ = ()

    def __del__(self) -> None:
        if not self._is_used:
            _native.warn("`cx.sleep` has no effect without `await`")


class Call(Timed[Any]):
    """What `cx.call` returns. Making it sends the message."""

    __slots__ = ("_number", "_receiver")

    def __init__(self, to: int, message: object, timeout: Delay | None, size: int | None) -> None:
        self._is_done = False
        self._error = None
        self._waiters = []
        self._receiver = to
        self._number = _send_call(self, to, message, timeout, None if size is None else checked_size(size))

    def _arrive(self, answer: object) -> None:
        """Its answer has come, and its timer is cancelled."""
        self._is_done = True
        self._result = answer
        if len(self._waiters) == 1:
            self._waiters.pop()._resume()
        else:
            self._wake_all()

    def _expire(self) -> None:
        self.set_exception(TimeoutError(f"n{self._receiver} has not answered"))

    def _clean_up(self) -> None:
        _cx._cancel_call(self, self._number)


class Collection(Timed[dict[int, T]]):
    """Waits for some of several futures. When it is done, it cancels those that it owns."""

    __slots__ = ("_accept", "_accepted", "_answers", "_futures", "_need", "_open", "_owned", "_watchers")

    def __init__(
        self,
        futures: dict[int, Future[T]],
        need: int,
        timeout: Delay | None,
        accept: Callable[[T], object] | None,
        owned: Iterable[Future[T]],
    ) -> None:
        if not 0 <= need <= len(futures):
            raise ValueError(f"cannot wait for {need} of {len(futures)} answers")
        super().__init__(timeout)
        self._futures = futures
        self._need = need
        self._accept = accept
        self._owned = owned
        self._answers: dict[int, T] = {}
        self._accepted: dict[int, T] = {}
        self._open = len(futures)
        # Its waiters at the futures that are not done, by their keys.
        self._watchers: dict[int, _Watcher] = {}
        self._decide()
        for key, future in futures.items():
            if future.done():
                self._take(key)
            elif not self._is_done:
                self._watchers[key] = _Watcher(self, key)
                future._waiters.append(self._watchers[key])

    def _take(self, key: int) -> None:
        self._watchers.pop(key, None)
        if self._is_done:
            return
        self._open -= 1
        try:
            answer = self._answers[key] = self._futures[key].result()
            if self._accept is None or self._accept(answer):
                self._accepted[key] = answer
        except (TimeoutError, Cancelled):
            pass
        except Exception as error:
            if not self._waiters:
                raise
            self.set_exception(error)
        self._decide()

    def _decide(self) -> None:
        if len(self._accepted) >= self._need:
            self.set_result(self._accepted)
        elif len(self._accepted) + self._open < self._need:
            self._expire()

    def _expire(self) -> None:
        self.set_exception(TooFewAnswers(self._need, self._answers))

    def _clean_up(self) -> None:
        super()._clean_up()
        # From now on, nobody awaits the other tasks, so their exceptions fail the run.
        for key, watcher in self._watchers.items():
            self._futures[key]._waiters.remove(watcher)
        self._watchers.clear()
        for future in self._owned:
            if not future._is_done:
                future.cancel()


class _Watcher:
    """Waits for one of the futures of a collection."""

    __slots__ = ("_collection", "_key")

    def __init__(self, collection: Collection[Any], key: int) -> None:
        self._collection = collection
        self._key = key

    def _wake(self) -> None:
        self._collection._take(self._key)

    _resume = _wake


def checked_size(size: int) -> int:
    """Refuses what cannot be the size of a call or an answer."""
    if not hasattr(size, "__index__") or not 0 <= size <= _SIZE_MAX:
        raise ValueError(f"{size!r} is not a size: expected an `int` from 0 to {_SIZE_MAX}, in bytes")
    return size


def label(future: Future[Any]) -> str:
    """What stands for a future in the state of a node. Digests cover it, so it does not follow the names of private classes."""
    kind = type(future).__name__
    if isinstance(future, Timed):
        kind = "_Sleep" if isinstance(future, Sleep) else "Future"
    return f"({kind}, {'done' if future.done() else 'pending'})"
