"""A lock, an event and a queue for the tasks of one node. They have the methods of their namesakes in `asyncio`, and timeouts."""

from collections import deque
from collections.abc import Callable, Coroutine, Generator
from functools import wraps
from typing import Any, Generic, Literal, ParamSpec, TypeVar

from . import _native
from ._futures import Cancelled, Collection, Timed
from ._params import Delay
from ._tasks import Task

P = ParamSpec("P")
T = TypeVar("T")

_cx = _native.Context()


class Operation(Coroutine[Any, Any, T]):
    """A coroutine of a lock, an event or a queue. If nobody runs it, the experiment warns: Python's own warning is dropped."""

    __slots__ = ("_coroutine", "_is_used", "_name")

    def __init__(self, name: str, coroutine: Coroutine[Any, Any, T]) -> None:
        self._name = name
        self._coroutine = coroutine
        self._is_used = False

    def _use(self) -> Coroutine[Any, Any, T]:
        self._is_used = True
        return self._coroutine

    def __await__(self) -> Generator[Any, None, T]:
        return self._use().__await__()

    def send(self, value: Any, /) -> Any:
        return self._use().send(value)

    def throw(self, *exception: Any) -> Any:
        return self._use().throw(*exception)

    def close(self) -> None:
        self._use().close()

    def __deepcopy__(self, memo: dict[int, object]) -> "Operation[T]":
        return self

    def __del__(self) -> None:
        if not self._is_used:
            self._coroutine.close()
            _native.warn(f"`{self._name}` has no effect without `await`")


class Selection(Collection[T]):
    """What `cx.wait` returns if it owns the tasks of some operations."""

    __slots__ = ()

    def _finish(self) -> None:
        ready = _cx._tasks.ready
        ready_before = len(ready)
        super()._finish()
        # An operation may have taken a lock or an item, so those who await it must resume before any other task can cancel them.
        ready.rotate(len(ready) - ready_before)
        # Only the cancelled operations come before them, to give back what they were promised.
        for task in self._owned:
            if isinstance(task, Task) and not task.done():
                ready.remove(task)
                ready.appendleft(task)


def _operation(method: Callable[P, Coroutine[Any, Any, T]]) -> Callable[P, Coroutine[Any, Any, T]]:
    @wraps(method)
    def begin(*arguments: P.args, **keywords: P.kwargs) -> Coroutine[Any, Any, T]:
        return Operation(method.__qualname__, method(*arguments, **keywords))

    return begin


class Lock:
    """Lets one task of a node at a time into `async with lock:`. Tasks get it in the order in which they have asked."""

    __slots__ = ("_permits",)

    def __init__(self) -> None:
        self._permits = _Permits(1)

    def locked(self) -> bool:
        """Whether a task holds the lock."""
        return self._permits.free == 0

    @_operation
    async def acquire(self, timeout: Delay | None = None) -> Literal[True]:
        """Waits for the lock and takes it, or raises `TimeoutError`. The lock is not reentrant."""
        await self._permits.take(timeout, "the lock is still held")
        return True

    def release(self) -> None:
        """Frees the lock, or hands it to the task that has waited longest."""
        if not self.locked():
            raise RuntimeError("cannot release a lock that is not held")
        self._permits.give()

    async def __aenter__(self) -> None:
        await self.acquire()

    async def __aexit__(self, *exception: object) -> None:
        self.release()


class Event:
    """A flag for which the tasks of a node can wait. Any handler of that node can set it."""

    __slots__ = ("_is_set", "_waiting")

    def __init__(self) -> None:
        self._is_set = False
        self._waiting: deque[_Place] = deque()

    def is_set(self) -> bool:
        """Whether the flag is set."""
        return self._is_set

    def set(self) -> None:
        """Sets the flag. All waiting tasks resume later in this step, even if it is cleared before that."""
        self._is_set = True
        while self._waiting:
            self._waiting[0].admit()

    def clear(self) -> None:
        """Clears the flag."""
        self._is_set = False

    @_operation
    async def wait(self, timeout: Delay | None = None) -> Literal[True]:
        """Waits until the flag is set, or raises `TimeoutError`."""
        if not self._is_set:
            await _Place(self._waiting, timeout, "the event is still not set")
        return True


class QueueEmpty(Exception):
    """`Queue.get_nowait` has found no item."""


class QueueFull(Exception):
    """`Queue.put_nowait` has found no room."""


class Queue(Generic[T]):
    """A first-in, first-out queue within one node. It holds at most `maxsize` items, or any number if that is 0."""

    __slots__ = ("_all_done", "_items", "_maxsize", "_room", "_unclaimed", "_unfinished")

    def __init__(self, maxsize: int = 0) -> None:
        if not hasattr(maxsize, "__index__") or maxsize < 0:
            raise ValueError(f"{maxsize!r} is not the size of a queue: expected a whole number, or 0 for no limit")
        self._maxsize = maxsize
        # An item stays here until the task that it is promised to resumes, so cancelling that task loses nothing.
        self._items: deque[T] = deque()
        self._unclaimed = _Permits(0)
        self._room = _Permits(maxsize) if maxsize else None
        self._unfinished = 0
        self._all_done: deque[_Place] = deque()

    @property
    def maxsize(self) -> int:
        """The most items that it holds, or 0 for no limit."""
        return self._maxsize

    def qsize(self) -> int:
        """The number of items, without those that a waiting `get` is about to return."""
        return self._unclaimed.free

    def empty(self) -> bool:
        """Whether `get` would wait."""
        return self._unclaimed.free == 0

    def full(self) -> bool:
        """Whether `put` would wait."""
        return self._room is not None and self._room.free == 0

    @_operation
    async def put(self, item: T, timeout: Delay | None = None) -> None:
        """Waits for room and appends the item, or raises `TimeoutError`."""
        if self._room is not None:
            await self._room.take(timeout, "the queue is still full")
        self._append(item)

    def put_nowait(self, item: T) -> None:
        """Appends the item, or raises `QueueFull`."""
        if self._room is not None and not self._room.try_take():
            raise QueueFull(f"the queue has reached its `maxsize` of {self._maxsize}")
        self._append(item)

    @_operation
    async def get(self, timeout: Delay | None = None) -> T:
        """Waits for an item and removes it, or raises `TimeoutError`."""
        await self._unclaimed.take(timeout, "the queue is still empty")
        return self._remove()

    def get_nowait(self) -> T:
        """Removes the oldest item, or raises `QueueEmpty`."""
        if not self._unclaimed.try_take():
            raise QueueEmpty("the queue is empty")
        return self._remove()

    def task_done(self) -> None:
        """Tells `join` that the work on one item is done."""
        if self._unfinished == 0:
            raise ValueError("`task_done` is called more often than items were put")
        self._unfinished -= 1
        while self._unfinished == 0 and self._all_done:
            self._all_done[0].admit()

    @_operation
    async def join(self, timeout: Delay | None = None) -> None:
        """Waits until `task_done` has been called for each item, or raises `TimeoutError`."""
        if self._unfinished > 0:
            await _Place(self._all_done, timeout, "the queue still has unfinished items")

    def _append(self, item: T) -> None:
        self._items.append(item)
        self._unfinished += 1
        self._unclaimed.give()

    def _remove(self) -> T:
        if self._room is not None:
            self._room.give()
        return self._items.popleft()


class _Place(Timed[None]):
    """A place in a line of waiting tasks. It leaves the line when it is admitted, expires or is cancelled."""

    __slots__ = ("_complaint", "_line", "_tasks")

    def __init__(self, line: "deque[_Place]", timeout: Delay | None, complaint: str) -> None:
        super().__init__(timeout)
        self._tasks = _cx._tasks
        self._line = line
        self._complaint = complaint
        line.append(self)

    def admit(self) -> None:
        if self._tasks is not _cx._tasks:
            raise RuntimeError("a task of another node or life waits for this lock, event or queue: create it in `on_start`")
        self.set_result(None)

    def is_admitted(self) -> bool:
        return self._is_done and self._error is None

    def _expire(self) -> None:
        self.set_exception(TimeoutError(self._complaint))

    def _clean_up(self) -> None:
        self._line.remove(self)
        super()._clean_up()


class _Permits:
    """A fair semaphore. A returned permit goes straight to the first waiting task, so no newcomer can overtake that."""

    __slots__ = ("free", "waiting")

    def __init__(self, free: int) -> None:
        self.free = free
        self.waiting: deque[_Place] = deque()

    def try_take(self) -> bool:
        if self.free == 0:
            return False
        assert not self.waiting, "no task waits while a permit is free"
        self.free -= 1
        return True

    async def take(self, timeout: Delay | None, complaint: str) -> None:
        if self.try_take():
            return
        place = _Place(self.waiting, timeout, complaint)
        try:
            await place
        except Cancelled:
            # A task can be cancelled after it has got the permit, and before it resumes.
            if place.is_admitted():
                self.give()
            raise

    def give(self) -> None:
        if self.waiting:
            self.waiting[0].admit()
        else:
            self.free += 1
