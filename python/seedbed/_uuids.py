"""The UUIDs that hold a time. Those of the standard library use the machine's address, and keep their last time in globals."""

import uuid
from collections.abc import Callable

from . import _native
from ._dice import RANDOM

# The clock of versions 1 and 6 counts in 100 ns, from the year 1582.
_EPOCH = 0x01B21DD213814000
_CLOCK_SEQUENCE_BITS = 14
# A node's number with this bit is not a hardware address.
_MULTICAST = 1 << 40
_NANOS_PER_MILLISECOND = 1_000_000
_SERIAL_BITS = 22


def _low_half(node: int | None, clock_seq: int | None) -> int:
    sequence = RANDOM.getrandbits(_CLOCK_SEQUENCE_BITS) if clock_seq is None else clock_seq
    address = RANDOM.getrandbits(48) | _MULTICAST if node is None else node
    return sequence % (1 << _CLOCK_SEQUENCE_BITS) << 48 | address


def version_1(real: Callable[..., uuid.UUID]) -> Callable[..., uuid.UUID]:
    def uuid1(node: int | None = None, clock_seq: int | None = None) -> uuid.UUID:
        nanos = _native.clock(True)
        if nanos is None:
            return real(node, clock_seq)
        ticks = nanos // 100 + _EPOCH
        high = (ticks & 0xFFFFFFFF) << 32 | (ticks >> 32 & 0xFFFF) << 16 | ticks >> 48 & 0x0FFF
        return uuid.UUID(int=high << 64 | _low_half(node, clock_seq), version=1)

    return uuid1


def version_6(real: Callable[..., uuid.UUID]) -> Callable[..., uuid.UUID]:
    def uuid6(node: int | None = None, clock_seq: int | None = None) -> uuid.UUID:
        nanos = _native.clock(True)
        if nanos is None:
            return real(node, clock_seq)
        # No time passes in a step, but its UUIDs must ascend.
        ticks = nanos // 100 + _EPOCH + _native.next_serial()
        high = ticks >> 12 << 16 | ticks & 0x0FFF
        return uuid.UUID(int=high << 64 | _low_half(node, clock_seq), version=6)

    return uuid6


def version_7(real: Callable[[], uuid.UUID]) -> Callable[[], uuid.UUID]:
    def uuid7() -> uuid.UUID:
        nanos = _native.clock(True)
        if nanos is None:
            return real()
        milliseconds, rest = divmod(nanos, _NANOS_PER_MILLISECOND)
        # The counter has 42 bits: 12 before the variant, and 30 after it.
        high, low = divmod(rest << _SERIAL_BITS | _native.next_serial() % (1 << _SERIAL_BITS), 1 << 30)
        return uuid.UUID(int=milliseconds << 80 | high << 64 | low << 32 | RANDOM.getrandbits(32), version=7)

    return uuid7
