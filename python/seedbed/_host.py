"""The process in which the command `seedbed` runs, as the native module sees it."""

import io
import os
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, TextIO

from . import _native

if TYPE_CHECKING:
    from ._code import Code, File
    from ._source import ImportedCode

# Only these commands run the code of a scenario or a cluster. All others read its declarations from its text.
EXECUTING_COMMANDS = frozenset(
    [
        "run",
        "machine-agent",
        "replay",
        "hunt",
        "shrink",
        "crashpoints",
        "explore",
        "explain",
        "diverge",
        "why",
        "score",
        "whatif",
        "up",
        "node",
        "join",
    ]
)
WORKER = "(worker)"
"""Stands for the command of a worker process."""

PROGRESS_VARIABLE = "SEEDBED_PROGRESS_SECONDS"
"""`seedbed.run` sets it to the time between the lines of progress that it reads."""


class Host:
    """`Host` in `command.rs` reads its attributes."""

    # A warm process has a new host for each experiment.
    _is_prepared = False

    def __init__(self, command: str) -> None:
        self._command = command
        self._executes = command in EXECUTING_COMMANDS or command == WORKER
        self._sources: dict[tuple[str, Path, tuple[File, ...]], ImportedCode] = {}
        self._named: set[str] = set()
        self.name = "seedbed" if command == WORKER else command_name()
        self.python = sys.executable
        self.library = _native.__file__
        self.interpreter = f"{sys.implementation.name} {sys.version_info.major}.{sys.version_info.minor}"
        self.progress_seconds = float(os.environ[PROGRESS_VARIABLE]) if PROGRESS_VARIABLE in os.environ else None
        self.is_deployed = command in ("node", "join")

    def load(self, file: str, class_name: str, folder: Path, companions: Sequence[tuple[str, str]] = ()) -> object:
        """Raises an exception with the words for the user. Each companion is a file and the name of a class."""
        from ._code import Code

        code = Code(file, folder)
        for companion in companions:
            code.add_companion(*companion)
        if not self._executes:
            from ._static import StaticSource

            # A merge with missing metrics would lose their columns.
            return StaticSource(code, class_name, must_be_whole=self._command == "merge")
        from ._source import Source

        return self._imported(
            code, " with ".join([class_name, *code.companions]), folder, lambda: Source(code, class_name, folder)
        )

    def load_policy(self, kind: str, file: str, class_name: str, folder: Path) -> object:
        """Like `load`, for a key of `[policy]`."""
        from ._code import Code

        code = Code(file, folder)
        if not self._executes:
            from .policy._static import StaticPolicySource

            return StaticPolicySource(code, class_name, kind, must_be_whole=self._command == "merge")
        from .policy._source import PolicySource

        return self._imported(code, f"{kind} policy {class_name}", folder, lambda: PolicySource(code, class_name, folder, kind))

    def _imported(self, code: "Code", name: str, folder: Path, import_it: "Callable[[], ImportedCode]") -> object:
        """Imports the same texts only once under each name."""
        if not self._named:
            self._prepare()
        self._name([file.path for file in code.files.values() if file.text or file is code.files[code.main]])
        key = (name, folder, tuple(code.files.values()))
        if key not in self._sources:
            self._sources[key] = import_it()
        source = self._sources[key]
        self._name(code.outside_files(source.imported))
        return source

    def _name(self, paths: list[str]) -> None:
        """Tells the user of each file once."""
        from ._paths import shown_path

        new = [path for path in paths if path not in self._named]
        self._named.update(new)
        if new and self._command != WORKER:
            print(f"importing {', '.join(map(shown_path, new))}", file=sys.stderr, flush=True)

    def _prepare(self) -> None:
        """Before the first import of the user's code."""
        from . import _ambient, _debugging, _observing, _watchdog

        if Host._is_prepared:
            return
        Host._is_prepared = True
        _ambient.install(self.is_deployed)
        if not self.is_deployed:
            _observing.install()
        _watchdog.start()
        if self._command == "explore":
            # It reports no metrics, and would refuse a step whose only use of the clock is to measure a latency.
            vars(_native)["measure"] = lambda metric, how, value: None
            vars(_native)["time"] = lambda metric, how, key: None
        is_replay = self._command == "replay"
        sys.stdout = _Printed(sys.stdout if is_replay else sys.stderr if self.is_deployed else None)
        sys.breakpointhook = _debugging.on_breakpoint if is_replay else lambda *arguments, **options: None


class _Printed(io.TextIOBase):
    """What nodes print goes to the event log. Without one, it goes to `otherwise`, or nowhere."""

    encoding = "utf-8"

    def __init__(self, otherwise: TextIO | None) -> None:
        self._otherwise = otherwise

    def writable(self) -> bool:
        return True

    def write(self, text: str) -> int:
        if not _native.print_to_log(text.encode(errors="replace").decode()) and self._otherwise is not None:
            try:
                self._otherwise.write(text)
                self._otherwise.flush()
            except (OSError, UnicodeError):
                # No run may depend on its reader.
                pass
        return len(text)


def command_name() -> str:
    """The words with which a user runs this installation's command. Another `seedbed` may come first in the path."""
    import shutil
    import sysconfig

    from ._shell import quoted_program

    script = shutil.which("seedbed", path=sysconfig.get_path("scripts"))
    found = shutil.which("seedbed")
    if script is not None and found is not None and os.path.samefile(found, script):
        return "seedbed"
    # Under cmd, the launcher that pip makes for a script cannot read a path with quotes in its middle.
    if script is None or (os.name == "nt" and " " in script):
        return f"{quoted_program(sys.executable)} -m seedbed"
    return quoted_program(script)


def close_standard_streams() -> None:
    """Leaves only standard error."""
    nowhere = os.open(os.devnull, os.O_RDWR)
    for stream in (0, 1):
        os.dup2(nowhere, stream)
    os.close(nowhere)
