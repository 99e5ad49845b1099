"""Metrics and checks. Each is one line in the class of a node or of its probe, and has the name of its attribute."""

import sys
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, ClassVar, Literal, NoReturn, Self

from . import _debugging, _native
from ._context import View

# A metric has a unit if its name has that extension.
_UNITS = {"_ms": "ms", "_us": "us", "_s": "s", "_bytes": "B"}
TIME_UNITS = ("ns", "us", "µs", "ms", "s", "min", "h", "d")


def verdict(value: object, source: str) -> bool:
    """A list or a generator would count as true, whatever its items are. `source` names what has given the value."""
    if isinstance(value, Iterator | Awaitable) or (
        isinstance(value, list | tuple) and value and all(type(it) is bool for it in value)
    ):
        raise TypeError(
            f"{source} has given a {type(value).__name__} instead of True or False: is `all(...)` or `any(...)` missing?"
        )
    return bool(value)


def _is_condition(value: object) -> bool:
    """Whether it cannot be meant as a message."""
    return value is True or not (value is None or isinstance(value, str) or value)


class Declaration:
    """What all metrics and checks have in common."""

    def __init__(self, about: str = "") -> None:
        self.about = about
        self._name: str | None = None

    @property
    def name(self) -> str:
        """The name in scenarios and reports."""
        if self._name is None:
            raise RuntimeError(f"declare each {type(self).__name__} in the body of the class of the node or of its probe")
        return self._name

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = self._name or name

    def __get__(self, instance: object, owner: type | None = None) -> Self:
        return self

    def __set__(self, instance: object, value: object) -> NoReturn:
        raise AttributeError(f"`{self.name}` is a {type(self).__name__}: call its methods, or give the attribute another name")

    def __deepcopy__(self, memo: dict[int, object]) -> Self:
        return self


class Metric(Declaration):
    """A column of the results."""

    kind: ClassVar[str]
    # For the metrics of a class that an earlier version has pickled.
    _is_signed = False
    _better: Literal["lower", "higher"] | None = None

    def __init__(
        self, about: str = "", *, unit: str | None = None, signed: bool = False, better: Literal["lower", "higher"] | None = None
    ) -> None:
        """Declares a metric in the body of a class. It has the name of its attribute.

        Args:
            about: What it measures, for reports.
            unit: The unit in tables and charts. Default: that of a name which ends in `_ms`, `_us`, `_s` or `_bytes`.
            signed: Whether a time may be negative without a warning, as the offset of a clock may.
            better: Which values win a `[[comparison]]`. Default: it has no winner.
        """
        super().__init__(about)
        self._unit = unit
        self._is_signed = signed
        if better not in ("lower", "higher", None):
            raise ValueError(f'`better` is "lower", "higher" or None, not {better!r}')
        self._better = better

    @property
    def better(self) -> Literal["lower", "higher"] | None:
        """Which values win a comparison."""
        return self._better

    @property
    def unit(self) -> str:
        """The unit in tables and charts."""
        by_name = (unit for ending, unit in _UNITS.items() if self.name.endswith(ending))
        return next(by_name, "") if self._unit is None else self._unit

    def _measure(self, how: str, value: float) -> None:
        if value < 0 and not self._is_signed and self.unit in TIME_UNITS:
            raise ValueError(
                f"`{self.name}` has got a negative duration. `cx.now` has another origin in each node and each life, and "
                "`cx.wall` may be wrong: measure with a `seedbed.Stopwatch`, or declare the metric with `signed=True`"
            )
        _native.measure(self.name, how, value)


class Counter(Metric):
    """A number that grows during a run, from 0. A warm-up does not count."""

    kind = "counter"

    def add(self, amount: float = 1) -> None:
        """Adds to it."""
        _native.measure(self.name, "add", amount)

    def __iadd__(self, amount: object) -> NoReturn:
        raise TypeError(f"`{self.name}` is a Counter: write `.add()` instead of `+=`")


class Number(Metric):
    """One number for each run. With `at_end`, it is what that function makes of the view at the end of the run."""

    kind = "number"

    def __init__(
        self,
        about: str = "",
        at_end: Callable[[Any], float | None] | None = None,
        *,
        unit: str | None = None,
        signed: bool = False,
        better: Literal["lower", "higher"] | None = None,
    ) -> None:
        """Declares a metric in the body of a class. It has the name of its attribute.

        Args:
            about: What it measures, for reports.
            at_end: Computes the number from the view at the end of the run. That of a `Crdt` gets a state.
            unit: The unit in tables and charts. Default: that of a name which ends in `_ms`, `_us`, `_s` or `_bytes`.
            signed: Whether a time may be negative without a warning, as the offset of a clock may.
            better: Which values win a `[[comparison]]`. Default: it has no winner.
        """
        super().__init__(about, unit=unit, signed=signed, better=better)
        self.at_end = at_end

    def set(self, value: float) -> None:
        """Sets it. The last value of a run counts."""
        self._measure("number", value)


class Samples(Metric):
    """Many numbers for each run, such as sizes. Reports show their distribution. For durations, use a `Stopwatch`."""

    kind = "samples"

    def add(self, value: float) -> None:
        """Adds one value."""
        self._measure("sample", value)

    def unfinished(self, value: float) -> None:
        """Adds a duration whose end nobody has seen: the true value is at least as large."""
        self._measure("unfinished", value)


class Stopwatch(Metric):
    """Durations from a beginning to an end, by the run's true clock. One that never ends counts as a censored value.

    A key tells durations apart, and is any value that a message can hold. All nodes and the probe share the keys, so one node can
    end what another one has begun. Without a key, each node has one duration of its own, and so has the probe.
    """

    kind = "samples"

    def begin(self, key: object = None) -> None:
        """Begins a duration now, unless one with this key is open."""
        _native.time(self.name, "begin", key)

    def end(self, key: object = None) -> None:
        """Ends the duration now, if it is open."""
        _native.time(self.name, "end", key)

    def give_up(self, key: object = None) -> None:
        """Stops waiting for its end: the true value is at least the time so far."""
        _native.time(self.name, "give_up", key)

    def cancel(self, key: object = None) -> None:
        """Forgets the duration, which then has no value."""
        _native.time(self.name, "cancel", key)


class Series(Metric):
    """A number that changes over time, such as the length of a queue."""

    kind = "series"

    def set(self, value: float) -> None:
        """Sets its value from now on."""
        self._measure("series", value)


class Word(Metric):
    """One word for each run, such as an outcome."""

    kind = "word"

    def set(self, word: str) -> None:
        """Sets it. The last word of a run counts."""
        _native.measure(self.name, "word", word)


class Rule(Declaration):
    """A check or a condition. In scenarios, its name has `-` instead of `_`."""

    def __set_name__(self, owner: type, name: str) -> None:
        super().__set_name__(owner, name.replace("_", "-"))

    def not_judged(self, reason: str) -> None:
        """Says that this run cannot show whether it holds. A violation still counts."""
        _native.not_judged(self.name, str(reason))


class Check(Rule):
    """A safety property that no run may violate. A node or the probe reports a violation.

    Each call of `require` is a case. A `counted` check without a case has not held. Any other passes with "no case counted".
    """

    # For the checks of a class that an earlier version has pickled.
    counted = False

    def __init__(self, about: str = "", *, counted: bool = False) -> None:
        """Declares a check in the body of a class. It has the name of its attribute, with `-` instead of `_`.

        Args:
            about: What must be true, for reports.
            counted: Whether it holds only in runs that call `require`.
        """
        super().__init__(about)
        self.counted = counted

    def require(self, holds: object, why: str | None = None) -> None:
        """Counts a case, and reports a violation unless `holds` is true."""
        if isinstance(holds, str) and _is_condition(why):
            raise TypeError(f"`require` of `{self.name}` takes the condition first and the message second: swap the arguments")
        if self._name is not None:
            _native.count_case(self._name)
        if holds is not True and not verdict(holds, f"the condition of `{self.name}`"):
            self._violate(why)

    def fail(self, why: str | None = None) -> None:
        """Reports a violation. The run continues."""
        self._violate(why)

    def _violate(self, why: str | None) -> None:
        _native.violate(self.name, f"not true: {self.about or self.name}" if why is None else str(why))
        _debugging.stop_in_frame(self.name, sys._getframe(2))


class Condition(Rule):
    """A statement about all nodes at one moment. A scenario can demand it with `eventually` or `always`."""

    def __init__(self, about: str, holds: Callable[[View], object]) -> None:
        """Declares a condition in the body of a class. It has the name of its attribute, with `-` instead of `_`.

        Args:
            about: What must be true, for reports.
            holds: Gets the view, and returns whether the statement is true now.
        """
        super().__init__(about)
        self.holds = holds


class Invariant(Condition):
    """A condition that must hold after every event. Like a `Check`, it is judged in every run."""
