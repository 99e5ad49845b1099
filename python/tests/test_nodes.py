"""What `cx` offers, and what messages, timers and parameters can be."""

import pytest
from conftest import printed

VALUES = """
    import collections, dataclasses, enum, typing

    @dataclasses.dataclass(frozen=True, slots=True)
    class Entry:
        term: int
        data: bytes = b"\\x00\\xff"

    class Pair(typing.NamedTuple):
        left: int
        right: str

    class Colour(enum.Enum):
        RED = 1

    class Rights(enum.Flag):
        READ = 1
        WRITE = 2

    VALUES = [
        None, True, -1, 2**63, -(2**200), 1.0, float("inf"), "Grüße", b"", (), (1, [2]), {3, 9, 64}, frozenset("ab"),
        {1: 2, (3,): None}, {"$class": 1}, {"a": 1, "b": {"type": "x"}}, Entry(7), [Pair(1, "a")], Colour.RED,
        Rights(3), Rights(0),
    ]

    def same(one, other):
        assert one == other and type(one) is type(other), (one, other)
        print("same")
"""


def test_values_come_back_from_messages_records_timers_commands_and_jobs(folder):
    source = """
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            if log:
                return same(log[0], VALUES)
            cx.persist(VALUES)
            cx.send(0, VALUES)
            cx.run(VALUES, "1ms")
            self.timers = VALUES + ["tick", ("tick", 0), ("tick", 1), "tick(0)", ("tick", -1), ("tick", "a"), "retry-123456"]
            for place, name in enumerate(self.timers):
                cx.set(name, place / 1000)
        def on_message(self, cx, sender, message):
            same(message, VALUES)
        def on_timer(self, cx, name):
            same(name, self.timers.pop(0))
        def on_ran(self, cx, job, outcome):
            same(outcome, (VALUES, job))
        def on_command(self, cx, id, command):
            for one, other in zip(command, VALUES, strict=True):
                same(one, other)
        command = staticmethod(lambda turn: None if turn.number else VALUES)
        perform = staticmethod(lambda job: (job, job))
    """
    scenario = """
    workload = { kind = "poisson", every = "50ms" }
    fault = [{ kind = "crash", target = "0", at = "900ms", lasts = "1ms" }]
    """
    folder.protocol(VALUES + source, scenario, nodes=1)
    assert printed(folder.log()).count("same") == 3 + (21 + 7) + 21


def test_a_message_is_a_copy_and_its_kind_can_be_scripted(folder):
    source = """
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            if cx.me == 0:
                message = {"entries": [1], "type": "append_entries"}
                cx.send(1, ("vote", 3))
                cx.send(1, message)
                message["entries"].append(2)
                cx.send(1, message)
        def on_message(self, cx, sender, message):
            print(message)
    """
    folder.protocol(source, 'message = [{ from = 0, to = 1, kind = "append_entries", nth = 2, fate = "lose" }]')
    log = folder.log()
    assert printed(log) == ["('vote', 3)", "{'entries': [1], 'type': 'append_entries'}"]
    assert "append_entries {entries: [1, 2]}" in log and "vote (3)" in log


@pytest.mark.parametrize(
    ("statement", "words"),
    [
        ('cx.send(1, {"peers": [0, self]})', "`message['peers'][1]` has the type `Mine`"),
        ("cx.persist(Holder(lambda: 1))", "`record.value` has the type `function`"),
        ("loop = []; loop.append(loop); cx.send(1, loop)", "contains itself"),
        ("cx.send(1, dataclasses.make_dataclass('Late', [])())", "`Late`, which other nodes do not know"),
        ("cx.send(1, type('Clock', (dict,), {})())", "`message` has the type `Clock`"),
        ("import collections; cx.send(1, collections.defaultdict(lambda: 1))", "whose function cannot be sent"),
        ("cx.send(3, 1)", "there is no node 3"),
        ('cx.set("tick", "soon")', "'soon' is not a duration"),
        ('cx.set("tick", float("nan"))', "not a valid duration"),
        ("cx.neighbours", "only in a scenario with an `[overlay]`"),
        ("cx.lead(1)", 'ready_checks = ["one-leader-per-term"]'),
        ("self.params.fanout = 1", "all nodes share their parameters"),
        ("self.rounds += 1", "write `.add()` instead of `+=`"),
        ('self.role = "king"', "the role 'king' is not among"),
        ("import time; time.sleep(1)", "`time.sleep` would stop all nodes"),
        ("cx.send(0, 1)", "Mine has no `on_message"),
        ("raise SystemExit(0)", "SystemExit"),
    ],
)
def test_a_mistake_is_named(folder, statement, words):
    source = f"""
    import dataclasses
    @dataclasses.dataclass
    class Holder:
        value: object
    class Mine(seedbed.Node):
        roles = ["leader"]
        role = None
        rounds = seedbed.Counter()
        def on_start(self, cx, log):
            {statement}
    """
    folder.protocol(source)
    assert words in folder.log(code=1)


PARAMS = """
import enum, typing
class Mode(enum.Enum):
    FAST = 1
    SAFE = 2
class Mine(seedbed.Node):
    class Params:
        fanout: int
        pause: seedbed.Duration = "100ms"
        seconds: seedbed.Duration = 1.5
        loss: seedbed.Probability = 0.25
        block: seedbed.Size = "1KiB"
        style: typing.Literal["push", "pull"] = "push"
        mode: Mode = Mode.SAFE
        limit: int | None = None
        pauses: list[seedbed.Duration] = ["1s"]
        weight = 0.5
        think: seedbed.RandomDuration = {"distribution": "uniform", "from": "1s", "to": "2s"}
        def validate(self):
            if self.fanout < 1:
                raise ValueError("`fanout` must be positive")
    def on_start(self, cx, log):
        print([value for name, value in vars(self.params).items() if name != "think"])
        assert 1 <= cx.dice.draw(self.params.think) <= 2 and abs(self.params.think.mean - 1.5) < 0.01
"""


def test_parameters_have_their_types(folder):
    folder.protocol(PARAMS, 'params = { fanout = 2, Mine = { mode = "fast", weight = 1 } }', nodes=1)
    log = folder.log("--set", "params.weight=2")
    assert printed(log) == ["[2, 0.1, 1.5, 0.25, 1024, 'push', <Mode.FAST: 1>, None, [1.0], 2.0]"]
    for wrong, words in [
        ("fanuot=1", "did you mean `fanout`?"),
        ("fanout=1.5", "an integer"),
        ("loss=2", "between 0 and 1"),
        ("style=pul", "did you mean `pull`?"),
        ("pause=3", "a duration"),
    ]:
        assert words in folder.seedbed("check", "mine.toml", "--set", f"params.{wrong}", code=2)
    assert "`fanout` must be positive" in folder.log("--set", "params.fanout=0", code=2)


def test_neighbours_newcomers_leavers_blobs_and_lies(folder):
    source = """
    class Mine(seedbed.Node):
        lies = ["double"]
        def on_start(self, cx, log):
            print(cx.me, cx.neighbours, cx.is_newcomer, cx.founders, cx.life)
            if cx.is_newcomer:
                cx.send(cx.contact(), "hello", blob=b"gift")
            cx.set("tick", 0.1 if cx.me == 0 else 5)
        def on_timer(self, cx, name):
            cx.send(1, 21)
        def on_message(self, cx, sender, message):
            print(message)
            if cx.blob:
                cx.store(cx.blob)
        def on_blob(self, cx, event, id, blob):
            print(event, blob)
            if event == "stored":
                cx.load(id)
        def on_leave(self, cx):
            print("goodbye")
        def lie(self, lie, to, message):
            return [2 * message]
    """
    scenario = """
    overlay = { kind = "ring" }
    fault = [
        { kind = "byzantine", target = "0", at = "1ms", behaviour = "lie", lie = "double" },
        { kind = "join", target = "3", at = "200ms" },
        { kind = "leave", target = "2", at = "500ms" },
    ]
    """
    folder.protocol(source, scenario, nodes=4)
    later = ["42", "3 [0, 2] True 3 0", "hello", "stored None", "loaded b'gift'", "goodbye"]
    assert printed(folder.log()) == ["0 [1, 3] False 3 0", "1 [0, 2] False 3 0", "2 [1, 3] False 3 0", *later]


def test_metrics_checks_and_a_probe_that_sees_the_real_objects(folder):
    source = """
    class Mine(seedbed.Node):
        never = seedbed.Counter("stays 0")
        ticks = seedbed.Counter("timers")
        gap_ms = seedbed.Samples("a constant")
        total = seedbed.Number("of all nodes", lambda view: sum(node.count for node in view))
        level = seedbed.Series("of node 0")
        outcome = seedbed.Word()
        is_small = seedbed.Invariant("counts stay small", lambda view: all(node.count < view.params.most for node in view))
        class Params:
            most = 10
        def on_start(self, cx, log):
            self.count = 0
            cx.set("tick", "300ms")
        def on_timer(self, cx, name):
            self.count += 1
            self.ticks.add()
            self.gap_ms.add(300)
            self.level.set(self.count)
            cx.notify(id(self))
            cx.set("tick", "300ms")
        class Probe(seedbed.Probe):
            is_real = seedbed.Check("the probe sees the node itself")
            def on_notice(self, view, node, address):
                self.is_real.require(id(view[node]) == address)
            def on_end(self, view):
                Mine.outcome.set("done")
    """
    folder.protocol(source)
    log = folder.log()
    assert "✓ is-real" in log and "✓ always is-small" in log
    for figure in ("never 0", "ticks 9", "gap_ms.p50 300", "total 9", "outcome done"):
        assert figure in " ".join(log.split())
    assert "✗ always is-small" in folder.log("--set", "params.most=2", code=1)


def test_crashpoints_and_explore_copy_nodes(folder):
    source = """
    class Mine(seedbed.Node):
        is_whole = seedbed.Invariant("both halves are stored together", lambda view: all(len(n.halves) != 1 for n in view))
        def on_start(self, cx, log):
            self.halves = log
            cx.set("write", cx.random.random() / 2)
        def on_timer(self, cx, name):
            if not self.halves:
                self.halves = ["left", "right"]
                cx.persist("left")
                cx.persist("right")
    """
    folder.protocol(source, "explore.crashes = 1", nodes=2)
    folder.seedbed("run", "mine.toml")
    assert "✗ always is-whole" in folder.seedbed("crashpoints", "mine.toml", code=1)
    assert "✗ always is-whole" in folder.seedbed("explore", "mine.toml", code=1)


def test_explore_tells_states_apart_by_the_attributes_of_a_list(folder):
    source = """
    class Log(list):
        last = None
    class Mine(seedbed.Node):
        in_order = seedbed.Check()
        def on_start(self, cx, log):
            self.log, self.count = Log(), 0
            if cx.me > 0:
                cx.send(0, cx.me)
        def on_message(self, cx, sender, message):
            if message == "look":
                return self.in_order.require(self.log.last == LAST)
            self.log.last, self.count = message, self.count + 1
            if self.count == 2:
                cx.send(0, "look")
    """
    for last in (1, 2):
        folder.protocol(source.replace("LAST", str(last)))
        assert "✗ in-order" in folder.seedbed("explore", "mine.toml", code=1)


def test_nodes_agree_on_dicts_whatever_the_order_of_their_keys(folder):
    source = """
    class Mine(seedbed.Node):
        ready_checks = ["agreement"]
        def on_start(self, cx, log):
            cx.agree("table", 0, {(cx.me + offset) % 3: VALUE for offset in range(3)})
    """
    folder.protocol(source.replace("VALUE", "1"))
    folder.seedbed("run", "mine.toml")
    folder.protocol(source.replace("VALUE", "cx.me"))
    assert "is {0: 1, 1: 1, 2: 1} at n1" in " ".join(folder.seedbed("run", "mine.toml", code=1).split())


def test_randrange_has_the_draws_and_the_errors_of_the_standard_library(folder):
    source = """
    import random
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            drawn = [RANDRANGE(*bounds) for bounds in [(7,), (-5, 5), (0, 99, 3), (-(2**63), 2**63 - 1), (2**70,), (True,)]]
            for wrong in [(0,), (3, 3), ("a",)]:
                try:
                    RANDRANGE(*wrong)
                except (TypeError, ValueError) as error:
                    drawn.append(type(error).__name__)
            print(drawn)
    """
    logs = []
    for function in ("random.randrange", "random.Random.randrange.__get__(cx.random)"):
        folder.protocol(source.replace("RANDRANGE", function))
        logs.append(printed(folder.log()))
    assert logs[0] == logs[1] and len(set(logs[0])) == 3 and logs[0][0].count("Error") == 3


def test_collections_and_further_attributes_arrive_as_they_were_sent(folder):
    source = """
    import dataclasses
    from collections import Counter, OrderedDict, defaultdict, deque
    @dataclasses.dataclass
    class Packet:
        hops = 0
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            packet = Packet()
            packet.hops = 5
            cx.send(0, [packet, Counter(a=1), OrderedDict(b=1), defaultdict(int, c=1), deque([1], 2)])
        def on_message(self, cx, sender, message):
            print(message[0].hops, message[1:] == [{"a": 1}, {"b": 1}, {"c": 1}, deque([1])])
            print(*(type(it).__name__ for it in message), message[3]["new"], message[4].maxlen)
    """
    folder.protocol(source, nodes=1)
    assert printed(folder.log()) == ["5 True", "Packet Counter OrderedDict defaultdict deque 0 2"]


@pytest.mark.parametrize(
    ("declaration", "code", "words"),
    [
        ("ok = seedbed.Invariant('ok', lambda view: (False for node in view))", 1, "has given a generator"),
        ("ok = seedbed.Invariant('ok', lambda view: [False for node in view])", 1, "has given a list"),
        (
            "ok = seedbed.Check()\n    def on_start(self, cx, log): self.ok.require(x for x in [False])",
            1,
            "has given a generator",
        ),
        ("class Probe(seedbed.Probe):\n        async def on_end(self, view): pass", 2, "a probe cannot wait"),
        ("class Probe(seedbed.Probe):\n        def on_finish(self, view): pass", 0, "did you mean `on_end`?"),
        ("def on_start(self, cx, log): cx.sleep(0.1)", 0, "no effect without `await`"),
    ],
)
def test_a_check_or_a_wait_that_would_do_nothing_is_named(folder, declaration, code, words):
    folder.protocol(f"class Mine(seedbed.Node):\n    {declaration}")
    assert words in " ".join(folder.seedbed("run", "mine.toml", code=code).split())


def test_explore_leaves_out_latencies_and_says_that_it_reorders(folder):
    source = """
    class Mine(seedbed.Node):
        start_s = seedbed.Samples()
        def on_start(self, cx, log):
            cx.send(0, "go")
        def on_message(self, cx, sender, message):
            self.start_s.add(cx.now)
    """
    folder.protocol(source, "network.ordered = true")
    said = folder.seedbed("explore", "mine.toml")
    assert "no state is left" in said and "`network.ordered` does not apply" in said
