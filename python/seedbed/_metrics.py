"""Metrics and checks. Each is one line in the class of a node or of its probe, and has the name of its attribute."""

import sys
from collections.abc import Awaitable, Callable, Iterator
from typing import ClassVar, NoReturn, Self

from . import _debugging, _native
from ._context import View

# A metric has a unit if its name ends so.
_UNITS = {"_ms": "ms", "_us": "us", "_s": "s", "_bytes": "B"}


def verdict(value: object, source: str) -> bool:
    """A list or a generator would count as true, whatever its items are. `source` names what has given the value."""
    if isinstance(value, Iterator | Awaitable) or (
        isinstance(value, list | tuple) and value and all(type(it) is bool for it in value)
    ):
        raise TypeError(
            f"{source} has given a {type(value).__name__} in the place of True or False: is `all(...)` or `any(...)` missing?"
        )
    return bool(value)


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
    """A column of the results. Without `unit`, a name that ends in `_ms`, `_us`, `_s` or `_bytes` gives the unit."""

    kind: ClassVar[str]

    def __init__(self, about: str = "", *, unit: str | None = None) -> None:
        super().__init__(about)
        self._unit = unit

    @property
    def unit(self) -> str:
        """The unit in tables and charts."""
        by_name = (unit for ending, unit in _UNITS.items() if self.name.endswith(ending))
        return next(by_name, "") if self._unit is None else self._unit


class Counter(Metric):
    """A number that grows during a run, from 0. A warm-up does not count."""

    kind = "counter"

    def add(self, amount: float = 1) -> None:
        """Adds to it."""
        _native.measure(self.name, "add", amount)

    def __iadd__(self, amount: object) -> NoReturn:
        raise TypeError(f"`{self.name}` is a Counter: write `.add()` in the place of `+=`")


class Number(Metric):
    """One number for each run. With `at_end`, it is what that function makes of the view at the end of the run."""

    kind = "number"

    def __init__(self, about: str = "", at_end: Callable[[View], float | None] | None = None, *, unit: str | None = None) -> None:
        super().__init__(about, unit=unit)
        self.at_end = at_end

    def set(self, value: float) -> None:
        """Sets it. The last value of a run counts."""
        _native.measure(self.name, "number", value)


class Samples(Metric):
    """Many numbers for each run, such as latencies. Reports show their distribution."""

    kind = "samples"

    def add(self, value: float) -> None:
        """Adds one value."""
        _native.measure(self.name, "sample", value)

    def unfinished(self, value: float) -> None:
        """Adds a duration whose end nobody has seen: the true value is at least as large."""
        _native.measure(self.name, "unfinished", value)


class Series(Metric):
    """A number that changes over time, such as the length of a queue."""

    kind = "series"

    def set(self, value: float) -> None:
        """Sets its value from now on."""
        _native.measure(self.name, "series", value)


class Word(Metric):
    """One word for each run, such as an outcome."""

    kind = "word"

    def set(self, word: str) -> None:
        """Sets it. The last word of a run counts."""
        _native.measure(self.name, "word", word)


class Rule(Declaration):
    """A check or a condition. In scenarios, its name has `-` in the place of `_`."""

    def __set_name__(self, owner: type, name: str) -> None:
        super().__set_name__(owner, name.replace("_", "-"))


class Check(Rule):
    """A promise that no run may break. A node or the probe reports a violation."""

    def require(self, holds: object, why: str | None = None) -> None:
        """Reports a violation unless `holds` is true."""
        if holds is not True and not verdict(holds, f"the condition of `{self.name}`"):
            self._violate(why)

    def fail(self, why: str | None = None) -> None:
        """Reports a violation. The run goes on."""
        self._violate(why)

    def _violate(self, why: str | None) -> None:
        _native.violate(self.name, f"not true: {self.about or self.name}" if why is None else str(why))
        _debugging.stop_in_frame(self.name, sys._getframe(2))


class Condition(Rule):
    """A statement about all nodes at one moment. A scenario can demand it with `eventually` or `always`."""

    def __init__(self, about: str, holds: Callable[[View], object]) -> None:
        super().__init__(about)
        self.holds = holds


class Invariant(Condition):
    """A condition that must hold after every event. Like a `Check`, it applies unless the scenario lists other checks."""
