"""The same classes on real sockets."""

import json
import re
import time

from conftest import EXAMPLES, processes_in

REGISTER = """
class Mine(seedbed.Node):
    ready_checks = ["linearizable"]
    is_known = seedbed.Invariant("all nodes have a value", lambda view: all(hasattr(node, "value") for node in view))
    def on_start(self, cx, log):
        self.value = log[-1] if log else None
    async def on_command(self, cx, id, command):
        try:
            cx.reply(id, await cx.call(0, command, "2s"))
        except TimeoutError:
            cx.give_up(id)
    def on_message(self, cx, sender, command):
        if command["type"] == "write":
            self.value = command["value"]
            cx.persist(self.value)
        return self.value
"""


def run_until_positive(folder, figure, scenario, *sets, seconds):
    """A real run cannot wait for a condition, so it is repeated for longer until it has the figure. Returns what it printed."""
    for factor in (1, 2, 4, 8, 16):
        out = f"{figure}-{factor}"
        duration = f"--set=run.duration={seconds * factor}s"
        said = folder.seedbed("run", scenario, "--engine", "real", "--seeds", 1, duration, *sets, "--out", out)
        if float(folder.rows(f"{out}/runs.csv")[0].get(figure) or 0) > 0:
            return said
    raise AssertionError(f"no run has a positive {figure}")


def test_the_real_engine_runs_a_class_with_its_probe(folder):
    folder.protocol(REGISTER, 'workload = { kind = "poisson", every = "20ms" }')
    said = run_until_positive(folder, "answered", "mine.toml", seconds=1)
    assert "linearizable" in said and "always is-known" in said
    sets = ["--set=gossip=push-pull", "--set=nodes=4", "--set=workload.every=300ms", "--set=fault=[]"]
    run_until_positive(folder, "spread_ms.max", EXAMPLES / "gossip.toml", *sets, seconds=3)


def ask(folder, node, command):
    api = re.search(r'\[api\]\nlisten = "(.*)"', (folder.path / f".seedbed/trio/n{node}/NODE.toml").read_text())[1]
    for _ in range(10):
        reply = json.loads(
            folder.seedbed("ask", "--api", f"http://{api}", "--token-file", ".seedbed/trio/token", json.dumps(command))
        )
        # The nodes may not have connected yet.
        if reply != "Unknown":
            return reply
        time.sleep(0.1)
    raise TimeoutError


def test_a_cluster_keeps_its_data_and_no_peer_selects_code(folder):
    folder.protocol(f'import pathlib\npathlib.Path("executed").touch()\n{REGISTER}')
    folder.write("trio.toml", 'protocol = "mine.py:Mine"\nnodes = 3\nrecord = true')
    try:
        folder.seedbed("up", "trio.toml", "--detach")
        assert ask(folder, 1, {"type": "write", "value": {"$tuple": [1, "a"]}}) == {"$tuple": [1, "a"]}
        assert "no dataclass" in ask(folder, 1, {"$class": "os.system"})["Error"]
        (folder.path / "executed").unlink()
        token = folder.seedbed("token", "new", ".seedbed/trio/n0/NODE.toml").split()
        token = next(word for word in token if word.startswith("seedbed1-"))
        assert "add `--code mine.py:Mine`" in folder.seedbed("join", token, "--dir", ".", code=2)
        folder.seedbed("down", "trio.toml")
        assert not (folder.path / "executed").exists()
        assert "effects identical" in folder.seedbed("replay", ".seedbed/trio")
        folder.seedbed("up", "trio.toml", "--detach")
        assert ask(folder, 2, {"type": "read"}) == {"$tuple": [1, "a"]}
        # The cluster must stop all the same.
        folder.write("mine.py", "not Python at all")
    finally:
        folder.seedbed("down", "trio.toml")
    assert not processes_in(folder.path)


def test_a_deployed_crdt_refuses_what_it_could_not_keep_and_survives_a_restart(folder):
    folder.protocol("""
        class Mine(seedbed.Crdt):
            model = "counter"
            def __init__(self):
                self.counts = {}
            def update(self, operation, origin):
                assert operation["increment"] != 13, "unlucky"
                self.counts[origin.writer] = self.counts.get(origin.writer, 0) + operation["increment"]
            def merge(self, other):
                self.counts |= {writer: max(count, self.counts.get(writer, 0)) for writer, count in other.counts.items()}
            def read(self):
                assert sum(self.counts.values()) < 100, "too large"
                return sum(self.counts.values())
    """)
    folder.write("trio.toml", 'protocol = "mine.py:Mine"\nnodes = 3')
    try:
        folder.seedbed("up", "trio.toml", "--detach")
        for amount, told in [(5, "Updated"), (-3, "would undo"), (13, "unlucky"), (100, "too large")]:
            assert told in str(ask(folder, 0, {"Update": {"operation": {"increment": amount}}}))
        folder.seedbed("down", "trio.toml")
        folder.seedbed("up", "trio.toml", "--detach")
        assert ask(folder, 0, {"Read": {}}) == {"Value": 5}
    finally:
        folder.seedbed("down", "trio.toml")


def test_a_recording_selects_no_file_outside_the_working_folder(folder):
    folder.write("other/mine.py", 'import pathlib, seedbed\npathlib.Path("executed").touch()\nclass Mine(seedbed.Node): pass')
    folder.write("far.toml", 'protocol = "other/mine.py:Mine"\nrun.duration = "1s"')
    folder.seedbed("replay", "far.toml", "--seed", 0, "--record", "recorded")
    (folder.path / "executed").unlink()
    assert "must be in the working folder" in folder.seedbed("replay", "recorded", code=2)
    assert not (folder.path / "executed").exists()


def test_machines_run_a_class_that_only_the_command_has(folder):
    folder.protocol(REGISTER, 'workload = { kind = "poisson", every = "20ms" }')
    (folder.path / "cluster.toml").write_text("nodes = 9")
    sets = ["--seeds=1", "--set=run.duration=3s", "--set=cluster.nodes=3"]
    said = folder.seedbed("run", "mine.toml", "--engine=real", "--cluster=cluster.toml", *sets, "--out=real")
    assert "linearizable" in said and "always is-known" in said
    assert int(folder.rows("real/runs.csv")[0]["answered"]) > 0
    folder.seedbed("run", "real/measured.toml", "--out=simulated")
