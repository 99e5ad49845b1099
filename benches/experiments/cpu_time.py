"""The CPU time of `seedbed run`, for the scripts beside this file."""

import resource
import subprocess
import sys
from pathlib import Path

# With few seeds, a scenario may miss a violation that it expects. Its runs are complete all the same.
CHECK_FAILED = 1


def time_run(program: Path, arguments: list[str], out: Path, timeout: float | None = None) -> float:
    """Runs a scenario on one core. Returns the seconds in user and system mode."""
    command = [str(program.resolve()), "run", *arguments, "--jobs=1", f"--out={out}"]
    before = _children_seconds()
    ended = subprocess.run(command, capture_output=True, text=True, check=False, timeout=timeout)
    if ended.returncode not in (0, CHECK_FAILED) or not (out / "runs.csv").exists():
        sys.exit(f"{' '.join(command)} has failed:\n{ended.stderr}")
    return _children_seconds() - before


def _children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime
