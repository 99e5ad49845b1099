"""The two kinds of executors, behind one interface. Tasks and their results cross as bytes, which any build can carry."""

import concurrent.futures
import os
import sys
import time
from collections.abc import Callable
from typing import Any, Protocol, TypeAlias

# A scheduler is asked for its workers so often.
_SECONDS_BETWEEN_COUNTS = 1
_DELIVERIES_AT_ONCE = 4


class DaskClient(Protocol):
    """A `distributed.Client`. Dask is optional, so no annotation names it."""

    def submit(self, *arguments: Any, **options: Any) -> Any: ...

    def nthreads(self) -> Any: ...


Executor: TypeAlias = concurrent.futures.Executor | DaskClient


class Future(Protocol):
    """What the futures of both kinds have."""

    def add_done_callback(self, callback: Callable[[Any], object], /) -> None: ...

    def result(self) -> bytes | str: ...

    def cancel(self) -> object: ...


class Pool(Protocol):
    """Calls `task.carry_out` on workers."""

    backlog: int
    """The tasks under way for each slot. With more than one, no worker waits for the next."""

    def slots(self) -> int:
        """The number of tasks that can run at the same time."""

    def submit(self, build: str, task: bytes) -> Future:
        """Gives a task to any worker."""

    def deliver(self, build: str, task: bytes, worker: str) -> Future:
        """Gives a task to this worker, as far as the executor allows that."""


def pool_of(executor: Executor | None) -> Pool | None:
    if executor is None:
        return None
    if isinstance(executor, concurrent.futures.Executor):
        return StandardPool(executor)
    if "distributed" in sys.modules and isinstance(executor, sys.modules["distributed"].Client):
        return DaskPool(executor)
    raise TypeError(f"`executor` takes a `concurrent.futures.Executor` or a Dask `Client`, not {executor!r}")


class StandardPool:
    """Any `concurrent.futures.Executor`."""

    backlog = 2

    def __init__(self, executor: concurrent.futures.Executor) -> None:
        self._executor = executor

    def slots(self) -> int:
        # The interface does not tell. The standard library and loky have the first name, and mpi4py has the second.
        counts = (getattr(self._executor, name, None) for name in ("_max_workers", "num_workers"))
        return next((count for count in counts if isinstance(count, int)), os.cpu_count() or 1)

    def submit(self, build: str, task: bytes) -> Future:
        from .task import carry_out

        return self._executor.submit(carry_out, build, task)

    def deliver(self, build: str, task: bytes, worker: str) -> Future:
        # Nobody can choose a worker. But the one that lacks the blobs is idle, so it most likely takes this.
        return self.submit(build, task)


class DaskPool:
    """A Dask client."""

    # An adaptive cluster grows only if it has more than five seconds of work.
    backlog = 8

    def __init__(self, client: Any) -> None:
        if client.asynchronous:
            raise TypeError("`executor` needs a Dask client without `asynchronous=True`")
        self._client = client
        self._carry_out = _entry_for_dask()
        self._deliveries = concurrent.futures.ThreadPoolExecutor(_DELIVERIES_AT_ONCE)
        self._slots = 0
        self._next_count = time.monotonic()

    def slots(self) -> int:
        if self._client.status == "closed":
            raise ConnectionError("the Dask client is closed, or has lost its scheduler")
        if time.monotonic() >= self._next_count:
            self._slots = sum(self._client.nthreads().values())
            self._next_count = time.monotonic() + _SECONDS_BETWEEN_COUNTS
        return self._slots

    def submit(self, build: str, task: bytes) -> Future:
        future: Future = self._client.submit(self._carry_out, build, task, pure=False)
        return future

    def deliver(self, build: str, task: bytes, worker: str) -> Future:
        # Scattered data would be lost with its worker, and Dask would move and drop its copies as it likes.
        return self._deliveries.submit(lambda: self._client.run(self._carry_out, build, task, workers=[worker])[worker])


def _entry_for_dask() -> Callable[..., bytes | str]:
    """An inner function travels with its code. So the scheduler needs no Seedbed, and a worker without it can say so."""

    def seedbed(build: str, task: bytes, dask_worker: Any = None) -> bytes | str:
        from importlib import import_module

        worker = dask_worker or import_module("distributed").get_worker()
        try:
            from seedbed._executors.task import carry_out
        except ImportError as error:
            return f"the worker {worker.address} has no Seedbed or an older one ({error}), but the experiment needs {build}"
        return carry_out(build, task, worker.address, worker.local_directory)

    return seedbed
