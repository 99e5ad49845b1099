"""The process in which `seedbed.run`, `check` and `hunt` do their commands. `_subprocess.py` is the caller's side."""

import os
import signal
import sys

from . import _executors, _native
from ._channel import END_OF_ERRORS, Channel, Command, Ended
from ._host import Host
from ._warm import Baseline


def main() -> int:
    # Python's handler would never run, because the main thread stays in the native module.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    # This process never outlives its caller, and its workers end with it.
    channel = Channel.to_parent(on_close=lambda: os._exit(0))
    baseline = Baseline()
    while isinstance(command := channel.received.get(), Command):
        with open(command.output, "ab") as output:
            os.dup2(output.fileno(), 1)
        _executors.caller = channel if command.has_executor else None
        host = Host(command.arguments[0])
        if not command.is_warm:
            return _native.main(host, command.arguments)
        code = _native.main_warm(host, command.arguments)
        sys.stderr.flush()
        os.write(2, END_OF_ERRORS)
        channel.send(Ended(code, takes_more=baseline.restore()))
    return 0


if __name__ == "__main__":
    sys.exit(main())
