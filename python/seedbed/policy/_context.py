"""The clock and the dice of a policy."""

import itertools
from collections.abc import Iterator
from functools import partial
from random import Random
from typing import Any, cast

from .. import _native
from .._dice import DICE, RANDOM, Dice
from . import _bindings

_NANOS_PER_SECOND = 1e9

# Those of the context that a test has made last.
_metrics: dict[str, Any] = {}


class Context:
    """The first argument of each method of a policy. A unit test makes its own, with a seed and a time.

    Attributes:
        now: The clock of the node or of its log, in seconds. Its origin means nothing. A test may set it.
        dice: Random draws, as a policy in Rust has them.
        random: The same, with the methods of the module `random`.
        metrics: Only in a test: what policies have measured since this context was made. Samples and series are lists.
    """

    now: float
    dice: Dice
    random: Random
    metrics: dict[str, Any]

    def __init__(self, seed: int = 0, now: float = 0.0) -> None:
        global _metrics
        steps = itertools.count()
        self.now = now
        self.dice = cast(Dice, _Seeded(DICE, seed, steps))
        self.random = cast(Random, _Seeded(RANDOM, seed, steps))
        self.metrics = _metrics = {}
        _bindings.record_metrics_with(_record)

    @property
    def now_ns(self) -> int:
        """`now` in nanoseconds."""
        return round(self.now * _NANOS_PER_SECOND)


class _Seeded:
    """Gives each call of a generator's methods the dice of another step."""

    def __init__(self, generator: object, seed: int, steps: Iterator[int]) -> None:
        self._generator = generator
        self._seed = seed
        self._steps = steps

    def __getattr__(self, name: str) -> object:
        if name.startswith("_"):
            raise AttributeError(name)
        return partial(self._call, getattr(self._generator, name))

    def _call(self, method: Any, *arguments: object, **options: object) -> object:
        return _bindings.with_dice(self._seed, next(self._steps), partial(method, *arguments, **options))


def _record(metric: str, how: str, value: float) -> None:
    if how == "add":
        _metrics[metric] = _metrics.get(metric, 0) + value
    elif how == "number":
        _metrics[metric] = value
    else:
        _metrics.setdefault(metric, []).append(value)


class RunContext:
    """Stands for a `Context` in a run. It holds nothing, and finds the call that is under way on its thread."""

    __slots__ = ()

    dice = DICE
    random = RANDOM

    @property
    def now(self) -> float | None:
        return _native.steady_seconds()

    @property
    def now_ns(self) -> int | None:
        return _native.clock(False)


CX = RunContext()
