"""`seedbed replay --pdb`, and `breakpoint()` in a replay."""

import sys
from types import FrameType, TracebackType
from typing import Any, NamedTuple

from . import _native


class _Stop(NamedTuple):
    check: str
    message: str


# The violation that the debugger waits for, until it has come.
_stop: _Stop | None = None

is_debugging = False
"""Whether a step may take any time, because somebody looks at it."""


def arm(check: str, message: str) -> None:
    """Lets the next run stop at the first violation of this check."""
    global _stop
    _stop = _Stop(check, message)


def _debugger() -> Any:
    global is_debugging
    import pdb

    is_debugging = True
    _native.wait_for_debugger()
    sys.stdout = sys.__stdout__
    # Its own handler of Ctrl-C needs the main thread.
    return pdb.Pdb(nosigint=True)


def _interact(frame: FrameType | None, trace: TracebackType | None, advice: str = "") -> None:
    global _stop
    if _stop is not None:
        (check, message), _stop = _stop, None
        debugger = _debugger()
        print(f"\u2717 {check}: {message.splitlines()[0]}{advice}")
        debugger.reset()
        debugger.interaction(frame, trace)


def stop_after(error: BaseException) -> None:
    """Stops in the innermost frame of an exception that is the user's."""
    from ._paths import is_seedbed

    if _stop is None or _stop.check not in ("no-panic", "no-hang"):
        return
    traces = []
    trace = error.__traceback__
    while trace is not None:
        traces.append(trace)
        trace = trace.tb_next
    shown: TracebackType | None = None
    for trace in reversed([it for it in traces if not is_seedbed(it.tb_frame.f_code.co_filename)] or traces):
        shown = TracebackType(shown, trace.tb_frame, trace.tb_lasti, trace.tb_lineno)
    if shown is not None:
        _interact(None, shown)


def stop_in_frame(check: str, frame: FrameType) -> None:
    """Stops where the user's code reports a violation."""
    if _stop is not None and _stop.check == check:
        _interact(frame, None)


def stop_with_view(view: Any) -> None:
    """Stops at a violation that Seedbed has found itself."""
    if _stop is not None:
        nodes = view.up  # noqa: F841 (for the debugger)
        _interact(sys._getframe(), None, "\n`nodes` has the objects of the nodes that are up, and `view` the rest.")


def on_breakpoint(*arguments: object, **options: object) -> None:
    """For `sys.breakpointhook`."""
    _debugger().set_trace(sys._getframe(1))
