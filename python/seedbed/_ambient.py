"""Brings the standard library's sources of chance and time under the control of the engine.

The new functions ask for the step that is under way on their thread. Outside any step, clocks and `os.urandom` are the real ones.
"""

import os
import random
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any

from . import _native
from ._dice import DICE, RANDOM, WITHOUT_DICE

_NANOS_PER_SECOND = 1e9
# The clock of version 1 counts in 100 ns, from the year 1582.
_UUID_EPOCH = 0x01B21DD213814000
_UUID_CLOCK_SEQUENCE_BITS = 14
# A node's number with this bit is no hardware address.
_UUID_MULTICAST = 1 << 40


def install() -> None:
    """Must come before the user's imports, which may take the functions by their names."""
    for name in random.__all__:
        if isinstance(getattr(getattr(random, name), "__self__", None), random.Random):
            setattr(random, name, getattr(RANDOM, name))
    _replace(random.Random, "seed", _seed)
    _replace(os, "urandom", _urandom)
    # `secrets` and `random.SystemRandom` use this one.
    _replace(random, "_urandom", _urandom)
    _replace(uuid, "uuid1", _uuid1)
    _replace(time, "sleep", _sleep)
    for name, is_wall in (("time", True), ("monotonic", False), ("perf_counter", False)):
        setattr(time, name, _clock(getattr(time, name), is_wall, lambda nanos: nanos / _NANOS_PER_SECOND))
        setattr(time, f"{name}_ns", _clock(getattr(time, f"{name}_ns"), is_wall, int))
    for name in ("gmtime", "localtime", "ctime"):
        _replace(time, name, _of_present_time)
    _replace(time, "asctime", lambda real: lambda moment=None: real(moment or time.localtime()))
    _replace(time, "strftime", lambda real: lambda form, moment=None: real(form, moment or time.localtime()))
    if hasattr(time, "clock_gettime"):
        _replace(time, "clock_gettime", lambda real: _numbered_clock(real, time.time, time.monotonic))
        _replace(time, "clock_gettime_ns", lambda real: _numbered_clock(real, time.time_ns, time.monotonic_ns))


def _replace(owner: object, name: str, replacement: Callable[[Any], Callable[..., Any]]) -> None:
    setattr(owner, name, replacement(getattr(owner, name)))


def _clock(real: Callable[[], float], is_wall: bool, unit: Callable[[int], float]) -> Callable[[], float]:
    def clock() -> float:
        nanos = _native.clock(is_wall)
        return real() if nanos is None else unit(nanos)

    return clock


def _of_present_time(real: Callable[[float], object]) -> Callable[..., object]:
    return lambda seconds=None: real(time.time() if seconds is None else seconds)


def _numbered_clock(
    real: Callable[[int], float], wall: Callable[[], float], steady: Callable[[], float]
) -> Callable[[int], float]:
    return lambda clock: real(clock) if _native.clock(False) is None else wall() if clock == time.CLOCK_REALTIME else steady()


def _sleep(real: Callable[[float], None]) -> Callable[[float], None]:
    def sleep(seconds: float) -> None:
        if _native.clock(False) is not None:
            raise RuntimeError("`time.sleep` would stop all nodes: use `cx.set`, or `await cx.sleep` in an `async def`")
        real(seconds)

    return sleep


def _urandom(real: Callable[[int], bytes]) -> Callable[[int], bytes]:
    return lambda length: DICE.secret(length) if _native.has_dice() else real(length)


def _seed(real: Callable[..., None]) -> Callable[..., None]:
    def seed(self: random.Random, a: object = None, version: int = 2) -> None:
        # Other users of unseeded generators, such as `tempfile`, must stay unpredictable.
        caller = sys._getframe(1)
        while caller.f_back is not None and caller.f_globals is vars(random):
            caller = caller.f_back
        if a is None and self is not WITHOUT_DICE and caller.f_globals.get("__name__") not in sys.stdlib_module_names:
            a = RANDOM.getrandbits(128)
        real(self, a, version)

    return seed


def _uuid1(real: Callable[..., uuid.UUID]) -> Callable[..., uuid.UUID]:
    def uuid1(node: int | None = None, clock_seq: int | None = None) -> uuid.UUID:
        nanos = _native.clock(True)
        if nanos is None:
            return real(node, clock_seq)
        ticks = nanos // 100 + _UUID_EPOCH
        sequence = RANDOM.getrandbits(_UUID_CLOCK_SEQUENCE_BITS) if clock_seq is None else clock_seq
        address = RANDOM.getrandbits(48) | _UUID_MULTICAST if node is None else node
        fields = (ticks & 0xFFFFFFFF, ticks >> 32 & 0xFFFF, ticks >> 48 & 0x0FFF, sequence >> 8 & 0x3F, sequence & 0xFF, address)
        return uuid.UUID(fields=fields, version=1)

    return uuid1
