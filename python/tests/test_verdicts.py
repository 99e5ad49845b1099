"""Verdicts and figures say what they rest on."""

import pytest
import seedbed

UNSAFE = """
class Mine(seedbed.Node):
    safe = seedbed.Invariant("never true", lambda view: False)
    fine = seedbed.Check()
"""


def test_one_named_check_does_not_switch_off_the_others(folder):
    folder.protocol(UNSAFE, 'check = [{ check = "fine" }]')
    results = seedbed.run("mine.toml", jobs=1)
    assert not results.holds and not seedbed.load(results.folder).holds
    assert [(it.role, it.outcome) for it in results.verdicts] == [("named", "held"), ("unnamed", "violated")]
    with pytest.raises(AssertionError, match="always safe"):
        seedbed.check("mine.toml", jobs=1)
    with pytest.raises(AssertionError, match="always safe"):
        seedbed.hunt("mine.toml", runs=1, jobs=1)


def test_nodes_and_probes_say_what_they_cannot_judge(folder):
    source = """
    class Mine(seedbed.Node):
        of_node = seedbed.Check()
        def on_start(self, cx, log):
            self.of_node.not_judged("no write")
        class Probe(seedbed.Probe):
            of_probe = seedbed.Check()
            def on_end(self, view):
                self.of_probe.not_judged("no read")
    """
    folder.protocol(source)
    assert list(map(str, folder.run().verdicts)) == [
        "? of-node: not judged in 2 runs (no write)",
        "? of-probe: not judged in 2 runs (no read)",
    ]
    with pytest.warns(UserWarning, match="not judged"), pytest.raises(AssertionError, match="judged in no run"):
        seedbed.check("mine.toml", jobs=1, strict=True)


def test_a_folder_without_the_table_of_verdicts_opens(folder):
    folder.write("old/runs.csv", "point,seed,verdict\n0,0,holds\n")
    folder.write("old/checks.csv", 'name,about,holds,violated\nsafe,,1,0\n"fast: broken, as expected",,0,1\n')
    results = seedbed.load("old")
    assert results.holds
    assert [(it.check, it.outcome) for it in results.verdicts] == [("safe", "held"), ("fast", "violated")]


def test_results_show_an_exception_with_its_line(folder):
    folder.protocol("class Mine(seedbed.Node):\n    def on_start(self, cx, log):\n        1 / 0")
    assert "ZeroDivisionError: division by zero in mine.py:4" in folder.run(code=1)._repr_html_()


def test_a_stopwatch_censors_what_has_not_ended(folder):
    source = """
    class Mine(seedbed.Node):
        wait_ms = seedbed.Stopwatch()
        async def on_start(self, cx, log):
            self.wait_ms.begin()
            if cx.me == 0:
                for key in ("ended", "given up", "cancelled"):
                    self.wait_ms.begin(key)
                return
            await cx.sleep(0.1)
            self.wait_ms.end("ended")
            self.wait_ms.cancel("cancelled")
            await cx.sleep(0.1)
            self.wait_ms.give_up("given up")
            self.wait_ms.end()
    """
    folder.protocol(source, nodes=2)
    samples = [(float(row["value"]), row["censored"]) for row in folder.run("--seeds", 1).rows("samples")]
    assert samples == [(100, "false"), (200, "false"), (200, "true"), (1000, "true")]


def test_a_doubtful_duration_has_no_value_and_a_liar_is_measured(folder):
    source = """
    class Mine(seedbed.Node):
        offset_s = seedbed.Samples(signed=True)
        wait_s, ticks = seedbed.Stopwatch(), seedbed.Counter()
        async def on_start(self, cx, log):
            await cx.sleep(0.5)
            self.offset_s.add(-1)
            self.wait_s.begin("request 1")
            self.ticks.add()
    """
    folder.protocol(source, 'fault = [{ kind = "byzantine", target = 0 }]')
    results = folder.run("--seeds", 1)
    warnings = "\n".join(results.warnings)
    assert "offset_s" not in warnings
    assert "two nodes have begun `wait_s`" in warnings
    assert [results.rows("runs")[0][name] for name in ("ticks", "wait_s.mean")] == ["3", ""]

    folder.protocol(source.replace("signed=True", ""))
    assert "negative duration" in folder.seedbed("run", "mine.toml", code=1)


def test_violations_show_values(folder):
    source = """
    class Mine(seedbed.Node):
        ready_checks = ["agreement", "same-entries"]
        def on_start(self, cx, log):
            cx.agree("owner", "door", f"owner {cx.me}")
            cx.decide(0, [f"entry {cx.me}", "long" * 100])
    """
    folder.protocol(source, nodes=2)
    said = folder.seedbed("replay", "mine.toml", "--seed", 0, code=1)
    for value in ("door", "owner 0", "owner 1", "entry 0", "entry 1"):
        assert f'"{value}"' in said


def test_a_hunt_takes_its_seed_from_the_caller_or_the_environment(folder, monkeypatch):
    folder.protocol(UNSAFE, nodes=1)
    monkeypatch.setenv("SEEDBED_SEED", "7")
    with pytest.raises(AssertionError, match="seed of this hunt is 7"):
        seedbed.hunt("mine.toml", runs=1, jobs=1)
    with pytest.raises(AssertionError, match="seed of this hunt is 0"):
        seedbed.hunt("mine.toml", runs=1, jobs=1, seed=0)
    monkeypatch.setenv("SEEDBED_SEED", "-1")
    with pytest.raises(ValueError, match="SEEDBED_SEED"):
        seedbed.hunt("mine.toml")


BROADCAST = """
class Mine(seedbed.Node):
    bears = ["crash", "crash-in-step"]
    same = seedbed.Check("nodes that have never crashed deliver the same")
    def on_start(self, cx, log):
        self.has, self.is_correct = False, cx.life == 0
        if cx.me == 0 and self.is_correct:
            cx.set("go", 0.1)
    def on_timer(self, cx, name):
        self.has = True
        cx.broadcast("news")
    def on_message(self, cx, sender, message):
        self.has = True
    class Probe(seedbed.Probe):
        def on_end(self, view):
            Mine.same.require(len({node.has for node in view if node.is_correct}) <= 1)

class Relaying(Mine):
    crash_stop = lambda nodes: (nodes - 1) // 2
    few = seedbed.Invariant("at most two are down", lambda view: view.now == 0 or len(view) >= 3)
    def on_start(self, cx, log):
        assert cx.life == 0
        super().on_start(cx, log)
    def on_message(self, cx, sender, message):
        if not self.has:
            self.on_timer(cx, "go")
"""


def test_a_hunt_crashes_a_node_between_two_sends(folder):
    folder.protocol(BROADCAST, 'run.heal = "1s"', nodes=5)
    assert "✗ same" in folder.seedbed("hunt", "mine.toml", "--runs", 1000, "--first", "--no-shrink", "--jobs", 1, code=1)


def test_a_hunt_keeps_to_crash_stop(folder):
    folder.protocol(BROADCAST, 'run.heal = "1s"', nodes=5)
    folder.seedbed("hunt", "mine.toml", "--set", "protocol=mine.py:Relaying", "--runs", 100, "--no-shrink", "--jobs", 1)
