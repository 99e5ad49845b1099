"""Runs repeat, and what keeps them from it is named."""

import pytest


def test_random_time_uuid_and_sets_are_under_control(folder):
    source = """
    import os, random, secrets, time, uuid
    from random import gauss
    from time import monotonic
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            assert time.time() == cx.wall and monotonic() == cx.now and time.perf_counter_ns() == cx.now_ns
            assert time.gmtime() == time.gmtime(cx.wall) and time.clock_gettime(time.CLOCK_REALTIME) == cx.wall
            assert time.strftime("%c") == time.ctime() == time.ctime(cx.wall)
            self.own = random.Random()
            self.drawn = [random.random(), gauss(), random.getrandbits(99), random.randrange(2**70), self.own.random()]
            self.drawn += [str(uuid.uuid4()), str(uuid.uuid1()), os.urandom(3), secrets.token_hex(4), list(set("abcdefgh"))]
            print(self.drawn)
    """
    folder.protocol(source)
    folder.seedbed("run", "mine.toml", "--out", "out")
    first, second = (run["digest"] for run in folder.rows("out/runs.csv"))
    assert first != second
    log = folder.log()
    assert f"digest {first}" in log and log == folder.log()


@pytest.mark.parametrize(
    ("statement", "words"),
    [
        ('self.table = {"mine": id(object())}', 'then `table."mine"` is '),
        ("cx.send(1, id(self))", "its effect number 1 is `send to n1: "),
    ],
)
def test_a_repeat_in_another_process_names_the_first_value_that_differs(folder, statement, words):
    source = f"""
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            cx.set("tick", "5ms")
        def on_message(self, cx, sender, message):
            pass
        def on_timer(self, cx, name):
            {statement}
    """
    folder.protocol(source)
    for command in (["run"], ["hunt", "--runs", 4]):
        said = " ".join(folder.seedbed(*command, "mine.toml", code=1).split())
        assert "deterministic" in said and "gets the timer tick" in said and words in said


@pytest.mark.parametrize(
    ("statement", "words"),
    [
        ("SEEN.append(1)", "the global `SEEN`"),
        ("global COUNT; COUNT += 1", "the global `COUNT`"),
        ("next(IDS)", "the global `IDS`"),
        ("self.peers.add(len(self.peers))", "the class attribute `Mine.peers`"),
        ("Mine.later = 1", "the class attribute `Mine.later`"),
        ("kept.append(1)", "a default argument of `on_start`"),
        ("count()", "the variable `calls` of an enclosing function"),
        ("self.params.names.append(1)", "`Params.names`"),
    ],
)
def test_a_run_that_changes_shared_state_gets_no_verdict_and_no_figures(folder, statement, words):
    source = f"""
    import itertools
    SEEN, COUNT, IDS = [], 0, itertools.count()
    def counter():
        calls = []
        return lambda: calls.append(1)
    count = counter()
    class Mine(seedbed.Node):
        class Params:
            names: list[int] = []
        peers = set()
        shared = seedbed.Number()
        def on_start(self, cx, log, kept=[]):
            {statement}
            self.shared.set(len(SEEN) + COUNT + len(self.peers) + len(kept) + len(self.params.names))
    """
    folder.protocol(source)
    said = folder.seedbed("run", "mine.toml", "--jobs", 1, "--out", "out", code=2)
    assert "has changed" in said and words in said
    assert {(run["verdict"], run["shared"]) for run in folder.rows("out/runs.csv")} == {("not-judged", "")}


def test_constants_loggers_and_caches_give_no_warning(folder):
    source = """
    import dataclasses, enum, functools, logging, re, typing
    LOG, PATTERN, TABLE, T = logging.getLogger("mine"), re.compile("a"), {1: [2]}, typing.TypeVar("T")
    @functools.cache
    def square(number):
        return number * number
    class Rights(enum.Flag):
        READ, WRITE = 1, 2
    @dataclasses.dataclass
    class Message:
        rights: Rights
        items: list[int] = dataclasses.field(default_factory=list)
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            LOG.info("%s", square(cx.me))
            self.log, self.cx, self.me, self.message = LOG, cx, self, Message(Rights.READ | Rights.WRITE)
    """
    folder.protocol(source)
    assert "warning" not in folder.seedbed("run", "mine.toml")


def test_results_keep_the_code_and_never_mix_two_versions(folder):
    source = """
    from parts.size import SIZE
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            self.size = SIZE
    """
    folder.protocol(source)
    folder.write("parts/size.py", "SIZE = 1")
    assert "importing mine.py, parts/size.py" in folder.seedbed("run", "mine.toml", "--out", "first")
    folder.write("parts/size.py", "SIZE = 2")
    assert "holds results of another scenario" in folder.seedbed("run", "mine.toml", "--out", "first", "--seeds", 3, code=2)
    folder.seedbed("run", "first/scenario.toml", "--out", "again")
    folder.seedbed("run", "mine.toml", "--out", "changed")
    assert folder.rows("first/runs.csv") == folder.rows("again/runs.csv") != folder.rows("changed/runs.csv")


def test_two_versions_of_a_module_run_in_one_sweep_beside_raft(folder):
    source = """
    import seedbed
    class Mine(seedbed.Node):
        version = seedbed.Number()
        def on_start(self, cx, log):
            import helper
            self.version.set(helper.VERSION)
    """
    for version in (1, 2):
        folder.write(f"v{version}/mine.py", source)
        folder.write(f"v{version}/helper.py", f"VERSION = {version}")
    sweep = '[{ key = "protocol", values = ["v1/mine.py:Mine", "v2/mine.py:Mine", "raft"] }]'
    folder.write("all.toml", f'run = {{ duration = "1s", seeds = 1 }}\nsweep = {sweep}')
    folder.seedbed("run", "all.toml", "--jobs", 1, "--out", "out")
    assert [run["version"] for run in folder.rows("out/runs.csv")] == ["1", "2", ""]


def test_sets_of_objects_in_a_state_repeat(folder):
    source = """
    class Peer:
        def __init__(self, number):
            self.number = number
    class Mine(seedbed.Node):
        def on_start(self, cx, log):
            peers = [Peer(number) for number in range(20)]
            for peer in peers:
                peer.others = set(peers)
            self.peers, self.leader = set(peers), peers[0]
    """
    folder.protocol(source)
    assert "deterministic" not in folder.seedbed("run", "mine.toml")


def test_a_module_from_another_folder_is_named_and_is_part_of_the_experiment(folder):
    folder.protocol("import sys\nsys.path.append('lib')\nimport helper\nclass Mine(seedbed.Node): pass")
    folder.write("lib/helper.py", "SIZE = 1")
    assert "importing lib/helper.py" in folder.seedbed("run", "mine.toml", "--out", "out")
    folder.write("lib/helper.py", "SIZE = 22")
    refusal = folder.seedbed("run", "mine.toml", "--out", "out", "--seeds", 3, code=2)
    assert "holds results of another version of the data file lib/helper.py" in refusal


def test_a_run_shrinks_from_the_copy_of_its_scenario(folder):
    folder.protocol("class Mine(seedbed.Node):\n    def on_start(self, cx, log):\n        assert cx.me < 2")
    folder.seedbed("run", "mine.toml", "--out", "out", code=1)
    folder.seedbed("shrink", "out/scenario.toml", "--seed", 0, "--out", "found.toml")
    assert 'protocol = "mine.py:Mine"' in (folder.path / "found.toml").read_text()
    assert "AssertionError" in folder.seedbed("replay", "found.toml", "--seed", 0, code=1)
