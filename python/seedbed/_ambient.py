"""Brings the standard library's sources of chance and time under the control of the engine.

The new functions ask for the step that is under way on their thread. Outside any step, clocks and `os.urandom` are the real ones.
"""

import datetime
import os
import random
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any

from . import _distributions, _generators, _native, _uuids
from ._dice import DICE, RANDOM
from ._patching import BuiltIn, after_import, set_on_native_class
from ._paths import is_importing_library

_NANOS_PER_SECOND = 1_000_000_000
_NANOS_PER_MICROSECOND = 1000


def install(is_deployed: bool) -> None:
    """Must come before the user's imports, which may take the functions by their names."""
    _install_chance()
    _install_clocks()
    _install_time_zone()
    _install_calendar()
    after_import("logging", _log_like_print)
    # The nodes of a real cluster have no run whose seed they could follow.
    if not is_deployed:
        after_import("numpy.random", _generators.patch_numpy)


def _install_chance() -> None:
    _distributions.install()
    for name in random.__all__:
        if isinstance(getattr(getattr(random, name), "__self__", None), random.Random):
            setattr(random, name, getattr(RANDOM, name))
    # Libraries such as networkx take the generator behind those functions.
    vars(random)["_inst"] = RANDOM
    random.Random.seed = _generators.seed_method(random.Random.seed)  # type: ignore[method-assign]
    random.Random.setstate = _generators.setstate_method(random.Random.setstate)  # type: ignore[method-assign]
    _replace(os, "urandom", _urandom)
    # A pickle has the function under the name of its native module.
    _replace(sys.modules[os.name], "urandom", _urandom)
    # `secrets` and `random.SystemRandom` use this one.
    _replace(random, "_urandom", _urandom)
    _replace(uuid, "uuid1", _uuids.version_1)
    if hasattr(uuid, "uuid7"):
        _replace(uuid, "uuid6", _uuids.version_6)
        _replace(uuid, "uuid7", _uuids.version_7)


def _install_clocks() -> None:
    _replace(time, "sleep", _sleep)
    _replace(time, "time", lambda real: _clock(real, _wall_seconds))
    _replace(time, "time_ns", lambda real: _clock(real, lambda: _native.clock(True)))
    for name in ("monotonic", "perf_counter"):
        _replace(time, name, lambda real: _clock(real, _native.steady_seconds))
        _replace(time, f"{name}_ns", lambda real: _clock(real, lambda: _native.clock(False)))
    if hasattr(time, "clock_gettime"):
        _replace(time, "clock_gettime", lambda real: _numbered_clock(real, time.time, time.monotonic))
        _replace(time, "clock_gettime_ns", lambda real: _numbered_clock(real, time.time_ns, time.monotonic_ns))


def _install_time_zone() -> None:
    """No digest may depend on the machine's time zone."""
    os.environ["TZ"] = "UTC0"
    if sys.platform == "win32":
        import ctypes

        # Python has no `time.tzset` there. This is what it would do, with the C runtime that Python itself uses.
        ctypes.CDLL("ucrtbase")._tzset()
        vars(time).update(timezone=0, altzone=0, daylight=0, tzname=("UTC", "UTC"))
    else:
        time.tzset()


def _install_calendar() -> None:
    for name in ("gmtime", "localtime", "ctime"):
        _replace(time, name, _of_present_time)
    _replace(time, "asctime", lambda real: lambda moment=None: real(moment or time.localtime()))
    _replace(time, "strftime", lambda real: lambda form, moment=None: real(form, moment or time.localtime()))

    def now(cls: Any, tz: datetime.tzinfo | None = None) -> Any:
        seconds, nanos = divmod(time.time_ns(), _NANOS_PER_SECOND)
        return cls.fromtimestamp(seconds, tz).replace(microsecond=nanos // _NANOS_PER_MICROSECOND)

    def utcnow(cls: Any) -> Any:
        return now(cls, datetime.UTC).replace(tzinfo=None)

    def today(cls: Any) -> Any:
        return cls.fromtimestamp(time.time())

    set_on_native_class(datetime.datetime, "now", classmethod(now))
    set_on_native_class(datetime.datetime, "utcnow", classmethod(utcnow))
    set_on_native_class(datetime.date, "today", classmethod(today))


def _log_like_print(logging: Any) -> None:
    """What a node or a probe logs to standard error goes where its `print` goes."""
    real = logging.StreamHandler.emit

    def emit(handler: Any, record: object) -> None:
        if handler.stream is not sys.stderr or _native.clock(False) is None:
            real(handler, record)
            return
        try:
            sys.stdout.write(handler.format(record) + handler.terminator)
        except Exception:
            handler.handleError(record)

    logging.StreamHandler.emit = emit


def _replace(module: object, name: str, replacement: Callable[[Any], Callable[..., Any]]) -> None:
    setattr(module, name, BuiltIn(replacement(getattr(module, name))))


def _wall_seconds() -> float | None:
    nanos = _native.clock(True)
    # `cx.wall` rounds in the same way.
    return None if nanos is None else float(nanos) / _NANOS_PER_SECOND


def _clock(real: Callable[[], float], simulated: Callable[[], float | None]) -> Callable[[], float]:
    def clock() -> float:
        reading = simulated()
        return real() if reading is None else reading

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
    # A library is imported once in each process, so it must not take draws from the step in which that happens.
    return lambda length: DICE.secret(length) if _native.has_dice() and not is_importing_library() else real(length)
