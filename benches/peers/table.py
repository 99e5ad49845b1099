"""The table of a comparison: medians of both sides, their ratio, the goal, and whether it is met."""

import statistics
from collections.abc import Iterable, Sequence


class Row:
    """Medians of both sides, and what their ratio must be, unless our own figure reaches `enough`."""

    def __init__(self, what: str, peer: str, theirs: Sequence[float], ours: Sequence[float], goal: float, at_least: bool = True,
                 unit: str = "/s", enough: float | None = None) -> None:
        self.what, self.peer, self.goal, self.at_least, self.unit = what, peer, goal, at_least, unit
        self.theirs = statistics.median(theirs) if theirs else None
        self.ours = statistics.median(ours)
        self.value = self.ours if self.theirs is None else self.ours / self.theirs
        self.is_met = self.value >= goal if at_least else self.value <= goal
        self.is_met |= enough is not None and self.ours >= enough
        self.alternative = "" if enough is None else f", or {number(enough)}{unit}"

    def cells(self) -> list[str]:
        sign = ">=" if self.at_least else "<="
        theirs = "-" if self.theirs is None else number(self.theirs)
        value = number(self.value)
        return [self.what, self.peer, self.unit, theirs, number(self.ours), value, f"{sign} {self.goal:g}{self.alternative}",
                "yes" if self.is_met else "**no**"]


def number(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def table(rows: Iterable[Row]) -> None:
    print("| what | compared with | unit | theirs | Seedbed | ratio | goal | met |\n|---|---|---|---:|---:|---:|---:|---|")
    for row in rows:
        print("| " + " | ".join(row.cells()) + " |")
