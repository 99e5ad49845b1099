"""The command `seedbed`."""

import os
import signal
import sys

from . import _native
from ._host import EXECUTING_COMMANDS, Host


def main() -> int:
    """Runs the command with the arguments of this process, and returns its exit code."""
    arguments = sys.argv[1:]
    command = arguments[0] if arguments else ""
    # Python's handler would never run, because the main thread stays in the native module.
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    if command in EXECUTING_COMMANDS and (sys.flags.hash_randomization or os.environ.get("PYTHONHASHSEED") != "0"):
        return _start_again(arguments)
    return _native.main(Host(command), arguments)


def _start_again(arguments: list[str]) -> int:
    """The order of a set of texts depends on a seed that only a new interpreter can take. Workers and nodes inherit it."""
    os.environ["PYTHONHASHSEED"] = "0"
    words = [sys.executable, "-P", "-m", "seedbed", *arguments]
    if os.name == "posix":
        os.execv(sys.executable, words)
    import subprocess

    return subprocess.call(words)


if __name__ == "__main__":
    sys.exit(main())
