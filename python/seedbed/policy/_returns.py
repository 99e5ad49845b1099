"""Finds the `return` that has given an illegal answer.

The protocol judges an answer when the method's frame is gone, and the state has changed, so the call cannot be repeated. A method
that returns on several lines is therefore watched in each call. All other methods cost nothing.
"""

import dis
import sys
from collections.abc import Callable
from types import CodeType, FrameType

NEEDS_TRACED_CALLS = sys.version_info < (3, 12)
"""Without `sys.monitoring`, each call of a watched method must go through `call_traced`."""

_TOOL = "seedbed"
# The ids that Python does not reserve for debuggers, coverage, profilers and optimisers.
_FREE_TOOL_IDS = (3, 4)

# The watched code that has returned last, and the offset of its last instruction. Runs take turns, so one place is enough.
_latest_code: CodeType | None = None
_latest_offset = 0


def has_several(code: CodeType) -> bool:
    """Whether the code can return on more than one line."""
    return len(set(_lines_by_offset(code).values())) > 1


def latest_line(code: CodeType) -> int:
    """The line on which the code has just returned. If another tool kept it from being watched, its first line."""
    lines = _lines_by_offset(code)
    if not has_several(code):
        return next(iter(lines.values()), code.co_firstlineno)
    return lines.get(_latest_offset, code.co_firstlineno) if code is _latest_code else code.co_firstlineno


def watch(code: CodeType) -> None:
    """Lets Python report each return of this code, and of no other."""
    if sys.version_info >= (3, 12):
        monitoring = sys.monitoring
        tool = next((it for it in _FREE_TOOL_IDS if monitoring.get_tool(it) in (None, _TOOL)), None)
        if tool is None:
            return
        if monitoring.get_tool(tool) is None:
            monitoring.use_tool_id(tool, _TOOL)
            monitoring.register_callback(tool, monitoring.events.PY_RETURN, _note)
        monitoring.set_local_events(tool, code, monitoring.events.PY_RETURN)


def call_traced(code: CodeType, method: Callable[..., object], arguments: tuple[object, ...]) -> object:
    """A held frame keeps its last instruction. So the profiler only takes the frame, and the body runs without it."""
    held: FrameType | None = None

    def hold(frame: FrameType, event: str, argument: object) -> None:
        nonlocal held
        # The frames of decorators come first.
        if frame.f_code is code:
            sys.setprofile(None)
            held = frame

    if sys.getprofile() is not None:
        _note(None, 0)
        return method(*arguments)
    sys.setprofile(hold)
    try:
        return method(*arguments)
    finally:
        if held is None:
            sys.setprofile(None)
            _note(None, 0)
        else:
            _note(code, held.f_lasti)
            # The frame refers to its caller, so it would wait for the collector of cycles.
            held = None


def _note(code: CodeType | None, offset: int, answer: object = None) -> None:
    global _latest_code, _latest_offset
    _latest_code = code
    _latest_offset = offset


def _lines_by_offset(code: CodeType) -> dict[int, int]:
    returns = (it for it in dis.get_instructions(code) if it.opname in ("RETURN_VALUE", "RETURN_CONST"))
    return {it.offset: it.positions.lineno for it in returns if it.positions and it.positions.lineno}
