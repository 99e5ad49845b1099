"""The processes of `_session.py` that this process has started. Warm ones wait here for the next call."""

import atexit
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from pathlib import Path
from typing import IO, NamedTuple

from ._channel import END_OF_ERRORS, Channel, buffered
from ._host import PROGRESS_VARIABLE

# After an interrupt, the command has so long to save its finished runs.
_SECONDS_TO_STOP = 5
# The command writes the path of its result folder into the file that this names. The link `latest` may lead to another call's.
_PATH_FILE_VARIABLE = "SEEDBED_RESULTS_PATH_FILE"
_FINDINGS_FILE_VARIABLE = "SEEDBED_FINDINGS_FILE"


class ErrorLine(NamedTuple):
    """A line of standard error."""

    text: str


class ErrorsEnded:
    """The command writes nothing more to standard error."""


class _Surroundings(NamedTuple):
    """What a process inherits. A warm one serves only calls that would start it in the same way."""

    folder: str
    inode: int
    variables: dict[str, str]
    path: list[str]
    # When each folder of installed packages has last changed. A warm process would keep the old code of a reinstalled package.
    installation_times: list[int]


class Session:
    """One process. Its lines of standard error arrive among the messages of its channel."""

    def __init__(self, surroundings: _Surroundings, is_warm: bool) -> None:
        self.surroundings = surroundings
        self._scratch = Path(tempfile.mkdtemp(prefix="seedbed-"))
        self.output_file = self._scratch / "output"
        self.path_file = self._scratch / "results"
        self.findings_file = self._scratch / "findings"
        environment = {
            # A notebook forces colours, which would end up in the texts of exceptions.
            **{name: value for name, value in surroundings.variables.items() if name not in ("CLICOLOR_FORCE", "FORCE_COLOR")},
            "PYTHONHASHSEED": "0",
            # The protocol must find the modules that the caller finds.
            "PYTHONPATH": os.pathsep.join(map(os.path.abspath, surroundings.path)),
            "PYTHONIOENCODING": "utf-8",
            "NO_COLOR": "1",
            PROGRESS_VARIABLE: "0.1",
            _PATH_FILE_VARIABLE: str(self.path_file),
            _FINDINGS_FILE_VARIABLE: str(self.findings_file),
        }
        self.process = subprocess.Popen(
            [sys.executable, "-P", "-m", "seedbed._session"],
            bufsize=0,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            env=environment,
            # Ctrl-C between two calls is not for a warm process.
            start_new_session=is_warm,
        )
        assert self.process.stdin and self.process.stdout and self.process.stderr
        self.channel = Channel(self.process.stdout, self.process.stdin)
        threading.Thread(target=self._read_errors, args=(self.process.stderr,), name="errors", daemon=True).start()
        _open.add(self)

    def _read_errors(self, pipe: IO[bytes]) -> None:
        with pipe, buffered(pipe) as lines:
            for line in lines:
                if text := line.removesuffix(END_OF_ERRORS):
                    self.channel.received.put(ErrorLine(text.decode(errors="replace").rstrip()))
                if line.endswith(END_OF_ERRORS):
                    self.channel.received.put(ErrorsEnded())
        self.channel.received.put(ErrorsEnded())

    def is_usable(self) -> bool:
        return self.process.poll() is None and self._scratch.is_dir()

    def interrupt(self) -> None:
        """The workers of the command end with it."""
        self.process.send_signal(signal.SIGINT if os.name == "posix" else signal.SIGTERM)
        self._wait()

    def close(self) -> None:
        _open.discard(self)
        self.channel.close()
        self._wait()
        shutil.rmtree(self._scratch, ignore_errors=True)

    def _wait(self) -> None:
        try:
            self.process.wait(_SECONDS_TO_STOP)
        except (subprocess.TimeoutExpired, KeyboardInterrupt):
            self.process.kill()
            self.process.wait()


_open: set[Session] = set()
# Threads share it without a lock: `pop` and `append` are atomic.
_idle: list[Session] = []


def take(is_warm: bool) -> Session:
    """The caller must `close` it, or give it to `keep_warm`."""
    times = [os.stat(folder).st_mtime_ns for folder in sys.path if "-packages" in Path(folder).name and os.path.isdir(folder)]
    surroundings = _Surroundings(os.getcwd(), os.stat(os.curdir).st_ino, os.environ.copy(), list(sys.path), times)
    while is_warm:
        try:
            session = _idle.pop()
        except IndexError:
            break
        if session.surroundings == surroundings and session.is_usable():
            return session
        session.close()
    return Session(surroundings, is_warm)


def keep_warm(session: Session) -> None:
    _idle.append(session)


@atexit.register
def _close_idle() -> None:
    while _idle:
        _idle.pop().close()


def _leave_to_parent() -> None:
    """A forked child must neither use these processes, nor keep them alive through its copies of their pipes."""
    for session in _open:
        session.channel.close()
    _open.clear()
    _idle.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_leave_to_parent)
