"""Runs the command `seedbed` for a notebook or a test.

A new process has the fixed order of sets that runs need, and an interrupt ends it without harm to the caller.
"""

import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import warnings
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from ._host import PROGRESS_VARIABLE

_PROGRESS = re.compile(r"(?P<name>.*): (?P<done>\d+) of (?P<all>\d+) runs")
_BAR_WIDTH = 30
# Where a line cannot be written again, there is one so often.
_SECONDS_BETWEEN_LINES = 10
# After an interrupt, the command has so long to save its finished runs.
_SECONDS_TO_STOP = 5
_VIOLATED = 1
# The command writes the path of its result folder into the file that this names. The link `latest` may lead to another call's.
_PATH_FILE_VARIABLE = "SEEDBED_RESULTS_PATH_FILE"


class SeedbedError(Exception):
    """The command has failed, for example because the scenario is invalid. The message is the command's."""


class Finished(NamedTuple):
    """A command that has done its work."""

    holds: bool
    printed: str
    # The result folder, if the command makes one.
    folder: str
    warned: list[str]


class _Progress:
    """A bar in a notebook or on a terminal, and otherwise a line now and then."""

    def __init__(self, is_shown: bool) -> None:
        is_notebook = "ipykernel" in sys.modules
        # A notebook paints standard error red.
        self._stream = sys.stdout if is_notebook else sys.stderr
        self._is_shown = is_shown
        self._has_bar = is_notebook or self._stream.isatty()
        self._last_line = time.monotonic()
        self._width = 0

    def show(self, name: str, done: int, total: int) -> None:
        if self._is_shown and self._has_bar:
            filled = _BAR_WIDTH * done // total
            bar = f"{name} [{'#' * filled:{_BAR_WIDTH}}] {done} of {total} runs"
            print(f"\r{bar}", end="", file=self._stream, flush=True)
            self._width = len(bar)
        elif time.monotonic() >= self._last_line + _SECONDS_BETWEEN_LINES:
            self._last_line = time.monotonic()
            self.say(f"{name}: {done} of {total} runs")

    def say(self, line: str) -> None:
        self.clear()
        if self._is_shown:
            print(line, file=self._stream, flush=True)

    def clear(self) -> None:
        if self._width:
            print(f"\r{'':{self._width}}\r", end="", file=self._stream, flush=True)
            self._width = 0


def execute(arguments: Sequence[str], shows_progress: bool) -> Finished:
    """Raises `SeedbedError` if the command fails. Its warnings become those of Python."""
    # Only a process that runs protocols has this module.
    if "seedbed._ambient" in sys.modules:
        raise SeedbedError(
            'a protocol\'s file starts an experiment when it is imported: put that under `if __name__ == "__main__"`'
        )
    environment = {
        # A notebook forces colours, which would end up in the texts of exceptions.
        **{name: value for name, value in os.environ.items() if name not in ("CLICOLOR_FORCE", "FORCE_COLOR")},
        "PYTHONHASHSEED": "0",
        # The protocol must find the modules that the caller finds.
        "PYTHONPATH": os.pathsep.join(os.path.abspath(path) for path in sys.path),
        "PYTHONIOENCODING": "utf-8",
        "NO_COLOR": "1",
        PROGRESS_VARIABLE: "0.1",
    }
    progress, errors = _Progress(shows_progress), list[str]()
    warned: list[str] = []
    with tempfile.TemporaryFile() as output, tempfile.TemporaryDirectory() as scratch:
        path_file = Path(scratch, "results")
        environment[_PATH_FILE_VARIABLE] = str(path_file)
        words = [sys.executable, "-P", "-m", "seedbed", *arguments]
        with subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.PIPE, env=environment) as process:
            try:
                for line in process.stderr or ():
                    _take(line.decode(errors="replace").rstrip(), progress, errors, warned)
            except BaseException:
                _stop(process)
                raise
            finally:
                progress.clear()
        output.seek(0)
        printed = output.read().decode(errors="replace")
        folder = os.fsdecode(path_file.read_bytes()) if path_file.exists() else ""
    if process.returncode not in (0, _VIOLATED) or (process.returncode == _VIOLATED and not printed):
        raise SeedbedError("\n".join(errors).removeprefix("error: ") or f"seedbed has ended with the code {process.returncode}")
    for error in errors:
        progress.say(error)
    return Finished(process.returncode == 0, printed, folder, warned)


def _take(line: str, progress: _Progress, errors: list[str], warned: list[str]) -> None:
    """Sorts a line of standard error."""
    if counted := _PROGRESS.fullmatch(line):
        progress.show(counted["name"], int(counted["done"]), int(counted["all"]))
    elif line.startswith("warning: "):
        progress.clear()
        warned.append(line.removeprefix("warning: "))
        # The frames of `execute` and of `run`, `check` or `hunt` are above this one.
        warnings.warn(warned[-1], stacklevel=4)
    elif errors or line.startswith(("error", "Traceback")):
        errors.append(line)
    else:
        progress.say(line)


def _stop(process: "subprocess.Popen[bytes]") -> None:
    """The workers of the command end with it."""
    try:
        process.send_signal(signal.SIGINT if os.name == "posix" else signal.SIGTERM)
        process.wait(_SECONDS_TO_STOP)
    except (subprocess.TimeoutExpired, KeyboardInterrupt):
        process.kill()
        process.wait()
