"""Clocks, logs and types behave alike in every version of Python."""

import sys

import pytest
from conftest import printed


def test_a_deadline_has_passed_after_the_wait_for_it(folder):
    source = """
    import time
    class Mine(seedbed.Node):
        async def on_start(self, cx, log):
            for wait in [0.1, 1 / 3, 1e-12, *(cx.random.random() / 9 for _ in range(20))] * 3:
                timer = cx.sleep(wait)
                start = time.monotonic()
                await timer
                assert cx.now >= start + wait
                assert wait <= cx.now - start < wait + 2e-9
            before = cx.now_ns
            await cx.sleep(1e-12)
            print(cx.now_ns - before)
    """
    folder.protocol(source, duration="10s")
    assert printed(folder.log()) == ["1"] * 3


def test_calendars_and_logs_show_simulated_time_in_any_time_zone(folder, monkeypatch):
    source = """
    import logging, time
    from datetime import UTC, date, datetime
    logging.basicConfig(format="%(asctime)s %(message)s")
    class Mine(seedbed.Node):
        clock = time.monotonic
        async def on_start(self, cx, log):
            await cx.sleep(0.5)
            assert self.clock() == cx.now
            logging.warning("hello")
            print(datetime.now(), datetime.now(UTC).hour, date.today(), time.strftime("%H %Z"))
    """
    monkeypatch.setenv("TZ", "EST5")
    folder.protocol(source, nodes=1)
    assert printed(folder.log()) == ["2026-01-01 00:00:00,500 hello", "2026-01-01 00:00:00.500000 0 2026-01-01 00 UTC"]


def test_flags_keep_their_unnamed_bits(folder):
    source = """
    import enum
    class Rights(enum.IntFlag):
        READ = 1
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            cx.send(0, [Rights(bits) for bits in (0, 1, 8, 9)])
        def on_message(self, cx, sender, message):
            print([flags.value for flags in message])
    """
    folder.protocol(source, nodes=1)
    assert printed(folder.log()) == ["[0, 1, 8, 9]"]


def test_a_class_from_a_script_keeps_the_types_of_its_parameters(folder):
    source = f"""
    import typing
    Count = typing.NewType("Count", int)
    {"type " if sys.version_info >= (3, 12) else ""}Pause = seedbed.Duration
    class Base(seedbed.Node):
        class Params:
            pause: seedbed.Duration = "100ms"
    class Mine(Base):
        class Params:
            rate: typing.Final[float] = 1
            count: Count = Count(2)
            pauses: list[Pause] = ["1s"]
            bare: typing.Final = 3
        def on_start(self, cx, log):
            assert vars(self.params) == dict(pause=0.1, rate=0.5, count=2, pauses=[1.0], bare=3)
    seedbed.check({{"params.rate": 0.5}}, protocol=Mine, seeds=1)
    """
    folder.script(source)


@pytest.mark.skipif(sys.version_info < (3, 14), reason="Python 3.14 has added these versions")
def test_uuids_with_a_time_ascend_and_repeat(folder):
    source = """
    import uuid
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            self.ids = [[make() for _ in range(9)] for make in (uuid.uuid6, uuid.uuid7)]
            assert self.ids == [sorted(set(ids)) for ids in self.ids]
            assert [ids[0].version for ids in self.ids] == [6, 7]
            assert uuid.uuid7().time == cx.wall_ns // 10**6
    """
    folder.protocol(source)
    assert folder.run().holds


@pytest.mark.skipif(sys.version_info < (3, 15), reason="Python 3.15 has added lazy imports")
def test_a_class_from_a_lazy_import_can_be_sent(folder):
    source = """
    lazy from messages import Ping
    lazy import not_installed
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            cx.broadcast(Ping(1))
        def on_message(self, cx, sender, message):
            assert message == Ping(1)
    """
    folder.protocol(source)
    folder.write("messages.py", "import typing\nclass Ping(typing.NamedTuple):\n    number: int")
    assert folder.run().warnings == []
