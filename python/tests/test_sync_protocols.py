"""Any way to sync gets the metrics and checks of a CRDT, and no false report makes a check pass."""

import signal
import subprocess
import sys

import pytest

# Each node tells all others of each increment, once.
COUNTER = """
    class Mine(seedbed.SyncProtocol):
        class Params:
            bug: str = ""

        operations = ["increment"]

        def on_start(self, cx, log):
            self.sum = 0
            for amount, ids in log:
                self.apply(0 if self.params.bug == "stores-only-ids" else amount, ids)

        def read(self, key):
            return self.sum

        def on_update(self, cx, id, change):
            record = change.operation["increment"], change.ids
            self.on_message(cx, cx.me, record)
            cx.broadcast((0, change.ids) if self.params.bug == "sends-only-ids" else record)
            cx.reply(id)

        def on_message(self, cx, sender, message):
            self.apply(*message)
            if self.params.bug != "stores-nothing":
                cx.persist(message)

        def apply(self, amount, ids):
            self.sum += amount
            self.applied |= ids
"""
ONE_UPDATE = """
    network.latency = "10ms"
    run.heal = "1s"
    command = [{ at = "100ms", to = 0, what = '{"Update": {"operation": {"increment": 2}}}' }]
    check = [{ eventually = "converged" }]
"""
RESTART = 'fault = [{ kind = "crash", target = "0", at = "500ms", lasts = "100ms" }]'

TEXT = """
    class Mine(seedbed.Crdt):
        class Params:
            bug: str = ""

        model = "sequence"
        tombstones = seedbed.Number("deleted characters", at_end=lambda text: len(text.deleted))

        def __init__(self):
            self.atoms, self.deleted = {}, set()

        def update(self, operation, origin):
            match operation:
                case {"insert": {"character": character, "after": after}}:
                    self.atoms[character] = after, len(self.atoms)
                case {"delete": {"character": character}}:
                    self.deleted.add(character)

        def merge(self, other):
            self.atoms |= other.atoms
            self.deleted |= other.deleted

        def after(self, parent):
            children = [it for it in self.atoms if self.atoms[it][0] == parent]
            bug = self.params.bug
            children.sort(key=lambda it: (self.atoms[it][1], it * (bug != "no-tiebreak")), reverse=bug != "appends")
            return [it for child in children for it in (child, *self.after(child))]

        def read(self):
            return [it for it in self.after(None) if it not in self.deleted]
"""
CONCURRENT_EDITS = """
    network.latency = "10ms"
    command = [
        { at = "100ms", to = 0, what = '{"Update": {"operation": {"place": 0, "character": "a"}}}' },
        { at = "100ms", to = 1, what = '{"Update": {"operation": {"place": 0, "character": "b"}}}' },
        { at = "300ms", to = 2, what = '{"Update": {"operation": {"place": 0, "character": "c"}}}' },
        { at = "500ms", to = 0, what = '{"Update": {"operation": {"place": 0, "deletes": true}}}' },
    ]
"""


@pytest.fixture
def example(folder, monkeypatch):
    def make(kind):
        folder.seedbed("new", "--sync", kind, "mine")
        folder.path /= "mine"
        monkeypatch.chdir(folder.path)
        return folder

    return make


@pytest.mark.parametrize("kind", ["delta", "rumour"])
def test_an_example_passes_its_scenario_and_its_test(example, kind):
    project = example(kind)
    assert "warning" not in project.seedbed("run", "mine.toml", "--quick", "--no-report")
    project.script("""
        import warnings
        from mine import Mine
        warnings.simplefilter("error")
        seedbed.property_test(Mine, runs=4)
    """)


def test_the_default_test_reaches_a_limit_on_the_keys_of_a_message(example):
    project = example("delta")
    limited = "{dot: atom for dot, atom in delta.items() if atom.key in sorted({it.key for it in delta.values()})[:16]}"
    project.write(
        "mine.py", (project.path / "mine.py").read_text().replace('("delta", delta, self', f'("delta", {limited}, self')
    )
    # A job in the background would pass on that it ignores this signal.
    script = "import signal, seedbed, mine; signal.signal(signal.SIGINT, signal.default_int_handler); "
    script += "seedbed.property_test(mine.Mine, runs=1, nodes=[3])"
    with subprocess.Popen([sys.executable, "-c", script], stderr=subprocess.PIPE, text=True) as test:
        # Shrinking a run with that many keys takes minutes.
        is_found = any(line.startswith("shrinking") for line in test.stderr)
        test.send_signal(signal.SIGINT)
        test.communicate(timeout=60)
    assert is_found


def test_a_tree_sends_each_update_once_along_each_edge(example):
    project = example("delta")
    scenario = """
        protocol = "mine.py:Mine"
        cluster.nodes = 15
        overlay.kind = "tree"
        run = { duration = "1min", seeds = 2 }
        workload = { kind = "closed", clients = 1, count = 20, command = { field = "set", puts = 0.0, updates = 1.0 } }
    """
    project.write("mine.toml", scenario)
    assert {(float(run["atoms_sent"]), float(run["residue"])) for run in project.run().rows("runs")} == {(20 * 14, 0)}


def test_the_metrics_of_one_update_are_those_of_its_messages(folder):
    """The message has a tag and a length for its tuple, and the same for its number. The IDs count for nothing."""
    folder.protocol(COUNTER, ONE_UPDATE + 'fault = [{ kind = "partition", sides = ["3"], at = "0s" }]', nodes=4)
    [run, _] = folder.run("--set", "check=[]").rows("runs")
    assert float(run["residue"]) == 1 / 4
    assert float(run["visibility_ms.p50"]) == 1 + 10  # a sync and a message
    plain = COUNTER.replace("else record)", "else record, size=4)")
    folder.protocol(plain, ONE_UPDATE, nodes=4)
    assert folder.run(out="plain").rows("runs")[0]["gossip_bytes"] == run["gossip_bytes"]


@pytest.mark.parametrize(
    ("bug", "violated"),
    [
        ("", []),
        ("stores-nothing", ["nothing-acknowledged-is-lost", "converged"]),
        ("stores-only-ids", ["nothing-acknowledged-is-lost", "convergent", "converged"]),
        ("sends-only-ids", ["convergent", "converged"]),
    ],
)
def test_reads_expose_a_false_report_without_a_model(folder, bug, violated):
    folder.protocol(COUNTER, ONE_UPDATE + RESTART)
    [run, _] = folder.run("--set", f'params.bug="{bug}"', code=1 if violated else 0).rows("runs")
    assert [
        it for it in ("nothing-acknowledged-is-lost", "convergent", "converged") if it in run["violated"] + run["also_violated"]
    ] == violated


def test_a_restart_with_other_updates_is_not_judged_without_a_model(folder):
    """Node 0 comes back with the ID of its own update, but without its effect, and without the update of node 1."""
    source = COUNTER.replace('self.params.bug != "stores-nothing"', "sender == cx.me")
    earlier = """{ at = "50ms", to = 1, what = '{"Update": {"operation": {"increment": 5}}}' }, { at"""
    folder.protocol(source, ONE_UPDATE.replace("{ at", earlier).replace("check = ", "# ") + RESTART)
    [run, _] = folder.run("--set", 'params.bug="stores-only-ids"').rows("runs")
    assert "nothing-acknowledged-is-lost" in run["not_judged"]


def test_nothing_holds_without_an_acknowledgement(folder):
    folder.protocol(COUNTER.replace("cx.reply(id)", "pass"), ONE_UPDATE.replace("check = ", "# "))
    assert "nothing-acknowledged-is-lost" in folder.run().rows("runs")[0]["not_judged"]


def test_an_update_of_the_warm_up_that_never_arrives_is_a_warning(folder):
    folder.protocol(COUNTER, ONE_UPDATE + 'fault = [{ kind = "partition", sides = ["2"], at = "0s" }]')
    assert "updates of the warm-up" in folder.seedbed("run", "mine.toml", "--set", "run.warmup=500ms", "--no-report", code=1)


def test_the_class_does_not_hide_a_type_of_the_example(folder):
    folder.seedbed("new", "--sync", "rumour", "rumour")
    folder.seedbed("run", "rumour/rumour.toml", "--quick", "--set", "cluster.nodes=3", "--no-report")


def test_a_repeated_character_leaves_the_model_of_sequences_unjudged(folder):
    folder.protocol(TEXT, CONCURRENT_EDITS.replace('"b"', '"a"'))
    assert folder.run().rows("runs")[0]["not_judged"] == "meaning"


def test_a_model_sees_updates_that_arrive_in_another_order(folder):
    model = """
        @staticmethod
        def model(updates):
            assert [len(updates) == 2] * len(updates) == [any(a.has_seen(b) for a in updates for b in updates)] * len(updates)
            return sum(it.operation["increment"] for it in updates)
    """
    scenario = """
        strict = true
        command = [
            { at = "100ms", to = 0, what = '{"Update": {"operation": {"increment": 2}}}' },
            { at = "200ms", to = 0, what = '{"Update": {"operation": {"increment": 3}}}' },
        ]
        message = [{ from = 0, to = 1, nth = 1, fate = "delay", by = "500ms" }]
        check = [{ check = "meaning" }, { metric = "visibility_ms.max >= 500" }]
    """
    folder.protocol(COUNTER + model, scenario)
    folder.run()


def test_the_real_engine_judges_it_too(folder):
    folder.protocol(COUNTER, 'workload = { kind = "poisson", every = "50ms", stop = "500ms" }')
    [run] = folder.run("--engine", "real", "--seeds", "0..1").rows("runs")
    assert float(run["residue"]) == 0
    assert "convergent" in folder.seedbed("run", "mine.toml", "--engine", "real", "--set", 'params.bug="sends-only-ids"', code=1)


@pytest.mark.parametrize(("bug", "violated"), [("", ""), ("no-tiebreak", "convergent"), ("appends", "meaning")])
def test_the_model_of_sequences_accepts_each_allowed_order_but_only_one_at_a_time(folder, bug, violated):
    folder.protocol(TEXT, CONCURRENT_EDITS)
    [run, _] = folder.run("--set", f'params.bug="{bug}"', code=1 if violated else 0).rows("runs")
    assert violated in run["violated"]
    assert float(run["tombstones"]) == 1
