"""Messages with the values of libraries, and with unusual objects of the user's own classes."""

from conftest import printed

# It sends itself each of `VALUES` as a message, and gets them all as a command.
ECHO = """
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            for place, value in enumerate(VALUES):
                cx.send(0, (place, value))
        def on_message(self, cx, sender, message):
            place, value = message
            self.compare(value, VALUES[place])
        def on_command(self, cx, id, command):
            for value, sent in zip(command, VALUES, strict=True):
                self.compare(value, sent)
        def compare(self, value, sent):
            assert type(value) is type(sent) and repr(value) == repr(sent) and same(value, sent), (value, sent)
            print(len(VALUES))
        command = staticmethod(lambda turn: None if turn.number else VALUES)
"""


def echo(folder, source):
    folder.protocol(source + ECHO, 'workload = { kind = "poisson", every = "50ms" }', nodes=1)
    log = folder.log()
    assert len(printed(log)) == 2 * int(printed(log)[0])
    return log


def test_values_of_the_standard_library_arrive_equal(folder):
    source = """
    import array, collections, decimal, fractions, ipaddress, pathlib, types, uuid, zoneinfo
    from datetime import UTC, date, datetime, time, timedelta, timezone
    from operator import eq as same

    VALUES = [
        1 - 2j, bytearray(b"ab"), range(1, 2**70, 3), slice(None, 2), array.array("f", [0.1]), collections.ChainMap({1: 2}, {}),
        date(1, 2, 3), time(1, 2, 3, 4, UTC), datetime(2020, 1, 2), timedelta(-1, 2, 3), timezone(timedelta(hours=1), "CET"),
        datetime(2020, 10, 25, 2, 30, tzinfo=zoneinfo.ZoneInfo("Europe/Paris"), fold=1), decimal.Decimal("1." + "50" * 30),
        fractions.Fraction(-1, 3), {uuid.UUID(int=7): 1}, pathlib.Path("a/b"), pathlib.PureWindowsPath("c:/a"),
        ipaddress.ip_address("::1"), ipaddress.ip_network("192.0.2.0/24"), ipaddress.ip_interface("192.0.2.1/24"),
        types.SimpleNamespace(cls=1, name=[2]),
    ]
    """
    echo(folder, source)


def test_arrays_keep_dtype_and_shape_and_can_be_written(folder):
    source = """
    import numpy as np

    def padded(filler):
        array = np.full(48, filler, np.uint8).view({"names": ["a", "b"], "formats": ["u1", ("f8", 2)], "offsets": [0, 8]})
        array["a"], array["b"] = 1, 2
        return array

    def same(value, sent):
        return value.dtype == sent.dtype and np.array_equal(value, sent) and (np.isscalar(value) or value.flags.writeable)

    VALUES = [
        np.arange(1000) / 2, np.arange(12, dtype=">i2").reshape(3, 4).T[::2], np.zeros((0, 3)), np.array(True),
        np.array(["a", "ßc"]), np.array(["2020-01-02"], "M8[D]"), np.array([[1], None, 2**70], object), np.complex64(1j),
        np.datetime64("2020-01"), np.array([(1, "a")], [("id", "i4"), ("name", "U2")]), padded(0), padded(255),
    ]
    """
    log = echo(folder, source)
    assert "data: [0.0, 0.5, 1.0, 1.5, 2.0, 2.5, 3.0, 3.5, ... 7936 bytes #" in log
    sent = [line.partition("numpy.ndarray")[2].partition("}")[0] for line in log.splitlines() if line.split()[2:3] == ["send"]]
    assert sent[-1] == sent[-2] != "", "the gaps between fields do not travel"


def test_objects_arrive_with_all_attributes_and_none_of_their_methods_runs(folder):
    source = """
    import dataclasses, enum

    @dataclasses.dataclass
    class Doubling:
        number: int
        unset: int = dataclasses.field(default=1, init=False)
        def __setattr__(self, name, value):
            object.__setattr__(self, name, 2 * value)

    @dataclasses.dataclass(slots=True)
    class Slim:
        number: int

    class Wide(Slim):
        pass

    class Level(enum.IntEnum):
        LOW = 1
        ALIAS = 1

    def noted(value):
        value.note = 5
        return value

    def same(value, sent):
        return getattr(value, "note", None) == getattr(sent, "note", None)

    VALUES = [Doubling(1), noted(Doubling(1)), Slim(1), Wide(1), noted(Wide(1)), Level.ALIAS]
    """
    echo(folder, source)


def test_a_value_that_would_change_on_its_way_is_refused(folder):
    source = """
    import numpy as np

    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            for value in (np.ma.array([1], mask=[True]), np.zeros(1, [("a", object)]), np.array([print])):
                try:
                    cx.send(0, [value])
                except TypeError as error:
                    print(str(error).partition(", which")[0])
    """
    folder.protocol(source, nodes=1)
    assert printed(folder.log()) == [
        "`message[0]` has the type `MaskedArray`",
        "`message[0]` has the dtype `object`",
        "`message[0].data[0]` has the type `builtin_function_or_method`",
    ]
