"""Packs the orders of a command into tasks, and returns their answers. The executor decides where and when a task runs."""

import math
import pickle
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from queue import Empty
from typing import NamedTuple

from .._channel import Channel
from .messages import Begin, Died, Done, Failed, Lacks, Orders, Question, Reply
from .pools import Future, Pool
from .supply import Refusal, Supply

# A task costs Dask some milliseconds. A long one loses more with its worker, and keeps the others waiting at the end.
_TASK_SECONDS = 1.0
_TASK_SECONDS_MIN = 0.1
_ORDERS_PER_TASK_MAX = 1000
_TRIES_MAX = 3
_QUESTIONS_PER_ORDER_MAX = 200
# Without an event, the number of workers is looked at so often.
_LOOK_SECONDS = 1
_SECONDS_BEFORE_WARNING = 5


@dataclass(slots=True)
class _Order:
    place: int
    encoded: bytes
    # How often its process has ended, its task has failed, and its run has asked a question.
    deaths: int = 0
    failures: int = 0
    questions: int = 0
    # How often a worker has lacked a blob for it, and how often the delivery has then missed that worker.
    returns: int = 0
    misses: int = 0


class _Batch(NamedTuple):
    orders: list[_Order]
    # The number of deliveries that had ended when it was submitted.
    deliveries_before: int = 0


@dataclass
class _Delivery:
    """Blobs on their way to a worker. The batches that it has returned wait, or it would return them again and again."""

    worker: str
    waiting: list[_Batch] = field(default_factory=list)


class _Completed(NamedTuple):
    future: Future


class Dispatcher:
    """Serves one command, on the thread that calls it."""

    def __init__(self, pool: Pool, channel: Channel, say: Callable[[str], None]) -> None:
        self._pool = pool
        self._channel = channel
        self._say = say
        self._supply: Supply | None = None
        self._tasks_max: int | None = None
        self._queue: deque[_Order] = deque()
        self._orders_in_round = 0
        self._under_way: dict[Future, _Batch | _Delivery] = {}
        self._deliveries: dict[str, _Delivery] = {}
        self._deliveries_ended = 0
        # That number after the last delivery to each worker.
        self._last_delivery: dict[str, int] = {}
        self._seconds_per_order: float | None = None
        self._other_packages: set[str] = set()
        self._warn_at = time.monotonic() + _SECONDS_BEFORE_WARNING

    def next_other_event(self) -> object:
        """Works until the channel has an event that is not for the executor."""
        while True:
            try:
                event = self._channel.received.get(timeout=_LOOK_SECONDS)
            except Empty:
                event = None
            if not isinstance(event, Begin | Orders | _Completed | None):
                return event
            try:
                self._handle(event)
            except Refusal as refusal:
                self._fail(str(refusal))
            except Exception as error:
                self._fail(f"the executor has failed: {type(error).__name__}: {error}")

    def cancel(self) -> None:
        """Tasks that have begun still finish."""
        for future in self._under_way:
            # The executor may be gone.
            with suppress(Exception):
                future.cancel()
        self._under_way.clear()
        self._supply = None

    def _fail(self, reason: str) -> None:
        self.cancel()
        self._channel.send(Failed(reason))

    def _handle(self, event: Begin | Orders | _Completed | None) -> None:
        if isinstance(event, Begin):
            self._supply = Supply(event)
            self._tasks_max = event.tasks_max
            self._seconds_per_order = None
        if self._supply is None:
            return
        match event:
            case Orders(encoded):
                assert not self._queue and not self._under_way, "the command waits for all replies"
                self._queue.extend(_Order(place, order) for place, order in enumerate(encoded))
                self._orders_in_round = len(encoded)
            case _Completed(future):
                work = self._under_way.pop(future)
                if isinstance(work, _Batch):
                    self._end_batch(self._supply, work, future)
                else:
                    self._end_delivery(work, future)
        if self._queue or self._under_way:
            self._submit_more(self._supply)

    def _submit_more(self, supply: Supply) -> None:
        slots = self._pool.slots()
        if slots > 0:
            self._warn_at = time.monotonic() + _SECONDS_BEFORE_WARNING
        elif time.monotonic() >= self._warn_at:
            self._warn_at = math.inf
            self._say("warning: the executor has no workers, so the experiment waits")
        slots = self._tasks_max or max(slots, 1)
        # A backlog is of use only once the right size of a task is known.
        backlog = 1 if self._tasks_max or self._seconds_per_order is None else self._pool.backlog
        waiting = sum(len(delivery.waiting) for delivery in self._deliveries.values())
        batches = len(self._under_way) - len(self._deliveries) + waiting
        while self._queue and batches < slots * backlog:
            orders = [self._queue.popleft() for _ in range(self._batch_size(slots))]
            # Deliveries do not help if they miss their worker, or if the executor replaces its workers after a few tasks.
            carries_all = orders[0].misses >= _TRIES_MAX or orders[0].returns >= slots + _TRIES_MAX
            blobs = supply.all_blobs() if carries_all else []
            task = supply.task([order.encoded for order in orders], blobs)
            self._watch(self._pool.submit(supply.build, task), _Batch(orders, self._deliveries_ended))
            batches += 1

    def _batch_size(self, slots: int) -> int:
        if not self._seconds_per_order:
            return 1
        # Tasks get shorter towards the end, so that all workers finish together.
        share = len(self._queue) * self._seconds_per_order / (2 * slots)
        seconds = min(max(share, _TASK_SECONDS_MIN), _TASK_SECONDS)
        size = min(seconds / self._seconds_per_order, self._orders_in_round / slots, _ORDERS_PER_TASK_MAX, len(self._queue))
        return math.ceil(size)

    def _watch(self, future: Future, work: _Batch | _Delivery) -> None:
        self._under_way[future] = work
        future.add_done_callback(lambda _: self._channel.received.put(_Completed(future)))

    def _put_back(self, orders: list[_Order]) -> None:
        self._queue.extendleft(reversed(orders))

    def _end_delivery(self, delivery: _Delivery, future: Future) -> None:
        has_arrived = False
        # If it has failed, the worker is gone or asks again.
        with suppress(Exception):
            result = future.result()
            has_arrived = isinstance(result, bytes) and pickle.loads(result).worker == delivery.worker
        del self._deliveries[delivery.worker]
        self._deliveries_ended += 1
        self._last_delivery[delivery.worker] = self._deliveries_ended
        for batch in delivery.waiting:
            batch.orders[0].misses += not has_arrived
            self._put_back(batch.orders)

    def _end_batch(self, supply: Supply, batch: _Batch, future: Future) -> None:
        try:
            result = future.result()
        except Exception:
            batch.orders[0].failures += 1
            if batch.orders[0].failures >= _TRIES_MAX:
                raise
            self._put_back(batch.orders)
            return
        if isinstance(result, str):
            raise Refusal(result)
        done: Done = pickle.loads(result)
        for difference in sorted(set(done.other_packages) - self._other_packages):
            self._other_packages.add(difference)
            self._say(f"warning: the worker {done.worker} has {difference}, so the results may differ from local ones")
        if done.answers:
            self._channel.send([Reply(order.place, answer) for order, answer in zip(batch.orders, done.answers, strict=False)])
            latest = done.seconds / len(done.answers)
            self._seconds_per_order = (latest + (self._seconds_per_order or latest)) / 2
        self._continue_after(supply, done, batch)

    def _continue_after(self, supply: Supply, done: Done, batch: _Batch) -> None:
        rest = batch.orders[len(done.answers) :]
        match done.obstacle:
            case Failed(reason):
                raise Refusal(f"the worker {done.worker} cannot do the runs: {reason}")
            case Question() as question:
                rest[0].questions += 1
                if rest[0].questions > _QUESTIONS_PER_ORDER_MAX:
                    raise Refusal(
                        f"a run has started {_QUESTIONS_PER_ORDER_MAX} times to fetch what it reads, now {question.name}: "
                        "read the files when the module is imported, or join them"
                    )
                supply.answer(question)
                # The job has new blobs, for which deliveries get new tries.
                rest[0].returns = rest[0].misses = 0
            case Died(ending):
                # A batch system may have killed the process. Only a run that ends it each time is at fault.
                rest[0].deaths += 1
                if rest[0].deaths >= _TRIES_MAX:
                    self._channel.send([Reply(rest.pop(0).place, b"", ending)])
            # A delivery may have overtaken the answer of an older batch, which then simply tries again.
            case Lacks(blobs) if batch.deliveries_before >= self._last_delivery.get(done.worker, 0):
                rest[0].returns += 1
                if done.worker not in self._deliveries:
                    self._deliveries[done.worker] = _Delivery(done.worker)
                    future = self._pool.deliver(supply.build, supply.task([], blobs), done.worker)
                    self._watch(future, self._deliveries[done.worker])
                self._deliveries[done.worker].waiting.append(_Batch(rest))
                return
        self._put_back(rest)
