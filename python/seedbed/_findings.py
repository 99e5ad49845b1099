"""What `seedbed.hunt` has found."""

import json
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any


@dataclass(frozen=True, kw_only=True)
class Finding:
    """A violated check, with a short scenario that shows it.

    Attributes:
        check: The name of the check.
        message: What is wrong in the saved scenario.
        at: The simulated time of the violation, in seconds. It is 0 for one that has no time.
        point: The value of each axis of the sweep.
        run: The first run of the hunt that has shown it.
        count: The number of runs that have shown it.
        changes: The settings that the hunt has changed for it.
        path: The saved scenario, for `seedbed.run` and for the commands `replay` and `explain`.
        scenario: The text of that file.
    """

    check: str
    message: str
    at: float
    point: dict[str, str]
    run: int
    count: int
    changes: list[str]
    path: Path
    scenario: str = field(repr=False)


class HuntFailure(AssertionError):
    """A hunt has found a violation, or has never judged a named check.

    Attributes:
        findings: What `hunt` would have returned with `raises=False`.
    """

    findings: list[Finding]


class GapWarning(UserWarning):
    """A test has not judged something."""


class Outcome:
    """The lines of `framework/src/commands/hunt/record.rs`."""

    def __init__(self, lines: bytes) -> None:
        records = [json.loads(line) for line in lines.splitlines()]
        self.findings = [_finding(record) for record in records if record["kind"] == "finding"]
        self.gaps: list[str] = [record["text"] for record in records if record["kind"] == "gap"]
        self.warnings: list[str] = [record["text"] for record in records if record["kind"] == "warning"]
        self.has_unjudged_check = any(record["kind"] == "strict" for record in records)


def _finding(record: dict[str, Any]) -> Finding:
    path = Path(record["path"])
    plain = {name: record[name] for name in ("check", "message", "at", "run", "count", "changes")}
    return Finding(**plain, point=dict(record["point"]), path=path, scenario=path.read_text(encoding="utf-8"))
