"""What each check of an experiment has come to: held, violated, not judged or not exercised."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

Row = Mapping[str, str]

# In `checks.csv`, the name of a check that must be violated has one of these endings.
_EXPECTED = (": broken, as expected", ": expected to break")
# The columns of `verdicts.csv` that count runs. Older folders lack the last two.
_COUNTS = ("held", "violated", "not_judged", "not_exercised", "uncounted")


@dataclass(frozen=True, kw_only=True)
class Verdict:
    """A check, and the number of runs with each outcome.

    Attributes:
        check: The name of the check.
        role: One of "named", "expected" to be violated, "unnamed" by the scenario and judged anyway, or "unchecked".
        held: The number of runs in which it has held.
        violated: The number of runs that have violated it.
        not_judged: The number of runs that could not judge it.
        reason: Why runs have not judged it.
        not_exercised: The runs in which nothing could have violated it. If `[[check]]` asks for it, they count as not judged
            instead.
        uncounted: Those runs of `held` in which `require` never ran. See `Check`.
    """

    check: str
    role: str
    held: int
    violated: int
    not_judged: int = 0
    reason: str = ""
    not_exercised: int = 0
    uncounted: int = 0

    @property
    def outcome(self) -> Literal["held", "violated", "not judged", "not exercised"]:
        """A check has held only if some run has judged it, and none has left it open."""
        if self.violated:
            return "violated"
        if self.not_exercised and not self.held and not self.not_judged:
            return "not exercised"
        return "held" if self.held and not self.not_judged else "not judged"

    def __str__(self) -> str:
        reason = f" ({self.reason})" if self.reason else ""
        if self.role == "unchecked":
            return f"– {self.check}: left out{reason}"
        counts = {
            "violated": self.violated,
            "held": self.held - self.uncounted,
            "no case counted": self.uncounted,
            "not exercised": self.not_exercised,
            "not judged": self.not_judged,
        }
        text = ", ".join(f"{outcome} in {count} run{'s' * (count != 1)}" for outcome, count in counts.items() if count)
        if self.role == "expected":
            return f"{'✓' if self.violated else '✗'} {self.check}, expected to break: {text or 'not judged'}{reason}"
        mark = {"held": "✓" if counts["held"] else "–", "violated": "✗", "not judged": "?", "not exercised": "–"}[self.outcome]
        return f"{mark} {self.check}: {text or 'not judged'}{reason}"


def read(checks: Sequence[Row], verdicts: Sequence[Row]) -> list[Verdict]:
    """Joins two tables. Only `checks.csv` has guarantees such as `no-panic`, and older folders have no `verdicts.csv`."""
    joined: dict[tuple[str, str], Verdict] = {}
    for row in checks:
        ending = next((ending for ending in _EXPECTED if row["name"].endswith(ending)), "")
        check = row["name"].removesuffix(ending)
        role = "expected" if ending else "named"
        joined[check, role] = Verdict(check=check, role=role, held=int(row["holds"]), violated=int(row["violated"]))
    for row in verdicts:
        counts = {outcome: int(row.get(outcome, 0)) for outcome in _COUNTS}
        joined[row["check"], row["role"]] = Verdict(check=row["check"], role=row["role"], reason=row["reason"], **counts)
    return list(joined.values())


def fails(verdict: Verdict) -> bool:
    """Whether it keeps `seedbed run` from ending with 0."""
    if verdict.role == "expected":
        return not verdict.violated
    is_stalled = verdict.check == "machine" and verdict.not_judged > 0
    return verdict.role == "named" and (verdict.violated > 0 or is_stalled)


def lines_of_violation(row: Row) -> Iterator[str]:
    """The run, the message with its traceback, and the command that repeats the run."""
    at = f" at {row['at_s']} s" if row["at_s"] else ""
    yield from f"seed {row['seed']}{at}: {row['message']}".splitlines()
    yield row["command"]
